-- Service discovery, client side: keeps an up-to-date list of the servers that app_server.lua registers.
--
-- Run `zklua scripts/app_client.lua`; app_server.lua describes what to try. The client prints the list
-- whenever it changes. Stop the ZooKeeper server for a while: the list may be stale until the server is back.
local zk = require "zklua"

local seconds = tonumber(arg and arg[1]) or math.huge
local c = assert(zk.connect({ session_timeout = 6 }))

c:on("state", function(state)
  print(("  (%s%s)"):format(state, state == "connected" and "" or ": the list may be out of date"))
end)

zk.timeout(seconds, function()
  for servers in assert(c:group("/sgroup"):changes()) do
    print(#servers == 0 and "no servers" or #servers .. " servers:")
    for _, server in ipairs(servers) do
      print("  " .. server.data)
    end
  end
end)
c:close()
