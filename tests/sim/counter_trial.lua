-- Counters while things go wrong: each change happens once, or says that it may have.
--
-- Each change of a process is by another power of two, so the server's log tells which have happened and how often,
-- also where several are combined in one write. The numbers that a call was given lie within its write, and are
-- nobody else's. The tasks of a process share one handle, or use one for each call.
--
-- No operator deletes the counter: ZooKeeper cannot make a write depend on which node of that name it is.
local histories = require("sim.history")
local trials = require("sim.trials")

local PATH = "/jobs/counter"
local CHANGES = 24 -- of each process, at most: the sum of all fits in 31 bits

-- After these a change has surely not happened, and may have.
local NOT_DONE = { NOTCONNECTED = true }
local MAYBE = { CONNECTIONLOSS = true, TIMEOUT = true, SESSIONEXPIRED = true }

-- Changes it once, and notes what is said of it. Until then nobody knows: the process may be killed.
local function change(trial, counter, name)
  local notes = trial.notes[name]
  local note = { name = name, amount = math.floor(2 ^ #notes), outcome = "unknown", writes = {} }
  notes[#notes + 1] = note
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
    local world, options = trial.world, { encoding = trial.encoding }
    local c = assert(zk.connect({ timeout = 1000 }))
    local shared, tasks = world:random(name) < 0.5 and c:counter(PATH, options), world:pick(name, 1, 6)
    trial.notes[name] = {}
    zk.group(function(group)
      for _ = 1, tasks do
        group:spawn(function()
          for _ = 1, math.min(6, math.floor(CHANGES / tasks)) do
            change(trial, shared or c:counter(PATH, options), name)
            zk.sleep(world:random(name) < 0.6 and 2 - zk.now() % 2 or world:random(name) * 2) -- often together
          end
        end)
      end
    end)
    return c
  end
end

-- Adds to each note the writes that contain its amount, from the server's log. Returns what is wrong.
local function read_log(trial)
  local parse = trial.encoding == "text" and tonumber or function(data)
    return ((data:byte(-4) * 256 + data:byte(-3)) * 256 + data:byte(-2)) * 256 + data:byte(-1)
  end
  local sum = 0
  for _, one in ipairs(histories.of(trial.server).changes) do
    if one.path == PATH then
      local write, notes = { from = sum, to = parse(one.node.data) }, trial.notes[trial.sessions[one.session]]
      local left = write.to - write.from
      for i = #notes, 1, -1 do
        if notes[i].amount <= left then
          left = left - notes[i].amount
          table.insert(notes[i].writes, write)
        end
      end
      if left ~= 0 then
        return ("nobody has added %d"):format(write.to - write.from)
      end
      sum = write.to
    end
  end
end

local function problem_of(note)
  local count, last = #note.writes, note.writes[#note.writes]
  if count > 1 and not note.spare or note.outcome == "done" and count == 0
    or note.outcome == "not done" and count > 0 and not note.spare then
    return ("%d of %s: %s, and it was added %d times"):format(note.amount, note.name, note.outcome, count)
  elseif note.sum and (note.sum - note.amount < last.from or note.sum > last.to) then
    return ("%d of %s: gave %d, and was added between %d and %d"):format(note.amount, note.name, note.sum, last.from,
      last.to)
  end
end

local function judge(trial)
  local wrong, given = read_log(trial), {}
  for _, process in ipairs(trial.processes) do
    for _, note in ipairs(trial.notes[process.name] or {}) do
      wrong = wrong or problem_of(note)
      given[#given + 1] = note.sum and note
    end
  end
  table.sort(given, function(a, b)
    return a.sum < b.sum
  end)
  for i = 2, #given do
    if given[i].sum - given[i].amount < given[i - 1].sum then
      wrong = wrong or ("two calls were given the number %d"):format(given[i - 1].sum)
    end
  end
  return not wrong or nil, wrong
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = trials.new(seed, lines)
  trial.notes = {} -- process -> its changes
  trial.encoding = ({ "text", "int32", "int64" })[trial.world:pick("counter", 1, 3)]
  for i = 1, trial.world:pick("counter", 3, 8) do
    trial:start("worker-" .. i, worker(trial))
  end
  return trial:run(judge)
end
