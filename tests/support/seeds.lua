--- Which seeds a search takes: ZKLUA_SEEDS says how many from 1 on, "15", or which, "16-21". tests/jobs.lua
--- sets it for each job. Without it, the default seeds start at ZKLUA_SPECS_FIRST_SEED, or at 1.

--- The first and the last.
---@param default integer  how many without ZKLUA_SEEDS
---@param share number|nil  of a search that takes so many seeds for each of the others; default 1
---@return integer first, integer last
return function(default, share)
  local given = os.getenv("ZKLUA_SEEDS") or ("%s-%d"):format(os.getenv("ZKLUA_SPECS_FIRST_SEED") or 1, default)
  local first, last = given:match("^(%d+)%-(%d+)$")
  first, last = tonumber(first or 1), tonumber(last or given)
  if not last or last < first then
    error(("ZKLUA_SEEDS is a number, or two as in 16-21: %q"):format(given), 0)
  end
  share = share or 1
  return math.floor((first - 1) * share) + 1, math.ceil(last * share)
end
