--- The invariants of both queue trials, checked against the server's log. queue_trial.lua describes them.
local histories = require("sim.history")
local trials = require("sim.trials")

local PATH = "/jobs/queue"

local function count(counts, key)
  counts[key] = (counts[key] or 0) + 1
end

local M = { PATH = PATH, count = count }

-- Opens or closes a span in which the item is due and has no claim.
local function note_free(item, is_free, time)
  local last = item.free[#item.free]
  if last and last.to == math.huge then
    last.to = is_free and last.to or time
  elseif is_free then
    table.insert(item.free, { from = math.max(time, item.due), to = math.huge })
  end
end

-- An item that is created in the transaction that deletes one with the same data is its delayed retry.
local function link_retries(items)
  local latest = {}
  for _, item in ipairs(items) do
    local before = latest[item.data]
    item.first, latest[item.data] = item, item
    if before and before.deleted == item.created then
      before.successor, item.first, item.tries = item, before.first, math.max(item.tries, before.tries)
    end
  end
end

-- The items in the server's log, in order; and the last item of each name. An item has:
--   data, path, created, deleted  the last two are zxids
--   by                the process that deleted it
--   disturbed         the operator deleted it or a claim on it
--   first, successor  the item that was put, and the delayed retry of this one
--   is_dead           it was dead-lettered
--   tries, refunds    its last count of attempts, and how often one was taken back
--   claimed_at, free  the world's time of its first claim, and the spans in which it could be claimed
local function read_items(trial, history)
  local items, named, claimed, dead = {}, {}, {}, {} -- claimed: name -> the item of that claim
  local epoch = trial.processes[1]:wall() - trial.world.time
  for _, change in ipairs(history.changes) do
    local parent, name = change.path:match("^/jobs/queue([^/]*)/([^/]+)$")
    local item, time = named[name], change.time / 1000 - epoch
    if parent == "" and change.type == "created" then
      item = { data = change.node.data, path = change.path, created = change.zxid, deleted = math.huge, free = {},
        due = tonumber(name:match("^|(%x+)|") or "0", 16) / 1000 - epoch, tries = 0, refunds = 0 }
      items[#items + 1], named[name] = item, item
    elseif parent == "" and change.type == "deleted" then
      item.by, item.deleted = trial.sessions[change.session], change.zxid
      item.disturbed = item.disturbed or trials.by_operator(trial, change)
    elseif parent == "-claims" and item and change.type == "created" then
      claimed[name], item.claimed_at = item, item.claimed_at or time
    elseif parent == "-claims" and claimed[name] and change.type == "deleted" then
      claimed[name].disturbed = claimed[name].disturbed or trials.by_operator(trial, change)
      claimed[name] = nil
    elseif parent == "-tries" and item and change.node then
      local tries = tonumber(change.node.data:match("^%d+"))
      item.tries, item.refunds = tries, item.refunds + (tries == item.tries - 1 and 1 or 0)
    elseif parent == "-failed" and change.type == "created" then
      dead[change.zxid] = change.node.data
    end
    if item then
      note_free(item, item.deleted == math.huge and not claimed[name], time)
    end
  end
  for _, item in ipairs(items) do
    item.is_dead = dead[item.deleted] == item.data
  end
  link_retries(items)
  return items, named
end

-- The operator can delete a claim while its item's acknowledgement is in flight, and another consumer claim the item.
-- The acknowledgement then deletes that claim too, since ZooKeeper deletes by name. It must still be the same item.
local function finishes_own_item(trial, change)
  local _, named = read_items(trial, histories.of(trial.server, change.zxid))
  local item = named[change.path:match("[^/]+$")]
  return item and item.disturbed and item.by == trial.sessions[change.session]
end

-- The same holds for a release: its one delete can arrive after the operator has deleted that very claim.
local function releases_deleted_claim(trial, change)
  local is_pending = false
  for _, earlier in ipairs(histories.of(trial.server, change.zxid - 1).changes) do
    if earlier.path == change.path and earlier.type == "deleted"
      and (earlier.before.owner == change.session or earlier.session == change.session) then
      is_pending = trials.by_operator(trial, earlier)
    end
  end
  return is_pending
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
  elseif trial.tries and (item.successor or item.is_dead) then
    return nil -- jobs.lua checks these
  elseif seen and not seen[trial.lease and "finished" or "taken"][item.data] then
    spare[item.by] = spare[item.by] - 1
    return spare[item.by] < 0 and ("item %s was deleted by %s, which has not had it"):format(item.data, item.by) or nil
  end
end

-- What became of the items: with a lease all are done, without one none is taken twice.
local function judge_items(trial, items)
  local spare, added = may_be_lost(trial), {}
  for _, item in ipairs(items) do
    local wrong = added[item.data] and not (trial.tries and item.first ~= item)
      and ("item %s was added twice"):format(item.data) or problem_of(trial, item, spare)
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

-- No items, claims or tickets are left. Of other nodes beside the claims, a session has at most one for each task.
local function judge_left(trial, history, named)
  local left, others = history:below(PATH)[1], {}
  for _, path in ipairs(history:below(PATH .. "-claims")) do
    local name = trial.sessions[history.nodes[path].owner]
    if named[path:match("[^/]+$")] or path:find("/~") or not name then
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
local function judge_times(history)
  for _, change in ipairs(history.changes) do
    local due = change.type == "created" and change.path:match("^/jobs/queue%-claims/|(%x+)|")
    if due and change.time < tonumber(due, 16) then
      return nil, ("%s was claimed %d ms too early"):format(change.path, tonumber(due, 16) - change.time)
    end
  end
  return true
end

---@param more (fun(history: table, items: table[]): string|nil)|nil  describes a violation of further invariants
function M.judge(trial, more)
  local history = histories.of(trial.server)
  local items, named = read_items(trial, history)
  local ok, message = judge_items(trial, items)
  if ok then
    ok, message = judge_times(history)
  end
  if ok and more then
    message = more(history, items)
    ok = not message or nil
  end
  if ok then
    ok, message = judge_left(trial, history, named)
  end
  return ok, message
end

function M.may_delete(trial, change)
  return change.path:find("^/jobs/queue%-claims/~") -- a ticket grants nothing, so any consumer may delete it
    or finishes_own_item(trial, change) or frees_old_claim(trial, change) or releases_deleted_claim(trial, change)
end

return M
