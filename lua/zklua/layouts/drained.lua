--- Whether an instance of a service has been taken out of service, by the rules of the framework that registered it.
local M = {}

-- As Java's Boolean.parseBoolean reads a parameter of Dubbo: nil if it is absent or empty.
local function flag(value)
  if value == nil or value == "" then
    return nil
  end
  return tostring(value):lower() == "true"
end

--- Dubbo: `disabled=true` or `enabled=false` among the parameters of a provider.
---@param parameters table<string, any>
---@return boolean
function M.dubbo(parameters)
  return flag(parameters.disabled) == true or flag(parameters.enabled) == false
end

--- An instance in Curator's JSON: Curator's `enabled`, Spring Cloud's `instance_status`, where anything but UP or
--- blank means drained, or the parameters of Dubbo 3's application-level discovery.
---@param fields table
---@return boolean
function M.curator(fields)
  local payload = type(fields.payload) == "table" and fields.payload or {}
  local metadata = type(payload.metadata) == "table" and payload.metadata or {}
  local status = tostring(metadata.instance_status or "")
  if fields.enabled == 0 or tostring(fields.enabled):lower() == "false" then -- Jackson accepts 0 and "false" too
    return true
  elseif status:find("%S") and status:upper() ~= "UP" then
    return true
  end
  return tostring(payload["@class"]):find("^org%.apache%.dubbo%.") ~= nil and M.dubbo(metadata)
end

return M
