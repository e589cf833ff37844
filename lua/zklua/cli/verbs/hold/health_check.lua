--- Runs one health check: a shell command in its own process group, with a time limit.
local uv = require "luv"
local visible = require "zklua.cli.display.visible"

local M = {}

local OUTPUT_MAX = 200 -- bytes kept of the end of the output

---@param output string
---@return string  the last line with ": " before it, safe for a log; empty if there is none
local function last_line(output)
  local line = output:match("([^\n]*%S)%s*$")
  return line and ": " .. visible.line(line) or ""
end

-- Starts a shell that kills the check's process group if this process dies, which closes the shell's input.
-- Returns the function that stops the shell. If the shell cannot start, the check runs without it.
---@param runtime zklua.Runtime
---@param input { read: integer, write: integer }  a pipe, to which the check writes its process id before it begins
---@return fun()
local function start_watchdog(runtime, input)
  local exited = runtime:event()
  local process = uv.spawn("/bin/sh", {
    args = { "-c", 'read group && { read line; kill -9 "-$group"; }' }, stdio = { input.read }, detached = true,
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
---@return boolean|nil passed, string|nil reason
function M.run(runtime, command, timeout)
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
  local stop_watchdog = start_watchdog(runtime, input)
  local exited, output, failure = runtime:event(), "", nil
  local process, pid = uv.spawn("/bin/sh", {
    args = { "-c", 'echo $$; exec /bin/sh -c "$0" >&2', command }, stdio = { nil, input.write, ends.write },
    detached = true,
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
    output = (output .. (chunk or "")):sub(-OUTPUT_MAX)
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
  return not failure, failure and failure .. last_line(output)
end

return M
