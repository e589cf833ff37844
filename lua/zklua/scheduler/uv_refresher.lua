--- Keeps caches and live values up to date in a program that does not run the event loop.
---
--- While any of them is open, a timer records when the loop has last polled. Their staleness derives from that time
--- (client/mirror.lua). When it is too long ago, a read *refreshes*: it takes the input that has arrived and runs the
--- scheduler's daemons. Everything else that becomes ready waits for the loop.
---
--- A daemon must therefore not call the program's functions. Use `scheduler.background` for one that does.
local core = require "zklua.core"

local now = core.now

local ABSENCE = 1 -- seconds without the loop until reads refresh
local CHECK_INTERVAL = 0.25 -- seconds between records of a running loop
local REFRESH_INTERVAL = 0.05 -- seconds between refreshes; reads in between see the same data
local QUEUED_MAX = 10000 -- tasks and callbacks that wait for the loop; with as many, reads stop refreshing
-- Without a wait, `max_block` may prevent so many refreshes for so long until a warning. One long call causes none.
local REFUSALS_MAX, REFUSED_SECONDS_MAX = 2, 10

--- Called before each read. Its argument is true if the read's result will be one of `iterables`.
---@alias zklua.Refresh fun(may_begin_loop: boolean|nil)

---@class zklua.Refresher
---@field limit number  seconds that data may be behind before it is stale
---@field polled_at number  all input up to this time has been read
---@field is_refreshing boolean  set by uv.lua
---@field has_keepalive fun(): boolean  whether a `max_block` thread keeps any session; set by client/mirror.lua
---@field iterables table<any, true>  a `for` over one of these keys defers refreshes
---@field reader fun(forks: integer, on_forked: fun()): zklua.Refresh
---@field poll fun(): boolean  refreshes now; false if that is not possible
---@field add_user fun(): fun()  the timer runs until each user has called the result

local M = {}

-- The wall clock in whole seconds is much cheaper to read than `now`. LuaJIT compiles the call only through its FFI.
local has_ffi, ffi_time = pcall(function()
  local ffi = assert(require("zklua.base.compat").jit) and require "ffi"
  ffi.cdef 'long zklua_time(void *result) __asm__("time");'
  local time = ffi.C.zklua_time
  return function() return tonumber(time(nil)) end
end)
local whole_seconds = has_ffi and ffi_time or os.time

-- On the stack, the variable of a numeric `for` follows its limit and its step. For integers, Lua 5.4 and later keep
-- the number of remaining rounds in place of the limit.
local COUNTS_ROUNDS = _VERSION >= "Lua 5.4"

-- Whether the running coroutine is inside a `for` over one of `iterables`. Only the stack can show that: a loop that is
-- left with `break` tells its iterator nothing before Lua 5.4. A numeric loop counts if its limit is the length of one
-- of them that its function has in a local variable.
---@param iterables table<any, true>
---@return boolean
local function is_iterating(iterables)
  local level = 2
  while debug.getinfo(level, "f") do
    local lengths, hidden = {}, {}
    for index = 1, math.huge do
      local name, value = debug.getlocal(level, index)
      if not name then
        break
      elseif name:sub(1, 4) ~= "(for" then
        local bound = type(value) == "number" and hidden[#hidden - 1]
        if bound and lengths[COUNTS_ROUNDS and value + bound or bound] then
          return true
        elseif iterables[value] and type(value) == "table" then
          lengths[#value] = true
        end
        hidden = {}
      elseif iterables[value] then
        return true
      elseif type(value) == "number" then
        hidden[#hidden + 1] = value
      end
    end
    level = level + 1
  end
  return false
end

---@param scheduler zklua.Scheduler
---@param waits table  see waiting.lua
---@param run_daemons fun(): boolean|nil  returns whether it has read all input; nil if `max_block` prevents it
---@param warn fun(message: string)
---@return zklua.Refresher
function M.new(scheduler, waits, run_daemons, warn)
  -- The limit is a little longer than ABSENCE, so that a read refreshes before it would find the data stale.
  local self = { limit = ABSENCE + REFRESH_INTERVAL, polled_at = now(), is_refreshing = false,
    iterables = setmetatable({}, { __mode = "k" }), has_keepalive = function() return false end }
  local users, is_checking, has_warned = 0, false, false
  -- When the next refresh is due. During an iteration `retry_at` is later, so that few reads search the stack. A read
  -- that begins the next loop does not wait for it, or loops that follow each other closely would never see a change.
  local due, retry_at = math.huge, math.huge
  local polled_in -- the second of the last record; no refresh is due in it
  local refusals, refused_since = 0, 0 -- refreshes that `max_block` has prevented since the loop last ran
  local has_warned_of_max_block = false
  local forks_seen = core.forks() -- at the last record or refresh, so that a read need not call C for it

  local function record_poll(second, time)
    self.polled_at = math.max(self.polled_at, time)
    due, polled_in, forks_seen = time + ABSENCE, second, core.forks()
    retry_at = due
  end

  local function check()
    scheduler.sleep(CHECK_INTERVAL)
    while users > 0 do
      local second, time = whole_seconds(), now() -- a task may block before the poll
      refusals = 0
      waits.await_poll()
      record_poll(second, time)
      has_warned, refusals = false, 0
      scheduler.sleep(CHECK_INTERVAL)
    end
    is_checking, due, retry_at, refusals = false, math.huge, math.huge, 0
  end

  local function remove_user()
    users = users - 1
  end

  function self.add_user()
    users = users + 1
    if not is_checking then
      is_checking = true
      record_poll(whole_seconds(), now())
      scheduler.background(check)
    end
    return remove_user
  end

  function self.poll()
    return waits.postponed() < QUEUED_MAX and not scheduler.stopped and not is_iterating(self.iterables)
      and run_daemons() ~= nil
  end

  local function refresh_now()
    local time = now()
    retry_at, forks_seen = time + REFRESH_INTERVAL, core.forks()
    if waits.postponed() >= QUEUED_MAX then
      if not has_warned then
        has_warned = true
        warn(("caches and live values are no longer updated: %d tasks and callbacks wait for the event loop; "
          .. "call zk.pause to run them"):format(QUEUED_MAX))
      end
    elseif not scheduler.stopped and not is_iterating(self.iterables) then
      local has_read_all = run_daemons()
      self.polled_at = has_read_all and time or self.polled_at
      refusals, refused_since = has_read_all == nil and refusals + 1 or 0, refusals == 0 and time or refused_since
      if refusals > REFUSALS_MAX and time - refused_since > REFUSED_SECONDS_MAX and not has_warned_of_max_block then
        has_warned_of_max_block = true
        warn("caches, live values and discoveries are out of date: with max_block, they are updated only while "
          .. "this program waits; call zk.pause() in its loop")
      end
      due = now() + REFRESH_INTERVAL
      retry_at = due
    end
  end

  -- Returns the refresh for data of the process whose `core.forks()` is `forks`. In a child of that process it also
  -- calls `on_forked`, at the latest when the data is ABSENCE seconds old.
  function self.reader(forks, on_forked)
    return function(may_begin_loop)
      if whole_seconds() ~= polled_in and now() >= (may_begin_loop and due or retry_at) and not self.is_refreshing then
        refresh_now()
      end
      if forks < forks_seen then
        on_forked()
      end
    end
  end

  return self
end

return M
