-- What the disk's threads do beside the log, as a process shows it: which files stay, and what the
-- loop does while they work.
local uv = require("luv")
local apache = require("support.apache")
local program = require("support.program")
local slow_disk = require("support.slow_disk")
local talk = require("support.talk")
local write = require("support.file").write
local zkserver = require("support.zkserver")

local ZKLUA = program.zklua()
local CREATE = 1
local SNAPSHOTS = 6

describe("a server's old files", function()
  local dir, server

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-durable-XXXXXX"))
  end)

  after_each(function()
    if server then
      server:stop("sigkill")
      server = nil
    end
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function serve_config(text)
    local file = assert(io.open(dir .. "/zoo.cfg", "w"))
    assert(file:write("dataDir=", dir, "/data\nclientPort=0\nclientPortAddress=127.0.0.1\n", text))
    file:close()
    server = zkserver.serve({ ZKLUA, "server", dir .. "/zoo.cfg" })
  end

  -- Creates nodes, one after the other, until the log tells of so many snapshots.
  local function write_until(snapshots)
    local link = talk.open(server.port)
    link:handshake()
    local xid, count = 0, 0
    while count < snapshots do
      xid = xid + 1
      link:send(xid, CREATE, talk.create_record("/n" .. xid, "data"))
      assert.equal(0, (select(2, link:reply())))
      count = select(2, server.process.stderr:gsub("snapshot of zxid 0x%x+: ", ""))
    end
    link:close()
  end

  -- How many of each kind there are, and whether the first log is.
  local function files()
    local count = { log = 0, snapshot = 0, first = false }
    for name in uv.fs_scandir_next, uv.fs_scandir(dir .. "/data/version-2") do
      local kind = name:match("^(%a+)%.%x+$")
      if count[kind] then
        count[kind] = count[kind] + 1
      end
      count.first = count.first or name == "log.1"
    end
    return count
  end

  for _, case in ipairs({
    { config = "autopurge.purgeInterval=0\n", stay = true },
    { config = "", stay = true }, -- as Apache's default
    { config = "autopurge.snapRetainCount=5\n", stay = true },
    { config = "autopurge.purgeInterval=1\nautopurge.history=1d\n", stay = true },
    { config = "autopurge.purgeInterval=1\n", snapshots = 3 },
    { config = "autopurge.purgeInterval=1\nautopurge.snapRetainCount=5\n", snapshots = 5 },
  }) do
    local what = case.config:gsub("\n", " ")
    it((case.stay and "stay" or "go") .. " with a zoo.cfg that says '" .. what .. "'", function()
      serve_config("snapCount=10\n" .. case.config)
      write_until(SNAPSHOTS)
      assert.equal(0, server:stop().code)
      local count = files()
      if case.stay then
        assert.is_true(count.snapshot > SNAPSHOTS, count.snapshot) -- and the first of all
        assert.is_true(count.log >= SNAPSHOTS, count.log)
      else
        -- One more may have been finished by the stop, and purged not any more.
        assert.is_true(count.snapshot >= case.snapshots and count.snapshot <= case.snapshots + 1)
      end
      assert.equal(case.stay or false, count.first)
    end)
  end
end)

describe("a server whose disk hangs", function()
  local dir, server

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-durable-XXXXXX"))
  end)

  after_each(function()
    server:stop("sigkill")
    os.execute("rm -rf '" .. dir .. "'")
  end)

  -- How often the threads have waited for something, except for the one that waits most: that one
  -- polls inside the stalled fsync.
  local function waits(pid)
    local sum, most = 0, 0
    for id in uv.fs_scandir_next, uv.fs_scandir(("/proc/%d/task"):format(pid)) do
      local file = assert(io.open(("/proc/%d/task/%s/status"):format(pid, id)))
      local count = tonumber(file:read("*a"):match("\nvoluntary_ctxt_switches:%s*(%d+)"))
      file:close()
      sum, most = sum + count, math.max(most, count)
    end
    return sum - most
  end

  it("waits for it once, also when the watermark is due meanwhile #heavy", function()
    local disk = slow_disk(dir)
    server = zkserver.serve({ ZKLUA, "server", "--data", dir .. "/data", "--listen",
      "127.0.0.1:0" }, { env = disk.env })
    local link = talk.open(server.port)
    link:handshake()
    link:send(1, CREATE, talk.create_record("/a", "")) -- the watermark is due in a second
    assert.equal(0, (select(2, link:reply())))
    disk:hold("/log.")
    link:send(2, CREATE, talk.create_record("/b", ""))
    assert(zkserver.wait_for(20, function() return disk:reached() end))
    uv.sleep(1100)
    local began, before = uv.hrtime(), waits(server.process.pid)
    uv.sleep(500)
    local count = waits(server.process.pid) - before
    local checks = (uv.hrtime() - began) / 1e8 -- the loop times a pending disk job every 100 ms
    assert.is_true(count < 10 + checks, count)
    server:logs("warn  a disk operation has been pending for %d+ s %(writing and fsyncing the transaction log%); "
      .. "all writes are blocked until it completes\n")
    disk:release()
    assert.equal(0, (select(2, link:reply())))
    link:close()
  end)

  -- Returns the disk, and a function that creates a node.
  local function serve(more)
    local disk = slow_disk(dir)
    write(dir .. "/zoo.cfg", ("dataDir=%s/data\nclientPort=0\nclientPortAddress=127.0.0.1\n"
      .. "4lw.commands.whitelist=*\n%s"):format(dir, more or ""))
    server = zkserver.serve({ ZKLUA, "server", dir .. "/zoo.cfg" }, { env = disk.env })
    local link, xid = talk.open(server.port), 0
    link:handshake({ timeout = 40000 })
    return disk, function()
      xid = xid + 1
      link:send(xid, CREATE, talk.create_record("/n" .. xid, ""))
      assert.equal(0, (select(2, link:reply())))
    end
  end

  for _, case in ipairs({
    { file = "zklua.mark", job = "fsyncing zklua.mark" },
    { file = "snapshot.", job = "saving a snapshot", config = "snapCount=10\n" },
    { file = "zookeeper_audit.log", job = "writing the audit log", config = "audit.enable=true\n" },
  }) do
    it("keeps writing while " .. case.job .. " hangs, and logs that #heavy", function()
      local disk, create = serve(case.config)
      disk:hold(case.file)
      assert(zkserver.wait_for(20, function()
        create()
        return disk:reached()
      end))
      server:logs("warn  a disk operation has been pending for %d+ s %(" .. case.job .. "%)\n")
      for _ = 1, 20 do
        create()
      end
      disk:release()
      server:logs("warn  slow disk: " .. case.job .. " took %d+ ms\n")
      assert.equal(0, server:stop().code)
    end)
  end

  it("logs no slow write of the audit log with fsync.warningthresholdms=0 #heavy", function()
    local disk, create = serve("audit.enable=true\nfsync.warningthresholdms=0\n")
    disk:hold("zookeeper_audit.log")
    create()
    server:logs("pending for %d+ s %(writing the audit log%)")
    disk:release()
    create()
    create()
    assert.not_matches("slow disk", server:stop().stderr)
  end)

  it("accepts clients and reports the last known sizes while a directory listing hangs #heavy", function()
    local disk, create = serve()
    local function size()
      return tonumber(apache.four_letter(server, "dirs"):match("datadir_size: (%d+)"))
    end
    assert(zkserver.wait_for(20, function() return size() > 0 end))
    disk:hold("listings")
    assert(zkserver.wait_for(20, function() return size() > 0 and disk:reached() end))
    create()
    assert.is_true(size() > 0)
    server:logs("pending for %d+ s %(measuring the size of the data directories%)\n")
  end)

  it("keeps serving while the file of its server log hangs, and writes the lines later #heavy", function()
    local disk, name = slow_disk(dir), write(dir .. "/server.log", "")
    local process = program.start({ "sh", "-c", 'exec "$0" server --data "$1/data" --listen 127.0.0.1:0 2>>"$2"',
      ZKLUA, dir, name }, { env = disk.env })
    server = { stop = function() process:kill("sigkill") process:finish() end }
    local function logged(pattern)
      return assert(zkserver.wait_for(20, function()
        local file = assert(io.open(name))
        local text = file:read("*a")
        file:close()
        return text:match(pattern)
      end))
    end
    local port = tonumber(logged("serving at [^\n]-:(%d+)"))
    disk:hold("server.log")
    process:kill("sigusr2")
    assert(zkserver.wait_for(20, function() return disk:reached() end))
    local link = talk.open(port)
    link:handshake()
    link:send(1, CREATE, talk.create_record("/a", ""))
    assert.equal(0, (select(2, link:reply())))
    link:close()
    disk:release()
    logged("ignoring signal %d+")
  end)

  it("names requests that had to wait for it", function()
    local disk = slow_disk(dir)
    server = zkserver.serve({ ZKLUA, "server", "--data", dir .. "/data", "--listen",
      "127.0.0.1:0", "--slow", "100" }, { env = disk.env })
    local link = talk.open(server.port)
    link:handshake()
    disk:hold()
    link:send(1, CREATE, talk.create_record("/a", ""))
    assert(zkserver.wait_for(20, function() return disk:reached() end))
    uv.sleep(150)
    disk:release()
    assert.equal(0, (select(2, link:reply())))
    server:logs("warn  slow request: CREA /a took %d+ ms for session 0x%x+; .* four%-letter command slow")
    link:close()
  end)
end)
