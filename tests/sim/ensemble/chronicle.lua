--- What an ensemble has decided, one transaction after the other: each is written down when the first
--- member has it happen. All else that any member takes in, shows or promises is held against that, after
--- every turn of every member.
---
--- A member that looks for a leader shows its tree to nobody, and has in it what may never be decided: it
--- counts from the news on that it serves, until its state changes.
local bytes = require("sim.bytes")

local Chronicle = {}
Chronicle.__index = Chronicle

local M = {}

local CLOSE_SESSION = -11
local EPOCH = 2 ^ 32

---@param history table  sim/core/history.lua: gets "logged" and "durable"
---@param on_expired fun(session: string)  one is ended by the leader
function M.new(history, on_expired)
  return setmetatable({
    history = history,
    on_expired = on_expired,
    on_decided = nil, -- (txn, payload): called for each entry as it is written down
    list = {}, -- zxids
    log = {}, -- payloads
    at = {}, -- zxid -> place in it
    last = 0, -- zxid
    payloads = {}, -- zxid -> bytes, of all that anybody ever logged
    before = {}, -- zxid -> the one before it in whatever log has it
    tails = {}, -- member -> the last that its disk was given
    trees = {}, -- "2.0", the name of a tree that a leader has sent -> the last zxid in it
    made = {}, -- zxid -> when, by the clock of the leader that made it
    digests = {}, -- zxid -> of the tree behind it
    leaders = {}, -- epoch -> the member that served in it as leader
    serving = {}, -- member -> true
    wrong = nil, -- the first thing that is
  }, Chronicle)
end

function Chronicle:complain(format, ...)
  self.wrong = self.wrong or format:format(...)
end

local function zx(zxid)
  return ("%d.%d"):format(math.floor(zxid / EPOCH), zxid % EPOCH)
end
M.zx = zx

-- Who gets a tree from a leader that has not written anything yet calls it by the epoch, "2.0".
local function last_in(self, zxid)
  return zxid % EPOCH == 0 and (self.trees[zxid] or 0) or zxid
end

-- A zxid has the same bytes in every log, decided or not, and the same one before it.
local function log(self, member, entry)
  local zxid, behind = entry.zxid, last_in(self, self.tails[member])
  if not self.payloads[zxid] then
    self.payloads[zxid], self.made[zxid], self.before[zxid] = entry.payload, member:now(), behind
  elseif self.payloads[zxid] ~= entry.payload then
    self:complain("%s logs other bytes as zxid %s than another has", member.name, zx(zxid))
  elseif self.before[zxid] ~= behind then
    self:complain("%s logs zxid %s behind %s, and another has it behind %s", member.name, zx(zxid),
      zx(behind), zx(self.before[zxid]))
  end
end

--- Its disk is given a job.
function Chronicle:job(member, job)
  if job.kind == "append" then
    log(self, member, job.what)
  end
  if job.kind ~= "epochs" and job.kind ~= "reload" and job.kind ~= "lists" then
    self.tails[member] = job.what.zxid
  end
end

--- It starts with what its disk holds.
function Chronicle:started(member)
  self.tails[member] = math.max(0, member.disk:held().zxid)
end

local function write_down(self, zxid)
  local payload = self.payloads[zxid]
  self.list[#self.list + 1], self.log[#self.log + 1] = zxid, payload
  self.at[zxid], self.last = #self.list, zxid
  local txn = self.history:note("logged", bytes.txn(payload))
  txn.at = self.made[zxid]
  self.history:note("durable", { zxid = zxid })
  if self.on_decided then
    self.on_decided(txn, payload)
  end
  if txn.type == CLOSE_SESSION and txn.xid == 0 then
    self.on_expired(txn.session)
  end
end

-- All up to `zxid` has happened somewhere.
local function happen(self, member, zxid)
  local behind = {}
  while zxid and zxid > self.last do
    behind[#behind + 1] = zxid
    zxid = self.before[zxid]
  end
  if zxid ~= self.last then
    return self:complain("%s shows zxid %s, which comes behind %s, and %s is decided", member.name,
      zx(behind[1]), zx(zxid or -1), zx(self.last))
  end
  for i = #behind, 1, -1 do
    write_down(self, behind[i])
  end
end

-- A member acts as if this transaction were decided.
local function claim(self, member, zxid)
  if zxid > self.last then
    happen(self, member, zxid)
  elseif zxid ~= 0 and not self.at[zxid] then
    self:complain("%s shows zxid %s, which was never decided", member.name, zx(zxid))
  end
end

--- A member acts as if all on its disk up to `limit` were decided.
function Chronicle:claims_history(member, limit)
  local zxid = last_in(self, member.disk:held().zxid)
  while zxid > limit do
    zxid = self.before[zxid]
  end
  claim(self, member, zxid)
end

--- Looks at what a member shows now.
function Chronicle:look(member)
  if not self.serving[member] or member.member:busy() then
    return
  end
  local zxid, digest = member.core:digest()
  zxid = last_in(self, zxid)
  claim(self, member, zxid)
  if not self.digests[zxid] then
    self.digests[zxid] = digest
  elseif self.digests[zxid] ~= digest then
    self:complain("%s has another tree than others at zxid %s", member.name, zx(zxid))
  end
end

-- What it begins with, as leader: all that was ever decided, and nothing else in its place.
local function lead(self, member, epoch)
  local before = self.leaders[epoch]
  if before then
    self:complain("%s and %s both lead in epoch %d", before, member.name, epoch)
  end
  self.leaders[epoch] = member.name
  local zxid = last_in(self, (member.core:digest()))
  -- A leader may open its epoch late, by acknowledgements from before its successor's. It then has a decided prefix.
  local is_superseded = math.floor(self.last / EPOCH) > epoch and self.at[zxid] and math.floor(zxid / EPOCH) == epoch
  if zxid < self.last and not is_superseded then
    self:complain("%s leads epoch %d with zxid %s, and %s is decided", member.name, epoch, zx(zxid),
      zx(self.last))
  end
end

-- Its log is that of the chronicle, as far as both go. What lies below its newest tree no start reads: a crash may
-- have left that from before it had the leader's.
local function compare_logs(self, member)
  local trees = member.disk.trees
  local from = trees[1] and trees[#trees].zxid or 0
  for _, entry in ipairs(member.disk.log) do
    if entry.zxid > from and entry.zxid <= self.last and not self.at[entry.zxid] then
      return self:complain("%s serves with zxid %s in its log, which was never decided", member.name,
        zx(entry.zxid))
    end
  end
end

--- News of a member.
function Chronicle:event(member, kind, state, number, detail)
  if kind == "sync" and state == "leading" and detail == "SNAP" and number % EPOCH == 0 then
    self.trees[number] = last_in(self, (member.core:digest()))
  elseif kind == "state" then
    self.serving[member] = nil
  elseif kind == "serves" then
    self.serving[member] = true
    if state == "leading" then
      lead(self, member, number)
    end
    self:look(member)
    compare_logs(self, member)
  end
end

--- It is gone, with all that was not on disk.
function Chronicle:crashed(member)
  self.serving[member] = nil
end

return M
