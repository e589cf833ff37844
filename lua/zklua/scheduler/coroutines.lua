--- Coroutines of a program's own in which it may wait: generators that read nodes.
---
--- A wait inside one gives way to whoever has resumed it, who gives way in turn, down to the
--- coroutine that the scheduler itself runs, or to the main thread, which turns the loop. When that
--- one goes on, so do all above it. The program sees nothing of it: its `resume` returns when the
--- coroutine yields to it, and not before.
---
--- So each has to be resumed by the functions that are made here, and what resumes it has to be
--- such a coroutine itself. Lua's own would take a wait for a yield; there is none inside of them.
local reasons = require "zklua.base.reasons"

local resume, running, yield = coroutine.resume, coroutine.running, coroutine.yield
local status, isyieldable, close = coroutine.status, coroutine.isyieldable, coroutine.close

local M = {}

--- What stands at the base of a wait, or in the way of one.
M.OWN, M.HOSTS, M.MAIN = "own", "host's", "main"
local OWN, HOSTS, MAIN, IN_C, CLOSING = M.OWN, M.HOSTS, M.MAIN, "C", "closing"

--- What a wait yields, before the event it is for. (Functions alone have no __eq.)
local function WAIT() end
M.WAIT = WAIT

---@class zklua.scheduler.coroutines.Host
---@field create fun(fn: function): thread  as coroutine.create
---@field pump fun(event: table|nil)  a wait of the main thread: for an event, or for one turn
---@field in_callback fun(): boolean  whether the main thread is inside the loop, and cannot wait
---@field is_hosts (fun(co: thread): boolean)|nil  whether this one, which runs, is the host's own
---@field park fun(co: thread)|nil  a wait of such a one
---@field switches_stacks boolean|nil  `park` and `pump` wait without a Lua yield, so also where Lua cannot yield
---@field foreign any  what functions of the host yield first, to whoever turns its loop

---@param host zklua.scheduler.coroutines.Host
function M.new(host)
  -- Who has resumed each coroutine that runs or waits now; OWN for the scheduler's, HOSTS for those
  -- of the loop that it is a guest in.
  local resumers = setmetatable({}, { __mode = "kv" })
  -- The scheduler's own that the program has made yield, and will resume itself.
  local yielded = setmetatable({}, { __mode = "k" })
  local self = { resumers = resumers, yielded = yielded }

  local is_hosts, foreign = host.is_hosts, host.foreign

  -- Whether a coroutine that runs is none of those that we know.
  local function is_strange(co)
    if not resumers[co] and is_hosts and is_hosts(co) then
      resumers[co] = HOSTS
    end
    return not resumers[co]
  end

  -- Whether the running coroutine `co` can be suspended at this place.
  local function can_suspend(co)
    return isyieldable() or host.switches_stacks and resumers[co] == HOSTS
  end

  --- The coroutine that a wait would park here, or MAIN; or nil and why there is none.
  function self.base()
    local co, main = running()
    if co and not main then
      if is_strange(co) then
        return nil, reasons.IN_PLAIN_COROUTINE
      elseif resumers[co] == CLOSING then
        return nil, "inside coroutine.close"
      elseif not can_suspend(co) then
        return nil, reasons.IN_C_FUNCTION
      end
      while type(resumers[co]) == "thread" do
        co = resumers[co]
      end
      if resumers[co] == IN_C then
        return nil, reasons.IN_C_FUNCTION
      elseif resumers[co] ~= MAIN then
        return co
      end
    end
    if host.in_callback() then
      return nil, "inside an event loop callback"
    end
    return MAIN
  end

  --- Who has resumed `co`, which runs: a coroutine, or MAIN. Nil for one of the scheduler's own.
  function self.resumer(co)
    local by = resumers[co]
    return (by == MAIN or type(by) == "thread") and by or nil
  end

  --- Gives way until the base goes on. There is one.
  function self.give_way(event)
    local co, main = running()
    if main or not co then
      host.pump(event)
    elseif resumers[co] == HOSTS then
      host.park(co)
    elseif resumers[co] == OWN then
      yield(WAIT)
    else
      yield(WAIT, event)
    end
  end

  local function settle(co, ok, ...)
    if foreign and (...) == foreign then
      return settle(co, resume(co, yield(...)))
    elseif (...) ~= WAIT then
      resumers[co] = nil
      return ok, ...
    end
    self.give_way((select(2, ...)))
    return settle(co, resume(co))
  end

  -- What a task of ours yields to the program that has resumed it: nothing where it waits.
  local function stand(co, ok, ...)
    if (...) == WAIT then
      return ok
    end
    yielded[co] = resumers[co] == OWN or nil
    return ok, ...
  end

  local function run(co, ...)
    if yielded[co] then
      yielded[co] = nil
      return stand(co, resume(co, ...))
    elseif resumers[co] then
      return false, "cannot resume non-suspended coroutine" -- it may wait, in another task
    end
    local by, main = running()
    if main or not by then
      by = MAIN
    elseif is_strange(by) then
      return resume(co, ...)
    elseif not can_suspend(by) then
      by = IN_C
    end
    resumers[co] = by
    return settle(co, resume(co, ...))
  end

  -- As Lua's wrap: closes what has failed, and tells strings where the caller stands.
  local function unwrap(co, ok, ...)
    if ok then
      return ...
    end
    local failure = (...)
    if close and status(co) == "dead" then
      local closed, second = close(co)
      failure = closed and failure or second
    end
    error(failure, 2)
  end

  -- One that waits is suspended for Lua alone.
  local function waits(co)
    return resumers[co] and not yielded[co] and status(co) == "suspended"
  end

  -- At the line of who called who calls this.
  local function expect(kind, value, name)
    if type(value) ~= kind then
      error(("bad argument #1 to '%s' (%s expected)"):format(name,
        kind == "thread" and "coroutine" or kind), 3)
    end
  end

  local function closed(co, ...)
    resumers[co] = nil
    return ...
  end

  --- As in Lua's `coroutine`.
  local functions = { create = host.create, running = running, yield = yield,
    isyieldable = isyieldable }
  self.functions = functions

  function functions.resume(co, ...)
    expect("thread", co, "resume")
    return run(co, ...)
  end

  function functions.wrap(fn)
    expect("function", fn, "wrap")
    local co = host.create(fn)
    return function(...)
      return unwrap(co, run(co, ...))
    end
  end

  function functions.status(co)
    expect("thread", co, "status")
    return waits(co) and "normal" or status(co)
  end

  functions.close = close and function(co)
    expect("thread", co, "close")
    if waits(co) then
      error("cannot close a normal coroutine", 2)
    end
    resumers[co] = CLOSING
    return closed(co, close(co))
  end

  return self
end

return M
