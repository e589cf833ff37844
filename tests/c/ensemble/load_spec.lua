-- Every kind of server thread at work at the same time. Under ThreadSanitizer (--run=tsan) this also finds data races.
local Processes = require("c.ensemble.processes")
local certificates = require("support.certificates")
local program = require("support.program")
local uv = require("luv")
local write = require("support.file").write

local VOTERS = { 1, 2, 3 }
local JAAS = [[
Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_writer="secret"; };
QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_member="secret"; };
QuorumLearner { org.apache.zookeeper.server.auth.DigestLoginModule required username="member" password="secret"; };
]]

-- Prints the path of every acknowledged write, and authenticates again after every ten.
local WRITER = [[
  io.stdout:setvbuf("line")
  while true do
    local c = zk.connect({ timeout = 5, sasl = { user = "writer", password = "secret" } })
    if c then
      for _ = 1, 10 do
        local path = c:create("/n-", "", { sequential = true, timeout = 5 })
        if not path then break end
        print(path)
      end
      c:close()
    end
    zk.sleep(0.05)
  end]]

describe("an ensemble with TLS, SASL and an audit log under write load #once", function()
  local members, made, writers

  before_each(function()
    members, made, writers = Processes.new(), certificates.new(), {}
    made:issue("member", { hosts = "IP:127.0.0.1" })
    made:pkcs12("member", "secret")
    local jaas = write(members.directory .. "/jaas", JAAS)
    assert(uv.fs_chmod(jaas, tonumber("600", 8)))
    members.settings = table.concat({
      "snapCount=20", "audit.enable=true", "java.security.auth.login.config=" .. jaas,
      "quorum.auth.enableSasl=true", "quorum.auth.learnerRequireSasl=true", "quorum.auth.serverRequireSasl=true",
      "sslQuorum=true", "ssl.quorum.keyStore.location=" .. made:file("member.p12"),
      "ssl.quorum.keyStore.password=secret", "ssl.quorum.trustStore.location=" .. made:file("ca.pem"),
    }, "\n")
  end)

  after_each(function()
    members:close()
    made:remove()
  end)

  -- Waits until each member has acknowledged another write and saved another snapshot. Returns the leader.
  local function await_progress(ids)
    members:leader(ids)
    for _, id in ipairs(ids) do
      local server, writer = members.running[id], writers[id]
      local logged, printed = #server.stderr, #writer.stdout
      assert(program.turn_until(function()
        return #writer.stdout > printed and server.stderr:find("snapshot of zxid", logged, true)
      end), server.stderr .. writer.stderr)
    end
    return members:leader(ids)
  end

  local function others(id)
    return { id % 3 + 1, (id + 1) % 3 + 1 }
  end

  it("loses no acknowledged write when the leader is killed and a follower gets a new disk", function()
    for _, id in ipairs(VOTERS) do
      members:start(id, VOTERS)
      writers[id] = program.start({ program.zklua(), "-s", members:address(id), "-e", WRITER })
      members.running["writer " .. id] = writers[id]
    end
    local leader = await_progress(VOTERS)
    members:stop(leader, "sigkill")
    await_progress(others(leader))
    members:start(leader, VOTERS)

    local follower = others(await_progress(VOTERS))[1]
    assert.equal(0, members:stop(follower).code)
    assert(os.execute(("rm -r '%s/%d'"):format(members.directory, follower)))
    members:start(follower, VOTERS):says("SNAP up to zxid", "stderr")
    await_progress(VOTERS)

    local acknowledged = {}
    for _, id in ipairs(VOTERS) do
      acknowledged[id] = members:stop("writer " .. id).stdout
    end
    for _, id in ipairs(VOTERS) do
      local listed = members:run(id, "-e", [[local c = assert(zk.connect()); assert(c:sync("/"))
        for _, name in ipairs(assert(c:children("/"))) do print("/" .. name) end]])
      assert.equal(0, listed.code, listed.stderr)
      for line in table.concat(acknowledged):gmatch("[^\n]+\n") do
        assert(listed.stdout:find(line, 1, true), ("server %d has lost %s"):format(id, line))
      end
    end
    for _, id in ipairs(VOTERS) do
      assert.equal(0, members:stop(id).code)
    end
  end)
end)
