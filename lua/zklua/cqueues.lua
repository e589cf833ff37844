--- What `require "zklua"` is elsewhere, for programs that run cqueues.
---
--- zklua runs only in a controller that has called it or was given to `zk.attach`. To warn about a long wait anywhere
--- else, this module interposes `controller:step`, which `loop` and a wait outside a controller call too.
local cqueues = require "cqueues"
local wrong = require "zklua.base.wrong"

local runtime = require("zklua.runtime").new({ schedulers = require "zklua.scheduler.cqueues" })
local zk = require("zklua.facade").new(runtime)
local has_warned, step, attached = false, nil, setmetatable({}, { __mode = "k" })

---@return number|nil seconds  until the first heartbeat is a third of the session timeout late
local function time_to_warning()
  local first
  for connection in pairs(runtime.connections) do
    local due = connection.session.driver.armed_for
    if due and not (connection.options.max_block or connection.session:forked()) then
      first = math.min(first or math.huge, due + connection.session_timeout / 3 - runtime:now())
    end
  end
  return first
end

-- Waits until `controller` has work, and warns if that takes too long. It does not step or change the controller.
---@param controller userdata
---@param timeout number|nil
---@return number|nil timeout  what is left of it
local function watch(controller, timeout)
  local seconds, began = time_to_warning(), runtime:now()
  if not seconds or seconds > math.min(timeout or math.huge, controller:timeout() or math.huge) then
    return timeout
  elseif seconds > 0 then
    local watcher = cqueues.new()
    watcher:wrap(cqueues.poll, controller, seconds)
    step(watcher, 0) -- starts the poll
    step(watcher)
    watcher:close()
  end
  if runtime:now() - began >= seconds then
    has_warned = true
    runtime:warn_now("nothing runs zklua's event loop, so its session is about to expire: "
      .. "call zk.attach(controller) before controller:loop(), and wait only inside that controller")
  end
  return timeout and math.max(0, timeout - (runtime:now() - began))
end

step = cqueues.interpose("step", function(controller, timeout)
  if attached[controller] and not controller:empty() then -- zklua leaves a controller that has run empty
    runtime.scheduler.attach(controller)
  elseif not (has_warned or runtime.scheduler.is_running_in(controller) or cqueues.running() or controller:empty()) then
    timeout = watch(controller, timeout)
  end
  return step(controller, timeout)
end)

---@param controller userdata
function zk.attach(controller)
  if cqueues.type(controller) ~= "controller" then
    wrong("zk.attach: expected a cqueues controller, not " .. tostring(controller))
  end
  attached[controller] = true
  runtime.scheduler.attach(controller)
end

return zk
