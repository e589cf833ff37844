--- The metadata and the weight of a service instance, wherever Curator, Spring Cloud and Dubbo keep them.
local M = {}

--- The largest weight: that of a Java int.
M.WEIGHT_MAX = 2147483647

local WEIGHT_MIN = 0.001 -- of a positive weight
local NONE = {}

-- The payload, and the `metadata` in it that Spring Cloud and Dubbo 3 write.
local function tables_of(instance)
  local payload = type(instance.payload) == "table" and instance.payload or NONE
  return payload, type(payload.metadata) == "table" and payload.metadata or NONE
end

-- Up to release 2.7.0, Dubbo registers the settings of <dubbo:provider> with a prefix.
local function from_dubbo_url(instance, payload, name)
  return instance.scheme and (payload["default." .. name] or name == "scheme" and instance.scheme) or nil
end

--- A scalar as text that is the same on every Lua version; nil for any other value.
---@param value any
---@return string|nil
function M.text(value)
  if type(value) == "number" then
    return (value % 1 == 0 and "%.0f" or "%.14g"):format(value)
  end
  return type(value) == "string" and value or type(value) == "boolean" and tostring(value) or nil
end

--- The text of one entry of an instance's metadata.
---@param instance zklua.Instance
---@param name string
---@return string|nil
function M.get(instance, name)
  local payload, metadata = tables_of(instance)
  return M.text(metadata[name]) or M.text(payload[name]) or from_dubbo_url(instance, payload, name)
end

--- The registered weight; nil if there is none, and nil and true if it is invalid.
---@param instance zklua.Instance
---@param override string|nil  the value after Dubbo's rules
---@return number|nil, boolean|nil
function M.weight(instance, override)
  local payload, metadata = tables_of(instance)
  local given = override or payload.weight or metadata.weight or from_dubbo_url(instance, payload, "weight")
  local weight = tonumber(given or "")
  if weight and (weight >= 0 or instance.scheme) and weight <= M.WEIGHT_MAX then
    return weight > 0 and math.max(weight, WEIGHT_MIN) or 0
  end
  return nil, given and true
end

--- The weight of an instance that has registered none: 100 in Dubbo, else 1 as in Spring Cloud and nginx.
---@param instance zklua.Instance
---@return integer
function M.default_weight(instance)
  local class = tostring(tables_of(instance)["@class"])
  return (instance.scheme or class:find("^org%.apache%.dubbo%.")) and 100 or 1
end

return M
