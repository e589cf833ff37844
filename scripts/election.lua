-- Leader election: one of the running processes is the leader, and the next takes over when it exits.
--
-- Run `zklua scripts/election.lua NAME` in three terminals, each with a different name. Each process
-- prints the current leader. Stop the leader with Ctrl-C: the next candidate takes over immediately. Pause
-- it with `kill -STOP`: the next takes over when the session expires, and after `kill -CONT` the old leader
-- reports that it lost leadership. `zklua scripts/election.lua NAME static` runs a static election, in
-- which the first process to create a node is the leader.
local zk = require "zklua"

local name = arg and arg[1] or zk.hostname()
local mode = arg and arg[2] or "dynamic"
local seconds = tonumber(arg and arg[3]) or math.huge -- a term's length
local c = assert(zk.connect({ session_timeout = 6 }))
local election = c:election("/demo/election-" .. mode, { id = name, mode = mode })

zk.spawn(function()
  for leader in assert(election:changes()) do
    print("leader: " .. (leader and leader.id or "nobody"))
  end
end)

-- Called once for each term of ours. When it returns, we step down.
local _, result = election:campaign(function(term)
  print(("%s leads, token %s"):format(name, term.token_text))
  local begun = zk.now()
  while zk.now() - begun < seconds do
    if not term:sleep(math.min(1, seconds)) then -- as soon as we lead no more
      print(name .. " is no longer the leader")
      return "deposed"
    end
  end
  return "term over"
end)
print(name .. ": " .. result) -- or why there is none
zk.sleep(0.1)
c:close()
