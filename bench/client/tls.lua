--- tls.lua [ROUNDS [COUNT]]: what TLS costs a client that has 1,000 gets under way, beside the same without.
---
---     cd ROOT && LUA_PATH="lua/?.lua;lua/?/init.lua;tests/?.lua;;" \
---       LUA_CPATH="build/release/lua5.4/?.so;;" lua5.4 bench/client/tls.lua
---
--- Both are at the same `zklua server`. Rounds alternate, and medians are printed: gets a second, CPU of the client for
--- each, and the ratios.
if arg[1] == "--help" then
  io.write([=[
usage: lua5.4 bench/client/tls.lua [ROUNDS [COUNT]]

Measures COUNT gets with and without TLS. ROUNDS defaults to 5, and COUNT to 100000.
Run it from the root of the repository, with the LUA_PATH and LUA_CPATH that the first lines of this file show.
]=])
  return
end

local certificates = require "support.certificates"
local program = require "support.program"
local zk = require "zklua"
local zkserver = require "support.zkserver"

local WINDOW = 1000

local rounds, count = tonumber(arg[1]) or 5, tonumber(arg[2]) or 100000

local function measure(address, options)
  local c = assert(zk.connect(address, options))
  assert(c:set("/node", ("x"):rep(100), { create = true }))
  local left = count
  local began, cpu = zk.now(), os.clock()
  assert(zk.group(function(group)
    for _ = 1, WINDOW do
      group:spawn(function()
        while left > 0 do
          left = left - 1
          assert(c:get("/node"))
        end
      end)
    end
  end))
  cpu = os.clock() - cpu
  local rate = count / (zk.now() - began)
  c:close()
  return rate, cpu / count * 1e6
end

local function median(values)
  table.sort(values)
  return values[math.ceil(#values / 2)]
end

local made = certificates.new()
made:issue("server", { hosts = "IP:127.0.0.1" })
local server = zkserver.serve({ program.zklua(), "server", "--memory", "--listen", "127.0.0.1:0,tls:127.0.0.1:0",
  "--cert", made:file("server.pem"), "--key", made:file("server.key") })
local secure = server.process.stderr:match("tls:127%.0%.0%.1:(%d+)")

local rates, costs = { plain = {}, tls = {} }, { plain = {}, tls = {} }
for round = 1, rounds do
  rates.plain[round], costs.plain[round] = measure(server.connect_string)
  rates.tls[round], costs.tls[round] = measure("127.0.0.1:" .. secure, { tls = { ca = made:file("ca.pem") } })
end
server:stop()
made:remove()

print("| get, 1,000 under way | a second | CPU us each |\n|---|---|---|")
for _, name in ipairs({ "plain", "tls" }) do
  print(("| %s | %.0f | %.2f |"):format(name, median(rates[name]), median(costs[name])))
end
print(("| of the rate without | %.2f (goal: 0.6) | %.2f |"):format(median(rates.tls) / median(rates.plain),
  median(costs.tls) / median(costs.plain)))
os.exit(0)
