--- Tries a program under simulated mishaps: some processes of it in one Lua state, isolated from
--- each other, in virtual time, with a server whose disk and network are simulated, too. What goes
--- wrong and when follows from a seed, so that a failure can be had again.
---
--- `docs/developing/fault-injection.md` shows it at work, and lua/library/sim.lua declares its API.
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local ignored = require "zklua.base.ignored"
local paths = require "zklua.base.path"
local processes = require "zklua.sim.process"
local simulation = require "zklua.base.simulation"
local trials = require "zklua.sim.trial"
local wrong = require "zklua.base.wrong"

local M = {}

local Run = {}
Run.__index = Run

--- The default kinds of mishaps: connections that break, at once or inside of a message, that lose what
--- they are given, processes that are cut off, stand still or are killed, a server that crashes,
--- sessions that expire.
M.FAULTS = trials.KINDS

--- Those, and a server that hangs or is slow, and a network that works in one direction only.
M.ALL_FAULTS = trials.ALL_KINDS

local DAY = 86400 -- seconds

local DIFFERS = "\nThe seed was run again for its trace, and did not fail in the same way: if the program keeps state "
  .. "outside its processes, reset that at the start of each run"

local KNOWN = {
  file = "string", main = "function", arguments = "table", processes = "number|table", seed = "count",
  seeds = "limit", faults = "boolean|table", seconds = "seconds", patience = "seconds",
  session_timeout = "seconds", check = "function", container_interval = "seconds", operator = "table",
}

local function check_faults(faults)
  check.only_items(faults, "faults", 'list their names, such as { "cut", "kill" }')
  local known = {}
  for _, kind in ipairs(trials.ALL_KINDS) do
    known[kind] = true
  end
  for _, kind in ipairs(faults) do
    if not known[kind] then
      wrong(("unknown fault %q; the faults are %s"):format(tostring(kind), table.concat(trials.ALL_KINDS, ", ")))
    end
  end
end

local function has_no_faults(options)
  return options.faults == false or type(options.faults) == "table" and not options.faults[1]
end

local function check_options(options)
  check.value(options, "table", "options")
  check.options(options, KNOWN)
  if (options.file == nil) == (options.main == nil) then
    wrong("specify the program with either file or main")
  elseif options.arguments and options.main then
    wrong("arguments has no effect with main: remove it, or give the program as file")
  elseif options.seeds == 0 then
    wrong("seeds must be at least 1")
  end
  if type(options.faults) == "table" then
    check_faults(options.faults)
  end
  for _, name in ipairs({ "arguments", "processes", "operator" }) do
    check.only_items(options[name], name, "pass options beside the list, not inside it")
  end
  for i, name in ipairs(type(options.processes) == "table" and options.processes or {}) do
    check.value(name, "string", ("processes[%d]"):format(i))
  end
  local interval = options.container_interval
  if interval and not (interval >= 0.001 and interval <= DAY) then
    wrong(("container_interval must be from 0.001 to %d seconds, not %g"):format(DAY, interval))
  elseif options.operator and has_no_faults(options) then
    wrong("operator requires faults: the operator stops when the faults do")
  elseif options.operator and not options.operator[1] then
    wrong("operator must list at least one path")
  end
  for i, path in ipairs(options.operator or {}) do
    paths.check_below_root(path, ("operator[%d]"):format(i))
  end
end

local function names_of(given)
  if type(given) == "table" then
    return given
  end
  local names = {}
  for i = 1, given or 3 do
    names[i] = "process-" .. i
  end
  return names
end

local function start(trial, name, options)
  local main = options.main
  local process = processes.start(trial.world, {
    name = name,
    file = options.file,
    main = main and function(zk)
      return main(zk, name)
    end,
    arguments = options.arguments,
    servers = "10.0.0.1",
    connect = { session_timeout = trial.session_timeout, log = require("zklua.base.log").discard },
  })
  trial.processes[#trial.processes + 1] = process
end

-- Takes the place of a runtime for warnings about the caller's arguments, since that of a simulated process is silent.
local function new_log()
  return { warned = { keys = {}, count = 0 }, log = function(_, _, message)
    io.stderr:write("zklua: ", message, "\n")
  end }
end

-- No result is a failure too: `if is_right then return true end` must not pass in silence.
local function run_check(trial, fn)
  local returned, ok, message = pcall(trial.look, trial, fn)
  if not returned then
    return nil, "check: " .. tostring(ok)
  end
  return ok, message or ok == false and "check returned false"
    or "check returned nil or nothing; to pass, it must end with `return true`"
end

local function run_seed(options, seed, lines)
  local faults = options.faults
  local is_faultless = has_no_faults(options)
  local trial = trials.new({
    seed = seed,
    lines = lines,
    faults = type(faults) == "table" and faults[1] and faults or nil,
    spared = function() return is_faultless end,
    duration = options.seconds,
    patience = options.patience,
    session_timeout = options.session_timeout,
    container_interval = options.container_interval,
  })
  trial.healing = is_faultless -- nothing goes wrong any more, from the beginning
  for _, name in ipairs(names_of(options.processes)) do
    start(trial, name, options)
  end
  if options.operator then
    trial:start_operator(options.operator)
  end
  local outer = simulation.world
  simulation.world = trial.world
  local returned, ok, message = pcall(trial.run, trial, function()
    if options.check then
      return run_check(trial, options.check)
    end
    return true
  end)
  simulation.world = outer
  if not returned then
    error(ok, 0)
  end
  local run = setmetatable({ seed = seed, trial = trial, ok = ok, _runtime = new_log() }, Run)
  return ok, not ok and ("seed %d: %s"):format(seed, tostring(message)) or nil, run
end

--- Runs the program under one seed or many: true; or nil and what went wrong under which seed.
--- Fails when a process fails, does not end, or leaves what `check` finds wrong. The third result
--- is the last run; one that failed has the story.
---@param options zklua.sim.Options
---@return boolean|nil ok, string|nil message, zklua.sim.Run run
function M.run(options, ...)
  check_options(options)
  ignored.surplus(new_log(), "sim.run", 1, options, ...)
  local first = options.seed or 1
  local ok, message, run
  for seed = first, first + (options.seeds or 1) - 1 do
    ok, message, run = run_seed(options, seed, false)
    if not ok then
      local _, again, traced = run_seed(options, seed, true) -- the same again, and this time it is written down
      return nil, again == message and message or message .. DIFFERS, traced
    end
  end
  return ok, message, run
end

--- What a process has printed.
---@param name string
---@param stream "stdout"|"stderr"|nil
function Run:text(name, stream)
  for _, process in ipairs(self.trial.processes) do
    if process.name == name then
      return process:text(stream)
    end
  end
  error(("unknown process %q"):format(tostring(name)), 2)
end

--- Who did what when, as text; of a run that failed.
---@return string
function Run:story()
  return table.concat(self.trial.world:story(), "\n")
end

--- Seconds of virtual time that it took.
function Run:seconds()
  return self.trial.world.time
end

colon(Run, "run")

return M
