-- Settings that name a pipe instead of a regular file.
local capabilities = require("support.capabilities")
local certificates = require("support.certificates")
local files = require("support.file")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")
local zk = require("zklua")

local ZKLUA = program.zklua()
local SERVING = " info  s[a-z]+ing a[ts] "
local JAAS = 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app="%s"; };'

describe("a pipe #extra", function()
  local made, dir, pipe, port, started

  local function start(...)
    started[#started + 1] = program.start({ ... }, { cwd = dir })
    return started[#started]
  end

  local function configure(more)
    return files.write(dir .. "/zoo.cfg", ("dataDir=%s/data\nclientPort=%d\nclientPortAddress=127.0.0.1\n"
      .. "preAllocSize=64\n%s\n"):format(dir, port[1], more or ""))
  end

  local function tls(key_store)
    return ("secureClientPort=%d\nsecureClientPortAddress=127.0.0.1\nssl.clientAuth=none\nssl.keyStore.location=%s")
      :format(port[2], key_store)
  end

  local function write_once(text)
    return start("sh", "-c", 'cat "$1" > pipe', "sh", files.write(dir .. "/content", text))
  end

  local function awaits(process, name)
    process:says("waiting for " .. (name or pipe):gsub("%p", "%%%0") .. ": another process must", "stderr")
  end

  local function key_and_certificate()
    return made:read("server.key") .. made:read("server.pem")
  end

  local function connects(address, options)
    options.timeout = 25
    local c = zk.connect(address, options)
    local is_served = c ~= nil and c:exists("/") ~= nil
    if c then
      c:close()
    end
    return is_served
  end

  lazy_setup(function()
    made = certificates.new()
    made:issue("server", { hosts = "DNS:localhost,IP:127.0.0.1" })
    made:pkcs12("server", "store-word")
    port = ports.reserve(5)
  end)

  lazy_teardown(function()
    made:remove()
  end)

  before_each(function()
    dir = assert(uv.fs_realpath(assert(uv.fs_mkdtemp("/tmp/zklua-pipes.XXXXXX"))))
    pipe, started = dir .. "/pipe", {}
    assert.equal(0, program.run({ "mkfifo", "-m", "600", pipe }).code)
    assert(uv.fs_mkdir(dir .. "/data", 448))
    assert(uv.fs_symlink(ZKLUA, dir .. "/zkServer.sh"))
  end)

  after_each(function()
    program.run({ dir .. "/zkServer.sh", "stop", dir .. "/zoo.cfg" })
    for _, process in ipairs(started) do
      process:kill("sigkill")
      process:finish()
    end
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function members()
    return ("server.1=127.0.0.1:%d:%d\nserver.2=127.0.0.1:%d:%d\n"):format(port[2], port[3], port[4], port[5])
  end

  -- Each returns the server's arguments, the content of the pipe, and its name if that is not `pipe`.
  for name, prepare in pairs({
    ["zoo.cfg"] = function()
      return { pipe }, files.read(configure())
    end,
    ["a file of JVM options"] = function()
      return { "@" .. pipe, configure() }, "-Xmx1g"
    end,
    ["dynamicConfigFile"] = function()
      files.write(dir .. "/data/myid", "1\n")
      return { configure("dynamicConfigFile=" .. pipe) }, members()
    end,
    ["myid"] = function()
      assert(uv.fs_symlink(pipe, dir .. "/data/myid"))
      return { configure(members()) }, "1\n", dir .. "/data/myid"
    end,
    ["a quorum key store, which is read twice"] = function()
      files.write(dir .. "/data/myid", "1\n")
      return { configure(("%ssslQuorum=true\nssl.quorum.keyStore.location=%s\nssl.quorum.trustStore.location=%s")
        :format(members(), pipe, made:file("ca.pem"))) }, key_and_certificate()
    end,
    ["passwordPath"] = function()
      return { configure(tls(made:file("server.p12")) .. "\nssl.keyStore.passwordPath=" .. pipe) }, "store-word\n"
    end,
    ["--password-file"] = function()
      return { "--memory", "--port", "0", "--password-file", pipe }, "digest:app:word\n"
    end,
  }) do
    it("is named while it is awaited, and then read, as " .. name, function()
      local arguments, content, awaited = prepare()
      local server = start(ZKLUA, "server", (table.unpack or unpack)(arguments))
      awaits(server, awaited)
      write_once(content)
      server:says(SERVING, "stderr")
    end)
  end

  it("is named if its writer writes nothing", function()
    start("sh", "-c", "exec sleep 600 > pipe")
    awaits(start(ZKLUA, "server", pipe))
  end)

  it("can come from process substitution", function()
    start("bash", "-c", 'exec "$0" server <(cat "$1")', ZKLUA, configure()):says(SERVING, "stderr")
  end)

  it("is refused if it never ends", function()
    start("sh", "-c", "exec yes > pipe")
    assert.matches("File too large", start(ZKLUA, "server", pipe):finish().stderr)
  end)

  for _, command in ipairs({ "server", "preflight" }) do
    for signal, number in pairs({ sigterm = 15, sigint = 2 }) do
      it(("does not keep %s from ending %s"):format(signal, command), function()
        local process = start(ZKLUA, command, configure(tls(pipe) .. "\njava.security.auth.login.config=" .. pipe))
        awaits(process)
        process:kill(signal)
        assert.equal(number, process:finish().signal)
      end)
    end
  end

  it("does not keep SIGTERM from ending a server that is process 1", function()
    capabilities.need(pending, "pid_namespace")
    local process = start("unshare", "--pid", "--kill-child", ZKLUA, "server", pipe)
    awaits(process)
    uv.kill(tonumber(files.read(("/proc/%d/task/%d/children"):format(process.pid, process.pid))), "sigterm")
    assert.equal(143, process:finish().code)
  end)

  it("is named by zkServer.sh start", function()
    local script = start(dir .. "/zkServer.sh", "start", configure(tls(pipe)))
    awaits(script)
    write_once(key_and_certificate())
    assert.equal("Starting zookeeper ... STARTED\n", script:finish().stdout)
  end)

  it("leaves no server behind when zkServer.sh start is interrupted", function()
    local script = start(dir .. "/zkServer.sh", "start", configure(tls(pipe)))
    awaits(script)
    local pid = tonumber(files.read(dir .. "/data/zookeeper_server.pid"))
    script:kill("sigint")
    assert.equal(0, program.run({ "sh", "-c", 'while grep -qs "^State:.[^Z]" /proc/$0/status; do sleep 0.1; done',
      tostring(pid) }).code)
  end)

  it("is named while an audit log has no reader", function()
    local server = start(ZKLUA, "server", "--memory", "--port", "0", "--audit", pipe)
    awaits(server)
    start("cat", pipe):says("serverStart")
  end)

  it("serves as a key store after its writer has gone", function()
    write_once(key_and_certificate())
    local server = start(ZKLUA, "server", configure(tls(pipe)))
    server:says(SERVING, "stderr")
    uv.sleep(1100) -- the files are checked for changes once a second
    assert.is_true(connects("tls:localhost:" .. port[2], { tls = { ca = made:file("ca.pem") } }))
  end)

  it("does not stop a server whose key store it replaces", function()
    local store = files.write(dir .. "/store", key_and_certificate())
    assert(uv.fs_chmod(store, 384))
    local server = start(ZKLUA, "server", configure(tls(store)))
    server:says(SERVING, "stderr")
    assert(uv.fs_rename(pipe, store))
    uv.sleep(1100)
    assert.is_true(connects("tls:localhost:" .. port[2], { tls = { ca = made:file("ca.pem") } }))
    server:says("store: timed out waiting for its content", "stderr")
  end)

  it("serves as a JAAS file for each login, until a writer replaces its content", function()
    local function logs_in(password)
      return connects("127.0.0.1:" .. port[1], { sasl = { user = "app", password = password } })
    end
    write_once(JAAS:format("first"))
    start(ZKLUA, "server", configure("java.security.auth.login.config=" .. pipe)):says(SERVING, "stderr")
    assert.is_true(logs_in("first"))
    assert.is_true(logs_in("first"))
    local writer = write_once(JAAS:format("second"))
    for _ = 1, 1000 do -- until the writer has opened the pipe
      if logs_in("second") then
        break
      end
    end
    assert.equal(0, writer:finish().code)
    assert.same({ false, true }, { logs_in("first"), logs_in("second") })
  end)

  it("is reviewed by preflight as a trust store", function()
    made:openssl("req -x509 -newkey rsa:1024 -nodes -keyout weak.key -out weak.pem -subj /CN=weak")
    assert(uv.fs_chmod(files.write(dir .. "/keys.pem", key_and_certificate()), 384))
    write_once(made:read("ca.pem") .. made:read("weak.pem"))
    local cfg = configure(tls(dir .. "/keys.pem") .. "\nssl.clientAuth=need\nssl.trustStore.location=" .. pipe)
    local report = start(ZKLUA, "preflight", cfg):finish().stdout
    assert.matches("\ndiffers [^\n]*CN ?= ?weak", report)
    assert.not_matches("not a regular file", report)
  end)

  it("is named by a client whose wait for it is interrupted", function()
    local client = start(ZKLUA, "-s", "127.0.0.1:" .. port[1], "--auth", "@" .. pipe, "whoami")
    awaits(client)
    client:kill("sigterm")
    assert.matches(pipe .. ": a signal ended the wait for its content", client:finish().stderr, 1, true)
  end)

  it("is refused as a keytab", function()
    local jaas = files.write(dir .. "/jaas",
      ('Server { com.sun.security.auth.module.Krb5LoginModule required keyTab="%s"; };'):format(pipe))
    assert(uv.fs_chmod(jaas, 384))
    local result = start(ZKLUA, "server", configure("java.security.auth.login.config=" .. jaas)):finish()
    assert.matches("the keytab " .. pipe .. " is a pipe", result.stderr, 1, true)
  end)

  it("is named by a client that awaits it for --auth", function()
    start(ZKLUA, "server", configure()):says(SERVING, "stderr")
    local client = start(ZKLUA, "-s", "127.0.0.1:" .. port[1], "--auth", "@" .. pipe, "whoami")
    awaits(client)
    write_once("digest:app:word\n")
    assert.matches("app", client:finish().stdout)
  end)
end)
