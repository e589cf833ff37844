-- A guided tour of four recipes: lock, queue, barrier and leader election. Each task has its own session, as
-- if it were a separate process. Run `zklua scripts/tour.lua`; it exits after a few seconds.
-- Afterwards run lock.lua, queue.lua, barrier.lua and election.lua, each in several terminals.
local zk = require "zklua"

local began, root = zk.now(), "/demo/tour-" .. os.time()
local function say(who, ...)
  print(("%5.2f s  %-4s %s"):format(zk.now() - began, who, string.format(...)))
end

-- Runs `fn(c, name)` once for each name, all at the same time, each on a session of its own.
local function everyone(names, fn)
  zk.group(function(group)
    for name in names:gmatch("%a+") do
      group:spawn(function()
        local c = assert(zk.connect({ id = name }))
        fn(c, name)
        c:close()
      end)
    end
  end)
end

print("1. Lock: one holder at a time, first come, first served")
everyone("ann bob cid", function(c, name)
  assert(c:lock(root .. "/lock"):with(function(held)
    say(name, "holds the lock, fencing token %s", held.token_text)
    held:sleep(0.3)
  end))
end)

print("2. Queue: workers share the items; an unfinished item goes to another worker")
everyone("boss dan eve", function(c, name)
  local queue = c:queue(root .. "/queue")
  if name == "boss" then return assert(queue:put_all({ "A", "B", "C", "D" })) end
  for item in function() return (queue:take({ wait = 1 })) end do
    say(name, name == "dan" and "exits without delivering letter %s" or "delivers letter %s", item.data)
    if name == "dan" then return end -- his session ends, and the letter is back in the queue
    item:sleep(0.1)
    assert(item:done())
  end
end)

print("3. Barrier: no party continues until all have arrived")
everyone("fay gus hal", function(c, name)
  zk.sleep(({ fay = 0, gus = 0.3, hal = 0.6 })[name])
  say(name, "has arrived")
  assert(c:barrier(root .. "/barrier", { parties = 3 }):wait({ wait = 10 }))
  say(name, "continues")
end)

print("4. Leader election: when the leader steps down, the next candidate takes over")
everyone("ida jon", function(c, name)
  assert(c:election(root .. "/election"):campaign(function(term)
    say(name, "is the leader, fencing token %s", term.token_text)
    term:sleep(0.4)
    say(name, "steps down")
  end))
end)
