--- The scheduler over libuv: luv's own handles on the loop the program already has.
---
--- What is ready runs at the end of the loop callback that made it so; what a program makes ready
--- from its own callbacks runs at the end of that turn of the loop. So one read from a socket that
--- answers a thousand tasks resumes a thousand tasks, and what they send leaves in one write.
---
--- No error leaves a loop callback: luv ends the process for one, even under a pcall.
---
--- When the Lua state is closed, luv ends its loop and calls back what is under way, after the
--- finalizers of all that was made later than the loop. Nothing may be resumed then.
---
--- All handles but one are unreferenced. The `keeper` holds the loop while a spawned coroutine is
--- unfinished or the main thread waits; daemons (a connection that idles) do not hold it.
local uv = require("zklua.scheduler.uv_load").luv
local loop_mode = require("zklua.scheduler.uv_load").loop_mode
local core = require "zklua.core"
local finalizer = require "zklua.base.finalizer"
local machine = require "zklua.scheduler.uv_machine"
local net = require "zklua.scheduler.uv_net"
local process = require "zklua.scheduler.uv_process"
local refreshers = require "zklua.scheduler.uv_refresher"
local waits_of = require "zklua.scheduler.waiting"

local now, running = core.now, coroutine.running
local run_loop = uv.run -- the executable later replaces it with a function that raises

--- Seconds after which the clock is looked at again, however far the next deadline is: libuv's
--- timers stand still while the machine is suspended, and deadlines do not.
local LOOK = 10

--- Turns of the loop, at most, in which handles are closed when all is over.
local LAST_TURNS = 1000

--- Polls in one refresh, at most. Each reads 64 or 128 KiB from a socket.
local REFRESH_POLLS = 64

local M = {}

local function nothing() end

---@class zklua.scheduler.uv.Options
---@field on_error fun(message: any, traceback: string)|nil  an error that left a coroutine
---@field on_stall fun(seconds: number, co: thread|nil)|nil  who kept the loop from turning
---@field on_warning fun(message: string)|nil
---@field on_interrupt fun()|nil  Ctrl-C while the main thread of lua5.4 or luajit waited

--- Another loop, which this one is a guest in: it has libuv's descriptor among its own, and calls
--- `visit`. See also waiting.lua for what is_hosts, park, wake, foreign and resume are.
---@class zklua.scheduler.uv.Outer
---@field turn fun(seconds: number|nil)  one turn of it, for the main thread, which waits
---@field changed fun()  there is to do, perhaps earlier than `visit` has said
---@field switches_stacks boolean|nil  see coroutines.lua. If true, the host also calls `visit` while `turn` waits

---@param options zklua.scheduler.uv.Options|nil
---@param outer zklua.scheduler.uv.Outer|nil
local function new(options, outer)
  core.survive_broken_pipes() -- luv's writes raise the signal
  core.isolate_loop(run_loop)
  options, outer = options or {}, outer or {}
  local scheduler = { stopped = false, switches_stacks = outer.switches_stacks }
  local waits -- what is ready and what waits, see waiting.lua
  local deferred, pumping = false, false
  local refresher -- see uv_refresher.lua
  local armed_for, rings_at -- the deadline that the timer is for; when it comes round
  local kept, closing, turned_at = 0, 0, now()
  local last -- what the main thread is to do now, as the last thing of the program
  local changed = outer.changed or nothing
  local wake_outer = outer.switches_stacks and changed or nothing
  local timer, idle, check = uv.new_timer(), uv.new_idle(), uv.new_check()
  local keeper = uv.new_async(nothing)
  -- The handles whose callbacks run nothing of the program's, and how many requests they have in flight.
  scheduler._handles, scheduler._requests = setmetatable({}, { __mode = "k" }), 0
  scheduler._avoids_loop = false -- true during a refresh that must not run the loop
  for _, handle in ipairs({ timer, idle, check, keeper }) do
    uv.unref(handle)
    scheduler._handles[handle] = true
  end

  local function keep(change)
    kept = kept + change
    if kept == 0 then
      uv.unref(keeper)
    elseif kept == change then
      uv.ref(keeper)
    end
  end

  local function on_closed()
    closing = closing - 1
  end

  -- Closes a handle, once.
  function scheduler._close(handle)
    if scheduler._avoids_loop then -- luv crashes if the program exits before the loop has finished a close
      scheduler.background(scheduler._close, handle)
    elseif not uv.is_closing(handle) then
      closing = closing + 1
      uv.close(handle, on_closed)
    end
  end

  --- Whether something is being closed, be it ours or the program's.
  function scheduler.is_closing()
    local found = false
    uv.walk(function(handle)
      found = found or uv.is_closing(handle)
    end)
    return found
  end

  -- How far the clock that stands still while the machine is suspended is behind the one that does
  -- not. They are read one after the other: a millisecond is no suspend.
  local function clocks_apart()
    return now() - uv.hrtime() / 1e9
  end
  local apart = clocks_apart()

  -- One line for whoever kept the loop waiting longer than scheduler.stall_after.
  local function check_stall(co)
    local limit = scheduler.stall_after
    if not limit or refresher.is_refreshing then
      return
    end
    local time = now()
    local stalled = time - turned_at
    turned_at = time
    if stalled > limit and options.on_stall then
      local suspended = clocks_apart() - apart
      if suspended > 0.001 then
        apart = apart + suspended
        stalled = stalled - suspended
      end
      if stalled > limit then
        pcall(options.on_stall, stalled, co)
      end
    end
  end

  -- Time in libuv is a stall only if the timer is far too late: another library's callback has blocked, or the process
  -- was suspended.
  local function note_turn()
    if scheduler.stall_after then
      local time = now()
      if armed_for and time - rings_at > scheduler.stall_after and waits.deadline() then
        turned_at = math.max(turned_at, rings_at) -- what was reported is not told twice
        check_stall(nil)
      end
      turned_at = time
    end
  end

  local function on_check() end -- forward

  -- Makes the loop come round without blocking, for work that was queued outside of a turn.
  local function defer()
    if not deferred then
      deferred = true
      uv.idle_start(idle, waits.polling)
      uv.check_start(check, on_check)
      changed()
    end
  end

  local function turn()
    if scheduler.stopped or refresher.is_refreshing then
      return
    end
    if deferred then
      deferred = false
      uv.idle_stop(idle)
      uv.check_stop(check)
    end
    waits.run()
    if waits.busy() then
      defer()
    end
  end

  local function put_off()
    waits.turning = false
    if waits.busy() and not scheduler.stopped then
      defer()
    end
  end

  -- Every loop callback of ours begins with `enter` and ends with `finish`, so that what it makes
  -- ready needs no further turn of the loop. A guest's tasks run when libuv is left: what belongs to
  -- the outer loop does not know where it is inside of its callbacks.
  local finish = outer.turn and put_off or turn

  local function enter()
    waits.turning = true
    note_turn()
  end
  scheduler._enter, scheduler._leave = enter, finish

  function on_check()
    enter()
    waits.polled()
    finish()
  end

  local on_timer

  local function arm()
    local deadline = waits.deadline()
    if not deadline then
      if armed_for then
        armed_for = nil
        uv.timer_stop(timer)
      end
    elseif armed_for ~= deadline then
      armed_for = deadline
      local time = now()
      rings_at = math.min(deadline, time + LOOK)
      uv.update_time() -- or the timer rings early, by the time since this turn began
      uv.timer_start(timer, math.max(0, math.ceil((rings_at - time) * 1000)), 0, on_timer)
      changed()
    end
  end

  function on_timer()
    enter()
    armed_for = nil
    waits.expire(now())
    arm()
    finish()
  end

  --- No coroutine runs any more, and Lua can be closed: luv frees handles then that the loop may
  --- not have let go of yet. For the main thread, out of the loop.
  function scheduler.stop()
    scheduler.stopped = true
    local turns = 0
    repeat
      run_loop("nowait")
      turns = turns + 1
    until not scheduler.is_closing() or turns == LAST_TURNS
  end

  local function leave()
    scheduler.stop()
    last()
  end

  local ctrl_c -- the handle that lets it wake the loop

  -- Another scheduler on this loop does it then. (luv loses the memory of a second handle for fd.)
  local function is_polled(fd)
    local found = false
    uv.walk(function(handle)
      found = found or uv.fileno(handle) == fd
    end)
    return found
  end

  --- Calls fn() once, as soon as `fd` can be read; that does not keep the loop alive.
  function scheduler.when_readable(fd, fn)
    local poll = assert(uv.new_poll(fd))
    uv.poll_start(poll, "r", function()
      scheduler._close(poll)
      fn()
    end)
    uv.unref(poll)
  end

  --- Returns an object that defers SIGTERM: see uv_sigterm.lua.
  function scheduler.sigterm(on_signal, cancel_program)
    return require("zklua.scheduler.uv_sigterm")(scheduler, on_signal, cancel_program)
  end

  --- Calls fn() at each turn of the loop from now on.
  function scheduler.at_each_turn(fn)
    local each = uv.new_check()
    uv.check_start(each, fn)
    uv.unref(each)
  end

  -- For the time of one wait; whether it is to be left.
  local function catch_ctrl_c()
    local fd = options.on_interrupt and core.catch_ctrl_c()
    if fd and ctrl_c == nil then
      ctrl_c = not is_polled(fd) and uv.new_poll(fd) or false
    end
    if fd and ctrl_c and not uv.is_active(ctrl_c) then
      uv.poll_start(ctrl_c, "r", function()
        uv.poll_stop(ctrl_c)
      end)
      uv.unref(ctrl_c)
      scheduler._handles[ctrl_c] = true
    end
    return fd
  end

  --- Whether the program is still the one that was told so by on_interrupt: consoles go on.
  scheduler.interrupted = core.ctrl_c_came

  --- For the loop that this one is a guest in: a turn that does not wait, after which tasks run.
  --- Returns the seconds until the next, if the descriptor does not ask for one before, or nil; and
  --- whether there are coroutines that have not ended.
  function scheduler.visit()
    keep(1) -- a loop that nothing keeps alive does not even poll
    run_loop("nowait")
    keep(-1)
    turn() -- which may take its time: tasks can wait for the outer loop
    keep(1)
    local left = uv.backend_timeout()
    keep(-1)
    return left >= 0 and left / 1000 or nil, kept > 0
  end

  -- For one turn of the loop, which does not wait.
  local function poll()
    keep(1)
    if outer.turn then
      outer.turn(0)
    else
      turn()
      run_loop("nowait")
    end
    if last then
      leave()
    end
    keep(-1)
    note_turn()
  end

  -- A main thread that may run the loop does so until the event is set.
  local function pump(event)
    check_stall(nil)
    keep(1)
    local caught = catch_ctrl_c()
    wake_outer()
    while event.waiter do
      if outer.turn then
        outer.turn()
      elseif waits.next() then
        turn()
      end
      if event.waiter and not last and not outer.turn then
        pumping = true
        run_loop("once")
        pumping = false
        note_turn()
      end
      if last then
        leave()
      elseif caught and core.ctrl_c_came() then
        caught = nil
        options.on_interrupt()
      end
    end
    if caught then
      core.leave_ctrl_c()
    end
    -- The program may end here, and luv frees a handle that is still closing when its state ends,
    -- before the loop has let go of it.
    if closing > 0 then
      run_loop("nowait")
    end
    keep(-1)
  end

  local has_other_requests = false -- as last seen: luv shows only whether there is any request at all

  -- Whether a turn of the loop would call nothing but this scheduler.
  local function is_alone()
    if scheduler._requests == 0 and closing == 0 then
      uv.unref(keeper)
      has_other_requests = uv.loop_alive()
      if kept > 0 then
        uv.ref(keeper)
      end
    end
    local found = has_other_requests
    uv.walk(function(handle)
      found = found or not scheduler._handles[handle] and (uv.is_active(handle) or uv.is_closing(handle))
    end)
    return not found
  end

  -- libuv cannot poll only some handles, so the sockets are read directly if the program has any.
  local function poll_for_daemons()
    for _ = 1, REFRESH_POLLS do
      if scheduler._avoids_loop then
        scheduler._read_sockets()
      else
        run_loop("nowait")
      end
      waits.polled(true)
      waits.expire(now())
      if waits.run(true) == 0 then
        return true
      end
    end
    return false
  end

  -- Takes the input that has arrived and runs the daemons, without waiting. Returns whether all input was read, or
  -- nil if `max_block` forbids reading.
  local function run_daemons()
    local in_task = waits.turning
    local avoids_loop = in_task or loop_mode() ~= nil or not is_alone() -- libuv's loop is not reentrant
    if avoids_loop and refresher.has_keepalive() then
      return nil -- the thread would leave the session to a program that cannot reconnect
    end
    local stalled_since = (in_task or now() - turned_at > (scheduler.stall_after or math.huge)) and turned_at
    refresher.is_refreshing, scheduler._avoids_loop = true, avoids_loop
    keep(1)
    local ok, result = pcall(poll_for_daemons) -- the interpreter raises an error at Ctrl-C
    if closing > 0 and not scheduler._avoids_loop then
      run_loop("nowait")
    end
    keep(-1)
    refresher.is_refreshing, scheduler._avoids_loop = false, false
    turned_at = stalled_since or now() -- the next wait reports a stall
    arm()
    put_off()
    waits.turning = in_task
    if not ok then
      error(result, 0)
    end
    return result
  end

  waits = waits_of.attach(scheduler, setmetatable({
    now = now,
    on_error = options.on_error,
    create = coroutine.create,
    pump = function(event)
      return (event and pump or poll)(event)
    end,
    in_callback = function()
      return waits.turning or loop_mode() ~= nil
    end,
    soon = defer,
    due = arm,
    main = function()
      if pumping then
        uv.stop() -- timers that are late run before the poll, which would then block all the same
      end
      wake_outer()
    end,
    keep = keep,
    ran = check_stall,
  }, { __index = outer }))
  waits.guard = finalizer(function()
    scheduler.stopped = true
  end)

  --- Like `daemon`, for work that must not run during a refresh.
  function scheduler.background(fn, ...)
    waits.start(false, fn, ...)
  end

  local interjection = uv.new_idle()
  scheduler._handles[interjection] = true

  local function start_interjection()
    uv.idle_stop(interjection)
    enter()
    scheduler.spawn(scheduler.on_interjection)
    finish()
  end

  --- Spawns `on_interjection` in the next iteration of the loop. A finalizer may call it.
  function scheduler.interject()
    if not scheduler.stopped then
      uv.idle_start(interjection, start_interjection)
      changed()
    end
  end

  scheduler.run_last = not outer.turn and waits.run_last or nil -- see session/messages.lua

  refresher = refreshers.new(scheduler, waits, run_daemons, options.on_warning or nothing)
  scheduler.refresher = refresher

  --- Ends the program: fn(), which does not return, is called by the main thread when it has left
  --- the loop, because a Lua state must not be closed from inside of one that has something to
  --- close. The caller, a coroutine of ours, goes on no more.
  function scheduler.finish(fn)
    last = fn
    if pumping then
      uv.stop()
    end
    waits.give_way()
  end

  --- Tells of a stall so far, before whoever is to blame ends or the limit changes.
  function scheduler.notice_stall()
    local co, main = running()
    check_stall(not main and co or nil)
  end

  --- From now on a loop that does not turn for `seconds` is a stall; nil: nothing is.
  function scheduler.watch_stalls(seconds)
    if not scheduler.stall_after then
      turned_at = now() -- what the program did before anybody cared is its own affair
    end
    scheduler.stall_after = seconds
  end

  net.attach(scheduler)
  process.attach(scheduler)
  machine.attach(scheduler)
  return scheduler
end

M.new = new

return M
