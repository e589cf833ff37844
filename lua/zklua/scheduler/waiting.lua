--- What the schedulers have in common: coroutines, what they wait for, and in which order they run.
--- A scheduler adds where time and bytes come from.
---
--- Coroutines never run inside the call that makes them ready. `set` puts them into a queue, and
--- the scheduler runs that in turns. One that has ended is used again for what is spawned next.
local coroutines = require "zklua.scheduler.coroutines"
local log = require "zklua.base.log"
local timers = require "zklua.scheduler.timers"

local create, resume, yield = coroutine.create, coroutine.resume, coroutine.yield
local running, traceback = coroutine.running, debug.traceback

--- Who waits: the main thread, or a coroutine of ours, which most waits are in.
local MAIN, OWN, HOSTS, IDLE = coroutines.MAIN, coroutines.OWN, coroutines.HOSTS, "idle"
local WAIT = coroutines.WAIT

--- Resumptions before the scheduler may poll again: coroutines that keep waking each other must not
--- keep the sockets waiting.
local BURST_MAX = 4096

--- Coroutines that are kept for what is spawned next.
local IDLE_MAX = 100

-- What they are handed their work with. The program may know one that has ended, and resume it.
local function WORK() end

local M = {}

local function nothing() end

local function default_on_error(_, trace)
  log.write(log.escape(trace) .. "\n")
end

---@class zklua.scheduler.waiting.Host
---@field now fun(): number
---@field on_error fun(message: any, traceback: string)|nil  an error that left a coroutine
---@field create fun(fn: function): thread  for coroutines of the program's own
---@field pump fun(event: table|nil)  a wait of the main thread: for an event, or for one turn
---@field in_callback fun(): boolean  whether the main thread is inside the loop, and cannot wait
---@field soon fun()            something is ready outside of a turn
---@field due fun()|nil         a deadline was added
---@field main fun()|nil        what the main thread waits for has come
---@field keep fun(change: number)|nil  so many more coroutines have not ended, daemons not counted
---@field made fun(co: thread)|nil  a coroutine of ours that has not run yet
---@field ran fun(co: thread)|nil  it has given way
---@field resume (fun(co: thread): boolean, any)|nil  default: coroutine.resume
---@field wake fun(co: thread)|nil  what one of the host's waits for has come (is_hosts, park and
---  foreign: see coroutines.lua)

--- Adds to `scheduler` what is the same in all. What is returned is for the scheduler alone.
---@param host zklua.scheduler.waiting.Host
function M.attach(scheduler, host)
  local waits = { turning = false }
  local ready, head, tail = {}, 1, 1 -- coroutines that may run, in order
  local later, later_count = {}, 0 -- coroutines that run after the next poll
  local polled_count = 0 -- how many of them were there when the current poll began
  local postponed = {} -- ready coroutines that a run of the daemons has left, in order
  local alone -- while `run_alone` lasts: who may run besides the daemons
  local daemons = setmetatable({}, { __mode = "k" }) -- coroutine -> whether `daemon` has started its present work
  local idle, idle_count = {}, 0
  local heap = timers.new() -- events whose wait has a deadline
  local now, soon, ran = host.now, host.soon, host.ran
  local go_on = host.resume or resume
  local keep, due, on_main = host.keep or nothing, host.due or nothing, host.main or nothing
  local on_error = host.on_error or default_on_error
  local passing = coroutines.new(host)
  local resumers, base_of_wait, give_way = passing.resumers, passing.base, passing.give_way
  local yielded = passing.yielded

  scheduler.now = now
  --- What zk.connect takes that is told nothing else, and how long recipes wait: nil is for ever.
  scheduler.defaults, scheduler.patience = { session_timeout = 30 }, nil
  --- Lua's `coroutine`, with functions whose coroutines may wait.
  scheduler.coroutine = passing.functions
  scheduler.resumer = passing.resumer

  local function report(message, trace)
    local ok, second = pcall(on_error, message, trace)
    if not ok then
      pcall(default_on_error, nil, "error in on_error: " .. tostring(second))
    end
  end

  -- Turns --------------------------------------------------------------------

  local function make_ready(co)
    ready[tail] = co
    tail = tail + 1
    if not waits.turning then
      soon()
    end
  end

  local function put_postponed_first()
    local count = #postponed
    for i = head, tail - 1 do
      count = count + 1
      postponed[count] = ready[i]
    end
    ready, head, tail, postponed = postponed, 1, count + 1, {}
  end

  --- Runs what is ready, and what becomes so meanwhile, up to a limit: how many resumptions.
  --- With `only_daemons`, the other coroutines are postponed until the next run without it. If a coroutine starts
  --- such a run, the run that has resumed it ends early, so that the scheduler polls.
  function waits.run(only_daemons)
    local count, wait, hosts, after = BURST_MAX, WAIT, HOSTS, ran
    if postponed[1] and not (only_daemons or alone) then
      put_postponed_first()
    end
    waits.turning = true
    for done = 0, BURST_MAX - 1 do
      local at, queue = head, ready
      local co = queue[at]
      if not co or scheduler.stopped or postponed[1] and not (only_daemons or alone) then
        count = done
        break
      end
      queue[at] = nil
      head = at + 1
      local resumer = resumers[co]
      if (only_daemons or alone and alone ~= co) and not daemons[co] then
        postponed[#postponed + 1] = co
      elseif resumer == hosts then
        host.wake(co)
      elseif resumer then -- else it was forgotten
        local ok, message = go_on(co)
        if message ~= wait then
          if ok and resumers[co] == OWN then
            yielded[co] = true
          elseif not ok and not scheduler.stopped then
            report(message, traceback(co, tostring(message)))
          end
        end
      end
      if after then
        after(co)
      end
    end
    waits.turning = false
    if head == tail then
      head, tail = 1, 1
    end
    return count
  end

  --- A coroutine that waits never goes on.
  function waits.forget(co)
    resumers[co] = nil
  end

  --- Whether something is left to do before the scheduler may wait.
  function waits.busy()
    return head < tail or later_count > 0 or postponed[1] ~= nil and not alone
  end

  --- What is to run next, if anything.
  function waits.next()
    return not alone and postponed[1] or ready[head]
  end

  --- How many coroutines are postponed.
  function waits.postponed()
    return #postponed
  end

  --- A poll begins. It may miss input that arrives from now on, so a later `sleep(0)` waits for the next one.
  function waits.polling()
    polled_count = later_count
  end

  --- The poll has ended: the coroutines that slept before it began are ready.
  ---@param only_daemons boolean|nil  for a refresh, which may have read no signals: wakes all daemons instead
  function waits.polled(only_daemons)
    local count, before = later_count, polled_count
    later_count, polled_count = 0, 0
    for i = 1, count do
      local co = later[i]
      later[i] = nil
      if only_daemons and daemons[co] or not only_daemons and i <= before then
        ready[tail] = co
        tail = tail + 1
      else
        later_count = later_count + 1
        later[later_count] = co
        polled_count = i <= before and later_count or polled_count
      end
    end
  end

  local function wake(event, woken)
    local waiter = event.waiter
    event.waiter = false
    event.woken = woken
    if event.index then
      timers.remove(heap, event)
    end
    if waiter == MAIN then
      on_main()
    else
      make_ready(waiter)
    end
  end

  --- The next deadline of a wait, or nil.
  function waits.deadline()
    local first = timers.first(heap)
    return first and first.deadline
  end

  --- Ends the waits whose time has come: ahead of what has come in meanwhile, as after a pause.
  function waits.expire(time)
    local first = timers.first(heap)
    if not first or first.deadline > time then
      return
    end
    local came, from, to = ready, head, tail
    if from < to then
      ready, head, tail = {}, 1, 1
    end
    while first and first.deadline <= time do
      wake(first, false)
      first = timers.first(heap)
    end
    if ready ~= came then
      for i = from, to - 1 do
        ready[tail] = came[i]
        tail = tail + 1
      end
    end
  end

  -- Waiting ------------------------------------------------------------------

  --- How a wait behaves at this place: "park", "pump", or nil and why it cannot.
  function scheduler.waiting()
    local base, reason = base_of_wait()
    if base then
      return base == MAIN and "pump" or "park"
    end
    return nil, reason
  end

  --- Calls fn(...), which must not raise. While it waits, only daemons run, and other coroutines are postponed.
  function scheduler.run_alone(fn, ...)
    alone = base_of_wait()
    fn(...)
    alone = nil
  end

  local Event = {}
  Event.__index = Event

  function Event:set()
    local waiter = self.waiter
    if not waiter then
      self.signalled = true
    elseif self.index or waiter == MAIN or not waits.turning then
      wake(self, true)
    else
      self.waiter, self.woken, ready[tail] = false, true, waiter
      tail = tail + 1
    end
  end

  --- Calls `set` of list[1] to list[count], and replaces each with false. For the coroutines of this scheduler only.
  function scheduler.set_each(list, count)
    local queue, main = ready, MAIN
    for i = 1, count do
      local event = list[i]
      local waiter = event.waiter
      if waiter and waiter ~= main and not event.index then -- as for each reply
        local at = tail
        queue[at] = waiter
        tail = at + 1
        event.waiter = false
        event.woken = true
      else
        event:set()
      end
      list[i] = false
    end
  end

  --- `own` saves looking up the running coroutine. It may be given without a deadline, by one that `spawn` or `daemon`
  --- has started.
  function Event:wait(deadline, own)
    if self.signalled then
      self.signalled = false
      return true
    elseif self.waiter then
      error("only one task can wait for an event at a time", 2)
    elseif own then -- as for each request
      self.waiter = own
      yield(WAIT)
      return true
    end
    local co = running()
    local base, reason = co, nil
    local is_own = resumers[co] == OWN
    if not is_own then
      base, reason = base_of_wait()
    end
    if not base then
      error("cannot wait " .. reason, 2)
    end
    if deadline then
      if deadline <= now() then
        return false
      end
      timers.insert(heap, self, deadline)
      due()
    end
    self.waiter = base
    if is_own then
      yield(WAIT)
    else
      give_way(self)
    end
    return self.woken
  end

  function scheduler.event()
    -- All that is asked of it is there: what is not would be looked for in Event each time.
    return setmetatable({ signalled = false, waiter = false, woken = false, index = false }, Event)
  end

  --- Parks for `seconds`. Zero or less: until the scheduler has polled once, so that whatever waits
  --- in a socket is read first.
  function scheduler.sleep(seconds)
    if seconds > 0 then
      scheduler.event():wait(now() + seconds)
      return
    end
    local base, reason = base_of_wait()
    if not base then
      error("cannot sleep " .. reason, 2)
    elseif base ~= MAIN then
      later_count = later_count + 1
      later[later_count] = base
      if not waits.turning then
        soon()
      end
    end
    give_way()
  end

  --- Like `sleep(0)` in a coroutine of this scheduler, which then runs before the others that await that poll.
  function waits.await_poll()
    later_count = later_count + 1
    table.insert(later, polled_count + 1, (running()))
    yield(WAIT)
  end

  -- Coroutines ---------------------------------------------------------------

  local function caught(message)
    return { message, traceback(tostring(message), 2) }
  end

  local function work(token, counted, fn, ...)
    if token ~= WORK then
      return
    end
    yield() -- until it is its turn
    local ok, failure = xpcall(fn, caught, ...)
    if counted then
      keep(-1)
    end
    if not ok then
      report(failure[1], failure[2])
    end
    local co = running()
    if idle_count < IDLE_MAX then
      idle_count = idle_count + 1
      idle[idle_count] = co
      resumers[co] = IDLE
    end
  end

  -- Nothing of the last work may stay on its stack, where the collector would find it.
  local function worker()
    while true do
      work(yield())
    end
  end

  local function new_worker()
    local co = create(worker)
    if host.made then
      host.made(co)
    end
    resume(co)
    return co
  end

  local function start(counted, fn, ...)
    local co = idle[idle_count]
    if co then
      idle[idle_count] = nil
      idle_count = idle_count - 1
    else
      co = new_worker()
    end
    resumers[co], daemons[co] = OWN, nil
    local ok, message = resume(co, WORK, counted, fn, ...)
    if not ok then
      error(message, 0)
    end
    if counted then
      keep(1)
    end
    make_ready(co)
    return co
  end

  --- Starts a coroutine, which begins at the next turn.
  function scheduler.spawn(fn, ...)
    start(true, fn, ...)
  end

  --- Starts a coroutine that does not keep the program alive.
  function scheduler.daemon(fn, ...)
    daemons[start(false, fn, ...)] = true
  end

  waits.start = start

  --- Runs the coroutine that has just been started, and no other, until it waits.
  function waits.run_last()
    tail = tail - 1
    local co = ready[tail]
    ready[tail] = nil
    go_on(co)
  end

  --- What stands for a coroutine of the host's own: itself, for it runs to its end once. Nil for others.
  function scheduler.visitor(co)
    return resumers[co] == HOSTS and co or nil
  end

  waits.give_way = give_way
  return waits
end

return M
