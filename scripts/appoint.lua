-- Manual failover: chooses the next leader from the candidates of election.lua.
--
-- Run `zklua scripts/election.lua NAME` in three terminals, as ann, bob and cid. Ann is the leader.
-- `zklua scripts/appoint.lua cid` makes ann step down and cid the leader, although bob was next in the
-- queue. Without a name, the script lists the candidates. If ZooKeeper is unreachable, it reports its
-- configured fallback leader, ann: try `ZKLUA_SERVER=localhost:1 zklua scripts/appoint.lua`.
local zk = require "zklua"

local name = arg and arg[1]
local c = assert(zk.connect({ session_timeout = 4, wait = false })) -- also without a server
local election = c:election("/demo/election-dynamic", { fallback = "ann" })

if name then
  local ok, message = election:appoint(name)
  print(ok and name .. " is the next leader" or message)
end

local leader, message = election:leader()
if not leader then
  print(message or "no leader")
elseif leader.fallback then
  print(leader.id .. " leads (fallback: ZooKeeper is unreachable)")
else
  for place, candidate in ipairs(assert(election:candidates())) do
    print(place == 1 and "leads:" or "waits:", candidate.id or "(no permission)")
  end
end
c:close()
