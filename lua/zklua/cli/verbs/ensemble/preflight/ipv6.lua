--- Reports ports that would open or close on IPv6. Java listens on IPv6 even for the address 0.0.0.0, unless
--- java.net.preferIPv4Stack is set. zklua ignores that flag, and takes 0.0.0.0 for IPv4 only.
local sorted_keys = require "zklua.base.sorted_keys"
local uv = require "luv"

local M = {}

--- Returns an IPv6 address by which other hosts can name this one.
---@return string|nil
local function routable_address()
  for _, addresses in pairs(uv.interface_addresses()) do
    for _, address in ipairs(addresses) do
      if address.family == "inet6" and address.ip ~= "::1" and not address.ip:find("^fe80:") then
        return address.ip
      end
    end
  end
  return nil
end

---@param report zklua.preflight.Report
---@param installation zklua.preflight.Installation
function M.check(report, installation)
  local is_ipv4_jvm = (installation.properties["java.net.preferIPv4Stack"] or ""):lower() == "true"
  local keys = {}
  for key, address in pairs(installation.config and installation.config.listeners or {}) do
    keys[key] = address == (is_ipv4_jvm and "" or "0.0.0.0") or nil
  end
  local address, names = routable_address(), table.concat(sorted_keys(keys), ", ")
  if address and next(keys) and is_ipv4_jvm then
    report:add("differs", "ipv6", ("zklua ignores java.net.preferIPv4Stack, so ports that listen on every "
      .. "address also open at %s"):format(address), ("write an IPv4 address in %s%s"):format(names,
      keys["server.N"] and " (not 0.0.0.0 in server.N, and without quorumListenOnAllIPs)" or ""))
  elseif address and next(keys) then
    report:add("differs", "ipv6", ("with the address 0.0.0.0 (%s), zklua listens only on IPv4; Apache "
      .. "ZooKeeper also accepts connections at %s"):format(names, address),
      "if clients use IPv6, write [::] in its place")
  end
end

return M
