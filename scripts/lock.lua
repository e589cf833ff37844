-- A distributed lock: only one of the running processes holds it at a time.
--
-- Run `zklua scripts/lock.lua` in two or three terminals. They acquire the lock first come, first served.
-- Stop the holder with Ctrl-C or `kill -9`: the next process acquires the lock immediately. With a server
-- on another machine, the session of a killed holder has to expire first.
-- `zklua scripts/lock.lua 5 1` acquires the lock once and holds it for 5 seconds.
local zk = require "zklua"

local stay = tonumber(arg and arg[1]) or 3
local turns = tonumber(arg and arg[2]) or 5
local c = assert(zk.connect({ session_timeout = 6 }))
local lock = c:lock("/locks", { dialect = { prefix = "sub" } }) -- the names that tutorials use
assert(c:ensure("/demo/last-turn"))

for turn = 1, turns do
  for place, contender in ipairs(assert(lock:contenders())) do
    print(place == 1 and "  holder:" or "  waiting:", contender.id or "(no permission)")
  end

  local ok, message = lock:with(function(held)
    print(("lock acquired, turn %d of %d, fencing token %s"):format(turn, turns, held.token_text))
    -- A guarded write: refused by the server once somebody else holds the lock.
    assert(held:set("/demo/last-turn", zk.hostname()))
    return held:sleep(stay) -- true; false as soon as the lock is lost; nil when interrupted
  end)
  print(ok and "lock released" or message)
  if not zk.sleep(0.1) then
    break -- Ctrl-C: the lock is free already
  end
end
c:close()
