-- The textbook lock: create a sequential node, and wait until no node is before it.
--
-- Run `zklua scripts/textbook/lock.lua` in three terminals, and kill the holder. Each process adds 1 to a
-- shared counter five times. `... lock.lua 10 1` holds the lock once, for 10 seconds.
-- Left out, and handled by c:lock: a time limit, reentrancy, rejoining after session expiry, kazoo's node
-- names, and long wait queues (this version sorts all names at each hand-off).
local zk = require "zklua"

---@type fun(c: zklua.Client, path: string): zklua.Held|nil, ...
local function acquire(c, path)
  local node, message = c:create_protected(path .. "/lock-") -- one node, even if a reply is lost
  while node do
    local before, gone
    before, message = node:predecessors()
    if before and #before == 0 then
      return node:hold()
    elseif before then
      -- Watch only the nearest one, so that a release wakes one waiter. It may have died without ever
      -- holding the lock, so list the nodes again afterwards.
      gone, message = node:wait_for(before[#before])
    end
    if not gone then
      node:delete() -- a node that is left behind would block all later ones
      break
    end
  end
  return nil, message
end

local seconds, turns = tonumber(arg[1]) or 1, tonumber(arg[2]) or 5
local c = assert(zk.connect({ session_timeout = 6, timeout = 60 }))

local function increment(held)
  local data, message, code = c:get("/textbook/counter")
  if not data and code ~= "NONODE" then return message end
  local count = (tonumber(data) or 0) + 1
  assert(zk.sleep(seconds)) -- the work: waits and zk.run are stopped before another process gets the lock
  local stat, why = held:set("/textbook/counter", tostring(count), { create = true }) -- a fenced write
  return stat and ("counter %d, fencing token %d"):format(count, held.token) or why
end

for _ = 1, turns do
  local held, message = acquire(c, "/textbook/lock")
  print(held and select(2, held:with(increment)) or message) -- `with` releases the lock
  assert(zk.sleep(0.1)) -- ends the program after Ctrl-C
end
c:close()
