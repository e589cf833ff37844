--- Dubbo's rules in SERVICE/configurators, which Dubbo Admin writes. They override the parameters of providers.
local M = {}

local ANY_HOST = "0.0.0.0"

-- Whether a rule's `providerAddresses`, a list of HOST or HOST:PORT, is absent or includes the provider.
local function is_listed(addresses, provider)
  for address in (addresses or ""):gmatch("[^,]+") do
    local host, port = address:match("^(.*):([%d*]+)$")
    host = host or address
    if (host == ANY_HOST or host == provider.address) and (tonumber(port or "*") or provider.port) == provider.port then
      return true
    end
  end
  return (addresses or "") == ""
end

-- A rule for 0.0.0.0 applies to all providers. Another host is a provider's if the rule has a port or, since Dubbo
-- 2.7, side=provider. Otherwise the rule is for one consumer.
local function applies(rule, provider)
  local wanted, actual = rule.payload, provider.payload
  local names_provider = rule.port or wanted.configVersion and wanted.side == "provider"
  if rule.address ~= ANY_HOST and not (names_provider and rule.address == provider.address)
    or rule.port and rule.port ~= provider.port or (wanted.enabled or "") ~= "" and wanted.enabled:lower() ~= "true"
    or not is_listed(wanted.providerAddresses, provider) then
    return false
  end
  for name, value in pairs(wanted) do
    local condition = name == "application" and name or name:match("^~(.+)$")
    if condition and value ~= "*" and value ~= actual[condition] then
      return false
    end
  end
  return (wanted.group == "*" or wanted.group == actual.group)
    and (wanted.version == "*" or wanted.version == actual.version)
end

local function priority(rule)
  return tonumber(rule.payload.priority or "") or 0
end

-- Later rules take precedence: those for one host over those for all, then the higher priority.
local function comes_first(a, b)
  if a.address ~= b.address then
    return a.address == ANY_HOST
  elseif priority(a) ~= priority(b) then
    return priority(a) < priority(b)
  end
  return a.id < b.id
end

--- The value of a provider's parameter after the rules.
---@param provider zklua.Instance
---@param rules zklua.Instance[]  their URLs, parsed as those of providers
---@param name string
---@return string|nil
function M.parameter(provider, rules, name)
  local matching, value = {}, provider.payload[name]
  for _, rule in ipairs(rules) do
    if rule.scheme == "empty" then
      return value
    end
    matching[#matching + 1] = rule.payload[name] and applies(rule, provider) and rule or nil
  end
  table.sort(matching, comes_first)
  for _, rule in ipairs(matching) do
    if rule.scheme == "override" or rule.scheme == "absent" and (value or "") == "" then
      value = rule.payload[name]
    end
  end
  return value
end

return M
