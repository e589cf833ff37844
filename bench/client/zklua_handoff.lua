--- zklua_handoff.lua PORT WAITERS: WAITERS tasks queue for one lock, and each releases it as soon as it has it. Prints
--- hand-offs per second, and the client's CPU time and the requests for each. Queuing is not timed. Short queues are
--- repeated until 1,000 hand-offs are timed, after as many for warming up.
---
--- A hand-off within a session takes one round trip, and one between sessions two. With a third argument, `apart`,
--- neighbours in the queue have different sessions.
local uv = require("luv")
local zk = require("zklua")

local HANDOFFS = 1000

local port, waiters = arg[1], tonumber(arg[2])
local c = assert(zk.connect("127.0.0.1:" .. port, { session_timeout = 60 }))
local other = arg[3] == "apart" and assert(zk.connect("127.0.0.1:" .. port, { session_timeout = 60 })) or c
local path = "/bench-handoff-zklua-" .. uv.os_getpid()

-- What the server has received so far, this question included.
local function received()
  local socket, answer, done = uv.new_tcp(), "", zk.flag()
  socket:connect("127.0.0.1", tonumber(port), function(failure)
    assert(not failure, failure)
    socket:write("srvr")
    socket:read_start(function(_, bytes)
      answer = answer .. (bytes or "")
      if not bytes then
        socket:close()
        done:set()
      end
    end)
  end)
  done:wait()
  return tonumber(answer:match("Received: (%d+)"))
end

local function cpu_seconds()
  local usage = uv.getrusage()
  return usage.utime.sec + usage.stime.sec + (usage.utime.usec + usage.stime.usec) / 1e6
end

-- Empties one queue, and adds what that took to `total`.
local function round(total)
  local held, left, over = assert(c:lock(path):acquire()), waiters, zk.flag()
  for i = 1, waiters do
    local client = i % 2 == 1 and other or c
    zk.spawn(function()
      assert(assert(client:lock(path):acquire()):release())
      left = left - 1
      if left == 0 then
        over:set()
      end
    end)
    if other ~= c then -- keeps the sessions alternating: the waiter's request is answered before this one
      zk.sleep(0)
      assert(client:exists(path))
    end
  end
  zk.sleep(waiters > 100 and 1 or 0) -- in a burst, waiters set their watches after a second
  local before = received()
  repeat -- until the waiters send nothing more; those that the client keeps in memory join later
    zk.sleep(0.005 + waiters / 10000)
    assert(c:exists(path))
    local last = before
    before = received()
  until before - last <= 2
  local started, cpu = uv.hrtime(), cpu_seconds()
  assert(held:release())
  over:wait()
  total.seconds, total.cpu = total.seconds + (uv.hrtime() - started) / 1e9, total.cpu + cpu_seconds() - cpu
  total.requests, total.count = total.requests + received() - before - 1, total.count + waiters
end

local function rounds()
  local total = { seconds = 0, cpu = 0, requests = 0, count = 0 }
  while total.count < HANDOFFS do
    round(total)
  end
  return total
end

local function main()
  rounds()
  local total = rounds()
  print(("rate=%.0f cpu_us=%.1f requests=%.2f"):format(total.count / total.seconds, total.cpu * 1e6 / total.count,
    total.requests / total.count))
  return true
end

assert(zk.spawn(main):wait(3600))
c:close()
other:close()
