--- Which servers a program means that names none. The first that is there counts: what the runner
--- was given with -s, ZKLUA_SERVER, this user's file, this machine's file, and at last `local:`.
---
--- The files are Lua, and hold assignments, of which programs need one: server = "zk1:2181,zk2:2181"; `tls`
--- and `sasl` are what zk.connect has under these names, for all servers in a network.
--- `history` and `history_size` are what the server of `local:` keeps to look back; the others are for
--- `zklua` with verbs, and its console: see cli/shell/settings.lua. While a file is
--- read it sees nothing and can do nothing else. What is wrong with one is told, for a program that
--- would pass over it and lock on this machine alone would do harm.
local check = require "zklua.base.check"
local connect_string = require "zklua.session.connect_string"
local core = require "zklua.core"
local login = require "zklua.session.login"
local lua_source = require "zklua.base.lua_source"
local request_max = require "zklua.session.request_max"
local tls = require "zklua.session.tls"

local M = {}

local FAILOVER_DELAY_MAX = 2147483 -- seconds

local SYSTEM_FILE = "/etc/zklua.conf"
local KINDS = { server = "string", servers = "table", aliases = "table", verbs = "table", history = "string",
  history_size = "string", tls = "boolean|table", sasl = "boolean|table", request_max = "number|string",
  acl = "string|table" }
--- Those that zk.connect has, too: what knows them.
local MODULES = { tls = tls, sasl = login }

-- What io.open says of a file that is not there.
local ENOENT, ENOTDIR = 2, 20

local function is_absolute(name)
  return name ~= nil and name:sub(1, 1) == "/"
end

--- The files that count, in order.
---@return string[]
function M.files()
  local base, home = os.getenv("XDG_CONFIG_HOME"), os.getenv("HOME")
  if not is_absolute(base) then
    base = is_absolute(home) and home .. "/.config" or nil
  end
  return base and { base .. "/zklua/rc.lua", SYSTEM_FILE } or { SYSTEM_FILE }
end

-- The text of a file, false if there is none; or nil and what is wrong.
local function read_text(name)
  local file, message, number = io.open(name, "rb")
  if not file then
    if number == ENOENT or number == ENOTDIR then
      return false
    end
    return nil, message
  end
  local text
  text, message = file:read("*a")
  file:close()
  if not text then
    return nil, name .. ": " .. (message or "cannot be read")
  end
  return text
end

-- The address of a server with a name, which has one, or is one.
local function address_of(server)
  return type(server) == "table" and server[1] or server
end
M.address_of = address_of

local SERVER_KINDS = { production = "boolean", colour = "string" }
local SERVER_ADVICE = {
  [2] = 'write all hosts in one string, as in "zk1:2181,zk2:2181"',
  tls = "write tls: before each host, or set tls outside of servers, for all of them",
}

--- Returns what is wrong with an entry of `servers`, or nil.
---@param server any
---@param machine table|nil
---@return string|nil
local function server_problem(server, machine)
  for key, value in pairs(type(server) == "table" and server or {}) do
    local kind = SERVER_KINDS[key]
    if kind and type(value) ~= kind then
      return ("%s must be a %s, not a %s"):format(key, kind, type(value))
    elseif not kind and key ~= 1 then
      return ("unknown %s %s; %s"):format(type(key) == "string" and "option" or "item", tostring(key),
        SERVER_ADVICE[key] or KINDS[key] and ("set %s outside of servers, for all of them"):format(key)
          or "a named server has an address, production and colour")
    end
  end
  local address = address_of(server)
  local is_list, fault = pcall(check.only_items, address, "the address", "put options after that list")
  if not is_list then
    return (tostring(fault):gsub("^%S+:%d+: ", ""))
  end
  local place, problem = connect_string.parse(address, machine)
  return not place and problem or nil
end

--- The settings that are tables by name, and for each a function that returns what is wrong with an entry.
local NAMED = {
  servers = server_problem,
  aliases = function(alias)
    return not (type(alias) == "string" and alias:find("%S")) and 'expected a command line, such as "ls -s"' or nil
  end,
  verbs = function(verb)
    return type(verb) ~= "function" and not (type(verb) == "table" and verb.run) and "expected a function" or nil
  end,
}

-- What is wrong with a value, or nil.
local function problem_of(name, value, machine)
  if not KINDS[name]:find(type(value), 1, true) then
    return ("%s must be a %s, not a %s"):format(name, KINDS[name]:gsub("|", " or a "), type(value))
  elseif MODULES[name] then
    local ok, problem = pcall(MODULES[name].options, value or true)
    return not ok and tostring(problem):gsub("^%S+:%d+: ", "") or nil
  elseif name == "server" then
    local place, problem = connect_string.parse(value, machine)
    return not place and "server: " .. problem or nil
  elseif NAMED[name] then
    for key, entry in pairs(value) do
      if type(key) ~= "string" then
        return ("each entry of %s needs a name, as in %s = { NAME = ... }"):format(name, name)
      end
      local problem = NAMED[name](entry, machine)
      if problem then
        return ("%s.%s: %s"):format(name, key, problem)
      end
    end
  elseif name == "request_max" then
    local bytes, problem = request_max.parse(value)
    return not bytes and "request_max " .. problem or nil
  elseif name == "history" and not core.parse_duration(value, 0) then
    return ('history must be a duration such as "7d" or "12h", not "%s"'):format(value)
  elseif name == "history_size" and not value:find("^%d+[KMGT]$") then
    return ('history_size must be a size such as "500M" or "10G", not "%s"'):format(value)
  end
end

-- The globals of a file: assignments are looked at as they are made, so that what is wrong with
-- one is told with its line. Once it is read, its functions see those of `program`, if there are any.
local function new_globals(values, machine, program)
  return setmetatable({}, {
    __index = function(_, name)
      if not values.is_read or not program then
        error(("undefined name %s"):format(name), 2)
      end
      return program[name]
    end,
    __newindex = function(globals, name, value)
      if values.is_read then
        rawset(globals, name, value)
        return
      elseif not KINDS[name] then
        error(("unknown setting %s; valid settings: server, servers, aliases, verbs, history, history_size, tls, sasl, "
          .. "request_max, acl"):format(tostring(name)), 2)
      end
      local problem = problem_of(name, value, machine)
      if problem then
        error(problem, 2)
      end
      values[name] = value
    end,
  })
end

-- What Lua says of a file, without the words that it quotes where one of them may be a password.
local function discreet(message, text)
  if not text:find("password", 1, true) then
    return message
  end
  return (message:gsub(" near .*$", ""):gsub("undefined name %S+", "undefined name"))
end

--- What a file says: { server = ... }, empty if there is no such file; or nil and what is wrong. Of a
--- server that is one of `servers` it is the address.
---@param name string
---@param machine table|nil  a scheduler's
---@param program table|nil  the globals that functions in the file see when they are called
function M.read(name, machine, program)
  local text, problem = read_text(name)
  if text ~= nil then
    text, problem = lua_source(text or "", name)
  end
  if not text then
    return nil, problem
  end
  local values = {}
  local reading = setmetatable({ is_read = false }, { __newindex = values, __index = values })
  local chunk, message = load(text, "=rc", "t", new_globals(reading, machine, program))
  local ok = chunk ~= nil
  if chunk then
    ok, message = pcall(chunk)
    reading.is_read = true
  end
  if not ok then
    -- The name in full, which Lua would cut short.
    message = discreet(tostring(message), text)
    return nil, name .. (message:match("^rc(:.*)$") or ": " .. message)
  elseif not next(values) and not load("return " .. text, "=rc", "t", {}) then
    -- Behind `return` only nothing and comments are well-formed; `local server = ...` is not.
    return nil, name .. ': no server is set; add a line such as: server = "host:port"'
  end
  for _, module in ipairs({ "tls", "sasl" }) do
    local options = values[module]
    local is_private, why = true, nil
    if type(options) == "table" and options.password then
      is_private, why = core.is_private(name)
    end
    if not is_private then
      return nil, why
    end
  end
  for alias in pairs(values.aliases or {}) do
    if (values.verbs or {})[alias] then
      return nil, ("%s: %s is in both aliases and verbs; remove one of them"):format(name, alias)
    end
  end
  values.server = address_of((values.servers or {})[values.server]) or values.server
  return values
end

--- The servers, and who named them (nil: nobody did, and it is `local:`); or nil and what is wrong.
---@param given string|string[]|nil  -s of the runner
---@param machine table|nil  a scheduler's; a host without one has no files and no `local:`
---@param files string[]|nil  default: M.files()
function M.find(given, machine, files)
  if given then
    return given, "servers"
  end
  local servers = os.getenv("ZKLUA_SERVER")
  if servers and servers ~= "" then
    return servers, "ZKLUA_SERVER"
  elseif not machine then
    return nil, "no server is specified, and local: is not available in this host"
  end
  for _, name in ipairs(files or M.files()) do
    local values, problem = M.read(name, machine)
    if not values then
      return nil, problem
    elseif values.server then
      return values.server, name
    end
  end
  return connect_string.LOCAL
end

local SWITCHES = { on = true, off = false }

-- A variable that is on or off; nil: it is not set, or has another word, and then what is wrong. "true" must not mean
-- that there is no TLS.
local function switch_of(variable)
  local value = os.getenv(variable) or ""
  if value ~= "" and SWITCHES[value] == nil then
    return nil, ("%s must be on or off, not %q"):format(variable, value)
  end
  return SWITCHES[value]
end

--- Returns whether the client follows /zookeeper/config: `given`, else what the environment says. Or nil and what is
--- wrong with the variable.
---@param given boolean|nil
---@return boolean|nil, string|nil
function M.follow_config(given)
  if given ~= nil then
    return given
  end
  return switch_of("ZKLUA_FOLLOW_CONFIG")
end

--- Returns the failover delay in seconds, or false: `given`, else what the environment says, else the runtime's
--- default, which may be nil. Or nil and what is wrong.
---@param given any
---@param default number|false|nil
---@return number|false|nil, string|nil
function M.failover_delay(given, default)
  local text = given == nil and os.getenv("ZKLUA_FAILOVER_DELAY") or ""
  if text == "off" or given == false then
    return false
  elseif given == nil and text == "" then
    return default
  end
  local seconds = given or core.parse_duration(text, 1)
  if type(seconds) == "number" and seconds >= 0.001 and seconds <= FAILOVER_DELAY_MAX then
    return seconds
  elseif not given then
    return nil, ("ZKLUA_FAILOVER_DELAY must be from 0.001 to %d seconds, a duration such as 500ms, or off, not %q")
      :format(FAILOVER_DELAY_MAX, text)
  end
  return nil, ("failover_delay must be from 0.001 to %d seconds, or false to switch early failover off, not %s")
    :format(FAILOVER_DELAY_MAX, type(given) == "number" and ("%g"):format(given) or "a " .. type(given))
end

-- What the environment says of `name`, "tls" or "sasl": ZKLUA_TLS=on or off, ZKLUA_TLS_CA=FILE and so on for
-- each option. Nil: nothing, or what is wrong.
local function of_environment(name)
  local prefix = "ZKLUA_" .. name:upper()
  local is_on, problem = switch_of(prefix)
  if is_on == false or problem then
    return is_on, problem
  end
  local options = {}
  for _, option in ipairs(MODULES[name].NAMES) do
    local variable = prefix .. "_" .. option:upper()
    if option == "verify" or option == "required" then
      options[option], problem = switch_of(variable)
      if problem then
        return nil, problem
      end
    else
      local value = os.getenv(variable)
      options[option] = value ~= "" and value or nil
    end
  end
  return (is_on or next(options)) and options or nil
end

--- What this user, or the administrator, wants of `name`, "tls" or "sasl", for servers in a network, where a
--- program says nothing: a table; or nil, and what is wrong if anything is.
---@param name string
---@param machine table|nil  a scheduler's; a host without one has no files
---@param files string[]|nil  default: M.files()
function M.options(name, machine, files)
  local options, wrong = of_environment(name)
  if wrong then
    return nil, wrong
  end
  for _, file in ipairs(options == nil and machine and (files or M.files()) or {}) do
    local values, problem = M.read(file, machine)
    if not values then
      return nil, problem
    end
    options = values[name]
    if options ~= nil then
      break
    end
  end
  return options and MODULES[name].options(options) or nil
end

--- Returns the value of `variable`, else that of `name` in the files, and where it is set. Returns nil if it is not
--- set, and false and a message for an invalid file.
---@param variable string
---@param name string
---@param machine table|nil  a scheduler's; a host without one has no files
---@param files string[]|nil  default: M.files()
---@return any value, string|nil origin
function M.setting(variable, name, machine, files)
  local value, origin
  if (os.getenv(variable) or "") ~= "" then
    return os.getenv(variable), variable
  end
  for _, file in ipairs(machine and (files or M.files()) or {}) do
    -- A mistake in a file must not stop a program that takes no setting from it.
    if (read_text(file) or ""):find("%f[%w_]" .. name .. "%f[^%w_]") then
      local values, problem = M.read(file, machine)
      if not values then
        return false, problem
      elseif not value and values[name] then
        value, origin = values[name], ("%s in %s"):format(name, file)
      end
    end
  end
  return value, origin
end

--- Returns `request_max` in bytes: `given`, else that of the environment, else that of the files, else the default.
--- Or nil and what is wrong with it.
---@param given number|string|nil
---@param machine table|nil  a scheduler's; a host without one has no files
---@param files string[]|nil  default: M.files()
---@return integer|nil, string|nil
function M.request_max(given, machine, files)
  local size, origin = given, "request_max"
  if size == nil then
    size, origin = M.setting("ZKLUA_REQUEST_MAX", "request_max", machine, files)
  end
  if size == false then
    return nil, origin
  end
  local bytes, problem = request_max.parse(size or request_max.DEFAULT)
  return bytes, problem and origin .. " " .. problem
end

--- How long, and in how much room, the server of `local:` keeps what happened: its options, none where
--- the files say nothing; or nil and what is wrong with one.
---@param machine table  a scheduler's
---@param files string[]|nil  default: M.files()
function M.history(machine, files)
  local found, options = {}, {}
  for _, file in ipairs(files or M.files()) do
    local values, problem = M.read(file, machine)
    if not values then
      return nil, problem
    end
    for _, name in ipairs({ "history", "history_size" }) do
      if values[name] and not found[name] then
        found[name] = true
        options[#options + 1] = "--" .. name:gsub("_", "-")
        options[#options + 1] = values[name]
      end
    end
  end
  return options
end

return M
