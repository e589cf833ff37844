--- The option --started-file. An exit status cannot tell whether a command ran, because the command may exit with any
--- of zklua's own statuses. The file is written before the start, so an empty file always means that nothing ran.
local uv = require "luv"

local M = {}

local TEXT = "started\n"
local FLAGS = uv.constants.O_WRONLY + uv.constants.O_CREAT + uv.constants.O_NONBLOCK -- opening a FIFO would block
local MODE = tonumber("666", 8)

--- The entry for a command's `options`.
M.OPTION = { "--started-file FILE", "truncate FILE, and write a line to it if COMMAND starts" }

-- Writes the line, and then truncates the file to `size` bytes. So a full disk is found when the file is emptied,
-- before the command has used up an attempt of `once`. Returns whether the file was empty before, or nil and a message.
---@param name string
---@param size integer
---@return boolean|nil was_empty, string|nil message
local function replace(name, size)
  local descriptor, problem = uv.fs_open(name, FLAGS, MODE)
  local stat, done
  if descriptor then
    stat, problem = uv.fs_fstat(descriptor)
    if stat and stat.type ~= "file" then
      problem = "not a regular file"
    elseif stat then
      done, problem = uv.fs_write(descriptor, TEXT)
      local is_truncated, why = uv.fs_ftruncate(descriptor, done and size or math.min(size, stat.size))
      done, problem = done and is_truncated, problem or why
    end
    local is_closed, reason = uv.fs_close(descriptor) -- a network file system may report a failed write only now
    if not is_closed and size > 0 and done and stat.size == 0 then
      replace(name, 0) -- the command will not start
    end
    done, problem = done and is_closed, problem or reason
  end
  if not (stat and done) then
    local reason = tostring(problem):match("^E%u+: ([^:]*)") or problem
    return nil, ("cannot write --started-file %q: %s"):format(name, reason)
  end
  return stat.size == 0
end

--- Creates or empties the file.
---@param name string|nil  nil: the option was not given
---@return true|nil ok, string|nil message
function M.clear(name)
  local message = name and select(2, replace(name, 0))
  return not message or nil, message
end

--- Records that the command is about to start. Returns a function that reverts this, for a start that fails. It keeps
--- the record of an earlier start, because `elect` can run its command several times.
---@param name string|nil  nil: the option was not given
---@return function|nil revert, string|nil message
function M.mark(name)
  local was_empty, message
  if name then
    was_empty, message = replace(name, #TEXT)
  end
  return not message and function()
    M.clear(was_empty and name or nil)
  end or nil, message
end

return M
