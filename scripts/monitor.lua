-- Cluster monitoring: shows the status of the machines of several clusters, and which of them are gone.
--
-- `zklua scripts/monitor.lua` is the display. `zklua scripts/monitor.lua report web-1` acts as a
-- machine; run each in its own terminal. Kill one: it is shown as IS GONE until it restarts or you remove it
-- with `zklua deleteall /demo/machines/web-1`. Each cluster has its own ZooKeeper; list several to see them
-- together: `zklua scripts/monitor.lua zk1:2181 zk2:2181`. To try a second cluster locally, start
-- machines with `ZKLUA_SERVER=local:/tmp/west`, and pass `local:` and `local:/tmp/west` to the display.
local zk = require "zklua"

local BASE, EVERY = "/demo/machines", 1 -- seconds

local function report(name)
  local c = assert(zk.connect({ session_timeout = 4 }))
  assert(c:ensure(BASE .. "/" .. name)) -- stays: this one should be here
  -- Goes with us: it is. Our own of before a crash may still be there, and is waited for.
  local entry = assert(c:member(BASE .. "/" .. name .. "/report", ""))
  print(name .. " is reporting")
  repeat
    local load, processes = io.open("/proc/loadavg"):read("*a"):match("^(%S+) .*/(%d+)")
    entry:set(("load %s, %s processes"):format(load, processes))
  until not zk.sleep(EVERY)
  c:close()
end

-- What is known of a cluster, from memory: nobody is asked for it.
local function describe(name, cache)
  print(("\n%s%s"):format(name, not cache and ": not connected yet"
    or cache.stale and (": disconnected, data is %.0f s old"):format(cache:age()) or ""))
  for _, machine in ipairs(cache and cache:children("/") or {}) do
    print(("  %-12s %s"):format(machine, cache:get("/" .. machine .. "/report") or "IS GONE"))
  end
end

local function show(clusters)
  local caches = {}
  for _, servers in ipairs(clusters) do
    zk.spawn(function() -- each on its own: one that is away keeps nobody waiting
      local c = assert(zk.connect(servers or nil, { session_timeout = 4, timeout = math.huge }))
      caches[servers] = c:cache(BASE)
    end)
  end
  repeat
    io.write("\27[H\27[J", os.date("%H:%M:%S")) -- on a clean screen
    for _, servers in ipairs(clusters) do
      describe(servers or "machines", caches[servers])
    end
  until not zk.sleep(EVERY)
end

if arg and arg[1] == "report" then
  report(arg[2] or zk.hostname())
else
  show(arg and arg[1] and arg or { false }) -- false: wherever programs connect
end
