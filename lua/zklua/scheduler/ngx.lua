--- The scheduler inside of an nginx worker: light threads of nginx, and its sockets.
---
--- A wait is one of nginx's semaphores, so handlers wait in the coroutine that nginx has made for their
--- request, and tasks may call whatever else nginx offers.
local core = require "zklua.scheduler.ngx_core"
local crews = require "zklua.scheduler.ngx_crew"
local libc = require "zklua.scheduler.ngx_libc"
local net = require "zklua.scheduler.ngx_net"
local passing = require "zklua.scheduler.ngx_coroutines"
local reasons = require "zklua.base.reasons"
local semaphores = require "ngx.semaphore"
local visits = require "zklua.scheduler.ngx_visitors"

local now, running = core.now, coroutine.running
local phase_now = ngx.get_phase

--- Seconds after which the clock is looked at again, however far a deadline is: that of nginx stands
--- still while the machine is suspended.
local LOOK = 10
local FOR_EVER = 24 * 3600

--- Seconds of the shortest sleep: nginx polls once, and complains of none.
local INSTANT = 0.001

--- Waits in a row before nginx polls its sockets: it does not while coroutines keep waking each other.
local BURST_MAX = 4096

--- Semaphores that are kept for the next waits.
local FREE_MAX = 100

--- Where nginx lets a coroutine wait.
local PHASES = {
  server_rewrite = true, rewrite = true, access = true, preread = true, precontent = true, content = true,
  timer = true, ssl_client_hello = true, ssl_cert = true, ssl_session_fetch = true,
}

--- Which Lua state this is.
local STATE = core.random_hex(8)

local M = {}

--- Raises in the second Lua state of a worker: without a code cache each request has one, and would have sessions
--- that nobody ever closes. The state that was first is known by a variable of the worker's environment.
---
--- The master process is exempt: it runs init_by_lua in a new Lua state at every reload.
local function check_state()
  if phase_now() == "init" and require("ngx.process").type() ~= "worker" then
    return
  end
  local name = "ZKLUA_NGINX_" .. ngx.config.subsystem
  local pid, state = (os.getenv(name) or ""):match("^(%d+) (%x+)$")
  if pid ~= tostring(core.pid()) then
    libc.setenv(name, ("%d %s"):format(core.pid(), STATE))
  elseif state ~= STATE then
    error("zklua requires nginx's Lua code cache, or each request would open its own session: remove "
      .. "`lua_code_cache off`", 0)
  end
end

local function log_error(_, trace)
  ngx.log(ngx.ERR, trace)
end

---@class zklua.scheduler.ngx.Options
---@field on_error fun(message: any, traceback: string)|nil  an error that left a coroutine

---@param options zklua.scheduler.ngx.Options|nil
function M.new(options)
  check_state()
  local on_error = options and options.on_error or log_error
  local scheduler = { now = now, defaults = { session_timeout = 10, timeout = 1 }, patience = 1,
    serves_requests = true }
  local free, free_count = {}, 0 -- semaphores
  local burst = 0

  function scheduler.in_request()
    return phase_now() ~= "timer"
  end

  local function report(message, trace)
    local ok, second = pcall(on_error, message, trace)
    if not ok then
      log_error(nil, "error in on_error: " .. tostring(second))
    end
  end

  -- Waiting ------------------------------------------------------------------

  --- "park", or nil and why nothing can wait here.
  function scheduler.waiting()
    local phase = phase_now()
    if not PHASES[phase] then
      return nil, ("in the nginx phase %s"):format(phase)
    elseif not core.isyieldable() then
      return nil, reasons.IN_C_FUNCTION
    elseif scheduler.is_stray(running()) then
      return nil, reasons.IN_PLAIN_COROUTINE
    end
    return "park"
  end

  local Event = {}
  Event.__index = Event

  function Event:set()
    local waiter = self.waiter
    if waiter then
      self.waiter, self.woken = false, true
      waiter:post(1)
    else
      self.signalled = true
    end
  end

  -- Until somebody posts, or the deadline.
  local function wait(event, semaphore, deadline)
    repeat
      local seconds = FOR_EVER
      if deadline then
        seconds = math.min(LOOK, math.max(INSTANT, math.ceil((deadline - now()) * 1000) / 1000))
      end
      local taken, why = semaphore:wait(seconds)
      if not taken and why ~= "timeout" then
        error("cannot wait: " .. tostring(why), 3)
      elseif event.woken and not taken then
        semaphore:wait(0) -- it was posted when nginx's timer had already ended the wait
      end
    until event.woken or deadline and now() >= deadline
  end

  function Event:wait(deadline)
    if self.signalled then
      self.signalled = false
      return true
    elseif self.waiter then
      error("only one task can wait for an event at a time", 2)
    end
    local mode, reason = scheduler.waiting()
    if not mode then
      error("cannot wait " .. reason, 2)
    elseif deadline and deadline <= now() then
      return false
    end
    local semaphore = free[free_count]
    if semaphore then
      free[free_count] = nil
      free_count = free_count - 1
    else
      semaphore = assert(semaphores.new(0))
    end
    self.waiter, self.woken = semaphore, false
    wait(self, semaphore, deadline)
    self.waiter = false
    if free_count < FREE_MAX then
      free_count = free_count + 1
      free[free_count] = semaphore
    end
    burst = burst + 1
    if burst >= BURST_MAX then
      burst = 0
      ngx.sleep(INSTANT)
    end
    return self.woken
  end

  function scheduler.event()
    return setmetatable({ signalled = false, waiter = false, woken = false }, Event)
  end

  function scheduler.sleep(seconds)
    if seconds > 0 then
      scheduler.event():wait(now() + seconds)
      return
    end
    local mode, reason = scheduler.waiting()
    if not mode then
      error("cannot sleep " .. reason, 2)
    end
    ngx.sleep(INSTANT)
  end

  crews.attach(scheduler, report)
  passing.attach(scheduler)
  visits.attach(scheduler)
  net.attach(scheduler)
  return scheduler
end

return M
