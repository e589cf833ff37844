--- Parses what the server of c/uv/traced.lua sends to clients and members, and records in `self.promised` what it has
--- thereby declared durable. `self` is a tests.Traced.
local demand = require("c.uv.durability_rules").demand
local leaders = require("support.leader")

local COUNTER = 0xffffffff
local PACKETS = { [leaders.IDENTITY] = "IDENTITY" }
for name, number in pairs(leaders.types) do
  PACKETS[number] = name
end

local function promise(self, what, value)
  if value > self.promised[what] and (what ~= "zxid" or value & COUNTER > 0) then
    demand(not self.has_failed, "%s 0x%x is acknowledged after the disk has failed", what, value)
    self.promised[what] = value
  end
end

--- Each reader handles the message at the start of `bytes`, and returns the position after it; nil if it is incomplete.
local function framed(read)
  return function(self, bytes, stream)
    if #bytes >= 4 and #bytes >= 4 + (">i4"):unpack(bytes) then
      local body, after = (">s4"):unpack(bytes)
      read(self, body, stream)
      return after
    end
  end
end

local read_reply = framed(function(self, body, stream)
  if stream.count == 0 then
    self.promised.texts[body:sub(9, 16)] = "version%-2/" -- the session id
    self.promised.texts[""] = "zklua%.secret$" -- from which its password is derived
  elseif (">i4"):unpack(body) == -1 then
    self.promised.texts[(">s4"):unpack(body, 25)] = "version%-2/" -- the path of a watch event
  else
    promise(self, "zxid", (">i8"):unpack(body, 5))
  end
end)

local read_notification = framed(function(self, body)
  local _, leader, zxid, _, epoch = (">i4i8i8i8i8"):unpack(body)
  if leader == self.ID then
    promise(self, "zxid", zxid)
    promise(self, "current", epoch)
  end
end)

local function read_vote(self, bytes, stream)
  if stream.count > 0 then
    return read_notification(self, bytes)
  end
  return select(4, (">i8i8s4"):unpack(bytes))
end

local function read_packet(self, bytes, stream)
  if stream.last == "SNAP" then
    local after = bytes:match("BenWasHere()")
    stream.last = not after and "SNAP" or nil
    return after
  elseif #bytes < 20 or #bytes < 20 + (">i4"):unpack(bytes, 13) then
    return nil
  end
  local kind, zxid, size = (">i4i8i4"):unpack(bytes)
  local name = PACKETS[kind]
  if name == "FOLLOWERINFO" or name == "LEADERINFO" then
    promise(self, "accepted", zxid >> 32)
  elseif name == "ACKEPOCH" then
    promise(self, "accepted", self.leader.epoch)
    promise(self, "current", (">i4"):unpack(bytes, 17))
    promise(self, "zxid", zxid)
  elseif name == "ACK" or name == "NEWLEADER" or name == "COMMIT" then
    promise(self, "current", name == "COMMIT" and 0 or zxid >> 32)
    promise(self, "zxid", zxid)
    for text, from in pairs(self.lists) do
      self.promised.texts[text] = zxid >= from and "zklua%.members$" or self.promised.texts[text]
    end
  elseif name == "IDENTITY" and (">i4"):unpack(bytes, 21) > 0 then
    self.promised.texts[("%016x"):format((">i8"):unpack(bytes, 25))] = "zklua%.ensemble$"
  end
  stream.last = name
  return 21 + math.max(size, 0)
end

local function reader_for(ports, port)
  return ({ [ports.client] = read_reply, [ports.quorum] = read_packet, [ports.peer_quorum] = read_packet,
    [ports.peer_election] = read_vote })[tonumber(port)]
end

local function read_sent(self, call)
  local own, peer = call.path:match("(%d+)>(%d+)")
  local read = reader_for(self.PORTS, own) or reader_for(self.PORTS, peer)
  local stream = self.streams[call.path] or { bytes = "", count = 0 }
  if stream.is_text then
    return
  end
  self.streams[call.path], stream.bytes = stream, stream.bytes .. call.bytes
  for after in function() return read(self, stream.bytes, stream) end do
    stream.bytes, stream.count = stream.bytes:sub(after), stream.count + 1
  end
end

return { read_sent = read_sent }
