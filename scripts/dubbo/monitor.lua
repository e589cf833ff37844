-- A Dubbo monitor: shows all services with their providers and consumers.
--
-- Run `zklua scripts/dubbo/monitor.lua` alongside a few instances of provider.lua and consumer.lua.
-- To monitor existing services, point it at their ZooKeeper: `ZKLUA_SERVER=zk1:2181 zklua ...`.
local zk = require "zklua"

local c = assert(zk.connect({ session_timeout = 4 }))

local function list(kind, instances)
  for _, one in ipairs(instances) do
    print(("  %s  %s:%s  %s%s"):format(kind, one.address, one.port or "",
      one.payload and one.payload.application or "", one.enabled and "" or " (out of service)"))
  end
end

for services in assert(c:discovery("/dubbo", { dialect = "dubbo" }):changes()) do
  print("\27[H\27[J" .. os.date("%H:%M:%S")) -- on a clean screen
  local names = {}
  for name in pairs(services) do
    table.insert(names, name)
  end
  table.sort(names)
  for _, name in ipairs(names) do
    local service = services[name]
    print(("%s: %d providers, %d consumers"):format(name, #service.providers, #service.consumers))
    list("provider", service.providers)
    list("consumer", service.consumers)
  end
end
c:close()
