--- Conditional writes for a version that was read from a stat.
---
--- A data version is a signed 32-bit number that wraps around, so a node can be at version -1. In a request -1 means
--- "any version". A write to such a node is therefore followed, in the same multi, by a check that it made version 0.
local versions = {}

local ANY = -1

--- Adds a write that succeeds only if the node is at `version`.
---@param transaction zklua.Transaction
---@param path string
---@param data string
---@param version integer
---@return zklua.Transaction
function versions.add_set(transaction, path, data, version)
  transaction:set(path, data, { version = version })
  return version == ANY and transaction:check(path, { version = 0 }) or transaction
end

--- Adds a check that the node is at `version`. At -1 that takes a write of the node's own `data`.
---@param transaction zklua.Transaction
---@param path string
---@param data string
---@param version integer
---@return zklua.Transaction
function versions.add_check(transaction, path, data, version)
  if version == ANY then
    return versions.add_set(transaction, path, data, version)
  end
  return transaction:check(path, { version = version })
end

--- As `client:set`, but `options.version` is always a condition, also when it is -1.
---@param client zklua.Client
---@param path string
---@param data string
---@param options { version: integer, deadline: number|nil, fail_fast: boolean|nil, repeatable: any }
---@return zklua.Stat|nil stat, string|nil message, string|nil code
function versions.set(client, path, data, options)
  if options.version ~= ANY then
    return client:set(path, data, options)
  end
  local results, message, code = versions.add_set(client:transaction(), path, data, ANY)
    :commit({ deadline = options.deadline, fail_fast = options.fail_fast, repeatable = options.repeatable })
  return results and results[1].stat, message, code
end

return versions
