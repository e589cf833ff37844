-- Compute once, share the result: one process computes a value while the others wait for it.
--
-- Run `zklua scripts/compute_once.lua 1000000` in three terminals: one process counts the primes below a
-- million. Kill it before it finishes: another takes over. The result is stored, so later runs return it
-- immediately. Each limit has its own result.
local zk = require "zklua"

local limit = tonumber(arg and arg[1]) or 1000000
local c = assert(zk.connect({ session_timeout = 6 }))

local function count_primes(held)
  print("computing")
  local composite, count = {}, 0
  for i = 2, limit do
    if not composite[i] then
      count = count + 1
      for j = i * i, limit, i do
        composite[j] = true
      end
    end
    if i % 10000 == 0 then
      assert(held:sleep(0.05)) -- the session needs its turn; it is over when the lock is lost
    end
  end
  return tostring(count)
end

local began = zk.now()
local result, ours = assert(c:share("/demo/primes/" .. limit, count_primes))
print(("%s primes below %d, computed %s, after %.1f s"):format(result, limit,
  ours and "here" or "elsewhere", zk.now() - began))
c:close()
