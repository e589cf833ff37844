-- Which faults in its settings, JVM flags and password files stop a server, and which do not.
local file = require("support.file")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")
local zkserver = require("support.zkserver")

local ZKLUA = program.zklua()

describe("a server #once", function()
  local dir, port, running

  local function write(name, text)
    file.write(dir .. "/" .. name, text)
    assert(uv.fs_chmod(dir .. "/" .. name, 384))
    return dir .. "/" .. name
  end

  local function configure(more)
    return write("zoo.cfg", ("dataDir=%s\nclientPort=%d\nclientPortAddress=127.0.0.1\npreAllocSize=64\n%s\n")
      :format(dir, port, more or ""))
  end

  local function stop()
    if running then
      running:kill("sigkill")
      running:finish()
      running = nil
    end
  end

  -- Returns what the server has logged when it is ready.
  local function serve(argv, env)
    stop()
    running = program.start(argv, { env = env })
    program.turn_until(function() return running.code or running.stderr:find(" from zxid") end)
    assert.is_nil(running.code, running.stderr)
    return running.stderr
  end

  before_each(function()
    dir, port = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-start-XXXXXX")), ports.reserve(1)[1]
    assert(uv.fs_mkdir(dir .. "/bin", 448))
    assert(uv.fs_symlink(ZKLUA, dir .. "/bin/zkServer.sh"))
  end)

  after_each(function()
    stop()
    program.run({ "rm", "-rf", dir })
  end)

  it("ignores a malformed value of a forgiving key, unless that asks for protection", function()
    local log = serve({ ZKLUA, "server", configure("localSessionsEnabled=yes\nlocalSessionsUpgradingEnabled=\n"
      .. "observerMasterPort=\nquorum.auth.enableSasl=no\nquorum.auth.serverRequireSasl=") })
    assert.equal(5, select(2, log:gsub("note: %S+ is ignored: %S+ must be", "")))
    local result = program.run({ ZKLUA, "server", configure("quorum.auth.enableSasl=yes") })
    assert.matches("5: quorum.auth.enableSasl must be true or false", result.stderr, 1, true)
  end)

  it("is refused beside an unread demand for authentication, also on data that was served before", function()
    local argv, env = { ZKLUA, "server", configure() }, { JAVA_OPTS = "-Dzookeeper.sessionRequireClientSASLAuth=true" }
    serve(argv)
    stop()
    local result = program.run(argv, { env = env })
    assert.equal(2, result.code)
    assert.matches("^zklua: JAVA_OPTS sets %-Dzookeeper.sessionRequireClientSASLAuth", result.stderr)
    assert.matches("warning: JAVA_OPTS sets", serve({ ZKLUA, "server", "--data", dir, "--port", "0" }, env))
  end)

  it("may have the JAAS file of a client in its JVM flags, unless SASL is required", function()
    local env = { JAVA_TOOL_OPTIONS = "-Djava.security.auth.login.config=" .. write("jaas",
      'Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="a" password="b"; };') }
    local argv = { dir .. "/bin/zkServer.sh", "start-foreground", configure("sessionRequireClientSASLAuth=true") }
    assert.matches("missing section Server", program.run(argv, { env = env }).stderr, 1, true)
    configure()
    assert.matches("note: [^\n]*jaas has no section Server", serve(argv, env))
  end)

  it("is asked for its status and stopped despite malformed JVM flags", function()
    local script, cfg = dir .. "/bin/zkServer.sh", configure()
    finally(function() program.run({ script, "stop", cfg }) end)
    assert.equal(0, program.run({ script, "start", cfg }).code)
    local options = { env = { CLIENT_JVMFLAGS = "word", JAVA_TOOL_OPTIONS = "-Da=it's" } }
    local result = program.run({ script, "status", cfg }, options)
    assert.matches("Mode: standalone", result.stdout, 1, true)
    assert.matches("warning: JAVA_TOOL_OPTIONS: a quote is not closed", result.stderr, 1, true)
    assert.equal("Stopping zookeeper ... STOPPED\n", program.run({ script, "stop", cfg }, options).stdout)
    assert.equal(2, program.run({ script, "start", cfg }, options).code)
  end)

  it("takes addauth with a password that the server accepts only with its trailing spaces", function()
    local server = zkserver.serve({ ZKLUA, "server", "--memory", "--listen", "127.0.0.1:0", "--password-file",
      write("users", "digest:app:  \n") })
    finally(function() server:stop() end)
    local result = program.run({ ZKLUA, "-s", server.connect_string },
      { stdin = ("addauth digest @%s\nls /\n"):format(write("password", "app:  \n")) })
    assert.equal("zookeeper\n", result.stdout, result.stderr)
  end)
end)
