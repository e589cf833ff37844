--- The values of ZKLUA_API. A value selects its release's behaviour wherever a later release has changed it.
---
--- The behaviour of 0.1 is in api_0_1.lua. That of later releases has no module: search for `is_0_3`,
--- `api_version.before` and `api.before`.
local api_version = {}

local RELEASES = { "0.1", "0.3", "0.4", "0.5", "0.6", "0.7", "1.0", "1.1", "1.2", "2.0" } -- oldest first

---@type table<string, integer>
local RANKS = { [""] = #RELEASES }
for rank, release in ipairs(RELEASES) do
  RANKS[release] = rank
end

--- Returns the error message for an unknown value, and nil for a known one.
---@param value string
---@return string|nil
function api_version.problem(value)
  return not RANKS[value] and ("invalid ZKLUA_API %q: use the release that the program was written for (%s), or "
    .. "unset it"):format(value, table.concat(RELEASES, ", ")) or nil
end

--- Whether the program was written for a release before `release`, and so keeps what that release changed.
---@param runtime zklua.Runtime
---@param release "0.4"|"0.5"|"0.6"|"0.7"
---@return boolean
function api_version.before(runtime, release)
  return (RANKS[runtime.api] or #RELEASES) < RANKS[release]
end

return api_version
