-- The front end of a search cluster: sends queries to the current master and follows a failover.
--
-- Start some nodes and masters (see node.lua and master.lua), then run
-- `zklua scripts/search/front.lua lock queue session`, which searches for each word in turn. Kill the
-- master, or pause it with Ctrl-Z: after a moment, the standby answers the queries.
local zk = require "zklua"
local http = dofile(arg[0]:gsub("[^/]*$", "../http.lua", 1))

local words = arg[1] and arg or { "lock", "queue", "session" }
local c = assert(zk.connect({ session_timeout = 4 }))
local master = assert(c:live("/search/master")) -- its data are the address

local turn = 0
repeat
  if not master.exists then
    print("there is no master; waiting for one")
  end
  local address = master:wait(function(data) return data end)
  if not address then
    break -- Ctrl-C
  end
  local word = words[turn % #words + 1]
  local answer = http.ask(address, word, 2)
  print(answer and ("%s, from %s: %s"):format(word, address, answer) or address .. " does not respond")
  turn = turn + (answer and 1 or 0)
until not zk.sleep(1)
c:close()
