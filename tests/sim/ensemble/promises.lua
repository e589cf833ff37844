--- Reads what a member says to others on the quorum port, and holds it against its disk: no frame
--- promises more than the disk would give back if the power went now.
local bytes = require("sim.bytes")

local M = {}

local ACK, COMMIT, INFORM, SNAP, LEADER_INFO, ACK_EPOCH = 3, 4, 8, 15, 17, 18
local END_OF_TREE = "BenWasHere"
local EPOCH = 2 ^ 32

-- type, zxid, data and a list of ids; the packet at `at` and where the next begins, or nil.
local function packet(buffer, at)
  if #buffer < at + 15 then
    return nil
  end
  local size = math.max(0, bytes.int(buffer, at + 12))
  local behind = at + 16 + size
  if #buffer < behind + 3 then
    return nil
  end
  local count = math.max(0, bytes.int(buffer, behind))
  behind = behind + 4
  for _ = 1, count * 2 do -- a scheme and an id
    if #buffer < behind + 3 then
      return nil
    end
    behind = behind + 4 + math.max(0, bytes.int(buffer, behind))
  end
  if #buffer < behind - 1 then
    return nil
  end
  return { type = bytes.int(buffer, at), zxid = bytes.long(buffer, at + 4) }, behind
end

local RULES = {
  [ACK] = function(held, zxid)
    if zxid % EPOCH == 0 then
      return held.current_epoch >= zxid / EPOCH
    end
    return held.zxid >= zxid
  end,
  [ACK_EPOCH] = function(held, zxid)
    return held.zxid >= zxid
  end,
  [LEADER_INFO] = function(held, zxid)
    return held.accepted_epoch >= zxid / EPOCH
  end,
  [COMMIT] = function(held, zxid, is_held_by_others)
    return held.zxid >= zxid or is_held_by_others ~= nil and is_held_by_others(zxid)
  end,
}
RULES[INFORM] = RULES[COMMIT]

-- Whoever acknowledges NEWLEADER has all that came before it.
local function is_writing(member)
  for _, job in ipairs(member.jobs) do
    if job.kind == "append" then
      return true
    end
  end
  return false
end

-- As the disk has it: what a start would make of it is another matter.
local function held_by(disk)
  local held = disk:held()
  return {
    accepted_epoch = disk.accepted_epoch, current_epoch = disk.current_epoch, zxid = held.zxid,
  }
end

--- The `members` that have not acknowledged `zxid` (id -> true), and their number. Each member's tap has checked its
--- acknowledgements against its disk.
function M.without_ack(members, zxid)
  local ids, count = {}, 0
  for _, member in ipairs(members) do
    local acked = member.acked and member.acked[math.floor(zxid / EPOCH)]
    if not acked or acked < zxid then
      ids[member.id], count = true, count + 1
    end
  end
  return ids, count
end

--- A listener for one channel of `member`, whose complaints go to `complain(format, ...)`. It calls
--- `member:on_ack(zxid)`, if there is one, for each ACK. A commit may be ahead of the member's own disk
--- if `is_held_by_others(zxid)`.
function M.tap(member, complain, is_held_by_others)
  local buffer, tree, follows = "", false, false
  local tap = {}

  function tap.feed() end

  function tap:output(output)
    buffer = buffer .. output
    local at = 1
    while true do
      if tree then
        local _, last = buffer:find(END_OF_TREE, at, true)
        if not last then
          at = math.max(at, #buffer - #END_OF_TREE + 1)
          break
        end
        at, tree = last + 1, false
      end
      local one, behind = packet(buffer, at)
      if not one then
        break
      end
      local rule = RULES[one.type]
      if rule and one.zxid >= 0 and not rule(held_by(member.disk), one.zxid, is_held_by_others) then
        complain("%s says %d of zxid %.0f, and its disk does not hold that", member.name, one.type,
          one.zxid)
      end
      if one.type == ACK and not follows and is_writing(member) then
        complain("%s says that it follows, and is still writing", member.name)
      end
      if one.type == ACK then
        local epoch = math.floor(one.zxid / EPOCH)
        member.acked = member.acked or {}
        member.acked[epoch] = math.max(member.acked[epoch] or 0, one.zxid)
      end
      if one.type == ACK and member.on_ack then
        member:on_ack(one.zxid)
      end
      follows = follows or one.type == ACK
      at, tree = behind, one.type == SNAP
    end
    buffer = buffer:sub(at)
    return self
  end

  return tap
end

return M
