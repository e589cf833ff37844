-- Ten clients in one process, each with its own session, contend for one lock.
--
-- Run `zklua scripts/lock_ten.lua`, and again in another terminal while it is running: all twenty clients
-- share one wait queue, which `zklua ls /locks` shows. The nodes are named like `/locks/sub0000000007`, as in
-- the common Java tutorials, so this script and those programs exclude each other.
local zk = require "zklua"

local stay = tonumber(arg and arg[1]) or 0.5
local clients = tonumber(arg and arg[2]) or 10
local inside = 0

assert(zk.group(function(group)
  for i = 1, clients do
    group:spawn(function()
      local c = assert(zk.connect({ id = "client " .. i, session_timeout = 6 }))
      local lock = c:lock("/locks", { dialect = { prefix = "sub" } })
      assert(lock:with(function(held)
        inside = inside + 1
        print(("client %-2d holds the lock, alone: %s, fencing token %s")
          :format(i, inside == 1, held.token_text))
        held:sleep(stay)
        inside = inside - 1
      end))
      c:close()
    end)
  end
end))
