--- Checks what one client writes to its sockets, and when it closes them. It reads the bytes, not the client's state:
---
--- * A session's id is on one open connection at a time, so a probe never carries it.
--- * A probe sends only its handshake and closeSession.
--- * The client leaves a server early only after another one has granted it a session. With a single address, that may
---   be the same server. With an unrepeatable write in flight, it also waits for a third of the session timeout.
--- * The lease is at most a timeout after the sending of an answered ping or sync, or of the session's creation.
---   An answered write also proves the connection's handshake, and what was answered a lag before the write was sent.
local bytes = require("sim.bytes")

local Wire = {}
Wire.__index = Wire

local M = {}

--- A `set` of this node is an unrepeatable write.
M.PLAIN = "/plain"

local NEW = "0x0"
local SET, SYNC, PING, CLOSE = 5, 9, 11, -11
local WRITES = { [1] = true, [2] = true, [SET] = true, [14] = true, [15] = true, [19] = true }
local EXPIRED, MOVED = -112, -118
local ROUNDING = 0.002 -- the client's clock counts whole milliseconds

local function complain(self, format, ...)
  self.run:complain("%s " .. format, self.name, ...)
end

local function handshake(self, link, frame)
  link.asked, link.began = bytes.id(frame, 17), self.world.time
  for _, other in ipairs(self.links) do
    local has_it = other ~= link and (other.session == link.asked or other.asked == link.asked)
    if has_it and link.asked ~= NEW then
      complain(self, "sends its session's id to %s while it is open at %s", link.server, other.server)
    end
  end
  local core = self:core()
  link.is_probe = link.asked == NEW and core ~= nil and core:info().session ~= nil
  self.run:count(link.is_probe and "probes" or "connections")
end

local function sent(self, link, frame)
  if not link.asked then
    return handshake(self, link, frame)
  end
  local op = bytes.int(frame, 5)
  if link.is_probe and op ~= SYNC and op ~= CLOSE then
    complain(self, "sends operation %d on a probe", op)
  end
  link.is_over = link.is_over or op == CLOSE
  while link.answers and link.answers[1] and link.answers[1].ripe <= self.world.time + ROUNDING do
    link.touched = math.max(link.touched, table.remove(link.answers, 1).sent)
  end
  table.insert(link.waiting, { xid = bytes.int(frame, 1), op = op, at = self.world.time, touched = link.touched,
    is_plain = op == SET and bytes.string(frame, 9) == M.PLAIN })
end

local function prove(self, link, at)
  self.leases[link.session] = math.max(self.leases[link.session] or 0, at + link.timeout)
end

local function granted(self, link, frame)
  link.timeout = bytes.int(frame, 5) / 1000
  if link.timeout <= 0 then
    link.is_over = true
    return
  end
  link.session, link.touched, link.answers = bytes.id(frame, 9), link.began, {}
  if link.asked == NEW and not link.is_probe then
    prove(self, link, link.began)
  end
end

local function received(self, link, frame)
  if not link.timeout then
    return granted(self, link, frame)
  end
  local xid, code = bytes.int(frame, 1), bytes.int(frame, 13)
  link.is_over = link.is_over or code == EXPIRED or code == MOVED
  for i, request in ipairs(link.waiting) do
    if request.xid == xid then
      if code == 0 and link.is_probe and request.op == SYNC then
        self.served[link.server] = self.world.time
      elseif code == 0 and (request.op == PING or request.op == SYNC) then
        prove(self, link, request.at)
      elseif code == 0 and WRITES[request.op] then
        prove(self, link, request.touched)
      end
      local lag = math.min(math.max(1.25, link.timeout / 15), link.timeout / 3)
      table.insert(link.answers, { sent = request.at, ripe = self.world.time + lag })
      return table.remove(link.waiting, i)
    end
  end
end

-- The client closes a connection that has its session, and that the server has not ended.
local function left(self, link)
  local now, oldest = self.world.time + ROUNDING, link.waiting[1]
  self.run:count("moves")
  if self.run.is_harmless then
    return complain(self, "leaves %s without a reason", link.server)
  elseif now >= link.heard + link.timeout * 2 / 3 then
    return
  elseif not oldest then
    return complain(self, "leaves %s, which has answered everything", link.server)
  end
  local is_served = false
  for server, at in pairs(self.served) do
    is_served = is_served or (server ~= link.server or self.has_one_address) and at >= oldest.at
  end
  if not is_served then
    complain(self, "leaves %s although no other server has answered a probe", link.server)
  end
  for _, request in ipairs(link.waiting) do
    if request.is_plain and now < oldest.at + link.timeout / 3 then
      complain(self, "leaves %s after %.3f s, with an unrepeatable write in flight", link.server, now - oldest.at)
    end
  end
end

local function closed(self, link)
  for i, other in ipairs(self.links) do
    if other == link then
      table.remove(self.links, i)
      return link.session and not link.is_probe and not link.is_over and left(self, link)
    end
  end
end

local function listen(self, stream)
  local link = { server = stream.peer.owner, waiting = {}, input = "", output = "" }
  local read, write, close = stream.read, stream.write, stream.close
  table.insert(self.links, link)
  function stream.read(...)
    self:check_lease() -- the client has handled the bytes before
    local data, message, code = read(...)
    link.is_over, link.heard = link.is_over or not data, self.world.time
    link.input = bytes.frames(link.input .. (data or ""), function(frame)
      received(self, link, frame)
    end)
    return data, message, code
  end
  function stream.write(_, data)
    link.output = bytes.frames(link.output .. data, function(frame)
      sent(self, link, frame)
      self:on_sent(link)
    end)
    local ok, message, code = write(stream, data)
    link.is_over = link.is_over or not ok
    return ok, message, code
  end
  function stream.close()
    closed(self, link)
    close(stream)
  end
end

--- The core of the client's session; nil until the program has set `client`.
function Wire:core()
  return self.client and self.client.connection.session.core
end

function Wire:check_lease()
  local info = self.client and self:core():info()
  local proven = info and self.leases[info.session] or 0
  if info and info.valid_until > proven + ROUNDING then
    complain(self, "has a lease until %.3f, but answers prove it only until %.3f", info.valid_until, proven)
  end
end

--- Listens to the connections of a process that has not run yet, and that has one client at a time.
function M.attach(run, process)
  local self = setmetatable({
    run = run, world = run.world, name = process.name,
    client = nil,
    on_sent = function() end, -- (wire, link): after each frame
    links = {}, -- those that the client has not closed
    served = {}, -- server -> when it last granted a session to a probe
    leases = {}, -- session -> until when answers prove that it lives
  }, Wire)
  local connect = process.scheduler.connect
  function process.scheduler.connect(...)
    local stream, message, code = connect(...)
    if stream then
      listen(self, stream)
    end
    return stream, message, code
  end
  return self
end

return M
