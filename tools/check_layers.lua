--- Checks that a file includes or requires only from its own layer or from one to its left.
---
---   lua5.4 tools/check_layers.lua [ROOT]     prints the violations; exits with status 1 if there are any
---
--- The layers are those that src/README.md and lua/README.md draw: the C folders under src, with the
--- public headers src/include/zklua/NAME.h as part of folder NAME; and the folders below lua/zklua.
--- The cores may also include no system header that could name a file, a socket, a clock or malloc;
--- there must be no call cycles; and a folder of FOLDER_ORDER uses only those below it.
local check = {}

-- Which folders a folder may include from, beside itself.
local C_LAYERS = {
  base = {},
  wire = { "base" },
  client = { "base", "wire" },
  server = { "base", "wire" },
  ensemble = { "base", "wire", "server" },
  http = { "base" },
  host = { "base", "wire" },
  process = { "base", "host" },
  tls = { "base", "host" },
  sasl = { "base", "host" },
  store = { "base", "wire", "server", "ensemble" },
  uv = { "base", "wire", "server", "ensemble", "store", "tls", "sasl", "http" },
  lua = { "base", "host", "process", "wire", "client", "server", "ensemble", "tls", "sasl" },
  main = { "base", "host", "process", "wire", "client", "server", "ensemble", "store", "tls", "sasl", "http",
    "uv", "lua" },
}

-- Which folders below src/main each of them may include from. The files directly in src/main may be
-- included by all of them, and only main.c includes from the folders.
local MAIN_FOLDERS = {
  config = {},
  server = { "config" },
  launcher = { "config", "server" },
  container = { "config", "server", "launcher" },
  supervisor = {},
  modules = { "supervisor", "config", "server" },
}

-- The folders of these layers, lowest first. The layer's own files are above all of them.
local FOLDER_ORDER = {
  ensemble = { "membership", "protocol", "state", "election", "leader", "learner" },
  uv = { "common", "disk", "status", "clients", "peers", "admin" },
}
-- A role may have replaced the member list that the election points into, so it gets only this header.
local ELECTION_FOR_ROLES = "ensemble/election/for_roles.h"
local SHARED_HEADERS = { ["uv/host.h"] = true } -- the driver's state, for all of its folders

-- A multi contains requests, and OpenSSL and GNU SASL call back.
local MAY_HAVE_CYCLES = { wire = true, tls = true, sasl = true }

local CORES = { base = true, wire = true, client = true, server = true, ensemble = true, http = true }
local CORE_SYSTEM_HEADERS = {
  ["limits.h"] = true, ["stdalign.h"] = true, ["stdbool.h"] = true, ["stddef.h"] = true,
  ["stdint.h"] = true, ["string.h"] = true, ["libdeflate.h"] = true,
  ["llhttp.h"] = true,
}

-- Which folders below lua/zklua a folder may require from, beside itself. "outside" is any module
-- that is not ours: luv, a host's own modules, the standard ones by name.
local LUA_LAYERS = {
  core = {}, -- zklua.core, the binding
  base = { "core" },
  scheduler = { "core", "base", "outside" },
  task = { "core", "base" },
  session = { "core", "base", "task" },
  client = { "core", "base", "task", "session" },
  layouts = { "core", "base" },
  contender = { "core", "base", "task", "session", "client", "layouts" },
  recipes = { "core", "base", "task", "client", "layouts", "contender" },
  -- Worlds of simulated processes and servers.
  sim = { "core", "base", "scheduler" },
  -- What puts the layers together: a program sees only this.
  face = { "core", "base", "scheduler", "task", "session", "client", "layouts", "contender", "recipes", "outside" },
  scripts = { "face", "outside" },
  -- The packages install it with the library, and it reads an instance's metadata as `pick` does.
  apisix = { "face", "base", "layouts", "outside" },
  -- An example of an adapter for another event loop.
  adapter = { "face", "scheduler", "outside" },

  -- The executable's folders. The library's packages do not contain them, so no layer above lists one.
  ["cli.display"] = { "core", "base", "outside" },
  ["cli.api"] = { "base", "cli.display", "outside" },
  ["cli.trees"] = { "core", "base", "task", "client", "recipes", "cli.display", "outside" },
  ["cli.admin"] = { "core", "base", "task", "session", "client", "layouts", "contender", "cli.display", "outside" },
  ["cli.shell"] = { "core", "base", "task", "session", "client", "cli.display", "cli.trees", "cli.admin", "outside" },
  ["cli.held"] = {
    "core", "base", "task", "session", "client", "layouts", "contender", "recipes", "cli.display", "cli.trees",
    "cli.admin", "outside",
  },
  ["cli.page"] = {
    "core", "base", "task", "session", "client", "layouts", "contender", "recipes", "cli.display", "cli.trees",
    "cli.admin", "cli.held", "cli.shell", "outside",
  },
  ["cli.verbs"] = {
    "core", "base", "task", "session", "client", "layouts", "contender", "recipes", "cli.display", "cli.trees",
    "cli.admin", "cli.held", "cli.shell", "cli.page", "cli.api", "outside",
  },
  ["cli.console"] = {
    "core", "base", "task", "session", "client", "layouts", "contender", "recipes", "cli.display", "cli.trees",
    "cli.admin", "cli.held", "cli.shell", "cli.page", "cli.verbs", "outside",
  },
  ["cli.runner"] = {
    "core", "base", "scheduler", "task", "session", "client", "layouts", "contender", "recipes", "face",
    "cli.display", "cli.trees", "cli.admin", "cli.held", "cli.shell", "cli.page", "cli.verbs", "cli.console", "cli.api",
    "outside",
  },
}
local FACES = { nginx = true, testing = true }

-- Reading files ----------------------------------------------------------------------------------

local function read_file(name)
  local file = assert(io.open(name, "rb"))
  local text = file:read("*a")
  file:close()
  return text
end

local function quote(text)
  return "'" .. text:gsub("'", "'\\''") .. "'"
end

-- All files under `folder` whose names end in one of `endings`, relative to `root`, sorted.
local function list(root, folder, endings)
  local names = {}
  for _, ending in ipairs(endings) do
    names[#names + 1] = "-name " .. quote("*" .. ending)
  end
  local pipe = assert(io.popen(("cd %s && find %s -type f '(' %s ')' 2>/dev/null | LC_ALL=C sort")
    :format(quote(root), folder, table.concat(names, " -o "))))
  local files = {}
  for name in pipe:lines() do
    files[#files + 1] = name
  end
  pipe:close()
  return files
end

local function contains(values, wanted)
  for _, value in ipairs(values) do
    if value == wanted then
      return true
    end
  end
  return false
end

-- C ----------------------------------------------------------------------------------------------

-- "src/wire/frame.c" and "src/include/zklua/wire.h" are both of folder "wire".
local function c_folder(file)
  return file:match("^src/include/zklua/([%w_]+)%.h$") or file:match("^src/([%w_]+)/")
end

-- The folder of an included name, nil when it has none: then it lies beside the file.
local function included_folder(name)
  return name:match("^zklua/([%w_]+)%.h$") or name:match("^([%w_]+)/")
end

local function check_include(folder, bracket, name)
  if bracket == "<" then
    if CORES[folder] and not CORE_SYSTEM_HEADERS[name] then
      return ("a core may not include <%s>"):format(name)
    end
    return nil
  end
  if name:find("../", 1, true) then
    return ("\"%s\" does not name its layer: use the path relative to src"):format(name)
  end
  local other = included_folder(name) or folder
  if not C_LAYERS[other] then
    return ("\"%s\" is not in a known layer"):format(name)
  end
  if other ~= folder and not contains(C_LAYERS[folder], other) then
    return ("%s may not include from %s (\"%s\")"):format(folder, other, name)
  end
  return nil
end

local function check_main_include(file, name)
  local folder, other = file:match("^src/main/([^/]+)/"), name:match("^main/([^/]+)/")
  if not other or other == folder or file == "src/main/main.c" or contains(MAIN_FOLDERS[folder] or {}, other) then
    return nil
  end
  return ("%s may not include from main/%s (\"%s\")"):format(folder and "main/" .. folder or file, other, name)
end

-- The height of a path below src in its layer's FOLDER_ORDER, and the name of its folder. The height is nil for an
-- unknown folder, and 0 in a layer without an order.
---@param path string
local function height_of(path)
  local layer, folder = path:match("^([^/]+)/"), path:match("^[^/]+/([^/]+)/")
  local order = FOLDER_ORDER[layer]
  if not order then
    return 0, layer
  elseif not folder then
    return #order + 1, layer
  end
  for height, name in ipairs(order) do
    if name == folder then
      return height, layer .. "/" .. folder
    end
  end
end

-- Returns the message if `file` uses `path` of the same layer, and that is above it.
---@param file string
---@param path string  relative to src
---@param verb string
---@param what string
local function check_order(file, path, verb, what)
  local own_path = file:sub(#"src/" + 1)
  local own, own_name = height_of(own_path)
  local other, other_name = height_of(path)
  if own and other and other > own and own_path:match("^[^/]+") == path:match("^[^/]+") then
    return ("%s may not %s %s (%s)"):format(own_name, verb, other_name, what)
  end
end

---@param file string
---@param name string
local function check_role_include(file, name)
  local is_role = file:find("^src/ensemble/leader/") or file:find("^src/ensemble/learner/")
  if is_role and name:find("^ensemble/election/") and name ~= ELECTION_FOR_ROLES then
    return ("a role may include only %s of the election (\"%s\")"):format(ELECTION_FOR_ROLES, name)
  end
end

local function check_c(root, file, report)
  local folder = c_folder(file)
  local main_folder = file:match("^src/main/([^/]+)/")
  if not C_LAYERS[folder or ""] or main_folder and not MAIN_FOLDERS[main_folder]
    or not height_of(file:sub(#"src/" + 1)) then
    report(file, 1, "not in a known layer")
    return
  end
  local number = 0
  for line in (read_file(root .. "/" .. file) .. "\n"):gmatch("(.-)\n") do
    number = number + 1
    local bracket, name = line:match("^%s*#%s*include%s*([<\"])([^>\"]+)")
    if name then
      local wrong = check_include(folder, bracket, name) or check_main_include(file, name)
        or check_role_include(file, name)
        or not SHARED_HEADERS[name] and check_order(file, name, "include from", '"' .. name .. '"')
      if wrong then
        report(file, number, wrong)
      end
    end
  end
end

-- A circle that can be reached from `part`, where calls[part][other] says who calls whom. The path
-- to it is " a b c ".
local function find_circle(calls, part, path)
  local start = path:find(" " .. part .. " ", 1, true)
  if start then
    return ((path:sub(start + 1) .. part):gsub(" ", " -> "))
  end
  local called, names = calls[part], {}
  calls[part] = {} -- once is enough
  for other in pairs(called) do
    names[#names + 1] = other
  end
  table.sort(names)
  for _, other in ipairs(names) do
    local circle = find_circle(calls, other, path .. part .. " ")
    if circle then
      return circle
    end
  end
end

-- The functions of other files in its layer that each file uses: a list of { file, callee = file, name }.
---@param root string
---@param layer string
local function find_calls(root, layer)
  local files, texts, home, calls = list(root, "src/" .. layer, { ".c", ".h" }), {}, {}, {}
  for _, file in ipairs(files) do
    texts[file] = "\n" .. read_file(root .. "/" .. file):gsub("/%*.-%*/", ""):gsub("struct zkl_[%w_]+", "struct")
    texts[file] = texts[file]:gsub("__attribute__%b()%s*", ""):gsub("([%w*])\n(zkl_[%w_]+%()", "%1 %2")
    for head, name in texts[file]:gmatch("\n([%a_][^\n(]-)(zkl_[%w_]+)%b()%s*{") do
      home[name] = not head:find("%f[%w]static ") and file or home[name]
    end
  end
  for _, file in ipairs(files) do
    local seen = {}
    for body in texts[file]:gmatch(file:find("%.h$") and "%b{}" or ".+") do -- of a header, the inline functions
      for name in body:gmatch("%f[%w_]zkl_[%w_]+") do
        if home[name] and home[name] ~= file and not seen[name] then
          seen[name], calls[#calls + 1] = true, { file = file, callee = home[name], name = name }
        end
      end
    end
  end
  return calls
end

-- `part` is a pattern for what counts as one: a file, or the folder that it lies in.
local function check_cycles(calls, part, report)
  local graph = {}
  for _, call in ipairs(calls) do
    local from, to = call.file:match(part), call.callee:match(part)
    graph[from], graph[to] = graph[from] or {}, graph[to] or {}
    graph[from][to] = from ~= to or nil
  end
  for _, call in ipairs(calls) do
    local circle = find_circle(graph, call.file:match(part), " ")
    if circle then
      report(call.file, 1, "call cycle: " .. circle)
      return
    end
  end
end

---@param root string
---@param layer string
---@param report fun(file: string, line: integer, message: string)
local function check_calls(root, layer, report)
  local calls = find_calls(root, layer)
  for _, call in ipairs(calls) do
    local wrong = check_order(call.file, call.callee:sub(#"src/" + 1), "call", call.name)
    if wrong then
      report(call.file, 1, wrong)
    end
  end
  check_cycles(calls, "^src/(.+)%.[ch]$", report)
  check_cycles(calls, "^src/([^/]+/[^/.]+)", report)
end

-- Lua --------------------------------------------------------------------------------------------

-- Calls found(name, line) for each `require "name"`. Comments and strings that only speak of
-- require are passed over.
local function each_require(text, found)
  local at, line, expecting = 1, 1, false
  local function pass(stop)
    local _, lines = text:sub(at, stop):gsub("\n", "")
    line, at = line + lines, stop + 1
  end
  while at <= #text do
    local _, comment = text:find("^%-%-", at)
    local long = comment and comment + 1 or at
    local _, level_end, level = text:find("^%[(=*)%[", long)
    local quoted = text:match("^[\"']", at)
    if level then
      local _, stop = text:find("]" .. level .. "]", level_end + 1, true)
      pass(stop or #text)
    elseif comment then
      pass(text:match("^[^\n]*()", at) - 1)
    elseif quoted then
      local stop = at + 1
      while stop <= #text and text:sub(stop, stop) ~= quoted do
        stop = stop + (text:sub(stop, stop) == "\\" and 2 or 1)
      end
      if expecting then
        found(text:sub(at + 1, stop - 1), line)
      end
      expecting = false
      pass(stop)
    else
      local word_end = text:match("^[%a_][%w_]*()", at)
      if word_end then
        expecting = text:sub(at, word_end - 1) == "require"
        pass(word_end - 1)
      else
        -- Between the word and its string there may be a parenthesis and space.
        expecting = expecting and text:find("^[%s(]", at) ~= nil
        pass(at)
      end
    end
  end
end

-- The executable's own, in src/main.
local OF_THE_EXECUTABLE = {
  ["zklua.changes"] = true, ["zklua.command"] = true, ["zklua.http"] = true, ["zklua.line_editor"] = true,
  ["zklua.installation"] = true, ["zklua.long_integers"] = true,
  ["zklua.past"] = true, ["zklua.text"] = true,
}

local function lua_group(name)
  if OF_THE_EXECUTABLE[name] then
    return "outside"
  end
  local folder = name:match("^zklua%.(cli%.[%w_]+)") or name:match("^zklua%.([%w_]+)%.")
    or name:match("^zklua%.(core)$") or name:match("^zklua%.(sim)$")
  if FACES[folder] or not folder and name:find("^zklua") then
    return "face"
  end
  return folder or "outside"
end

local function group_of_file(file)
  if file:find("^scripts/") then
    return file:find("^scripts/nginx/apisix/") and "apisix"
      or file == "scripts/tarantool.lua" and "adapter" or "scripts"
  end
  local name = file:gsub("^lua/", ""):gsub("%.lua$", ""):gsub("/init$", ""):gsub("/", ".")
  if name:find("^resty%.") then
    return "face"
  end
  return lua_group(name)
end

local function check_lua(root, file, report)
  local group = group_of_file(file)
  each_require(read_file(root .. "/" .. file), function(name, line)
    local other = lua_group(name)
    if other ~= group and not contains(LUA_LAYERS[group] or {}, other) then
      report(file, line, ("%s may not require from %s (\"%s\")"):format(group, other, name))
    end
  end)
end

-- All of it --------------------------------------------------------------------------------------

--- What is wrong under `root`, as lines "file:line: what", and how many files were looked at.
function check.run(root)
  local wrong, count = {}, 0
  local function report(file, line, message)
    wrong[#wrong + 1] = ("%s:%d: %s"):format(file, line, message)
  end
  for _, file in ipairs(list(root, "src", { ".c", ".h" })) do
    check_c(root, file, report)
    count = count + 1
  end
  local layers = {}
  for layer in pairs(C_LAYERS) do
    layers[#layers + 1] = not MAY_HAVE_CYCLES[layer] and layer or nil
  end
  table.sort(layers)
  for _, layer in ipairs(layers) do
    check_calls(root, layer, report)
  end
  for _, folder in ipairs({ "lua", "scripts" }) do
    for _, file in ipairs(list(root, folder, { ".lua" })) do
      if not file:find("^lua/library/") then -- declarations, never run
        check_lua(root, file, report)
        count = count + 1
      end
    end
  end
  return wrong, count
end

if arg and arg[0] and arg[0]:find("check_layers%.lua$") then
  local root = arg[1] or arg[0]:gsub("tools/check_layers%.lua$", ".")
  local wrong, count = check.run(root)
  for _, line in ipairs(wrong) do
    print(line)
  end
  if count == 0 then
    print("no source file under " .. root)
  end
  print(("layers: %d files, %d wrong"):format(count, #wrong))
  os.exit(#wrong == 0 and count > 0)
end

return check
