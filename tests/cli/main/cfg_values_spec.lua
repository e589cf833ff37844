-- Values that Apache ZooKeeper accepts although they are not plain: what they mean, and that the server says so.
-- tests/interop/differential/config compares both servers on many more.
local file = require("support.file")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")
local zkserver = require("support.zkserver")

local ZKLUA = program.zklua()

describe("a value in zoo.cfg #once", function()
  local dir

  before_each(function()
    dir = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-values-XXXXXX"))
  end)

  after_each(function()
    program.run({ "rm", "-rf", dir })
  end)

  local function config(lines)
    return file.write(dir .. "/zoo.cfg", ("dataDir=%s\nclientPort=0\nclientPortAddress=127.0.0.1\n"
      .. "4lw.commands.whitelist=conf\n%s\n"):format(dir, table.concat(lines, "\n")))
  end

  local function serve(lines)
    local server = zkserver.serve({ ZKLUA, "server", config(lines) })
    finally(function() server:stop() end)
    return server
  end

  local function client(server, ...)
    return program.run({ ZKLUA, "-s", server.connect_string, ... })
  end

  it("gets a note if it does not mean what it says", function()
    local notes, lines = {
      ["snapCount=100k"] = "snapCount is ignored, and the default applies, as in Apache ZooKeeper: '100k' is not",
      ["maxCnxns=2147483648"] = "maxCnxns is ignored, and the default applies",
      ["preAllocSize=0x400"] = "preAllocSize is ignored, and the default applies",
      ["snapSizeLimitInKb=1024 # 1M"] = "is not a valid number (a comment needs a line of its own)",
      ["txnLogSizeLimitInKb=0100"] = "=0100 is read as 100, but Apache ZooKeeper takes a leading zero for octal",
      ["globalOutstandingLimit=-0x10"] = "globalOutstandingLimit=-0x10 is out of range, and is read as 1",
      ["znode.container.maxNeverUsedIntervalMs=#100000000"] = "is out of range, and is read as 2147483647",
      ["jute.maxbuffer=0"] = "jute.maxbuffer=0 is ignored, and the default applies: the minimum is 1024",
      ["minSessionTimeout=0"] = "minSessionTimeout=0 means the default of 2 ticks",
      ["autopurge.purgeInterval=-1"] = "autopurge.purgeInterval=-1 means 0: no files are purged",
      ["enforceQuota=yes"] = "enforceQuota=yes is read as false, as in Apache ZooKeeper",
      ["enforce.auth.enabled=no"] = "enforce.auth.enabled=no is read as false",
      ["kerberos.removeHostFromPrincipal=True"] = "is read as true, but as false by Apache ZooKeeper",
      ["admin.enableServer=no"] = "admin.enableServer=no is read as false, but as true by Apache ZooKeeper",
      ["admin.serverPort=-1"] = "admin.serverPort must be a whole number from 0 to 65535; it is ignored",
      ["admin.serverAddress="] = "admin.serverAddress has no value, which means 127.0.0.1",
      ["ssl.trustStore.location="] = "ssl.trustStore.location is ignored: it has no value",
      ['sasl.serverconfig="Server"'] = "is taken literally, as in Apache ZooKeeper (quotes are part of a value)",
      ["DigestAuthenticationProvider.superDigest=hunter2"] = "is ignored, so there is no superuser",
    }, { "ssl.keyStore.password='hunter2 # x'" }
    for line in pairs(notes) do
      lines[#lines + 1] = line
    end
    table.sort(lines)
    local log = serve(lines).process.stderr
    for _, note in pairs(notes) do
      assert.matches(note, log, 1, true)
    end
    assert.not_matches("hunter2", log)
  end)

  it("may be hexadecimal, and is false unless it is true", function()
    local server = serve({ "jute.maxbuffer=0x800", "extendedTypesEnabled=yes" })
    assert.equal(0, client(server, "create", "/small", ("x"):rep(1900)).code)
    assert.not_equal(0, client(server, "create", "/large", ("x"):rep(2100)).code)
    assert.matches("extendedTypesEnabled", client(server, "create", "-t", "60000", "/ttl").stderr)
  end)

  it("may be negative for no limit", function()
    local server = serve({ "maxClientCnxns=-1", "minSessionTimeout=-5", "clientPortListenBacklog=-7" })
    local conf = server:four_letter("conf")
    assert.matches("\nmaxClientCnxns=-1\nminSessionTimeout=1\n", conf, 1, true)
    assert.matches("\nclientPortListenBacklog=-7\n", conf, 1, true)
  end)

  it("names the quotes of a member in a dynamic configuration file", function()
    local members = file.write(dir .. "/members", 'server.1="a:1:2:participant;2181"\nserver.2="b:1:2;2181"\n')
    local result = program.run({ ZKLUA, "server", config({ "dynamicConfigFile=" .. members }) })
    assert.equal(2, result.code)
    assert.matches("^[^\n]*members:1: [^\n]* contains quotes[^\n]*\n[^\n]*members:2: [^\n]* contains quotes[^\n]*\n$",
      result.stderr)
  end)

  it("need not give a member a client port", function()
    file.write(dir .. "/myid", "1")
    local free = ports.reserve(2)
    local server = zkserver.serve({ ZKLUA, "server", file.write(dir .. "/zoo.cfg",
      ("dataDir=%s\nstandaloneEnabled=false\nserver.1=127.0.0.1:%d:%d\n"):format(dir, free[1], free[2])) })
    local result = server:stop()
    assert.equal(0, result.code)
    assert.matches("note: no client port is set, so no client can connect to this member", result.stderr, 1, true)
  end)

  it("of myid is its first line", function()
    file.write(dir .. "/myid", "+02\r# the second server\n")
    local free = ports.reserve(2)
    local server = serve({ "standaloneEnabled=false", ("server.2=:+%d:00%d:;"):format(free[1], free[2]) })
    local conf = zkserver.wait_for(30, function() return server:four_letter("conf"):match(".*serverId=2\n.*") end)
    assert.matches(("server.2=localhost:%d:%d:participant\n"):format(free[1], free[2]), conf, 1, true)
    assert.matches("myid: the lines after the first are ignored", server.process.stderr, 1, true)
  end)
end)
