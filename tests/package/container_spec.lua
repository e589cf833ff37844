-- The image of docs/container, run without Docker (tests/support/containers.lua).
local capabilities = require("support.capabilities")
local containers = require("support.containers")
local files = require("support.file")
local uv = require("luv")

local IMAGE_MAX = 30e6 -- bytes
local ANONYMOUS = ("0123456789abcdef"):rep(4) .. "/_data"
local SPLIT_CFG = "dataDir=/data\ndataLogDir=/datalog\nclientPort=2181\n4lw.commands.whitelist=conf\n"

describe("the container #once", function()
  local it = capabilities.guard("mount_namespace", "network_namespace", "chroot", "change_user", "chown")
  local host, volume_count

  lazy_setup(function()
    host, volume_count = containers.host(), 0
  end)

  after_each(function()
    host:clear()
  end)

  lazy_teardown(function()
    host:close()
  end)

  local function volume(owner)
    volume_count = volume_count + 1
    return host:volume("v" .. volume_count, owner)
  end

  local function has_logs(directory)
    return host:sh('ls "$1/version-2" || true', directory):find("log.1", 1, true) ~= nil
  end

  local function assert_has(text, ...)
    for _, part in ipairs({ ... }) do
      assert.matches(part, text, 1, true)
    end
  end

  -- Runs a container that writes a node, and returns its log.
  local function write_with(options)
    local container = host:run(options)
    container:zklua("create", "/kept", "yes")
    return container:stop()
  end

  local function assert_kept(options)
    local container = host:run(options)
    assert.equal("yes\n", container:zklua("get", "/kept"))
    return container:stop()
  end

  local function refusal(options)
    local result = host:create(options):start().process:finish()
    assert.not_equal(0, result.code)
    return result.stderr
  end

  it("has at most 30 MB", function()
    assert.is_true(tonumber(host:sh('du -sb "$1"', host.path .. "/image"):match("%d+")) <= IMAGE_MAX)
  end)

  describe("with a secret file", function()
    local page = files.read("docs/operating/containers.md"):match("\n## Secret files\n(.-)\n## ")
    local compose = page:match("```yaml\n(.-)```")
    local target = "/run/secrets/" .. compose:match("secrets: %[(.-)%]")

    local function options_for(source, compat)
      return { compat = compat, env = { ZOO_CFG_EXTRA = compose:match("ZOO_CFG_EXTRA: (%S+)") },
        mounts = { [target] = source, ["/data"] = volume() } }
    end

    it("runs the compose example, and admits only its user", function()
      local project = volume("0:0")
      host:sh('cd "$1"\n' .. page:match("```sh docker\n(.-)```"):gsub("sudo ", ""), project)
      for _, compat in ipairs({ false, true }) do
        local container = host:run(options_for(project .. "/" .. compose:match("file: (%S+)"), compat))
        assert.is_true(container:is_healthy())
        assert.not_equal(0, container:exec("zklua", "create", "/a").code)
        container:zklua("--auth", "@" .. target, "create", "/a")
        container:stop()
      end
    end)

    for _, case in ipairs({
      { owner = "0:0", mode = "644", advice = "chown 1000 FILE && chmod o-r FILE" },
      { owner = "0:1000", mode = "644", advice = "chmod o-r FILE" },
      { owner = "0:1000", mode = "600", advice = "chown 1000 FILE" },
      { owner = "1000:0", mode = "644", advice = "chmod o-r FILE" },
    }) do
      it(("starts after the advice for owner %s and mode %s"):format(case.owner, case.mode), function()
        local source = host:volume("secret", "0:0") .. "/users"
        host:sh('echo digest:app:word >"$1"; chown "$2" "$1"; chmod "$3" "$1"', source, case.owner, case.mode)
        local advice = refusal(options_for(source)):match("run (ch[^\n]-) %(as root; the file is mounted read%-only")
        assert.equal((case.advice:gsub("FILE", target)), advice)
        host:sh((case.advice:gsub("FILE", source)))
        host:run(options_for(source)):stop()
      end)
    end
  end)

  it("logs no password that a space or a lost line break has misplaced", function()
    local log = host:run({ env = { JVMFLAGS = "-Dzookeeper.ssl.trustStore.password:hunter2",
      ZOO_CFG_EXTRA = "ssl.keyStore.password=two hunter2 ssl.quorum.keyStore.password= hunter2=x" } }):stop()
    log = log .. refusal({ mounts = {
      ["/conf/zoo.cfg"] = host:file("clientPort=2181\ndataDir=/none ssl.keyStore.password=hunter2\n") } })
    assert_has(log, "unknown key '***'", "the value of dataDir includes a password setting")
    assert.not_matches("hunter2", log)
  end)

  it("has what reads a key store with the older ciphers, and is healthy with TLS alone", function()
    local store = host:file(files.read("tests/c/tls/stores/legacy.p12"))
    host:sh('chown 1000 "$1" && chmod 600 "$1"', store)
    local container = host:run({ mounts = { ["/conf/store.p12"] = store }, env = {
      ZOO_SERVERS = "server.1=localhost:2888:3888",
      ZOO_CFG_EXTRA = "secureClientPort=2281 ssl.clientAuth=none ssl.keyStore.location=/conf/store.p12 "
        .. "ssl.keyStore.password=secret",
    } })
    assert.is_true(container:is_healthy())
    assert.not_matches(":2181", container:stop())
  end)

  describe("with /etc/zookeeper/zoo.cfg", function()
    it("serves clients and metrics without any setting, and is healthy only then", function()
      local data = volume()
      local container = host:create({ mounts = { ["/data"] = data } })
      assert.is_false(container:is_healthy())
      container:start():wait_until_serving()
      assert.is_true(container:is_healthy())
      assert.equal(200, (host:get(container.address, 7000, "/metrics")))
      assert.equal(0, (host:get(container.address, 8080, "/commands")))
      assert_has(container:ask("conf"), "tickTime=3000\n", "dataLogDir=/data/version-2\n")
      container:stop()
    end)

    it("prefers a mounted /etc/zookeeper/zoo.cfg, and says which variables that overrides", function()
      local container = host:run({ env = { ZOO_TICK_TIME = "500", ZOO_ENABLE_AUTH = "yes" }, mounts = {
        ["/etc/zookeeper/zoo.cfg"] = host:file("dataDir=/data\nclientPort=2200\n"),
        ["/conf/zoo.cfg"] = host:file(SPLIT_CFG),
      } })
      assert.is_true(container:is_healthy())
      assert_has(container:exec("zkServer.sh", "status", "/etc/zookeeper/zoo.cfg").stdout, "2200", "Mode: standalone")
      assert_has(container:stop(), "ZOO_TICK_TIME is ignored: /etc/zookeeper/zoo.cfg exists",
        "ZOO_ENABLE_AUTH is ignored")
    end)

    it("restarts on its data despite variables that may be meant for clients", function()
      local mounts = { ["/data"] = volume() }
      write_with({ mounts = mounts })
      assert_has(assert_kept({ mounts = mounts, env = { ZOOKEEPER_AUTH = "digest:a:b", ZOOKEEPER_SERVERS = "a,b" } }),
        "ZOOKEEPER_AUTH is ignored", "ZOOKEEPER_SERVERS is ignored")
    end)

    it("does not start with its own zoo.cfg when a volume without one hides it", function()
      assert_has(refusal({ mounts = { ["/etc/zookeeper"] = volume() } }), "/etc/zookeeper/zoo.cfg")
    end)

    it("does not start a member alone because its command names the image's own file", function()
      assert_has(refusal({ command = { "zkServer.sh", "start-foreground", "/etc/zookeeper/zoo.cfg" },
        env = { ZOO_MY_ID = "1", ZOO_SERVERS = "server.1=a:2888:3888;2181 server.2=b:2888:3888;2181" } }),
        "/etc/zookeeper/zoo.cfg is the image's default", "do not name it")
      assert_has(refusal({ env = { ZOOCFG = "/etc/zookeeper/zoo.cfg", ZOO_MY_ID = "1" } }), "is the image's default")
      local container = host:run({ command = { "zkServer.sh", "start-foreground", "/etc/zookeeper/zoo.cfg" } })
      assert.is_true(container:is_healthy())
    end)

    it("passes other commands to zklua", function()
      local container = host:run({ env = { ZOO_MY_ID = "1" },
        command = { "server", "--data", "/data", "--listen", "*:2181", "--open" } })
      assert.is_true(container:is_healthy())
      assert.equal("zookeeper\n", container:exec("/docker-entrypoint.sh", "ls", "/").stdout)
      assert_has(container:stop(), "ZOO_MY_ID is ignored")
    end)
  end)

  describe("with the official image's variables", function()
    it("has their defaults, but purges and has no AdminServer, and runs its commands", function()
      local container = host:run({ env = { ZOO_4LW_COMMANDS_WHITELIST = "mntr, conf" } })
      assert_has(container:ask("conf"), "clientPort=2181\n", "dataLogDir=/datalog/version-2\n", "tickTime=2000\n",
        "maxClientCnxns=60\n")
      assert.equal(0, (host:get(container.address, 8080, "/commands/ruok")))
      assert_has(host:sh('cat "$1/conf/zoo.cfg"', container.root), "\nautopurge.purgeInterval=1\n")
      assert.equal("1\n", host:sh('cat "$1/data/myid"', container.root))
      assert_has(container:exec("./bin/zkServer.sh", "status").stdout, "Mode: standalone")
      assert_has(container:exec("/docker-entrypoint.sh", "zkCli.sh", "-server", container.address, "ls", "/").stdout,
        "[zookeeper]")
      assert_has(container:exec("/docker-entrypoint.sh", "bash", "-c", "true").stderr, "no shell", "--target compat")
    end)

    it("starts the AdminServer if a variable asks for it", function()
      for _, env in ipairs({ { ZOO_ADMINSERVER_ENABLED = "true" }, { ZOO_CFG_EXTRA = "admin.serverPort=8080" } }) do
        assert.equal(200, (host:get(host:run({ env = env }).address, 8080, "/commands/ruok")))
      end
    end)

    it("applies ZOO_CFG_EXTRA last, and JVMFLAGS", function()
      local container = host:run({ command = { "./bin/zkServer.sh", "start-foreground" }, env = {
        ZOO_TICK_TIME = "100", ZOO_MAX_CLIENT_CNXNS = "7", ZOO_CFG_EXTRA = " tickTime=300\n\tmaxSessionTimeout=9000 ",
        JVMFLAGS = "-Xmx1g -Dzookeeper.4lw.commands.whitelist=conf",
        ZOO_SERVERS = "server.1=0.0.0.0:2888:3888", ZOO_PORT = "2190",
      } })
      assert_has(container:ask("conf", 2190), "tickTime=300\n", "maxClientCnxns=7\n", "maxSessionTimeout=9000\n")
      assert.is_true(container:is_healthy())
    end)

    it("refuses a new container that has lost the demand for authentication in ZOO_CFG_EXTRA", function()
      local mounts = { ["/data"] = volume() }
      local demand = "enforce.auth.enabled=true enforce.auth.schemes=digest"
      host:run({ mounts = mounts, env = { ZOO_CFG_EXTRA = demand } }):stop()
      assert_has(refusal({ mounts = mounts, env = { ZOO_MY_ID = "1" } }), "was served with enforce.auth.enabled")
      assert_has(refusal({ mounts = mounts }), "was served with enforce.auth.enabled")
      assert_has(host:run({ mounts = mounts, env = { ZOO_CFG_EXTRA = "enforce.auth.enabled=false" } }):stop(),
        "no longer requires authentication")
    end)

    it("names ZOO_CFG_EXTRA in that refusal, and then applies it although /conf is a volume", function()
      local data = volume()
      local cfg = host:file("dataDir=/data\nclientPort=2181\nenforce.auth.enabled=true\nenforce.auth.schemes=digest\n")
      for path, env in pairs({ ["/conf/zoo.cfg"] = { ZOO_MY_ID = "1" }, ["/etc/zookeeper/zoo.cfg"] = {} }) do
        local mounts = { ["/data"] = data, ["/conf"] = volume() }
        host:run({ mounts = { ["/data"] = data, [path] = cfg } }):stop()
        assert_has(refusal({ mounts = mounts, env = env }), "enforce.auth.enabled=false", "ZOO_CFG_EXTRA")
        assert_has(host:run({ mounts = mounts, env = { ZOO_CFG_EXTRA = "enforce.auth.enabled=false" } }):stop(),
          "no longer requires authentication")
      end
    end)

    it("lets a ConfigMap turn the demand off, but not lose its line or its mount", function()
      local data = volume()
      local function with_config_map(version, lines)
        local conf = volume()
        assert(os.execute(("cd '%s' && mkdir %s && ln -s %s ..data && ln -s ..data/zoo.cfg . && echo '%s' >zoo.cfg")
          :format(conf, version, version, "dataDir=/data\nclientPort=2181\n" .. lines)))
        return { mounts = { ["/data"] = data, ["/conf"] = conf } }
      end
      host:run(with_config_map("..v1", "enforce.auth.enabled=true\nenforce.auth.schemes=digest")):stop()
      assert_has(refusal({ mounts = { ["/data"] = data }, env = { ZOO_MY_ID = "1" } }), "was served with")
      assert_has(refusal(with_config_map("..v2", "")), "was served with")
      assert_has(host:run(with_config_map("..v3", "enforce.auth.enabled=false")):stop(),
        "no longer requires authentication")
    end)

    it("refuses authentication in ZOO_CFG_EXTRA that would not be applied", function()
      local mounts = { ["/data"] = volume(), ["/conf"] = volume() }
      assert_has(refusal({ mounts = mounts, env = { ZOO_CFG_EXTRA = "snapCount=5,digestUsersFile=/users" } }),
        "has digestUsersFile")
      write_with({ mounts = mounts, env = { ZOO_MY_ID = "1" } })
      assert_has(refusal({ mounts = mounts, env = { ZOO_CFG_EXTRA = "digestUsersFile=/users" } }),
        "ZOO_CFG_EXTRA has digestUsersFile", "delete it to have it written again")
    end)

    it("keeps an existing zoo.cfg and myid, and says which variables differ from them", function()
      local mounts = { ["/data"] = volume(), ["/conf"] = volume() }
      write_with({ mounts = mounts, env = { ZOO_MY_ID = "1", ZOO_TICK_TIME = "500", ZOO_INIT_LIMIT = "7" } })
      local changed = { ZOO_MY_ID = "2", ZOO_TICK_TIME = "50", ZOO_INIT_LIMIT = "7" }
      local log = assert_kept({ mounts = mounts, env = changed })
      assert_has(log, "ZOO_TICK_TIME is ignored: /conf/zoo.cfg exists; edit that file, or delete it",
        "ZOO_MY_ID is ignored: /data/myid exists")
      assert.not_matches("ZOO_INIT_LIMIT", log)
    end)

    it("writes no zoo.cfg in place of one that is named but missing", function()
      local data, conf = volume(), volume()
      host:sh('ln -s /secrets/zoo.cfg "$1/zoo.cfg"', conf)
      for _, case in ipairs({
        { "/mine/zoo.cfg", command = { "zkServer.sh", "--config", "/mine", "start-foreground" } },
        { "/mine/zoo.cfg", env = { ZOOCFGDIR = "/mine" } },
        { "/conf/zoo.cfg", conf = conf },
      }) do
        case.mounts = { ["/data"] = data, ["/mine"] = volume(), ["/conf"] = case.conf }
        assert_has(refusal(case), case[1], "No such file")
      end
      assert.equal("", host:sh('ls "$1"', data))
      host:run({ command = { "zkServer.sh", "--config", "/conf/", "start-foreground" } })
    end)

    it("runs as any user on a read-only root, and follows changed variables there", function()
      local data = volume("4242:0")
      local options = { user = "4242:0", read_only = true, mounts = { ["/data"] = data }, env = {
        ZOO_CFG_EXTRA = "4lw.commands.whitelist=conf DigestAuthenticationProvider.superDigest=super:"
          .. ("A"):rep(27) .. "=" } }
      write_with(options)
      assert.equal("600\n", host:sh('stat -c %a "$1/zklua-generated.cfg"', data))
      options.env.ZOO_SERVERS = "server.1=localhost:2888:3888;2191"
      local container = host:run(options)
      assert.is_true(container:is_healthy())
      assert.equal("yes\n", container:zklua("-s", "localhost:2191", "get", "/kept"))
    end)

    it("takes over root's directories when it starts as root, and else says how to", function()
      local options = { mounts = { ["/data"] = volume("0:0"), ["/datalog"] = volume("0:0") } }
      assert_has(refusal(options), "/data is not writable by uid 1000", "as root")
      options.user = "root"
      local container = host:run(options)
      assert.matches("\nUid:\t1000\t1000\t1000\t1000\nGid:\t1000\t", files.read("/proc/" .. container.process.pid
        .. "/status"))
      assert.is_true(container:is_healthy())
      assert.equal(1000, uv.fs_stat(options.mounts["/datalog"]).uid)
    end)

    it("stays root without the capabilities to change its user", function()
      assert_has(write_with({ user = "root", no_capabilities = true, env = { ZOO_MY_ID = "1" },
        mounts = { ["/data"] = volume("0:0") } }), "the server runs as root")
    end)

    it("refuses invalid values, and variables of other images that protect the server", function()
      local container = host:create({})
      for _, case in ipairs({
        { { ZOO_MY_ID = "zk1" }, "invalid ZOO_MY_ID" },
        { { ZKLUA_ID_FROM_NAME = "zk" }, "invalid ZKLUA_ID_FROM_NAME" },
        { { ZOO_SERVERS = "zk1:2888:3888,zk2:2888:3888" }, "invalid ZOO_SERVERS" },
        { { ZOO_ENABLE_AUTH = "yes", ZOO_SERVER_PASSWORDS = "hunter2" }, "ZOO_ENABLE_AUTH is a variable of another" },
        { { ZOOKEEPER_SERVERS = "a:2888:3888;b:2888:3888" }, "use ZOO_SERVERS" },
        { { ZOO_SERVER_ID = "2", ZOO_SERVERS = "server.1=a:1:2 server.2=b:1:2" }, "use ZOO_MY_ID" },
      }) do
        container.options.env = case[1]
        local result = container:start().process:finish()
        assert.equal(2, result.code)
        assert_has(result.stderr, case[2])
        assert.not_matches("hunter2", result.stderr)
      end
      container.options.env = { ZOOKEEPER_CLIENT_PORT = "2181", ZOO_ENABLE_AUTH = "no",
        ZOOKEEPER_SERVICE_HOST = "10.77.0.253", ZOO_PORT = "tcp://10.77.0.253:2181" }
      local log = container:start():wait_until_serving():stop()
      assert_has(log, "ZOOKEEPER_CLIENT_PORT is ignored", "ZOO_ENABLE_AUTH is ignored")
      assert.equal(2, select(2, log:gsub("is ignored", "")), log)
    end)
  end)

  describe("keeps the transaction logs", function()
    local env = { ZOO_MY_ID = "1" }

    it("in /data once they are there", function()
      local data, logs = volume(), volume()
      write_with({ mounts = { ["/data"] = data }, command = { "server", "/etc/zookeeper/zoo.cfg" } })
      assert_has(assert_kept({ env = env, mounts = { ["/data"] = data, ["/datalog"] = logs } }),
        "the transaction logs are kept in /data")
      assert.is_false(has_logs(logs))
    end)

    it("in /data when /datalog is not mounted, or is an anonymous volume", function()
      for _, logs in ipairs({ false, host:volume(ANONYMOUS) }) do
        local data = volume()
        write_with({ env = env, mounts = { ["/data"] = data, ["/datalog"] = logs or nil } })
        assert_kept({ env = env, mounts = { ["/data"] = data } })
      end
    end)

    it("in /data when a mounted zoo.cfg names a /datalog that is not mounted", function()
      for _, case in ipairs({
        { "/conf/zoo.cfg" },
        { "/etc/zookeeper/zoo.cfg" },
        { "/conf/zoo.cfg", command = { "server", "-Xmx1g", "/conf/zoo.cfg" } },
      }) do
        case.mounts = { ["/data"] = volume(), [case[1]] = host:file(SPLIT_CFG) }
        assert_has(write_with(case), "/datalog/version-2 is a link to /data/datalog/version-2")
        case.mounts["/datalog"] = volume()
        assert_kept(case)
      end
    end)

    it("in an anonymous /datalog that has them, and warns", function()
      local data, logs, anonymous = volume(), volume(), host:volume("old/" .. ANONYMOUS)
      assert.not_matches("warning", write_with({ mounts = { ["/data"] = data, ["/datalog"] = logs } }))
      host:sh('mv "$1/version-2" "$2"', logs, anonymous)
      assert_has(assert_kept({ mounts = { ["/data"] = data, ["/datalog"] = anonymous } }),
        "warning: the transaction logs in /datalog are discarded with the container")
    end)

    it("in a mounted /datalog, and does not start without it", function()
      local data, logs = volume(), volume()
      write_with({ mounts = { ["/data"] = data, ["/datalog"] = logs } })
      assert.is_true(has_logs(logs))
      assert_has(refusal({ env = env, mounts = { ["/data"] = data } }), "are not in /datalog")
      host:sh('rm "$1"/zklua.* "$1"/version-2/zklua.* "$2"/version-2/zklua.*', data, logs) -- as Apache leaves them
      assert_has(refusal({ mounts = { ["/data"] = data } }), "transaction logs are not in /datalog: mount the volume")
      assert_kept({ mounts = { ["/data"] = data, ["/datalog"] = logs } })
    end)
  end)

  describe("of the target compat", function()
    it("starts as root, serves as uid 1000, and runs the usual health checks", function()
      local data = volume("0:0")
      local container = host:run({ compat = true, env = { ZOO_4LW_COMMANDS_WHITELIST = "ruok,srvr" },
        mounts = { ["/data"] = data, ["/datalog"] = host:volume("compat/" .. ANONYMOUS) } })
      assert.matches("\nUid:\t1000\t", files.read("/proc/" .. container.process.pid .. "/status"))
      container:zklua("create", "/kept", "yes")
      assert.is_true(has_logs(data))
      for _, check in ipairs({
        "grep -x autopurge.purgeInterval=0 /conf/zoo.cfg",
        "echo ruok | nc -w 30 localhost 2181 | grep imok",
        "curl -sf localhost:8080/commands/ruok",
        "wget -qO- 127.0.0.1:8080/commands/ruok",
        "bash -c '</dev/tcp/localhost/2181'",
        "/apache-zookeeper-3.9.3-bin/bin/zkServer.sh status | grep standalone",
      }) do
        local result = container:exec("/bin/sh", "-c", check)
        assert.equal(0, result.code, check .. ": " .. result.stderr)
      end
    end)

    it("runs a command that edits zoo.cfg, and sources java.env", function()
      local container = host:run({ compat = true, mounts = {
        ["/conf/java.env"] = host:file('SERVER_JVMFLAGS="-Dzookeeper.4lw.commands.whitelist=conf"\n'),
      }, command = { "bash", "-c", "sed -i s/2000/700/ $ZOO_CONF_DIR/zoo.cfg && exec zkServer.sh start-foreground" } })
      assert_has(container:ask("conf"), "tickTime=700\n")
      container:stop()
    end)
  end)

  describe("in an ensemble", function()
    local function start_three(options_of)
      local members = {}
      for id = 1, 3 do
        members[id] = host:create(options_of(id))
        host:publish("zk" .. id, members[id].address)
      end
      for id = 1, 3 do
        members[id]:start()
      end
      for id = 1, 3 do
        members[id]:wait_until_serving()
      end
      return members
    end

    local function compose_options(id)
      local compose, env = files.read("docs/container/compose.yml"), {}
      for name, value in compose:gmatch('\n  (ZOO_[%w_]+): "?([^\n"]+)') do
        env[name] = value
      end
      env.ZOO_MY_ID = assert(compose:match("\n  zk" .. id .. ":.-ZOO_MY_ID: (%d+)"))
      return { env = env, mounts = { ["/data"] = host:volume("compose" .. id) } }
    end

    it("builds the image of compose.yml in one service, and never pulls it", function()
      local text = files.read("docs/container/compose.yml")
      assert.matches("\n  image: zklua\n  pull_policy: never\n", text:match("\nx%-server:.-\n\n"))
      assert.matches("\nservices:.*\n    build:", text)
      assert.equal(1, select(2, text:gsub("\n *build:", "")))
    end)

    it("lets an empty member vote with the guide's command, without a shell", function()
      local members = start_three(compose_options)
      members[3]:zklua("create", "/kept", "yes")
      members[1]:zklua("sync", "/")
      members[2]:stop()
      members[3]:stop()
      host:sh('rm -r "$1/data/version-2"', members[2].root)
      members[2]:start().process:says("create the file initialize", "stderr")
      members[2]:zklua("-e", files.read("docs/operating/containers.md"):match("zklua %-e '(.-)'"))
      members[2]:stop()
      assert.equal("yes\n", members[2]:start():wait_until_serving():zklua("get", "/kept"))
    end)

    it("turns the AdminServer off and purging on in compose.yml, whatever the image's defaults are", function()
      local env = compose_options(1).env
      assert.same({ "false", "1" }, { env.ZOO_ADMINSERVER_ENABLED, env.ZOO_AUTOPURGE_PURGEINTERVAL })
    end)

    it("runs compose.yml, and keeps a reconfig when the containers are replaced", function()
      local function options_of(id)
        local options = compose_options(id)
        options.env.ZOO_CFG_EXTRA = options.env.ZOO_CFG_EXTRA .. " reconfigEnabled=true skipACL=yes"
        options.read_only = id == 2
        return options
      end
      local members = start_three(options_of)
      assert.is_true(members[2]:is_healthy())
      assert.equal(200, (host:get(members[3].address, 7000, "/metrics")))
      members[1]:zklua("reconfig", "--add", "server.4=zk4:2888:3888:observer;2181")
      for id = 1, 3 do
        members[id].process:says("the member list is now in", "stderr")
        assert.is_true(members[id]:is_healthy())
      end
      host:clear()
      members = start_three(options_of)
      assert_has(members[2]:zklua("get", "/zookeeper/config"), "server.4=zk4:2888:3888:observer")
    end)
  end)
end)
