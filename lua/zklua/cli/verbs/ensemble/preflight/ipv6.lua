--- Reports the loss of IPv6 clients: for the address 0.0.0.0, Java also listens on IPv6, and zklua does not.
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
  local config = installation.config
  local is_ipv4_jvm = (installation.properties["java.net.preferIPv4Stack"] or ""):lower() == "true"
  local address = config and config.listens_on_ipv4_wildcard and not is_ipv4_jvm and routable_address()
  if address then
    report:add("differs", "ipv6", ("with the client address 0.0.0.0, zklua listens only on IPv4; Apache ZooKeeper also "
      .. "accepts clients at %s"):format(address),
      "if clients use IPv6, write the port without an address, or with the address [::]")
  end
end

return M
