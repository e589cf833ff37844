--- Checks the options of a pick, and turns them into a strategy, a key and a pool's filter.
local check = require "zklua.base.check"
local metadata = require "zklua.layouts.metadata"
local pools = require "zklua.recipes.discovery.pool"
local readable = require "zklua.base.readable"
local sorted_keys = require "zklua.base.sorted_keys"
local wrong = require "zklua.base.wrong"

local USES_WEIGHTS = { weighted = true, hash = true }

---@class zklua.discovery.Request
---@field choose function  of pool.lua's `by`
---@field key string|nil
---@field filter zklua.discovery.Filter
---@field pool_key string  the same text for equal filters

local M = {}

--- The options that `pick` and `balance` share, as kinds of check.lua.
---@param more table<string, string>
---@return table<string, string>
function M.kinds(more)
  more.by, more.key, more.metadata = "string", "string|number", "table"
  return more
end

local function add_metadata(request, given)
  local wanted = {}
  for name, value in pairs(given) do
    if type(name) ~= "string" then
      wrong('metadata must map names to values, as in { zone = "a" }')
    end
    wanted[name] = metadata.text(value) or check.value(value, "string|number|boolean", "metadata." .. name)
  end
  for _, name in ipairs(sorted_keys(wanted)) do
    request.pool_key = ("%s %d %d %s"):format(request.pool_key, #name, #wanted[name], name) .. wanted[name]
  end
  request.filter.metadata = next(wanted) and wanted or nil
end

---@param options zklua.PickOptions|resty.zklua.BalanceOptions  checked against `kinds`
---@param default string  the strategy without `by`
---@param reachable true|nil  the instance must have an IP address and a port
---@return zklua.discovery.Request
function M.new(options, default, reachable)
  local by, key = options.by or default, options.key
  if not pools.by[by] then
    wrong(('by must be "round_robin", "random", "least", "sticky", "weighted" or "hash", not %q'):format(by))
  elseif by == "hash" and not key then
    wrong('by = "hash" requires a key; pass key = "" for a request that has none')
  elseif by ~= "hash" and key then
    wrong(('key requires by = "hash", not %q'):format(by))
  end
  local request = { choose = pools.by[by], key = key and metadata.text(key),
    filter = { weighted = USES_WEIGHTS[by], reachable = reachable },
    pool_key = USES_WEIGHTS[by] and (reachable and "wr" or "w") or reachable and "r" or "" }
  if options.metadata then
    add_metadata(request, options.metadata)
  end
  return request
end

--- What a request asks of an instance, to follow "no instance".
---@param request zklua.discovery.Request
---@return string
function M.describe(request)
  local filter, parts = request.filter, {}
  for i, name in ipairs(sorted_keys(filter.metadata or {})) do
    parts[i] = ("%s = %s"):format(readable.words(name), readable.words(filter.metadata[name]))
  end
  parts[#parts + 1] = filter.weighted and "a weight above 0" or nil
  parts[#parts + 1] = filter.reachable and "an IP address and port" or nil
  return "is in service with " .. table.concat(parts, ", ")
end

return M
