-- A member gets past a stale address of another member, and still waits for one that is only slow.
local apache = require("support.apache")
local certificates = require("support.certificates")
local files = require("support.file")
local names = require("support.names")
local processes = require("c.ensemble.processes")
local uv = require("luv")

local SLOW_MS = 2200 -- long enough for two more lookups
local JAAS = [[
QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_member="secret"; };
QuorumLearner { org.apache.zookeeper.server.auth.DigestLoginModule required username="member" password="secret"; };
]]

describe("a follower that dials its leader #once #extra", function()
  local made, library, secure, members, port, handles

  setup(function()
    made = certificates.new()
    library = names(made:file("names"))
    made:issue("member", { hosts = "DNS:leader.test,IP:127.0.0.1" })
    assert(uv.fs_chmod(made:write("both.pem", made:read("member.pem") .. made:read("member.key")), 384))
    assert(uv.fs_chmod(made:write("jaas", JAAS), 384))
    secure = {
      TLS = ("sslQuorum=true\nssl.quorum.keyStore.location=%s\nssl.quorum.trustStore.location=%s\n")
        :format(made:file("both.pem"), made:file("ca.pem")),
      SASL = "quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true\nquorum.auth.serverRequireSasl=true\n"
        .. "java.security.auth.login.config=" .. made:file("jaas") .. "\n",
    }
  end)

  teardown(function()
    made:remove()
  end)

  before_each(function()
    members, handles = processes.new("initLimit=1000"), {} -- no dial times out during a test
    port = tonumber(members:line(2):match(":(%d+)"))
  end)

  after_each(function()
    for _, handle in ipairs(handles) do
      handle:close()
    end
    members:close()
  end)

  local function wait_until(condition)
    assert(apache.wait_for(30, function()
      uv.run("nowait")
      return condition()
    end), "timed out")
  end

  local function new_tcp()
    handles[#handles + 1] = uv.new_tcp()
    return handles[#handles]
  end

  local function resolve(addresses)
    assert(os.rename(made:write("next", addresses), made:file("leader.test")))
  end

  -- The number of sockets in the state SYN_SENT to the quorum port at 127.0.0.`host`, or at any address.
  local function pending(host)
    local pattern = (" %s00007F:%04X 02 "):format(host and ("%02X"):format(host) or "%x%x", port)
    return select(2, files.read("/proc/net/tcp"):gsub(pattern, ""))
  end

  local function forward(from, to)
    from:read_start(function(_, bytes)
      return bytes and to:write(bytes)
    end)
  end

  -- Listens at 127.0.0.`host` with a full backlog, so that the kernel drops each SYN. The returned function empties
  -- the backlog, and relays one connection to the leader after `delay_ms`.
  local function silent(host)
    local address, listener, arrived, connected = "127.0.0." .. host, new_tcp(), 0, 0
    assert(listener:bind(address, port))
    assert(listener:listen(1, function() arrived = arrived + 1 end))
    for i = 1, 3 do -- libuv holds one, and the kernel two
      new_tcp():connect(address, port, function() connected = i end)
      wait_until(function() return connected == i and arrived == 1 end)
    end
    return function(delay_ms)
      for i = 1, 4 do
        wait_until(function() return arrived == i end)
        assert(listener:accept(new_tcp()))
      end
      local follower = handles[#handles]
      local leader = new_tcp()
      uv.sleep(delay_ms)
      leader:connect("127.0.0.1", port, function()
        forward(follower, leader)
        forward(leader, follower)
      end)
    end
  end

  -- Server 2 listens at 127.0.0.1. It opens the election connection itself, and wins.
  local function start(addresses, settings)
    resolve(addresses)
    local follower = members:start(1, { 1 }, { env = { LD_PRELOAD = library, TEST_NAMES = made.directory },
      more = (settings or "") .. members:line(2):gsub("127.0.0.1", "leader.test", 1) })
    follower:says("LOOKING", "stderr")
    members:start(2, { 1, 2 }, { more = settings }):says("LEADING", "stderr")
    follower:says("FOLLOWING", "stderr")
    return follower
  end

  local function await_connect(host)
    wait_until(function() return pending(host) > 0 end)
  end

  local function assert_joins()
    members.running[1]:says("serving at", "stderr")
    assert.equal(0, pending())
  end

  it("connects to the new address of its name, with TLS and SASL", function()
    silent(2)
    start("127.0.0.2", secure.TLS .. secure.SASL)
    await_connect(2)
    resolve("127.0.0.1")
    assert_joins()
  end)

  it("gets past several stale addresses that the name keeps #slow", function()
    silent(2)
    silent(3)
    start("127.0.0.2 127.0.0.3")
    await_connect(3)
    resolve("127.0.0.2 127.0.0.4 127.0.0.3 127.0.0.1")
    assert_joins()
  end)

  it("keeps a slow connect while the name has other addresses that fail #slow", function()
    local answer = silent(2)
    silent(3)
    start("127.0.0.2")
    await_connect(2)
    resolve("127.0.0.3 127.0.0.4")
    uv.sleep(SLOW_MS)
    assert.is_true(pending(3) <= 1)
    resolve(("delay %d 127.0.0.3"):format(SLOW_MS)) -- this lookup ends after the connect
    answer(0)
    assert_joins()
    uv.sleep(SLOW_MS)
    assert.equal(0, pending())
  end)

  it("waits for a slow resolver #slow", function()
    local follower = start(("delay %d 127.0.0.1"):format(SLOW_MS))
    local fds = ("/proc/%d/fd/"):format(follower.pid)
    wait_until(function()
      local lookups = 0
      for fd in uv.fs_scandir_next, uv.fs_scandir(fds) do
        lookups = lookups + ((uv.fs_readlink(fds .. fd) or ""):find("leader%.test$") and 1 or 0)
      end
      return lookups == 2 or follower.stderr:find("serving at") -- one for each port
    end)
    resolve("") -- only a lookup in progress can succeed
    assert_joins()
  end)

  for _, kind in ipairs({ "TLS", "SASL" }) do
    it("waits for a slow " .. kind .. " handshake #slow", function()
      local answer = silent(2)
      start("127.0.0.2", secure[kind])
      answer(SLOW_MS)
      assert_joins()
    end)
  end
end)
