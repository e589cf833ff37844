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
local audit = require("sim.queue.audit")
local trials = require("sim.trials")
local work = require("sim.work")

local PATH, count = audit.PATH, audit.count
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

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local style = ({ "ranked", "foreign", "plain" })[seed % 3 + 1]
  local trial = work.trial(seed, lines, { reuses = style ~= "ranked" })
  trial.put, trial.taken, trial.done, trial.consumers = {}, {}, {}, {}
  trial.style = style
  trial.container = trial.style == "plain" and trial.world:random("style") < 0.3 or nil
  trial.may_delete = audit.may_delete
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
  return trial:run(audit.judge)
end
