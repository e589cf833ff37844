-- What a reconfig does to a server's files and sockets. One voter is enough: the other members are absent observers.
local apache = require("support.apache")
local capabilities = require("support.capabilities")
local certificates = require("support.certificates")
local file = require("support.file")
local java = require("support.java")
local power_loss = require("support.power_loss")
local program = require("support.program")
local uv = require("luv")

local unpack = table.unpack or unpack

describe("a reconfig #once", function()
  local dir, conf, config, settings, ports, running

  local function own(client, quorum, election)
    return ("server.1=127.0.0.1:%d:%d:participant;127.0.0.1:%d"):format(ports[quorum or 2], ports[election or 3],
      ports[client or 1])
  end

  local function observer(id, host)
    return ("server.%d=%s:%d:%d:observer;127.0.0.1:%d"):format(id, host or "127.0.0.1", ports[3 * id + 2],
      ports[3 * id + 3], ports[3 * id + 1])
  end

  local function settings_for(data)
    os.execute("mkdir -p '" .. data .. "'")
    return ("# a comment \\\ndataDir=%s\ntickTime=500\ninitLimit=40\nsyncLimit=20\npreAllocSize=64\n"
      .. "reconfigEnabled=true\nskipACL=yes\nadmin.enableServer=false\n4lw.commands.whitelist=srvr,\\\n  conf\n")
      :format(data)
  end

  before_each(function()
    dir = uv.fs_realpath(assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-reconfig-XXXXXX")))
    conf, ports, running = dir .. "/conf", apache.unused_ports(13), {}
    assert(uv.fs_mkdir(conf, tonumber("755", 8)))
    settings = settings_for(dir .. "/data") .. "standaloneEnabled=false\n"
    file.write(dir .. "/data/myid", "1\n")
    config = file.write(conf .. "/zoo.cfg", settings .. own() .. "\n")
  end)

  local function stop()
    for _, process in ipairs(running) do
      process:kill("sigkill")
      process:finish()
    end
    running = {}
  end

  after_each(function()
    stop()
    os.execute(("chmod -R u+w '%s'; rm -rf '%s'"):format(dir, dir))
  end)

  local function launch(argv, options)
    running[#running + 1] = program.start(argv, options)
    return running[#running]
  end

  local function start(name, options)
    local server = launch({ program.zklua(), "server", name or config }, options)
    server:says("serving at", "stderr")
    return server
  end

  local function run(port, ...)
    local result = program.run({ program.zklua(), "-s", "127.0.0.1:" .. ports[port], ... })
    assert.equal(0, result.code, result.stderr)
    return result.stdout
  end

  -- Returns the new version.
  local function reconfig(port, ...)
    return (run(port, "reconfig", "--force", ...):match("version=(%x+)"))
  end

  local function await(condition)
    assert(apache.wait_for(60, function()
      uv.run("nowait") -- answers the calls that power_loss records
      return condition()
    end))
  end

  local function await_version(version)
    await(function()
      return file.read(config):find(".dynamic." .. version .. "\n", 1, true)
        and not uv.fs_stat(config .. ".dynamic.next")
    end)
  end

  local function accepts(port)
    local socket, result = uv.new_tcp(), nil
    socket:connect("127.0.0.1", ports[port], function(problem) result = problem or "connected" end)
    program.turn_until(function() return result end)
    socket:close()
    return result == "connected"
  end

  local function assert_rewrites(owner)
    local before = ("clientPort=%d\n%s%s\npeerType=participant\nmaxCnxns=99"):format(ports[1], settings, own())
    local target = file.write(dir .. "/real.cfg", before)
    assert(uv.fs_chown(target, owner, uv.getgid()) and uv.fs_chmod(target, tonumber("640", 8)))
    assert(os.remove(config) and uv.fs_symlink(target, config))
    start("conf/zoo.cfg", { cwd = dir })
    run(1, "create", "/a")
    assert.equal(before, file.read(config))
    local version = reconfig(1, "--add", observer(2))
    await_version(version)
    local dynamic = assert(file.read(target):match("dynamicConfigFile=([^\n]+)"))
    assert.equal(config .. ".dynamic." .. version, dynamic)
    assert.equal(settings .. "dynamicConfigFile=" .. dynamic .. "\nmaxCnxns=99", file.read(target))
    assert.equal(own() .. "\n" .. observer(2) .. "\n", file.read(dynamic))
    assert.equal(before, file.read(config .. ".bak"))
    assert.equal(target, uv.fs_readlink(config))
    for _, name in ipairs({ target, dynamic, config .. ".bak" }) do
      assert.same({ owner, "100640" }, { uv.fs_stat(name).uid, ("%o"):format(uv.fs_stat(name).mode) })
    end
  end

  it("rewrites zoo.cfg, and keeps its other lines, its mode and a link to it", function()
    assert_rewrites(uv.getuid())
  end)

  it("keeps the owner of another user's zoo.cfg", function()
    capabilities.need(pending, "chown")
    assert_rewrites(12345)
  end)

  it("keeps the extended attributes of zoo.cfg", function()
    capabilities.need(pending, "xattr")
    local function python(call)
      return program.run({ "python3", "-c", "import os, sys; print(os." .. call .. ")", config }).stdout
    end
    python('setxattr(sys.argv[1], "user.label", b"kept")')
    start()
    await_version(reconfig(1, "--add", observer(2)))
    assert.equal("b'kept'\n", python('getxattr(sys.argv[1], "user.label")'))
  end)

  it("keeps the newest 10 versioned files", function()
    file.write(config .. ".dynamic.old", "")
    start()
    local expected = { "zoo.cfg", "zoo.cfg.bak", "zoo.cfg.dynamic.old" }
    for i = 1, 12 do
      local version = reconfig(1, unpack(i % 2 == 1 and { "--add", observer(2) } or { "--remove", "2" }))
      await_version(version)
      expected[#expected + 1] = i > 2 and "zoo.cfg.dynamic." .. version or nil
    end
    table.sort(expected)
    run(1, "create", "/after-the-files")
    local found = {}
    for name in uv.fs_scandir_next, assert(uv.fs_scandir(conf)) do
      found[#found + 1] = name
    end
    table.sort(found)
    assert.same(expected, found)
  end)

  it("leaves files that zklua and Apache can start from, after a power loss at any step #slow", function()
    local disk = power_loss(dir, conf)
    finally(function() disk.calls:close() end)
    start(config, { env = disk.env })
    for id = 2, 3 do
      local version = reconfig(1, "--add", observer(id))
      local _, durable = disk:states()
      assert.matches(version, (durable["zoo.cfg.dynamic.next"] or "") .. durable["zoo.cfg"], 1, true)
      await_version(version)
    end
    run(1, "create", "/after-the-files")
    stop()
    local states, names, sizes = disk:states(), {}, {}
    assert.is_true(#states >= 10)
    for i, state in ipairs(states) do
      local place = dir .. "/state" .. i
      assert(uv.fs_mkdir(place, tonumber("755", 8)))
      file.write(place .. "/myid", "1\n")
      for name, text in pairs(state) do
        file.write(place .. "/" .. name, (text:gsub("=[^\n]*/conf/", "=" .. place .. "/")
          :gsub("dataDir=[^\n]*", "dataDir=" .. place)))
      end
      names[i] = place .. "/zoo.cfg"
    end
    local read = program.run({ "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", java.class_path(),
      "tests/cli/main/ReadConfig.java", unpack(names) }, { env = { LD_PRELOAD = false } })
    assert.equal(0, read.code, read.stderr)
    for size in read.stdout:gmatch(ports[1] .. " (%d)\n") do
      sizes[#sizes + 1] = size
    end
    assert.equal(#states, #sizes)
    assert.matches("^1+2+3+$", table.concat(sizes))
    for i, name in ipairs(names) do -- with an empty data directory, so that only these files have the list
      start(name)
      assert.equal(tonumber(sizes[i]), select(2, run(1, "config"):gsub("server%.", "")))
      stop()
    end
  end)

  it("is continued by Apache ZooKeeper, and then by zklua again #slow", function()
    start()
    local version = reconfig(1, "--add", observer(2) .. "," .. own(4))
    await_version(version)
    stop()
    launch({ "java", "-Xmx96m", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-XX:TieredStopAtLevel=1", "-cp",
      java.class_path(), "org.apache.zookeeper.server.quorum.QuorumPeerMain", config },
      { env = { LD_PRELOAD = false } })
    await(function() return (apache.four_letter({ port = ports[4] }, "srvr") or ""):find("Mode: leader") end)
    assert.equal(own(4) .. "\n" .. observer(2) .. "\nversion=" .. version .. "\n", run(4, "config"))
    version = reconfig(4, "--add", observer(3), "--remove", "2")
    await_version(version)
    stop()
    start()
    assert.equal(own(4) .. "\n" .. observer(3) .. "\nversion=" .. version .. "\n", run(4, "config"))
  end)

  it("survives a restart with a read-only configuration directory, and the log says where the list is", function()
    capabilities.need(pending, "ordinary_user")
    local before = file.read(config)
    local argv = capabilities.as_ordinary_user(program.zklua(), "server", config)
    assert(os.execute(("chown -R %s '%s'"):format(capabilities.ORDINARY.owner, dir)))
    assert(uv.fs_chmod(conf, tonumber("555", 8)))
    local server, version = launch(argv), nil
    for round = 1, 2 do
      server:says("serving at", "stderr")
      version = version or reconfig(1, "--add", observer(2) .. "," .. own(4))
      server:says("cannot write [^\n]*: Permission denied%. Nothing is lost: the member list %(version " .. version
        .. "%) is stored in [^\n]*/data/version%-2/zklua%.members", "stderr")
      server:says("now listening for clients", "stderr")
      assert.equal(own(4) .. "\n" .. observer(2) .. "\nversion=" .. version .. "\n", run(4, "config"))
      assert.equal(round == 2, server.stderr:find("the configured server.N lines are ignored", 1, true) ~= nil)
      stop()
      server = round == 1 and launch(argv)
    end
    assert.equal(before, file.read(config))
    assert(uv.fs_chmod(conf, tonumber("755", 8)))
    start() -- the files catch up
    await_version(version)
  end)

  it("moves the client, quorum and election ports, and shows them in conf and in the AdminServer", function()
    file.write(config, settings:gsub("enableServer=false", "serverAddress=127.0.0.1\nadmin.serverPort=" .. ports[13])
      .. own() .. "\n")
    local server = start()
    local client = launch({ program.zklua(), "-s", "127.0.0.1:" .. ports[1], "-e", [[local c = assert(zk.connect())
      assert(c:sync("/")) print("connected") io.stdout:flush()
      while not c:exists("/moved") do zk.sleep(0.01) end]] })
    client:says("connected")
    reconfig(1, "--add", own(4))
    server:says("now listening for clients at 127.0.0.1:" .. ports[4], "stderr")
    run(4, "create", "/moved")
    assert.equal(0, client:finish().code) -- over its old connection
    table.remove(running)
    local version = reconfig(4, "--add", own(4, 3, 5)) -- the quorum port takes the old election port
    server:says("now listening for followers at 127.0.0.1:" .. ports[3], "stderr")
    assert.same({ false, false, true, true, true }, { accepts(1), accepts(2), accepts(3), accepts(4), accepts(5) })
    local text
    await(function()
      text = apache.four_letter({ port = ports[4] }, "conf") or ""
      return text:find("version=" .. version)
    end)
    assert.matches("^clientPort=" .. ports[4] .. "\n.*electionPort=" .. ports[5] .. "\nquorumPort=" .. ports[3], text)
    assert.matches(own(4, 3, 5), text, 1, true)
    assert.matches('"127.0.0.1:' .. ports[5] .. '"', program.run({ "curl", "-s", "--noproxy", "*",
      ("http://127.0.0.1:%d/commands/voting_view"):format(ports[13]) }).stdout, 1, true)
  end)

  it("keeps the old client port until the new one is free", function()
    local server, occupant = start(), uv.new_tcp()
    assert(occupant:bind("127.0.0.1", ports[4]) and occupant:listen(1, function() end))
    reconfig(1, "--add", own(4))
    server:says("cannot listen for clients at the address in the new member list[^\n]*old address stays", "stderr")
    run(1, "create", "/still-here")
    occupant:close()
    server:says("now listening for clients", "stderr")
    run(4, "stat", "/still-here")
  end)

  it("does not lift clientPortAddress", function()
    file.write(config, ("%sclientPortAddress=127.0.0.1\nclientPort=%d\n%s\n"):format(settings, ports[1],
      own():match("[^;]*")))
    local server = start()
    await_version(reconfig(1, "--add", (own(4):gsub(";127.0.0.1:", ";"))))
    server:says("now listening for clients at 127.0.0.1:" .. ports[4], "stderr")
    stop()
    assert.matches("serving at 127.0.0.1:" .. ports[4] .. " ", start().stderr, 1, true)
  end)

  for line, address in pairs({ [";"] = "%[::%]", [";0.0.0.0:"] = "0%.0%.0%.0" }) do
    it(("keeps the address family of the line %sPORT across a restart"):format(line), function()
      capabilities.need(pending, "ipv6")
      file.write(config, settings .. own():match("[^;]*") .. line .. ports[1] .. "\n")
      assert.matches("serving at " .. address .. ":" .. ports[1], start().stderr)
      await_version(reconfig(1, "--add", observer(2)))
      stop()
      assert.matches("serving at " .. address .. ":" .. ports[1], start().stderr)
    end)
  end

  it("opens, moves and closes the TLS port of a line, and closes the plaintext port", function()
    local made = certificates.new()
    finally(function() made:remove() end)
    made:issue("one", { hosts = "IP:127.0.0.1" })
    made:write("one.both", made:read("one.pem") .. made:read("one.key"))
    assert(uv.fs_chmod(made:file("one.both"), tonumber("600", 8)))
    local function line(plain, tls)
      return own():match("[^;]*") .. (plain and ";127.0.0.1:" .. ports[plain] or ";")
        .. (tls and ";127.0.0.1:" .. ports[tls] or "")
    end
    local function over_tls(port, ...)
      local result = program.run({ program.zklua(), "-s", "tls:127.0.0.1:" .. ports[port], ... },
        { env = { ZKLUA_TLS_CA = made:file("ca.pem") } })
      assert.equal(0, result.code, result.stderr)
      return result.stdout
    end
    file.write(config, ("%sssl.clientAuth=none\nssl.keyStore.location=%s\nsecureClientPort=%d\n%s\n"):format(settings,
      made:file("one.both"), ports[4], line(1, 4)))
    local server = start()
    assert.matches(line(1, 4) .. "\n", over_tls(4, "config"), 1, true)
    await_version(reconfig(1, "--add", line(nil, 5)))
    server:says("now listening for TLS clients at 127.0.0.1:" .. ports[5], "stderr")
    assert.same({ false, false, true }, { accepts(1), accepts(4), accepts(5) })
    assert.is_nil(file.read(config):find("lientPort"))
    stop()
    server = start()
    assert.matches("serving at tls:127.0.0.1:" .. ports[5] .. " ", server.stderr, 1, true)
    assert.matches(line(nil, 5) .. "\n", over_tls(5, "config"), 1, true)
    over_tls(5, "reconfig", "--force", "--add", line(1))
    server:says("no longer listening for TLS clients", "stderr")
    assert.same({ true, false }, { accepts(1), accepts(5) })
    local occupant = uv.new_tcp()
    assert(occupant:bind("127.0.0.1", ports[4]) and occupant:listen(1, function() end))
    reconfig(1, "--add", line(1, 4))
    server:says("cannot listen for TLS clients[^\n]*retrying in 500 ms", "stderr")
    run(1, "create", "/plaintext-stays")
    occupant:close()
    server:says("now listening for TLS clients at 127.0.0.1:" .. ports[4], "stderr")
    over_tls(4, "create", "/secure")
    run(1, "stat", "/secure")
  end)

  it("logs that a TLS port needs a key store, and keeps serving", function()
    local server = start()
    await_version(reconfig(1, "--add", own() .. ";127.0.0.1:" .. ports[4]))
    server:says("cannot listen for TLS clients at 127.0.0.1:" .. ports[4] .. "[^\n]*ssl.keyStore.location", "stderr")
    await_version(reconfig(1, "--add", own():match("[^;]*") .. ";;127.0.0.1:" .. ports[5]))
    server:says("cannot listen for TLS clients at 127.0.0.1:" .. ports[5], "stderr")
    await_version(reconfig(1, "--add", own() .. ";127.0.0.1:" .. ports[4]))
    stop()
    assert.matches("TLS port of this entry stays closed", start().stderr, 1, true)
    assert.same({ true, false }, { accepts(1), accepts(4) })
  end)

  it("changes the hosts whose certificates quorum TLS accepts", function()
    local made = certificates.new()
    finally(function() made:remove() end)
    local function tls(name, host)
      made:issue(name, { hosts = "IP:" .. host })
      made:write(name .. ".both", made:read(name .. ".pem") .. made:read(name .. ".key"))
      assert(uv.fs_chmod(made:file(name .. ".both"), tonumber("600", 8)))
      return ("sslQuorum=true\nssl.quorum.keyStore.location=%s\nssl.quorum.trustStore.location=%s\n%s\n"):format(
        made:file(name .. ".both"), made:file("ca.pem"), own())
    end
    file.write(config, settings .. tls("one", "127.0.0.1"))
    local second = file.write(dir .. "/second.cfg", settings_for(dir .. "/second") .. tls("two", "127.0.0.2")
      .. observer(2, "127.0.0.2") .. "\n")
    file.write(dir .. "/second/myid", "2\n")
    local REJECTED = "certificate is valid for 127.0.0.2, not for"
    local server = start()
    local joiner = launch({ program.zklua(), "server", second })
    server:says(REJECTED, "stderr")
    reconfig(1, "--add", observer(2, "127.0.0.2"))
    joiner:says("serving at", "stderr")
    reconfig(1, "--remove", "2")
    run(1, "create", "/removed")
    table.remove(running):kill("sigkill")
    joiner:finish()
    local handshake = program.run({ "openssl", "s_client", "-tls1_2", "-connect", "127.0.0.1:" .. ports[3], "-cert",
      made:file("two.both") }, { stdin = "", env = { LD_PRELOAD = false } })
    assert.matches("alert", handshake.stderr)
  end)
end)
