--- Fails each disk call of a scenario in turn, on a server of c/uv/traced.lua, and checks how the server reacts.
local demand = require("c.uv.durability_rules").demand

local EIO = require("zklua_testing").system_calls.errors.EIO
local EIO_TEXT = "[Ii][%a]*/o[%a]* error" -- in the words of libc or libuv

--- Names a call in a way that does not change between runs. A sync is known by the call whose effect it saves.
--- The watermark's own thread follows the clock, so its calls have no name.
local function describe(run, call)
  local previous = call.name == "sync" and call.previous
  if call.name == "sync" and call.path:find("/zklua%.mark$") and (not previous or previous.name == "sync") then
    return nil
  end
  return (("%s: %s %s%s"):format(run.phase, call.name, call.path,
    previous and (" after %s %s"):format(previous.name, previous.path) or ""):gsub("(%l%.)%d%x*", "%1N"))
end

--- Returns the call that has failed, if any. Adds the points that it reaches to `points`.
local function run_with_fault(run, scenario, point, points)
  local hit
  run.is_repeating = point -- the undisturbed run has checked everything up to the fault
  function run.inject(call)
    local name = run.phase and describe(run, call)
    if name and not point and not points[name] and scenario.outcome(name) then
      points[#points + 1], points[name] = name, true
    elseif name and name == point and not hit then
      hit, call.fault, call.is_fatal, run.is_repeating = call, EIO, scenario.outcome(name) == "exit", false
    end
  end
  local finished, problem = pcall(scenario.play, run)
  run:verify()
  if hit and hit.is_fatal then
    run:assert_fails(EIO_TEXT)
    if scenario.after_exit then
      scenario.after_exit(run)
    end
  else
    demand(finished, "%s", problem)
    local log = run.earlier_log .. run.process.stderr
    demand(not hit or scenario.outcome(point) == "continue" or log:find(" warn [^\n]*" .. EIO_TEXT),
      "it has logged no warning:\n%s", log)
  end
  return hit
end

---@class tests.FaultScenario
---@field new fun(): tests.Traced
---@field play fun(run: tests.Traced)  faults are injected only while it has set `run.phase`, which is part of a point
---@field outcome fun(point: string): "exit"|"warn"|"continue"|nil  what the server must do; nil: no fault there
---@field after_exit fun(run: tests.Traced)|nil

--- Plays a scenario undisturbed, and then once for each distinct disk call, which fails with EIO.
---@param scenario tests.FaultScenario
---@return integer  how many faults were injected
return function(scenario)
  local points, count = { false }, 0
  for i = 1, math.huge do
    if points[i] == nil then
      return count
    end
    local run = scenario.new()
    local ok, result = pcall(run_with_fault, run, scenario, points[i], points)
    run:close()
    demand(ok, "with a fault at %s:\n%s", points[i] or "no call", result)
    count = count + (result and 1 or 0)
  end
end
