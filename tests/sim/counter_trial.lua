-- Counters while things go wrong: each change happens once, or says that it may have.
--
-- Every change is by an amount that no other has, so the server's log tells which have happened, how
-- often, and what the sum was, which has to be what the call has returned. So numbers that were
-- reserved are nobody else's. One write can combine a change of each of a process's two tasks: the
-- amounts of the second task are multiples of HIGH, so that they can be told apart.
local histories = require("sim.history")
local trials = require("zklua.sim.trial")

local PATH, TURNS, TASKS = "/jobs/counter", 6, 2
local HIGH = 1000

-- After these a change has surely not happened, and may have.
local NOT_DONE = { NOTCONNECTED = true }
local MAYBE = { CONNECTIONLOSS = true, TIMEOUT = true, SESSIONEXPIRED = true }

-- Changes it once, and notes what is said of it. Until then nobody knows: the process may be killed.
local function change(trial, counter, name, unit)
  trial.amount = trial.amount + 1
  local note = { amount = trial.amount * unit, outcome = "unknown" }
  trial.notes[trial.amount] = note
  local options = { timeout = trial.world:random(name) < 0.3 and trial.world:random(name) or 100 }
  local sum, message, code
  note.spare = trial.world:random(name) < 0.5 -- more of these may have gone to nobody
  if not note.spare then
    sum, message, code = counter:add(note.amount, options)
  else
    local first, last, why = counter:reserve(note.amount, options)
    sum, message, code = first and last, last, why
    assert(not first or last - first + 1 == note.amount)
  end
  assert(sum or NOT_DONE[code] or MAYBE[code], message)
  note.outcome = sum and "done" or MAYBE[code] and "unknown" or "not done"
  note.sum = sum
end

local function worker(trial)
  return function(zk, name)
    local c = assert(zk.connect({ timeout = 1000 }))
    local counter = c:counter(PATH, { encoding = trial.encoding })
    zk.group(function(group)
      for task = 1, TASKS do
        group:spawn(function()
          for _ = 1, TURNS do
            change(trial, counter, name, task == 1 and 1 or HIGH)
            zk.sleep(trial.world:random(name) * 2)
          end
        end)
      end
    end)
    return c
  end
end

-- amount -> the writes that have added it, as { before, after }, from the server's log.
local function read_log(trial)
  local parse = trial.encoding == "text" and tonumber or function(data)
    return ((data:byte(-4) * 256 + data:byte(-3)) * 256 + data:byte(-2)) * 256 + data:byte(-1)
  end
  local happened, sum = {}, 0
  for _, one in ipairs(histories.of(trial.server).changes) do
    if one.path == PATH then
      local now = parse(one.node.data)
      local write, low = { before = sum, after = now }, (now - sum) % HIGH
      for _, amount in ipairs(low > 0 and low < now - sum and { low, now - sum - low } or { now - sum }) do
        happened[amount] = happened[amount] or {}
        table.insert(happened[amount], write)
      end
      sum = now
    end
  end
  return happened
end

local function judge(trial)
  local happened = read_log(trial)
  for _, note in ipairs(trial.notes) do
    local amount = note.amount
    local writes = happened[amount] or {}
    local write = writes[#writes]
    happened[amount] = nil
    if #writes > 1 and not note.spare or note.outcome == "done" and #writes == 0
      or note.outcome == "not done" and #writes > 0 and not note.spare then
      return nil, ("%d: %s, and it was added %d times"):format(amount, note.outcome, #writes)
    elseif note.sum then
      local is_first = note.sum == write.before + amount -- of the two changes in a write, one is first
      if not is_first and note.sum ~= write.after or write.was_first == is_first then
        return nil, ("%d: gave %d, and the write went from %d to %d"):format(amount, note.sum, write.before,
          write.after)
      end
      write.was_first = is_first
    end
  end
  local strange = next(happened)
  return not strange or nil, strange and ("nobody has added %d"):format(strange)
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = trials.new({ seed = seed, lines = lines })
  trial.notes, trial.amount = {}, 0
  trial.encoding = ({ "text", "int32", "int64" })[trial.world:pick("counter", 1, 3)]
  for i = 1, trial.world:pick("counter", 3, 8) do
    trial:start("worker-" .. i, worker(trial))
  end
  return trial:run(judge)
end
