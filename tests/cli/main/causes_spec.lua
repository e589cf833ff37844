-- A failure is logged with its real cause. Each one is provoked with a real limit.
local Processes = require("c.ensemble.processes")
local apache = require("support.apache")
local capabilities = require("support.capabilities")
local file = require("support.file")
local program = require("support.program")
local slow_disk = require("support.slow_disk")
local talk = require("support.talk")
local uv = require("luv")
local zkserver = require("support.zkserver")

local ZKLUA = program.zklua()
local CREATE = 1

describe("the cause in the server's log #once", function()
  local dir, running, members

  local function configure(lines)
    return file.write(dir .. "/zoo.cfg", ("dataDir=%s/data\nclientPortAddress=127.0.0.1\nclientPort=0\n"
      .. "preAllocSize=16\nadmin.enableServer=false\n%s\n"):format(dir, lines))
  end

  -- Raises a limit from `first` until the server starts. Returns the logs of the starts that failed.
  local function failures(first, command)
    local logs = {}
    for limit = first, 100 do
      local process = program.start({ "sh", "-c", command:format(limit), ZKLUA }, { cwd = dir })
      if pcall(process.says, process, "info  s%a+ing a[ts] ", "stderr") then
        process:kill("sigkill")
        process:finish()
        return logs
      end
      local result = process:finish()
      assert.equal(0, result.signal, "limit " .. limit)
      logs[#logs + 1] = result.stderr
    end
    error("the server starts with no limit")
  end

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-causes-XXXXXX"))
  end)

  after_each(function()
    if running then
      running:stop("sigkill")
    end
    if members then
      members:close()
    end
    running, members = nil, nil
    os.execute("rm -rf '" .. dir .. "'")
  end)

  for _, kind in ipairs({ "standalone server", "member" }) do
    it("is the limit on open files wherever that stops a " .. kind .. " #heavy", function()
      local ports = apache.unused_ports(2)
      assert(uv.fs_chmod(file.write(dir .. "/users", "digest:app:password1\n"), 384))
      configure(("dataLogDir=%s/logs\naudit.enable=true\ndigestUsersFile=users\n"):format(dir) .. (kind == "member"
        and ("standaloneEnabled=false\nserver.1=127.0.0.1:%d:%d"):format(ports[1], ports[2]) or ""))
      assert(uv.fs_mkdir(dir .. "/data", 448))
      file.write(dir .. "/data/myid", "1\n")
      local logs = failures(4, 'exec 3<&-; ulimit -n %d; exec "$0" server zoo.cfg') -- ctest leaves descriptor 3 open
      assert.matches("cannot create the event loop: too many open files", table.concat(logs), 1, true)
      for _, log in ipairs(logs) do
        assert.matches("[Tt]oo many open files", log)
        assert.equal(1, select(2, log:gsub("raise the limit on open files %(ulimit %-n%)", "")), log)
        for _, wrong in ipairs({ "memory", "another server", "is mounted", "replace the disk", "names this host" }) do
          assert.not_matches(wrong, log)
        end
      end
    end)
  end

  capabilities.guard("change_user", "chown")("is the limit on processes wherever that stops a server #extra", function()
    local user = 100000 + uv.os_getpid() -- the limit counts all threads of a user
    configure("audit.enable=true")
    assert.equal(0, program.run({ "chown", "-R", ("%d"):format(user), dir }).code)
    local as_user = ("setpriv --reuid=%d --regid=%d --clear-groups"):format(user, user)
    local logs = failures(1, "exec " .. as_user .. ' prlimit --nproc=%d "$0" server zoo.cfg')
    for _, log in ipairs(logs) do
      assert.matches("the system refused a new thread; check the limits on processes (ulimit -u", log, 1, true)
    end
    assert.matches("disk I/O threads.*audit log's thread", table.concat(logs))
  end)

  capabilities.guard("change_user", "chown")("is the limit on processes when that stops a SASL login #extra", function()
    local user = ("%d"):format(100000 + uv.os_getpid())
    assert(uv.fs_chmod(file.write(dir .. "/users", "digest:app:password1\n"), 384))
    configure("digestUsersFile=" .. dir .. "/users")
    assert.equal(0, program.run({ "chown", "-R", user, dir }).code)
    local function as_user(...)
      return { "setpriv", "--reuid=" .. user, "--regid=" .. user, "--clear-groups", ... }
    end
    running = zkserver.serve(as_user(ZKLUA, "server", dir .. "/zoo.cfg"))
    local function login(limit)
      assert.equal(0, program.run(as_user("prlimit", ("--pid=%d"):format(running.process.pid),
        "--nproc=" .. limit .. ":")).code)
      return program.run({ ZKLUA, "-e", ('assert(zk.connect(%q, { sasl = { user = "app", password = "password1" } }))')
        :format(running.connect_string) }).code
    end
    assert.not_equal(0, login(1))
    running:logs("the system refused a new thread; check the limits on processes")
    assert.equal(0, login(100))
  end)

  it("is the limit on the size of files when that stops a start", function()
    configure("")
    for _, blocks in ipairs({ 0, 1, 32 }) do
      local result = program.run({ "sh", "-c", ('ulimit -f %d; exec "$0" server zoo.cfg'):format(blocks), ZKLUA },
        { cwd = dir })
      assert.matches("raise the limit on the size of files (ulimit -f)", result.stderr, 1, true)
    end
  end)

  it("is the file that cannot be read, not a missing disk", function()
    capabilities.need(pending, "ordinary_user")
    configure(("dataLogDir=%s/logs"):format(dir))
    zkserver.serve({ ZKLUA, "server", dir .. "/zoo.cfg" }):stop()
    assert.equal(0, program.run({ "chown", "-R", capabilities.ORDINARY.owner, dir }).code)
    assert(uv.fs_chmod(dir .. "/logs/version-2/zklua.data", 0))
    local result = program.run(capabilities.as_ordinary_user(ZKLUA, "server", dir .. "/zoo.cfg"))
    assert.matches("cannot read %S+/zklua.data: Permission denied\n$", result.stderr)
  end)

  it("is the library that a snapshot needs, not corruption", function()
    zkserver.serve({ ZKLUA, "server", configure("") }):stop()
    file.write(dir .. "/data/version-2/snapshot.20.snappy", "\130SNAPPY\0")
    file.write(dir .. "/libsnappy.so.1", "")
    local result = program.run({ ZKLUA, "server", dir .. "/zoo.cfg" }, { env = { LD_LIBRARY_PATH = dir } })
    assert.matches("snapshot.20.snappy cannot be read, [^\n]*; install libsnappy.so.1", result.stderr)
    assert.not_matches("salvage", result.stderr)
  end)

  it("is the share of memoryLimitInMb for one session too many #heavy", function()
    running = zkserver.serve({ ZKLUA, "server",
      configure("memoryLimitInMb=1\nmaxClientCnxns=0\ntickTime=60000\nforceSync=no") })
    -- The log drops lines about clients above a rate, so this continues until the line is there.
    assert(apache.wait_for(60, function()
      for _ = 1, 50 do
        local link = talk.open(running.port)
        pcall(link.handshake, link)
        link:close()
      end
      return running.process.stderr:find("sessions have used up their share of memoryLimitInMb", 1, true)
    end))
    assert.not_matches("out of memory", running:stop().stderr)
  end)

  it("is no lack of memory for a node name above 16 MiB, which is refused #heavy", function()
    running = zkserver.serve({ ZKLUA, "server", configure("jute.maxbuffer=20000000") })
    local link = talk.open(running.port)
    link:handshake()
    link:send(1, CREATE, talk.create_record("/" .. ("x"):rep(16 * 1024 * 1024), ""))
    assert.equal(-8, (select(2, link:reply())))
    link:close()
  end)

  it("is not the disk when a leader was paused during an fsync #heavy", function()
    local disk = slow_disk(dir)
    members = Processes.new("standaloneEnabled=false\nsyncLimit=6\nfsync.warningthresholdms=3000") -- both 3 s
    local leader = members:start(1, { 1 }, { env = disk.env })
    members:leader({ 1 })
    local link = talk.open(members.ports[1])
    link:handshake()
    disk:hold("/log.")
    link:send(1, CREATE, talk.create_record("/a", ""))
    assert(apache.wait_for(20, function() return disk:reached() end))
    leader:kill("sigstop")
    uv.sleep(4000)
    leader:kill("sigcont")
    members:srvr(1) -- the loop has run while the fsync is still pending
    disk:release()
    assert.equal(0, (select(2, link:reply())))
    link:close()
    local metrics = apache.four_letter({ port = members.ports[1] }, "mntr")
    assert.is_true(tonumber(metrics:match("zk_max_fsynctime\t(%d+)")) < 4000)
    assert.not_matches("disk", members:stop(1).stderr)
  end)

  it("is the disk when an fsync hangs through one pause after another #heavy", function()
    local disk = slow_disk(dir)
    -- One member, because another could end its role first: a leader does not discount a follower's pauses.
    members = Processes.new("standaloneEnabled=false\nsyncLimit=6")
    local member = members:start(1, { 1 }, { env = disk.env })
    members:leader({ 1 })
    local link = talk.open(members.ports[1])
    link:handshake()
    disk:hold("/log.")
    link:send(1, CREATE, talk.create_record("/a", ""))
    assert(apache.wait_for(20, function() return disk:reached() end))
    local function has_noticed()
      return member.stderr:find("disk operation has been pending") and member.stderr:find("longer than syncLimit")
    end
    for _ = 1, 40 do -- the member runs for less than 3 s in all
      member:kill("sigstop")
      uv.sleep(400)
      member:kill("sigcont")
      uv.sleep(20)
      uv.run("nowait")
      if has_noticed() then
        break
      end
    end
    disk:release()
    link:close()
    assert(has_noticed(), member.stderr)
  end)
end)
