--- What a member of an ensemble asks of its disk beside writes, for crash.lua: other epochs, a log
--- that is cut, a tree that takes the place of all, all of it read again.
---
--- While one of these is on its way, more than one state is right behind a crash: `history` has
--- all of the old one that may come back, and `renewed` the new one.
local files = require("c.store.files")

local member = {}

local EPOCH = 4294967296
local ENOENT = -2

local function epoch_of(zxid)
  return math.floor(zxid / EPOCH)
end

---@class tests.MemberHistory
---@field accepted number   the epoch that somebody was told of
---@field current number
---@field asked number      the highest that was handed over
---@field renewed table|nil { zxid =, chain = }
---@field left table<number, string>  trees of leaders that came too late, by zxid: beside a newer one
function member.new()
  return { accepted = 0, current = 0, asked = 0, left = {} }
end

function member.copy(mine)
  local left = {}
  for zxid, chain in pairs(mine.left) do
    left[zxid] = chain
  end
  return {
    accepted = mine.accepted,
    current = mine.current,
    asked = mine.asked,
    renewed = mine.renewed,
    left = left,
  }
end

-- From here on nothing but this is true.
local function replace(history, zxid, chain)
  history.chains = { [zxid] = chain }
  history.acknowledged, history.written = zxid, zxid
end

--- Whether what came back is the tree of a leader.
function member.takes(history, recovered)
  local renewed = history.member.renewed
  if not renewed or renewed.zxid ~= recovered.zxid or renewed.chain ~= recovered.chain then
    return false
  end
  replace(history, renewed.zxid, renewed.chain)
  return true
end

--- Behind a start; false: the disk is full; and what is wrong with the epochs, or nil.
function member.started(history, opened)
  local mine, epoch = history.member, epoch_of(history.acknowledged)
  for zxid in pairs(history.chains) do
    if zxid > history.acknowledged then
      history.chains[zxid] = nil
    end
  end
  if mine.renewed then
    mine.left[mine.renewed.zxid] = mine.renewed.chain
    mine.renewed = nil
  end
  local held, report = opened:held()
  if not held then
    return false, report.damaged and "epochs refused: " .. report.text or nil
  elseif held.accepted < mine.accepted or held.current < mine.current then
    return false, ("epochs lost: %d and %d, not %d and %d"):format(held.accepted, held.current,
      mine.accepted, mine.current)
  elseif held.current < epoch or held.accepted < held.current
    or held.accepted > math.max(mine.asked, epoch) then
    return false, ("epochs %d and %d, asked for %d, in epoch %d"):format(held.accepted, held.current,
      mine.asked, epoch)
  end
  mine.accepted, mine.current, mine.asked = held.accepted, held.current, held.accepted
  return true
end

local function write_epochs(opened, history, accepted, current)
  local mine = history.member
  mine.asked = accepted
  if opened:epochs(accepted, current) ~= 0 then
    return false
  end
  mine.accepted, mine.current = accepted, current
  return true
end

-- A leader is heard, and its first transaction comes next.
local function next_epoch(opened, history)
  local mine = history.member
  local epoch = math.max(mine.accepted, epoch_of(history.written)) + 1
  if not write_epochs(opened, history, epoch, mine.current) then
    return false
  end
  local base = mine.accepted * EPOCH
  history.chains[base] = history.chains[history.written]
  history.written = base
  return true
end

-- Transactions that are there, oldest first; the beginning of an epoch is none.
local function logged(history)
  local list = {}
  for zxid in pairs(history.chains) do
    if zxid <= history.acknowledged and (zxid == 0 or zxid % EPOCH > 0) then
      list[#list + 1] = zxid
    end
  end
  table.sort(list)
  return list
end

local function wrong_content(what, zxid, recovered, chain)
  if recovered.zxid == zxid and recovered.chain == chain then
    return nil
  end
  return ("%s to zxid %x gave zxid %x or other content"):format(what, zxid, recovered.zxid)
end

local function truncate(opened, history, random)
  local list = logged(history)
  local back = random.pick({ 1, 1, 3, 20 })
  local zxid = list[math.max(1, #list - random.below(back))]
  if not zxid then
    return true
  end
  local before = history.acknowledged
  history.acknowledged = zxid -- what is behind it may be there or not
  local status, _, recovered = opened:truncate(zxid)
  if status == ENOENT then -- what it takes was purged
    history.acknowledged = before
    return true
  elseif status ~= 0 then
    return false
  end
  for other in pairs(history.chains) do
    if other > zxid then
      history.chains[other] = nil
    end
  end
  history.written = zxid
  -- In an ensemble all who have a zxid have the same up to there. Here they differ, and either is right.
  if recovered.chain == history.member.left[zxid] then
    history.chains[zxid] = recovered.chain
  end
  return true, wrong_content("a cut", zxid, recovered, history.chains[zxid])
end

local function reload(opened, history)
  local status, _, recovered = opened:reload()
  if status ~= 0 then
    return false
  end
  local zxid = history.acknowledged
  return true, wrong_content("reading again", zxid, recovered, history.chains[zxid])
end

-- The tree of a leader that is ahead, or behind, or has gone another way.
local function renew(opened, history, random)
  local last, mine = history.acknowledged, history.member
  local zxid = random.pick({
    last + random.below(30),
    math.max(epoch_of(last) * EPOCH, last - random.below(10)),
    (mine.accepted + random.below(2)) * EPOCH + random.below(3),
    math.max(0, last - random.below(2) * EPOCH),
  })
  local chain = ("0x%x%07x"):format(1 + random.below(1000000), random.below(100000000))
  mine.renewed = { zxid = zxid, chain = chain }
  -- Of the old one there is all that the new one may have, too.
  local kept = 0
  for _, other in ipairs(logged(history)) do
    kept = other <= zxid and other or kept
  end
  history.acknowledged = kept
  local status = opened:renew(zxid, files.snapshot({
    nodes = { { "/chain", data = files.i64(chain) }, { "/more", data = ("m"):rep(random.below(2000)) } },
    zxid = random.below(2) == 0 and zxid or nil,
    digest = "0x1",
  }), 1 + random.below(4000))
  if status ~= 0 then
    return false
  end
  replace(history, zxid, chain)
  mine.renewed = nil
  return true
end

--- One thing that a member wants. false: the disk has failed; then what is wrong, if anything is.
function member.ask(opened, history, random)
  local kind = random.below(5)
  if kind == 0 then
    return next_epoch(opened, history)
  elseif kind == 1 then
    local mine = history.member
    return write_epochs(opened, history, mine.accepted, mine.accepted)
  elseif kind == 2 then
    return truncate(opened, history, random)
  elseif kind == 3 then
    return reload(opened, history)
  end
  return renew(opened, history, random)
end

return member
