--- Reads the errors of busted's `assert`, which raises a table where Lua's raises a string.
local M = {}

-- Whether a message comes from `assert.equal` or the like, which must fail the test even if it quotes an interruption.
-- Only the text differs: luassert adds what it expected, and shows values as `(type) value`.
---@param message any
---@return boolean
local function is_expectation(message)
  return type(message) == "string"
    and (message:find("\nExpected") or message:find("\n%(") or message:find("%(string%) '")) ~= nil
end

--- Returns the message of busted's `assert(value, message)`, and any other error unchanged.
---@param failure any
---@return any
function M.unwrap(failure)
  local meta = getmetatable(failure)
  local show = type(meta) == "table" and rawget(meta, "__type") == "failure" and rawget(meta, "__tostring")
  local is_busted = type(show) == "function" and debug.getinfo(show, "S").source:find("busted.core")
  return is_busted and not is_expectation(failure.message) and M.unwrap(failure.message) or failure -- they can nest
end

return M
