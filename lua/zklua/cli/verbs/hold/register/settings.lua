--- Validates the arguments of `register`, and fills in their defaults.
local check_options = require "zklua.cli.verbs.hold.check_options"
local layouts = require "zklua.layouts.services"
local paths = require "zklua.base.path"
local uv = require "luv"

local M = {}

local SPRING_PAYLOAD = "org.springframework.cloud.zookeeper.discovery.ZookeeperInstance"

---@class zklua.register.Instance: zklua.InstanceFields
---@field uri_spec table|nil  Curator's `uriSpec`

---@class zklua.register.Settings
---@field service string
---@field label string  "SERVICE HOST:PORT", for the log
---@field layout table  one of zklua.layouts.services
---@field folder string  the parent of the instance's node
---@field instance zklua.register.Instance
---@field check zklua.CheckSettings|false
---@field drain number  seconds

-- Returns the canonical form of an IPv6 address, or nil. A numeric lookup sends no query.
---@param text string
---@return string|nil
local function ipv6(text)
  local found = uv.getaddrinfo(text, nil, { family = "inet6", numerichost = true })
  return found and found[1].addr
end

---@param text string
---@return { host: string, port: integer, is_ipv6: boolean }|nil address, string|nil problem
local function read_address(text)
  local host, digits = text:match("^%[([%x.]*:[%x:.]+)%]:(%d+)$")
  local is_ipv6 = host ~= nil
  if is_ipv6 then
    host = ipv6(host)
  else
    host, digits = text:match("^([%w_][%w_.-]*):(%d+)$")
  end
  local port = host and tonumber(digits)
  if not port or port < 1 or port > 65535 then
    return nil, ("invalid address %q: expected HOST:PORT or [IPV6]:PORT, with a port from 1 to 65535"):format(text)
  elseif host == "0.0.0.0" or host == "::" then
    return nil, ("invalid address %q: use an address that clients can connect to, not a wildcard"):format(text)
  end
  return { host = host, port = port, is_ipv6 = is_ipv6 }
end

-- The weight is a string among the metadata, which is where Spring Cloud and Dubbo have it.
---@param args table
---@return table<string, string>|nil metadata, string|nil problem
local function read_metadata(args)
  local metadata = {}
  for _, pair in ipairs(args.meta) do
    local key, value = pair:match("^([^=]+)=(.*)$")
    local problem = not key and "expected KEY=VALUE" or key == "weight" and "use --weight"
      or args.dialect == "dubbo" and pair:find("&", 1, true) and 'a Dubbo URL parameter cannot contain "&"'
    if problem then
      return nil, ("invalid --meta %q: %s"):format(pair, problem)
    end
    metadata[key] = value
  end
  metadata.weight = args.weight and ("%d"):format(args.weight)
  return metadata
end

-- Curator's form of "{scheme}://{address}:{port}". Spring Cloud builds an instance's URI from it.
---@param is_ipv6 boolean
---@return table
local function uri_spec(is_ipv6)
  return { parts = {
    { value = "scheme", variable = true }, { value = is_ipv6 and "://[" or "://", variable = false },
    { value = "address", variable = true }, { value = is_ipv6 and "]:" or ":", variable = false },
    { value = "port", variable = true },
  } }
end

---@param args table
---@return zklua.register.Instance|nil instance, string|nil problem
local function read_instance(args)
  local address, problem = read_address(args.host_port)
  local metadata
  if address then
    metadata, problem = read_metadata(args)
  end
  if not (address and metadata) then
    return nil, problem
  elseif args.scheme and not args.scheme:find("^%a[%w+.-]*$") then
    return nil, ("invalid --scheme %q: expected the name of a protocol, such as tri"):format(args.scheme)
  end
  local url_host = address.is_ipv6 and "[" .. address.host .. "]" or address.host
  if args.dialect == "dubbo" then
    return { address = url_host, port = address.port, scheme = args.scheme, payload = metadata }
  end
  -- Curator casts a payload to the consumer's class. Only an absent one suits every consumer.
  local id, payload = url_host .. ":" .. address.port, next(metadata) and { metadata = metadata } or nil
  local is_spring = args.dialect == "spring"
  if is_spring then
    if args.weight == 0 then -- Spring Cloud would use the weight 1
      metadata.instance_status = metadata.instance_status or "OUT_OF_SERVICE"
    end
    payload = { ["@class"] = SPRING_PAYLOAD, id = id, name = args.service, metadata = metadata }
  end
  return { id = id, address = address.host, port = address.port, payload = payload,
    uri_spec = is_spring and uri_spec(address.is_ipv6) or nil }
end

---@param args table
---@param base string
---@return string|nil
local function problem_of(args, base)
  local service = args.service
  local reserved = args.dialect == "dubbo" and "[/?&]" or "/"
  if service:find(reserved) or paths.problem("/" .. service) then
    return ("invalid service %q: expected a node name%s; use --path for the base path"):format(service,
      args.dialect == "dubbo" and ' without "?" or "&"' or "")
  elseif paths.problem(base) then
    return ("invalid --path %q: it %s"):format(base, paths.problem(base))
  end
end

--- Returns the settings for the parsed command line, or nil and what is wrong with it.
---@param args table
---@return zklua.register.Settings|nil settings, string|nil problem
function M.read(args)
  local is_dubbo = args.dialect == "dubbo"
  local base = args.path and args.path:gsub("(.)/$", "%1") or is_dubbo and "/dubbo" or "/services"
  local layout = is_dubbo and layouts.dubbo or layouts.curator
  local check, bad_check = check_options.read(args, 1)
  local drain, bad_drain = check_options.seconds(args, "drain", args.command and 5 or 0, true)
  local problem, instance = problem_of(args, base) or bad_check or bad_drain, nil
  if not problem then
    instance, problem = read_instance(args)
  end
  if not instance then
    return nil, problem
  end
  local name, why = layout.write(args.service, instance)
  if not name then
    return nil, "invalid --meta: " .. why
  end
  return {
    service = args.service, label = args.service .. " " .. args.host_port, layout = layout, instance = instance,
    folder = paths.child(base, args.service) .. layout.folders.providers, check = check, drain = drain,
  }
end

return M
