--- Checks that no call of a recipe outlasts its deadline. The first one that does is described in `trial.overrun`.
---
--- A call with a `timeout` has to return by then. So has a wait, while the server answers promptly: without faults,
--- or once they are healed. During faults a wait may take the client's `timeout` to learn its outcome, as the API
--- reference says. The time counts from the end of the process's last pause if that is later.
local M = {}

local CLEANUP = 1.6 -- seconds of slack during faults: 0.5 to delete a node, and twice 0.5 to name the holder
local ROUND_TRIPS = 12 -- of slack without faults, for the same and for a wait whose time is over when it begins
local TURN = 3 -- more round trips for each process: simultaneous tries of a semaphore take turns
local EXACT = 0.06 -- seconds of slack for a call that has nothing to clean up: one pause before a retry

-- A method is { the position of its options, "wait" or "call" }; "wait" and "try" may have a node to delete.
local function contender()
  return { acquire = { 1, "wait" }, try = { 1, "try" } }
end

local RECIPES = {
  lock = contender(),
  semaphore = contender(),
  multilock = contender(),
  rwlock = { read = contender(), write = contender() },
  election = { latch = { 1, "wait" }, appoint = { 2, "wait" } },
  queue = { take = { 1, "wait" }, put = { 2, "call" }, size = { 1, "call" }, peek = { 1, "call" } },
  counter = { add = { 2, "call" }, reserve = { 2, "call" }, set = { 2, "call" }, get = { 1, "call" } },
  ids = { next = { 1, "wait" } },
  barrier = { enter = { 1, "wait" }, leave = { 1, "wait" } },
  gate = { wait = { 1, "wait" }, open = { 1, "call" }, close = { 1, "call" } },
  countdown = { wait = { 1, "wait" }, report = { 2, "call" } },
  discovery = { register = { 3, "try" } },
  tasks = { result = { 2, "wait" } },
}
local CLIENT = { update = { 3, "call" }, member = { 3, "wait" } }

--- The longest time that one write takes without faults: there and back, a sync in progress and its own.
function M.round_trip(trial)
  return 2 * trial.network.delay_max + 2 * trial.server.sync_max
end

-- Whether the client has had time to reconnect since the last fault.
local function is_calm(trial, process)
  return trial.calm or trial.healed_at
    and trial.world.time > math.max(trial.healed_at, process.paused_until) + (trial.recovery or trial.session_timeout)
end

-- The seconds that the caller has allowed, and the seconds by which the call may exceed them.
local function allowance(trial, process, kind, options, timeout)
  options = type(options) == "number" and { wait = options } or options or {}
  local given = options.wait or options.timeout or options.deadline and options.deadline - trial.world.time
    or kind == "wait" and math.huge or timeout
  if kind == "call" then
    return given, EXACT
  elseif is_calm(trial, process) then
    return given, EXACT + (ROUND_TRIPS + TURN * #trial.processes) * M.round_trip(trial)
  end
  return kind == "wait" and math.max(given, timeout) or given, CLEANUP
end

local function pass(check, ...)
  check(...)
  return ...
end

-- Replaces methods of `object` by timed ones. An entry without a position is a method that returns such an object.
local function time_methods(trial, process, timeout, object, methods, prefix)
  for name, entry in pairs(methods) do
    local method = object[name]
    object[name] = function(self, ...)
      if not entry[1] then
        return time_methods(trial, process, timeout, method(self, ...), entry, name)
      end
      local began = trial.world.time
      local given, slack = allowance(trial, process, entry[2], (select(entry[1], ...)), timeout)
      return pass(function(_, message)
        local now = trial.world.time
        if now > math.max(began + given, process.paused_until) + slack then
          trial.overrun = trial.overrun or ("%s: %s:%s at %.3f had %.3f s and %.3f s of slack, and took %.3f s (%s)")
            :format(process.name, prefix, name, began, given, slack, now - began, tostring(message))
        end
      end, method(self, ...))
    end
  end
  return object
end

--- Times the calls of the client `c` and of the recipes that it returns.
---@param timeout number  the client's
function M.observe(trial, process, c, timeout)
  time_methods(trial, process, timeout, c, RECIPES, "c")
  return time_methods(trial, process, timeout, c, CLIENT, "c")
end

return M
