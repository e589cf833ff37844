-- Whatever a forked child does, and however it ends, its parent's connection keeps working.
local apache = require("support.apache")
local certificates = require("support.certificates")
local places = require("support.local")
local program = require("support.program")
local zkserver = require("support.zkserver")

local LUA = rawget(_G, "jit") and "luajit" or "lua5.4"

-- The child's code, and its exit status.
local CHILDREN = {
  { "return", 0 },
  { "error('failed', 0)", 1 },
  { "os.exit(3)", 3 },
  { "os.exit(4, true)", 4 },
  { "uv.kill(uv.os_getpid(), 'sigterm')", -15 },
  { "c = nil collectgarbage() collectgarbage() return", 0 },
  { "uv.walk(function(handle) if not uv.is_closing(handle) then uv.close(handle) end end) uv.run() return", 0 },
  { "zk.sleep(0.05) return", 0 },
  { "assert(connect():set(path, 'child')) assert(zk.run({ 'true' }).code == 0) return", 0 },
}

-- A reply is waiting in the socket when the child runs.
local PARENT = [[
  package.path, package.cpath = %q, %q
  local zk, uv, host = require(%q), require("luv"), require("zklua_testing").host
  local function connect()
    return assert(zk.connect(%q, { session_timeout = 30, tls = %s, log = function() end }))
  end
  local c = connect()
  local path = assert(c:create("/fork-", "", { ephemeral = true, sequential = true }))
  local states = {}
  c:on("state", function(state) states[#states + 1] = state end)
  local job = zk.spawn(zk.run, { "sh", "-c", "sleep 0.01; echo done" })
  local function ask() return c:set(path, "parent", { timeout = 25 }) end
  local writer = zk.spawn(ask)
  zk.pause()
  local child = host.split()
  if child == 0 then %s end
  local status = host.wait(child)
  assert(select(2, writer:wait()) and ask())
  print(status, #states, select(2, job:wait()).stdout)]]

describe("a forked child", function()
  local made, server, secure, place

  setup(function()
    made, place, secure = certificates.new(), places.new(), apache.unused_port()
    made:issue("server", { hosts = "IP:127.0.0.1" })
    made:pkcs12("server", "secret")
    server = zkserver.start({ config = {
      secureClientPort = secure, secureClientPortAddress = "127.0.0.1", ["ssl.clientAuth"] = "none",
      ["ssl.keyStore.location"] = made:file("server.p12"), ["ssl.keyStore.password"] = "secret",
    } })
  end)

  teardown(function()
    server:stop()
    place:remove()
    made:remove()
  end)

  local function check(module, servers, tls)
    local env = { PATH = program.build() .. ":" .. os.getenv("PATH") } -- local: starts zklua
    for _, child in ipairs(CHILDREN) do
      local code = PARENT:format(package.path, package.cpath, module, servers, tls or "nil", child[1])
      local result = program.run({ LUA, "-" }, { stdin = code, env = env })
      local about = child[1] .. "\n" .. result.stderr
      assert.equal(child[2] .. "\t0\tdone\n\n", result.stdout, about)
      assert.is_true(child[2] == 1 or result.stderr == "", about)
    end
  end

  it("does not disturb a TCP connection", function()
    check("zklua", server.connect_string)
  end)

  it("does not disturb a TLS connection", function()
    check("zklua", "127.0.0.1:" .. secure, ("{ ca = %q }"):format(made:file("ca.pem")))
  end)

  it("does not disturb a connection to local:", function()
    check("zklua", place.servers)
  end)

  it("does not disturb a connection in cqueues", function()
    check("zklua.cqueues", server.connect_string)
  end)
end)
