--- Runs tasks as child processes, as many at once as the cores can serve, within time limits.
local uv = require("luv")

local pool = {}

--- Returns how many cores this process may use. Debian 12's libuv does not read a container's CPU quota.
---@return integer
local function usable_cores()
  local file <close> = io.open("/sys/fs/cgroup/cpu.max")
  local quota, period = (file and file:read("a") or ""):match("^(%d+) (%d+)")
  return math.min(uv.available_parallelism(), quota and math.ceil(quota / period) or math.maxinteger)
end

-- Most specs wait for servers much of the time. Beyond ALWAYS, a task starts only while a core is idle. That says
-- little if the run may use only some of the machine's cores, so it then starts fewer.
local CORES = usable_cores()
local ALWAYS = math.min(CORES, 8) + 1
local AT_MOST = math.min(CORES, 8) * (CORES < #(uv.cpu_info() or {}) and 2 or 4)
local SAMPLE_MS = 250
local IDLE_CORES = 0.4
local GRACE = 10 -- seconds between SIGTERM and SIGKILL

-- Runs under timeout(1), which gives a task its own process group and passes signals on to all of that group.
-- $0 is the log. The trap makes the shell wait for its command after SIGTERM, and `times` prints the CPU time.
local WRAPPER = 'trap : TERM; exec >"$0" 2>&1 </dev/null 9<&-; "$@"; status=$?; times >"$0.times"; exit $status'

---@class testing.Outcome
---@field status integer|nil   the exit status; nil if the task did not start
---@field stopped string|nil   why it did not start, or was killed
---@field skipped string|nil   why this machine cannot run it
---@field seconds number|nil
---@field cpu_seconds number|nil

---@return number
local function now()
  return uv.hrtime() / 1e9
end

--- Returns the seconds that all cores together have been idle.
---@return number
local function idle_seconds()
  local sum = 0
  for _, core in ipairs(uv.cpu_info() or {}) do
    sum = sum + core.times.idle / 1000
  end
  return sum
end

---@param task testing.Task
---@return number
local function cpu_seconds(task)
  local sum = 0
  local file <close> = io.open(task.log .. ".times")
  for minutes, seconds in (file and file:read("a") or ""):gmatch("(%d+)m([%d.]+)s") do
    sum = sum + 60 * minutes + seconds
  end
  os.remove(task.log .. ".times")
  return sum
end

---@param task testing.Task
---@return string[]
local function environment(task)
  local all, list = uv.os_environ(), {}
  for name, value in pairs(task.env) do
    all[name] = value
  end
  for name, value in pairs(all) do
    list[#list + 1] = name .. "=" .. value
  end
  return list
end

--- Runs the tasks in their order, each once those in its `after` have succeeded. Calls `ended` exactly once for every
--- task, also for one that never starts. SIGINT, SIGTERM and SIGHUP stop the run, as the time limit does.
---@param tasks testing.Task[]
---@param seconds integer  the time that is left
---@param ended fun(task: testing.Task, outcome: testing.Outcome)
---@return string|nil halted  why the run was stopped
function pool.run(tasks, seconds, ended)
  local waiting, running, count = table.move(tasks, 1, #tasks, 1, {}), {}, 0
  local deadline, halted = now() + seconds, nil
  local nested ---@type testing.Task|nil

  ---@param task testing.Task
  local function start(task)
    local process = { started = now() }
    local niceness = (task.spec or task.nested) and 0 or nested and 19 or 3 -- only specs have timeouts to meet
    nested = task.nested and task or nested
    process.handle, process.pid = assert(uv.spawn("nice", {
      args = { "-n" .. niceness, "setpriv", "--pdeathsig", "TERM",
        "timeout", "--kill-after=" .. GRACE, tostring(task.limit or 0),
        "sh", "-c", WRAPPER, task.log, table.unpack(task.argv) },
      env = environment(task),
    }, function(code, signal)
      uv.close(process.handle)
      if task.limit and now() - process.started >= task.limit then
        process.stopped = ("it may take at most %d s"):format(task.limit)
      end
      if process.stopped then
        uv.kill(-process.pid, "sigkill")
      end
      local status = signal == 0 and code or 128 + signal
      running[task], count, task.succeeded = nil, count - 1, status == 0 and not process.stopped
      nested = nested ~= task and nested or nil
      ended(task, { status = status, stopped = process.stopped, seconds = now() - process.started,
        cpu_seconds = cpu_seconds(task) })
    end))
    running[task], count = process, count + 1
  end

  --- Returns whether a task may start now, or else why it never will. A nested run needs all cores.
  ---@param task testing.Task
  ---@return boolean, string|nil
  local function is_ready(task)
    local ready = not nested or task.is_filler == true
    for _, other in ipairs(task.after) do
      if other.succeeded == false then
        return false, halted or other.name .. " failed"
      end
      ready = ready and other.succeeded == true
    end
    return ready and not halted, halted
  end

  ---@param slots integer
  local function fill(slots)
    local i = 1
    while waiting[i] and (count < slots or halted) do
      local task = waiting[i]
      local ready, never = is_ready(task)
      if ready then
        start(table.remove(waiting, i))
      elseif never then
        table.remove(waiting, i).succeeded = false
        ended(task, { stopped = never })
      else
        i = i + 1
      end
    end
  end

  local timer, idle, sampled = assert(uv.new_timer()), idle_seconds(), now()
  local handles = { timer }
  uv.timer_start(timer, SAMPLE_MS, SAMPLE_MS, function()
    local idle_before, sampled_before = idle, sampled
    idle, sampled = idle_seconds(), now()
    if idle - idle_before >= IDLE_CORES * (sampled - sampled_before) then
      fill(math.min(count + 1, AT_MOST))
    end
  end)
  for _, name in ipairs({ "sigint", "sigterm", "sighup" }) do
    handles[#handles + 1] = assert(uv.new_signal())
    uv.signal_start(handles[#handles], name, function()
      halted = halted or ("the run received " .. name:upper())
    end)
  end
  while waiting[1] or count > 0 do
    halted = halted or now() >= deadline and "the run reached its time limit" or nil
    for _, process in pairs(halted and running or {}) do
      process.stopped = halted
      uv.kill(process.pid, "sigterm") -- at every turn, because timeout(1) can lose a signal while it starts
    end
    fill(ALWAYS)
    uv.run(count > 0 and "once" or "nowait")
  end
  for _, handle in ipairs(handles) do
    uv.close(handle)
  end
  uv.run("nowait")
  return halted
end

return pool
