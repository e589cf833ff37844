--- The default destination of the library's messages, and the escaping of their text.
local core = require "zklua.core"
local escape = require "zklua.base.escape"

local M = {}

local TRACEBACK = "stack traceback:"

--- Returns a message with its control characters escaped. A message with a traceback keeps its lines, but they are
--- indented, so that none can pass for another message.
---@param message string
---@return string
function M.escape(message)
  if not message:find("\n" .. TRACEBACK, 1, true) then
    return escape.line(message)
  end
  return (escape.text(message):gsub("\n([^\t\n][^\n]*)", function(line)
    return line ~= TRACEBACK and "\n\t" .. line or nil
  end))
end

--- Writes whole lines to standard error without blocking, or to the object that the program has put in its place.
---@param text string
function M.write(text)
  if not core.write_stderr(io.stderr, text) then
    io.stderr:write(text)
  end
end

--- The `log` option of a client that the library keeps quiet. It does not count as a logger of the program.
--- A standard function without effects, because each simulated process loads its own copy of this module.
M.discard = rawequal

return M
