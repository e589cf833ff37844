--- Moves bytes and time between one core client and a scheduler's streams.
---
--- Its coroutines are daemons: a *pump* that keeps the time, and for each link a reader and a
--- writer. Whoever submits a request calls `poke`; the writer becomes ready behind the tasks
--- that are ready already, so everything they submit in this turn leaves in one write.
---
--- Feed before tick: a deadline that has come lets the loop poll once more, so that an answer
--- which waits in the socket counts before the core judges the silence.
---
--- A link with `is_probe` only checks whether another server is serving (src/client/failover.h).
--- It is not the session's connection, so version detection and the handler's link_closed skip it.
---
--- What an endpoint is, a *transport* knows (tcp.lua, local.lua, memory.lua):
---
---   endpoint                 its name
---   pause(not_before, tries)   parks until the next attempt may begin; `tries` is how many there
---                            were since a session was granted
---   connect(deadline, link)  a stream as a scheduler's `connect` gives; or nil, message, CODE:
---                            HOPELESS where waiting would not help. After `link.dropped` nobody
---                            wants it any more. With `link.only_closes` it is not worth starting a server
---                            The code of a stream that fails later is REFUSED where its message says why
---   login()                  what answers the tokens of a server (login.lua), if the core was told to log in
---   stopped()                why who lets us in does not answer, if that can be seen
local finalizer = require "zklua.base.finalizer"
local jitter = require "zklua.base.jitter"
local reasons = require "zklua.base.reasons"
local sorted_keys = require "zklua.base.sorted_keys"

local Driver = {}
Driver.__index = Driver

local M = {}

--- Where many requests wait and few answers came, the next are allowed to gather: a server that
--- trickles its replies would else cost one turn of the loop, a read and a write, for each two or
--- three of them. Below BULK_MIN outstanding nothing is ever held back.
local BULK_MIN = 256
local BULK_SHARE = 16 -- a turn that answered less than this part of what waits was a trickle
local BULK_BYTES = 16384 -- as many are no trickle: the answers are large
local GATHER = 0.001 -- seconds; a small part of the time that BULK_MIN requests take a server

local LAST_WORDS = 0.2 -- seconds that the end of a process waits for the server to end the session

local OVERDUE = 0.1 -- seconds after the core's deadline from which the event loop counts as absent
--- Seconds before reconnecting after an absence that may have cost a hold, unless a call waits. A short sleep of the
--- program then does not find the expiry, so its next call does, and fails: see after_idle.lua.
local PAUSE_AFTER_ABSENCE = 0.1
--- Seconds between attempts of the session that follows an expiry, at most. The core tries each server at once
--- for any new session, but many clients may have lost their sessions together.
local RENEWAL_JITTER = 0.1

local LOOK_AFTER = 0.5 -- seconds without a connection until a first look at what keeps it away
local PATIENCE = 1 -- and until that is told
local PATIENCE_SILENT = 2.5 -- the same if a server of a list is silent: the others are tried only after a second

--- What people read about links that the core gave up.
local REASONS = {
  timeout = "no response",
  refused = "closed the connection immediately: the server has no quorum, requires TLS (use tls:HOST), or has reached "
    .. "maxClientCnxns for this host",
  nomem = "out of memory",
  expired = "the session has expired on the server",
  auth = "rejected the credentials",
}

--- How an attempt to connect ends where the server has let us in, and was gone before we knew.
local GONE_AT_ONCE = { [reasons.PEER_CLOSED] = true, [reasons.PEER_RESET] = true }

--- `handler` has the methods reply(xid, code, a, b), state(name, reason, detail),
--- watch(type, path, kinds, zxid), trouble(why, hopeless), ended(), is_closing() and forked(), which
--- must not wait. While the field `detection` is set (old_servers/detection.lua), the driver sends its probes, and then
--- calls detected(kind). If the handler has link_closed(), that is called after each connection. If it has the
--- table `pending`, replies may go straight to the takers in it: see `deliver` of the core.
---@param transports table[]  in the order of the core's endpoints
function M.new(runtime, core, transports, timeout, handler)
  return setmetatable({
    runtime = runtime,
    scheduler = runtime.scheduler,
    core = core,
    transports = transports,
    timeout = timeout, -- of one attempt
    handler = handler,
    links = {}, -- number -> { transport, stream, output, dropped, failure, is_probe, token }
    tries = 0, -- since a session was granted
    tries_before = nil, -- `tries` at the end of an absence, until the session is confirmed: see after_idle.lua
    back = nil, -- an event while there is no connection: set when there is one, or never will be
    failures = {}, -- transport -> why it gave no session last time; of those that were tried
    event = runtime.scheduler.event(),
    output = nil, -- the writer's event of the session's link, while that is open
    takers = {}, -- of replies that the core has delivered, until they are set
    poked = false,
    gathers = false, -- see `gather`
    ended = false,
    worked = false, -- there was a connection
    refusal = nil, -- why there is no login: a sentence
    detection = nil,
    detected_at = -math.huge, -- when version detection last made a step
    closed_logins = nil, -- login_rejection.lua; the owner sets it if the core logs in
    is_renewal = nil, -- the owner sets it if the session follows an expired one
    dropped_endpoint = nil, -- of the session's last link that has ended
    not_before = nil, -- replaces the core's time for the next attempt
  }, Driver)
end

-- From now on there is no connection.
local function watch_over(self)
  self.back = self.scheduler.event()
  self.scheduler.daemon(self.look, self, self.back)
end

function Driver:start()
  self.scheduler.daemon(self.pump, self)
  watch_over(self)
end

--- There may be something to write, or an earlier deadline. Cheap, and never runs anything.
function Driver:poke()
  if not self.poked then
    self.poked = true
    local event = self.output or self.event
    event:set()
  end
end

local function flush(self)
  self.gathers, self.poked = false, false
  self:poke()
end

--- Delays the next write until the tasks that are ready now have run. Their requests then reach the server together,
--- and can share an fsync.
function Driver:gather()
  if not self.gathers then
    self.gathers, self.poked = true, true
    self.scheduler.daemon(flush, self)
  end
end

-- Events ---------------------------------------------------------------------

-- For schedulers without `set_each`.
local function set_one_by_one(takers, count)
  for i = 1, count do
    if takers[i] then
      takers[i]:set()
      takers[i] = false
    end
  end
end

local function take_events(self)
  local core, handler = self.core, self.handler
  local next_event, reply = core.event, handler.reply -- found once for many
  local pending, takers, set_each = handler.pending, self.takers, self.scheduler.set_each or set_one_by_one
  local replies = 0
  while true do
    local kind, a, b, c, d = next_event(core)
    if kind == nil then
      return replies
    elseif kind == "reply" then
      replies = replies + 1
      reply(handler, a, b, c, d)
      if pending then -- the replies that follow, in one call
        local count = core:deliver(pending, takers)
        replies = replies + count
        set_each(takers, count)
      end
    elseif kind == "watch" then
      handler:watch(a, b, c, d)
    elseif kind == "connect" then
      local transport = self.transports[b]
      self.links[a] = { number = a, transport = transport, is_probe = d }
      self.failures[transport] = self.failures[transport] or not d and REASONS.timeout or nil
      self.scheduler.daemon(d and self.probe or self.open, self, self.links[a], c)
    elseif kind == "login" then
      self.scheduler.daemon(self.log_in, self, self.links[a], b, c)
    elseif kind == "disconnect" then
      self.dropped_endpoint = self.links[a] and not self.links[a].is_probe and self.links[a].transport.endpoint
        or self.dropped_endpoint
      self:drop(a, b, c)
    elseif kind == "state" then
      if a == "connected" or a == "readonly" then
        self.failures, self.tries, self.worked = {}, 0, true
        self.back:set()
      elseif a == "disconnected" then
        watch_over(self)
      end
      handler:state(a, b, a == "authfailed" and self.refusal or c)
    elseif kind == "end" then
      self.ended = true
      self.back:set()
      for _, number in ipairs(sorted_keys(self.links)) do
        self:drop(number)
      end
      handler:ended()
    end
  end
end

--- Hands on all events there are and returns how many replies were among them. Out of memory
--- takes nothing off: collect, and try once more before the next turn.
function Driver:drain()
  local ok, replies = pcall(take_events, self)
  if ok then
    return replies
  end
  collectgarbage()
  set_one_by_one(self.takers, #self.takers)
  self.runtime:log("error", "event delivery is delayed: " .. tostring(replies))
  self.event:set()
  return 0
end

local function end_detection(self)
  local kind = self.detection.result
  self.detection = nil
  self.handler:detected(kind)
end

-- The session's link: the oldest, for a later one only looks for another server.
local function main_link(self)
  return self.links[sorted_keys(self.links)[1]]
end

function Driver:drop(number, reason, detail)
  local link = self.links[number]
  if not link then
    return
  end
  self.links[number], link.dropped = nil, true
  local main = main_link(self)
  self.output = main and not main.is_probe and main.output or nil
  if link.stream then
    link.stream:close()
    link.output:set()
    link.guard = nil
  end
  if link.stream and not link.is_probe then
    if self.detection then
      self.not_before = nil
      if self.detection:closed() then
        self.not_before, self.detected_at, self.failures[link.transport] = 0, self.scheduler.now(), nil
      end
      if self.detection.result then
        end_detection(self)
      end
    elseif self.handler.link_closed then
      self.handler:link_closed()
    end
  end
  if reason == "protocol" and detail and detail:find("reply_max", 1, true) then -- valid, but over the client's limit
    self.failures[link.transport] = "the client disconnected because it " .. detail .. "; raise reply_max"
  elseif reason == "protocol" then
    self.failures[link.transport] = "the response is not in the ZooKeeper protocol"
      .. (detail and " (" .. detail .. ")" or "")
  elseif reason == "refused" then
    self.failures[link.transport] = link.failure or detail and "refused: " .. detail or REASONS.refused
  elseif reason == "rebalance" and detail then -- the client's own doing, even if the server has closed the link
    self.failures[link.transport] = detail
  elseif REASONS[reason] then
    self.failures[link.transport] = link.failure or REASONS[reason]
  end
end

--- Who serves, or may do so next; nil: there is no connection.
---@return string|nil endpoint
function Driver:endpoint()
  local link = main_link(self)
  return link and link.transport.endpoint
end

--- The streams that are open, without those of probes.
function Driver:streams()
  local list = {}
  for _, number in ipairs(sorted_keys(self.links)) do
    local link = self.links[number]
    list[#list + 1] = not link.is_probe and link.stream or nil
  end
  return list
end

--- Why there is no connection: a part of a sentence for each endpoint that was tried.
function Driver:explain()
  local parts, now, seen = {}, {}, {}
  for _, link in pairs(self.links) do
    now[link.transport] = link.failure
  end
  for _, transport in ipairs(self.transports) do
    local why = now[transport] or self.failures[transport]
    local part = why and transport.endpoint .. ": " .. why
    if part and not seen[part] then -- a name has a transport for each address
      parts[#parts + 1], seen[part] = part, true
    end
  end
  return table.concat(parts, "; ")
end

-- Seconds without a connection until that is logged.
local function patience(self)
  for _, transport in ipairs(self.transports) do
    if self.failures[transport] == REASONS.timeout and self.transports[2] then
      return PATIENCE_SILENT
    end
  end
  return PATIENCE
end

--- Whether version detection is what delays the connection.
function Driver:is_detecting()
  return self.scheduler.now() < self.detected_at + PATIENCE
end

--- Whether the server has closed the session's connection, even if the event loop has not seen that yet.
function Driver:is_closed_by_peer()
  for _, link in pairs(self.links) do
    if self.handler.connected and link.output == self.output and link.stream.has_ended then
      return link.stream:has_ended()
    end
  end
  return false
end

--- Looks after a connection that does not come, less and less often. A process that is stopped lets
--- everybody in and answers nobody. And whoever waits hears early, and once, what he waits for.
function Driver:look(back)
  local waited, pause, is_told = 0, LOOK_AFTER, false
  while not back:wait(self.scheduler.now() + pause) and not self.handler:forked() do
    waited, pause = waited + pause, math.max(waited, pause)
    for _, number in ipairs(sorted_keys(self.links)) do
      local link = self.links[number]
      local why = link.stream and link.transport:stopped()
      if why then
        link.failure = why
        self.handler:trouble(link.transport.endpoint .. ": " .. why, true)
      end
    end
    if not is_told and not self:is_detecting() and waited >= patience(self) then
      is_told = true
      self.handler:trouble(self:explain(), false)
    end
  end
end

-- Time -----------------------------------------------------------------------

function Driver:is_overdue()
  return self.armed_for ~= nil and self.scheduler.now() > self.armed_for + OVERDUE
end

--- Returns whether the event loop has been absent since a server last confirmed the session.
function Driver:notice_absence()
  if self:is_overdue() then
    self.tries_before = self.tries
  elseif self.tries_before and self.handler.connected and self.core:valid() then
    self.tries_before = nil
  end
  return self.tries_before ~= nil
end

function Driver:pump()
  local core, scheduler = self.core, self.scheduler
  while not self.handler:forked() do
    self:drain()
    if self.ended then
      return
    end
    if self.output then
      self.output:set()
    end
    if not self.output then
      self.poked = false
    end
    local deadline = core:deadline()
    self.armed_for = deadline
    local is_woken = self.event:wait(deadline)
    if not self.handler:forked() then
      self:notice_absence()
    end
    if not is_woken then
      scheduler.sleep(0)
      if not self.handler:forked() then
        core:tick()
      end
    end
  end
end

-- After a write: requests may have brought a deadline earlier than the pump waits for.
local function check_deadline(self)
  local deadline = self.core:deadline()
  if deadline and (not self.armed_for or deadline < self.armed_for) then
    self.event:set()
  end
end

-- Links ----------------------------------------------------------------------

-- A process that ends without closing its clients tells the server so, if the socket takes it.
local function close_now(self, link)
  if not link.dropped and not self.ended and not self.handler:forked() then
    self.core:close(0.1)
    local bytes = self.core:output(link.number)
    while bytes do -- what was asked before, then closeSession
      link.stream:write_last(bytes)
      bytes = self.core:output(link.number)
    end
    link.stream:drain(LAST_WORDS)
  end
end

--- Closes the session without the event loop. The process must exit afterwards.
function Driver:close_now()
  local link = main_link(self)
  if link and link.guard then
    close_now(self, link)
  end
end

-- Opens the link's stream. Returns true unless the link has failed or was dropped.
local function connect(self, link)
  local scheduler, transport = self.scheduler, link.transport
  link.session = self.handler.id and self.core -- so it cannot wait for a slow name server
  local stream, message, code = transport:connect(scheduler.now() + self.timeout, link)
  if link.dropped or self.handler:forked() then
    if stream then
      stream:close()
    end
    return
  elseif not stream then
    if code == "HOPELESS" then
      self.handler:trouble(transport.endpoint .. ": " .. message, true)
    end
    return self:lost(link, GONE_AT_ONCE[message] and REASONS.refused or message)
  end
  link.stream = stream
  link.output = scheduler.event()
  self.core:connected(link.number)
  return true
end

local function serve(self, link)
  self.scheduler.daemon(self.write, self, link)
  self.event:set()
  self:read(link)
end

function Driver:open(link, not_before)
  if self.tries_before == self.tries and self.scheduler.refresher and not self.core:valid()
    and self.handler:is_relied_on() then
    not_before = math.max(not_before, self.scheduler.now() + PAUSE_AFTER_ABSENCE)
  end
  if self.is_renewal and not self.worked and self.tries > 0 and self.tries < #self.transports then
    not_before = math.max(not_before, self.scheduler.now() + jitter(math.min(RENEWAL_JITTER, self.timeout / 8)))
  end
  self.tries = self.tries + 1
  not_before, self.not_before = self.not_before or not_before, nil
  link.transport:pause(not_before, self.tries)
  if link.dropped or self.handler:forked() then
    return
  end
  link.only_closes = self.handler:is_closing() and self.core:pending() == 0
  if connect(self, link) then
    -- Made after the socket: finalizers run in reverse order, so the socket still lives.
    link.guard = finalizer(function() close_now(self, link) end)
    link.first_probe = self.detection and self.detection:opened()
    self.output = main_link(self).output
    serve(self, link)
  end
end

--- Opens a failover probe's link at once: the pauses and counts of `open` are for the session's.
function Driver:probe(link)
  if not link.dropped and not self.handler:forked() and connect(self, link) then
    serve(self, link)
  end
end

-- REFUSED: the peer has said why, which is more than the core knows.
function Driver:lost(link, message, code)
  if not link.dropped and not self.handler:forked() then
    if link.token then
      message, link.token = self.closed_logins:lost(link.token, message, self.detection), nil
    end
    link.failure = code == "REFUSED" and message or link.failure
    self.failures[link.transport] = message
    self.core:disconnected(link.number)
    self.event:set()
  end
end

--- Answers the server's token. What is wrong with us alone, a ticket that has run out say, ends only who has just
--- begun: others go on trying, for somebody may mend it.
function Driver:log_in(link, round, token)
  local core, endpoint = self.core, link.transport.endpoint
  link.login = link.login or link.transport:login()
  self.refusal = endpoint .. ": " .. link.login:refusal()
  link.token = nil
  local state, answer
  if round == 0 and self.closed_logins:take_rejection() then
    state, answer = "failed", link.login:refusal() .. " (ZooKeeper 3.4 closes the connection on each attempt)"
  else
    state, answer = link.login:answer(round, token, link)
  end
  if link.dropped or self.handler:forked() then
    return
  end
  link.failure = nil
  if state == "more" then
    if not core:login(link.number, answer) then
      return self:lost(link, "out of memory")
    end
    link.token, self.refusal = answer or "", endpoint .. ": " .. link.login:refusal()
  elseif state == "done" then
    self.refusal = nil
    self.closed_logins:accepted()
    core:logged_in(link.number)
    if self.detection then
      self.detection.is_logged_in = true
    end
  elseif state == "failed" and not self.worked then
    self.refusal = ("SASL authentication failed at %s: %s"):format(endpoint, answer)
    core:login_failed(link.number)
  else
    self.handler:trouble(("SASL authentication failed at %s: %s"):format(endpoint, answer), state == "failed")
    return self:lost(link, "SASL authentication failed: " .. answer, "REFUSED")
  end
  self.event:set()
end

function Driver:read(link)
  local core, number, stream = self.core, link.number, link.stream
  while not link.dropped do
    local bytes, message, code = stream:read()
    if not bytes then
      return self:lost(link, message, code)
    end
    if self.handler:forked() then
      return -- the socket is the parent's
    end
    local detection = not link.dropped and not link.is_probe and self.detection
    if not core:feed(number, detection and detection:filter(bytes) or bytes) then
      return self:lost(link, "out of memory")
    elseif detection and detection.is_rejected then
      return self:lost(link, "closed the connection while its version was being detected")
    elseif detection and detection:is_done() then
      end_detection(self)
    end
    local before = core:pending()
    self:drain()
    self:poke()
    if link.output ~= self.output then -- the second link's writer is not poked
      link.output:set()
    end
    local waiting = core:pending()
    local replies = before - waiting -- an event may answer for many
    if waiting >= BULK_MIN and replies * BULK_SHARE < waiting and #bytes < BULK_BYTES then
      self.scheduler.sleep(GATHER)
    end
  end
end

function Driver:write(link)
  local core, number, stream = self.core, link.number, link.stream
  while not link.dropped and not self.handler:forked() do
    self.poked = false
    local bytes = core:output(number)
    if bytes and link.first_probe then
      bytes, link.first_probe = bytes .. link.first_probe, nil
    elseif not bytes and self.detection and not link.is_probe then
      bytes = self.detection:output()
      self.detected_at = bytes and self.scheduler.now() or self.detected_at
    end
    if bytes then
      local ok, message, code = stream:write(bytes)
      if not ok then
        return self:lost(link, message, code)
      end
    else
      check_deadline(self)
      link.output:wait()
      if self.gathers and link.output == self.output then -- the writer was ready before `gather`
        link.output:wait()
      end
    end
  end
end

return M
