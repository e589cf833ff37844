-- Gates while things go wrong: who passes has found it open, and who waits passes once it is.
--
-- Operators close and open it, and one who dies is replaced by another who opens it. What the server's
-- log says of the time between a call and its answer is the judgement: at some moment of it there was
-- no node.
local histories = require("sim.history")
local trials = require("sim.trials")

local PATH, TURNS = "/jobs/gate", 12

local MAY_FAIL = { TIMEOUT = true }
local UNKNOWN = { TIMEOUT = true, NOTCONNECTED = true, CONNECTIONLOSS = true }

local function operator(trial)
  return function(zk, name)
    local c = assert(zk.connect({ timeout = 1000 }))
    local gate = c:gate(PATH)
    repeat
      local last = trial.healing
      for _, step in ipairs({ "close", "open" }) do
        local done, message, code = gate[step](gate, { timeout = last and 100 or 5 })
        assert(done or UNKNOWN[code], message)
        zk.sleep(trial.world:random(name) * 2)
      end
    until last
    return c
  end
end

local function visitor(trial)
  return function(zk, name)
    local c = assert(zk.connect({ timeout = 1000 }))
    local gate = c:gate(PATH)
    for _ = 1, TURNS do
      local since = histories.durable(trial.server)
      local patience = trial.world:random(name) < 0.3 and trial.world:random(name) * 3 or nil
      local passed, message, code = gate:wait(patience)
      assert(passed or MAY_FAIL[code], message)
      if passed then
        trial.passes[#trial.passes + 1] =
          { name = name, since = since, at = histories.durable(trial.server) }
      end
      zk.sleep(trial.world:random(name))
    end
    return c
  end
end

local function judge(trial)
  local opened, closed = { 0 }, { math.huge } -- zxids between which it was open
  for _, change in ipairs(histories.of(trial.server).changes) do
    if change.path == PATH and change.type == "created" then
      closed[#opened] = change.zxid
    elseif change.path == PATH and change.type == "deleted" then
      opened[#opened + 1], closed[#opened + 1] = change.zxid, math.huge
    end
  end
  for _, pass in ipairs(trial.passes) do
    local found = false
    for i = 1, #opened do
      found = found or opened[i] <= pass.at and closed[i] > pass.since
    end
    if not found then
      return nil, ("%s passed between zxid %d and %d, and it was closed"):format(pass.name, pass.since,
        pass.at)
    end
  end
  return true
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = trials.new(seed, lines)
  trial.passes = {}
  for i = 1, trial.world:pick("gate", 1, 2) do
    trial:start("operator-" .. i, operator(trial), { replaced = true })
  end
  for i = 1, trial.world:pick("gate", 2, 6) do
    trial:start("visitor-" .. i, visitor(trial))
  end
  trials.disturb(trial, { "/jobs" })
  return trial:run(judge)
end
