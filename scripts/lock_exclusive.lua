-- An unfair lock: the first process to create a node holds the lock.
--
-- Run `zklua scripts/lock_exclusive.lua` in three terminals. One holds the lock, and the others wait for
-- its node to be deleted; `zklua get /distribute_lock` shows the holder. Stop the holder with Ctrl-C or
-- `kill -9`: the fastest waiter gets the lock, not the one that has waited longest. This is fine for a few
-- clients. lock.lua is fair, and wakes one waiter instead of all.
local zk = require "zklua"

local stay = tonumber(arg and arg[1]) or 5
local c = assert(zk.connect({ session_timeout = 6 }))
local lock = c:election("/distribute_lock", { mode = "static", grace = 0 }) -- lost when its lease ends

local held, message, code = lock:latch(0)
if code == "BUSY" then
  print(message)
  held, message = lock:latch()
end
assert(held, message)

print(("lock acquired for %g seconds, fencing token %s"):format(stay, held.token_text))
local slept = held:sleep(stay) -- false: lost meanwhile
print(slept and "lock released" or slept == false and "lock lost" or "interrupted")
held:release()
c:close()
