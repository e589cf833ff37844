--- Runs one health check: a shell command in its own process group, with a time limit.
local uv = require "luv"
local visible = require "zklua.cli.display.visible"

local M = {}

local OUTPUT_MAX = 200 -- bytes kept of the end of the output
local FILE_OUTPUT_MAX = 2000 -- the same for the check of a file, whose diagnosis can have several lines

-- Arguments: the command as $0, the file for its standard input, and NAME=VALUE for each variable.
local LAUNCHER = 'echo $$; exec <"$1" >&2; shift; for pair do export "$pair"; done; exec /bin/sh -c "$0"'
local WATCHDOG = 'read group && { read line; kill -9 "-$group"; }; test -z "$0" || rm -f "$0"'

--- A temporary file to check. It is the check's standard input, and is removed if this process dies during the check.
---@class zklua.hold.CheckedFile
---@field name string  an absolute path
---@field env table<string, string|integer>  additional variables for the check

---@param output string
---@param has_all_lines boolean  join the lines, instead of taking the last
---@return string  one line with ": " before it, safe for a log; empty if there is no output
local function excerpt(output, has_all_lines)
  local line = output:match(has_all_lines and "^%s*(.*%S)" or "([^\n]*%S)%s*$")
  return line and ": " .. visible.line((line:gsub("\r?\n%s*", " | "))) or ""
end

-- Starts a shell that kills the check's process group if this process dies, which closes the shell's input.
-- Returns the function that stops the shell. If the shell cannot start, the check runs without it.
---@param runtime zklua.Runtime
---@param input { read: integer, write: integer }  a pipe, to which the check writes its process id before it begins
---@param file zklua.hold.CheckedFile|nil
---@return fun()
local function start_watchdog(runtime, input, file)
  local exited = runtime:event()
  local process = uv.spawn("/bin/sh", {
    args = { "-c", WATCHDOG, file and file.name or "" }, stdio = { input.read }, detached = true,
  }, function()
    exited:set()
  end)
  return function()
    if process then
      if uv.is_active(process) then
        uv.process_kill(process, "sigkill")
        runtime:shield(exited.wait, exited)
      end
      uv.close(process)
    end
    uv.fs_close(input.read)
    uv.fs_close(input.write)
  end
end

--- Returns true if the check passed, false and the reason if it failed, and nil if the task was cancelled.
--- In each case the check's process group has been killed.
---@param runtime zklua.Runtime
---@param command string
---@param timeout number  seconds
---@param file zklua.hold.CheckedFile|nil
---@return boolean|nil passed, string|nil reason
function M.run(runtime, command, timeout, file)
  local ends, problem = uv.pipe({ nonblock = true }, { nonblock = false })
  if not ends then
    return false, "cannot start it: " .. problem
  end
  local input, why = uv.pipe({ nonblock = false }, { nonblock = false })
  if not input then
    uv.fs_close(ends.read)
    uv.fs_close(ends.write)
    return false, "cannot start it: " .. why
  end
  local stop_watchdog = start_watchdog(runtime, input, file)
  local exited, output, failure = runtime:event(), "", nil
  local args = { "-c", LAUNCHER, command, file and file.name or "/dev/null" }
  for name, value in pairs(file and file.env or {}) do
    args[#args + 1] = name .. "=" .. value
  end
  local process, pid = uv.spawn("/bin/sh", {
    args = args, stdio = { nil, input.write, ends.write }, detached = true,
  }, function(code, signal)
    failure = signal ~= 0 and "killed by signal " .. signal or code ~= 0 and "exit status " .. code or nil
    exited:set()
  end)
  uv.fs_close(ends.write)
  if not process then
    uv.fs_close(ends.read)
    stop_watchdog()
    return false, "cannot start it: " .. pid
  end
  local pipe = uv.new_pipe(false)
  uv.pipe_open(pipe, ends.read)
  uv.read_start(pipe, function(_, chunk)
    output = (output .. (chunk or "")):sub(-(file and FILE_OUTPUT_MAX or OUTPUT_MAX))
  end)
  local has_exited = exited:wait(timeout)
  uv.kill(-pid, "sigkill")
  stop_watchdog()
  if not has_exited then
    runtime:shield(exited.wait, exited, timeout) -- a process that waits for a hung disk does not even die
    failure = ("timed out after %g s"):format(timeout)
  end
  uv.close(pipe)
  uv.close(process)
  if has_exited == nil then
    return nil
  end
  return not failure, failure and failure .. excerpt(output, file ~= nil)
end

return M
