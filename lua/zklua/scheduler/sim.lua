--- The scheduler of virtual time: coroutines of one simulated process, in a world that it shares
--- with others (sim_world.lua, sim_net.lua).
---
--- A process acts in *turns*: its clock is set, what is due and what became ready runs to its next
--- wait, all in no time. A turn is an event of the world, so processes act in turn as the world's
--- queue has them.
local system = require "zklua.core"
local guards = require "zklua.scheduler.sim_guard"
local net = require "zklua.scheduler.sim_net"
local waits_of = require "zklua.scheduler.waiting"
local worlds = require "zklua.scheduler.sim_world"

require("zklua.base.compat").jit_off(true, true) -- what jumps between coroutines is slower compiled

local M = {}

--- How long a process that has more to do waits for what is in its sockets: time has to pass, or
--- a program that polls would never get anywhere.
local POLL = 1e-5

--- What each resumption takes of the time before the next poll: coroutines that keep waking each
--- other do not stop the clock.
local RESUMPTION = 1e-6

--- Where wall clocks begin; any date will do, and this one shows that it is simulated.
local WALL_BEGIN = 1e9

---@class zklua.scheduler.sim.Options
---@field world table|nil  default: one of its own
---@field name string|nil  the process, in the trace and the network; default "main"
---@field core table|nil  a module table from core.simulate; default: one of its own
---@field on_error fun(message: any, traceback: string)|nil  an error that left a coroutine
---@field on_endless fun(message: string, trace: string)|nil  of a process that never waits: has to
---  stop it; without it nobody looks (instructions_max, turns_max: see sim_guard.lua)

---@param options zklua.scheduler.sim.Options|nil
function M.new(options)
  options = options or {}
  local world = options.world or worlds.new()
  local name = options.name or "main"
  local core = options.core or system.simulate({ seed = world.seed, hostname = name })
  local scheduler = { world = world, name = name, core = core, stopped = false,
    strings = nil } -- what enters and leaves the methods of strings of this process
  local soon, armed = {}, nil -- the turn at this instant, and the next that is due later
  local waits -- what is ready and what waits, see waiting.lua
  local guard = options.on_endless and guards.new({
    name = name, world = world, on_endless = options.on_endless,
    instructions_max = options.instructions_max, turns_max = options.turns_max,
  })

  local is_interjected = false

  local turn -- forward

  local function turn_at(time)
    if scheduler.stopped then
      return
    elseif armed and armed.index then
      if armed.deadline <= time then
        return -- sooner than needed does no harm
      end
      world:cancel(armed)
    end
    armed = world:at(time, turn)
  end

  local paused_until = 0

  function turn()
    if world.time < paused_until then
      turn_at(paused_until)
      return
    end
    core.set_time(world.time, WALL_BEGIN + world.time)
    waits.turning = true
    if scheduler.strings then
      scheduler.strings.enter()
    end
    local busy = guard and guard.enter()
    waits.expire(world.time)
    waits.polling()
    waits.polled()
    if busy then
      guard.accuse(waits.next())
    end
    local resumed = waits.run()
    if guard then
      guard.leave()
    end
    if scheduler.strings then
      scheduler.strings.leave()
    end
    if is_interjected then
      is_interjected = false
      scheduler.spawn(scheduler.on_interjection)
    end
    if waits.busy() then
      turn_at(world.time + POLL + resumed * RESUMPTION)
    else
      local deadline = waits.deadline()
      if deadline then
        turn_at(deadline)
      end
    end
  end
  soon.fn = turn

  -- A main thread turns the world until the event is set; without one, until the process has polled.
  local function pump(event)
    if not event then
      scheduler.event():wait(core.now() + POLL)
      return
    elseif event.index then
      turn_at(event.deadline)
    end
    while event.waiter do
      if not world:step() then
        event.waiter = false
        error("deadlock in the simulation: the main thread is waiting, and no event is scheduled", 0)
      end
    end
    core.set_time(world.time, WALL_BEGIN + world.time)
  end

  waits = waits_of.attach(scheduler, {
    now = core.now,
    on_error = options.on_error,
    create = guard and guard.watching(coroutine.create) or coroutine.create,
    made = guard and guard.watch,
    pump = pump,
    in_callback = function()
      return waits.turning
    end,
    soon = function()
      if not scheduler.stopped then
        world:post(soon)
      end
    end,
  })

  --- Spawns `on_interjection` at the end of a turn. A finalizer may call it.
  function scheduler.interject()
    is_interjected = true
  end

  --- The process is gone, as by kill -9: nothing of it ever runs again, and its peers read that.
  function scheduler.stop()
    if not scheduler.stopped then
      scheduler.stopped = true
      world:cancel(soon)
      if armed then
        world:cancel(armed)
      end
      net.detach(scheduler)
    end
  end

  -- A host that has a coroutine for each request.
  local requests = setmetatable({}, { __mode = "k" })

  function scheduler.visitor(co)
    return requests[co]
  end

  local function request_ended(co)
    local visitor = requests[co]
    requests[co] = nil
    scheduler.on_gone(visitor)
  end

  --- Starts a coroutine of the host's, and returns it.
  function scheduler.request(fn)
    local co
    co = waits.start(true, function()
      fn()
      request_ended(co)
    end)
    requests[co] = {}
    return co
  end

  --- Ends it in the middle of a wait.
  function scheduler.abort(co)
    waits.forget(co)
    request_ended(co)
  end

  --- Nothing of it runs for so many seconds; its clocks go on, as those of a stopped process do.
  function scheduler.pause(seconds)
    paused_until = math.max(paused_until, world.time + seconds)
  end

  --- Ends a pause now.
  function scheduler.resume()
    paused_until = 0
    turn_at(world.time)
  end

  --- Seconds since 1970, by the wall clock of the process.
  function scheduler.wall()
    return WALL_BEGIN + world.time
  end

  core.set_time(world.time, WALL_BEGIN + world.time)
  net.attach(scheduler)
  return scheduler
end

return M
