-- `zklua server --check` and `--salvage`: the words for what the store finds (tests/c/store has it).
local uv = require("luv")
local files = require("c.store.files")
local capabilities = require("support.capabilities")
local program = require("support.program")
local zkserver = require("support.zkserver")
local read = require("support.file").read
local write = require("support.file").write

local unpack = table.unpack or unpack
local ZKLUA = program.zklua()

describe("zklua server", function()
  local dir, template

  local function run(...)
    return program.run({ ZKLUA, "server", ... })
  end

  local function serve(name)
    return zkserver.serve({ ZKLUA, "server", "--data", dir .. name, "--listen", "127.0.0.1:0" })
  end

  local function new_directory()
    return assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-directory-XXXXXX"))
  end

  -- Nodes /n1 to /n200, on a server that is then stopped. Each case gets a copy of its data.
  setup(function()
    template = new_directory()
    dir = template
    local zk = require("zklua")
    local server = serve("/data")
    local c = assert(zk.connect(server.connect_string))
    for i = 1, 200 do
      assert(c:create("/n" .. i, ("x"):rep(100)))
    end
    c:close()
    assert.equal(0, server:stop().code)
  end)

  teardown(function()
    os.execute("rm -rf '" .. template .. "'")
  end)

  before_each(function()
    dir = new_directory()
    assert.equal(0, program.run({ "cp", "-a", template .. "/data", dir }).code)
  end)

  after_each(function()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function damage()
    local name = dir .. "/data/version-2/log.1"
    local log = read(name)
    local at = math.floor(#log / 2)
    write(name, log:sub(1, at) .. string.char((log:byte(at + 1) + 1) % 256) .. log:sub(at + 2))
  end

  it("begins with nothing beside the data of no other version", function()
    assert(uv.fs_mkdir(dir .. "/other", 448))
    assert(uv.fs_mkdir(dir .. "/other/version-3", 448))
    local result = run("--data", dir .. "/other", "--listen", "127.0.0.1:0")
    assert.equal(1, result.code)
    assert.matches("/other/version-3 has an unsupported format version (expected "
      .. "version-2); use the server that wrote it, or choose an empty directory", result.stderr, 1,
      true)
    assert(uv.fs_mkdir(dir .. "/data/version-3", 448)) -- where ours are, too, they are taken
    assert.equal(0, serve("/data"):stop().code)
  end)

  it("takes no version-2 for the directory that it lies in", function()
    local inner = dir .. "/data/version-2"
    for _, args in ipairs({ { "--data", inner, "--listen", "127.0.0.1:0" }, { "--check", inner },
      { "--salvage", inner, dir .. "/out" } }) do
      local result = run(unpack(args))
      assert.equal(1, result.code)
      assert.matches(inner .. " contains snapshots directly; pass the data directory",
        result.stderr, 1, true)
    end
    assert.is_nil(uv.fs_stat(inner .. "/version-2"))
    assert.is_nil(uv.fs_stat(inner .. "/zklua.secret"))
  end)

  it("recognizes version-2 by compressed snapshots too", function()
    for _, ending in ipairs({ "gz", "snappy" }) do
      local inner = dir .. "/" .. ending
      assert(uv.fs_mkdir(inner, 448))
      write(inner .. "/snapshot.5a." .. ending, "")
      assert.matches(inner .. " contains snapshots directly", run("--check", inner).stderr, 1, true)
    end
  end)

  it("logs each thing that is wrong in a line of its own", function()
    write(dir .. "/data/version-2/snapshot.0", "")
    assert(os.remove(dir .. "/data/version-2/log.1"))
    local result = run("--data", dir .. "/data", "--listen", "127.0.0.1:0")
    assert.equal(1, result.code)
    assert.matches("^%S+ error cannot serve this directory: [^\n]+ but are missing[^\n]+directory\n"
      .. "%S+ error [^\n]+/snapshot%.0 is truncated; ignoring this snapshot\n$", result.stderr)
  end)

  describe("--check", function()
    it("says that a directory is sound, and what is in it", function()
      local before = read(dir .. "/data/version-2/log.1")
      local result = run("--check", dir .. "/data")
      assert.equal(0, result.code, result.stderr)
      -- A session that is opened and closed, and 200 nodes beside the four that always are.
      assert.truthy(result.stdout:find("zxid 0xca, 204 nodes, 0 sessions, digest 0x", 1, true),
        result.stdout)
      assert.equal(before, read(dir .. "/data/version-2/log.1"))
    end)

    it("says what is damaged, and what is lost by it", function()
      damage()
      local result = run("--check", dir .. "/data")
      assert.equal(1, result.code)
      assert.equal("", result.stdout)
      assert.truthy(result.stderr:find("log.1 is corrupt: the entry at offset %d+ "), result.stderr)
      assert.truthy(result.stderr:find("zxids 0x%x+ to 0xca"), result.stderr)
      -- As does a server that is to serve it.
      result = run("--data", dir .. "/data", "--listen", "127.0.0.1:0")
      assert.equal(1, result.code)
      assert.truthy(result.stderr:find("cannot serve this directory: .*log.1 is corrupt"),
        result.stderr)
    end)

    it("needs a directory that is there and that no server holds", function()
      local result = run("--check", dir .. "/none")
      assert.equal(1, result.code)
      assert.truthy(result.stderr:find(dir .. "/none", 1, true), result.stderr)
      assert.is_nil(uv.fs_stat(dir .. "/none"))
      local server = serve("/data")
      result = run("--check", dir .. "/data")
      assert.equal(1, result.code)
      assert.truthy(result.stderr:find(tostring(server.process.pid), 1, true), result.stderr)
      server:stop()
    end)

    it("explains how to check the data of a running server, and the advice works", function()
      local server = serve("/data")
      local result = run("--check", dir .. "/data")
      assert.matches("Stop the server first, or copy the data (cp -a) and check the copy", result.stderr, 1, true)
      for _, refused in ipairs({ result, run("--salvage", dir .. "/data", dir .. "/out") }) do
        assert.equal(1, refused.code)
        assert.matches("^[^\n]+ is in use by a running server %b(); stop that server, or use a copy of the "
          .. "directory %(cp %-a%)\n", refused.stderr)
      end
      assert.equal(0, program.run({ "cp", "-a", dir .. "/data", dir .. "/copy" }).code)
      result = run("--check", dir .. "/copy")
      assert.equal(0, result.code, result.stderr)
      server:stop()
      assert.not_matches("Stop the server", run("--check", dir .. "/none").stderr, 1, true)
    end)
  end)

  for _, command in ipairs({ { "--check" }, { "--salvage", "/out" } }) do
    it("fails when nobody can read what it says: " .. command[1], function()
      local result = program.run({ "sh", "-c", 'exec "$@" >/dev/full', "sh", ZKLUA, "server",
        command[1], dir .. "/data", command[2] and dir .. command[2] })
      assert.equal(1, result.code)
      assert.matches("cannot write to standard output: No space left on device", result.stderr, 1,
        true)
    end)
  end

  describe("--salvage", function()
    it("writes what is left, which a server then serves", function()
      damage()
      local result = run("--salvage", dir .. "/data", dir .. "/out")
      assert.equal(3, result.code, result.stderr)
      assert.truthy(result.stdout:find("left out: 0xc9, create /n200\nleft out: 0xca, "
        .. "closeSession\n", 1, true), result.stdout)
      local last = result.stdout:match("lost: zxids 0x(%x+) to 0xca")
      assert.truthy(last, result.stdout)
      local kept = tonumber(last, 16) - 2 -- the first zxid opened the session
      assert.truthy(result.stdout:find((" %d nodes, "):format(kept + 4), 1, true), result.stdout)
      local zk = require("zklua")
      local server = serve("/out")
      local c = assert(zk.connect(server.connect_string))
      assert.equal(("x"):rep(100), (assert(c:get("/n" .. kept))))
      assert.is_false(c:exists("/n" .. kept + 1))
      c:close()
      assert.equal(0, server:stop().code)
    end)

    it("writes over nothing", function()
      damage()
      assert.equal(3, run("--salvage", dir .. "/data", dir .. "/out").code)
      local result = run("--salvage", dir .. "/data", dir .. "/out")
      assert.equal(1, result.code)
      assert.truthy(result.stderr:find("must be empty", 1, true), result.stderr)
      assert.equal(1, run("--salvage", dir .. "/data", dir .. "/data").code)
      assert.equal(0, run("--check", dir .. "/out").code)
    end)

    -- What the file system says below dir: names and sizes.
    local function content()
      local pipe = io.popen("cd '" .. dir
        .. "' && find . -type f -printf '%p %s\\n' -o -print | sort")
      local text = pipe:read("*a")
      pipe:close()
      return text
    end

    for _, case in ipairs({
      { name = "there is nothing to read", from = "/none", message = "/none" },
      { name = "what there is holds no data", from = "", message = "version%-2" },
      { name = "it fails on its way", before = "mkdir $0/data/version-2/log.ffff",
        message = "log.ffff" },
      { name = "there is no room", limit = 1, message = "File too large" },
    }) do
      for _, out in ipairs({ "/out", "/out/", "/a/b/c", "/there" }) do
        it("leaves nothing behind when " .. case.name .. ": " .. out .. " #heavy", function()
          assert(uv.fs_mkdir(dir .. "/there", 448))
          if case.before then
            assert(os.execute((case.before:gsub("%$0", dir))))
          end
          local before = content()
          local result = program.run({ "sh", "-c", ('%s exec "$@"'):format(
            case.limit and "ulimit -f " .. case.limit .. ";" or ""), "sh", ZKLUA, "server",
            "--salvage", dir .. (case.from or "/data"), dir .. out })
          assert.equal(1, result.code, result.stderr)
          assert.truthy(result.stderr:find(case.message), result.stderr)
          assert.equal(before, content())
        end)
      end
    end

    it("leaves a copy that is known to be all there is", function()
      os.execute("rm " .. dir .. "/data/version-2/log.*")
      assert.equal(3, run("--salvage", dir .. "/data", dir .. "/out").code)
      local result = run("--check", dir .. "/out")
      assert.equal(0, result.code, result.stderr)
      assert.truthy(result.stdout:find("zxid 0x0, 4 nodes", 1, true), result.stdout)
    end)

    it("names what another server has written at the same time", function()
      write(dir .. "/data/version-2/log.c0", files.log({
        files.create(192, "/other", "1"), files.create(193, "/other/child", "2"),
      }))
      local result = run("--check", dir .. "/data")
      assert.truthy(result.stderr:find("log.c0 has zxid 0xc0 at offset 16, but the preceding data already "
        .. "reaches 0xca: two servers have written to", 1, true), result.stderr)
      result = run("--salvage", dir .. "/data", dir .. "/out")
      assert.equal(3, result.code, result.stderr)
      assert.truthy(result.stdout:find("left out: 0xc0, create /other\nleft out: 0xc1, create "
        .. "/other/child\n", 1, true), result.stdout)
      assert.truthy(result.stdout:find("log.c0 begins with zxid 0xc0, which is also in the previous",
        1, true), result.stdout)
      result = run("--check", dir .. "/out")
      assert.truthy(result.stdout:find("zxid 0xca, 204 nodes", 1, true), result.stdout)
    end)

    describe("of what is whole and cannot be true #heavy", function()
      -- All of it read by a client of a server on the copy.
      local function content_of_copy()
        local zk = require("zklua")
        local result = run("--check", dir .. "/data")
        assert.equal(1, result.code, result.stdout)
        assert.truthy(result.stderr:find("readable but inconsistent", 1, true), result.stderr)
        write(dir .. "/data/myid", "1\n")
        write(dir .. "/member.cfg", "dataDir=" .. dir .. "/data\nserver.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n")
        assert.matches("inconsistent: .*; this ensemble member can fetch", run("--check", dir .. "/member.cfg").stderr)
        result = run("--salvage", dir .. "/data", dir .. "/out")
        assert.equal(0, result.code, result.stderr)
        assert.truthy(result.stdout:find("was readable but inconsistent", 1, true), result.stdout)
        assert.is_nil(result.stdout:find("lost", 1, true), result.stdout)
        assert.equal(0, run("--check", dir .. "/out").code)
        local server = serve("/out")
        local c = assert(zk.connect(server.connect_string))
        local found = {}
        local function visit(path)
          for _, name in ipairs(assert(c:children(path))) do
            local child = (path == "/" and "" or path) .. "/" .. name
            if child ~= "/zookeeper" then
              found[child] = (assert(c:get(child)))
              visit(child)
            end
          end
        end
        visit("/")
        c:close()
        assert.equal(0, server:stop().code)
        return found
      end

      -- In place of what the server has written.
      local function keep_snapshot(zxid, more)
        local nodes = { { "/zookeeper" }, { "/zookeeper/config" }, { "/zookeeper/quota" } }
        os.execute("rm " .. dir .. "/data/version-2/[ls]*")
        for _, node in ipairs(more.nodes) do
          nodes[#nodes + 1] = node
        end
        more.nodes = nodes
        write(("%s/data/version-2/snapshot.%x"):format(dir, zxid), files.snapshot(more))
      end

      it("keeps each node when the log's digests are wrong", function()
        local name = dir .. "/data/version-2/log.1"
        local log, payloads, at = read(name), {}, 17
        while #log >= at + 12 and log:byte(at + 11) + log:byte(at + 10) > 0 do
          local size = log:byte(at + 10) * 256 + log:byte(at + 11)
          payloads[#payloads + 1] = log:sub(at + 12, at + 3 + size) .. ("!"):rep(8)
          at = at + 13 + size
        end
        assert.equal(202, #payloads)
        write(name, files.log(payloads))
        local found = content_of_copy()
        for i = 1, 200 do
          assert.equal(("x"):rep(100), found["/n" .. i])
        end
      end)

      for _, zxid in ipairs({ 202, 204 }) do -- all there is, or with a log behind it
        it("keeps each node when a snapshot's digest is wrong, at " .. zxid, function()
          keep_snapshot(zxid, { nodes = { { "/a", data = "1" }, { "/a/b", data = "2" } },
            zxid = zxid, digest = "0xbad" })
          if zxid > 202 then
            write(("%s/data/version-2/log.%x"):format(dir, zxid + 1),
              files.log({ files.create(zxid + 1, "/c", "3") }))
          end
          local found = content_of_copy()
          assert.same({ ["/a"] = "1", ["/a/b"] = "2", ["/c"] = zxid > 202 and "3" or nil }, found)
        end)
      end

      it("keeps what lies below an ephemeral node, and that too", function()
        keep_snapshot(202, {
          sessions = { { "0x77", 30000 } },
          nodes = {
            { "/e", data = "1", stat = { owner = "0x77" } },
            { "/e/c", data = "2" },
            { "/f", data = "3", stat = { owner = "0x77" } },
          },
        })
        assert.same({ ["/e"] = "1", ["/e/c"] = "2", ["/f"] = "3" }, content_of_copy())
      end)
    end)

    it("leaves what others have put there", function()
      assert(uv.fs_mkdir(dir .. "/out", 448))
      write(dir .. "/out/notes", "mine")
      assert(uv.fs_mkdir(dir .. "/data/version-2/log.ffff", 448))
      assert.equal(1, run("--salvage", dir .. "/data", dir .. "/out").code)
      assert.equal("mine", read(dir .. "/out/notes"))
      assert.is_nil(uv.fs_stat(dir .. "/out/version-2"))
    end)
  end)

  it("reads a disk that is read-only #extra", function()
    capabilities.need(pending, "mount_namespace")
    for _, case in ipairs({
      { "--check", "data" }, { "--salvage", "data", "out" },
      { "--to-ensemble", "zk1,zk2,zk3", "data", "ensemble" },
    }) do
      local result = program.run({ "unshare", "--mount", "sh", "-c", [[
        cd "$0" && mount --bind data data && mount -o remount,ro,bind data || exit 99
        ! touch data/x 2>/dev/null && exec "$@"]], dir, ZKLUA, "server", unpack(case) })
      assert.equal(0, result.code, result.stderr)
      assert.truthy(result.stdout:find("zxid 0xca", 1, true), result.stdout)
    end
    assert.equal(0, run("--check", dir .. "/ensemble/server.3/zoo.cfg").code)
  end)

  it("is converted to an ensemble that enforces quotas only if its server did", function()
    assert.equal(0, serve("/quotas"):stop().code)
    for i, case in ipairs({ { "/quotas", "true" }, { "/zoo.cfg", "false", "" },
      { "/zoo.cfg", "false", "enforceQuota=false" }, { "/zoo.cfg", "true", "enforceQuota=true" } }) do
      write(dir .. "/zoo.cfg", ("dataDir=%s/quotas\n%s\n"):format(dir, case[3] or ""))
      local result = run("--to-ensemble", "zk1,zk2", dir .. case[1], dir .. "/out" .. i)
      assert.same({ 0, "" }, { result.code, result.stderr })
      assert.equal(case[2], read(("%s/out%d/server.1/zoo.cfg"):format(dir, i)):match("enforceQuota=(%a+)"))
    end
  end)

  describe("whose logs are kept apart", function()
    local commands = {
      { "--check" }, { "--salvage", nil, "/out" }, { "--to-ensemble", "zk1,zk2,zk3", "/out" },
    }

    -- One of the commands about what `name` names.
    local function about(command, name)
      local words = { command[1] }
      words[#words + 1] = command[2]
      words[#words + 1] = dir .. name
      words[#words + 1] = command[3] and dir .. command[3]
      return run(unpack(words))
    end

    -- The node /last is in a log only; the newest snapshot is older, or that of a new server.
    before_each(function()
      local zk = require("zklua")
      write(dir .. "/zoo.cfg", ("dataDir=%s/apart\ndataLogDir=%s/logs\nclientPort=0\n"
        .. "clientPortAddress=127.0.0.1\n"):format(dir, dir))
      local server = zkserver.serve({ ZKLUA, "server", dir .. "/zoo.cfg" })
      local c = assert(zk.connect(server.connect_string))
      assert(c:create("/last", "word"))
      c:close()
      assert.equal(0, server:stop().code)
    end)

    for _, command in ipairs(commands) do
      it("is not all there is to " .. command[1], function()
        for round = 1, 2 do
          local result = about(command, "/apart")
          assert.equal(1, result.code, result.stdout)
          assert.truthy(result.stderr:find("pass the zoo.cfg", 1, true), result.stderr)
          assert.is_nil(uv.fs_stat(dir .. "/out"))
          if round == 1 then -- A mark from before the logs were moved out.
            local at = dir .. "/apart/version-2/"
            assert(os.rename(at .. "snapshot.0", at .. "snapshot.cb"))
            assert(os.execute(("cp %s/data/version-2/zklua.mark %s"):format(dir, at)))
          end
        end
      end)

      it("is found by its zoo.cfg, for " .. command[1], function()
        local result = about(command, "/zoo.cfg")
        assert.equal(0, result.code, result.stderr)
        assert.truthy(result.stdout:find("zxid 0x3", 1, true), result.stdout)
      end)

      it("may have lost them, when nothing says that there are any, for " .. command[1], function()
        assert(os.remove(dir .. "/apart/version-2/zklua.logs"))
        write(dir .. "/alone.cfg", "dataDir=" .. dir .. "/apart\n")
        local result = about(command, "/alone.cfg")
        assert.equal(0, result.code, result.stderr)
        assert.truthy(result.stdout:find("zxid 0x0", 1, true), result.stdout)
      end)

      it("needs a file that is a configuration, for " .. command[1], function()
        for text, message in pairs({
          ["tickTime=2000\n"] = "dataDir is not set",
          ["dataDir=\\u12"] = "hexadecimal",
          ["dataDir=" .. ("x"):rep(5000)] = "too long",
        }) do
          write(dir .. "/odd.cfg", text)
          local result = about(command, "/odd.cfg")
          assert.equal(2, result.code, result.stderr)
          assert.truthy(result.stderr:find(message, 1, true), result.stderr)
          assert.is_nil(uv.fs_stat(dir .. "/out"))
        end
      end)
    end

    it("does not start while their disk is not there, and has lost nothing then", function()
      assert(os.rename(dir .. "/logs", dir .. "/away"))
      for round = 1, 2 do
        for _, words in ipairs({ {}, { "--check" }, { "--to-ensemble", "zk1,zk2,zk3" } }) do
          words[#words + 1] = dir .. "/zoo.cfg"
          words[#words + 1] = words[3] and dir .. "/out"
          local result = run(unpack(words))
          assert.equal(1, result.code, result.stdout)
          assert.truthy(result.stderr:find("are not in " .. dir .. "/logs/version-2; check that "
            .. "the disk is mounted", 1, true), result.stderr)
          assert.equal(round == 2, uv.fs_stat(dir .. "/logs") ~= nil)
        end
        os.execute(("mkdir -p '%s/logs/version-2'"):format(dir)) -- as an earlier start left it
      end
      os.execute(("rm -r '%s/logs'"):format(dir))
      assert(os.rename(dir .. "/away", dir .. "/logs"))
      assert.truthy(run("--check", dir .. "/zoo.cfg").stdout:find("zxid 0x3, 5 nodes", 1, true))
    end)

    it("is salvaged with what its logs hold", function()
      local zk = require("zklua")
      assert.equal(0, run("--salvage", dir .. "/zoo.cfg", dir .. "/out").code)
      local server = serve("/out")
      local c = assert(zk.connect(server.connect_string))
      assert.equal("word", (assert(c:get("/last"))))
      c:close()
      assert.equal(0, server:stop().code)
    end)

    it("may be one of an ensemble", function()
      assert.equal(0, run("--to-ensemble", "zk1,zk2,zk3", dir .. "/zoo.cfg", dir .. "/out").code)
      local result = run("--check", dir .. "/out/server.2/zoo.cfg")
      assert.equal(0, result.code, result.stderr)
      assert.truthy(result.stdout:find("zxid 0x3, 5 nodes", 1, true), result.stdout)
    end)
  end)
end)
