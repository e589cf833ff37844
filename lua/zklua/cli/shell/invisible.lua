--- Words the warning about an invisible character in a path, a command or a password. It names the character and quotes
--- nothing, because any word may be a password. The character is never removed.
local core = require "zklua.core"

local M = {}

--- Returns a warning if `text` has an invisible character.
---@param what string  the subject of the warning
---@param text string
---@param separators string|nil  a space counts beside these and at either end; nil: spaces, tabs and LF are fine
---@return string|nil
function M.warning(what, text, separators)
  local found = core.invisible(text, separators)
  return found and ("%s %s; remove it if it is not intended"):format(what, found)
end

return M
