-- The textbook master election: the candidate with the lowest sequence number is the master.
--
-- Run `zklua scripts/textbook/election.lua` in three terminals. Kill the master, or pause it with Ctrl-Z
-- for 10 seconds: the next candidate takes over. A master resigns after 30 seconds, or `... election.lua 5`.
-- Left out, and handled by c:election: following the current master from outside, priorities, and
-- appointing a successor.
local zk = require "zklua"

---@type fun(node: zklua.ProtectedNode): zklua.Held|nil, ...
local function campaign(node) -- waits until `node` is the first candidate, and returns its term as master
  while true do
    local before, message = node:predecessors()
    if not before then
      return nil, message
    elseif #before == 0 then
      return node:hold()
    end
    print(("standby, position %d"):format(#before))
    local gone, why = node:wait_for(before[#before]) -- not the master: its exit would wake every candidate
    if not gone then return nil, why end
  end
end

local c = assert(zk.connect({ session_timeout = 6, timeout = 60 }))

local function lead(term)
  -- Being first is not enough: announce it. The write is fenced, so a deposed master cannot make it.
  local announcement = ("%s %d"):format(zk.hostname(), term.token)
  local stat, message = c:retry(term.set, term, "/textbook/master", announcement, { create = true })
  if not stat then return message end
  print(("master, term %d"):format(term.token))
  assert(zk.sleep(tonumber(arg[1]) or 30)) -- the work: waits and zk.run are stopped before the next term
  return "resigning"
end

repeat -- a candidate whose session expires starts again, with a new node
  local node, message = c:create_protected("/textbook/election/candidate-")
  if node then
    local term, why = campaign(node)
    message = term and select(2, term:with(lead)) or why
    node:delete()
  end
  print(message)
  assert(zk.sleep(0.1)) -- ends the program after Ctrl-C
until message == "resigning"
c:close()
