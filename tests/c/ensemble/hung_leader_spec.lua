-- Real members whose leader hangs or stops. syncLimit is longer than any test waits, so only an early failover passes.
local Processes = require("c.ensemble.processes")
local Writer = require("support.writer")
local apache = require("support.apache")
local java = require("support.java")
local slow_disk = require("support.slow_disk")
local talk = require("support.talk")

local ALL = { 1, 2, 3 }

describe("the followers replace a leader #once", function()
  local members, writer

  before_each(function()
    members, writer = Processes.new("syncLimit=2000"), nil
  end)

  after_each(function()
    if writer then
      writer:stop()
    end
    members:close()
  end)

  --- Server 3 leads, and a client of server 1 keeps writing.
  local function start(options)
    members:start(3, ALL, options)
    members:start(2, ALL)
    assert.equal(3, members:leader({ 2, 3 }))
    members:start(1, ALL)
    assert.equal(3, members:leader(ALL))
    writer = Writer.start(members:address(1))
    writer:wait(5)
  end

  local function assert_replaced()
    members.running[1]:says("lost connection to server 3", "stderr")
    writer:wait(5)
    assert.are_not.equal(3, members:leader({ 1, 2 }))
    assert.equal(1, (writer:continuity()))
    Writer.verify({ name = "server 2", connect_string = members:address(2) }, writer:count())
  end

  for name, options in pairs({ zklua = {}, ["Apache ZooKeeper #extra"] = { apache = java.REFERENCE } }) do
    it("that is paused, and it follows when it continues: " .. name, function()
      start(options)
      members.running[3]:kill("sigstop")
      assert_replaced()
      assert.matches("a quorum has had no response from it within failoverDelay", members.running[1].stderr, 1, true)
      members.running[3]:kill("sigcont")
      members:await(3, "Mode: follower")
    end)
  end

  it("that has received SIGTERM, while it still waits for its disk #heavy", function()
    local disk = slow_disk(members.directory)
    local admin_port = apache.unused_ports(1)[1]
    start({ env = disk.env, more = "admin.enableServer=true\nadmin.serverAddress=127.0.0.1\nadmin.serverPort="
      .. admin_port })
    local client = talk.open(members.ports[3])
    client:handshake()
    disk:hold()
    assert(apache.wait_for(60, function() return disk:reached() end))
    members.running[3]:kill("sigterm")
    assert_replaced()
    assert.equal("", (client:drain()))
    local http = talk.open(admin_port)
    http:write("GET /commands/mntr HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n")
    assert.matches("not currently serving", (http:drain()))
    members.running[3]:says("waiting for the disk before exiting", "stderr")
    disk:release()
    assert.equal(0, members.running[3]:finish().code)
    members.running[3] = nil
  end)
end)
