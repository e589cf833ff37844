--- What `watch PATH -- COMMAND` does: runs the command at each change of a node, or with -R of a subtree.
local hold = require "zklua.cli.verbs.hold.run"
local json = require "zklua.cli.display.json"

local M = {}

-- Calls fn(data, stat) with the node's state, now and after each change, until fn returns a value.
local function each_value(client, path, fn)
  local live, message, why = client:live(path)
  if not live then
    return nil, message, why
  end
  return live:each(fn)
end

local function as_json_lines(path, nodes)
  local lines = {}
  for i, node in ipairs(nodes) do
    local full = node.path == "/" and path or path == "/" and node.path or path .. node.path
    lines[i] = json.encode({ path = full, data = node.data }) .. "\n"
  end
  return table.concat(lines)
end

-- The same for a subtree, whose data is a line of JSON for each node. Each call has a new stream, which starts with
-- a snapshot: so any number of changes during a call cause one more call.
local function each_subtree(client, path, fn)
  local cache = client:cache(path)
  local ok, message, code = cache:ready()
  while ok do
    local changes = cache:changes()
    local snapshot, why, what = changes:next()
    if not snapshot then
      return nil, why, what
    end
    local root = snapshot.nodes[1]
    local result = fn(as_json_lines(path, snapshot.nodes), root and root.stat)
    if result then
      return result
    end
    ok, message, code = changes:next()
    changes:close()
    if ok and ok.type == "closed" then
      return nil, ("%s: the session has ended"):format(ok.code), ok.code
    end
  end
  return nil, message, code
end

--- Runs COMMAND once. Returns a function that gives the result of `watch`, if that has to exit, or nil; and the
--- message if COMMAND has failed or could not be started.
---@param sh zklua.Shell
---@param args table
---@param client zklua.Client
---@param command table  see hold.apart
---@param data string|nil
---@param version integer|nil
---@return function|nil exit, string|nil failure
function M.run_command(sh, args, client, command, data, version)
  local path = sh:path(args.path)
  local result, trouble, status = hold.run(client, command, args.command, {
    kind = "watch", path = path, input = data or "",
    env = { ZKLUA_PATH = path, ZKLUA_VERSION = version and tostring(version) or "" },
  })
  if not result then
    return function()
      return hold.finish(sh, command, nil, trouble, status)
    end, trouble
  elseif result.stopped then -- perhaps when the command had just ended
    return function()
      return hold.finish(sh, command, { signal = result.signal or command.asked(), code = result.code })
    end
  end
  return nil, result.code ~= 0 and ("%s: the command failed: %s"):format(path, hold.describe(result)) or nil
end

M.run = hold.apart(function(sh, args, client, command)
  local path = sh:path(args.path)
  local each = args.recursive and each_subtree or each_value
  local skip = not args.initial
  local ended, problem, what = each(client, path, function(data, stat)
    if skip then
      skip = false
      return nil
    end
    local exit, failure = M.run_command(sh, args, client, command, data, stat and stat.version)
    if failure and not exit then
      sh:note(failure)
    end
    return exit
  end)
  if ended then
    return ended()
  end
  return nil, problem, what
end)

return M
