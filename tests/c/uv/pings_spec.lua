-- Pings at a real standalone server whose disk hangs.
local uv = require("luv")
local ports = require("support.ports")
local program = require("support.program")
local slow_disk = require("support.slow_disk")
local talk = require("support.talk")
local zkserver = require("support.zkserver")

local CREATE, EXISTS, PING, PING_XID = 1, 3, 11, -2
local EARLY = "\0\0\0\1"

describe("a server whose disk hangs", function()
  local dir, server, disk, link

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-pings-XXXXXX"))
    disk = slow_disk(dir)
    server = zkserver.serve({ program.zklua(), "server", "--data", dir .. "/data", "--listen", "127.0.0.1:0" },
      { env = disk.env })
    link = talk.open(server.port)
    link:handshake()
  end)

  after_each(function()
    link:close()
    server:stop("sigkill")
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function write_while_it_hangs(count)
    disk:hold()
    for xid = 1, count do
      link:send(xid, CREATE, talk.create_record("/n" .. xid, ("x"):rep(100)))
    end
    assert(zkserver.wait_for(20, function() return disk:reached() end))
  end

  local function ping()
    link:send(PING_XID, PING, EARLY)
    assert.equal(PING_XID, (link:reply()))
  end

  for _, count in ipairs({ 1, 3000 }) do -- globalOutstandingLimit is 1000
    it(("answers early pings behind %d writes #heavy"):format(count), function()
      write_while_it_hangs(count)
      ping()
      ping()
      disk:release()
      for xid = 1, count do
        assert.equal(xid, (link:reply()))
      end
      ping()
    end)
  end

  it("answers any client's ping early with earlyPingReplies", function()
    link:close()
    server:stop("sigkill")
    local file = assert(io.open(dir .. "/zoo.cfg", "w"))
    file:write("dataDir=", dir, "/data\nclientPort=", ports.reserve(1)[1], "\nclientPortAddress=127.0.0.1\n",
      "admin.enableServer=false\nearlyPingReplies=true\n")
    file:close()
    server = zkserver.serve({ program.zklua(), "server", dir .. "/zoo.cfg" }, { env = disk.env })
    link = talk.open(server.port)
    link:handshake()
    write_while_it_hangs(1)
    link:send(PING_XID, PING, "")
    assert.equal(PING_XID, (link:reply()))
  end)

  it("lets zklua lock keep its lock for longer than the session timeout #slow", function()
    local holder = program.start({ program.zklua(), "-s", "127.0.0.1:" .. server.port, "-timeout", "10000",
      "lock", "/lock", "--", "sh", "-c", "echo mine; sleep 15; echo done" })
    holder:says("mine")
    write_while_it_hangs(1)
    holder:says("done")
    disk:release()
    assert.equal(0, holder:finish().code)
  end)

  it("executes the requests that it has read ahead from a client that has left #heavy", function()
    local reader = talk.open(server.port)
    finally(function() reader:close() end)
    reader:handshake()
    write_while_it_hangs(3000)
    ping()
    link:shutdown()
    uv.sleep(200)
    disk:release()
    link:drain()
    local found = false
    for xid = 1, 200 do
      reader:send(xid, EXISTS, "\0\0\0\6/n3000\0")
      found = select(2, reader:reply()) == 0
      if found then
        break
      end
      uv.sleep(100)
    end
    assert.is_true(found)
  end)
end)
