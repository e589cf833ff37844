--- Reads the errors of busted's `assert`, which raises a table where Lua's raises a string.
local M = {}

--- Returns the message of busted's `assert(value, message)`, and any other error unchanged.
---@param failure any
---@return any failure, boolean is_expectation  it comes from `assert.equal` or the like, and must fail the test
function M.unwrap(failure)
  local meta = getmetatable(failure)
  local show = type(meta) == "table" and rawget(meta, "__type") == "failure" and rawget(meta, "__tostring")
  if type(show) ~= "function" or not debug.getinfo(show, "S").source:find("busted.core") then
    return failure, false
  elseif type(failure.message) == "string" and (failure.message:find("\n") or failure.message:find("%(string%) '")) then
    return failure, true -- only the text differs: an expectation adds lines to a message, or quotes it as a value
  end
  return M.unwrap(failure.message) -- assert(pcall(...)) nests them
end

return M
