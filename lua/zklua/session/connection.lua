--- A client's life over several sessions: the first connection, renewal after an expiry, what is
--- news to the user, and the end.
local absence = require "zklua.session.after_idle"
local check = require "zklua.base.check"
local connect_string = require "zklua.session.connect_string"
local core = require "zklua.core"
local errors = require "zklua.base.errors"
local features = require "zklua.session.old_servers.features"
local handlers = require "zklua.base.handlers"
local jitter = require "zklua.base.jitter"
local request_max = require "zklua.session.request_max"
local sessions = require "zklua.session.session"
local log = require "zklua.base.log"
local messages = require "zklua.session.messages"
local metrics = require "zklua.session.metrics"
local sorted_keys = require "zklua.base.sorted_keys"
local tasks = require "zklua.task.task"
local watches = require "zklua.session.watches"
local wrong = require "zklua.base.wrong"

local Connection = {}
Connection.__index = Connection

local M = {}

local CALL = check.kinds({})
local PERSISTENT_BYTES_MAX = 32768 -- of the paths in `persistent`; then it forgets them all
--- Ephemerals remembered for the news of an expiry; later ones are not in the list.
local EPHEMERALS_MAX = 100000
local CLOSE_TIMEOUT_MAX = 5 -- seconds a close waits unless told
--- Open clients of a program that may have forgotten to close them: nothing else ends them.
local MANY = 100
local REPLY_MAX_DEFAULT = 64 * 1024 * 1024 -- ZKL_REPLY_SIZE_MAX_DEFAULT
--- On ClickHouse Keeper each lost connection costs a session. After one that has lasted less than STABLE seconds, the
--- pause before the next doubles, from RENEW_FIRST to RENEW_MAX seconds.
local STABLE, RENEW_FIRST, RENEW_MAX = 10, 0.1, 5

-- Takes a connection among those of the runtime, which keeps them until they have ended.
local function enlist(self)
  local runtime = self.runtime
  runtime.connection_count = runtime.connection_count + 1
  runtime.connections[self] = runtime.connection_count
  runtime.open_count = runtime.open_count + 1
  if runtime.open_count > MANY and not runtime.told_of_many then
    runtime.told_of_many = true
    self:log("warning",
      ("more than %d clients are open; a client stays open until you call close"):format(MANY))
  end
  runtime:watch_stalls()
end

local function dismiss(self)
  local runtime = self.runtime
  if runtime.connections[self] then
    if not self.session:forked() then
      metrics.keep(runtime.past, self:metrics())
    end
    runtime.connections[self] = nil
    runtime.open_count = runtime.open_count - 1
    runtime:watch_stalls()
  end
end

--- options: endpoints, chroot, session_timeout, timeout, readonly, auth, acl (encoded), acl_setting,
--- on_expire, on_error, log, session, fail_fast, repeatable, max_block (from keepalive.option)
function M.new(runtime, options)
  local self = setmetatable({
    runtime = runtime,
    options = options,
    endpoints = options.endpoints, -- replaced by follow_config.lua
    session_timeout = options.session_timeout,
    timeout = options.timeout or options.session_timeout,
    fail_fast = options.fail_fast,
    repeatable = options.repeatable,
    acl = options.acl,
    acl_setting = options.acl_setting, -- see client/acl/default.lua
    request_max = options.request_max or request_max.DEFAULT,
    credentials = {},
    handlers = {
      state = handlers.new(), expired = handlers.new(), error = handlers.new(),
    },
    ephemerals = {}, -- path -> whether the program has created it, rather than a recipe for its own use
    ephemeral_count = 0,
    wait_queues = {}, -- see contender/overflow.lua
    persistent = {}, persistent_bytes = 0, -- see note_persistent
    promised = handlers.new(), -- tasks whose writes a caller takes for done; see contender/held/final_writes.lua
    recreated = {}, -- the paths of members' nodes, which the next session gets too
    check_at = runtime.scheduler.refresher and 0 or math.huge, -- see after_idle.lua; only luv's loop can be absent
    settling = nil, -- the wake-up events of the calls that wait there
    resumed_at = 0, -- when the absence ended that they settle
    observers = handlers.new(),
    closed = false,
    unusable = nil, -- { message, code }: why keepalive.lua has closed it
    state = "connecting",
    outage = {}, -- identifies the current period without a connection; false while connected
    counted = metrics.new(), -- by what is no session, and by those that others have followed
  }, Connection)
  for i, credential in ipairs(options.auth or {}) do
    self.credentials[i] = credential
  end
  self.watches = watches.new(self)
  local is_simulated = runtime.scheduler.world ~= nil
  self.is_local = not is_simulated and connect_string.kind(options.endpoints[1]) ~= "tcp"
  self.server = features.new(runtime, options.endpoints, is_simulated or self.is_local)
  enlist(self)
  self:begin(options.session)
  if options.max_block then
    require("zklua.session.keepalive").start(self)
  end
  if options.follow_config then
    require("zklua.session.follow_config").start(self)
  end
  return self
end

function Connection:log(level, message)
  self.runtime:log(level, message, self.options)
end

-- A core client of its own; credentials go first, before anything can be asked.
function Connection:begin(reattach)
  local options = self.options
  self.session = sessions.new(self, {
    endpoints = self.endpoints,
    chroot = options.chroot,
    session_timeout = options.session_timeout,
    failover_delay = connect_string.kind(self.endpoints[1]) == "tcp" and options.failover_delay,
    trusts_sync = options.lease_renewal == "sync",
    readonly = options.readonly,
    reply_max = options.reply_max,
    request_max = self.request_max,
    login = options.sasl ~= nil,
    session = reattach,
  })
  self.accepted = 0 -- credentials; the server looks at them in order
  for i, credential in ipairs(self.credentials) do
    local xid = self.session.core:add_auth(credential[1], credential[2])
    if xid then
      self.session:on_reply(xid, function(code)
        self.accepted = code and self.accepted or i
      end)
    end
  end
end

--- Adapts the session and its watches to what is now known about the servers.
function Connection:server_changed(session)
  self.server:apply(session.core)
  if self.server.name then
    self:log("info", ("the server is %s; using fallbacks for the operations that it lacks"):format(self.server.name))
  end
  if self.server:lacks("persistent_watches") then
    self.watches:emulate_all()
  end
end

-- Waiting for the connection -------------------------------------------------

-- Appends the host's advice to the reasons why there is no connection yet.
local function with_advice(self, failures)
  local advise = not self.was_connected and self.runtime.advise
  local advice = advise and advise(self.options.endpoints, failures)
  return advice and failures .. "; " .. advice or failures
end

local function explain(self, seconds)
  local unanswered = self.credentials[self.accepted + 1]
  local hint = unanswered and unanswered[1] == "ensemble"
    and ("; servers close the connection unless %q is in their ensembleAuthName"):format(unanswered[2])
  return ("TIMEOUT: could not connect to any server within %g s: %s%s"):format(seconds,
    with_advice(self, self.session.driver:explain()), hint or "")
end

--- Parks until connected: true; or nil, message, CODE, and the session is given up.
function Connection:wait_connected(timeout)
  local runtime = self.runtime
  local task = runtime:waiter("connect")
  local deadline = runtime:now() + timeout
  self.waiting = task
  local message, code
  while not self.session.connected or self.unusable do
    if self.unusable then
      message, code = self.unusable.message, self.unusable.code
    elseif self.session.ended_code then
      code = self.session.ended_code
      if code == "AUTHFAILED" then
        local refused, refusal = self.credentials[self.accepted + 1], self.session.driver.refusal
        message = refusal and code .. ": " .. refusal
          or errors.message(code, "connect", nil, refused and refused[1])
      else
        message = ("%s: the session %s is no longer usable"):format(code, self.session.id or "")
      end
    elseif self.hopeless then
      code, message = "NOTCONNECTED", "NOTCONNECTED: " .. self.hopeless
      runtime.unreachable = message
    else
      message, code = task:interrupted()
      if not code and runtime:now() >= deadline then
        code, message = "TIMEOUT", explain(self, timeout)
      end
      if code == "TIMEOUT" then
        runtime.unreachable = message
      end
    end
    if code then
      break
    end
    task:park(deadline)
  end
  self.waiting = nil
  if code then
    self:close_soon(0)
    return nil, message, code
  end
  return true
end

--- The running task, at the beginning of a call; nil, message, CODE when its waits must end, or
--- when another task has closed the client, which this one need not have heard of. A call after
--- one's own close is wrong use and raises.
---
--- With a `deadline`, it first settles the connection (after_idle.lua). If the session has expired meanwhile, the call
--- uses the next one, unless it is bound to its session or the program relied on that (Session:is_relied_on).
---@param fail_fast boolean|nil
---@param is_plain_write boolean|nil  a lost connection fails it
---@param is_bound boolean|nil  it creates an ephemeral node that a recipe attributes to the present session
function Connection:enter(op, path, deadline, fail_fast, is_plain_write, is_bound)
  local task, message, code = self.runtime:waiter(op)
  if self.closed then
    self.runtime:break_spin()
    if self.closed_by == task.root then
      wrong(op .. ": the client is closed")
    end
    return nil, ("CLOSED: the client is closed (%s)"):format(op), "CLOSED"
  end
  if code then
    return nil, message, code
  elseif deadline and self.check_at < math.huge and core.now() >= self.check_at then
    return absence.await(self, task, op, path, deadline, fail_fast, is_plain_write, is_bound)
  end
  return task
end

--- `enter`, for a recipe that must settle the connection before it reads the clock or binds itself to the session.
---@param op string
---@param path string
---@param deadline number
---@param fail_fast boolean|nil  default: the client's
---@return boolean|nil ok, string|nil message, zklua.Code|nil
function Connection:settle(op, path, deadline, fail_fast)
  local task, message, code = self:enter(op, path, deadline, fail_fast or fail_fast == nil and self.fail_fast)
  return task and true, message, code
end

--- Until when a call may take, its fail_fast and whether it is repeatable, from its options; raises
--- for what is none of them.
---@param kinds table|nil  from check.kinds; default: the options of every call
function Connection:limits(options, kinds)
  if options == nil then
    return core.now() + self.timeout, self.fail_fast, self.repeatable
  end
  check.options(options, kinds or CALL)
  local fail_fast, repeatable = options.fail_fast, options.repeatable
  if fail_fast == nil then
    fail_fast = self.fail_fast
  end
  if repeatable == nil then
    repeatable = self.repeatable
  end
  return options.deadline or core.now() + (options.timeout or self.timeout), fail_fast, repeatable
end

--- nil, message, CODE of a request. `message` is there when a wait was ended, not the request
--- answered.
---@param size integer|nil  bytes of data in a write
---@param outage table|false|nil  `self.outage` before a write was submitted; while that lasts, nothing is sent
function Connection:failed(code, message, op, path, detail, size, outage)
  if code == "TOOLARGE" then
    detail = ("%d"):format(self.options.reply_max or REPLY_MAX_DEFAULT)
  end
  local sentence = errors.message(code, op, path, detail)
  if code == "NONODE" and path == "/" and self.options.chroot then -- "/ does not exist" says nothing
    sentence = ("NONODE: the chroot %s does not exist (%s); create it with ensure"):format(self.options.chroot, op)
  end
  if code == "LIMIT" and size and size + #(path or "") > self.request_max then
    sentence = ("LIMIT: the request exceeds the limit of %d bytes: its data is %d bytes (%s%s); %s"):format(
      self.request_max, size, op, path and " " .. path or "", request_max.HINT)
  elseif code == "LIMIT" then
    sentence = ("LIMIT: the request exceeds a limit: %d bytes per request%s, or 1,000,000 requests or 64 MiB "
      .. "in flight (%s%s); %s"):format(self.request_max, size and (" (its data is %d bytes)"):format(size) or "", op,
      path and " " .. path or "", request_max.HINT)
  end
  if code == "UNIMPLEMENTED" then
    local feature = features.FEATURES[detail] and detail or features.FEATURES[op] and op
    sentence = feature and self.server:refusal(feature, op, path) or sentence
  end
  local refusal = code == "AUTHFAILED" and self.session.driver.refusal
  if refusal then
    sentence = ("%s: %s (%s%s)"):format(code, refusal, op, path and " " .. path or "")
  elseif type(message) == "string" then
    sentence = ("%s (%s%s)%s"):format(message, op, path and " " .. path or "", errors.uncertainty(code, op))
  end
  if outage and outage == self.outage then
    sentence = errors.without_uncertainty(sentence)
  end
  if (code == "TIMEOUT" or code == "NOTCONNECTED") and not self.session.connected then
    sentence = sentence .. "; could not connect to any server: " .. self.session.driver:explain()
  elseif code == "SESSIONEXPIRED" and not self.session.connected and (self.expired_because or "") ~= "" then
    sentence = sentence .. "; could not connect to any server: " .. self.expired_because
  end
  return nil, sentence .. request_max.suspicion(code, size), code
end

-- News -----------------------------------------------------------------------

--- Takes fn on for "state", "expired" or "error". Returns what takes it off.
function Connection:on(event, fn)
  local list = self.handlers[event]
  if not list then
    wrong(('event must be "state", "expired" or "error", not %s'):format(tostring(event)))
  end
  check.value(fn, "function", "fn")
  return list:add(fn)
end

--- fn(state) at every change, inside the driver, for what the library keeps up to date. Returns
--- what takes it off.
function Connection:observe(fn)
  return self.observers:add(fn)
end

-- An error in a handler is the client's error news, else the runtime's.
---@return boolean|nil ok
function Connection:run_handler(event, fn, ...)
  local ok, failure = xpcall(fn, function(message)
    local text = self.runtime.explain and self.runtime.explain(message)
    return { message, debug.traceback(text or tostring(message), 2) }
  end, ...)
  if ok then
    return true
  end
  self:report(failure[1], failure[2], event == "error")
end

--- An error of the program's that no caller hears of.
---@param in_handler boolean|nil  of such errors: it is not told to those
function Connection:report(message, trace, in_handler)
  if not in_handler and not self.handlers.error:empty() then
    messages.emit_error(self.runtime, self, message, trace)
  elseif self.options.on_error then
    messages.call_on_error(self.runtime, self.options.on_error, message, trace)
  else
    self.runtime:report(message, trace, nil, true)
  end
end

function Connection:emit(event, ...)
  for fn in self.handlers[event]:each() do
    local task = self.runtime:spawn(self.run_handler, self, event, fn, ...)
    task.name = "handler of " .. event
  end
end

-- What people read where the core's word for a reason says nothing to them.
local REASONS = {
  driver = "connection lost",
  timeout = "no answer",
  expired_here = "no server heard in time",
}

local function set_state(self, state, reason, detail)
  if self.state ~= state then
    self.state = state
    local why = reason ~= "none" and (REASONS[reason] or reason) or nil
    local from = state == "disconnected" and self.session.driver.dropped_endpoint
    self:log("info", ("session %s is %s%s%s"):format(self.session.id or "(new)", state, from and " from " .. from or "",
      why and (" (%s%s)"):format(why, detail and ": " .. detail or "") or ""))
    self:emit("state", state, why)
  end
  for fn in self.observers:each() do
    fn(state)
  end
  if self.waiting then
    self.waiting.wake:set()
  end
end

-- The session is gone, and what hung on it is told for certain.
local function expired(self, reason)
  local lost = sorted_keys(self.ephemerals)
  self.ephemerals, self.ephemeral_count = {}, 0
  self.expired_because = reason == "expired_here" and self.session.driver:explain() or nil
  self.counted.expiries = self.counted.expiries + 1
  local renew = self.options.on_expire ~= "stop" and not self.closed
  self:log("warning", ("session %s has expired%s; ephemeral nodes lost: %d%s"):format(
    self.session.id or "(new)", reason == "expired_here" and " according to the client's clock" or "",
    #lost, renew and "; starting a new session" or ""))
  if renew then
    metrics.keep(self.counted, metrics.of_session(self.session.core))
    set_state(self, "expired", reason)
    self:begin(nil)
    if self.server.keeper then
      local now = self.runtime:now()
      local is_stable = not self.renew_pause or now - self.connected_at >= STABLE
      self.renew_pause = is_stable and RENEW_FIRST or math.min(2 * self.renew_pause, RENEW_MAX)
      self.connected_at = now -- in case the next session ends before it is connected
      self.session.driver.not_before = now + (self.renew_pause + jitter(self.renew_pause)) / 2
    end
    set_state(self, "connecting")
    self.watches:renewed()
  else
    dismiss(self)
    set_state(self, "expired", reason)
    self.watches:ended("SESSIONEXPIRED")
  end
  self:emit("expired", lost)
end

function Connection:session_state(session, name, reason, detail)
  if session ~= self.session then
    return
  end
  self.outage = not session.connected and (self.outage or {})
  if name == "expired" then
    if self.waiting and not self.was_connected then
      -- A session we were asked to go on with, and that is no more: nothing to renew.
      if self.options.session or self.closed then
        return set_state(self, "expired", reason)
      end
      return self:begin(nil) -- the program has not seen this one: it expired during a pause, before its first ping
    end
    return expired(self, reason)
  elseif name == "authfailed" then
    local refused = self.credentials[self.accepted + 1]
    -- An optional credential is another form of a password that was accepted.
    if refused and refused._optional and not self.was_connected and not self.closed then
      table.remove(self.credentials, self.accepted + 1)
      return self:begin(self.options.session)
    end
    dismiss(self)
    set_state(self, "closed", "auth", detail)
    return self.watches:ended("AUTHFAILED")
  elseif name == "closed" then
    set_state(self, "closed", reason, detail)
    return self.watches:ended("CLOSED")
  elseif name == "connected" or name == "readonly" then
    self.was_connected, self.told, self.connected_at = true, nil, self.runtime:now()
    self.server.mixes_watches = nil -- this member may run another version
    self.session_timeout = session.timeout
    self.timeout = self.options.timeout or session.timeout
    self.runtime:watch_stalls()
  end
  set_state(self, name, reason, detail)
end

--- What keeps the connection away. Where waiting will not help, who waits for the first one need
--- not; else it is told, once for each loss of the connection.
function Connection:session_trouble(session, why, hopeless)
  if session ~= self.session or self.closed then
    return
  elseif hopeless and self.waiting and not self.was_connected then
    self.hopeless = why
    self.waiting.wake:set()
  elseif hopeless and self.told ~= why or not self.told then
    self.told = why
    self:log("warning", hopeless and why or ("could not connect to any server yet: %s"):format(with_advice(self, why)))
  end
end

function Connection:session_over(session)
  if session == self.session and self.closing then
    self.closing.wake:set()
  end
end

-- Ephemerals -----------------------------------------------------------------

---@param path string
---@param is_programs boolean  false for a node that a recipe has created for its own use
function Connection:note_created(path, is_programs)
  if self.ephemerals[path] ~= nil then
    self.ephemerals[path] = is_programs
  elseif self.ephemeral_count < EPHEMERALS_MAX then
    self.ephemerals[path] = is_programs
    self.ephemeral_count = self.ephemeral_count + 1
  end
end

function Connection:note_deleted(path)
  if self.ephemerals[path] ~= nil then
    self.ephemerals[path] = nil
    self.ephemeral_count = self.ephemeral_count - 1
  end
end

--- The program has created `path` as an empty persistent node. See contender/parents/container_data.lua.
function Connection:note_persistent(path)
  if self.persistent_bytes > PERSISTENT_BYTES_MAX then
    self.persistent, self.persistent_bytes = {}, 0
  end
  self.persistent_bytes = self.persistent_bytes + (self.persistent[path] and 0 or #path)
  self.persistent[path] = true
end

-- The end --------------------------------------------------------------------

--- Opens another connection to the same servers with the same credentials. It has one new session, and logs nothing.
---@return table connection  not connected yet
function Connection:reopen()
  local options = {}
  for name, value in pairs(self.options) do
    options[name] = value
  end
  options.session, options.auth, options.on_expire, options.log = nil, self.credentials, "stop", log.discard
  options.endpoints, options.follow_config, options.max_block = self.endpoints, false, nil
  return M.new(self.runtime, options)
end

--- Begins the end without waiting for it.
function Connection:close_soon(timeout)
  self.closed = true
  dismiss(self)
  if self.session.alive and not self.session:forked() then
    self.session.core:close(timeout)
    self.session.driver.event:set()
    self.session.driver:poke()
  end
end

local function await_end(self, task)
  self.closing = task
  tasks.enter(tasks.scope(task, { barrier = true }), function()
    while not self.session.over do
      task:park(nil)
    end
  end)
  self.closing = nil
  if self.state ~= "closed" then
    set_state(self, "closed", "close") -- it had expired before, or while it was closed
  end
end

--- Ends the session; true. Waits at most `timeout` seconds, cancelled or not, or not at all where nothing can.
function Connection:close(timeout)
  if self.closed then
    return true
  end
  self.session:check_process()
  timeout = timeout or math.min(self.timeout, CLOSE_TIMEOUT_MAX)
  if self.runtime:postpones(self.close, self, timeout) or self.closed then
    return true
  elseif not self.runtime:can_wait() and not self.promised:empty() then
    return self.runtime:spawn(self.close, self, timeout) ~= nil
  elseif not self.runtime:can_wait() then
    self.runtime:spawn(function() await_end(self, self.runtime:current()) end) -- it keeps the loop running
    self:close_soon(timeout)
    return true
  end
  local task = self.runtime:waiter("close")
  local before_close, promised = self.before_close, self.promised -- the first is set by contender/parents.lua
  if before_close or not promised:empty() then
    self.before_close, self.promised = nil, handlers.new()
    local deadline = self.runtime:now() + timeout
    for writer in promised:each() do
      self.runtime:shield(writer.wait, writer, math.max(0, deadline - timeout / 2 - self.runtime:now()))
    end
    if before_close then
      before_close(math.max(0, deadline - timeout / 2 - self.runtime:now()))
    end
    return self:close(math.max(0, deadline - self.runtime:now()))
  end
  self.runtime:notice_stall() -- it is this session that has starved
  local after_close = self.session.connected and self.after_close -- set by contender/parents.lua
  local deadline = self.runtime:now() + timeout
  self.closed_by = task.root
  self:close_soon(timeout)
  await_end(self, task)
  if after_close then
    after_close(deadline)
  end
  return true
end

--- Counters since the client was made, over all its sessions.
function Connection:metrics()
  return metrics.add(metrics.of_session(self.session.core), self.counted)
end

return M
