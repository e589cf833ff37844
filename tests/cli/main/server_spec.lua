-- `zklua server` as a process: start, stop, limits, and clients that behave badly.
local uv = require("luv")
local capabilities = require("support.capabilities")
local frames = require("support.frames")
local program = require("support.program")
local talk = require("support.talk")
local zkserver = require("support.zkserver")
local write = require("support.file").write

local ZKLUA = program.zklua()
local ANYWHERE = "127.0.0.1:0"
local CREATE, DELETE, GET, PING, CLOSE = 1, 2, 4, 11, -11
local unpack = table.unpack or unpack

local function exists(name)
  return uv.fs_stat(name) ~= nil
end

local function capture(command)
  local pipe = io.popen(command)
  local text = pipe:read("*a")
  pipe:close()
  return text
end

-- By a server whose log cannot be read: a socket that is there may not be listened at yet.
local function wait_until_served(path)
  assert.is_true(zkserver.wait_for(20, function()
    local link = talk.open(path)
    link:write("ruok")
    local input = link:drain()
    link:close()
    return input == "imok"
  end))
end

describe("zklua server", function()
  local dir, servers, links

  before_each(function()
    dir = capture("mktemp -d"):match("[^\n]+")
    servers, links = {}, {}
  end)

  after_each(function()
    for _, link in ipairs(links) do
      link:close()
    end
    for _, server in ipairs(servers) do
      server:stop("sigkill")
    end
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function serve(arguments, options)
    local server = zkserver.serve({ ZKLUA, "server", unpack(arguments) }, options)
    servers[#servers + 1] = server
    return server
  end

  local function serve_config(text)
    return serve({ write(dir .. "/zoo.cfg", ("dataDir=%s/data\nclientPort=0\n"):format(dir)
      .. "clientPortAddress=127.0.0.1\n" .. text) })
  end

  local function open(where, options)
    local link = talk.open(where, options)
    links[#links + 1] = link
    return link
  end

  local function stop(server, signal, status)
    local result = server:stop(signal)
    assert.equal(status or 0, result.code, result.stderr)
    assert.truthy(result.stderr:find(" info  stopped\n", 1, true), result.stderr)
    return result
  end

  -- A session that creates `path` and is answered.
  local function create(server, path, data)
    local link = open(server.port)
    link:handshake()
    link:send(1, CREATE, talk.create_record(path, data))
    local xid, code = link:reply()
    assert.same({ 1, 0 }, { xid, code })
    return link
  end

  local function get(server, path)
    local link = open(server.port)
    link:handshake()
    link:send(1, GET, frames.string(path) .. "\0")
    local _, code, body = link:reply()
    link:close()
    return code == 0 and body:sub(5, 4 + frames.read_i32(body)) or nil, code
  end

  describe("starts", function()
    it("in memory, and keeps nothing", function()
      local server = serve({ "--memory", "--listen", ANYWHERE })
      create(server, "/a", "data")
      assert.equal("data", get(server, "/a"))
      assert.truthy(stop(server).stderr:find("in memory only", 1, true))
    end)

    it("on a directory that it makes, and finds all again", function()
      local options = { "--data", dir .. "/new", "--listen", ANYWHERE }
      local server = serve(options)
      create(server, "/a", "data")
      local log = stop(server).stderr
      assert.truthy(log:find("from zxid 0x0, kept in " .. dir .. "/new", 1, true), log)
      server = serve(options)
      assert.equal("data", get(server, "/a"))
      assert.truthy(stop(server).stderr:find("from zxid 0x2, kept in " .. dir .. "/new\n", 1, true))
    end)

    it("in this user's state directory, and says where", function()
      -- root's is the machine's own, which no spec should touch.
      capabilities.need(pending, "ordinary_user")
      assert(os.execute("chmod 777 '" .. dir .. "'"))
      local argv = capabilities.as_ordinary_user(ZKLUA, "server", "--listen", ANYWHERE)
      for _, case in ipairs({
        { env = { XDG_STATE_HOME = dir .. "/state" }, place = dir .. "/state/zklua/data" },
        { env = { XDG_STATE_HOME = "relative", HOME = dir },
          place = dir .. "/.local/state/zklua/data" },
        { env = { XDG_STATE_HOME = false, HOME = dir }, place = dir .. "/.local/state/zklua/data" },
      }) do
        local server = zkserver.serve(argv, { env = case.env })
        servers[#servers + 1] = server
        assert.truthy(stop(server).stderr:find("kept in " .. case.place, 1, true))
        assert.is_true(exists(case.place .. "/version-2"))
        assert.equal("40700", ("%o"):format(uv.fs_stat(case.place).mode))
      end
    end)

    it("on several addresses, of both families #extra", function()
      capabilities.need(pending, "ipv6")
      local server = serve({ "--memory", "--listen", ANYWHERE .. ",[::1]:0,unix:" .. dir .. "/s" })
      local v4, v6 = server:logs("serving at 127.0.0.1:(%d+), %[::1%]:(%d+), unix:")
      create(server, "/a", "data")
      for _, link in ipairs({
        open(tonumber(v4)), open(tonumber(v6), { host = "::1" }), open(dir .. "/s"),
      }) do
        link:handshake()
        link:send(1, GET, frames.string("/a") .. "\0")
        local _, code, body = link:reply()
        assert.same({ 0, "data" }, { code, body:sub(5, 8) })
      end
      stop(server)
    end)

    it("on every address where none is named #extra", function()
      capabilities.need(pending, "ipv6")
      local server = serve({ "--memory", "--listen", "*:0", "--open" })
      local port = server:logs("serving at %[::%]:(%d+)")
      open(tonumber(port)):handshake()
      open(tonumber(port), { host = "::1" }):handshake()
      stop(server)
    end)

    it("and tells the service manager when it serves, and when it stops #extra", function()
      local manager = program.start({ "/usr/bin/python3", "-c", [[
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
print("bound", flush=True)
while True:
    state = s.recv(1000).decode()
    print(state, flush=True)
    if state == "STOPPING=1":
        break
]], dir .. "/notify" }, { env = { LD_PRELOAD = false } })
      manager:says("bound")
      local server = serve({ "--memory", "--listen", ANYWHERE },
        { env = { NOTIFY_SOCKET = dir .. "/notify" } })
      manager:says("READY=1")
      assert.is_nil(manager.stdout:find("STOPPING", 1, true))
      stop(server)
      assert.equal("bound\nREADY=1\nSTOPPING=1\n", manager:finish().stdout)
    end)
  end)

  describe("does not start", function()
    local function refused(arguments, pattern)
      local result = program.run({ ZKLUA, "server", unpack(arguments) })
      assert.equal(1, result.code, result.stderr)
      assert.truthy(result.stderr:find(pattern), result.stderr)
    end

    it("where the port is taken", function()
      local server = serve({ "--memory", "--listen", ANYWHERE })
      refused({ "--memory", "--listen", "127.0.0.1:" .. server.port },
        "cannot listen at 127.0.0.1:" .. server.port .. ": address already in use")
      -- Nothing was touched for that.
      refused({ "--data", dir .. "/new", "--listen", "127.0.0.1:" .. server.port }, "in use")
      assert.is_false(exists(dir .. "/new"))
    end)

    it("where the name stands for nothing", function()
      refused({ "--memory", "--listen", "no-such-host.invalid:0", "--open" }, "no%-such%-host.invalid:0: ")
    end)

    it("where the address is another machine's", function()
      refused({ "--memory", "--listen", "192.0.2.1:0", "--open" }, "192.0.2.1:0: address not available")
    end)

    it("on a directory that another server holds, and names it", function()
      local server = serve({ "--data", dir .. "/data", "--listen", ANYWHERE })
      refused({ "--data", dir .. "/data", "--listen", ANYWHERE },
        "[^\n]*" .. uv.os_gethostname():gsub("%p", "%%%0") .. " " .. server.process.pid)
      assert(os.remove(dir .. "/data/version-2/zklua.lock"))
      refused({ "--data", dir .. "/data", "--listen", ANYWHERE },
        "version%-2 is in use by another [^\n]+ or choose another directory\n$")
      create(server, "/a")
      stop(server)
      stop(serve({ "--data", dir .. "/data", "--listen", ANYWHERE }))
    end)

    it("on a directory that is to be there, as its zoo.cfg says, and is not", function()
      assert(uv.fs_mkdir(dir .. "/data", 448)) -- where a disk would be mounted
      refused({ write(dir .. "/zoo.cfg", ("dataDir=%s/data\nclientPort=0\n"):format(dir)
        .. "clientPortAddress=127.0.0.1\ndatadir.autocreate=false\n") },
        "datadir.autocreate=false, and %S+/data/version%-2 does not exist %(check that its disk is mounted")
      assert.is_false(exists(dir .. "/data/version-2"))
    end)

    it("on a directory that cannot be made", function()
      write(dir .. "/file", "")
      refused({ "--data", dir .. "/file", "--listen", ANYWHERE }, dir .. "/file")
    end)

    it("on a Unix socket that another server answers, or a file that is none", function()
      local path = dir .. "/s"
      local server = serve({ "--memory", "--listen", "unix:" .. path })
      refused({ "--memory", "--listen", "unix:" .. path }, "address already in use")
      open(path):handshake()
      stop(server)
      assert.is_false(exists(path))
      write(path, "precious")
      refused({ "--memory", "--listen", "unix:" .. path }, "file already exists")
      assert.is_true(exists(path))
    end)

    it("but takes over a socket that a killed server has left", function()
      local path = dir .. "/s"
      serve({ "--memory", "--listen", "unix:" .. path }):stop("sigkill")
      assert.is_true(exists(path))
      local server = serve({ "--memory", "--listen", "unix:" .. path })
      open(path):handshake()
      stop(server)
    end)
  end)

  describe("refuses the line", function()
    for _, case in ipairs({
      { args = { "--bogus" }, message = "unknown option --bogus" },
      { args = { "--data" }, message = "--data needs a value" },
      { args = { "--data", "" }, message = "--data needs a value" },
      { args = { "--listen" }, message = "--listen needs a value" },
      { args = { "--slow", "1s" }, message = "--slow takes a number of milliseconds, not '1s'" },
      { args = { "--slow", "-1" }, message = "--slow takes a number of milliseconds, not '-1'" },
      { args = { "--history", "7" }, message = "--history must be a time such as 7d or 12h, or 0, not '7'" },
      { args = { "--history-size", "1GB" }, message = "--history-size must be a size" },
      { args = { "--data", "x", "--memory" }, message = "cannot be used together" },
      { args = { "--port" }, message = "--port needs a value" },
      { args = { "--port", "65536" }, message = "invalid --port '65536': expected a number from 0 to 65535" },
      { args = { "--port", "h:1" }, message = "invalid --port 'h:1'" },
      { args = { "--port", "0", "--listen", ANYWHERE }, message = "--port and --listen cannot be used together" },
      { args = { "--listen", ANYWHERE, "--port", "0" }, message = "--port and --listen cannot be used together" },
      { args = { "zoo.cfg", "--port", "0" }, message = "such as clientPort for --port" },
      { args = { "--port", "0", "zoo.cfg" }, message = "such as clientPort for --port" },
      { args = { "--step" }, message = "--step requires --ensemble N DIR" },
      { args = { "--data", "x", "--check" }, message = "--check must be the first argument" },
      { args = { "--memory", "zoo.cfg" }, message = "'zoo.cfg': a configuration file must be the only argument" },
      { args = { "zoo.cfg", "--memory" }, message = "'zoo.cfg': a configuration file must be the only argument" },
      { args = { "a.cfg", "b.cfg" }, message = "'a.cfg': a configuration file must be the only argument" },
      { args = { "" }, message = "'': a configuration file must be the only argument" },
      { args = { "--memory", "--listen", "h:1:2" }, message = "put an IPv6 address in brackets" },
      { args = { "--memory", "--listen", "[::1" }, message = "missing closing bracket" },
      { args = { "--memory", "--listen", "[::1]2" }, message = "expected [HOST]:PORT" },
      { args = { "--memory", "--listen", "[]:1" }, message = "no address in the brackets" },
      { args = { "--memory", "--listen", "h:" }, message = "the port must be a number" },
      { args = { "--memory", "--listen", "h:65536" }, message = "the port must be a number" },
      { args = { "--memory", "--listen", "h:-1" }, message = "the port must be a number" },
      { args = { "--memory", "--listen", "h:1x" }, message = "the port must be a number" },
      { args = { "--memory", "--listen", "h:1,,h:2" }, message = "the address is empty" },
      { args = { "--memory", "--listen", "unix:" }, message = "the socket path is missing" },
      { args = { "--memory", "--listen", "unix:/" .. ("x"):rep(107) },
        message = "must be at most 107 bytes" },
      { args = { "--memory", "--listen", ("h:1,"):rep(16) .. "h:1" },
        message = "at most 16 addresses" },
      { args = { "--memory", "--listen", ("h"):rep(256) .. ":1" }, message = "host name is too long" },
      { args = { "--check" }, message = "--check takes one directory" },
      { args = { "--check", "" }, message = "--check: the directory name is empty" },
      { args = { "--salvage", "a", "" }, message = "--salvage: the directory name is empty" },
      { args = { "--to-ensemble", "a,b,c", "", "o" },
        message = "--to-ensemble: the directory name is empty" },
      { args = { "--salvage", "a", "--force" }, message = "--force cannot be used with --salvage" },
      { args = { "--check", "--json", "a" }, message = "--json cannot be used with --check" },
      { args = { "--to-ensemble", "a,b,c", "a", "-f" }, message = "-f cannot be used with --to-ensemble" },
      { args = { "--data", "--memory" }, message = "--data needs a value" },
      { args = { "--memory", "--history", "1d" }, message = "--history has no effect with --memory" },
      { args = { "--memory", "--history-size", "1G" }, message = "--history-size has no effect with --memory" },
      { args = { "--history", "0", "--history-size", "1G" }, message = "has no effect with --history 0" },
      { args = { "--check", "a", "b" }, message = "--check takes one directory" },
      { args = { "--salvage", "a" }, message = "--salvage takes a data directory and an output directory" },
      { args = { "--to-ensemble", "a,b", "c" }, message = "--to-ensemble takes a list of hosts" },
    }) do
      it(table.concat(case.args, " "):sub(1, 40), function()
        local result = program.run({ ZKLUA, "server", unpack(case.args) })
        assert.equal(2, result.code, result.stderr)
        assert.truthy(result.stderr:find(case.message, 1, true), result.stderr)
        assert.truthy(result.stderr:find("(see zklua server --help)", 1, true))
      end)
    end

    it("and tells all about it on request", function()
      local result = program.run({ ZKLUA, "server", "--memory", "--help" })
      assert.equal(0, result.code)
      assert.truthy(result.stdout:find("^usage: zklua server"))
    end)
  end)

  it("listens on the loopback address with --port #once", function()
    local port = require("support.ports").reserve(1)[1]
    local server = serve({ "--memory", "--port", tostring(port) })
    assert.matches("serving at 127.0.0.1:" .. port, server.process.stderr, 1, true)
    assert.equal("imok", server:four_letter("ruok"))
  end)

  it("names every unit that --history accepts in its help #once", function()
    local help = program.run({ ZKLUA, "server", "--help" }).stdout:match("\n  %-%-history TIME.-Units:(.-)\n  %-%-")
    local count = 0
    for unit in require("support.file").read("src/base/duration.c"):gmatch('\n    { "(%l+)", ') do
      assert.matches(" " .. unit .. "[, ]", help)
      count = count + 1
    end
    assert.is_true(count > 0)
  end)

  describe("stops", function()
    -- Whoever hangs up has not asked for an end: a service manager is to start it again.
    for signal, status in pairs({ sigterm = 0, sigint = 0, sighup = 1 }) do
      it(("on %s, with status %d"):format(signal, status), function()
        local server = serve({ "--data", dir .. "/data", "--listen", ANYWHERE })
        local link = create(server, "/a")
        stop(server, signal, status)
        local _, how = link:drain()
        assert.truthy(how == "EOF" or how == "ECONNRESET", how)
        assert.equal(0, program.run({ ZKLUA, "server", "--check", dir .. "/data" }).code)
      end)
    end

    it("not on SIGHUP when it was started to outlive its terminal", function()
      local server = zkserver.serve({ "nohup", ZKLUA, "server", "--memory", "--listen", ANYWHERE })
      servers[#servers + 1] = server
      server.process:kill("sighup")
      create(server, "/a")
      stop(server)
    end)

    it("not on signals that mean something else to others, and says so", function()
      local server = serve({ "--memory", "--listen", ANYWHERE })
      for signal, number in pairs({ sigquit = 3, sigusr1 = 10, sigusr2 = 12 }) do
        server.process:kill(signal)
        server:logs("ignoring signal " .. number)
      end
      create(server, "/a")
      stop(server)
    end)

    it("as ever when it was started with no standard input, output and error", function()
      local process = program.start({ "sh", "-c", 'exec "$0" "$@" <&- >&- 2>&-', ZKLUA, "server",
        "--data", dir .. "/data", "--listen", "unix:" .. dir .. "/s" })
      servers[1] = { stop = function() process:kill("sigkill") end }
      wait_until_served(dir .. "/s")
      create({ port = dir .. "/s" }, "/a"):close()
      process:kill("sigterm")
      local result = process:finish()
      assert.same({ 0, 0 }, { result.code, result.signal })
      -- Its log lines went nowhere, and so not into a file of the data that had their number.
      result = program.run({ ZKLUA, "server", "--check", dir .. "/data" })
      assert.equal(0, result.code, result.stderr)
    end)

    it("under load, and has kept what it acknowledged #heavy", function()
      local server = serve({ "--data", dir .. "/data", "--listen", ANYWHERE })
      local link = open(server.port)
      link:handshake()
      local data, load = ("x"):rep(1000), {}
      for i = 1, 20000 do
        load[i] = frames.frame(frames.i32(i) .. frames.i32(CREATE)
          .. talk.create_record("/n" .. i, data))
      end
      link:write(table.concat(load))
      link:reply()
      stop(server)
      local acknowledged = 1 + #frames.split((link:drain()))
      server = serve({ "--data", dir .. "/data", "--listen", ANYWHERE })
      assert.equal(data, get(server, "/n" .. acknowledged))
      local nodes = tonumber(server:four_letter("srvr"):match("Node count: (%d+)"))
      assert.is_true(nodes - 5 >= acknowledged, nodes .. " nodes, " .. acknowledged .. " answers")
      assert.is_true(acknowledged < 20000) -- else the load was over before the stop
      stop(server)
    end)

    it("while it takes snapshots all the time, and the directory is sound #heavy", function()
      local server = serve_config("snapCount=2\n")
      local link = open(server.port)
      link:handshake()
      local load = {}
      for i = 1, 5000 do
        load[i] = frames.frame(frames.i32(i) .. frames.i32(CREATE)
          .. talk.create_record("/n" .. i, ("x"):rep(1000)))
      end
      link:write(table.concat(load))
      server:logs("snapshot of zxid 0x%x+: %d+ bytes")
      stop(server)
      local acknowledged = #frames.split((link:drain()))
      local result = program.run({ ZKLUA, "server", "--check", dir .. "/data" })
      assert.equal(0, result.code, result.stderr)
      local nodes = tonumber(result.stdout:match("(%d+) nodes, "))
      assert.is_true(nodes - 4 >= acknowledged, nodes .. " nodes, " .. acknowledged .. " answers")
    end)

    it("and the sessions live on", function()
      local options = { "--data", dir .. "/data", "--listen", ANYWHERE }
      local server = serve(options)
      local link = open(server.port)
      local session = link:handshake()
      link:send(1, CREATE, talk.create_record("/e", "", 1))
      link:reply()
      stop(server)
      server = serve(options)
      assert.equal("", get(server, "/e"))
      link = open(server.port)
      assert.equal(session.id, link:handshake(session).id)
      link:send(1, CLOSE)
      assert.equal(1, (link:reply()))
      assert.equal("EOF", select(2, link:drain()))
      assert.is_nil(get(server, "/e"))
    end)
  end)

  describe("stops by itself", function()
    -- What a full disk does, too: a write fails. Behind 400 KiB, here.
    local function serve_until_full(config)
      local name = write(dir .. "/full.cfg", ("dataDir=%s/data\nclientPort=0\n"):format(dir)
        .. "clientPortAddress=127.0.0.1\n" .. config)
      local server = zkserver.serve({ "bash", "-c", "ulimit -f 400; exec \"$@\"", "bash", ZKLUA,
        "server", name })
      servers[#servers + 1] = server
      return server
    end

    for _, case in ipairs({
      { name = "a file that may not grow", config = "preAllocSize=0\n" },
      { name = "no room to set aside", config = "" },
    }) do
      it("when the log cannot be written: " .. case.name, function()
        local server = serve_until_full(case.config)
        local link = open(server.port)
        link:handshake()
        local data, acknowledged = ("x"):rep(10000), 0
        repeat
          link:send(acknowledged + 1, CREATE, talk.create_record("/n" .. acknowledged + 1, data))
          local body = link:frame()
          if body then
            assert.equal(0, frames.read_i32(body, 13))
            acknowledged = acknowledged + 1
          end
        until not body
        local result = server.process:finish()
        assert.equal(1, result.code, result.stderr)
        assert.truthy(result.stderr:find("error cannot write the transaction log: ", 1, true),
          result.stderr)
        assert.is_true(acknowledged > 20 and acknowledged <= 40, tostring(acknowledged))
        -- The cause is gone, and all that was acknowledged is there.
        server = serve({ dir .. "/full.cfg" })
        assert.equal(data, get(server, "/n" .. acknowledged))
        create(server, "/after")
        stop(server)
      end)
    end
  end)

  describe("ends, and has answered no write that a next start would not find,", function()
    -- Writes as fast as it is answered, until it is not; how many answers there were. `disturb` is
    -- called in the midst of it.
    local function load(server, disturb)
      local link = open(server.port)
      link:handshake()
      local answered, body = 0, nil
      repeat
        for i = 1, 20 do
          link:send(i, CREATE, talk.create_record(("/n%d"):format(answered + i), "data"))
        end
        for _ = 1, 20 do
          body = link:frame()
          answered = answered + (body and 1 or 0)
        end
        if body and answered == 200 then
          disturb()
        end
      until not body
      return answered
    end

    for _, case in ipairs({
      { name = "its directory is moved", command = "mv $0/data $0/moved", left = "/moved" },
      { name = "version-2 is moved", command = "mv $0/data/version-2 $0/version-2", left = "" },
      { name = "its directory is removed", command = "rm -r $0/data" },
      { name = "its log is removed", command = "rm $0/data/version-2/log.*" },
    }) do
      it("when " .. case.name, function()
        local server = serve({ "--data", dir .. "/data", "--listen", ANYWHERE })
        local answered = load(server, function()
          assert(os.execute((case.command:gsub("%$0", dir))))
        end)
        local result = server.process:finish()
        assert.equal(1, result.code, result.stderr)
        assert.truthy(result.stderr:find("error cannot write the transaction log: " .. dir
          .. "/data/version-2 changed while the server was running: ", 1, true), result.stderr)
        assert.equal(200, answered)
        if case.left then
          server = serve({ "--data", dir .. case.left, "--listen", ANYWHERE })
          assert.equal("data", get(server, "/n200"))
          stop(server)
        end
      end)
    end

    it("when that happens while nobody writes", function()
      local server = serve({ "--data", dir .. "/data", "--listen", ANYWHERE })
      create(server, "/a")
      assert(uv.fs_rename(dir .. "/data", dir .. "/moved"))
      assert.equal(1, server.process:finish().code)
    end)
  end)

  describe("guards itself against", function()
    -- Whether another client is served as if nothing were.
    local function goes_on(server)
      local link = open(server.port)
      link:handshake()
      link:send(-2, PING)
      assert.equal(-2, (link:reply()))
      link:close()
    end

    local function rss_kib(server)
      local status = capture("cat /proc/" .. server.process.pid .. "/status")
      return tonumber(status:match("VmRSS:%s*(%d+)"))
    end

    it("more connections of one address than maxClientCnxns", function()
      local server = serve_config("maxClientCnxns=2\n")
      local first, second = open(server.port), open(server.port)
      first:handshake()
      second:handshake()
      local input, how = open(server.port):drain()
      assert.equal("", input)
      assert.truthy(how == "EOF" or how == "ECONNRESET", how)
      server:logs("rejected 127.0.0.1:%d+: too many connections")
      second:close()
      assert.is_true(zkserver.wait_for(20, function()
        local third = open(server.port)
        third:write(frames.frame(frames.i32(0) .. frames.i64(0) .. frames.i32(30000)
          .. frames.i64(0) .. frames.string(("\0"):rep(16)) .. "\0"))
        return third:frame() ~= nil
      end))
    end)

    it("more connections in all than maxCnxns", function()
      local server = serve_config("maxCnxns=1\n")
      open(server.port):handshake()
      assert.equal("", (open(server.port):drain()))
      server:logs("rejected %S+: too many connections")
    end)

    it("more connections than it may have descriptors", function()
      local server = zkserver.serve({ "sh", "-c", "ulimit -n 160; exec \"$@\"", "sh", ZKLUA,
        "server", "--data", dir .. "/data", "--listen", ANYWHERE })
      servers[#servers + 1] = server
      local held = {}
      for i = 1, 150 do
        held[i] = open(server.port)
      end
      server:logs("rejected %d+ connections: 80 are open")
      -- Those that came first are served, and the log has its files.
      held[1]:handshake()
      held[1]:send(1, CREATE, talk.create_record("/a", "data"))
      assert.equal(0, (select(2, held[1]:reply())))
      for i = 2, 150 do
        held[i]:close()
      end
      assert.is_true(zkserver.wait_for(20, function()
        local link = open(server.port)
        link:write("ruok")
        return link:drain() == "imok"
      end))
      goes_on(server)
      stop(server)
    end)

    it("a stall of its own: sessions are given the time #heavy", function()
      local server = serve_config("tickTime=200\n")
      local link = open(server.port)
      assert.equal(3000, link:handshake({ timeout = 3000 }).timeout)
      link:send(1, CREATE, talk.create_record("/e", "", 1))
      assert.equal(0, (select(2, link:reply())))
      server.process:kill("sigstop")
      uv.sleep(3500)
      server.process:kill("sigcont")
      link:send(-2, PING)
      assert.equal(-2, (link:reply()))
      assert.equal("", get(server, "/e"))
      server:logs("this server was paused for %d+ ms")
    end)

    it("a session whose client says nothing", function()
      local server = serve_config("tickTime=100\n")
      local link = open(server.port)
      link:handshake({ timeout = 400 })
      link:send(1, CREATE, talk.create_record("/e", "", 1))
      link:reply()
      server:logs("session 0x%x+ expired")
      link:drain()
      assert.is_nil(get(server, "/e"))
    end)

    it("more data than memoryLimitInMb", function()
      local server = serve_config("memoryLimitInMb=16\n")
      local link = open(server.port)
      link:handshake()
      local code, count = 0, 0
      while code == 0 and count < 100 do
        count = count + 1
        link:send(count, CREATE, talk.create_record("/n" .. count, ("x"):rep(500000)))
        code = select(2, link:reply())
      end
      assert.equal(-125, code)
      server:logs("warn  nodes have used up their share of memoryLimitInMb=16: requests that add more fail")
      assert.is_true(count > 10 and count < 40, tostring(count))
      assert.equal(500000, #get(server, "/n1"))
      link:send(101, DELETE, frames.string("/n1") .. frames.i32(-1))
      assert.equal(0, (select(2, link:reply())))
      link:send(102, DELETE, frames.string("/n2") .. frames.i32(-1))
      assert.equal(0, (select(2, link:reply())))
      link:send(103, CREATE, talk.create_record("/n1", ("x"):rep(500000)))
      assert.equal(0, (select(2, link:reply())))
    end)

    it("a queue that its producer keeps filling up to memoryLimitInMb #heavy", function()
      local zk, server = require("zklua"), serve_config("memoryLimitInMb=1\n")
      local producer, consumer = assert(zk.connect("127.0.0.1:" .. server.port)),
        assert(zk.connect("127.0.0.1:" .. server.port, { log = function() end }))
      finally(function()
        producer:close()
        consumer:close()
      end)
      local queue, jobs, count, done = producer:queue("/q"), consumer:queue("/q"), 0, 0
      local function fill(size)
        local code
        repeat
          count = count + 1
          code = select(3, queue:put(count .. ("x"):rep(size), { id = size > 0 and tostring(count) or nil }))
        until code
        assert.equal("QUOTAEXCEEDED", code)
      end
      fill(20000)
      fill(0)
      assert(queue:remove({ id = "3" }))
      fill(0)
      -- The first item is dead-lettered, and the second is retried with a delay.
      assert(jobs:each(function(item)
        fill(0)
        local number = tonumber(item.data:match("%d+"))
        if number <= 2 then
          return number == 1 and assert(item:fail("on purpose")) or nil, "failed"
        end
        done = done + 1
        return done < 3 or jobs:close()
      end, { tries = 5, backoff = 3600 }))
      assert.same({ 3, 1, 1 }, { done, #assert(queue:failed()), (queue:size({ state = "delayed" })) })
    end)

    it("more requests half sent than memoryLimitInMb lets in #heavy", function()
      local server = serve_config("memoryLimitInMb=16\nmaxClientCnxns=0\n")
      for _ = 1, 20 do
        local link = open(server.port)
        link:handshake()
        link:write(frames.i32(1000000) .. ("x"):rep(900000))
      end
      server:logs("disconnected 127.0.0.1:%d+: connections have used up their share of memoryLimitInMb")
      goes_on(server)
    end)

    it("requests larger than jute.maxbuffer", function()
      local server = serve_config("jute.maxbuffer=2000\n")
      local link = open(server.port)
      link:handshake()
      local overhead = 8 + #talk.create_record("/a")
      link:send(1, CREATE, talk.create_record("/a", ("x"):rep(2000 - overhead)))
      assert.equal(0, (select(2, link:reply())))
      link:send(2, CREATE, talk.create_record("/b", ("x"):rep(2001 - overhead)))
      assert.is_nil(link:frame())
      goes_on(server)
    end)

    it("requests larger than any that the log would take", function()
      local server = serve_config("jute.maxbuffer=2147483647\n")
      assert.truthy(server.process.stderr:find("jute.maxbuffer is lowered to 33554432", 1, true))
      local link = open(server.port)
      link:handshake()
      link:write(frames.i32(33554433))
      assert.is_nil(link:frame())
      goes_on(server)
    end)

    it("more requests in work than globalOutstandingLimit, and answers all in the end #heavy", function()
      local server = serve_config("globalOutstandingLimit=3\n")
      local many = {}
      for i = 1, 4 do
        many[i] = open(server.port)
        many[i]:handshake()
        for j = 1, 300 do
          many[i]:send(j, CREATE, talk.create_record(("/n%d-%d"):format(i, j)))
        end
      end
      for i = 1, 4 do
        for j = 1, 300 do
          local xid, code = many[i]:reply()
          assert.same({ j, 0 }, { xid, code })
        end
      end
    end)

    it("a client that does not read #heavy", function()
      local server = serve_config("minSessionTimeout=500\ntickTime=250\n")
      create(server, "/large", ("x"):rep(1000000)):close()
      local before_kib = rss_kib(server)
      local deaf = open(server.port, { reads = false })
      deaf:write(frames.frame(frames.i32(0) .. frames.i64(0) .. frames.i32(500) .. frames.i64(0)
        .. frames.string(("\0"):rep(16)) .. "\0"))
      for i = 1, 200 do
        deaf:send(i, GET, frames.string("/large") .. "\0")
      end
      goes_on(server)
      server:logs("session 0x%x+ expired")
      goes_on(server)
      -- What may wait for it, and the 200 MB that it asked for.
      local grown_kib = rss_kib(server) - before_kib
      assert.is_true(grown_kib < 32 * 1024, grown_kib .. " KiB more")
      deaf:read()
      deaf:drain()
      stop(server)
    end)

    it("a client that reads slowly: it gets all, in order #heavy", function()
      local server = serve({ "--memory", "--listen", ANYWHERE })
      create(server, "/large", ("x"):rep(500000)):close()
      local slow = open(server.port)
      slow:handshake()
      for i = 1, 40 do
        slow:send(i, GET, frames.string("/large") .. "\0")
        slow:send(-2, PING)
      end
      slow.socket:read_stop()
      goes_on(server)
      slow:read()
      for i = 1, 40 do
        local xid, code, body = slow:reply()
        assert.same({ i, 0, 500072 }, { xid, code, #body })
        assert.equal(-2, (slow:reply()))
      end
    end)

    for _, case in ipairs({
      { name = "a frame that is too large", bytes = frames.i32(1048576) },
      { name = "a negative length", bytes = frames.i32(-1) },
      { name = "another protocol", bytes = "GET / HTTP/1.0\r\n\r\n" },
      { name = "a request before the handshake",
        bytes = frames.frame(frames.i32(1) .. frames.i32(PING)) },
    }) do
      it(case.name, function()
        local server = serve({ "--memory", "--listen", ANYWHERE })
        local link = open(server.port)
        link:write(case.bytes)
        local input = link:drain()
        assert.equal("", input)
        goes_on(server)
      end)
    end

    it("a log that nobody reads #heavy", function()
      local process = program.start({ "sh", "-c", [[
        mkfifo "$1/pipe" && exec 2<>"$1/pipe" && exec "$2" server --memory --listen "unix:$1/s"
      ]], "sh", dir, ZKLUA })
      wait_until_served(dir .. "/s")
      for round = 1, 15 do
        -- Each session is two lines; a pipe takes 64 KiB, and chatter has its rate.
        for _ = 1, 60 do
          local link = talk.open(dir .. "/s")
          link:handshake()
          link:send(1, CLOSE)
          assert.equal(1, (link:reply()), "round " .. round)
          link:close()
        end
      end
      process:kill("sigterm")
      assert.equal(0, process:finish().code)
    end)
  end)

  describe("answers a four-letter word", function()
    for _, case in ipairs({
      { name = "and hangs up", send = function(link) link:write("ruok") end },
      { name = "with a line end", send = function(link) link:write("ruok\n") end },
      { name = "of who has said all", send = function(link)
        link:write("ruok")
        link:shutdown()
      end },
      { name = "in pieces", send = function(link)
        link:write("ru")
        link:write("ok")
      end },
    }) do
      it(case.name, function()
        local server = serve({ "--memory", "--listen", ANYWHERE })
        local link = open(server.port)
        case.send(link)
        local input, how = link:drain()
        assert.same({ "imok", "EOF" }, { input, how })
      end)
    end

    it("that read, where this machine alone gets there, and of monitoring where others do", function()
      for _, case in ipairs({
        { line = { "--memory", "--listen", ANYWHERE }, refused = "envi srst crst stmk" },
        { line = { "--memory", "--listen", "*:0", "--open" },
          refused = "conf cons dirs dump envi rate slow stat wchc wchp wchs srst crst stmk" },
      }) do
        local server = serve(case.line)
        for _, word in ipairs({ "isro", "mntr", "ruok", "srvr", "conf", "cons", "dirs", "dump", "envi", "rate", "slow",
          "stat", "wchc", "wchp", "wchs", "srst", "crst" }) do
          local link = open(server.port)
          link:write(word)
          local refused = link:drain():find("not in the whitelist", 1, true) ~= nil
          assert.equal(case.refused:find(word, 1, true) ~= nil, refused, word)
        end
      end
    end)

    it("only when it may", function()
      local server = serve_config("4lw.commands.whitelist=ruok\n")
      local link = open(server.port)
      link:write("mntr")
      assert.equal("mntr is not executed because it is not in the whitelist.\n", (link:drain()))
    end)
  end)
end)
