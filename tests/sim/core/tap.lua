--- What a simulated server hears, logs and says, noted in a history as it happens: see history.lua.
---
--- The server's core is replaced by one that does the same and is listened to. Frames are read here
--- once more, so that what a client makes of them can be compared with what was sent.
local bytes = require("sim.bytes")

local Tap = {}
Tap.__index = Tap

local M = {}

local AUTH, CLOSE_SESSION, SMALLEST_HEADER = -4, -11, 16
local PING, PLAIN_PING_SIZE = -2, 8 -- a longer ping asks for early replies to all pings of its connection

-- Frames -------------------------------------------------------------------------

local function is_ordered(connection, xid)
  return xid > 0 or xid == PING and not connection.pings_early
end

local function heard(self, connection, frame)
  if not connection.came then
    connection.came = true
    self.history:note("returns", { session = bytes.id(frame, 17) })
    return
  end
  local session, xid = connection.session, bytes.int(frame, 1)
  connection.pings_early = connection.pings_early or xid == PING and #frame > PLAIN_PING_SIZE
  if is_ordered(connection, xid) then
    table.insert(connection.waiting, xid)
  end
  if session and xid ~= AUTH then
    self.history:note("heard", { session = session .. connection.where, xid = xid,
      op = bytes.int(frame, 5) })
  end
end

local function granted(self, connection, frame)
  local timeout = bytes.int(frame, 5)
  if timeout > 0 then
    connection.session = bytes.id(frame, 9)
    self.sent[connection.session] = self.sent[connection.session] or {}
    self.history:note("granted", { session = connection.session, timeout = timeout / 1000 })
  end
end

local function said(self, connection, frame)
  if not connection.answered then
    connection.answered = true
    return granted(self, connection, frame)
  elseif #frame < SMALLEST_HEADER then
    error("a frame without a header")
  end
  local xid, zxid = bytes.int(frame, 1), bytes.long(frame, 5)
  if is_ordered(connection, xid) and xid ~= table.remove(connection.waiting, 1) then
    error(("session %s is sent the reply to xid %d out of order"):format(connection.session, xid))
  end
  if xid > 0 then
    self.sent[connection.session][xid] = zxid
  end
  if xid ~= -1 and xid ~= AUTH and zxid >= 0 then
    self.history:note("said", { session = connection.session .. connection.where, xid = xid,
      zxid = zxid })
  end
end

-- The core -----------------------------------------------------------------------

-- What is heard of every server, and of one that stands alone.
local Talk, Listening = {}, {}
M.Tap, M.Talk = Tap, Talk

function Talk.accept(self, core)
  local number = core:accept()
  if number then
    self.connections[number] = {
      input = "", output = "", waiting = {},
      where = self.member and ("@%s:%d"):format(self.member.name, number) or "",
    }
  end
  return number
end

function Talk.feed(self, core, number, input)
  local connection = self.connections[number]
  connection.input = bytes.frames(connection.input .. input, function(frame)
    heard(self, connection, frame)
  end)
  return core:feed(number, input)
end

function Talk.output(self, core, number)
  local connection, output = self.connections[number], core:output(number)
  if output then
    connection.output = bytes.frames(connection.output .. output, function(frame)
      said(self, connection, frame)
    end)
  end
  return output
end

function Listening.next_txn(self, core)
  local zxid, payload = core:next_txn()
  if zxid then
    local txn = self.history:note("logged", bytes.txn(payload))
    if txn.type == CLOSE_SESSION and txn.xid == 0 then
      self.hooks.expired(txn.session)
    end
  end
  return zxid, payload
end

function Listening.committed(self, core, zxid)
  self.history:note("durable", { zxid = zxid })
  return core:committed(zxid)
end

function Listening.expire(self, core, session)
  self.history:note("forced", { session = session })
  return core:expire(session)
end

--- Something that does what `core` does, and is listened to. `self` has the history, what was `sent`, and
--- its `connections`.
---@param more table|nil  what else is heard: by method, fn(self, core, ...) instead of it
function M.listen(self, core, more)
  return setmetatable({}, {
    __index = function(proxy, name)
      local listening, method = more and more[name] or Talk[name], core[name]
      local function call(_, ...)
        if listening then
          return listening(self, core, ...)
        end
        return method(core, ...)
      end
      rawset(proxy, name, call)
      return call
    end,
  })
end

local function listen(self)
  local core = self.server.core
  self.connections = {}
  self.server.core = M.listen(self, core, Listening)
  local count, info = #self.server.log, core:info()
  self.history:note("started", {
    count = count, sessions = info.sessions, ephemerals = info.ephemerals,
    tick = self.server.tick_time,
  })
end

--- Listens to `server` from now on, which has to have done nothing yet, and after each start.
---@param hooks table  started(server): it has started again; expired(session): it ends this one
function M.attach(server, history, hooks)
  local self = setmetatable({
    server = server,
    history = history,
    hooks = hooks,
    sent = {}, -- session -> xid -> zxid of the answer's header
    connections = {},
  }, Tap)
  local start, crash, pause = server.start, server.crash, server.pause
  function server.pause(_, seconds)
    local from = math.max(server.world.time, server.still_until)
    pause(server, seconds)
    history:note("paused", { from = from, to = server.still_until })
  end
  function server.start()
    start(server)
    listen(self)
    hooks.started(server)
  end
  function server.crash()
    crash(server)
    history:note("crashed", { count = #server.log })
  end
  listen(self)
  return self
end

--- The zxid in the header of the answer to a request; nil when none was written.
function Tap:zxid(session, xid)
  return session and self.sent[session] and self.sent[session][xid]
end

return M
