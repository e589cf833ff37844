--- Warns a forked child that reads from the memory of its parent's client, which nothing updates there.
local core = require "zklua.core"

---@class zklua.Runtime
---@field warned_at_forks integer|nil  `core.forks()` of the process that was warned last

--- Warns once in each process, if `connection` is open and belongs to a parent process.
---@param connection zklua.Connection
return function(connection)
  local runtime, forks = connection.runtime, core.forks()
  if connection.session:forked() and runtime.warned_at_forks ~= forks and not connection.closed then
    runtime.warned_at_forks = forks
    runtime:warn_now("this process uses a client of its parent: its caches, live values and discoveries are "
      .. "no longer updated; connect again after fork")
  end
end
