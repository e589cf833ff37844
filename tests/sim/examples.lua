--- Runs the programs of scripts/textbook and scripts/recipes, as they are, under the faults of trials.lua.
---
--- A `zk.sleep` under a hold stands for the program's work. It is replaced by that of work.lua, whose check finds
--- overlaps. Each example has a further check of what its processes have printed and stored.
local code = require "zklua.sim.code"
local histories = require "sim.history"
local work = require "sim.work"

local CHANCE = "examples"
local NAMES = { "ann", "bob", "eve", "max" }

local M = {}

-- The printed lines that match `pattern`, in order: their captures, `time` and `process`.
local function printed(trial, pattern)
  local found = {}
  for _, line in ipairs(trial.printed) do
    local captures = { line.text:match(pattern) }
    captures.time, captures.process = line.time, line.process
    found[#found + 1] = captures[1] and captures or nil
  end
  return found
end

local function data_of(trial, path)
  local node = histories.of(trial.server).nodes[path]
  return node and node.data
end

-- The changes of one type to the children of `parent`, in order.
local function changes(trial, type, parent)
  local found = {}
  for _, change in ipairs(histories.of(trial.server).changes) do
    found[#found + 1] = change.type == type and change.path:match("^(.*)/") == parent and change or nil
  end
  return found
end

local function count_killed(trial)
  local count = 0
  for _, process in ipairs(trial.processes) do
    count = count + (process.status == "killed" and 1 or 0)
  end
  return count
end

local function same_arguments(...)
  return { { ... }, { ... }, { ... }, { ... } }
end

-- `arguments(trial)` returns those of each process. `check(trial)` returns what is wrong.
M.EXAMPLES = {}

M.EXAMPLES["textbook/lock"] = {
  arguments = function() return same_arguments("0.5", "4") end,
  check = function(trial)
    local turns = printed(trial, "^counter (%d+), fencing token (%d+)")
    table.sort(turns, function(a, b) return tonumber(a[2]) < tonumber(b[2]) end)
    turns[#turns + 1] = { (tonumber(data_of(trial, "/textbook/counter")) or 0) + 1 }
    for i = 2, #turns do
      if tonumber(turns[i][1]) <= tonumber(turns[i - 1][1]) then
        return "an increment was lost"
      end
    end
    return #printed(trial, "^.") < 4 * (#NAMES - count_killed(trial)) and "a turn is missing" or nil
  end,
}

M.EXAMPLES["textbook/election"] = {
  arguments = function() return same_arguments("3") end,
  check = function(trial)
    local last = tonumber((data_of(trial, "/textbook/master") or ""):match("%d+$"))
    for _, term in ipairs(printed(trial, "^master, term (%d+)")) do
      if tonumber(term[1]) > last then
        return "a master has overwritten its successor"
      end
    end
  end,
}

M.EXAMPLES["textbook/queue"] = {
  arguments = function() return same_arguments("both", "10") end,
  check = function(trial)
    local taken, previous = {}, {}
    for _, item in ipairs(printed(trial, "^took (%S+): (.*)")) do
      if taken[item[1]] then
        return "overlap: two consumers have worked on " .. item[1]
      elseif item[1] <= (previous[item.process] or "") then
        return "items were taken out of order"
      end
      taken[item[1]], previous[item.process] = true, item[1]
    end
    local excused = count_killed(trial) + #printed(trial, "^%u+:.*%(delete") -- each can lose one item
    local lost = #changes(trial, "deleted", "/textbook/queue") - #printed(trial, "^took")
    return lost > excused and "an item was lost" or nil
  end,
}

M.EXAMPLES["textbook/barrier"] = {
  arguments = function() return same_arguments("b", "4", "15") end,
  delay = 5, -- stands for the stage before the barrier
  check = function(trial)
    local first = printed(trial, "^passed")[1]
    for _, name in ipairs(first and NAMES or {}) do
      if (trial.started[name] or math.huge) > first.time then
        return ("overlap: %s has passed before %s had arrived"):format(first.process, name)
      end
    end
  end,
}

local RATE, SLACK = 1, 1.002 -- the server's clock has steps of 1 ms

M.EXAMPLES["recipes/rate_limiter"] = {
  arguments = function() return same_arguments(tostring(RATE), "6") end,
  check = function(trial)
    local requests = printed(trial, "^request")
    for i, first in ipairs(requests) do
      for j = i + 1, #requests do
        if j - i > RATE * (requests[j].time - first.time + SLACK) then
          return ("too fast: %d requests in %.3f s"):format(j - i + 1, requests[j].time - first.time)
        end
      end
    end
    return #requests < 6 * (#NAMES - count_killed(trial)) and "a request was never admitted" or nil
  end,
}

M.EXAMPLES["recipes/two_phase_commit"] = {
  arguments = function(trial)
    local list = {}
    for i, name in ipairs({ "bank", "stock", "shipping" }) do
      list[i] = { "t", name, trial.world:random(CHANCE) < 0.15 and "no" or nil }
      trial.has_refusal = trial.has_refusal or list[i][3]
    end
    return list
  end,
  delay = 36, -- so that some votes come about the time limit
  duration = 45,
  restarts = true,
  check = function(trial)
    local decision, finished = data_of(trial, "/recipes/transactions/t/decision"), {}
    for _, outcome in ipairs(printed(trial, "^(%a+): (%a+)$")) do
      finished[outcome[1]] = finished[outcome[1]] or outcome.time
      if outcome[2] ~= decision then
        return ("participants disagree: %s has %s, and the decision is %s"):format(outcome[1], outcome[2], decision)
      end
    end
    for _, line in ipairs(printed(trial, "^(%a+) prepares")) do
      if line.time > finished[line[1]] then
        return line[1] .. " has prepared again after the decision"
      end
    end
    local has_waited = printed(trial, "^%a+: ")[1].time >= 30
    if decision == "commit" and trial.has_refusal then
      return "committed despite a refusal"
    elseif decision ~= "commit" and not (trial.has_refusal or has_waited) then
      return "aborted without a reason"
    end
  end,
}

M.EXAMPLES["recipes/ordered_jobs"] = {
  arguments = function() return { {}, {}, {} } end,
  may_fail = "SESSIONEXPIRED: the session has expired (create /recipes", -- `put` reports that
  -- Runs the jobs that were left when the last worker became idle, behind the claim of a dead one.
  finally = { "work" },
  check = function(trial)
    local waiting, names = {}, {}
    for _, change in ipairs(changes(trial, "created", "/recipes/ordered/jobs")) do
      local key = change.path:match("([^/]+)%-%d+$")
      waiting[key] = waiting[key] or {}
      table.insert(waiting[key], change.path)
      names[#names + 1] = change.path
    end
    for _, change in ipairs(changes(trial, "deleted", "/recipes/ordered/jobs")) do
      if table.remove(waiting[change.path:match("([^/]+)%-%d+$")], 1) ~= change.path then
        return change.path .. " was finished out of order"
      end
    end
    for _, path in ipairs(names) do
      if data_of(trial, path) then
        return path .. " was never finished"
      end
    end
    return #printed(trial, "^start") < #names and "a job was deleted without running" or nil
  end,
}

-- Returns the `zk` of a program, in which a sleep under a hold is recorded as work.
local function with_work(trial, process)
  local zk, Held, held = process.zk, process.globals.require("zklua.contender.held"), nil
  local new = Held.new
  function Held.new(client, node, of, options)
    local created = new(client, node, of, options)
    held = of.path:find("^/nested/") and held or created
    return created
  end
  local function sleep(seconds)
    if not held or held._released then
      return zk.sleep(seconds)
    end
    return work.run(trial, process.name, held, held._of.path, function() return zk.sleep(seconds) end)
  end
  return setmetatable({ sleep = sleep }, { __index = zk })
end

local function run_program(trial, name, text, arguments)
  local process = trial.named[name]
  local zk = with_work(trial, process)
  local function print(line)
    process.globals.print(line)
    table.insert(trial.printed, { text = line, time = trial.world.time, process = name })
  end
  trial.started[name] = trial.world.time
  assert(code.load(text, "@example.lua", setmetatable({ arg = arguments, print = print,
    require = function() return zk end }, { __index = process.globals })))()
end

--- Returns the source of an example.
function M.read(name)
  local file = assert(io.open("scripts/" .. name .. ".lua"))
  local text = file:read("*a")
  file:close()
  return text
end

--- Runs one seed: true, or nil and a message; and the trial. `text` replaces the example's source.
function M.run(name, seed, lines, text)
  local example, trial = M.EXAMPLES[name], work.trial(seed, lines)
  trial.printed, trial.started, text = {}, {}, text or M.read(name)
  trial.duration = math.max(trial.duration, example.duration or 0)
  for i, arguments in ipairs(example.arguments(trial)) do
    local start = (example.delay or 0) * trial.world:random(CHANCE)
    trial:start(NAMES[i], function(zk, process_name)
      zk.sleep(start - trial.world.time)
      local ok, message = pcall(run_program, trial, process_name, text, arguments)
      if not ok and not (example.may_fail and tostring(message):find(example.may_fail, 1, true)) then
        error(message, 0)
      end
    end, { replaced = example.restarts })
  end
  return trial:run(function()
    if example.finally then
      local process = trial:start("last", function()
        run_program(trial, "last", text, example.finally)
      end)
      trial.world:run(trial.world.time + 100)
      process:kill()
      trial.world:run(trial.world.time + 2 * trial.session_timeout)
    end
    local wrong = example.check(trial)
    return not wrong or nil, wrong
  end)
end

return M
