-- A queue while things go wrong: producers add numbered items, consumers take them with a lease.
--
-- The server's log says who deleted each item. A consumer deletes only an item that it was given, each `done` that
-- said true was said once for its item, and at the end neither items nor claims are left. An item may be handled
-- again when its worker has lost it.
--
-- In half of the seeds items are taken for good: then none is handled twice, and one may be lost with the consumer
-- that was taking it, if that was killed or told so. Some items have a delay: by the server's log none is claimed
-- before its time. In other seeds all have the same priority, so that their names come again when the queue's node
-- was removed. In most of those it is a container: by the option, or because the producers are another program.
--
-- A consumer has up to three tasks, with one handle or with one for each call. In half of the seeds an operator
-- deletes nodes. That excuses only the item whose own node or claim was deleted. In seeds with long work (work.lua),
-- leased items are handled by `each` until the faults stop.
local bytes = require("sim.bytes")
local histories = require("sim.history")
local trials = require("sim.trials")
local work = require("sim.work")

local PATH = "/jobs/queue"
local ITEMS = 6 -- of each producer
local TASKS_MAX = 3

-- What a take may end with when it has none.
local MAY_FAIL = { EMPTY = true, NOTCONNECTED = true, SESSIONEXPIRED = true }

local PUT = {}

function PUT.ranked(trial, c, name, item)
  return c:queue(PATH):put(item, { priority = trial.world:pick(name, 0, 200),
    delay = trial.world:pick(name, 0, 2) * trial.world:random(name) })
end

function PUT.plain(trial, c, _, item)
  return c:queue(PATH, { container = trial.container }):put(item)
end

function PUT.foreign(_, c, _, item)
  c:ensure(PATH, { container = true })
  return c:create(PATH .. "/qn-", item, { sequential = true })
end

-- A foreign producer continues as soon as the queue's node is removed, so that its next item has a recent name.
local function pause(trial, zk, c, name)
  local removed = zk.event()
  if trial.style ~= "foreign" or c:exists(PATH, { watch = removed }) then
    removed:wait(trial.world:random(name) * 2)
  end
  c:unwatch(PATH, nil, removed)
end

local function producer(trial)
  return function(zk, name)
    local c = assert(zk.connect({ timeout = 1000 }))
    for i = 1, trial.style == "foreign" and 2 * ITEMS or ITEMS do
      local item = name .. ":" .. i
      trial.put[item] = PUT[trial.style](trial, c, name, item)
      pause(trial, zk, c, name)
    end
    trial.producing = trial.producing - 1
    return c
  end
end

local function count(counts, key)
  counts[key] = (counts[key] or 0) + 1
end

-- One task of a consumer.
local function consume(trial, zk, name, handle)
  local idle, seen = 0, trial.consumers[name]
  local function handle_item(item)
    idle, seen.taken[item.data] = 0, true
    count(trial.taken, item.data)
    seen.finished[item.data] = zk.sleep(trial.world:random(name) * 0.5) or seen.finished[item.data]
  end
  while trial.lease and trial.has_long_work and not trial.healing do
    local ok, message, code = handle():each(function(item)
      work.run(trial, name, item, item.data, handle_item)
    end, { wait = trial.session_timeout })
    assert(ok or MAY_FAIL[code], message)
  end
  -- Until everybody has gone, and nothing has come for longer than a dead worker's lease lasts.
  while idle < 3 or trial.producing > 0 do
    local item, message, code = handle():take({ wait = trial.session_timeout })
    if item then
      handle_item(item)
      if item:done() then
        count(trial.done, item.data)
      end
    elseif not MAY_FAIL[code] then
      error(message)
    elseif code == "SESSIONEXPIRED" then
      seen.told = seen.told + 1
    elseif trial.healing then
      idle = idle + 1
    else
      zk.sleep(0.1)
    end
  end
end

local function consumer(trial)
  return function(zk, name)
    local c = assert(zk.connect({ timeout = 1000 }))
    local options = { lease = trial.lease, container = trial.container }
    local tasks = trial.world:pick(name, 1, TASKS_MAX)
    local shared = trial.world:random(name) < 0.5 and c:queue(PATH, options)
    -- told: takes that said that they may have lost an item
    trial.consumers[name] = { tasks = tasks, told = 0, taken = {}, finished = {} }
    zk.group(function(group)
      for _ = 1, tasks do
        group:spawn(consume, trial, zk, name, function()
          return shared or c:queue(PATH, options)
        end)
      end
    end)
    return c
  end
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

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local style = ({ "ranked", "foreign", "plain" })[seed % 3 + 1]
  local trial = work.trial(seed, lines, { reuses = style ~= "ranked" })
  trial.put, trial.taken, trial.done, trial.consumers = {}, {}, {}, {}
  trial.style = style
  trial.container = trial.style == "plain" and trial.world:random("style") < 0.3 or nil
  function trial:may_delete(change)
    return finishes_own_item(self, change) or frees_old_claim(self, change)
  end
  trial.lease = trial.world:random("queue") < 0.5
  trial.producing = trial.world:pick("queue", 1, 3)
  for i = 1, trial.producing do
    local process = trial:start("producer-" .. i, producer(trial))
    function process.on_exit()
      if not process.kept then -- it was killed
        trial.producing = trial.producing - 1
      end
    end
  end
  for i = 1, trial.world:pick("queue", 2, 4) do
    trial:start("consumer-" .. i, consumer(trial), { replaced = true }) -- somebody has to be left
  end
  trials.disturb(trial, { "/jobs" })
  return trial:run(judge)
end
