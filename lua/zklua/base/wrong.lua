--- Wrong use is reported where the program made it: at the innermost line that is not the
--- library's, however many of its functions lie between.
local caller = require "zklua.base.caller"

--- Raises `message` at the program's line.
---@param message string
return function(message)
  error(message, caller() or 0)
end
