--- Runs a command for as long as something is held, and never longer.
---
--- Who holds something learns late that it is gone: no server answers, or this process stood still.
--- So the command gets SIGTERM while it is certain that nobody else can have it yet, and SIGKILL, with
--- all below it, before anybody can. src/main/supervisor/front.h tells which process does that when.
--- That order holds for session expiry only: if the holder's node is deleted, the next holder starts at once.
local connect_string = require "zklua.session.connect_string"
local duration = require "zklua.cli.display.duration"
local fresh_lease = require "zklua.contender.held.fresh_lease"
local renewals = require "zklua.session.renewal"
local servers = require "zklua.session.servers"
local programs = require "zklua.cli.shell.programs"
local started_file = require "zklua.cli.verbs.hold.started_file"
local uv = require "luv"
local value_options = require "zklua.cli.shell.value_options"

local M = { TRIES = { least = 1, most = 9007199254740992 } } -- the range of --tries

--- The exit status by code, as sysexits.h has it; 76 is what that has no use for here.
local STATUS = {
  USAGE = 64, NOTCONNECTED = 69, CONNECTIONLOSS = 69, TIMEOUT = 69, BUSY = 75, EMPTY = 75,
  NODEEXISTS = 75, LOST = 70, SESSIONEXPIRED = 70, EXHAUSTED = 76,
}
function M.status()
  return STATUS
end
local LOST, CANNOT_RUN = 70, 126
M.KILL_AFTER = 5 -- seconds from SIGTERM to SIGKILL at a time limit or after failed checks, as in zk.run
M.TIMED_OUT = 124 -- the exit status of timeout(1)

--- The end of the help of `lock`, `once` and `elect`.
---@param own string|nil  the statuses from 70 to 124, which depend on the command
---@return string
function M.status_help(own)
  return [[
Exit status: that of COMMAND, or the signal that terminated it. If zklua itself fails, it is
64 for a usage error, invalid servers in -s, or if no server is specified and there is no terminal;
69 if ZooKeeper is unreachable at the start (later, a waiter keeps trying);
]] .. (own and own .. ";\n" or "") .. [[
126 if COMMAND cannot be run, and 127 if it is not found;
2 for an invalid option before the command's name, or an error in ZKLUA_AUTH, ZKLUA_ACL or rc.lua;
1 for any other error, such as NOAUTH, AUTHFAILED, FOREIGN, QUOTAEXCEEDED or --readonly.
With --compat, errors that would give 64, 69, 75 or 76 give 1.

COMMAND can exit with these statuses too. To tell "never ran" from "ran and failed", pass a new file
from `mktemp` to --started-file. Afterwards, `[ -s FILE ]` is false if COMMAND never started. Do not
reuse a file: another run truncates it, and a usage error may leave it unchanged.]]
end

local TERM, KILL, CONT = 15, 9, 18
local SIGNALS = 128 -- a shell adds the number of the signal to this

--- Of the session's timeout: how long before the end SIGKILL comes, and how long before that SIGTERM.
local MARGIN, GRACE = 1 / 6, 1 / 6
--- A follower of Apache's tells the leader once in half a tick who is alive, and a tick is 2 s. Of a
--- short timeout, a quarter.
local MARGIN_LEAST, MARGIN_MOST = 1, 1 / 4
--- Of the session's timeout: how long before the end SIGKILL comes if the lease allows for that report itself. With
--- GRACE it stays below a fifth, from which src/client/lease.c renews more often.
local MARGIN_AFTER_LAG = 1 / 40
--- Of the session's timeout: how long a command waits for a lease that is long enough to start with.
local START_WAIT = 2 / 3
--- Seconds that there are to reach a server, however short the wait for others is to be; and with a list of
--- servers or a host name, where each hung server takes up to a second.
local REACH_LEAST, REACH_LIST = 1, 3
--- Seconds for what a command that was ended leaves behind, to end as well.
local LEFTOVERS = 2
--- Seconds of waiting for an earlier command on `local:` until a warning is logged and polling slows down.
local SEAL_WARNING = 1

-- Beginning ------------------------------------------------------------------

local function is_on_a_terminal()
  return uv.guess_handle(0) == "tty" or uv.guess_handle(2) == "tty"
end

-- The client. Nobody runs a job on ten machines under a lock of each of them because a line is
-- missing in a file: where a program is to exclude others, a server has to be named, unless a person
-- sees what is said. With `options` for zk.connect, it is a new client with a session of its own.
local function client_of(sh, options)
  local root = sh.root or sh
  if not root._connect.servers and not is_on_a_terminal() then
    local named, source = servers.find(sh.runtime.servers, sh.runtime.scheduler.machine)
    if named == connect_string.LOCAL and not source then
      return nil, "no server specified, and your local server cannot coordinate with other hosts or users; set one "
        .. 'with -s HOST:PORT, ZKLUA_SERVER or server = "HOST:PORT" in /etc/zklua.conf, or use '
        .. "-s local: to coordinate only your own processes on this host", "USAGE"
    end
  end
  if options then
    return sh:another_client(options)
  end
  return sh:client()
end

--- A new client that connects in the background, for a command that must start although no server answers.
---@return zklua.Client|nil client, string|nil message, string|nil code
function M.background_client(sh)
  return client_of(sh, { wait = false })
end

-- In the console, which has no process to spare, it is a program of its own with a session like ours. It has
-- the terminal, and Ctrl-C is for it, too.
local function elsewhere(sh, args)
  local client, message, code = sh:client()
  if not client then
    return nil, message, code
  end
  local options = client.connection.options
  if connect_string.kind(options.endpoints[1]) == "memory" then
    return nil, "this command runs in a separate process, which cannot reach memory:; connect to another server",
      "USAGE"
  end
  local line = { "-s", table.concat(client.connection.endpoints, ",") .. (options.chroot or ""),
    "-timeout", ("%d"):format(options.session_timeout * 1000), "--request-max", tostring(options.request_max) }
  local is_command, takes_value = false, value_options(sh.verb.options)
  for i, word in ipairs(sh.words) do
    is_command = is_command or word == "--"
    local is_path = i > 1 and not is_command and word == args.path and not takes_value[sh.words[i - 1]]
    line[#line + 1] = is_path and sh:path(word) or word
  end
  local logins, status = {}, nil
  for i, credential in ipairs(client.connection.credentials) do
    logins[i] = credential[1] .. ":" .. credential[2]
  end
  local what = ({ lock = "lock", elect = "election" })[sh.words[1]]
  local contest = what and sh.runtime.on_contend -- see console/own_holds.lua
    and sh.runtime.on_contend(what, client, { what = what, path = sh:path(args.path) }, true) or {}
  status, message, code = programs.run(sh, uv.exepath(), line, { ZKLUA_AUTH = table.concat(logins, "\n") })
  contest.held = false
  if not status then
    return nil, message, code
  elseif status ~= 0 then
    -- --quiet hides only the default status of a skipped run: the status of -E may be a usual one of COMMAND.
    local is_hidden = args.quiet and status == STATUS.BUSY and not args.conflict_exit_code
    return nil, is_hidden and "" or ("%s exited with status %d"):format(sh.words[1], status), "COMMAND"
  end
  return true
end

--- The client, within the time that there is for all of it.
---@param wait string|nil  of an option
---@return zklua.Client|nil client, string|nil message, string|nil code
function M.client(sh, wait)
  local seconds = wait and duration.read(wait)
  if not seconds then
    return client_of(sh)
  end
  local endpoints = sh:endpoints()
  seconds = math.max(seconds, endpoints and connect_string.has_several(endpoints) and REACH_LIST or REACH_LEAST)
  local ok, client, message, code = sh.runtime:timeout(seconds, client_of, sh)
  if not ok then
    return nil, ("TIMEOUT: could not connect to a server within %g s"):format(seconds), "TIMEOUT"
  end
  return client, message, code
end

--- Makes the `run` of a verb that runs a command: fn(sh, args, client, command, ...), where `command`
--- has the functions of src/main/modules/command.c.
---@param connect function|nil  returns the client; default: M.client
function M.apart(fn, connect)
  return function(sh, args, ...)
    local is_clear, why = started_file.clear(args.started_file)
    if not is_clear then
      return nil, why, "USAGE"
    end
    local found, command = pcall(require, "zklua.command")
    if not found or not command.is_there then
      return elsewhere(sh, args)
    end
    local ok, problem, status = command.begin()
    if not ok then
      return M.finish(sh, command, nil, problem, status)
    end
    local client, message, code = (connect or M.client)(sh, args.wait)
    if not client then
      return nil, message, code
    end
    return fn(sh, args, client, command, ...)
  end
end

--- Who we are to others: the process that our caller knows.
function M.id(client, command)
  return client.id:gsub("%d+$", "") .. command.pid
end

-- Beginning where another was killed -----------------------------------------

--- The server of `local:` ends a session as soon as its process is gone, and what that has run may live
--- a moment longer. So there, who runs something also has a lock of this machine, which its guard
--- and its front keep until all of it has ended.
local function seal(client, command, held, path)
  local endpoint = client.connection.options.endpoints[1]
  if connect_string.kind(endpoint) ~= "local" then
    return nil
  end
  local file = connect_string.directory(endpoint) .. "/commands.lock"
  local descriptor = command.seal(file, client:resolve(path))
  local warn_at, warned = client.runtime:now() + SEAL_WARNING, false
  while descriptor == false and held:valid() and client.runtime:sleep(warned and 0.1 or 0.002) do
    descriptor = command.seal(file, client:resolve(path))
    if descriptor == false and not warned and client.runtime:now() >= warn_at then
      warned = true
      client.connection:log("warning", ("%s: waiting for the processes of an earlier command to exit; "
        .. "if the zklua that started it is stopped, continue it with fg or kill -CONT"):format(path))
    end
  end
  return descriptor
end

local function unseal(descriptor)
  if descriptor then
    uv.fs_close(descriptor)
  end
end

-- Watching over it -----------------------------------------------------------

--- When the command gets SIGTERM and SIGKILL, if the session may expire at `deadline`. All in seconds.
---@param deadline number
---@param timeout number  of the session
---@param has_lag boolean|nil  `deadline` already allows for a follower's report: see src/client/lease.h
---@return number term_at, number kill_at
function M.signal_times(deadline, timeout, has_lag)
  local kill_at = deadline - (has_lag and timeout * MARGIN_AFTER_LAG
    or math.max(timeout * MARGIN, math.min(MARGIN_LEAST, timeout * MARGIN_MOST)))
  return kill_at - timeout * GRACE, kill_at
end

-- Returns the signal times under `held`, and the seconds from SIGTERM to the end of the lease.
---@param held zklua.Held
---@return number term_at, number kill_at, number margin
local function times_under(held)
  local session = held._node.session
  local plan = not (held._over or held.lost:is_set()) and session.alive and session.core:lease_plan(0)
    or { ends = -1, timeout = session.timeout, lag = 0 }
  local term_at, kill_at = M.signal_times(plan.ends, plan.timeout, plan.lag > 0)
  return term_at, kill_at, plan.ends - term_at
end

local Run = {}
Run.__index = Run

-- Says how long it is ours; what is due is done at once. Returns after how many seconds to look again,
-- and when the command will have to end.
function Run:hold()
  local held = self.held
  if not held then
    self.command.hold(self.what, 0, 0) -- never
    return nil
  end
  local end_at, kill_at = times_under(held)
  local next_at = self.command.hold(self.what, end_at, kill_at)
  return next_at and math.max(next_at - self.runtime:now(), 0) or math.huge, end_at
end

-- Ends all that still lives below us: asks it, waits a little, and then does not ask. Who is another user's
-- ends when it likes.
function Run:end_all(patience)
  local runtime, signal = self.runtime, self.command.signal
  local deadline = runtime:now() + patience
  local pause = signal(TERM) and signal(CONT)
  while pause do
    pause = signal(runtime:now() < deadline and 0 or KILL)
    if pause then
      self:hold()
      runtime:sleep(pause)
    end
  end
end

-- Waits for the end of the command. Our caller's signals go to it, not to us: when our own waits are
-- ended, it was not there yet, or the process that passes them on is gone.
function Run:wait()
  local ended = self.ended
  local function watch()
    while not self.has_ended do
      local pause = self:hold()
      local _, message, code = ended:wait(pause)
      if code and not self.has_ended then
        return message, code
      end
    end
  end
  local _, code = watch()
  if not code then
    return
  end
  self.runtime:shield(function()
    local _, is_alone = self.command.asked()
    if is_alone then
      self.command.signal(KILL)
    elseif code ~= "LOST" then
      self.command.signal(TERM)
      self.command.signal(CONT)
    end
    watch()
  end)
  self.stopped = code ~= "LOST"
end

local function is_late(runtime)
  local task = runtime:current()
  return task and select(2, task:cut_short()) == "TIMEOUT"
end

---@class zklua.hold.Options
---@field kind string  "lock"
---@field path string
---@field held zklua.Held|nil  what it runs under; nil: nothing that could be another's
---@field leaves boolean|nil  it is told to end when somebody asks for what is held
---@field env table<string, string>|nil  beside what the caller has
---@field input string|nil  what it reads; default: what the caller gives
---@field started_file string|nil  the value of --started-file
---@field timeout number|nil  the time limit of the calling task, which causes SIGTERM; this adds the SIGKILL
---@field on_start fun()|nil  called when the command has started
---@field on_exit (fun(): number|nil)|nil  called when it has exited, before its remaining processes are terminated; may
---  return the seconds until they get SIGKILL, even after a normal exit

---@class zklua.hold.Result
---@field code integer|nil    its exit status; nil: a signal ended it
---@field signal integer|nil
---@field lost boolean        it was told to end because what is held might have been another's, or is to be;
---  then there is neither code nor signal if it had not begun
---@field stopped boolean     somebody wants an end of all of it
---@field is_late boolean|nil  the calling task has reached its time limit

--- Runs it; or nil and a message where it cannot be started, and the status that a shell has then.
---@param words string[]
---@param options zklua.hold.Options
---@return zklua.hold.Result|nil, string|nil message, integer|nil status
function M.run(client, command, words, options)
  local runtime, held = client.runtime, options.held
  local self = setmetatable({
    client = client, runtime = runtime, command = command, held = held,
    what = options.kind .. " " .. options.path,
    ended = runtime:event(), has_ended = false, stopped = false,
  }, Run)
  if held then
    uv.os_setenv("ZKLUA_TOKEN", held.token_text)
    uv.os_setenv("ZKLUA_TOKEN_DECIMAL", ("%d"):format(held.token))
    uv.os_setenv("ZKLUA_HOLDER", M.id(client, command))
  end
  for name, value in pairs(options.env or {}) do
    uv.os_setenv(name, value)
  end
  local sealed = held and seal(client, command, held, options.path)
  local margin = held and select(3, times_under(held))
  local start_by = held and runtime:now() + held._node.session.timeout * START_WAIT
  local is_stopped = held and not fresh_lease.await(held, margin, start_by) and command.asked()
  local unmark, problem = started_file.mark(options.started_file) -- may be slow, so before the deadline is checked
  if unmark and options.started_file and select(2, command.asked()) then
    unmark() -- the caller may have seen zklua exit with the file still empty
    unmark, problem = nil, "zklua was killed before the command started"
  end
  if not unmark then
    unseal(sealed)
    return nil, problem, CANNOT_RUN
  end
  local _, end_at = self:hold()
  if sealed == false or is_stopped or end_at and runtime:now() >= end_at then
    unmark()
    unseal(sealed)
    local stopped = command.asked() ~= nil
    if not stopped then
      client.connection:log("warning", self.what .. " was lost before the command started")
    end
    return { lost = true, stopped = stopped, is_late = is_late(runtime) }
  end
  local descriptor, message, status = command.start(words, options.input, sealed)
  if not descriptor then
    unmark()
    command.release()
    unseal(sealed)
    return nil, message, status
  end
  local poll = uv.new_poll(descriptor)
  uv.poll_start(poll, "r", function()
    uv.poll_stop(poll)
    self.has_ended = true
    self.ended:set()
  end)
  local off = held and held.lost:on(function()
    self:hold()
    self.ended:set()
  end)
  local left = false
  local off_asked = options.leaves and held.asked:on(function()
    left = true
    client.connection:log("warning",
      self.what .. ": another candidate was appointed; sending SIGTERM to the command")
    command.signal(TERM)
    command.signal(CONT)
  end)
  local stop_renewing = held and renewals.add(held._node.session, margin, function()
    self:hold()
  end)
  if options.on_start then
    options.on_start()
  end
  local killer = options.timeout and runtime:daemon(function()
    return runtime:sleep(options.timeout + M.KILL_AFTER) and command.signal(KILL)
  end)
  self:wait()
  if killer then
    killer:cancel()
  end
  local patience = options.on_exit and select(2, runtime:shield(options.on_exit))
  if off_asked then
    off_asked()
  end
  uv.close(poll)
  local code, signal, lost = command.collect(descriptor)
  local asked = command.asked()
  if signal or lost or left or asked or self.stopped or patience then
    runtime:shield(self.end_all, self, lost and 0 or patience or LEFTOVERS)
  end
  if held then
    stop_renewing()
    off()
  end
  command.release()
  unseal(sealed)
  return { code = code, signal = signal, lost = lost or left, stopped = asked ~= nil or self.stopped,
    is_late = is_late(runtime) }
end

--- Whether what it was to do is done: it has ended by itself, and well. One that was told to end may say so,
--- too, and has only cleaned up.
---@param result zklua.hold.Result|nil
function M.is_done(result)
  return result ~= nil and result.code == 0 and not result.lost and not result.stopped
end

--- The `reason` of a failed run, as `once` and `queue` store it. Scripts compare these forms: do not reword them.
---@param result zklua.hold.Result
---@return string
function M.describe(result)
  if result.lost then
    return "was cut short, for what it ran under was in doubt"
  elseif result.signal then
    return "was ended by signal " .. result.signal
  end
  return (result.stopped and "was told to end: " or "") .. "exit status " .. result.code
end

--- What zklua ends with: as the command did, or by the same signal.
---@param result zklua.hold.Result|nil
---@param message string|nil
---@param status integer|nil
---@return true|nil, string|nil, string|nil
function M.finish(sh, command, result, message, status)
  local root = sh.root or sh
  if not result then
    root.status = status
    return nil, message, "COMMAND"
  elseif result.lost then
    root.status = LOST
  elseif result.signal then
    command.end_by(result.signal)
    root.status = SIGNALS + result.signal
  else
    root.status = result.code
  end
  return true
end

--- The same where status 0 says that something is done: who was told to end, and did that with 0, ends by
--- the signal that has told him.
function M.finish_work(sh, command, result, message, status)
  if result and result.stopped and result.code == 0 then
    result = { signal = command.asked() or TERM, lost = result.lost }
  end
  return M.finish(sh, command, result, message, status)
end

--- What a verb returns when the command has done its work, and the servers do not know: why.
---@return nil, string, string|nil
function M.not_noted(message, code)
  return nil, message .. "; the command succeeded, but this could not be recorded, so it will run again", code
end

return M
