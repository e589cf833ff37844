--- 128 random bits as Curator and kazoo write them: with dashes (36 characters) or without.
local core = require "zklua.core"

---@param dashes boolean
---@return string
return function(dashes)
  local digits = core.random_hex(16)
  if not dashes then
    return digits
  end
  return (digits:gsub("^(........)(....)(....)(....)", "%1-%2-%3-%4-"))
end
