local apache = require("support.apache")
local capabilities = require("support.capabilities")
local files = require("support.file")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")

-- zkServer.sh as a tutorial types it: the executable by that name, and a zoo.cfg.
describe("zkServer.sh #once", function()
  local folder

  local function run(...)
    return program.run({ folder .. "/zkServer.sh", ... })
  end

  before_each(function()
    folder = io.popen("mktemp -d"):read("*l")
    assert(os.execute(("ln -s '%s' '%s/zkServer.sh'"):format(program.zklua(), folder)))
    local port = ports.reserve(1)[1]
    local file = assert(io.open(folder .. "/zoo.cfg", "w"))
    file:write(("dataDir=%s/data\nclientPort=%s\nclientPortAddress=127.0.0.1\n"):format(folder, port))
    file:close()
  end)

  after_each(function()
    run("stop", folder .. "/zoo.cfg")
    os.execute("rm -rf '" .. folder .. "'")
  end)

  it("starts a server behind it, tells of it, and stops it", function()
    local config = folder .. "/zoo.cfg"
    local result = run("status", config)
    assert.equal(1, result.code)
    assert.truthy(result.stdout:find("probably not running", 1, true), result.stdout)

    result = run("start", config)
    assert.equal(0, result.code, result.stdout .. result.stderr)
    assert.truthy(result.stdout == "Starting zookeeper ... STARTED\n", result.stdout)
    result = run("status", config)
    assert.equal(0, result.code, result.stdout)
    assert.truthy(result.stdout:find("Mode: standalone", 1, true), result.stdout)
    result = run("start", config)
    assert.equal(1, result.code)
    assert.truthy(result.stdout:find("already running as process %d+"), result.stdout)

    local first = io.open(folder .. "/data/zookeeper_server.pid"):read("*l")
    assert.equal(0, run("restart", config).code)
    assert.not_equal(first, io.open(folder .. "/data/zookeeper_server.pid"):read("*l"))
    assert.equal("Stopping zookeeper ... STOPPED\n", run("stop", config).stdout)
    assert.equal(1, run("status", config).code)
    assert.equal(0, run("stop", config).code)
  end)

  -- Sends SIGHUP to a new server, and then stops it. Returns the first signal that it obeyed.
  local function hang_up()
    local config = folder .. "/zoo.cfg"
    assert.equal(0, program.run({ "env", "--default-signal=HUP", folder .. "/zkServer.sh", "start", config }).code)
    assert.equal(0, run("status", config).code)
    assert.equal(0, uv.kill(files.read(folder .. "/data/zookeeper_server.pid") + 0, "sighup"))
    if run("status", config).code == 0 then
      run("stop", config)
    end
    return assert(apache.wait_for(60, function()
      return tonumber(files.read(folder .. "/data/zookeeper.log"):match("stopping %(signal (%d+)"))
    end))
  end

  it("starts a server that ignores SIGHUP", function()
    assert.equal(15, (hang_up()))
  end)

  it("stops in the foreground on SIGHUP, except under nohup", function()
    for wrapper, status in pairs({ env = 1, nohup = 0 }) do
      local server = program.start({ wrapper, folder .. "/zkServer.sh", "start-foreground", folder .. "/zoo.cfg" })
      server:says("serving at", "stderr")
      server:kill("sighup")
      if wrapper == "nohup" then
        assert.equal(0, run("status", folder .. "/zoo.cfg").code)
        server:kill("sigterm")
      end
      assert.equal(status, server:finish().code)
    end
  end)

  it("tells a server that hangs from one that is not there, and ends it #heavy", function()
    local config = folder .. "/zoo.cfg"
    assert.equal(0, run("start", config).code)
    local pid = io.open(folder .. "/data/zookeeper_server.pid"):read("*n")
    uv.kill(pid, "sigstop")
    local result = run("status", config)
    assert.equal(1, result.code)
    assert.matches(("Process %d is running but does not respond; see %s/data/zookeeper.log"):format(pid, folder),
      result.stdout, 1, true)
    assert.equal("Stopping zookeeper ... STOPPED\n", run("stop", config).stdout)
  end)

  it("stops a server that is still starting #heavy", function()
    local config, taken, own = folder .. "/zoo.cfg", uv.new_tcp(), ports.reserve(4)
    finally(function() taken:close() uv.run("nowait") end)
    assert(taken:bind("127.0.0.1", own[2]) and taken:listen(1, function() end)) -- so the member waits for its port
    assert(os.execute(("cd '%s' && mkdir data && echo 1 >data/myid"):format(folder)))
    local file = assert(io.open(config, "a"))
    file:write(("initLimit=5\nsyncLimit=2\nelectionPortBindRetry=0\nserver.1=127.0.0.1:%d:%d\n"
      .. "server.2=127.0.0.1:%d:%d\n"):format(own[1], own[2], own[3], own[4]))
    file:close()
    local start = program.start({ folder .. "/zkServer.sh", "start", config })
    program.run({ "sh", "-c", 'until [ -e "$0" ]; do sleep 0.01; done', folder .. "/data/zklua.secret" })
    assert.matches("already running as process", run("start", config).stdout)
    assert.equal("Stopping zookeeper ... STOPPED\n", run("stop", config).stdout)
    start:finish()
    assert.is_nil(uv.fs_stat(folder .. "/data/zookeeper_server.pid"))
  end)

  it("does not let its log grow for ever #heavy", function()
    local config, log = folder .. "/zoo.cfg", folder .. "/data/zookeeper.log"
    assert.equal(0, run("start", config).code)
    run("stop", config)
    assert(os.execute(("truncate -s 32M '%s'"):format(log)))
    assert.equal(0, run("start", config).code)
    run("stop", config)
    assert.matches("^%S+ info  server log truncated: it reached its size limit\n", io.open(log):read("*a"))
  end)

  it("says that there is no log if it cannot write one", function()
    assert(os.execute(("mkdir -p '%s/data/zookeeper.log'"):format(folder)))
    local result = run("start", folder .. "/zoo.cfg")
    assert.equal(0, result.code)
    assert.matches("has no log: cannot write " .. folder .. "/data/zookeeper.log", result.stderr, 1, true)
    assert.not_matches("logs to", result.stderr)
  end)

  it("as root gives a new log and pid file to the directory's owner, and no other file #extra", function()
    capabilities.need(pending, "chown")
    local config, log = folder .. "/zoo.cfg", folder .. "/data/zookeeper.log"
    assert(os.execute(("install -d -o 65534 '%s/data'"):format(folder)))
    assert.equal(0, run("start", config).code)
    assert.equal(65534, uv.fs_stat(log).uid)
    assert.equal(65534, uv.fs_stat(folder .. "/data/zookeeper_server.pid").uid)
    run("stop", config)
    assert(os.remove(log) and uv.fs_symlink(folder .. "/target", log))
    assert.equal(0, run("start", config).code)
    assert.equal(0, uv.fs_stat(folder .. "/target").uid)
  end)

  it("shows why one does not start", function()
    local other = program.start({ folder .. "/zkServer.sh", "start-foreground", folder .. "/zoo.cfg" })
    other:says("serving at", "stderr")
    assert(os.execute(("sed 's#/data#/more#' '%s/zoo.cfg' >'%s/two.cfg'"):format(folder, folder)))
    local result = run("start", folder .. "/two.cfg")
    assert.equal(1, result.code)
    assert.truthy(result.stdout:find("FAILED TO START", 1, true), result.stdout)
    assert.truthy(result.stderr:find("in use", 1, true), result.stderr)
    other:kill("sigterm")
    other:finish()
  end)

  it("refuses what it does not know", function()
    local result = run("upgrade")
    assert.equal(1, result.code)
    assert.truthy(result.stderr:find("^usage: "), result.stderr)
  end)
end)
