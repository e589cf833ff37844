--- Coroutines that nginx has made, for a request or a timer: who they are, and when their request is over. What
--- they hold is theirs until then: a lock that was taken in access_by_lua is held while nginx answers.
---
--- nginx uses coroutines again, and ends them without a word. So what the library knows of one hangs on a
--- *visitor*, a table for each of their lives. A timer looks after those whose request goes on. It runs until the
--- worker exits, because an overloaded nginx would not start another.
local lives = require "zklua.scheduler.ngx_life"
local threads = require "zklua.scheduler.ngx_threads"
local timers = require "zklua.scheduler.ngx_timers"

local running = coroutine.running
local place_of = require "thread.exdata2" -- where nginx keeps what it knows of the coroutine that runs

--- Seconds between looks at who is gone.
local LOOK = 0.05

--- Seconds between the checks that cost more: of light threads, and of the tasks of an exiting worker.
local SLOW_LOOK = 0.2

--- Seconds that sessions may take to end with the worker.
local LAST = 5

local M = {}

local function nothing() end

--- Adds `visitor` to a scheduler, and calls its `on_gone` and `on_exit`. `on_killed` and `on_exiting` must not wait:
--- `on_killed(visitors, light, gone)` gets the killed light threads until it removes them from `light`;
--- `on_exiting()` is called repeatedly while requests delay the worker's exit.
function M.attach(scheduler)
  local visitors = setmetatable({}, { __mode = "k" }) -- coroutine -> its last visitor
  local present, count = {}, 0 -- visitors whose request goes on
  local light = {} -- those that are light threads which may yet be killed -> zklua.LightThread
  local looking, watching, due = false, false, 0
  local looker, needed = nil, scheduler.event() -- the coroutine of that timer while it runs, and what wakes it

  scheduler.on_gone, scheduler.on_killed, scheduler.on_exiting = nothing, nothing, nothing
  function scheduler.on_exit(done)
    done()
  end

  local is_interjected = false

  --- Spawns `on_interjection` at the timer's next check. A finalizer may call it, even while the Lua state closes.
  function scheduler.interject()
    is_interjected = true
  end

  local function let_go(gone)
    for _, visitor in ipairs(gone) do
      scheduler.on_gone(visitor)
    end
  end

  local function find_killed(gone)
    local killed = {}
    for visitor, thread in pairs(light) do
      local state = threads.state(thread.co)
      if state == "killed" then
        killed[#killed + 1] = visitor
      elseif state == "ended" then -- it may have handed a hold on
        light[visitor] = nil
      end
    end
    if killed[1] then
      scheduler.on_killed(killed, light, gone)
    end
  end

  local function look()
    local gone, kept = {}, 0
    for i = 1, count do
      local visitor = present[i]
      present[i] = nil
      if lives.ended(visitor.life) then
        light[visitor], gone[#gone + 1] = nil, visitor
      else
        kept = kept + 1
        present[kept] = visitor
      end
    end
    count = kept
    if scheduler.now() >= due then
      due = scheduler.now() + SLOW_LOOK
      find_killed(gone)
      if timers.is_exiting and count > 0 then
        scheduler.on_exiting()
      end
    end
    if is_interjected then
      is_interjected = false
      scheduler.daemon(scheduler.on_interjection)
    end
    scheduler.find_ended(gone)
    if gone[1] then
      scheduler.daemon(let_go, gone) -- this coroutine would be a visitor itself
    end
  end

  -- The worker is to end, and no request needs a session any more.
  local function leave()
    local done, deadline = scheduler.event(), scheduler.now() + LAST
    scheduler.on_exit(function()
      done:set()
    end)
    looking, looker = false, nil -- only now, or starting a task would make this timer a visitor
    while not done:wait(math.min(deadline, scheduler.now() + timers.RETRY)) and scheduler.now() < deadline do
      timers.recover()
    end
    if count == 0 then -- else a late request has sessions again
      scheduler.dismiss()
    end
  end

  local function look_on()
    looker = running()
    repeat
      if count == 0 and not timers.is_exiting then
        needed:wait(scheduler.now() + timers.RETRY)
      end
      ngx.sleep(LOOK)
      timers.substitute()
      look()
    until count == 0 and timers.is_exiting
    leave()
  end

  --- Starts the timer that finds ended requests, or wakes it.
  function scheduler.look_after()
    if not looker then
      timers.recover()
    end
    if not looking then
      looking = true
      timers.start(look_on)
    end
    needed:set()
  end

  --- From now on the worker does not end without us, and not later for us.
  function scheduler.watch_exit()
    if not watching then
      watching = true
      scheduler.look_after()
      timers.on_exit(scheduler.look_after)
    end
  end

  --- The log phase runs just after the request's end, and still belongs to it.
  function scheduler.has_ended(visitor)
    return lives.ended(visitor.life) and ngx.get_phase() ~= "log"
  end

  --- What stands for the life of a coroutine that nginx has made; nil for one of the scheduler's own.
  function scheduler.visitor(co)
    if scheduler.is_own(co) or co == looker then
      return nil
    end
    local visitor = visitors[co]
    if co == running() then
      local place, phase = place_of(), ngx.get_phase()
      if not visitor or visitor.place ~= place or visitor.phase ~= phase or lives.moved(visitor.life) then
        visitor = { place = place, phase = phase, life = lives.here() }
        if threads.is_light_thread(co, place) then
          light[visitor] = { co = co, request = lives.number() }
        end
        visitors[co] = visitor
        count = count + 1
        present[count] = visitor
        scheduler.look_after()
      end
    end
    return visitor
  end
end

return M
