--- Member lists as tables, id -> { votes, port, group, weight }: their text, and random changes of them.
local members = require("zklua.sim.member")

local M = {}

local CHANCE = "changes"
local PORT, VOTERS_MAX, GROUPS_MAX, WEIGHT_MAX = 2888, 5, 3, 3

--- The number of servers that may become members.
M.POOL = 6

function M.member(votes, port)
  return { votes = votes, port = port or PORT }
end

--- The ids of a list in order: all, or those whose `votes` is as given.
function M.ids(list, votes)
  local ids = {}
  for id = 1, M.POOL do
    if list[id] and (votes == nil or list[id].votes == votes) then
      ids[#ids + 1] = id
    end
  end
  return ids
end

--- Whether the list has hierarchical quorums. Then each voter has a group and a weight.
function M.is_grouped(list)
  local voter = list[M.ids(list, true)[1]]
  return voter ~= nil and voter.group ~= nil
end

--- Whether the voters for which `test(id)` holds are a quorum. A list without groups is one group of equal weights.
function M.is_quorum(list, test)
  local totals, present, groups, won = {}, {}, 0, 0
  for _, id in ipairs(M.ids(list, true)) do
    local group, weight = list[id].group or 1, list[id].weight or 1
    totals[group] = (totals[group] or 0) + weight
    present[group] = (present[group] or 0) + (test(id) and weight or 0)
  end
  for group, total in pairs(totals) do
    groups, won = groups + (total > 0 and 1 or 0), won + (2 * present[group] > total and 1 or 0)
  end
  return 2 * won > groups
end

--- The list as the option `ensemble` of a simulated member.
function M.lines(list)
  local lines = {}
  for i, id in ipairs(M.ids(list)) do
    lines[i] = members.line(id, not list[id].votes, list[id].port)
  end
  return lines
end

local function add_groups(texts, list)
  local voters = M.ids(list, true)
  for group = 1, GROUPS_MAX do
    local ids = {}
    for _, id in ipairs(voters) do
      ids[#ids + 1] = list[id].group == group and id or nil
    end
    texts[#texts + 1] = ids[1] and ("group.%d=%s"):format(group, table.concat(ids, ":"))
  end
  for _, id in ipairs(voters) do
    texts[#texts + 1] = ("weight.%d=%d"):format(id, list[id].weight)
  end
end

local function text_of(list, separator)
  local texts = {}
  for i, line in ipairs(M.lines(list)) do
    texts[i] = ("server.%d=%s:%d:%d:%s;0.0.0.0:%d"):format(line.id, line.host, line.quorum_port, line.election_port,
      line.observer and "observer" or "participant", line.client_port)
  end
  if M.is_grouped(list) then
    add_groups(texts, list)
  end
  return table.concat(texts, separator)
end

--- As /zookeeper/config has it after the transaction `zxid`.
function M.text(list, zxid)
  return ("%s\nversion=%x%08x"):format(text_of(list, "\n"), math.floor(zxid / 2 ^ 32), zxid % 2 ^ 32)
end

function M.parse(text)
  local list = {}
  for id, port, role in text:gmatch("server%.(%d+)=[^:]+:(%d+):%d+:(%a+)") do
    list[tonumber(id)] = M.member(role == "participant", tonumber(port))
  end
  for group, ids in text:gmatch("group%.(%d+)=([%d:]+)") do
    for id in ids:gmatch("%d+") do
      list[tonumber(id)].group = tonumber(group)
    end
  end
  for id, weight in text:gmatch("weight%.(%d+)=(%d+)") do
    list[tonumber(id)].weight = tonumber(weight)
  end
  return list
end

--- The list that results from a change, { joining, leaving } or { members }.
function M.apply(list, change)
  local result = {}
  for id = 1, M.POOL do
    result[id] = not change.members and list[id] or nil
  end
  for _, id in ipairs(change.leaving or {}) do
    result[id] = nil
  end
  for id, member in pairs(change.members or change.joining or {}) do -- a server that leaves and joins stays
    result[id] = member
  end
  return result
end

--- The arguments joining, leaving and members of its request.
function M.arguments(change)
  return change.joining and text_of(change.joining, ","), change.leaving and table.concat(change.leaving, ","),
    change.members and text_of(change.members, ",")
end

local function candidates(world, list, leader)
  local function any(ids)
    return ids[1] and ids[world:pick(CHANCE, 1, #ids)]
  end
  local function join(id, votes, port)
    return id and { [id] = M.member(votes, port or list[id] and list[id].port) }
  end
  local spare, disjoint, random = {}, {}, {}
  for id = 1, M.POOL do
    if not list[id] then
      spare[#spare + 1], disjoint[id] = id, M.member(true)
    end
    random[id] = world:random(CHANCE) < 0.55 and M.member(world:random(CHANCE) < 0.85) or nil
  end
  local voter, anyone, joiner = any(M.ids(list, true)), any(M.ids(list)), any(spare)
  return {
    { kind = "add a voter", joining = join(joiner, true) },
    { kind = "add an observer", joining = join(joiner, false) },
    { kind = "remove a member", leaving = { anyone } },
    { kind = "remove the leader", leaving = { leader } },
    { kind = "replace a voter", joining = join(joiner, true), leaving = joiner and { voter } },
    { kind = "replace the leader", joining = join(joiner, true), leaving = joiner and { leader } },
    { kind = "demote a voter", joining = join(voter, false) },
    { kind = "promote an observer", joining = join(any(M.ids(list, false)), true) },
    { kind = "change ports", joining = join(anyone, list[anyone].votes, 2 * PORT + 1 - list[anyone].port) },
    { kind = "disjoint list", members = disjoint },
    { kind = "random list", members = random },
  }
end

-- A copy of the list, with random groups and weights or with none. At least one voter has a weight.
local function regroup(world, list, grouped)
  local result, groups, voters = {}, world:pick(CHANCE, 1, GROUPS_MAX), M.ids(list, true)
  for _, id in ipairs(M.ids(list)) do
    result[id] = M.member(list[id].votes, list[id].port)
  end
  local weighty = world:pick(CHANCE, 1, #voters)
  for i, id in ipairs(grouped and voters or {}) do
    result[id].group = world:pick(CHANCE, 1, groups)
    result[id].weight = world:pick(CHANCE, i == weighty and 1 or 0, WEIGHT_MAX)
  end
  return result
end

--- A random change of `list`, with its `kind`.
function M.choose(world, list, leader)
  while true do
    local all = candidates(world, list, leader)
    local change = all[world:pick(CHANCE, 1, #all)]
    local result = M.apply(list, change)
    local voters = #M.ids(result, true)
    if (change.joining or change.leaving or change.members) and voters >= 1 and voters <= VOTERS_MAX then
      local grouped = world:random(CHANCE) < (M.is_grouped(list) and 0.6 or 0.15)
      if grouped or M.is_grouped(list) or world:random(CHANCE) < 0.25 then -- groups need a complete list
        return { kind = change.kind .. (grouped and ", with groups" or ""), members = regroup(world, result, grouped) }
      end
      return change
    end
  end
end

return M
