--- The invariants of the queue trial, checked against the server's log. queue_trial.lua describes them.
local bytes = require("sim.bytes")
local histories = require("sim.history")
local trials = require("sim.trials")

local PATH = "/jobs/queue"

local function count(counts, key)
  counts[key] = (counts[key] or 0) + 1
end

-- The items in the server's log, in order: { data, path, by = the process that deleted it, disturbed = the operator
-- deleted it or a claim on it }; and the names that they had.
local function read_items(trial, history)
  local items, named, claimed = {}, {}, {} -- name -> the last item of that name; name -> the item of that claim
  for _, change in ipairs(history.changes) do
    local name, claim = change.path:match("^/jobs/queue/(.+)"), change.path:match("^/jobs/queue%-claims/(.+)")
    if name and change.type == "created" then
      named[name] = { data = change.node.data, path = change.path }
      items[#items + 1] = named[name]
    elseif name and change.type == "deleted" then
      named[name].by = trial.sessions[change.session]
      named[name].disturbed = named[name].disturbed or trials.by_operator(trial, change)
    elseif claim and change.type == "created" then
      claimed[claim] = named[claim]
    elseif claimed[claim] and trials.by_operator(trial, change) then
      claimed[claim].disturbed = true
    end
  end
  return items, named
end

-- The operator can delete a claim while its item's acknowledgement is in flight, and another consumer claim the item.
-- The acknowledgement then deletes that claim too, since ZooKeeper deletes by name. It must still be the same item.
local function finishes_own_item(trial, change)
  local _, named = read_items(trial, histories.of(trial.server, change.zxid))
  local item = named[change.path:match("[^/]+$")]
  return item and item.disturbed and item.by == trial.sessions[change.session]
end

-- The first consumer of a new queue node deletes the claims that are older than that node.
local function frees_old_claim(trial, change)
  local queue = histories.of(trial.server, change.zxid).nodes[PATH]
  return queue and change.before.czxid < queue.czxid and not change.path:find("%-worker$")
end

-- How many items each consumer may have lost while it was taking them.
local function may_be_lost(trial)
  local counts = {}
  for _, process in ipairs(trial.processes) do
    local seen = trial.consumers[process.name]
    if seen then
      counts[process.name] = trial.lease and 0 or seen.told + (process.status == "killed" and seen.tasks or 0)
    end
  end
  return counts
end

local function problem_of(trial, item, spare)
  local times, seen = trial[trial.lease and "done" or "taken"][item.data] or 0, trial.consumers[item.by]
  if times > 1 and not (trial.lease and item.disturbed) then
    return ("item %s was %s %d times"):format(item.data, trial.lease and "done" or "taken", times)
  elseif seen and not seen[trial.lease and "finished" or "taken"][item.data] then
    spare[item.by] = spare[item.by] - 1
    return spare[item.by] < 0 and ("item %s was deleted by %s, which has not had it"):format(item.data, item.by) or nil
  end
end

-- What became of the items: with a lease all are done, without one none is taken twice.
local function judge_items(trial, items)
  local spare, added = may_be_lost(trial), {}
  for _, item in ipairs(items) do
    local wrong = added[item.data] and ("item %s was added twice"):format(item.data) or problem_of(trial, item, spare)
    if wrong then
      return nil, wrong
    end
    added[item.data] = true
  end
  for _, set in ipairs({ trial.put, trial.taken }) do
    for data in pairs(set) do
      if not added[data] then
        return nil, ("item %s is not in the server's log"):format(data)
      end
    end
  end
  return true
end

-- Neither items nor claims are left. Of other nodes beside the claims, a session has at most one for each task.
local function judge_left(trial, history, named)
  local left, others = history:below(PATH)[1], {}
  for _, path in ipairs(history:below(PATH .. "-claims")) do
    local name = trial.sessions[history.nodes[path].owner]
    if named[path:match("[^/]+$")] or not name then
      left = left or path
    else
      count(others, name)
      if others[name] > trial.consumers[name].tasks then
        return nil, ("%s has leaked nodes such as %s"):format(name, path)
      end
    end
  end
  return not left or nil, left and left .. " is left"
end

-- Nobody has claimed an item before the time in its name.
local function judge_times(trial, history)
  local times = {}
  for _, payload in ipairs(trial.server.log) do
    local txn = bytes.txn(payload)
    times[txn.zxid] = txn.time
  end
  for _, change in ipairs(history.changes) do
    local due = change.type == "created" and change.path:match("^/jobs/queue%-claims/|(%x+)|")
    if due and times[change.zxid] < tonumber(due, 16) then
      return nil, ("%s was claimed %d ms too early"):format(change.path, tonumber(due, 16) - times[change.zxid])
    end
  end
  return true
end

local function judge(trial)
  local history = histories.of(trial.server)
  local items, named = read_items(trial, history)
  local ok, message = judge_items(trial, items)
  if ok then
    ok, message = judge_times(trial, history)
  end
  if ok then
    ok, message = judge_left(trial, history, named)
  end
  return ok, message
end

local function may_delete(trial, change)
  return finishes_own_item(trial, change) or frees_old_claim(trial, change)
end

return { PATH = PATH, count = count, judge = judge, may_delete = may_delete }
