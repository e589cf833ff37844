-- The start and the stop of a server where they are not free to go: a directory that is closed to
-- it, a disk that hangs.
local uv = require("luv")
local capabilities = require("support.capabilities")
local frames = require("support.frames")
local program = require("support.program")
local talk = require("support.talk")
local write = require("support.file").write
local zkserver = require("support.zkserver")

local ZKLUA = program.zklua()
local ANYWHERE = "127.0.0.1:0"
local CREATE, GET, SET = 1, 4, 5
local SAME_SIGNAL_MS = 100 -- as in serve.c

-- A disk whose syncs wait while a file is there.
local SLOW_DISK = [[
#include <stdlib.h>
#include <unistd.h>
int fdatasync(int file) {
    (void)file;
    while (access(getenv("SLOW_DISK"), F_OK) == 0) usleep(1000);
    return 0;
}
]]

describe("a server's", function()
  local dir, servers

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-serve-XXXXXX"))
    servers = {}
  end)

  after_each(function()
    for _, server in ipairs(servers) do
      server:stop("sigkill")
    end
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function serve(env)
    local server = zkserver.serve({ ZKLUA, "server", "--data", dir .. "/data", "--listen",
      ANYWHERE }, { env = env })
    servers[#servers + 1] = server
    return server
  end

  local function holds(server, path)
    local link = talk.open(server.port)
    link:handshake()
    link:send(1, GET, frames.string(path) .. "\0")
    local _, code = link:reply()
    link:close()
    return code == 0
  end

  describe("stop while the disk hangs", function()
    local server, link

    -- One write that is answered, and one that is on its way to the disk.
    before_each(function()
      write(dir .. "/slow.c", SLOW_DISK)
      -- A sanitizer would judge the compiler.
      assert(os.execute(("unset LD_PRELOAD; cc -shared -fPIC -o '%s/slow.so' '%s/slow.c'"):format(
        dir, dir)))
      server = serve({
        LD_PRELOAD = dir .. "/slow.so " .. (os.getenv("LD_PRELOAD") or ""),
        SLOW_DISK = dir .. "/hold",
        ASAN_OPTIONS = "verify_asan_link_order=0",
      })
      link = talk.open(server.port)
      link:handshake()
      link:send(1, CREATE, talk.create_record("/answered", ""))
      assert.equal(0, (select(2, link:reply())))
      write(dir .. "/hold", "")
      link:send(2, CREATE, talk.create_record("/waits", ""))
      -- All who are served know of it by now.
      local other = talk.open(server.port)
      other:write("ruok")
      assert.equal("imok", (other:drain()))
    end)

    after_each(function()
      link:close()
    end)

    it("waits for it, and answers what it has taken", function()
      server.process:kill("sigterm")
      server:logs("stopping %(signal 15%)")
      assert.is_nil(server.process.code)
      os.remove(dir .. "/hold")
      assert.equal(0, (select(2, link:reply())))
      assert.equal("", (link:drain()))
      local result = server.process:finish()
      assert.equal(0, result.code, result.stderr)
      assert.truthy(result.stderr:find(" stopped\n", 1, true), result.stderr)
      assert.is_true(holds(serve(), "/waits"))
    end)

    it("disconnects its clients if that takes long, and logs why it has not exited #heavy", function()
      server.process:kill("sigterm")
      server:logs("waiting for the disk before exiting; [^\n]*send a second signal to exit immediately")
      assert.equal("", (link:drain()))
      assert.is_nil(server.process.code)
      os.remove(dir .. "/hold")
      assert.equal(0, server.process:finish().code)
    end)

    it("is asked for once by signals that come together, as timeout(1) sends them", function()
      server.process:kill("sigstop")
      server.process:kill("sigterm")
      server.process:kill("sigint")
      server.process:kill("sigcont")
      server:logs("stopping %(signal %d+%)")
      os.remove(dir .. "/hold")
      assert.equal(0, (select(2, link:reply())))
      local result = server.process:finish()
      assert.same({ 0, 0 }, { result.code, result.signal }, result.stderr)
      assert.equal(1, select(2, result.stderr:gsub("stopping", "")), result.stderr)
    end)

    for name, number in pairs({ sigterm = 15, sigint = 2 }) do
      it("does not keep anybody who asks again, by " .. name, function()
        server.process:kill("sigterm")
        server:logs("stopping %(signal 15%)")
        uv.sleep(SAME_SIGNAL_MS + 50) -- that apart are two
        server.process:kill(name)
        local result = server.process:finish()
        assert.equal(number, result.signal, result.stderr)
        assert.truthy(result.stderr:find("second signal received: exiting without waiting for the disk\n", 1, true),
          result.stderr)
        assert.equal("", (link:drain())) -- nothing that waits was answered
        assert.is_true(holds(serve(), "/answered"))
      end)
    end
  end)

  describe("full disk #extra", function()
    -- A file system of `size` for the data, which only the server and /proc/PID/root see.
    local function argv_on(size, ...)
      local in_user_namespace = capabilities.missing("mount_namespace")
      if in_user_namespace then
        capabilities.need(pending, "user_mount")
      end
      return { "unshare", in_user_namespace and "-rm" or "-m", "sh", "-c", [[
        mkdir -p "$0/data" && mount -t tmpfs -o size=$1 tmpfs "$0/data" || exit 99
        shift
        eval "$1"
        shift
        exec "$@"]], dir, size, (...), ZKLUA, "server", "--data", dir .. "/data", "--listen",
        ANYWHERE }
    end

    it("is told at the start, before anybody is served", function()
      local result = program.run(argv_on("200k", '"$2" server --data "$0/data" '
        .. '--listen unix:$0/s & sleep 0.5; kill $!; wait $!; head -c 1m /dev/zero >"$0/data/f"'))
      assert.equal(1, result.code, result.stderr)
      assert.truthy(result.stderr:find("error cannot serve this directory: cannot write to " .. dir
        .. "/data/version-2; ", 1, true), result.stderr)
      assert.truthy(result.stderr:find("No space left on device\n$"), result.stderr)
      assert.equal(1, select(2, result.stderr:gsub(" serving at ", "")), result.stderr)
    end)

    it("does not come from a few nodes that are written again and again", function()
      local server = zkserver.serve(argv_on("24m", ""))
      servers[#servers + 1] = server
      local link, data = talk.open(server.port), ("x"):rep(100000)
      link:handshake()
      link:send(1, CREATE, talk.create_record("/a", data))
      assert.equal(0, (select(2, link:reply())))
      for i = 2, 600 do
        link:send(i, SET, frames.string("/a") .. frames.string(data) .. frames.i32(-1))
        assert.equal(0, (select(2, link:reply())))
      end
      link:close()
      local result = server:stop()
      assert.equal(0, result.code)
      -- Said once, although piece after piece of the past went.
      assert.equal(1, select(2, result.stderr:gsub("the disk is full: purging history to make room", "")))
    end)
  end)

  describe("start without permission #heavy", function()
    local it = capabilities.guard("ordinary_user")

    -- A directory of another user's, root's where specs run as root, or one that was closed.
    before_each(function()
      local server = serve()
      local link = talk.open(server.port)
      link:handshake()
      link:send(1, CREATE, talk.create_record("/a", ""))
      assert.equal(0, (select(2, link:reply())))
      link:close()
      assert.equal(0, server:stop().code)
      assert(os.execute("chmod 755 '" .. dir .. "'"))
    end)

    after_each(function()
      os.execute("chmod -R u+rwX '" .. dir .. "'")
    end)

    -- But for the lock, in which each one who tries writes who it is.
    local function state()
      local pipe = io.popen("cd '" .. dir .. "' && ls -lR --time-style=full-iso | grep -v zklua.lock")
      local text = pipe:read("*a")
      pipe:close()
      return text
    end

    for _, case in ipairs({
      { name = "to the directory", mode = "000 data", named = "/data" },
      { name = "to what is in it", mode = "000 data/version-2", named = "/data/version%-2" },
      { name = "to make files", mode = "555 data/version-2", named = "/data/version%-2" },
      { name = "to write the lock", mode = "444 data/version-2/zklua.lock",
        named = "version%-2/zklua.lock" },
      { name = "to read the secret", mode = "000 data/zklua.secret", named = "zklua.secret" },
      { name = "to read the log", mode = "000 data/version-2/log.1", named = "version%-2/log.1" },
      { name = "to read the snapshot", mode = "000 data/version-2/snapshot.0",
        named = "version%-2/snapshot.0" },
      { name = "to read the mark", mode = "000 data/version-2/zklua.mark",
        named = "version%-2/zklua.mark" },
    }) do
      it(case.name .. " is refused, and changes nothing", function()
        assert(os.execute(("chown -R %s '%s/data'"):format(capabilities.ORDINARY.owner, dir)))
        assert(os.execute(("cd '%s' && chmod %s"):format(dir, case.mode)))
        local before = state()
        local argv = capabilities.as_ordinary_user(ZKLUA, "server", "--data", dir .. "/data", "--listen", ANYWHERE)
        local result = program.run(argv)
        assert.equal(1, result.code, result.stderr)
        assert.truthy(result.stderr:find(case.named .. "[^\n]*: Permission denied\n"),
          result.stderr)
        assert.equal(1, select(2, result.stderr:gsub("\n", "")), result.stderr)
        assert.equal(before, state())
      end)
    end
  end)
end)
