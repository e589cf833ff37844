--- A runtime: one scheduler, its tasks, its clients. `zk.*` is a facade of one, and nothing in
--- the library is kept anywhere else, so that isolated programs can live in one Lua state.
local connect_string = require "zklua.session.connect_string"
local core = require "zklua.core"
local deadlines = require "zklua.task.deadline"
local events = require "zklua.task.event"
local finalizers = require "zklua.task.finalizers"
local handlers = require "zklua.base.handlers"
local in_finalizer = require "zklua.base.in_finalizer"
local in_order = require "zklua.base.in_order"
local library_source = require "zklua.base.library_source"
local log = require "zklua.base.log"
local luajit = require "zklua.base.luajit"
local messages = require "zklua.session.messages"
local metrics = require "zklua.session.metrics"
local check = require "zklua.base.check"
local reasons = require "zklua.base.reasons"
local simulation = require "zklua.base.simulation"
local tasks = require "zklua.task.task"
local with_rollback = require "zklua.task.with_rollback"
local wrong = require "zklua.base.wrong"

local running, isyieldable = coroutine.running, coroutine.isyieldable or core.isyieldable
local unpack = require("zklua.base.compat").unpack

--- Waits that a task may begin in a row although all are ended from outside; see count_refused.
local REFUSED_MAX = 1000

--- After REFUSED_MAX calls of Runtime:break_spin, a task pauses for SPIN_PAUSE seconds in each SPIN_STEP further ones.
local SPIN_STEP, SPIN_PAUSE = 100, 0.01

--- Seconds that a host which ends waits for each session to be closed.
local LAST_WORDS = 1

--- And, before that, for connections that were lost: sessions that cannot say goodbye hold their locks on.
local LAST_CONNECTION = 3

local NEEDS_ADAPTER = '. If the coroutine belongs to another event loop, zklua needs an adapter for that loop, such as '
  .. 'zklua.cqueues, zklua.tarantool or resty.zklua; HAProxy and Copas are not supported. See "Embedding in a Lua '
  .. 'program" in the manual'

local NEEDS_PHASE = ". A task cannot work under the request's holds: do that in an earlier phase"

local WEAK_KEYS = { __mode = "k" }

local Runtime = {}
Runtime.__index = Runtime

local M = {}

---@class zklua.runtime.Options
---@field scheduler table|nil  default: one that is made here
---@field schedulers table|nil  the module that makes it; default: the one over libuv
---@field on_error fun(message: any, traceback: string, task: table|nil, is_handled: boolean|nil)|nil
---@field is_expected (fun(message: any, task: table|nil): boolean|nil)|nil  such an error is not reported
---@field explain (fun(error: any): string|nil)|nil  called where an error is raised; returns the text for its report
---@field log fun(level: string, message: string)|nil  "info", "warning", "error"
---@field servers string|nil  where zk.connect() goes when it names no server
---@field connect table|nil  defaults for the options of zk.connect
---@field on_local fun(directory: string)|nil  a connection to local: was made, which nobody named
---@field advise (fun(endpoints: string[], failures: string): string|nil)|nil  what to do if a first connection fails

---@param options zklua.runtime.Options|nil
function M.new(options)
  options = options or {}
  local self = setmetatable({
    on_error = options.on_error,
    is_expected = options.is_expected,
    explain = options.explain,
    typed = nil, -- for `explain`: the source of the running code, if it is in no file
    log_hook = options.log,
    write_stderr = log.write, -- the console replaces it, to keep its prompt below the output
    servers = options.servers,
    connect_defaults = options.connect or {},
    tasks = setmetatable({}, { __mode = "k" }), -- coroutine, or a host's visitor -> task
    insides = setmetatable({}, { __mode = "k" }), -- coroutine of the program's -> its waits
    task_count = 0, -- so far
    wait_count = 0, -- calls so far that may wait, except during a refresh; see client/mirror/fields.lua
    connections = {}, -- those that are open -> number
    unstarted = handlers.new(), -- see session/messages.lua
    unconnected_clients = {}, -- see session/messages.lua
    connection_count = 0, -- so far
    open_count = 0, -- of those in `connections`
    past = metrics.new(), -- what the others have counted
    locks = {}, -- how long they were waited for and held: see contender/times.lua
    layouts = {}, -- of nodes, that the program has added to those in layouts/layouts.lua
    detected = {}, -- endpoints -> their kind of server: see session/old_servers/features.lua
    detected_count = 0,
    memories = {}, -- endpoint -> server inside this process
    local_servers = {}, -- endpoint -> what reaches this user's server
    administrators = {}, -- endpoint -> who asks that very server what it tells its superuser alone; false: he is none
    tls_contexts = {}, -- options -> what connections with the same ones share
    warned = { keys = {}, count = 0 }, -- see base/ignored.lua
    told_of_max_block = false, -- see session/keepalive.lua
    warned_at_forks = nil, -- see client/fork_warning.lua
    kept = nil, -- see session/keepalive_catch_up.lua; nil: no session has had a keepalive thread
    on_local = options.on_local,
    advise = options.advise,
    private_count = 0,
    drains = nil, -- see task/drain.lua
    interrupted = false, -- by Ctrl-C, which ends the waits of the main thread
    waits_for_children = nil, -- for `zklua task work`: returns whether a cancelled child may run until its time limit
    lets_spin = nil, -- see break_spin
    on_contend = nil, -- see nginx/step_down.lua
    dropped = {}, -- functions that finalizers have left to do
    cleaner = nil, -- the coroutine that runs them now, or the main task
  }, Runtime)
  self.scheduler = options.scheduler
    or (options.schedulers or require("zklua.scheduler.uv")).new({
      on_error = function(message, trace)
        self:report(message, trace)
      end,
      on_stall = function(seconds, co)
        self:report_stall(seconds, co)
      end,
      on_warning = function(message)
        self:warn_now(message)
      end,
      on_interrupt = function()
        self.interrupted = true
        self.main:cancel(reasons.SIGNAL)
      end,
    })
  self.now = self.scheduler.now -- seconds, monotonic, counting suspend
  self.main = tasks.new(self, "main")
  self.scheduler.on_gone = function(visitor)
    self:forget(visitor)
  end
  self.scheduler.on_interjection = function()
    self:clean_up()
  end
  self.scheduler.on_exit = function(done)
    self:leave(done)
  end
  local fault = luajit()
  if fault then
    self:log("warning", fault)
  end
  return self
end

-- Time -----------------------------------------------------------------------

--- `timeout` seconds from now; nil is never.
function Runtime:deadline(timeout)
  return timeout and deadlines.after(self.scheduler.now(), timeout) or nil
end

--- Parks the caller: true, or nil, message, CODE when it was cancelled.
function Runtime:sleep(seconds)
  check.value(seconds, "seconds", "seconds")
  local task = self:waiter("sleep")
  if seconds <= 0 then
    return self:pause()
  end
  return task:sleep_until(self.scheduler.now() + seconds)
end

--- Lets everything else that is ready run, sockets first. For long computations.
function Runtime:pause()
  local task, message, code = self:waiter("pause")
  if not code then
    self.scheduler.sleep(0)
    task:hold_back()
    if task.scope ~= task and task:leases()[1] then -- work under a hold must not get one more round
      message, code = task:interrupted()
    end
  end
  if code then
    return nil, message, code
  end
  return true
end

--- Follows a short wait of the program, and takes its results. After a blocking call, it extends a successful wait
--- until the sessions have caught up: see session/keepalive_catch_up.lua.
---@return true|nil, string|nil message, string|nil code
function Runtime:catch_up(...)
  if self.kept and ... and self.kept:hold((self:waiter("pause"))) then
    local _, message, code = self:waiter("pause")
    if code then
      return nil, message, code
    end
  end
  return ...
end

-- Tasks ----------------------------------------------------------------------

Runtime.when_dropped, Runtime.postpones = finalizers.when_dropped, finalizers.postpones
Runtime.clean_up = finalizers.clean_up

-- Functions in C that a wait can leave.
local OPEN = { [pcall] = true, [xpcall] = true, [dofile] = true }
-- And those that people meet which it cannot.
local NAMES = { [require] = "require", [string.gsub] = "string.gsub", [table.sort] = "table.sort" }

-- Raises for a task that cannot wait here because of a function in C.
local function stuck(what)
  local level, info = 1, nil
  repeat
    level = level + 1
    info = debug.getinfo(level, "Snf")
  until not info or info.what == "C" and not OPEN[info.func]
  local name = info and (NAMES[info.func] or info.name) or "a C function"
  wrong(("%s cannot wait inside %s: %s"):format(what, name,
    name == "require" and what .. " must be called from a function, not while the module loads" or "move the call "
      .. "before or after it"))
end

--- Call it before a wait fails at once for a permanent reason, such as a closed client. A loop that ignores such
--- failures would block the event loop, so that no session could close. Here it pauses now and then, unless
--- `lets_spin(task)` says that the runtime's owner will interrupt it.
function Runtime:break_spin()
  local task = self.scheduler.waiting() and self:current()
  if not task then
    return
  end
  task.spins = (task.spins or 0) + 1
  local excess = task.spins - REFUSED_MAX
  if excess > 0 and excess % SPIN_STEP == 0 and not (self.lets_spin and self.lets_spin(task)) then
    self.scheduler.sleep(SPIN_PAUSE)
  end
end

-- A loop that does not look at what its waits return would go round for ever once they are ended
-- from outside, and nobody else would come to anything.
local function count_refused(waiter)
  local message, code = waiter:interrupted()
  local task = waiter.root
  task.refused = code and task.refused + 1 or 0
  if task.refused >= REFUSED_MAX then
    task.runtime:break_spin() -- the loop may catch this error too
    wrong(("%s; %d consecutive waits returned this error: check the result of each wait"):format(message, task.refused))
  end
  return message, code
end

-- A coroutine that the host has made, as for a request. It becomes a task when it first waits; that
-- it has ended is told by the scheduler. Those that keep sessions are no tasks: see driver.lua.
local function adopt(self, co)
  local visitor = self.scheduler.visitor(co)
  local task = visitor and self.tasks[visitor]
  if visitor and not task then
    task = tasks.new(self, "a host coroutine")
    task.is_hosts, task.background = true, true
    task.visitor = self.scheduler.has_ended and visitor -- elsewhere it would keep its weak key alive
    self.tasks[visitor] = task
  end
  return task
end

-- Who waits in coroutine `co`: the task that runs in it, or what it is to the one it runs in.
local function waiter_in(self, co)
  local by = self.scheduler.resumer(co)
  if not by then
    return self.tasks[co] or adopt(self, co)
  end
  local outer, inside = self.main, self.insides[co]
  if type(by) == "thread" then
    outer = self.tasks[by] or waiter_in(self, by)
  end
  if not outer then
    return nil
  elseif not inside then
    inside = tasks.inside(self)
    self.insides[co] = inside
  end
  tasks.move(inside, outer)
  return inside
end

--- The running task; the main thread is one. Nil where nothing can wait.
function Runtime:current()
  local co, main = running()
  if self.cleaner == (co or self.main) then
    return nil
  elseif main or not co then
    return self.main
  end
  local waiter = self.tasks[co] or self.scheduler.waiting() and waiter_in(self, co)
  return waiter and waiter.root or nil
end

-- Who waits where that is not just the task that runs in this coroutine.
local function find_waiter(self, what)
  simulation.refuse_if_running(what)
  local mode, reason = self.scheduler.waiting()
  if not mode and reason == reasons.IN_C_FUNCTION then
    stuck(what)
  end
  local co, main = running()
  local task = self.main
  if co and not main then
    task = self.tasks[co] or mode and waiter_in(self, co)
  end
  if not mode or not task then
    reason = reason or "inside an internal callback of the library"
    local is_plain = reason == reasons.IN_PLAIN_COROUTINE
    wrong(("%s cannot wait %s: %sstart a task with zk.spawn%s"):format(what, reason,
      is_plain and "create it with zk.coroutine.wrap, or " or "",
      self.scheduler.serves_requests and (is_plain and "" or NEEDS_PHASE) or is_plain and NEEDS_ADAPTER or ""))
  end
  task.root.has_waited = true -- see nginx/step_down.lua
  return task
end

--- What is about to wait here: the running task, or a coroutine of the program's inside of it.
--- Raises where nothing can wait, before anything has begun. Then message and code, where its waits
--- must end. It suspends a task whose lease is in doubt.
function Runtime:waiter(what)
  local refresher = self.scheduler.refresher
  if not (refresher and refresher.is_refreshing) then
    self.wait_count = self.wait_count + 1
  end
  if self.dropped[1] then
    self:clean_up()
  end
  if self.interrupted and not self.scheduler.interrupted() then
    self.interrupted, self.main.message, self.main.code = false, nil, false
  end
  local task = self.tasks[running()]
  if not task or not isyieldable() then
    task = find_waiter(self, what)
  end
  if self.kept then
    self.kept:progress()
  end
  if task.code or task.scope ~= task then
    task:hold_back()
    return task, count_refused(task)
  end
  return task
end

--- Whether the running code is inside a transaction of the host.
function Runtime:in_transaction()
  return self.scheduler.in_transaction ~= nil and self.scheduler.in_transaction()
end

-- Names a place where a wait is possible, but does harm: a finalizer may have interrupted the library itself.
local function unsafe_place(self)
  return in_finalizer() and "a finalizer: start a task with zk.spawn"
    or self:in_transaction() and "a transaction: commit it first"
end

--- Whether the running code can wait. Where it cannot, a call that ends a hold leaves its requests to the background.
function Runtime:can_wait()
  return not unsafe_place(self) and self.scheduler.waiting() ~= nil and self:current() ~= nil
end

--- Raises unless the running code can wait. A call that ends a hold and needs the server's answer begins with this.
function Runtime:must_wait(what)
  local place = unsafe_place(self)
  if place then
    wrong(("%s cannot wait inside %s"):format(what, place))
  end
  find_waiter(self, what)
end

--- See task/with_rollback.lua.
function Runtime:with_rollback(fn, may_stay_open)
  return with_rollback(self, fn, may_stay_open)
end

--- The host has ended a coroutine of its own, perhaps in the middle of a wait: nothing of it cleans
--- up any more.
function Runtime:forget(visitor)
  self:clean_up() -- it may acknowledge an item that would now be released
  local task = self.tasks[visitor]
  if task then
    self.tasks[visitor] = nil
    events.forget(task)
    tasks.gone(task, not task.is_hosts and "the task was terminated from outside before it finished" or nil)
  end
end

--- Calls fn(...) when the host ends the coroutine that runs here; it must not wait. Returns what
--- takes it off, or nil where that cannot happen: our own tasks run to their end.
--- nginx resets the stack of that coroutine, so no closure that outlives it may use the locals of a waiting function.
function Runtime:if_gone(fn, ...)
  local task = self:current()
  if task and task.is_hosts then
    local arguments, count = { ... }, select("#", ...)
    return task:on_end(function()
      fn(unpack(arguments, 1, count))
    end)
  end
end

local function body(self, task, fn, ...)
  local co = running()
  self.tasks[co], task.co = task, co
  if self.kept then
    self.kept:hold(task, nil, true)
  end
  tasks.run(task, fn, ...)
  if self.kept then
    self.kept:progress()
  end
  self:notice_stall() -- while it is known whose coroutine this is
  self.tasks[co], task.co = nil, nil
end

--- Starts a task: fn(...), at the next turn of the loop.
function Runtime:spawn(fn, ...)
  check.value(fn, "function", "fn")
  local task = tasks.new(self)
  task.fn = fn
  if in_finalizer() and self:postpones(self.scheduler.spawn, body, self, task, fn, ...) then
    return task
  end
  local starter = self.has_causes and self:current()
  if starter then
    task.cause = starter.cause -- see session/messages.lua
  end
  local parent = self.scheduler.serves_requests and self:current()
  local origin = parent and (parent.is_hosts and parent or parent.origin)
  if origin and not origin.ended then -- the request that has started it, perhaps through other tasks
    task.origin, origin.started = origin, origin.started or setmetatable({}, WEAK_KEYS)
    origin.started[task] = true
  end
  self.scheduler.spawn(body, self, task, fn, ...)
  return task
end

local function start_daemon(self, start, fn, ...)
  local task = tasks.new(self)
  task.fn = fn
  task.background = true
  start(body, self, task, fn, ...)
  return task
end

--- As spawn, for the library's own work: it does not keep the program alive.
function Runtime:daemon(fn, ...)
  return start_daemon(self, self.scheduler.background or self.scheduler.daemon, fn, ...)
end

--- Like `daemon`, for a task that updates caches or holds. It also runs inside reads (scheduler/uv_refresher.lua) and
--- around shell commands, so it must not call the program's functions.
function Runtime:updater(fn, ...)
  return start_daemon(self, self.scheduler.daemon, fn, ...)
end

--- An event a task can wait for.
---@param is_user_made boolean|nil  the program's own tasks set it: see nginx/step_down.lua
function Runtime:event(is_user_made)
  local event = events.new(self)
  event.is_user_made = is_user_made
  return event
end

--- fn(group), then true and its results: see task.lua.
function Runtime:group(fn, ...)
  check.value(fn, "function", "fn")
  return tasks.group(self:waiter("group"), fn, ...)
end

--- fn(scope, ...) in the current task; scope:cancel(message, CODE) ends its waits. For the library:
--- returns what fn returns, as tasks.enter does.
function Runtime:scope(fn, ...)
  check.value(fn, "function", "fn")
  local scope = tasks.scope((self:waiter("scope"))) -- the task alone, where its waits have ended
  return tasks.enter(scope, fn, scope, ...)
end

local function in_time(scope, ...)
  if scope.code then
    return nil, tasks.passed_on(scope.message, true, ...) or scope.message, scope.code
  end
  return true, ...
end

--- fn(...), whose waits end after `seconds`: true and its results, or nil, message, "TIMEOUT" when
--- one was ended so.
function Runtime:timeout(seconds, fn, ...)
  check.value(seconds, "seconds", "timeout")
  check.value(fn, "function", "fn")
  local task = self:waiter("timeout")
  local scope = tasks.scope(task, {
    limit = deadlines.after(self.scheduler.now(), seconds),
    limit_message = ("TIMEOUT: timed out after %g s %s"):format(seconds, reasons.IN_TIMEOUT),
  })
  return in_time(scope, tasks.enter(scope, fn, ...))
end

--- fn(...), which cancellation from outside does not reach: true and its results.
function Runtime:shield(fn, ...)
  check.value(fn, "function", "fn")
  local fields = { barrier = true, task = nil, outer = nil, ended = nil } -- with places for these
  return true, tasks.enter(tasks.scope(self:waiter("shield"), fields), fn, ...)
end

-- Servers --------------------------------------------------------------------

--- The server at an endpoint inside this process. That of "memory:" begins with the first who
--- asks for it; the others were made by zk.server, and nil is what is left of one that is closed.
function Runtime:memory(endpoint)
  endpoint = endpoint or connect_string.MEMORY
  if endpoint == connect_string.MEMORY and not self.memories[endpoint] then
    self.memories[endpoint] = require("zklua.session.memory").new(self.scheduler)
  end
  return self.memories[endpoint]
end

--- One more of them, which can be stopped and started: endpoint, server. `filled` is a server
--- of zklua.core that has something in it already, and cannot be started again.
function Runtime:private_memory(filled)
  self.private_count = self.private_count + 1
  local endpoint = connect_string.MEMORY .. self.private_count
  self.memories[endpoint] = require("zklua.session.memory").new(self.scheduler, { log = not filled, filled = filled })
  return endpoint, self.memories[endpoint]
end

--- Ends one for good, and the clients that it had: what they wait for cannot come any more.
function Runtime:end_memory(endpoint)
  local memory = self.memories[endpoint]
  self.memories[endpoint] = nil
  memory:stop()
  for connection in pairs(self.connections) do
    if connection.options.endpoints[1] == endpoint then
      connection:close_soon(0)
    end
  end
end

-- News -----------------------------------------------------------------------

Runtime.report, Runtime.log, Runtime.warn_now = messages.report, messages.log, messages.warn_now

-- Where a coroutine stands in code that is not the library's.
local function place_of(co)
  for level = 0, 50 do
    local info
    if co then
      info = debug.getinfo(co, level, "Sl")
    else
      info = debug.getinfo(level + 2, "Sl")
    end
    if not info then
      return nil
    end
    if info.currentline > 0 and not library_source.contains(info.source) then
      return ("%s:%d"):format(info.short_src, info.currentline)
    end
  end
end

--- "FILE:LINE" of the program where a task stands, nil when that is not known.
function Runtime:place_of(task)
  for co, other in pairs(self.tasks) do
    if other == task and not task.is_hosts then
      return place_of(co)
    end
  end
end

-- One line to the log of every connection that starved.
function Runtime:report_stall(seconds, co)
  local task = co and self.tasks[co]
  local who = task and "task " .. task:label() or "the program"
  local place = place_of(co)
  local message = ("%s blocked the event loop for %.1f s%s, or the process was suspended; ")
    :format(who, seconds, place and ", until " .. place or "")
  local ours = true -- the runtime's own log, for all that have none
  for _, connection in ipairs(in_order(self.connections)) do
    local advice = seconds > connection.session_timeout / 3
      and require("zklua.session.keepalive").stall_advice(connection, seconds)
    if advice and (connection.options.log or ours) then
      ours = ours and connection.options.log ~= nil
      connection:log("warning", message .. advice)
    end
  end
end

--- A stall that ends here, and not with the turn, is told before it is forgotten.
function Runtime:notice_stall()
  if self.scheduler.notice_stall then
    self.scheduler.notice_stall()
  end
end

--- Sessions want the loop to turn at least every third of their timeout.
function Runtime:watch_stalls()
  local limit
  for connection in pairs(self.connections) do
    limit = deadlines.earlier(limit, connection.session_timeout / 3)
  end
  if self.scheduler.watch_stalls then
    self.scheduler.watch_stalls(limit)
  end
end

--- Returns the leases of all functions that our own tasks run under holds, including those now in shielded code.
---@return zklua.Lease[]
function Runtime:leases()
  local leases = {}
  for _, task in pairs(self.tasks) do
    local scope = not task.is_hosts and task.scope
    while scope do
      leases[#leases + 1] = scope.lease and not scope.lease.is_over and scope.lease or nil
      scope = scope.outer
    end
  end
  return leases
end

--- Cancels every task that runs, but for this one and the library's own, and returns them.
---@param message string|nil
---@return table[]
function Runtime:cancel_tasks(message)
  local current, cancelled = self:current(), {}
  for _, task in pairs(self.tasks) do
    local owner = task.group and task.group.owner.root
    if task ~= current and not task.background and not tasks.is_in_step_down(owner) then
      cancelled[#cancelled + 1] = task
    end
  end
  table.sort(cancelled, function(a, b)
    return a.number < b.number
  end)
  for _, task in ipairs(cancelled) do
    task:cancel(message)
  end
  return cancelled
end

--- Ends every task and every session, and calls done(): the host is about to end.
function Runtime:leave(done)
  self:spawn(function()
    self:cancel_tasks(reasons.HOST_EXIT)
    local deadline = self:now() + LAST_CONNECTION
    for _, connection in ipairs(in_order(self.connections)) do
      while connection.was_connected and not connection.session.connected and self:now() < deadline do
        self:sleep(0.02)
      end
    end
    self:close(LAST_WORDS)
    done()
  end)
end

--- Closes every client, each at most `timeout` seconds, all at once.
function Runtime:close(timeout)
  return self:shield(function()
    return self:group(function(group)
      for _, connection in ipairs(in_order(self.connections)) do
        group:spawn(connection.close, connection, timeout)
      end
    end)
  end)
end

return M
