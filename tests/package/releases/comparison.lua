--- Runs a case of command_lines.lua with two executables, and compares stored bytes, exit statuses and output.
local assert = require("luassert")
local commands = require("support.commands")
local json = require("zklua.cli.display.json")
local program = require("support.program")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local M = {}

local NODES = { "/app/a1", "/app/a[1]", "/app/a*", "/app/b\\x", "/app/k1", "/app/^1", "/app/é", "/app/dir/x" }

-- JSON keys whose values differ between runs. Only their types are compared.
local VARYING = { ctime = true, mtime = true, since = true, czxid = true, mzxid = true, pzxid = true, token = true,
  session = true, address = true, id = true }

local function fill(client)
  for _, path in ipairs(NODES) do
    assert(client:create(path, "old", { parents = true }))
  end
  assert(client:create("/private", "", { acl = { { scheme = "world", id = "anyone", perms = "cd" } } }))
end

-- Adds the data, version and ACL of the persistent nodes to `nodes`.
local function add_stored(client, path, nodes)
  local data, stat = client:get(path)
  if data and not stat.ephemeral_owner and path ~= "/zookeeper" then
    nodes[path] = { data = data, null = stat.null, version = stat.version, acl = (assert(client:get_acl(path))) }
    for _, name in ipairs((assert(client:children(path)))) do
      add_stored(client, zk.path.child(path, name), nodes)
    end
  end
  return nodes
end

-- Returns the result of each line, with the nodes after it.
local function play(case, executable, api)
  local cli = commands.new(nil, executable)
  local config = cli:file("zoo.cfg", ("dataDir=%s/data\nclientPort=0\nclientPortAddress=127.0.0.1\nforceSync=no\n"
    .. "4lw.commands.whitelist=%s\n"):format(cli.folder, case.words or "*"))
  local server = zkserver.serve({ program.zklua(), "server", config })
  local results, client, holder = {}, nil, nil
  cli.server = server.connect_string
  local ok, problem = pcall(function()
    client = assert(zk.connect(cli.server))
    fill(client)
    if case.holder then
      holder = cli:start(case.holder)
      holder:says("ready")
    end
    for i, line in ipairs(case.lines) do
      line.api = api
      results[i] = cli:run(line)
      results[i].nodes = add_stored(client, "/", {})
    end
  end)
  if holder then
    holder:kill("sigterm")
    holder:finish()
  end
  if client then
    client:close()
  end
  server:stop()
  cli:close()
  assert(ok, problem)
  return results
end

-- Returns what is compared of a decoded JSON value. A later release may add keys, so only those of `old` are kept.
local function comparable(value, old, key)
  if VARYING[key] or key == "path" and type(value) == "string" and value:find("/_c_") then
    return type(value)
  elseif type(value) ~= "table" or type(old) ~= "table" or value == json.null then
    return value
  end
  local kept = {}
  for name, inner in pairs(value) do
    if type(name) == "number" or old[name] ~= nil then
      kept[name] = comparable(inner, old[name], name)
    end
  end
  return kept
end

local function lines_of(output)
  local lines = {}
  for line in output:gmatch("[^\n]+") do
    lines[#lines + 1] = line:find("^{") and json.decode(line) or line
  end
  return lines
end

--- Raises at the first line whose result differs.
---@param case tests.CommandCase
---@param old string  the release's executable
---@param api string|nil  ZKLUA_API for today's executable
function M.check(case, old, api)
  local before, now = play(case, old), play(case, program.zklua(), not case.is_default and api or nil)
  for i, line in ipairs(case.lines) do
    local expected = lines_of(before[i].stdout)
    local function outcome(result)
      return { status = result.code, output = comparable(lines_of(result.stdout), expected), nodes = result.nodes }
    end
    local label = ("%s %s\nbefore: %s%s\nnow: %s%s"):format(table.concat(line, " "), line.stdin or "",
      before[i].stdout, before[i].stderr, now[i].stdout, now[i].stderr)
    assert.same(outcome(before[i]), outcome(now[i]), label)
  end
end

return M
