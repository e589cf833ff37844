--- Workers that take something and write while they hold it, for the trials of what locks are made of.
local histories = require "sim.history"
local reasons = require "zklua.base.reasons"
local trials = require "sim.trials"
local work = require "sim.work"

local TURNS = 4

-- What a turn may end with.
local MAY_FAIL = { BUSY = true, LOST = true, NOTCONNECTED = true }

local M = {}

-- A program that has to be inside `TURNS` times, whatever happens to it. enter(trial, c, name, wait) is one
-- attempt: what `with` returns, whose function says whether it was ours to the end. Half of the waits end
-- with success alone: who misses his turn is not saved by his impatience. A wait of 0 stands for `try`.
local function worker(trial, enter, tasks)
  local function take_turns(zk, name, c)
    local world, turns = trial.world, 0
    while turns < (tasks and 1 or TURNS) do
      local patience = world:random(name) < 0.5 and 0.5 + world:random(name) * 6 or nil
      patience = world:random(name .. " tries") < 0.15 and 0 or patience
      local ok, inside, code = enter(trial, c, name, patience)
      -- In an ensemble, the time limit also ends the wait for a fresh lease.
      local lacks_lease = patience and code == "TIMEOUT" and inside:find("did not confirm its lease", 1, true)
      assert(ok or MAY_FAIL[code] or lacks_lease, inside)
      turns = turns + (ok and inside and 1 or 0)
      zk.sleep(world:random(name) * 0.3)
    end
  end
  return function(zk, name)
    local c = assert(zk.connect({ timeout = 1000 }))
    if not tasks then
      take_turns(zk, name, c)
      return c
    end
    assert(zk.group(function(group)
      for _ = 1, tasks do
        group:spawn(take_turns, zk, name, c)
      end
    end))
    return c
  end
end

local function with_try(source, options, fn)
  local held, message, code = source:try({ count = options.count })
  if not held then
    return nil, message, code
  end
  local result = fn(held)
  held:release()
  return true, result
end

--- As `source:with`, but with `try` for a wait of 0. Only a holder may fail with LOST: a waiter whose node was
--- deleted has to join again. `shares` is as in work.lua.
function M.with(trial, name, shares, source, options, fn)
  local entered = false
  local ok, result, code = (options.wait == 0 and with_try or source.with)(source, options, function(held)
    entered = true
    if options.wait == 0 then -- nothing stops the code under a plain hold
      return fn(held)
    end
    return work.run(trial, name, held, shares, fn)
  end)
  -- A hold can be lost before its function starts.
  assert(entered or code ~= "LOST" or result:find(reasons.NOT_HELD, 1, true),
    "a waiter did not rejoin: " .. tostring(result))
  return ok, result, code
end

--- A guarded write, noted in `trial.writes` by its zxid; whether it was acknowledged, and `held` is ours for
--- a moment more.
function M.write(trial, name, held)
  local nodes = {}
  for i, part in ipairs(held.parts or { held }) do
    nodes[i] = { path = part._node.path, token = part.token }
  end
  local stat = held:set("/last", name)
  if stat then
    trial.writes[stat.mzxid] = { name = name, nodes = nodes }
  end
  return stat and held:sleep(trial.world:random(name) * (trial.is_crowded and 0.05 or 0.3))
end

--- Judges by the server's log: problem(tree, write) is asked before each transaction, with the write if it
--- is one of these, and says what is wrong. At the end no node may be left below `folders`.
function M.judge(trial, folders, problem)
  local wrong
  histories.replay(trial.server, function(tree, txn)
    local write = txn and trial.writes[txn.zxid]
    local what = not wrong and problem(tree, write)
    wrong = wrong or what and ("%s, before zxid %s"):format(what, txn and txn.zxid or "-")
  end)
  local left = trial:look(function(c)
    for _, path in ipairs(folders) do
      local name = (c:children(path) or {})[1]
      if name then
        return path .. "/" .. name
      end
    end
  end)
  wrong = wrong or left and left .. " is left, and nobody wants it"
  return not wrong or nil, wrong
end

--- A trial in which nothing has begun; prepare(c) makes nodes that it needs beside what `write` writes.
---@param prepare function|nil
function M.new(seed, lines, prepare)
  local trial = work.trial(seed, lines)
  trial.writes = {}
  trial:look(function(c)
    assert(c:create("/last", "0"))
    if prepare then
      prepare(c)
    end
  end)
  return trial
end

--- Starts 3 to `most` workers, and in half of the seeds an operator who deletes any node of theirs.
---@param pattern string  whose chance it is
---@param tasks integer|nil  one to three workers: the first has this many tasks on its session, the others six
function M.start(trial, pattern, most, enter, tasks)
  trial.is_crowded = tasks ~= nil -- its holds are shorter, so that all turns fit into the trial
  for i = 1, trial.world:pick(pattern, tasks and 1 or 3, tasks and 3 or most) do
    trial:start("worker-" .. i, worker(trial, enter, tasks and (i == 1 and tasks or 6)))
  end
  trials.disturb(trial, { "/jobs" })
end

return M
