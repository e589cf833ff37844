--- The client that measures progress. It sends raw frames, so that the client library's own timeouts are not measured,
--- and it knows which members serve.
local frames = require("support.frames")
local schedulers = require("zklua.scheduler.sim")
local members = require("zklua.sim.member")

local Writer = {}
Writer.__index = Writer

local M = {}

local NAME = "writer"
local SET_DATA = 5
local RETRY = 0.05 -- seconds between two attempts to connect
local IDLE_MAX = 0.6 -- seconds between two writes: long enough for the leader to fall silent
local HANDSHAKE = frames.frame(frames.i32(0) .. frames.i64(0) .. frames.i32(30000) .. frames.i64(0)
  .. frames.string(("\0"):rep(16)) .. "\0")
local SET_ROOT = frames.i32(SET_DATA) .. frames.string("/") .. frames.string("") .. frames.i32(-1)

--- Seconds after which the writer gives up on a reply, and connects again.
M.TIMEOUT = 3

-- A member without a fault that serves in the newest epoch, or nil.
local function choose_member(self)
  local run, best, epoch = self.run, {}, 0
  for _, member in ipairs(run.server.members) do
    local status = run.chronicle.serving[member] and member:status()
    if status and status.epoch > epoch then
      best, epoch = {}, status.epoch
    end
    best[#best + 1] = status and status.epoch == epoch and not run.impaired[member.id] and member or nil
  end
  return best[1] and best[run.world:pick(NAME, 1, #best)]
end

local function disconnect(self)
  if self.stream then
    self.stream:close()
  end
  self.stream, self.member = nil, nil
end

-- The body of the reply, or nil.
local function exchange(self, request)
  local stream, input = self.stream, ""
  local timer = self.run.world:at(self.run.world.time + M.TIMEOUT, stream.close, stream)
  local bytes = stream:write(request) and stream:read()
  while bytes do
    input = input .. bytes
    bytes = not frames.split(input)[1] and stream:read()
  end
  self.run.world:cancel(timer)
  return frames.split(input)[1]
end

local function connect(self)
  local member = choose_member(self)
  self.member = member
  self.stream = member and self.scheduler.connect({ host = members.address(member.id), port = 2181 },
    self.run.world.time + M.TIMEOUT)
  return self.stream and exchange(self, HANDSHAKE)
end

local function write(self)
  if self.member and self.run.impaired[self.member.id] then
    disconnect(self)
  end
  if not self.stream and not connect(self) then
    return false
  end
  local sent = self.run.world.time
  self.xid = self.xid + 1
  local reply = exchange(self, frames.frame(frames.i32(self.xid) .. SET_ROOT))
  if reply and frames.read_i32(reply, 13) == 0 then
    self.latencies[#self.latencies + 1] = self.run.world.time - sent
    return true
  end
end

local function keep_writing(self)
  local world = self.run.world
  while true do
    self.waits_since = world.time
    while not write(self) do
      disconnect(self)
      self.scheduler.sleep(RETRY)
    end
    self.longest = math.max(self.longest, world.time - self.waits_since)
    self.waits_since = nil
    self.wake:wait(world.time + IDLE_MAX * world:random(NAME))
  end
end

--- Starts to write, one request at a time.
function M.start(run)
  local self = setmetatable({ run = run, xid = 0, longest = 0, latencies = {} }, Writer)
  self.scheduler = schedulers.new({
    world = run.world,
    name = NAME,
    on_error = function(_, trace)
      error(trace, 0)
    end,
  })
  self.wake = self.scheduler.event()
  self.scheduler.daemon(keep_writing, self)
  return self
end

--- Forgets the measurements so far, and leaves a member that has a fault. In half of the cases it writes at once.
function Writer:begin()
  local world = self.run.world
  self.longest, self.latencies = 0, {}
  self.waits_since = self.waits_since and world.time
  if self.stream and self.run.impaired[self.member.id] then
    self.stream:close()
  end
  if world:random(NAME) < 0.5 then
    self.wake:set()
  end
end

--- The longest time from the first attempt of a write to its acknowledgement, including the write in flight.
function Writer:gap()
  return math.max(self.longest, self.waits_since and self.run.world.time - self.waits_since or 0)
end

--- The median time from a request to its reply; nil if there are too few.
function Writer:median()
  table.sort(self.latencies)
  return self.latencies[5] and self.latencies[math.ceil(#self.latencies / 2)]
end

return M
