--- What `zklua top` costs the server that it looks at: the requests that others have answered meanwhile, and the
--- server's own CPU time, in turns with and without it.
---
---   lua5.4 bench/top.lua [ROUNDS]
---
--- A server of each kind has 1,000 sessions that hold a node and watch it. Four more read as fast as they can.
--- Medians over the rounds. Other work on the machine disturbs the rates more than `top` does; the share of a core
--- that the server takes with nobody reading is steadier, and comes last.
if arg[1] == "--help" then
  io.write([[
usage: lua5.4 bench/top.lua [ROUNDS]

Measures what `zklua top` costs a server with 1,000 sessions. ROUNDS defaults to 5.
]])
  return
end

local root = arg[0]:match("^(.*)bench/[^/]*$") or "./"
local build = root .. "build/release"
package.cpath = build .. "/lua5.4/?.so;" .. package.cpath
package.path = ("%slua/?.lua;%slua/?/init.lua;%stests/?.lua;"):format(root, root, root) .. package.path

local apache = require "support.apache"
local program = require "support.program"
local uv = require "luv"
local zk = require "zklua"
local zkserver = require "support.zkserver"

local SESSIONS, READERS = 1000, 4
local SETTLE, WINDOW = 4, 10 -- seconds
local rounds = tonumber(arg[1] or 5)

local CROWD = ([[
local zk = require "zklua"
zk.connect():ensure("/crowd")
for i = 1, %d do
  local c = assert(zk.connect({ session_timeout = 60 }))
  assert(c:create("/crowd/" .. i, "", { ephemeral = true }))
  c:get("/crowd/" .. i, { watch = function() end })
end
print "ready"
zk.sleep(1e6)]]):format(SESSIONS)

-- Seconds that a process has run.
local function cpu(pid)
  local file = assert(io.open(("/proc/%d/stat"):format(pid)))
  local user, system = file:read("*a"):match("%) %S+" .. (" %S+"):rep(10) .. " (%d+) (%d+)")
  file:close()
  return (user + system) / 100
end

local function median(list)
  table.sort(list)
  return list[math.ceil(#list / 2)]
end

-- Requests a second, and the share of a core that the server took.
local function window(server, count)
  local before, began, requests = cpu(server.pid), zk.now(), count.done
  zk.sleep(WINDOW)
  local seconds = zk.now() - began
  return (count.done - requests) / seconds, (cpu(server.pid) - before) / seconds
end

local function with_top(server, fn, ...)
  local top = assert(uv.spawn(program.zklua(), { args = { "-s", server.connect_string, "top" } }, function() end))
  zk.sleep(SETTLE)
  local requests, share = fn(...)
  top:kill("sigterm")
  top:close()
  return requests, share
end

local function measure(name, server)
  local crowd = program.start({ program.zklua(), "-s", server.connect_string, "-e", CROWD })
  crowd:says("ready")
  local count, busy = { done = 0 }, true
  for _ = 1, READERS do
    zk.spawn(function()
      local client = assert(zk.connect(server.connect_string))
      while busy do
        assert(client:get("/crowd"))
        count.done = count.done + 1
      end
      client:close()
    end)
  end
  zk.sleep(2 * WINDOW) -- Java compiles
  local results = { {}, {}, {}, {} }
  for i = 1, rounds do
    results[1][i] = window(server, count)
    results[2][i] = with_top(server, window, server, count)
  end
  busy = false
  for i = 1, rounds do
    results[3][i] = select(2, window(server, count))
    results[4][i] = select(2, with_top(server, window, server, count))
  end
  print(("%-17s %6.0f requests a second, with top %6.0f   idle %.2f %% of a core, with top %.2f %%"):format(name,
    median(results[1]), median(results[2]), 100 * median(results[3]), 100 * median(results[4])))
  crowd:kill("sigkill")
  crowd:finish()
  server:stop()
end

measure("Apache ZooKeeper", apache.start({ server_jit = true, heap_mb = 400 }))
measure("zklua server", zkserver.start())
