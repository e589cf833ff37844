--- tls.lua [ROUNDS]: handshakes a second at `zklua server`, beside `openssl s_server`; and how long a client
--- without TLS waits for its answers while 1,000 others begin at once.
---
---     cd ROOT && LUA_PATH="lua/?.lua;lua/?/init.lua;tests/?.lua;;" \
---       LUA_CPATH="build/release/lua5.4/?.so;;" lua5.4 bench/server/tls.lua
---
--- The key is of RSA, 2048 bits. Rounds alternate, and medians are printed.
if arg[1] == "--help" then
  io.write([[
usage: lua5.4 bench/server/tls.lua [ROUNDS]

Measures the TLS handshakes of `zklua server`, beside `openssl s_server`. ROUNDS defaults to 5.
Run it from the root of the repository, with the LUA_PATH and LUA_CPATH that the first lines of this file show.
]])
  return
end

local core = require "zklua.core"
local uv = require "luv"

local STORM = 1000

-- All of them say the same hello at once, and wait for the answer, which is nearly all that a handshake costs a
-- server. Prints how long that took, and how many had one in time.
if arg[1] == "storm" then
  local tls = assert(core.tls({ ca = arg[3] })):connection("localhost")
  tls:feed()
  local hello, left, answered, began = tls:output(), STORM, 0, uv.hrtime()
  for _ = 1, STORM do
    local socket = uv.new_tcp()
    socket:connect("127.0.0.1", tonumber(arg[2]), function(failure)
      assert(not failure, failure)
      socket:write(hello)
      socket:read_start(function(_, records)
        answered = answered + (records and 1 or 0)
        left = left - 1
        socket:close()
      end)
    end)
  end
  while left > 0 do
    uv.run("once")
  end
  print(("%.2f %d"):format((uv.hrtime() - began) / 1e9, answered))
  os.exit(0)
end

local apache = require "support.apache"
local certificates = require "support.certificates"
local program = require "support.program"
local zk = require "zklua"
local zkserver = require "support.zkserver"

local rounds = tonumber(arg[1]) or 5

local function rank(values, share)
  table.sort(values)
  return values[math.ceil(#values * share)]
end

local made = certificates.new()
made:issue("server", { hosts = "DNS:localhost", key = "-newkey rsa:2048" })
local cert, key = made:file("server.pem"), made:file("server.key")
local server = zkserver.serve({ program.zklua(), "server", "--memory", "--listen", "127.0.0.1:0,tls:127.0.0.1:0",
  "--cert", cert, "--key", key })
local secure = server.process.stderr:match("tls:127%.0%.0%.1:(%d+)")
local theirs = apache.unused_port()
local openssl = program.start({ "/usr/bin/openssl", "s_server", "-accept", "127.0.0.1:" .. theirs,
  "-cert", cert, "-key", key }, { stdin = true })
openssl:says("ACCEPT")

-- Handshakes a second, one after the other.
local function shake(port)
  local began = uv.hrtime()
  local said = program.run({ "/usr/bin/openssl", "s_time", "-new", "-time", "2", "-connect", "127.0.0.1:" .. port,
    "-CAfile", made:file("ca.pem") }).stdout
  return assert(tonumber(said:match("(%d+) connections")), said) / (uv.hrtime() - began) * 1e9
end

-- Milliseconds that each get took, one after the other, until `done()`.
local function wait(done)
  local c, list = assert(zk.connect("127.0.0.1:" .. server.port)), {}
  while not done() do
    local began = uv.hrtime()
    assert(c:exists("/"))
    list[#list + 1] = (uv.hrtime() - began) / 1e6
  end
  c:close()
  return list
end

local rates, waits = { ours = {}, openssl = {} }, { calm = {}, storm = {} }
local storms, answered = {}, {}
for round = 1, rounds do
  rates.openssl[round], rates.ours[round] = shake(theirs), shake(secure)
  local storm = program.start({ arg[-1], arg[0], "storm", secure, made:file("ca.pem") })
  waits.storm[round] = rank(wait(function() return storm.code end), 0.99)
  local seconds, count = storm:finish().stdout:match("(%S+) (%d+)")
  storms[round], answered[round] = assert(tonumber(seconds), storm.stderr), tonumber(count)
  local until_ns = uv.hrtime() + storms[round] * 1e9
  waits.calm[round] = rank(wait(function() return uv.hrtime() > until_ns end), 0.99)
end
openssl:kill("sigterm")
openssl:finish()
server:stop()
made:remove()

print(("handshakes a second: %.0f, openssl s_server %.0f, ratio %.2f"):format(rank(rates.ours, 0.5),
  rank(rates.openssl, 0.5), rank(rates.ours, 0.5) / rank(rates.openssl, 0.5)))
print(("99th percentile of another client: %.2f ms during %d handshakes, %.2f ms without (goal: 10 ms)"):format(
  rank(waits.storm, 0.5), STORM, rank(waits.calm, 0.5)))
print(("%d of them were answered, in %.1f s"):format(rank(answered, 0.5), rank(storms, 0.5)))
os.exit(0)
