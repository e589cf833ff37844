--- `zklua server` as an observer of Apache servers, with the face of support/apache.lua: what a spec does
--- on one server it does through this one on an ensemble.
local apache = require("support.apache")

local unpack = table.unpack or unpack

local observer = {
  NAME = "an observer of Apache's #once",
  wait_for = apache.wait_for,
  unused_port = apache.unused_port,
  fresh_path = apache.fresh_path,
}

--- Apache's servers have the first numbers, ours is the last of `servers`.
---@param voters integer
---@param options tests.ApacheOptions|nil
---@return tests.ApacheEnsemble
function observer.ensemble(voters, options)
  local all = { ours = { [voters + 1] = true }, observers = { [voters + 1] = true } }
  for key, value in pairs(options or {}) do
    all[key] = value
  end
  all.config = { standaloneEnabled = "false" } -- or Apache's would not observe a single voter
  for key, value in pairs((options or {}).config or {}) do
    all.config[key] = value
  end
  return apache.ensemble(voters + 1, all)
end

--- One of its own; with it its voter ends.
---@param options tests.ApacheOptions|nil
---@return tests.ApacheServer
function observer.start(options)
  local voter, server = unpack(observer.ensemble(1, options).servers)
  local stop = server.stop
  function server.stop(self)
    stop(self)
    voter:stop()
  end
  return server
end

--- One for all spec files of this run, started at the first use, of a single voter, which is its `leader`.
---@return tests.ApacheServer
function observer.shared()
  local registry = debug.getregistry()
  local kept = registry["zklua.tests.observer"]
  if not (kept and kept.servers[2]:mode()) then
    kept = observer.ensemble(1, { tick_time = 200, session_min = 400 })
    kept.servers[2].leader = kept.servers[1]
    registry["zklua.tests.observer"] = kept
  end
  return kept.servers[2]
end

return observer
