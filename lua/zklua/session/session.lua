--- One session from its first connection to its end: a core client, its driver, and the requests
--- that wait for an answer. A client outlives it when it renews itself; what hangs on a session,
--- like a lock, keeps to one of these.
local zkcore = require "zklua.core"
local closed_logins = require "zklua.session.login_rejection"
local detections = require "zklua.session.old_servers.detection"
local drivers = require "zklua.session.driver"
local handlers = require "zklua.base.handlers"
local readonly = require "zklua.base.readonly"
local server_lists = require "zklua.session.server_list"
local wrong = require "zklua.base.wrong"

local Session = {}
Session.__index = Session

local M = {}

--- A reply is put into an object with the fields `code`, `a` and `b`, which is then `set`. Mostly it
--- is the `wake` of the task that has asked: with thousands of tasks, each table more of a task is
--- one more that the processor has to fetch. Until then its code is this, by which the core's
--- `deliver` recognizes a taker whose `set` does nothing but wake a task:
local PENDING = "pending"

-- A reply for a function, inside the driver.
local Answer = {}
Answer.__index = Answer

function Answer:set()
  self.answer(self.code or nil, self.a, self.b)
end

-- A reply that its task wants after another one.
local Later = {}
Later.__index = Later

function Later:set()
  if not (self.next and self.next.code == PENDING) then
    self.task.wake:set()
  end
end

--- Why an ended session answers nothing any more.
local END_CODES = { expired = "SESSIONEXPIRED", authfailed = "AUTHFAILED", closed = "CLOSED" }

---@param self zklua.Session
local function update_core(self)
  self.core:set_endpoints(self.servers.entries, true)
  self.driver.transports = self.servers.transports
  self.driver:poke()
end

---@param connection table  its owner: told of everything by the methods session_*
---@param core_options table  for core.client
function M.new(connection, core_options)
  local core = zkcore.client(core_options)
  if readonly.is_set then
    core:reject_writes()
  end
  local self = setmetatable({
    connection = connection,
    runtime = connection.runtime,
    core = core,
    id = core_options.session and core_options.session.id or nil,
    forks = zkcore.forks(), -- up to this process
    alive = true, -- until it has ended for good
    connected = false,
    pending = {}, -- xid -> what takes the reply
    end_handlers = handlers.new(),
  }, Session)
  self.servers = server_lists.new(connection, core_options.endpoints, function()
    if not self:forked() then
      update_core(self)
    end
  end)
  self.driver = drivers.new(connection.runtime, core, self.servers.transports, core_options.session_timeout, self)
  self.driver.closed_logins = core_options.login and closed_logins.new(connection.server, not core_options.session)
  self.driver.is_renewal = connection.was_connected
  connection.server:apply(core)
  if connection.server.needs_probe then
    local is_early = not (core_options.login or core_options.session or connection.credentials[1]
      or connection.server.keeper)
    self.driver.detection = detections.new(core_options.login, is_early)
  end
  self.driver:start()
  return self
end

--- Replaces the server list. The core leaves the present server only if that is not in the list.
function Session:set_endpoints(endpoints)
  self.servers:replace(endpoints)
  update_core(self)
end

-- Requests -------------------------------------------------------------------

-- The reply to a request that sets a watch. Apart from `await`, which LuaJIT would not compile with a closure.
local function expect_watched(self, xid, wake, watcher)
  self:on_reply(xid, function(code, a, b)
    -- Before the next event is looked at, which may be the one that this watch is for.
    self.connection.watches:armed(watcher, code)
    self.pending[xid] = wake
    self:reply(xid, code, a, b)
  end)
end

--- Parks `task` until the request `xid` has its reply: code (nil is success) and its values; or
--- the code and message of whatever ended the wait. `refusal` is why there is no xid.
function Session:await(task, xid, refusal, watcher)
  if not xid then
    return refusal
  end
  local wake = task.wake
  wake.code = PENDING
  if watcher then
    expect_watched(self, xid, wake, watcher)
    return self:settle(task, wake, xid)
  end
  self.pending[xid] = wake
  local driver = self.driver
  if not driver.poked then
    driver:poke()
  end
  if task.scope == task then -- the usual case of `settle`, without its call
    wake:wait(nil, task.co)
    local code, a, b = wake.code, wake.a, wake.b
    if not code or code ~= PENDING then
      wake.a = false
      wake.b = false
      return code or nil, a, b
    end
    local message, why = task:interrupted()
    if why then
      self:abandon(xid)
      return why, message
    end
  end
  return self:settle(task, wake, xid)
end

--- A request whose reply `task` will want after that of another: what `settle` waits for.
---@param next table|nil  the result for a later request; the task is woken once, when both replies have arrived
function Session:begin(task, xid, next)
  local later = setmetatable(
    { task = task, code = PENDING, a = nil, b = nil, session = self, xid = xid, next = next }, Later)
  self.pending[xid] = later
  self.driver:poke()
  return later
end

--- The second half of `await`. `is_optional` is for `task:interrupted`.
function Session:settle(task, reply, xid, is_optional)
  local wake = task.wake
  local limit = task.scope ~= task and task:limit_of_scopes() or nil
  while reply.code == PENDING do
    wake:wait(limit)
    task:hold_back()
    if reply.code == PENDING then
      local message, code = task:interrupted(is_optional)
      if code then
        self:abandon(xid)
        return code, message
      end
    end
  end
  local a, b = reply.a, reply.b
  reply.a, reply.b = false, false -- the program alone keeps them
  return reply.code or nil, a, b
end

--- The reply goes into `taker`, whose fields `code` (false: success), `a` and `b` it sets; then
--- taker:set() is called, from inside the driver: it must not wait.
function Session:expect(xid, taker)
  self.pending[xid] = taker
  self.driver:poke()
end

--- Calls answer(code, a, b) with the reply, from inside the driver: it must not wait.
function Session:on_reply(xid, answer)
  self.pending[xid] = setmetatable({ answer = answer }, Answer)
  self.driver:poke()
end

--- Nobody waits for this one any more.
function Session:abandon(xid)
  self.pending[xid] = nil
  self.core:cancel(xid)
  self.driver:poke()
end

-- What the driver tells ------------------------------------------------------

function Session:reply(xid, code, a, b)
  local pending = self.pending
  local taker = pending[xid]
  if taker then
    pending[xid] = nil
    taker.code, taker.a, taker.b = code or false, a, b
    taker:set()
  end
end

-- A version that was inferred from unanswered probes holds for one connection only.
local function probe_again_if_unsure(self)
  local server, driver = self.connection.server, self.driver
  if server.kind and server.kind.doubt == "silence" and not driver.detection and not driver:streams()[1] then
    server:invalidate()
    server:apply(self.core)
    driver.detection = detections.new(self.connection.options.sasl ~= nil, false)
  end
end

function Session:state(name, reason, detail)
  if name == "expired" then -- perhaps because another kind of server now has the address
    self.connection.server:invalidate()
  elseif name == "disconnected" then
    probe_again_if_unsure(self)
  end
  if name == "connected" or name == "readonly" then
    local info = self.core:info()
    self.connected = true
    self.id, self.timeout = info.session, info.timeout
  else
    self.connected = false
  end
  local ended = END_CODES[name]
  if ended then
    self.alive, self.was_relied_on = false, self:is_relied_on()
    self.ended_code = ended
    for fn in self.end_handlers:each() do
      self.runtime.scheduler.daemon(fn, ended)
    end
    self.end_handlers = handlers.new()
  end
  self.connection:session_state(self, name, reason, detail)
end

function Session:watch(type, path, kinds, zxid)
  self.connection.watches:fire(self, type, path, kinds, zxid)
end

function Session:detected(kind)
  self.connection.server:learn(kind)
  self.connection:server_changed(self)
end

--- After a downgrade, or a move to an older member, the server may have rejected an operation.
function Session:link_closed()
  local op = self.core:unknown_op()
  if op then
    self.connection.server:rejected(op)
    self.connection:server_changed(self)
  end
end

--- The core is done: nothing is pending any more.
function Session:ended()
  self.over = true
  self.connection:session_over(self)
end

--- What keeps the connection away; `hopeless`: waiting will not help.
function Session:trouble(why, hopeless)
  self.connection:session_trouble(self, why, hopeless)
end

--- Whether it belongs to a parent of this process.
function Session:forked()
  return self.forks ~= zkcore.forks()
end

--- Raises if it belongs to a parent of this process, as its requests do.
function Session:check_process()
  if self:forked() then
    wrong("this session belongs to the parent process; connect again after fork")
  end
end

---@return boolean
function Session:is_closing()
  return self.connection.closed
end

-- For recipes ----------------------------------------------------------------

--- Whether the session surely lives by our clock, read now.
function Session:valid()
  return self.alive and self.core:valid()
end

--- Until when it does, on the runtime's clock.
function Session:valid_until()
  return self.alive and self.core:info().valid_until or 0
end

--- Until when work under a hold may run. In an ensemble that can be earlier than `valid_until`: see src/client/lease.h.
---@return number
function Session:work_until()
  return self.alive and self.core:lease(0) or 0
end

--- Whether work that stops `margin` seconds before the end of that lease should wait for a renewal.
---@param margin number
---@return boolean
function Session:is_stale(margin)
  return (select(2, self.core:lease(margin)))
end

--- Whether a request can expect a prompt reply: the session is connected, and has had a reply since any lapse.
---@return boolean
function Session:is_responsive()
  return self.alive and self.connected and not (self.renewal and self.renewal.lapsed == self.renewal.plan.ends)
end

--- fn(code), once, when the session has ended for good. It must not wait. Returns what takes it
--- off.
---@param is_hold boolean|nil  the program relies on the session until then
function Session:on_end(fn, is_hold)
  if not self.alive then
    self.runtime.scheduler.daemon(fn, self.ended_code)
    return function() end
  end
  return self.end_handlers:add(fn, is_hold)
end

--- Whether the program has an open hold.
---@return boolean
function Session:has_hold()
  for _, is_hold in self.end_handlers:each() do
    if is_hold then
      return true
    end
  end
  return false
end

--- Whether the program has an open hold or an ephemeral node of its own. The nodes of a resumed session are not known.
---@return boolean
function Session:is_relied_on()
  local connection = self.connection
  if self:has_hold() then
    return true
  end
  for _, is_programs in pairs(connection.ephemerals) do
    if is_programs then
      return true
    end
  end
  return connection.options.session ~= nil and connection.counted.expiries == 0
end

return M
