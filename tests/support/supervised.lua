--- Runs `zklua lock -- COMMAND` and the like on a manual clock, and observes their processes. Sessions last 60 s, so
--- on a standalone server a command gets SIGTERM 40 s after the last renewal of its lease, and SIGKILL after 50 s.
--- src/main/supervisor/front.h explains front, keeper and guard.
local manual_clock = require("support.manual_clock")
local preload = require("support.preload")
local proc = require("support.proc")
local program = require("support.program")
local proxies = require("support.proxy")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local LIMIT = 25 -- seconds of real time for each wait
local TICK = 0.002 -- seconds between two checks of a condition
local BUSY_TICKS = 200 -- of CPU time, about 2 s: a keeper that has used more is in an endless loop
local IDLE_CHECKS = 500 -- that find every process asleep, until nothing more is expected of them
local RECORDS_WORK = { once = true, queue = true }

-- With STOP_AT in its environment, zklua stops itself once, as by SIGSTOP, shortly before it starts a command:
-- at "environment" when it sets ZKLUA_HOLDER, and at "started-file" when it records the start.
--
-- With OWN_GROUP, the program gets a process group of its own, and is killed when the test exits. The test's group
-- may be orphaned, as under setsid, and then the kernel can send it SIGHUP and SIGCONT if a member is stopped.
local HOOKS = [[
#define _GNU_SOURCE
#include <dlfcn.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
__attribute__((constructor)) static void leave_group(void) {
    if (getenv("OWN_GROUP") == NULL) return;
    if (unsetenv("OWN_GROUP") != 0 || setpgid(0, 0) != 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) != 0) _exit(99);
}
static void reach(const char *step, int nth) {
    static int count;
    const char *wanted = getenv("STOP_AT");
    if (wanted != NULL && strcmp(wanted, step) == 0 && ++count == nth) raise(SIGSTOP);
}
int setenv(const char *name, const char *value, int replace) {
    if (strcmp(name, "ZKLUA_HOLDER") == 0) reach("environment", 1);
    return ((int (*)(const char *, const char *, int))dlsym(RTLD_NEXT, "setenv"))(name, value, replace);
}
ssize_t write(int file, const void *bytes, size_t size) { /* the first such line only tests for free space */
    if (size == 8 && memcmp(bytes, "started\n", 8) == 0) reach("started-file", 2);
    return syscall(SYS_write, file, bytes, size);
}
]]

local M = {}

--- The commands that run a program under a lease.
M.HOLDERS = { "lock /p", "semaphore /p 1", "elect /p", "once /p", "queue take -t 1 /q" }

local function cpu_ticks(pid)
  local user, system = proc.read(pid, "stat"):match(".*%)" .. (" %S+"):rep(11) .. " (%d+) (%d+)")
  return tonumber(user or 0) + tonumber(system or 0)
end

-- Whether the process or a descendant is running, or waits for a CPU or a disk.
local function is_busy(pid)
  for _, child in ipairs(proc.children(pid)) do
    if is_busy(child) then
      return true
    end
  end
  return (proc.state(pid) or ""):find("[RD]") ~= nil
end

--- Whether the process exists, and has not been sent SIGKILL.
---@param pid integer|string
---@return boolean
function M.lives(pid)
  local pending = proc.read(pid, "status"):match("\nShdPnd:%s*%x-(%x)%x%x\n")
  return pending ~= nil and tonumber(pending, 16) % 2 == 0 and proc.lives(pid)
end

--- One zklua with its command.
---@class tests.Supervised
---@field front tests.Program
---@field keeper integer|nil  nil if zklua has exited at once
---@field records_work boolean  it is `once` or `queue`, which record a command's success
---@field child integer|nil  set by the test: a process of the command that must not outlive zklua
local Run = {}
Run.__index = Run

-- Returns the first true value of `condition`. Raises as soon as that is false although `is_hopeless` was true before.
function Run:_wait(condition, is_hopeless)
  local deadline = uv.hrtime() + LIMIT * 1e9
  repeat
    local is_last = is_hopeless and is_hopeless(self) or uv.hrtime() > deadline
      or is_hopeless and self.keeper and cpu_ticks(self.keeper) > BUSY_TICKS
    uv.run("nowait")
    local value = condition()
    if value then
      return value
    end
    uv.sleep(TICK * 1000)
  until is_last
  error(("waited in vain; exit status: %s; stdout:\n%s\nstderr:\n%s")
    :format(self.front.code, self.front.stdout, self.front.stderr), 2)
end

function Run:_has_exited()
  return self.front.code and not (self.keeper and M.lives(self.keeper))
end

--- Waits until `condition` returns a true value, and returns that. Raises if zklua exits first. The clock stands still.
function Run:await(condition)
  return self:_wait(condition, self._has_exited)
end

--- As `await`, for what needs no server. So it also raises if the processes of the run have nothing left to do.
function Run:expect(condition)
  local idle = 0
  return self:_wait(condition, function()
    idle = idle + ((is_busy(self.front.pid) or is_busy(self.keeper)) and 0 or 1)
    return idle > IDLE_CHECKS
  end)
end

--- Waits until standard output, or what `field` names, matches; returns the first capture. The clock stands still.
function Run:prints(pattern, field)
  return self:await(function() return self.front[field or "stdout"]:match(pattern) end)
end

--- As `await`, but the clock runs, at most as fast as real time.
function Run:run_until(condition)
  return self:await(function()
    return condition() or self.clock:advance(TICK)
  end)
end

--- Runs the clock until zklua has exited, and returns the result of the program.
function Run:finish()
  self:run_until(function() return self:_has_exited() end)
  self:_wait(function() return self.front.open == 0 end, function() -- a process that was left would keep the pipes open
    return self.child and M.lives(self.child)
  end)
  return self.front:finish()
end

--- Waits until the process, by default the keeper, has been stopped.
function Run:stopped(pid)
  self:await(function() return proc.state(pid or self.keeper) == "T" end)
end

function Run:stop(pid)
  assert(uv.kill(pid, "sigstop"))
  self:stopped(pid)
end

function Run:guard()
  return proc.children(self.keeper)[1]
end

--- Wakes or continues the process, by default the keeper, and waits until it has done all that is due.
function Run:wake(pid)
  pid = pid or self.keeper
  for _ = 1, 2 do -- it may have read the clock just before the first signal
    local before = proc.read(pid, "status"):match("\nvoluntary[^\n]*")
    if M.lives(pid) then
      uv.kill(pid, "sigcont")
    end
    self:await(function()
      -- While a descendant is busy, the process may sleep only to wait for that.
      return not M.lives(pid) or proc.read(pid, "status"):match("\nvoluntary[^\n]*") ~= before and not is_busy(pid)
    end)
  end
end

--- Advances the clock, and wakes the keeper.
function Run:advance(seconds)
  self.clock:advance(seconds)
  self:wake()
end

---@class tests.SupervisedRuns
---@field dir string  the working directory of the commands
---@field clock tests.ManualClock
---@field servers string  set by `use`
---@field client zklua.Client  of the test, on the real clock
---@field proxy tests.Proxy|nil  between the runs and a server
local Runs = {}
Runs.__index = Runs

---@return tests.SupervisedRuns
function M.new()
  local dir = assert(uv.fs_realpath(assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-supervised-XXXXXX"))))
  return setmetatable({ dir = dir, clock = manual_clock(dir), _runs = {} }, Runs)
end

--- Gives the next runs a new chroot on `server`, or the servers that a string names. The queue /q gets one item.
---@param server tests.ApacheServer|string
function Runs:use(server)
  local direct = server
  self.servers = server
  if type(server) ~= "string" then
    local chroot = zkserver.fresh_path("supervised")
    self.proxy = proxies.start(server)
    self.servers, direct = self.proxy.connect_string .. chroot, server.connect_string .. chroot
  end
  self.client = assert(zk.connect(direct))
  assert(self.client:ensure("/"))
  assert(self.client:queue("/q"):put("item"))
end

--- Whether the job /p of `once`, or the item of /q, is recorded as done or dead-lettered.
---@return boolean
function Runs:has_finished_work()
  assert(self._runs[#self._runs].records_work, "only once and queue record their work")
  for _, run in ipairs(assert(self.client:once("/p"):runs())) do
    if run.state == "ok" then
      return true
    end
  end
  return #assert(self.client:children("/q")) == 0
end

--- Starts `zklua -s SERVERS WORDS -- sh -c SCRIPT`, whose standard input stays open.
---@param words string  separated by spaces
---@param script string
---@param stop_at string|nil  see HOOKS; returns when the keeper has stopped there
---@return tests.Supervised
function Runs:start(words, script, stop_at)
  local line = { program.zklua(), "-s", self.servers, "-timeout", "60000" }
  for word in (words .. " -- sh -c"):gmatch("%S+") do
    line[#line + 1] = word
  end
  line[#line + 1] = script
  local env = preload(self.dir .. "/hooks", HOOKS)
  env.LD_PRELOAD = self.clock.env.LD_PRELOAD .. " " .. env.LD_PRELOAD
  env.STOP_AT, env.OWN_GROUP = stop_at, "1"
  local run = setmetatable({ clock = self.clock, records_work = RECORDS_WORK[words:match("%S+")] or false }, Run)
  run.front = program.start(line, { env = env, cwd = self.dir, stdin = true })
  self._runs[#self._runs + 1] = run
  run:await(function()
    run.keeper = proc.children(run.front.pid)[1]
    return run.keeper or run.front.code
  end)
  if stop_at then
    run:stopped()
  end
  return run
end

-- The processes of the runs are those in `dir`, also if they have lost their parents.
function Runs:_kill_all()
  for name in uv.fs_scandir_next, assert(uv.fs_scandir("/proc")) do
    if name:find("^%d+$") and uv.fs_readlink(("/proc/%s/cwd"):format(name)) == self.dir then
      uv.kill(tonumber(name), "sigkill")
    end
  end
end

--- Kills the runs that have not exited, with all their processes, and undoes `use`.
function Runs:reset()
  for _, run in ipairs(self._runs) do
    run:_wait(function() return run.front.open == 0 or self:_kill_all() end)
    run.front:finish()
  end
  self.client:close()
  if self.proxy then
    self.proxy:stop()
  end
  self._runs, self.proxy = {}, nil
end

function Runs:remove()
  os.execute("rm -rf '" .. self.dir .. "'")
end

return M
