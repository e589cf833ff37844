--- A zklua follower serves observers on observerMasterPort: one of Apache's, and scripted ones that misbehave.
--- The members use quorum TLS with JKS stores. portUnification lets the scripted ones connect in plaintext.
local apache = require("support.apache")
local certificates = require("support.certificates")
local java = require("support.java")
local learners = require("c.ensemble.learner")
local processes = require("c.ensemble.processes")
local program = require("support.program")
local uv = require("luv")

local VOTERS, OBSERVER = { 1, 2 }, 3
local PATIENCE = 60 -- seconds
local GET_DATA, SYNC = 4, 9

describe("a follower with observerMasterPort", function()
  local all, stores, port, leader, follower

  local function run(id, ...)
    local result = all:run(id, ...)
    assert.equal(0, result.code, result.stderr)
    return result.stdout
  end

  local function await_port()
    assert(apache.wait_for(PATIENCE, function()
      uv.run("nowait")
      return all.running[follower].stderr:find("serving observers on port " .. port, 1, true)
    end))
  end

  setup(function()
    all = processes.new()
    port = all.ports[5] -- the client port of a member that is never started
    all.settings = ("observerMasterPort=%d\nreconfigEnabled=true\nskipACL=yes\n%s")
      :format(port, (all:line(OBSERVER):gsub("participant", "observer")))
    stores = certificates.keytool_stores()
    all.settings = table.concat({ all.settings, "sslQuorum=true", "portUnification=true",
      "ssl.quorum.keyStore.location=" .. stores:file("rsa.jks"), "ssl.quorum.keyStore.password=secret",
      "ssl.quorum.trustStore.location=" .. stores:file("trust.jks"), "ssl.quorum.trustStore.password=trusted" }, "\n")
    all:start(1, VOTERS)
    all:start(2, VOTERS)
    leader = all:leader(VOTERS)
    follower = 3 - leader
    await_port()
  end)
  teardown(function()
    all:close()
    stores:remove()
  end)

  --- Connects a scripted learner, and lets it `act` once it is up to date. Returns it once `is_done` or closed.
  local function visit(options, act, is_done)
    local learner, socket = learners.new(options), uv.new_tcp()
    local function flush()
      socket:write(learner.output)
      learner.output = ""
    end
    socket:connect("127.0.0.1", port, function()
      learner:introduce()
      flush()
      socket:read_start(function(_, bytes)
        learner.closed = not bytes
        if bytes then
          learner:feed(bytes)
          if learner.live and act then
            act(learner)
            act = nil
          end
          flush()
        end
      end)
    end)
    assert(apache.wait_for(PATIENCE, function()
      uv.run("nowait")
      return learner.closed or is_done and is_done(learner)
    end))
    socket:close()
    return learner
  end

  it("passes syncs and session checks to the leader, and each answer to who asked", function()
    local observer = visit({ id = 10, observer = true }, function(it)
      it:request(-10, 0x0a00000000000001, 0, (">i4"):pack(4000))
      it:request(SYNC, 0x0a00000000000001, 1, (">s4"):pack("/"))
      it:say("REVALIDATE", -1, (">i8i4"):pack(0x0a00000000000002, 4000))
    end, function(it) return it.synced == 1 and it.valid[0x0a00000000000002] ~= nil end)
    assert.is_false(observer.closed)
    assert.is_false(observer.valid[0x0a00000000000002])
    assert.matches("^LEADERINFO SNAP NEWLEADER UPTODATE INFORM SYNC", table.concat(observer.heard, " "))
    run(follower, "sync", "/")
  end)

  it("disconnects a follower, and an observer that forwards a read, and keeps its own leader", function()
    assert.same({}, visit({ id = 11 }).heard)
    assert.is_true(visit({ id = 12, observer = true }, function(it) it:request(GET_DATA, 1, 1) end).live)
    run(follower, "sync", "/")
    assert.matches("only observers may connect to observerMasterPort", all.running[follower].stderr, 1, true)
    assert.not_matches("lost connection to server " .. leader, all.running[follower].stderr, 1, true)
  end)

  it("rejects a certificate from another CA", function()
    stores:openssl("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout other.key -out other.pem "
      .. "-subj /CN=other -addext subjectAltName=IP:127.0.0.1")
    local result = program.run({ "openssl", "s_client", "-connect", "127.0.0.1:" .. port, "-tls1_2",
      "-cert", stores:file("other.pem"), "-key", stores:file("other.key") })
    assert.matches("alert unknown ca", result.stderr, 1, true)
  end)

  it("serves an Apache observer over TLS, also across a reconfig and its own restart", function()
    run(leader, "create", "/before", "1")
    all:start(OBSERVER, VOTERS, { apache = java.REFERENCE })
    all:await(OBSERVER, "Mode: observer")
    assert.equal("1\n", run(OBSERVER, "get", "/before"))
    run(OBSERVER, "create", "/through", "2")
    run(OBSERVER, "sync", "/")
    assert.equal("2\n", run(leader, "get", "/through"))
    assert(apache.wait_for(PATIENCE, function()
      return apache.four_letter({ port = all.ports[follower] }, "mntr"):find("zk_synced_observers\t1\n", 1, true)
    end))

    local added = all:line(4):gsub("participant", "observer")
    run(OBSERVER, "-e", ("assert(assert(zk.connect()):reconfig({ joining = %q }))"):format(added))
    assert.matches(added, apache.four_letter({ port = all.ports[OBSERVER] }, "conf"), 1, true)

    all:start(follower, VOTERS)
    run(all:leader(VOTERS), "create", "/after", "3")
    assert(apache.wait_for(PATIENCE, function() return all:run(OBSERVER, "get", "/after").stdout == "3\n" end))
  end)
end)
