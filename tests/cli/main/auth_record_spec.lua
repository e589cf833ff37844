local certificates = require("support.certificates")
local files = require("support.file")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")

-- A data directory remembers the authentication that it was served with.
describe("the record of authentication #once", function()
  local ENFORCE = "-Dzookeeper.enforce.auth.enabled=true -Dzookeeper.enforce.auth.schemes=digest"
  local ENFORCE_LINES = "enforce.auth.enabled=true\nenforce.auth.schemes=digest\n"
  local SASL = "-Djava.security.auth.login.config=jaas -Dzookeeper.sessionRequireClientSASLAuth=true"
  -- Stored data: every later release must read this.
  local VERSION_1 = "zklua.auth 1\nenforce.auth.enabled digest flags\ncrc32 d33c8dd2\n"
  local root, port, running

  local function write(name, text)
    files.write(root .. "/" .. name, text)
    assert(uv.fs_chmod(root .. "/" .. name, 384))
  end

  local function configure(more, name, data)
    write(name or "conf/zoo.cfg", ("dataDir=%s/%s\nclientPort=%d\nclientPortAddress=127.0.0.1\npreAllocSize=64\n%s")
      :format(root, data or "data", port, more or ""))
  end

  local function record(data)
    local name = ("%s/%s/zklua.auth"):format(root, data or "data")
    return uv.fs_stat(name) and files.read(name)
  end

  -- `line` is split at spaces. Its first word is a command of zklua, or bin/zkServer.sh.
  local function launch(line, env)
    local argv = { not line:find("^bin/") and program.zklua() or nil }
    for word in line:gmatch("%S+") do
      argv[#argv + 1] = word
    end
    return program.start(argv, { cwd = root, env = env })
  end

  local function run(line, env)
    return launch(line, env):finish()
  end

  local function stop()
    running:kill("sigkill")
    running:finish()
    running = nil
  end

  -- Returns whether the server starts, and its log. The server keeps running.
  local function try(line, env)
    if running then
      stop()
    end
    running = launch(line, env)
    local function is_up()
      return running.stderr:find(" info  s[a-z]+ing a[ts] ") ~= nil
    end
    assert(program.turn_until(function() return is_up() or running.open == 0 end))
    if is_up() then
      return true, running.stderr
    end
    local result = running:finish()
    running = nil
    return false, result.stderr, result.code
  end

  local function starts(line, env)
    return select(2, assert(try(line, env)))
  end

  local function refused(line, env)
    local started, log, status = try(line, env)
    assert.same({ false, 2 }, { started, status }, log)
    return log
  end

  local function anonymous_write()
    return run(("-s 127.0.0.1:%d create /a x"):format(port)).code == 0
  end

  before_each(function()
    root, port = assert(uv.fs_realpath(assert(uv.fs_mkdtemp("/tmp/zklua-auth.XXXXXX")))), ports.reserve(1)[1]
    assert(uv.fs_mkdir(root .. "/bin", 448) and uv.fs_mkdir(root .. "/conf", 448))
    assert(uv.fs_symlink(program.zklua(), root .. "/bin/zkServer.sh"))
    configure()
    write("jaas", 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app="pw"; };')
    write("users", "digest:app:pw\n")
  end)

  after_each(function()
    if running then
      stop()
    end
    run("bin/zkServer.sh stop")
    os.execute("rm -rf '" .. root .. "'")
  end)

  for _, case in ipairs({
    { key = "sessionRequireClientSASLAuth", flags = SASL, off = "sessionRequireClientSASLAuth", tag = " #extra" },
    { key = "enforce.auth.enabled", flags = ENFORCE, off = "enforce.auth.enabled" },
    { key = "digestUsersFile", flags = "-Dzookeeper.digestUsersFile=users", off = "enforce.auth.enabled" },
  }) do
    it(("refuses every start that has lost the flag %s, until it is turned off%s"):format(case.key, case.tag or ""),
      function()
        starts("server " .. case.flags .. " conf/zoo.cfg")
        assert.is_false(anonymous_write())
        local before = record()
        for _, line in ipairs({ "bin/zkServer.sh start-foreground", "bin/zkServer.sh start", "server conf/zoo.cfg",
          "server --data data --port " .. port, ("server -Dzookeeper.%s= conf/zoo.cfg"):format(case.off) }) do
          assert.matches("data was served with " .. case.key, refused(line), 1, true)
        end
        assert.matches(("start once with %s=false"):format(case.off), refused("server conf/zoo.cfg"), 1, true)
        assert.matches("refused .* was served with " .. case.key, run("preflight conf").stdout)
        assert.equal(before, record())
        starts("bin/zkServer.sh start-foreground", { JVMFLAGS = case.flags })

        configure(case.off .. "=false\n")
        assert.not_matches("was served with", run("preflight conf").stdout)
        assert.equal(before, record())
        assert.matches("warn.* no longer requires .*: dropped by the setting " .. case.off,
          starts("server conf/zoo.cfg"))
        assert.is_true(anonymous_write())
        configure()
        assert.not_matches("no longer", starts("server conf/zoo.cfg"))
        assert.is_nil(record())
      end)
  end

  it("does not take another key's setting for the demand, or for its end #extra", function()
    for i, lines in ipairs({ "enforce.auth.enabled=false\n", "enforce.auth.enabled=true\nenforce.auth.schemes=ip\n",
      "digestUsersFile=users\n" }) do
      configure(lines, nil, "data" .. i)
      starts("server " .. SASL .. " conf/zoo.cfg")
      refused("server conf/zoo.cfg")
    end
    configure("java.security.auth.login.config=jaas\nenforce.auth.enabled=true\nenforce.auth.schemes=sasl\n", nil,
      "data1")
    assert.not_matches("no longer", starts("server conf/zoo.cfg"))
  end)

  it("logs a longer list of schemes #heavy", function()
    starts("server " .. ENFORCE .. " conf/zoo.cfg")
    assert.matches("now accepts digest,ip; an earlier start accepted only digest",
      starts("server " .. ENFORCE .. ",ip conf/zoo.cfg"), 1, true)
  end)

  it("checks before `restart` stops the server, and logs a drop in the server's log #heavy", function()
    assert.equal(0, run("bin/zkServer.sh start", { JVMFLAGS = ENFORCE }).code)
    refused("bin/zkServer.sh restart")
    assert.equal(0, run("bin/zkServer.sh status").code)
    local env = { JVMFLAGS = "-Dzookeeper.enforce.auth.enabled=false", ZOO_LOG_DIR = "logs", USER = "u",
      HOSTNAME = "h" }
    assert.equal(0, run("bin/zkServer.sh restart", env).code)
    assert.is_nil(record())
    run("bin/zkServer.sh stop")
    assert.matches("no longer requires", files.read(root .. "/logs/zookeeper-u-server-h.out"))
  end)

  it("refuses options without the demand, also a password file or --open, until the record is removed", function()
    local bare = "server --data data --port " .. port
    starts("server " .. ENFORCE .. " conf/zoo.cfg")
    refused(bare .. " --password-file users")
    refused(bare)
    assert.matches("on purpose, remove data/zklua.auth\n", refused(bare .. " --open"), 1, true)
    assert(os.remove(root .. "/data/zklua.auth"))
    starts(bare)
    assert.is_true(anonymous_write())
  end)

  it("refuses a zoo.cfg that has lost a line or a value, and an omitted option", function()
    configure(ENFORCE_LINES)
    starts("server conf/zoo.cfg")
    for _, rest in ipairs({ "", "enforce.auth.schemes=digest\n", "enforce.auth.enabled=" }) do
      configure(rest)
      assert.matches("start once with enforce.auth.enabled=false", refused("server conf/zoo.cfg"), 1, true)
    end
    assert.matches("refused .* was served with enforce.auth.enabled", run("preflight conf").stdout)
    assert.equal(VERSION_1, record())
    starts("server --data other --password-file users --port " .. port)
    assert.matches("--password-file", refused("server --data other --port " .. port), 1, true)
  end)

  it("enforces a record whatever source it names", function()
    assert(uv.fs_mkdir(root .. "/data", 448))
    for source, crc in pairs({ options = "39190290", pipe = "e8d12001", ["/etc/a b/zoo.cfg"] = "752558c4" }) do
      write("data/zklua.auth", ("zklua.auth 1\ndigestUsersFile - %s\ncrc32 %s\n"):format(source, crc))
      assert.matches("was served with", refused("server --data data --port " .. port))
    end
    starts("server -Dzookeeper.digestUsersFile=users conf/zoo.cfg")
  end)

  it("starts a moved directory with a moved zoo.cfg that has the demand #heavy", function()
    configure(ENFORCE_LINES)
    starts("server conf/zoo.cfg")
    stop()
    assert(uv.fs_rename(root .. "/data", root .. "/moved") and os.remove(root .. "/conf/zoo.cfg"))
    configure(ENFORCE_LINES, "new.cfg", "moved")
    assert.not_matches("no longer", starts("server new.cfg"))
    assert.equal(VERSION_1, record("moved"))
  end)

  it("lets options neither weaken a demand, nor lose theirs to a zoo.cfg", function()
    local bare = "server --data data --port " .. port
    starts(bare .. " --password-file users")
    refused("server conf/zoo.cfg")
    configure("digestUsersFile=users\n", "users.cfg")
    for _, line in ipairs({ "server users.cfg", "server -Dzookeeper.digestUsersFile=users conf/zoo.cfg" }) do
      starts(line)
      starts(bare .. " --password-file users")
      refused(bare)
      refused("server conf/zoo.cfg")
    end
  end)

  it("does not take an off setting that was there all along for a drop #heavy", function()
    configure("enforce.auth.enabled=false\n")
    starts("server -Dzookeeper.digestUsersFile=users conf/zoo.cfg")
    assert.matches("on purpose, remove " .. root .. "/data/zklua.auth\n", refused("server conf/zoo.cfg"), 1, true)
  end)

  it("refuses a demand inside another value, or in a variable that is not applied #heavy", function()
    for _, line in ipairs({ "snapCount=5,digestUsersFile=users", "audit.enable=true;digestUsersFile=users",
      "maxClientCnxns=60sessionRequireClientSASLAuth=true", "unknown=1 enforce.auth.enabled=true" }) do
      configure(line .. "\n")
      refused("server conf/zoo.cfg")
    end
    assert.matches("refused .*conf/zoo.cfg:5: .*enforce.auth.enabled", run("preflight conf").stdout)
    configure("unknown=1,sessionRequireClientSASLAuth=false,sslQuorum=true # digestUsersFile=users\n")
    assert.matches("has digestUsersFile", refused("server -Dx=1-Dzookeeper.digestUsersFile=users conf/zoo.cfg"))
    starts("server conf/zoo.cfg", { ZOO_CFG_EXTRA = "secureClientPort=2281 ssl.trustStore.location=ca" })
    configure("enforce.auth.enabled=false\n")
    assert.matches("ZOO_CFG_EXTRAS has digestUsersFile",
      refused("server conf/zoo.cfg", { ZOO_CFG_EXTRAS = "digestUsersFile=users" }))
    refused("server conf/zoo.cfg", { ZOO_CFG_EXTRA = "enforce.auth.enabled=true" })
    configure(ENFORCE_LINES)
    starts("server conf/zoo.cfg", { ZOO_CFG_EXTRA = "digestUsersFile=users" })
  end)

  it("refuses a path that has swallowed a password setting #heavy", function()
    configure("dataLogDir=logs ssl.keyStore.password=example\n")
    refused("server conf/zoo.cfg")
    assert.is_nil((uv.fs_stat(root .. "/logs ssl.keyStore.password=example")))
  end)

  it("is not changed by a start that finds the directory in use", function()
    write("second.cfg", ("dataDir=%s/data\nclientPort=0\nclientPortAddress=127.0.0.1\n"):format(root))
    starts("server conf/zoo.cfg")
    assert.equal(1, run("server " .. ENFORCE .. " second.cfg").code)
    assert.is_nil(record())
    starts("server " .. ENFORCE .. " conf/zoo.cfg")
    assert.equal(1, run("server -Dzookeeper.enforce.auth.enabled=false second.cfg").code)
    assert.equal(VERSION_1, record())
  end)

  it("gains a demand from a start that fails after it has taken the directory, and loses none #heavy", function()
    configure("audit.enable=true\naudit.file=conf\n")
    assert.equal(1, run("server " .. ENFORCE .. " conf/zoo.cfg").code)
    assert.equal(VERSION_1, record())
    assert.equal(1, run("server -Dzookeeper.enforce.auth.enabled=false conf/zoo.cfg").code)
    assert.equal(VERSION_1, record())
  end)

  it("is written despite the temporary file of a crash, and a failure to write it is logged", function()
    local temporary = "data/zklua.auth.zklua.tmp"
    assert(uv.fs_mkdir(root .. "/data", 448) and uv.fs_mkdir(root .. "/" .. temporary, 448))
    assert.matches("warn.* cannot update %S*/data/zklua.auth", starts("server " .. ENFORCE .. " conf/zoo.cfg"))
    assert(uv.fs_rmdir(root .. "/" .. temporary))
    write(temporary, "zklua.au")
    starts("server " .. ENFORCE .. " conf/zoo.cfg")
    assert.equal(VERSION_1, record())
  end)

  it("stops every start if it is corrupt or from a later release #heavy", function()
    starts("server " .. ENFORCE .. " conf/zoo.cfg")
    local cases = {
      ["zklua.auth 2\nenforce.auth.enabled digest flags\ncrc32 b7dcf62c\n"] = "a later release wrote it",
      ["zklua.auth 1\nlater.key - flags\ncrc32 4072d7a6\n"] = "it has a setting of a later release",
    }
    for _, text in ipairs({ "", ("\0"):rep(#VERSION_1), VERSION_1:sub(1, 13), VERSION_1:sub(1, -2), VERSION_1 .. "\n",
      (VERSION_1:gsub("flags", "flagz")), (VERSION_1:gsub("enforce[^\n]*\n", "")) }) do
      cases[text] = "it is corrupt"
    end
    for text, why in pairs(cases) do
      write("data/zklua.auth", text)
      assert.matches("data/zklua.auth: " .. why, refused("server conf/zoo.cfg"), 1, true)
    end
    write("data/zklua.auth", "")
    assert.matches("refused .*zklua.auth: it is corrupt", run("preflight conf").stdout)
    assert.equal(1, run("server --check data").code)
    assert(os.remove(root .. "/data/zklua.auth") and uv.fs_symlink("missing", root .. "/data/zklua.auth"))
    refused("server conf/zoo.cfg")
    assert(os.remove(root .. "/data/zklua.auth"))
    starts("server " .. ENFORCE .. " conf/zoo.cfg")
  end)

  it("is copied by --salvage and --to-ensemble", function()
    starts("server " .. ENFORCE .. " conf/zoo.cfg")
    stop()
    assert.equal(0, run("server --salvage data saved").code)
    assert.equal(0, run("server --to-ensemble 127.0.0.1,127.0.0.2,127.0.0.3 conf/zoo.cfg out").code)
    assert.same({ VERSION_1, VERSION_1, VERSION_1 },
      { record("saved"), record("out/server.1/data"), record("out/server.3/data") })
    refused("server out/server.1/zoo.cfg")
  end)

  it("refuses options that keep only one of two demands #extra", function()
    local made = certificates.new():issue("server")
    finally(function() made:remove() end)
    local tls = ("server --data data --listen tls:127.0.0.1:%d --cert %s --key %s")
      :format(port, made:file("server.pem"), made:file("server.key"))
    local ca, users = " --ca " .. made:file("ca.pem"), " --password-file users"
    starts(tls .. ca .. users)
    assert.matches("served with ssl.trustStore.location or --ca", refused(tls .. users), 1, true)
    assert.matches("served with digestUsersFile or --password-file", refused(tls .. ca), 1, true)
    assert.matches("served with TLS on every client port", refused("server --data data --port " .. port .. users))
    starts(tls .. ca .. users)
  end)

  it("covers client certificates #extra", function()
    local made = certificates.new()
    finally(function() made:remove() end)
    made:issue("server"):pkcs12("server", "secret")
    local other = ports.reserve(2)
    local stores = ("@.keyStore.location=%s\n@.keyStore.password=secret\n"):format(made:file("server.p12"))
    local tls = ("secureClientPort=%d\nsecureClientPortAddress=127.0.0.1\n"):format(other[1]) .. stores:gsub("@", "ssl")
    local https = ("admin.serverPort=%d\nadmin.serverAddress=127.0.0.1\nadmin.forceHttps=true\n"
      .. "ssl.quorum.trustStore.location=%s\n"):format(other[2], made:file("ca.pem")) .. stores:gsub("@", "ssl.quorum")
    for _, case in ipairs({
      { "ssl.trustStore.location", made:file("ca.pem"), tls, "ssl.clientAuth=none" },
      { "ssl.clientHostnameVerification", "true", tls, "ssl.clientHostnameVerification=false" },
      { "admin.needClientAuth", "true", https, "admin.needClientAuth=false" },
    }) do
      local key, value, lines, off = case[1], case[2], case[3], case[4]
      configure(lines)
      starts(("server -Dzookeeper.%s=%s conf/zoo.cfg"):format(key, value))
      configure()
      starts("server conf/zoo.cfg") -- without the port, nothing is exposed
      configure(lines)
      assert.matches("served with " .. key .. ".* start once with " .. off, refused("server conf/zoo.cfg"))
      assert.matches("no longer requires", starts(("server -Dzookeeper.%s conf/zoo.cfg"):format(off)))
      assert.is_nil(record())
    end
    stores = stores .. "@.trustStore.location=" .. made:file("ca.pem") .. "\n"
    write("tls.cfg", ("dataDir=%s/data\n%sssl.trustStore.location=%s\n"):format(root, tls, made:file("ca.pem")))
    starts("server tls.cfg")
    assert.matches("a certificate from every client", refused("server --data data --port " .. port))
    assert(os.remove(root .. "/data/zklua.auth"))
    write("data/myid", "1\n")
    write("tls.cfg", ("dataDir=%s/data\nserver.1=127.0.0.1:1:2;;127.0.0.1:%d\n"):format(root, other[1])
      .. stores:gsub("@", "ssl"))
    starts("server tls.cfg")
    configure()
    assert.matches("served with TLS on every client port, but", refused("server conf/zoo.cfg"))
  end)

  it("covers authentication between members #extra", function()
    local other = ports.reserve(4)
    local members = ("server.1=127.0.0.1:%d:%d\nserver.2=127.0.0.1:%d:%d\n")
      :format(other[1], other[2], other[3], other[4])
    local module = "org.apache.zookeeper.server.auth.DigestLoginModule required"
    write("jaas", ('QuorumServer { %s user_m="pw"; }; QuorumLearner { %s username="m" password="pw"; };')
      :format(module, module))
    assert(uv.fs_mkdir(root .. "/data", 448))
    write("data/myid", "1\n")
    configure(members .. "java.security.auth.login.config=jaas\nquorum.auth.enableSasl=true\n"
      .. "quorum.auth.learnerRequireSasl=true\nquorum.auth.serverRequireSasl=true\n")
    starts("server conf/zoo.cfg")
    configure(members)
    assert.matches("SASL authentication of members", refused("server conf/zoo.cfg"))
    configure(members .. "quorum.auth.serverRequireSasl=false\n")
    assert.matches("no longer requires SASL authentication of members", starts("server conf/zoo.cfg"))
  end)
end)
