-- Countdowns while things go wrong: nobody passes before all have reported, and then everybody does.
--
-- As many report as are wanted: one report that counted twice would let somebody pass too early, and one
-- that was lost would keep all. A reporter that dies is replaced by one that reports the same again.
local histories = require("sim.history")
local trials = require("sim.trials")

local PATH = "/jobs/start"

local MAY_FAIL = { TIMEOUT = true, NOTCONNECTED = true }

local function reporter(trial, slot)
  return function(zk, name)
    local c = assert(zk.connect({ timeout = 1000 }))
    local countdown = c:countdown(PATH, { count = trial.count })
    zk.sleep(trial.world:random(name) * 15)
    for i = 1, trial.each do
      local done, message, code
      repeat
        done, message, code = countdown:report(slot .. "." .. i, { timeout = 0.1 + trial.world:random(name) * 5 })
        assert(done or MAY_FAIL[code], message)
      until done
      zk.sleep(trial.world:random(name))
    end
    return c
  end
end

local function waiter(trial)
  return function(zk, name)
    local c = assert(zk.connect({ timeout = 1000 }))
    local countdown = c:countdown(PATH, { count = trial.count })
    local passed, message, code
    repeat
      passed, message, code = countdown:wait(trial.world:random(name) < 0.5 and 3 or nil)
      assert(passed or MAY_FAIL[code], message)
    until passed
    trial.passes[#trial.passes + 1] = { name = name, at = histories.durable(trial.server) }
    return c
  end
end

local function count(nodes, kind)
  return #histories.children(nodes, PATH .. "/" .. kind)
end

local function judge(trial)
  for _, pass in ipairs(trial.passes) do
    local reported = count(histories.of(trial.server, pass.at).nodes, "reports")
    if reported < trial.count then
      return nil, ("%s passed when %d of %d had reported"):format(pass.name, reported, trial.count)
    end
  end
  local nodes = histories.of(trial.server).nodes
  local reports, numbers = count(nodes, "reports"), count(nodes, "numbers")
  if reports ~= trial.count or numbers ~= trial.count then
    return nil, ("there are %d reports and %d numbers, and not %d"):format(reports, numbers, trial.count)
  end
  return true
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = trials.new(seed, lines)
  trial.passes, trial.each = {}, 2
  local reporters = trial.world:pick("countdown", 2, 7)
  trial.count = reporters * trial.each
  for i = 1, reporters do
    trial:start("reporter-" .. i, reporter(trial, "reporter-" .. i), { replaced = true })
  end
  for i = 1, trial.world:pick("countdown", 1, 4) do
    trial:start("waiter-" .. i, waiter(trial))
  end
  return trial:run(judge)
end
