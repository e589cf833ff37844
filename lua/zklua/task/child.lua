--- zk.run: a child process, while tasks and sessions live on.
---
--- `scheduler.run_process(argv, options, done)` returns a process, or nil, message, CODE. It calls back only later.
--- * `options` has stdin, env, cwd, limit, capture_stdout, capture_stderr, and the fields below.
--- * `process.stop()` sends SIGTERM to the child and its descendants, and SIGKILL `options.kill_after` seconds later.
---   `process.stop(patience)` delays SIGKILL by up to that many seconds, while the child itself lives.
--- * `options.leases` is a list of zklua.core.ChildLease, and `process.set_leases(list)` gives their new values. At a
---   lease's margins the processes get those signals even if the program is paused, and `options.on_lapse(index)` is
---   called before `done`. Unless all leases are over, they get SIGKILL when the program exits.
--- * If a child that a lease binds fails, its descendants are stopped, unless `options.keep_daemons` is set. If there
---   were any, `options.on_leftovers(count, id_and_name_of_one)` is called before `done`.
--- * `options.warn(message)` reports processes that cannot be stopped.
--- * `done({ code, signal, stdout, stderr, truncated })` is called once: when the child has exited and its outputs have
---   ended, or when the signalled processes are gone. If an output does not fit into memory, the processes are
---   stopped, and the table has `is_out_of_memory`. A second argument is true if SIGTERM was sent to the child's whole
---   process group or service.
local deadlines = require "zklua.task.deadline"
local check = require "zklua.base.check"
local escape = require "zklua.base.escape"
local readable = require "zklua.base.readable"
local reasons = require "zklua.base.reasons"
local tasks = require "zklua.task.task"
local wrong = require "zklua.base.wrong"

local M = {}

local OUTPUT_MAX = 64 * 1024 * 1024 -- bytes kept of each output; more is read and dropped
local QUOTED_MAX = 300 -- bytes of stderr in the message of COMMANDFAILED
local KILL_AFTER = 5 -- seconds from SIGTERM to SIGKILL, unless the grace gives more
local STEP_DOWN_SHARE = 1 / 6 -- of the grace; it is left for the code after zk.run
local BURST_MAX = 0.005 -- seconds of starting children, after which the loop must poll
local BURST_PAUSE = 0.0005 -- seconds for each task that waits for that, so that wake-ups do not grow with their number

local OPTIONS = {
  stdin = "string", stdout = "string", stderr = "string", env = "table", cwd = "string",
  timeout = "seconds", limit = "limit", keep_daemons = "boolean", check = "boolean",
}

-- `check` is the only option that may be inside `argv`.
local function find_check(argv, options)
  local inside = rawget(argv, "check")
  if inside == nil then
    return options.check ~= false
  end
  check.value(inside, "boolean", "check")
  if options.check == not inside then
    wrong("check has different values inside argv and among the options: remove one of them")
  end
  return inside
end

local function check_arguments(argv, options)
  if type(argv) ~= "table" or type(argv[1]) ~= "string" then
    wrong("argv must be a list of strings")
  end
  for i, word in ipairs(argv) do
    if type(word) ~= "string" and type(word) ~= "number" then
      wrong(("argv[%d] must be a string, not a %s"):format(i, type(word)))
    end
  end
  check.only_items(argv, "argv", nil, "check")
  check.options(options, OPTIONS)
  if options.limit and options.stdout == "inherit" and options.stderr ~= "capture" then
    wrong('limit has no effect, because no output is captured: remove it, or use stdout = "capture"')
  end
  for name, value in pairs(options.env or {}) do
    if type(name) ~= "string" or type(value) == "function" or type(value) == "table" and not getmetatable(value) then
      wrong('env must map names to strings, as in { LANG = "C" }')
    end
  end
  for _, name in ipairs({ "stdout", "stderr" }) do
    local value = options[name]
    if value and value ~= "capture" and value ~= "inherit" then
      wrong(name .. ' must be "capture" or "inherit"')
    end
  end
end

---@param lease zklua.Lease
---@return number
local function end_of(lease)
  local session = lease.session
  if session.alive and not lease.reason and session.connection.endpoints[1]:find("^memory:") then
    return math.huge -- that server is blocked together with the program, so no successor can start
  end
  return session:work_until()
end

---@param leases zklua.Lease[]
---@param shares_grace boolean
---@return zklua.core.ChildLease[], number kill_after
local function describe(leases, shares_grace)
  local list, kill_after = {}, KILL_AFTER
  for i, lease in ipairs(leases) do
    local session = lease.session
    local is_over = lease.is_over or session:forked()
    local stop_margin, kill_margin = lease:margins()
    if shares_grace and stop_margin and kill_margin then
      kill_margin = math.max(kill_margin, stop_margin * STEP_DOWN_SHARE)
      kill_after = math.max(kill_after, stop_margin - kill_margin)
    end
    list[i] = { core = session.core, ends = is_over and 0 or end_of(lease), is_over = is_over,
      stop_margin = stop_margin, kill_margin = kill_margin }
  end
  return list, kill_after
end

---@param runtime zklua.Runtime
---@param seconds number  0 in virtual time
local function add_to_burst(runtime, seconds)
  if runtime.burst then
    runtime.burst = runtime.burst + seconds
  elseif seconds > 0 then
    runtime.burst = seconds
    runtime.scheduler.daemon(function()
      runtime.scheduler.sleep(0)
      runtime.burst = nil
    end)
  end
end

-- Starts the child under the task's leases. Returns a table with `stop`, which later gets `result` and perhaps
-- `has_lapsed`; or nil, CODE.
local function start(runtime, task, argv, options, shares_grace)
  local child, leases, removers = {}, task:leases(), {}
  local described, kill_after = describe(leases, shares_grace)
  local function warn(message)
    local logger = leases[1] and leases[1].session.connection or runtime -- a client may have its own `log`
    runtime.scheduler.daemon(logger.log, logger, "warning", ("%s: %s (run)"):format(argv[1], message))
  end
  local process, _, code = runtime.scheduler.run_process(argv, {
    stdin = options.stdin, cwd = options.cwd, env = options.env,
    limit = options.limit or OUTPUT_MAX,
    capture_stdout = options.stdout ~= "inherit",
    capture_stderr = options.stderr == "capture",
    kill_after = kill_after,
    leases = described,
    on_lapse = function(index)
      child.has_lapsed = true
      leases[index]:expire()
    end,
    keep_daemons = options.keep_daemons,
    on_leftovers = function(count, first)
      warn(("failed under a hold, so %s stopped; to keep daemons running, %s"):format(
        (count == 1 and "its leftover process %s was" or "its leftover processes %s and %d more were")
          :format(first, count - 1),
        shares_grace and "pass keep_daemons = true to zk.run" or "exit with status 0"))
    end,
    warn = warn,
  }, function(result, had_sigterm)
    for _, remove in ipairs(removers) do
      remove()
    end
    child.result, child.had_sigterm = result, had_sigterm
    task.wake:set()
  end)
  if not process then
    return nil, code
  end
  for i, lease in ipairs(leases) do
    removers[i] = lease:on_change(function()
      process.set_leases((describe(leases, shares_grace)))
    end)
  end
  child.stop = process.stop
  return child
end

-- Stops the child and its descendants, and waits until they are gone; nothing reaches the caller meanwhile.
local function stop(task, child, patience)
  tasks.enter(tasks.scope(task, { barrier = true }), function()
    child.stop(patience)
    while not child.result do
      task:park(nil)
    end
  end)
end

-- The message names only the program, because its arguments may contain secrets.
local function describe_failure(program, result)
  local how = result.signal ~= 0 and ("was killed by signal %d"):format(result.signal)
    or ("exited with status %d"):format(result.code)
  local stderr = result.stderr or ""
  local tail = stderr:sub(-QUOTED_MAX):match("^[\128-\191]*(.*%S)") -- without the rest of a cut character
  return ("COMMANDFAILED: %s %s (run)%s"):format(escape.line(program), how,
    tail and "; stderr: " .. (#stderr > QUOTED_MAX and "..." or "") .. escape.line(tail) or "")
end

-- Cleanup code often ignores the result of zk.run, or its error counts as the normal end of the work.
---@param task zklua.Task
---@param program string
---@param message string
local function warn_of_refusal(task, program, message)
  local lease = task:leases()[1]
  if lease and not lease.has_refused then
    lease.has_refused = true
    lease.session.connection:log("warning", ("zk.run did not start %s: %s; if it is a cleanup command, run it in "
      .. "zk.shield, or in a campaign's step_down"):format(escape.line(program), message))
  end
end

local function run(runtime, argv, options, shares_grace)
  options = options or {}
  check_arguments(argv, options)
  local is_checked = find_check(argv, options)
  local task = runtime:waiter("run")
  while (runtime.burst or 0) > BURST_MAX and not task:interrupted() do
    runtime.delayed_starts = (runtime.delayed_starts or 0) + 1
    task:sleep_until(runtime:now() + runtime.delayed_starts * BURST_PAUSE)
    runtime.delayed_starts = runtime.delayed_starts - 1
  end
  local message, code = task:interrupted()
  if code then
    if shares_grace and code ~= "TIMEOUT" then
      warn_of_refusal(task, argv[1], message)
    end
    return nil, message, code
  end
  if not runtime.scheduler.run_process then
    wrong("run: this host cannot start processes")
  end
  local began = runtime:now()
  local deadline = deadlines.after(began, options.timeout)
  local child
  child, code = start(runtime, task, argv, options, shares_grace)
  add_to_burst(runtime, runtime:now() - began)
  if not child then
    local place = options.cwd and " in " .. options.cwd or ""
    return nil, ("%s: %s %s%s (run)"):format(code, reasons.NOT_STARTED, argv[1], place), code
  end
  while not child.result do
    message, code = task:interrupted()
    if not code and deadline and runtime:now() >= deadline then
      code = "TIMEOUT"
      message = ("TIMEOUT: %s did not exit within %g s (run)"):format(argv[1], options.timeout)
    end
    if code then
      local waits = code == "CANCELLED" and runtime.waits_for_children and runtime.waits_for_children()
      stop(task, child, waits and math.max(0, (task:limit_of_scopes() or math.huge) - runtime:now()) or nil)
      return nil, message, code
    end
    task:park(deadline)
  end
  if child.has_lapsed then -- its exit status may only mean that it has cleaned up
    message, code = task:interrupted()
    return nil, message or ("LOST: the lease ran out, so %s was stopped (run)"):format(argv[1]), code or "LOST"
  elseif child.had_sigterm and runtime.drains and runtime.drains.running > 0 then -- otherwise the task is cancelled
    return nil, ("CANCELLED: %s got SIGTERM together with the program, and may not have finished (run)")
      :format(argv[1]), "CANCELLED"
  end
  local result = child.result
  if result.is_out_of_memory then
    return nil, ("ENOMEM: not enough memory for the output of %s; set a lower `limit` (run)"):format(argv[1]), "ENOMEM"
  elseif result.signal ~= 0 then
    result.code = 128 + result.signal
  end
  if is_checked and result.code ~= 0 then
    return nil, describe_failure(argv[1], result), "COMMANDFAILED", readable.record(result)
  end
  return readable.record(result)
end

--- { code, signal, stdout, stderr }; or nil, message, CODE, and that table after COMMANDFAILED. See library/zklua.lua.
function M.run(runtime, argv, options)
  return run(runtime, argv, options, true)
end

--- As `run`, for a command that no step-down code follows. It gets KILL_AFTER seconds, or the rest of its leases.
---@param runtime zklua.Runtime
---@param argv string[]
---@param options zklua.RunOptions
---@return table|nil result, string|nil message, string|nil code
function M.run_command(runtime, argv, options)
  return run(runtime, argv, options, false)
end

return M
