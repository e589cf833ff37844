-- A double barrier: all parties start together, and none leaves until all have finished.
--
-- Run `zklua scripts/barrier.lua` in three terminals. The first two wait. When the third arrives, all
-- start at the same time, work for a while and exit at the same time. Kill a waiting process: it is no
-- longer counted. To change the number of parties, pass it: `zklua scripts/barrier.lua 2`.
local zk = require "zklua"

local parties = tonumber(arg and arg[1]) or 3
local patience = tonumber(arg and arg[2]) -- seconds; none: for ever
local c = assert(zk.connect({ session_timeout = 6 }))
local barrier = c:barrier("/demo/barrier", { parties = parties })

print(("waiting until %d are here"):format(parties))
local ok, message = barrier:enter({ wait = patience })
if not ok then
  print(message)
  return c:close()
end

local work = 1 + (tonumber(c:session().id:sub(-2), 16) or 0) % 4
print(("all here; working for %d seconds"):format(work))
zk.sleep(work)

print("done; waiting for the others")
ok, message = barrier:leave()
print(ok and "all done" or message)
c:close()
