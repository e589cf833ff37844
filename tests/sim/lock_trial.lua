-- Locks while things go wrong: workers add to a counter that only the lock protects.
--
-- The judgement is the server's: a write behind the lock is accepted only with the lock's node
-- there, so in the order of their zxids the tokens never go back, and no addition is lost that was
-- acknowledged. Who says by his own clock that he holds it does so, unless sessions are ended on
-- purpose or the operator has deleted that very node. Afterwards nobody waits, and no node is left.
--
-- In half of the seeds an operator deletes nodes. In a third of them the nodes are called like those of
-- somebody's own program. Those names come again when the lock's node is created again, and ZooKeeper checks and
-- deletes by name. So a write or a release is excused there if the operator deleted its node during that very call.
local histories = require("sim.history")
local holders = require("sim.holders")
local trials = require("sim.trials")

local PATH = "/jobs/lock"

-- Adds one, twice, each time to what it has read; false when the lock is lost in between.
local function add(trial, c, name, held)
  local world = trial.world
  for _ = 1, 2 do
    local data, stat = c:get("/last")
    if not data or not held:sleep(world:random(name) * 0.2) then
      return false
    end
    if held:valid() then
      trial.beliefs[#trial.beliefs + 1] =
        { token = held.token, name = name, zxid = histories.durable(trial.server) }
    end
    -- Unknown until answered: this process may be killed, and the lock be lost meanwhile.
    trial.unknown = trial.unknown + 1
    local sum = tostring(tonumber(data) + 1)
    trial.began[held.token .. " writes " .. sum] = histories.durable(trial.server)
    local written = held:set("/last", sum)
    if written then
      trial.unknown = trial.unknown - 1
      trial.accepted[#trial.accepted + 1] =
        { zxid = written.mzxid, token = held.token, before = stat.mzxid }
    else
      return false
    end
  end
  return true
end

local function enter(trial, c, name, patience)
  local lock = c:lock(PATH, { dialect = trial.dialect })
  return holders.with(trial, name, PATH, lock, { wait = patience }, function(held)
    local added = add(trial, c, name, held)
    trial.began[held.token .. " leaves"] = histories.durable(trial.server)
    return added
  end)
end

-- Who was sure to hold the lock when its node had gone from the server's disk. An excused release that hits
-- the node counts as the operator's deletion: the holder's clock cannot know of either.
local function check_beliefs(trial)
  if trial.counts.expire then
    return true
  end
  local ends = {} -- token -> zxid
  for _, change in ipairs(histories.of(trial.server).changes) do
    if change.type == "deleted" and change.before.owner and not trials.by_operator(trial, change)
      and not trial:may_delete(change) then
      ends[change.before.czxid] = change.zxid
    end
  end
  for _, belief in ipairs(trial.beliefs) do
    local gone = ends[belief.token]
    if gone and gone <= belief.zxid then
      return nil, ("%s believed at zxid %d to hold %d, which had ended at %d"):format(belief.name,
        belief.zxid, belief.token, gone)
    end
  end
  return true
end

-- Whether `change`, a call of a session that has no node, is excused. `what` ends its key in `trial.began`; a waiter
-- that gives up has none.
local function is_race(trial, change, what)
  local last -- what happened last to a node of that session
  for _, one in ipairs(histories.of(trial.server, change.zxid - 1).changes) do
    local node = one.node or one.before
    last = node.owner == change.session and node.path:find(PATH, 1, true) and one or last
  end
  return trial.dialect and last and trials.by_operator(trial, last)
    and last.zxid > (trial.began[last.before.czxid .. what] or 0)
end

-- The first write by a session whose node is not the first, and whether it is excused.
local function unfenced_write(trial)
  local nodes = {}
  for _, change in ipairs(histories.of(trial.server).changes) do
    nodes[change.path] = change.node
    if change.path == "/last" and change.type == "changed" then
      local first = histories.children(nodes, PATH)[1]
      if not first or first.owner ~= change.session then
        return change, first and is_race(trial, change, " writes " .. change.node.data)
      end
    end
  end
end

local function judge(trial)
  local counter, left = trial:look(function(c)
    local names, _, code = c:children(PATH)
    return tonumber((assert(c:get("/last")))), names and #names or code
  end)
  if left ~= 0 and left ~= "NONODE" then
    return nil, ("%s nodes are left in the lock, and nobody wants it"):format(left)
  end
  local unfenced, is_excused = unfenced_write(trial)
  if is_excused then
    return check_beliefs(trial) -- the counter is not protected any more
  elseif unfenced then
    return nil, ("%s wrote at zxid %d without the lock"):format(trial.sessions[unfenced.session], unfenced.zxid)
  end
  local sum = #trial.accepted
  if counter < sum or counter > sum + trial.unknown then
    return nil, ("%d additions were acknowledged, %d may have happened, and the counter is %d")
      :format(sum, trial.unknown, counter)
  end
  table.sort(trial.accepted, function(a, b)
    return a.zxid < b.zxid
  end)
  for i = 2, sum do
    local before, write = trial.accepted[i - 1], trial.accepted[i]
    if write.token < before.token then
      return nil, ("token %d wrote after token %d"):format(write.token, before.token)
    elseif write.before < before.zxid then
      return nil, ("a write at zxid %d knew nothing of the one at %d"):format(write.zxid,
        before.zxid)
    end
  end
  return check_beliefs(trial)
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = holders.new(seed, lines)
  trial.accepted, trial.unknown, trial.beliefs = {}, 0, {}
  trial.dialect = trial.world:random("dialect") < 1 / 3 and { prefix = "sub" } or nil
  trial.began = {} -- a holder's call -> the zxid on the server's disk when it began
  trial.may_delete = function(_, change) return is_race(trial, change, " leaves") end
  holders.start(trial, "lock", 8, enter)
  return trial:run(judge)
end
