--- What `require "zklua"` is elsewhere, for programs that run cqueues.
---
--- A program may connect before it runs its controller, and never call zklua from there. So this module interposes
--- `controller:step`, which `loop` and `errors` call too, to run zklua's loop in that controller.
local cqueues = require "cqueues"

local runtime = require("zklua.runtime").new({ schedulers = require "zklua.scheduler.cqueues" })
local has_warned = false

-- Outside a controller, `cqueues.poll` steps a private one exactly twice, so no other coroutine may run there.
local function is_in_poll()
  local level, info = 2, nil
  repeat
    level, info = level + 1, debug.getinfo(level, "f")
  until not info or info.func == cqueues.poll
  return info ~= nil
end

-- Returns when to warn that a session with ephemeral nodes is about to expire, or nil.
---@return number|nil
local function warning_time()
  for connection in pairs(runtime.connections) do
    local session = connection.session
    if next(connection.ephemerals) and not (has_warned or connection.options.max_block or session:forked()) then
      return session.driver.armed_for and session.driver.armed_for + connection.session_timeout / 3
    end
  end
end

local step

local function step_in_poll(controller)
  local due = warning_time()
  if due and runtime:now() < due then
    local ok, message, code = step(controller, due - runtime:now() + 0.01)
    if not ok or runtime:now() < due or controller:empty() then
      return ok, message, code
    end
  end
  if due then
    has_warned = true
    runtime:log("warning", "nothing runs zklua's event loop while the program waits outside a cqueues controller, so "
      .. "its session and ephemeral nodes will expire: wait in controller:wrap, or set max_block in zk.connect")
  end
  return step(controller)
end

step = cqueues.interpose("step", function(controller, timeout)
  if runtime.scheduler.lacks_attendant(controller) then
    if is_in_poll() then
      return step_in_poll(controller)
    end
    runtime.scheduler.attend_as_guest(controller)
  end
  return step(controller, timeout)
end)

return require("zklua.facade").new(runtime)
