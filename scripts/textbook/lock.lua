-- The textbook lock: create a sequential node, and wait until no node is before it.
--
-- Run `tools/run scripts/textbook/lock.lua` in three terminals, and kill the holder. Each process adds 1 to a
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
for _ = 1, turns do
  local held, message = acquire(c, "/textbook/lock")
  if held then
    local data, why, code = c:get("/textbook/counter") ---@type string|zklua.Stat|nil
    local count = (tonumber(data) or 0) + 1
    held:sleep(seconds) -- the work; it may outlast the lock, so its only effect is the write below
    if data or code == "NONODE" then
      -- A fenced write: the server rejects it if this process has lost the lock.
      data, why = held:set("/textbook/counter", tostring(count), { create = true })
    end
    message = data and ("counter %d, fencing token %d"):format(count, held.token) or why
    held:release()
  end
  print(message)
  assert(zk.sleep(0.1)) -- ends the program after Ctrl-C
end
c:close()
