-- Service discovery, server side: registers its address in an ephemeral node for as long as it runs.
--
-- Run `zklua scripts/app_client.lua` in one terminal. In other terminals, run
-- `zklua scripts/app_server.lua 10.0.0.1:80`, each with a different address. Stop a server with Ctrl-C:
-- it leaves the list immediately. Pause one with `kill -STOP`: it leaves the list when its session expires,
-- and registers again after `kill -CONT`.
local zk = require "zklua"

local address = arg and arg[1] or zk.hostname() .. ":8080"
local seconds = tonumber(arg and arg[2]) or math.huge
local c = assert(zk.connect({ session_timeout = 4 }))

c:on("expired", function(lost)
  print(("the session expired and %d nodes were deleted; registering again"):format(#lost))
end)
c:on("state", function(state)
  print("state: " .. state)
end)

-- An ephemeral node that heals. Its data are the address, as the usual tutorials have it: their
-- AppClient in Java finds us, and our client their AppServer.
-- Our own of before a crash may still be there: it goes with its session, and we wait for that.
local entry = assert(c:group("/sgroup"):join("sub-" .. address, address))
print("registered " .. address)

zk.sleep(seconds) -- the work

entry:close()
print("deregistered")
c:close()
