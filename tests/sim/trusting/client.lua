--- A client that takes any reply as proof of a live session, as kazoo and the Java client do. It believes in its locks
--- while it is connected, gives up a connection that is silent for 2/3 of the session timeout, and then resumes its
--- session. It pings only after it has sent nothing for 1/3 of the timeout. It pairs replies with requests by position.
local bytes = require("sim.bytes")
local frames = require("support.frames")
local members = require("zklua.sim.member")
local schedulers = require("zklua.scheduler.sim")

local Client = {}
Client.__index = Client

local M = {}

local i32 = frames.i32
local CREATE, EXISTS, GET, SET, SYNC, PING = 1, 3, 4, 5, 9, 11
local EVENT_XID, PING_XID = -1, -2
local NO_NODE, EPHEMERAL = -101, 1
local OWNER_AT = 61 -- the position of ephemeralOwner in a reply to exists
local ACL = frames.acl({ { perms = 31, scheme = "world", id = "anyone" } })
local ROOT = frames.string("/")

M.PING = i32(PING)
M.READ = i32(GET) .. ROOT .. "\0"
M.SYNC = i32(SYNC) .. ROOT
M.WRITE = i32(SET) .. ROOT .. frames.string("") .. i32(-1)

--- Sends a request without waiting for earlier replies. It does nothing without a connection.
---@param on_reply fun(code: integer, frame: string)|nil
function Client:send(request, on_reply)
  if self.member then
    self.xid, self.sent_at = self.xid + 1, self.world.time
    local xid = request == M.PING and PING_XID or self.xid
    table.insert(self.waiting, { xid = xid, on_reply = on_reply })
    self.stream:write_last(frames.frame(i32(xid) .. request))
  end
end

--- Whether it acts as the holder of this lock now.
function Client:believes(lock)
  return self.member ~= nil and self.held[lock] == true
end

--- Closes its connection, and resumes the session with this timeout.
function Client:resume_with(timeout)
  self.timeout, self.member = timeout, nil
  self.stream:close()
end

-- A lock is one ephemeral node.
local function contend(self, lock)
  self:send(i32(EXISTS) .. frames.string(lock) .. "\1", function(code, frame)
    if code == NO_NODE then -- the watch fires when the node is created
      self:send(i32(CREATE) .. frames.string(lock) .. frames.string("") .. ACL .. i32(EPHEMERAL))
    elseif code == 0 and frame:sub(OWNER_AT, OWNER_AT + 7) == self.session then
      self.held[lock] = true
      self.world:trace(self.name, "holds " .. lock)
      self.run:check_lock(lock)
    end
  end)
end

local function take_session(self, member, frame)
  local timeout = bytes.int(frame, 5) / 1000
  if timeout <= 0 then
    self.world:trace(self.name, "its session has expired")
    self.session, self.password, self.held = nil, nil, {}
    self.is_over = not self.is_rival
    return self.stream:close()
  end
  self.world:trace(self.name, ("connected to %s, timeout %g s"):format(member.name, timeout))
  self.run:count("sessions resumed", self.session and 1 or 0)
  self.session, self.password = frame:sub(9, 16), frame:sub(21, 36)
  self.member, self.timeout = member, timeout
  for _, lock in ipairs(self.locks) do
    if self.held[lock] then
      self.run:check_lock(lock)
    else
      contend(self, lock)
    end
  end
end

local function take_reply(self, frame)
  local xid = bytes.int(frame, 1)
  if xid == EVENT_XID then
    local lock = bytes.string(frame, 25)
    return self.held[lock] or contend(self, lock)
  end
  local request = table.remove(self.waiting, 1) or {}
  self.zxid = math.max(self.zxid, bytes.long(frame, 5))
  self.run:count("replies")
  if xid ~= request.xid then
    self.run:complain("%s gets the reply to xid %d, but %s is next", self.name, xid, tostring(request.xid))
  elseif request.on_reply then
    request.on_reply(bytes.int(frame, 13), frame)
  end
end

local function keep_alive(self, stream)
  local now, third = self.world.time, self.timeout / 3
  local limit = not self.member and self.route and self.timeout / #self.route.addresses or 2 * third
  if stream.closed or now >= self.heard_at + limit then
    return stream:close()
  elseif now >= self.sent_at + third then
    self:send(M.PING)
    self.sent_at = now
  end
  self.world:at(math.min(self.sent_at + third, self.heard_at + limit), keep_alive, self, stream)
end

local function converse(self, member, stream)
  local world, input = self.world, ""
  local function take(frame)
    self.heard_at = world.time
    if self.member then
      take_reply(self, frame)
    else
      take_session(self, member, frame)
    end
    self.served_at = self.member and world.time or self.served_at
  end
  self.stream, self.waiting, self.heard_at, self.sent_at = stream, {}, world.time, world.time
  stream:write(frames.frame(i32(0) .. frames.i64(self.zxid) .. i32(math.floor(self.timeout * 1000 + 0.5))
    .. (self.session or frames.i64(0)) .. frames.string(self.password or ("\0"):rep(16)) .. "\0"))
  keep_alive(self, stream)
  for piece in function() return stream:read() end do
    input = bytes.frames(input .. piece, take)
  end
  if self.member then
    self.member = nil
    self.run:disconnected(self, member, stream.closed and "read timeouts" or "connections closed by a member")
  end
  stream:close()
end

local function keep_connecting(self)
  local world, member = self.world, self.servers[1]
  while not self.is_over do
    local timeout, began = self.timeout, world.time
    local stream = self.scheduler.connect({ host = members.address(member.id), port = 2181 }, began + timeout / 3)
    if stream then
      converse(self, member, stream)
    end
    if self.route then
      self.is_pausing = true
      self.scheduler.sleep(self.route:advance(self.served_at >= began))
      self.is_pausing, member = false, self.route:member()
    else
      if self.timeout == timeout then
        self.scheduler.sleep(math.max(0, began + self.retry - world.time))
      end
      member = self.servers[world:pick(self.name, 1, #self.servers)]
    end
  end
end

--- Starts a client. It stops when its session has expired, unless it `is_rival`. It tries one of its `servers` every
--- `retry` seconds, until it is given a `route` (routes.lua).
---@param self { name: string, servers: table[], locks: string[], timeout: number, retry: number, is_rival: true|nil }
function M.start(run, self)
  self.run, self.world, self.xid, self.zxid, self.held = run, run.world, 0, 0, {}
  self.scheduler = schedulers.new({ world = run.world, name = self.name, on_error = function(_, trace)
    error(trace, 0)
  end })
  self.scheduler.daemon(keep_connecting, setmetatable(self, Client))
  return self
end

return M
