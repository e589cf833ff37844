-- The textbook master election: the candidate with the lowest sequence number is the master.
--
-- Run `tools/run scripts/textbook/election.lua` in three terminals. Kill the master, or pause it with Ctrl-Z
-- for 10 seconds: the next candidate takes over. A master resigns after 30 seconds, or `... election.lua 5`.
-- Left out, and handled by c:election: interrupting the master's work when its term ends, following the
-- current master from outside, priorities, and appointing a successor.
local zk = require "zklua"

-- Waits until `node` is the first candidate, and returns its term as master.
local function campaign(node)
  while true do
    local before, message = node:predecessors()
    if not before then
      return nil, message
    elseif #before == 0 then
      return node:hold()
    end
    print(("standby, position %d"):format(#before))
    local gone, why = node:wait_for(before[#before]) -- not the master: its exit would wake every candidate
    if not gone then
      return nil, why
    end
  end
end

local c = assert(zk.connect({ session_timeout = 6, timeout = 60 }))
repeat -- a candidate whose session expires starts again, with a new node
  local term, done
  local node, message = c:create_protected("/textbook/election/candidate-")
  if node then
    term, message = campaign(node)
    if term then
      -- Being first is not enough: announce it. The write is fenced, so a deposed master cannot make it.
      local announcement = ("%s %d"):format(zk.hostname(), term.token)
      done, message = term:set("/textbook/master", announcement, { create = true })
    end
    if term and done then
      print(("master, term %d"):format(term.token))
      local ends = zk.now() + (tonumber(arg[1]) or 30) -- work in steps: none starts after the lease
      repeat done, message = term:sleep(0.1) until not done or zk.now() >= ends
    end
    print(done and "resigning" or message)
    node:delete()
  else
    print(message)
  end
  assert(zk.sleep(0.1)) -- ends the program after Ctrl-C
until done
c:close()
