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

  local function shell(commands)
    assert.equal(0, program.run({ "sh", "-ec", commands }, { cwd = root }).code)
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
          assert.matches("data was served with " .. case.key .. " from JVM flags", refused(line), 1, true)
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

  it("keeps the demand through a start with a password file, and drops it with --open", function()
    local bare = "server --data data --port " .. port
    starts("server " .. ENFORCE .. " conf/zoo.cfg")
    starts(bare .. " --password-file users")
    assert.matches("--open", refused(bare), 1, true)
    assert.matches("dropped by --open", starts(bare .. " --open"), 1, true)
    starts(bare)
  end)

  it("lets an edit of zoo.cfg or an omitted option end the demand, with a warning", function()
    configure(ENFORCE_LINES)
    starts("server conf/zoo.cfg")
    configure()
    assert.matches("warn.* no longer requires authentication of clients", starts("server ./conf/zoo.cfg"))
    starts("server --data data --password-file users --port " .. port)
    assert.matches("warn.* no longer requires", starts("server --data data --port " .. port))
    assert.is_nil(record())
  end)

  it("ends a demand from a zoo.cfg only in a start that reads the same file #heavy", function()
    configure(ENFORCE_LINES .. "dataDir=data\n")
    configure("", "other.cfg")
    starts("server conf/zoo.cfg")
    assert.matches("from " .. root .. "/conf/zoo.cfg", refused("server other.cfg"), 1, true)
    assert.equal(2, program.run({ program.zklua(), "server", "--data", root .. "/data" }, { cwd = "/" }).code)
    shell("mv conf v1 && mkdir v2 && cp other.cfg v2/zoo.cfg && ln -s v1 conf")
    refused("server other.cfg")
    starts("server conf/zoo.cfg")
    shell("ln -sfn v2 conf")
    refused("server conf/zoo.cfg")
    configure("", "v1/zoo.cfg")
    assert.matches("JAVA_OPTS sets -Dzookeeper.enforce.auth.enabled",
      refused("server v1/zoo.cfg", { JAVA_OPTS = ENFORCE }), 1, true)
    assert.matches("no longer requires", starts("server v1/zoo.cfg"))
  end)

  describe("from a linked zoo.cfg #heavy", function()
    local UPDATE = "ln -sfn ..v2 conf/..data; rm -r conf/..v1"

    -- conf is a Kubernetes volume, whose second version lacks the demand.
    before_each(function()
      shell("mv conf/zoo.cfg open.cfg; mkdir -p conf/..v1/sub conf/..v2/sub other; ln -s ..v1 conf/..data\n"
        .. "ln -s ..data/zoo.cfg ..data/sub conf; ln -s conf/zoo.cfg link.cfg; ln -s conf etc")
      for _, name in ipairs({ "zoo.cfg", "sub/zoo.cfg" }) do
        configure(ENFORCE_LINES, "conf/..v1/" .. name)
        configure("", "conf/..v2/" .. name)
      end
    end)

    for _, case in ipairs({
      { "server conf/zoo.cfg", UPDATE },
      { "bin/zkServer.sh start-foreground", UPDATE },
      { "server conf/sub/zoo.cfg", UPDATE },
      { "server link.cfg", UPDATE },
      { "server etc/zoo.cfg", UPDATE, "bin/zkServer.sh start-foreground" },
      { "server conf/..v1/zoo.cfg", UPDATE, "server link.cfg" },
      { "server link.cfg", "cp open.cfg link.cfg", "server conf/..v1/zoo.cfg" },
    }) do
      it("ends a demand after an edit: " .. table.concat(case, "; "), function()
        starts(case[1])
        shell(case[2])
        assert.matches("warn.* no longer requires authentication of clients", starts(case[3] or case[1]))
        assert.is_true(anonymous_write())
        assert.is_nil(record())
      end)
    end

    for _, first in ipairs({ "conf/zoo.cfg", "conf/..v1/zoo.cfg" }) do
      it("refuses other, missing and empty files after " .. first, function()
        starts("server " .. first)
        local before = record()
        refused("server conf/..v2/zoo.cfg")
        shell(UPDATE .. "; cp -a conf other; ln -sfn other/conf etc")
        assert.not_matches("was served with", run("preflight conf").stdout)
        for _, name in ipairs({ "open.cfg", "conf/sub/zoo.cfg", "etc/zoo.cfg" }) do
          assert.matches("was served with", refused("server " .. name))
        end
        assert.matches("was served with",
          program.run({ program.zklua(), "server", "conf/zoo.cfg" }, { cwd = root .. "/other" }).stderr)
        for _, damage in ipairs({ ": >conf/zoo.cfg", "rm conf/..data" }) do
          shell(damage)
          refused("server conf/zoo.cfg")
          refused("bin/zkServer.sh start-foreground")
          refused("server open.cfg")
        end
        assert.equal(before, record())
      end)
    end

    it("refuses another link in the same directory after the recorded file was renamed", function()
      configure(ENFORCE_LINES, "other/zoo.cfg")
      starts("server other/zoo.cfg")
      shell("cd other; mv zoo.cfg zoo.cfg.bak; cp ../open.cfg dev-1.cfg; ln -s dev-1.cfg dev.cfg")
      assert.matches("was served with", refused("server other/dev.cfg"))
    end)

    it("records the resolved path", function()
      starts("server link.cfg")
      assert.equal(uv.fs_realpath(root .. "/link.cfg"), record():match("digest ([^\n]*)"))
    end)

    it("ends a demand whose value was removed from a last line without a newline", function()
      starts("server conf/zoo.cfg")
      configure("enforce.auth.enabled=")
      assert.matches("no longer requires", starts("server conf/zoo.cfg"))
    end)

    -- The first target of app/zoo.cfg, which has the demand, and commands that then run in app. ../open.cfg lacks it.
    for _, case in ipairs({
      { "v1.cfg", "cp ../open.cfg v2.cfg; ln -sf v2.cfg zoo.cfg; rm v1.cfg", is_edit = true },
      { "v1/a.cfg", "cp ../open.cfg v10/a.cfg; ln -sf v10/a.cfg zoo.cfg; rm -r v1", is_edit = true },
      { "../shared.cfg", "cp ../open.cfg zoo.cfg; cd ..; mv app app2; ln -s app2 app", is_edit = true },
      { "v1.cfg", "cp ../open.cfg zoo_sample.cfg; ln -sf zoo_sample.cfg zoo.cfg" },
      { "v1.cfg", "cp ../open.cfg zoo_sample.cfg; ln -sf zoo_sample.cfg v1.cfg" },
      { "v1.cfg", "rm v1.cfg zoo.cfg; cp ../open.cfg zoo.cfg" },
      { "v1.cfg", "cp ../open.cfg v10/v1.cfg; ln -sf v10/v1.cfg zoo.cfg; rm v1.cfg" },
      { "v1.cfg", "mkdir ../app2; cp ../open.cfg ../app2/v1.cfg; ln -sf ../app2/v1.cfg zoo.cfg; rm v1.cfg" },
      { "v1/a.cfg", "cp ../open.cfg v10/b.cfg; ln -sf v10/b.cfg zoo.cfg; rm -r v1" },
      { "../app.cfg", "cp ../open.cfg ../app2.cfg; ln -sf ../app2.cfg zoo.cfg; rm ../app.cfg" },
      { "../etc/a.cfg", "cd ..; cp open.cfg other/a.cfg; ln -sfn other etc; rm -r conf" },
    }) do
      it(("%s after a link to %s and: %s"):format(case.is_edit and "starts" or "refuses", case[1], case[2]), function()
        shell("mkdir -p app/v1 app/v10; ln -s " .. case[1] .. " app/zoo.cfg")
        configure(ENFORCE_LINES, "app/" .. case[1])
        starts("server app/zoo.cfg")
        shell("cd app; " .. case[2])
        if not case.is_edit then
          assert.matches("start once with enforce.auth.enabled=false", refused("server app/zoo.cfg"), 1, true)
          configure("enforce.auth.enabled=false\n", "app/zoo.cfg")
        end
        assert.matches("no longer requires", starts("bin/zkServer.sh --config app start-foreground"))
      end)
    end

    it("refuses another key of the ConfigMap, and another ConfigMap", function()
      starts("server conf/zoo.cfg")
      shell(UPDATE .. "; cp open.cfg conf/..v2; ln -s ..data/open.cfg conf")
      assert.matches("was served with", refused("server conf/open.cfg"))
      shell("mv conf conf2; ln -s conf2 conf")
      assert.matches("was served with", refused("server conf/zoo.cfg"))
    end)

    it("refuses a directory that was replaced by a link to another", function()
      starts("server conf/zoo.cfg")
      shell("cp open.cfg other/zoo.cfg; rm -r conf; ln -s other conf")
      assert.matches("was served with", refused("server conf/zoo.cfg"))
    end)

    it("refuses another file on standard input", function()
      shell("ln -s /dev/stdin stdin.cfg")
      for _, name in ipairs({ "/dev/stdin", "/dev/fd/0", "stdin.cfg" }) do
        local function serve(input)
          return program.start({ "sh", "-c", 'exec "$0" server $1 <$2', program.zklua(), name, input }, { cwd = root })
        end
        running = serve("conf/zoo.cfg")
        running:says(" info  serving at ", "stderr")
        stop()
        assert.matches("was served with", serve("open.cfg"):finish().stderr)
      end
    end)
  end)

  it("starts a moved directory with a moved zoo.cfg that has the demand #heavy", function()
    configure(ENFORCE_LINES)
    starts("server conf/zoo.cfg")
    stop()
    assert(uv.fs_rename(root .. "/data", root .. "/moved") and os.remove(root .. "/conf/zoo.cfg"))
    configure(ENFORCE_LINES, "new.cfg", "moved")
    assert.not_matches("no longer", starts("server new.cfg"))
    assert.matches(root .. "/new.cfg", record("moved"), 1, true)
  end)

  it("keeps a demand from a piped zoo.cfg #heavy", function()
    configure(ENFORCE_LINES, "piped.cfg")
    running = program.start({ "bash", "-c", 'exec "$0" server <(cat piped.cfg)', program.zklua() }, { cwd = root })
    running:says(" info  serving at ", "stderr")
    assert.matches("from a piped zoo.cfg", refused("server conf/zoo.cfg"), 1, true)
    refused("server --data data --port " .. port)
  end)

  it("lets options neither weaken a demand, nor lose theirs to a zoo.cfg", function()
    local bare = "server --data data --port " .. port
    starts(bare .. " --password-file users")
    assert.matches("from command-line options", refused("server conf/zoo.cfg"), 1, true)
    configure("digestUsersFile=users\n", "users.cfg")
    for _, line in ipairs({ "server users.cfg", "server -Dzookeeper.digestUsersFile=users conf/zoo.cfg" }) do
      starts(line)
      starts(bare .. " --password-file users")
      refused(bare)
      refused("server conf/zoo.cfg")
    end
    starts("server users.cfg")
    assert(os.remove(root .. "/users.cfg"))
    refused("server conf/zoo.cfg")
  end)

  it("does not take an off setting that was there all along for a drop #heavy", function()
    configure("enforce.auth.enabled=false\n")
    starts("server -Dzookeeper.digestUsersFile=users conf/zoo.cfg")
    assert.matches("on purpose, remove " .. root .. "/data/zklua.auth", refused("server conf/zoo.cfg"), 1, true)
    assert(os.remove(root .. "/data/zklua.auth"))
    configure("enforce.auth.enabled=false\ndigestUsersFile=users\n")
    starts("server conf/zoo.cfg")
    configure("enforce.auth.enabled=false\n")
    assert.matches("no longer requires", starts("server conf/zoo.cfg"))
  end)

  it("advises --open only for a standalone server's directory that has its logs #heavy", function()
    local other = ports.reserve(2)
    for data, lines in pairs({
      split = "dataLogDir=logs\n",
      member = ("standaloneEnabled=false\nserver.1=127.0.0.1:%d:%d\n"):format(other[1], other[2]),
    }) do
      assert(uv.fs_mkdir(root .. "/" .. data, 448))
      write(data .. "/myid", "1\n")
      configure(lines, nil, data)
      starts("server " .. ENFORCE .. " conf/zoo.cfg")
      local log = refused(("server --data %s --port %d"):format(data, port))
      assert.not_matches("--open", log, 1, true)
      assert.matches("enforce.auth.enabled=false in its zoo.cfg", log, 1, true)
    end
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

  it("treats the container's ZOO_CFG_EXTRA like a flag", function()
    configure(ENFORCE_LINES)
    starts("bin/zkServer.sh start-foreground", { ZOO_CFG_EXTRA = ENFORCE_LINES:gsub("\n", " ") })
    configure()
    refused("bin/zkServer.sh start-foreground")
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
      assert.matches("served with " .. key .. " .* start once with " .. off, refused("server conf/zoo.cfg"))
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
    assert.matches("served with TLS on every client port from", refused("server conf/zoo.cfg"))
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
    configure(members, "other.cfg")
    starts("server conf/zoo.cfg")
    assert.matches("SASL authentication of members", refused("server other.cfg"))
    configure(members)
    assert.matches("no longer requires SASL authentication of members", starts("server conf/zoo.cfg"))
  end)
end)
