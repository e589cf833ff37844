--- Member lists with groups and weights, and which sets of their servers are quorums. This does not use the C code.
local members = require("zklua.sim.member")

local M = {}

local CHANCE = "groups"
local WEIGHTS = { 0, 1, 1, 1, 2, 3 }

--- A member list. With `grouped`, its voters are in one to three groups and have random weights.
function M.draw(world, voters, observers, grouped)
  local lines = members.lines(voters, observers)
  local groups, positive = world:pick(CHANCE, 1, 3), world:pick(CHANCE, 1, voters)
  for id = 1, grouped and voters or 0 do
    lines[id].group = id <= groups and id or world:pick(CHANCE, 1, groups)
    lines[id].weight = WEIGHTS[world:pick(CHANCE, id == positive and 2 or 1, #WEIGHTS)]
  end
  return lines
end

--- Whether the servers that are not in `absent` (id -> true) have more than half of the weight in more than half of
--- the groups. Groups without weight do not count.
function M.remains(lines, absent)
  local total, present = {}, {}
  for _, line in ipairs(lines) do
    local group, weight = line.group or 0, line.observer and 0 or line.weight or 1
    if weight > 0 then
      total[group] = (total[group] or 0) + weight
      present[group] = (present[group] or 0) + (absent[line.id] and 0 or weight)
    end
  end
  local balance = 0
  for group, weight in pairs(total) do
    balance = balance + (2 * present[group] > weight and 1 or -1)
  end
  return balance > 0
end

return M
