-- What somebody hears who sets up the members of an ensemble wrongly: once, and with what to do.
local apache = require("support.apache")
local program = require("support.program")
local write = require("support.file").write
local uv = require("luv")

local ZKLUA = program.zklua()

describe("a member of an ensemble #once", function()
  local dir, ports, running

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-members-XXXXXX"))
    ports, running = apache.unused_ports(15), {}
  end)

  after_each(function()
    for _, process in ipairs(running) do
      process:kill("sigkill")
      process:finish()
    end
    os.execute("rm -rf '" .. dir .. "'")
  end)

  -- The configuration of member `id` of `count`, in its own folder; `more` is a line behind it.
  local function configure(id, count, more)
    local name = ("%s/%d"):format(dir, id)
    os.execute("mkdir -p " .. name)
    local lines = { "tickTime=500", "dataDir=" .. name, "clientPortAddress=127.0.0.1", "clientPort=" .. ports[id] }
    for i = 1, count do
      lines[#lines + 1] = ("server.%d=127.0.0.1:%d:%d"):format(i, ports[5 + i], ports[10 + i])
    end
    lines[#lines + 1] = more
    write(name .. "/myid", id .. "\n")
    return write(name .. "/zoo.cfg", table.concat(lines, "\n") .. "\n")
  end

  local function start(config)
    local process = program.start({ ZKLUA, "server", config })
    running[#running + 1] = process
    return process
  end

  local function pair()
    local one, two = start(configure(1, 3)), start(configure(2, 3))
    one:says("serving at", "stderr")
    two:says("serving at", "stderr")
    return one, two
  end

  for _, case in ipairs({
    { name = "a myid that no line names", myid = "7\n",
      "myid contains '7', which matches no server.N entry; expected one of: 1, 2, 3" },
    { name = "a myid that is no number", myid = "zk1\n", "myid contains 'zk1', which matches no server.N entry" },
    { name = "an empty myid", myid = "", "myid contains ''" },
    { name = "a voter outside the groups", more = "group.1=1:2", "server.3 is in no group" },
    { name = "weights without groups", more = "weight.1=1", "zoo.cfg:8: weight.N requires group.N entries" },
    { name = "members that log in", more = "quorum.auth.enableSasl=true",
      "quorum.auth.enableSasl=true requires a JAAS file" },
  }) do
    it("does not start with " .. case.name, function()
      local config = configure(1, 3, case.more)
      if case.myid then
        write(dir .. "/1/myid", case.myid)
      end
      local result = program.run({ ZKLUA, "server", config })
      assert.equal(2, result.code)
      assert.truthy(result.stderr:find(case[1], 1, true), result.stderr)
      assert.equal(1, select(2, result.stderr:gsub("\n", "")), result.stderr)
    end)
  end

  it("does not start where clients and members would share a port", function()
    local config = configure(1, 3)
    write(config, (io.open(config):read("*a"):gsub("clientPort=%d+", "clientPort=" .. ports[6])))
    local result = program.run({ ZKLUA, "server", config })
    assert.equal(2, result.code)
    assert.truthy(result.stderr:find("zoo.cfg:5: clientPort=" .. ports[6] .. " is also the quorum or election port", 1,
      true), result.stderr)
  end)

  it("reports the default initLimit and syncLimit in conf", function()
    local one = start(configure(1, 3, "4lw.commands.whitelist=*"))
    start(configure(2, 3))
    one:says("serving at", "stderr")
    assert.matches("\ninitLimit=10\nsyncLimit=5\n", apache.four_letter({ port = ports[1] }, "conf"), 1, true)
  end)

  it("names a port that another server has #heavy", function()
    start(configure(1, 3)):says("LOOKING", "stderr")
    write(dir .. "/1/zoo.cfg", (io.open(configure(2, 3)):read("*a"):gsub(ports[12], ports[11])
      :gsub("server.1=[^\n]*\n", "server.1=127.0.0.1:1:2\n")))
    local result = program.run({ ZKLUA, "server", dir .. "/1/zoo.cfg" })
    assert.equal(1, result.code)
    assert.truthy(result.stderr:find("127.0.0.1:" .. ports[11] .. ": address already in use", 1, true), result.stderr)
  end)

  describe("whose election port is in use", function()
    local holder

    before_each(function()
      holder = uv.new_tcp()
      assert(holder:bind("127.0.0.1", ports[11]))
      assert(holder:listen(1, function() end))
    end)

    after_each(function()
      if not holder:is_closing() then
        holder:close()
      end
    end)

    it("waits with electionPortBindRetry=0, answers ruok meanwhile, and then joins #heavy", function()
      local one = start(configure(1, 2, "electionPortBindRetry=0\n4lw.commands.whitelist=ruok"))
      one:says("waiting for this member's own address, 127.0.0.1:%d+: address already in use", "stderr")
      one:says("starting as server 1", "stderr") -- after the three attempts that are the default
      assert.equal("imok", apache.four_letter({ port = ports[1] }, "ruok"))
      holder:close()
      start(configure(2, 2))
      one:says("serving at", "stderr")
    end)

    it("stops on SIGTERM while it waits", function()
      local one = start(configure(1, 2, "electionPortBindRetry=0"))
      one:says("waiting for this member's own address", "stderr")
      one:kill("sigterm")
      assert.equal(0, one:finish().code)
    end)
  end)

  it("says who does not answer, and why it waits #heavy", function()
    start(configure(1, 3)):says("no leader yet: 1 of 3 servers reachable; 127.0.0.1:%d+: connection refused; "
      .. "127.0.0.1:%d+: connection refused\n", "stderr")
  end)

  -- As on a Debian machine, whose /etc/hosts gives its own name 127.0.1.1.
  it("says where it listens when no other machine can reach that", function()
    local config = configure(1, 3)
    write(config, (io.open(config):read("*a"):gsub("server.2=127.0.0.1", "server.2=zk2.invalid")))
    start(config):says("other hosts cannot reach this member: 127.0.0.1 in its server.1 entry resolves to 127.0.0.1:"
      .. ports[11] .. " on this host; .* quorumListenOnAllIPs=true\n", "stderr")
    local all = start(configure(3, 3))
    all:says("LOOKING", "stderr")
    assert.is_nil(all.stderr:find("other hosts cannot reach", 1, true))
  end)

  it("turns garbage away, says from where, and goes on", function()
    local _, two = pair()
    for _ = 1, 3 do
      for _, port in ipairs({ ports[7], ports[12] }) do
        assert.is_nil(apache.four_letter({ port = port }, ("GET / HTTP/1.1 "):rep(3)))
      end
    end
    two:says("rejected 127.0.0.1: invalid handshake on the election port", "stderr")
    two:says("rejected 127.0.0.1: invalid handshake on the quorum port", "stderr")
    assert.equal(2, select(2, two.stderr:gsub("rejected 127", "")))
    assert.truthy(apache.four_letter({ port = ports[2] }, "srvr"):find("Mode: leader", 1, true))
  end)

  it("names a member with another list", function()
    local one, two = pair()
    local three = start(configure(3, 5))
    three:says("server 1: it has a different member list: voters 1, 2 and 3\n", "stderr")
    one:says("server 3: it has a different member list: voters 1, 2, 3, 4 and 5\n", "stderr")
    two:says("server 3: it has a different member list", "stderr")
  end)

  it("asks whether a disk is another ensemble's #heavy", function()
    local _, two = pair()
    local config = configure(3, 3)
    os.execute("mkdir -p " .. dir .. "/3/version-2")
    write(dir .. "/3/version-2/acceptedEpoch", "9000")
    write(dir .. "/3/version-2/currentEpoch", "0")
    local three = start(config)
    three:says("server 2: its epoch is older than the epoch that this server has accepted; check whether one of "
      .. "the two has another ensemble's data\n", "stderr")
    -- It tries again and again, and the log has other lines behind that one: so it says it when it is asked, too.
    assert.truthy(apache.wait_for(10, function()
      return (apache.four_letter({ port = ports[3] }, "wait") or ""):find(
        "FOLLOWING server 2: connecting; server 2: its epoch is older than one that was accepted here", 1, true)
    end))
    assert.truthy(apache.wait_for(30, function() -- for further tries
      uv.run("nowait")
      return select(2, two.stderr:gsub("lost connection to server 3", "")) > 3
    end))
    assert.matches("ensemble's data\n$", three.stderr) -- and that stays the last line
  end)

  it("is told to look into the leader's log, as long as that turns it away #heavy", function()
    local _, two = pair()
    local config, data = configure(3, 3), dir .. "/3"
    os.execute(("cp -r '%s/1/version-2' '%s'"):format(dir, data))
    local alone = program.start({ ZKLUA, "server", "--data", data, "--listen", "127.0.0.1:" .. ports[3] })
    alone:says("serving at", "stderr")
    for _ = 1, 3 do
      assert.equal(0, program.run({ ZKLUA, "-s", "127.0.0.1:" .. ports[3], "create", "-s", "/alone-" }).code)
    end
    alone:kill("sigterm")
    alone:finish()
    os.remove(data .. "/version-2/zklua.alone") -- by somebody who wants it to start
    local three = start(config)
    two:says("server 3: it has transactions that no leader proposed; check whether its data belongs to another "
      .. "ensemble\n", "stderr")
    three:says("server 2: the leader closed the connection as soon as this server joined; see the leader's log\n",
      "stderr")
    assert.truthy(apache.wait_for(30, function()
      return (apache.four_letter({ port = ports[3] }, "wait") or ""):find(
        "FOLLOWING server 2: connecting; server 2: hangs up as soon as this server joins; its log says why", 1, true)
    end))
  end)

  it("names the disk that has no room for what the leader has #heavy", function()
    local _, two = pair()
    local made = program.run({ ZKLUA, "-s", "127.0.0.1:" .. ports[2], "-e",
      "assert(zk.connect():create('/large', ('x'):rep(1000000)))" })
    assert.equal(0, made.code, made.stderr)
    local three = program.start({ "sh", "-c", "trap '' XFSZ; ulimit -f 1000; exec \"$0\" server \"$1\"", ZKLUA,
      configure(3, 3) })
    running[#running + 1] = three
    three:says("error cannot continue with this data directory: cannot write to /%S+/3/version%-2 the leader's "
      .. "snapshot at zxid 0x%x+; "
      .. "raise the limit on the size of files %(ulimit %-f%), then restart: File too large\n", "stderr")
    assert.truthy(two)
  end)

  it("does not start with epochs that cannot be, and says what to do", function()
    local _, two = pair()
    two:kill("sigterm")
    two:finish()
    for _, case in ipairs({
      { "garbage", "currentEpoch does not contain a valid epoch number" },
      { "9", "acceptedEpoch is 1 and currentEpoch 9, but the current epoch cannot be later" },
    }) do
      write(dir .. "/2/version-2/currentEpoch", case[1])
      local result = program.run({ ZKLUA, "server", dir .. "/2/zoo.cfg" })
      assert.equal(1, result.code)
      assert.truthy(result.stderr:find(case[2], 1, true), result.stderr)
      assert.truthy(result.stderr:find("so that it resynchronizes from the leader", 1, true), result.stderr)
    end
  end)

  it("asks for its myid where its address is another machine's", function()
    local config = configure(2, 3, "electionPortBindRetry=1")
    write(config, (io.open(config):read("*a"):gsub("server.2=127.0.0.1", "server.2=192.0.2.7")))
    local result = program.run({ ZKLUA, "server", config })
    assert.equal(1, result.code)
    assert.matches("address not available; myid makes this server.2: check that its entry names this host",
      result.stderr)
  end)
end)
