-- The textbook barrier: each party creates a node, and the last to arrive creates "ready".
--
-- Run `zklua scripts/textbook/barrier.lua` in three terminals: none passes until the third has arrived.
-- A barrier stays open, so name a new one for each try: `... barrier.lua second 2 10` waits for 2 parties,
-- for at most 10 seconds.
-- Left out, and handled by c:barrier: reuse for many rounds, leaving together (a double barrier), and
-- rejoining after session expiry.
local zk = require "zklua"

---@type fun(c: zklua.Client, path: string, node: zklua.ProtectedNode, parties: number, seconds: number): ...
local function enter(c, path, node, parties, seconds)
  local before, message = node:predecessors()
  if not before then
    return nil, message
  elseif #before + 1 >= parties then
    return c:retry(c.ensure, c, path .. "/ready") -- persistent, so that a slow party still sees it
  end
  print(("%d of %d parties have arrived"):format(#before + 1, parties))
  local ready, why, code = c:wait_until(seconds, function(read)
    if read:exists(path .. "/ready") then return true end
    if not read:exists(node.path) then return nil, "this party no longer counts: its node was deleted" end
  end)
  return ready, code == "TIMEOUT" and "gave up waiting for the other parties" or why
end

local path = "/textbook/barrier/" .. (arg[1] or "first")
local parties, seconds = tonumber(arg[2]) or 3, tonumber(arg[3]) or math.huge
local c = assert(zk.connect({ session_timeout = 6, timeout = 60 }))
-- The node is protected, so a lost reply does not count twice. A dead party counts until its session expires.
local node, message = c:create_protected(path .. "/party-")
local passed
if node then
  passed, message = enter(c, path, node, parties, seconds)
  node:delete()
end
print(passed and ("passed: %s is open"):format(path) or message)
c:close()
