-- Which keys `zklua server` knows, what it does with others, and where a setting counts.
local file = require("support.file")
local program = require("support.program")
local uv = require("luv")
local zkserver = require("support.zkserver")

describe("the keys of zoo.cfg", function()
  local dir

  setup(function()
    dir = assert(uv.fs_mkdtemp("/tmp/zklua-keys.XXXXXX"))
  end)

  teardown(function()
    program.run({ "rm", "-rf", dir })
  end)

  local function command(text, flags)
    local words = { program.zklua(), "server" }
    for i, flag in ipairs(flags or {}) do
      words[i + 2] = "-D" .. flag
    end
    words[#words + 1] = file.write(dir .. "/zoo.cfg", text)
    return words
  end

  local function base()
    return ("dataDir=%s/data\nclientPort=0\nclientPortAddress=127.0.0.1\n"):format(dir)
  end

  -- What is said about these settings. The last line keeps the server from starting.
  local function messages(text, flags)
    local result = program.run(command(base() .. text .. "\nsyncLimit=stop\n", flags))
    assert.equal(2, result.code, result.stderr)
    return (result.stderr:gsub("[^\n]*syncLimit must[^\n]*\n", ""))
  end

  local function serve(text, flags)
    local server = zkserver.serve(command(base() .. text, flags))
    finally(function() server:stop() end)
    return server
  end

  local function has(text, part)
    assert.truthy(text:find(part, 1, true), part .. " is not in:\n" .. text)
  end

  local function has_no_error(text)
    for line in text:gmatch("[^\n]+") do
      has(line, ": note: ")
    end
  end

  it("get a note if failoverDelay has no effect", function()
    has(messages("failoverDelay=500"), "failoverDelay has no effect on a standalone server")
    local members = "server.1=a:1:2\nserver.2=b:1:2\ntickTime=2000\n"
    has(messages(members .. "failoverDelay=10000"), "syncLimit ends sooner, after 10000 ms")
    assert.not_matches("failoverDelay", messages(members .. "failoverDelay=9999"))
  end)

  it("include every name of Apache's guide and source, with and without the prefix", function()
    local names = {}
    for name in file.read("tests/cli/main/apache_keys.txt"):gsub("#[^\n]*", ""):gmatch("%S+") do
      names[#names + 1] = name
    end
    assert.is_true(#names > 250)
    for _, prefix in ipairs({ "", "zookeeper." }) do
      local lines = { "nonsense=1" }
      for i, name in ipairs(names) do
        lines[i + 1] = prefix .. name .. "=1"
      end
      local text = messages(table.concat(lines, "\n") .. "\n" .. base()) .. messages("", lines)
      local unknown = {}
      for name in text:gmatch("unknown key '(.-)'") do
        unknown[#unknown + 1] = name
      end
      assert.same({ "nonsense" }, unknown)
    end
  end)

  it("may be unknown: the server starts, and suggests a key that is close", function()
    local suggestions = {
      ["autopurge.purgeInteval"] = "autopurge.purgeInterval", ticktime = "tickTime", tickTimes = "tickTime",
      ["4lw.commands.whitlist"] = "4lw.commands.whitelist", maxClientCnxn = "maxClientCnxns",
      ["zookeeper.snapcount"] = "snapCount", reconfigEnable = "reconfigEnabled",
      ["admin.serverPrt"] = "admin.serverPort", superDigest = "DigestAuthenticationProvider.superDigest",
      ["hbase.zookeeper.property.dataDir"] = "dataDir", timeTick = "tickTime", dataDirLog = "dataLogDir",
      ["quorum.auth.learner.loginContext"] = "quorum.auth.learner.saslLoginContext",
    }
    local text = "nonsense=secret\ninit\\nLimit=1\n" .. ("long"):rep(300) .. "=1\n"
    for name in pairs(suggestions) do
      text = text .. name .. "=1\n"
    end
    local log = serve(text).process.stderr
    for name, meant in pairs(suggestions) do
      has(log, ("note: unknown key '%s' is ignored: did you mean '%s'?"):format(name, meant))
    end
    has(log, "zoo.cfg:4: note: unknown key 'nonsense' is ignored\n")
    has(log, "'init?Limit'")
    assert.not_matches("secret", log)
  end)

  it("may be those of other programs", function()
    local lines = [[
      broker.id=1 log.dirs=/x zookeeper.connect=a:1 zookeeper.set.acl=true ssl.client.auth=required
      ssl.enabled.protocols=TLSv1.2 ssl.cipher.suites=x ssl.key.password=x ssl.keystore.type=JKS ssl.crt=/x
      zookeeper.ssl.keystore.location=/x zookeeper.ssl.truststore.location=/x zookeeper.ssl.client.enable=true
      zookeeper.ssl.crl.enable=false confluent.support.metrics.enable=false hbase.zookeeper.quorum=a
      zookeeper.session.timeout=1 zookeeper.znode.parent=/h serverId=1 myid=1 service.1=a:1 server1=a logDir=/x
      admin.enabled=false audit.enabled=true quorum.auth.clientEnableSasl=true clientPortBindAddress=x
    ]]
    has_no_error(messages((lines:gsub(" +", "\n"))))
  end)

  it("must not narrowly miss a key that protects data or access", function()
    for name, meant in pairs({
      datalogdir = "dataLogDir", dataLogsDir = "dataLogDir", ["data.dir"] = "dataDir", ["sever.2"] = "server.2",
      server3 = "server.3", dynamicConfigfile = "dynamicConfigFile", clientPortAdress = "clientPortAddress",
      sslQuorom = "sslQuorum", secureClientProt = "secureClientPort",
      ["enforce.auth.enable"] = "enforce.auth.enabled", ["ssl.truststore.location"] = "ssl.trustStore.location",
      ["zookeeper.sessionRequireClientSaslAuth"] = "sessionRequireClientSASLAuth",
      ["admin.serverAdress"] = "admin.serverAddress", ["metricsProvider.httpHots"] = "metricsProvider.httpHost",
      ["quorum.auth.enableSASL"] = "quorum.auth.enableSasl",
    }) do
      has(messages(name .. "=a:1:2\nserver.1=b:1:2"),
        ("zoo.cfg:4: unknown key '%s': did you mean '%s'? That key"):format(name, meant))
    end
    local text = messages("", { "zookeeper.enforce.auth.enable=true" })
    has(text, "unknown key 'zookeeper.enforce.auth.enable': did you mean 'zookeeper.enforce.auth.enabled'? That key")
  end)

  it("are reported without their value if a full-width or no-break character follows them", function()
    for _, mark in ipairs({ "＝", "：", "\194\160", "\227\128\128" }) do
      local text = messages((("ssl.keyStore.password@hunter2\nmetricsProvider.ssl.keyStore.password@hunter2\n"
        .. "tickTime@2000\nsessionRequireClientSASLAuth@true"):gsub("@", mark)))
      assert.not_matches("hunter2", text)
      has(text, ("note: unknown key 'tickTime%s' is ignored: did you mean 'tickTime'? Its last character"):format(mark))
      has(text, "did you mean 'sessionRequireClientSASLAuth'? Its last character is not ASCII; write '='. That key")
    end
  end)

  it("are recognized if they were pasted as JVM flags", function()
    has(messages("-Dzookeeper.sessionRequireClientSASLAuth=true"),
      "did you mean 'sessionRequireClientSASLAuth'? That key protects data or access")
    has(messages("-Dzookeeper.snapCount=5"),
      "note: unknown key '-Dzookeeper.snapCount' is ignored: did you mean 'snapCount'?")
  end)

  it("may miss it if that changes nothing", function()
    has_no_error(messages("serve.1=a:1:2"))
    has_no_error(messages("ssh.clientAuth=NEED\nsslquorum=false\nskipAcl=no\nssl.quorum.hostNameVerification=true"))
    has_no_error(messages("sslquorum=false", { "zookeeper.sslQuorum=true" }))
    for _, text in ipairs({ "ssh.clientAuth=need\nssl.clientAuth=none", "ssh.clientAuth=want", "sslquorum=true",
      "db.autoCreate=false" }) do
      has(messages(text), "That key protects data or access")
    end
    has_no_error(messages("clientportaddress=127.0.0.1\nzookeeper.clientPortAddress=127.0.0.1"))
  end)

  it("apply with the prefix, unless that would grant access or move data", function()
    local server = serve("zookeeper.4lw.commands.whitelist=conf\nzookeeper.skipACL=yes\nzookeeper.tickTime=7\n"
      .. "zookeeper.ssl.protocol=none\nzookeeper.sslQuorum=false\n")
    assert.matches("\ntickTime=3000\n", server:four_letter("conf"))
    local log = server.process.stderr
    has(log, "zookeeper.4lw.commands.whitelist is applied as 4lw.commands.whitelist; Apache ZooKeeper ignores it")
    has(log, "note: zookeeper.skipACL is ignored: as in Apache ZooKeeper")
    has(log, "note: zookeeper.ssl.protocol is ignored: ssl.protocol must")
    local client = assert(require("zklua").connect("127.0.0.1:" .. server.port))
    assert(client:create("/closed", "", { acl = "read" }))
    assert.is_nil((client:set("/closed", "x")))
    client:close()
    has(messages("zookeeper.sslQuorum=true"), "zoo.cfg:4: zookeeper.sslQuorum has no effect because of its prefix")
  end)

  it("count in the file before the JVM, and there before a prefixed line", function()
    local key = "4lw.commands.whitelist="
    for _, case in ipairs({
      { key .. "ruok\n", { "zookeeper." .. key .. "conf" } },
      { "zookeeper." .. key .. "conf\n", { "zookeeper." .. key .. "conf", "zookeeper." .. key .. "ruok" } },
      { "", { "zookeeper." .. key .. "ruok", key .. "conf" } },
    }) do
      local server = zkserver.serve(command(base() .. case[1], case[2]))
      local answer = server:four_letter("ruok")
      server:stop()
      assert.equal("imok", answer)
    end
  end)

  it("say of requireClientAuthScheme only what holds after the last line", function()
    local scheme = "java.security.auth.login.config=/x\nrequireClientAuthScheme=sasl\n"
    local off = "sessionRequireClientSASLAuth=false\n"
    has(messages(scheme .. off), "is not required")
    assert.not_matches("is enforced", (messages(scheme .. off)))
    has(messages(off .. scheme), "requireClientAuthScheme=sasl is enforced")
    assert.not_matches("is not required", (messages(off .. scheme)))
  end)

  it("are ignored as JVM properties where Apache ignores them", function()
    local text = messages("", { "zookeeper.dataDir=", "zookeeper.jute.maxbuffer=x", "skipACL=yes", "jute.maxBuffer=1",
      "zookeeper.requireClientAuthScheme=sasl", "zookeeper.datadir=/x" })
    has_no_error(text)
    has(text, "zookeeper.dataDir is ignored: as in Apache ZooKeeper, this key is read only from zoo.cfg")
    has(text, "zookeeper.jute.maxbuffer is ignored: as in Apache ZooKeeper, this property has no prefix")
    has(text, "skipACL is ignored: as in Apache ZooKeeper, this property needs the prefix 'zookeeper.'")
    has(text, "did you mean 'jute.maxbuffer'?")
    has(text, "set zookeeper.sessionRequireClientSASLAuth=true")
    assert.equal("", messages("", { "log4j.configuration=x", "zookeeper.log.dir=/x", "kafka.logs.dir=/x",
      "com.sun.management.jmxremote.ssl=false", "learner.asyncSending=true", "file.encoding=UTF-8" }))
  end)

  it("are limited in number", function()
    has(messages(("a=1\n"):rep(10000)), "too many settings: the limit is 10000")
  end)

  it("name the JAAS file in each of Java's ways #extra", function()
    local jaas = file.write(dir .. "/jaas", 'Server { x required user_bob="1"; };')
    assert(uv.fs_chmod(jaas, tonumber("600", 8)))
    for _, form in ipairs({ "=", "file:", "=file://" }) do
      local server = zkserver.serve(command(base(), { "java.security.auth.login.config=" .. form .. jaas }))
      local client = require("zklua").connect(server.connect_string, { sasl = { user = "bob", password = "1" } })
      local identities = client and client:whoami()
      if client then client:close() end
      server:stop()
      assert.equal("bob", identities[2].user)
    end
  end)

  it("are refused for a missing feature only where it would be used", function()
    local tls = "secureClientPort=0\nsecureClientPortAddress=127.0.0.1\nssl.keyStore.location=/x\n"
    local two = "server.1=a:1:2\nserver.2=b:1:2\n"
    local admin = "admin.serverAddress=127.0.0.1"
    for _, case in ipairs({
      { "ssl.crl=true", tls, "(PEM) to the file in ssl.trustStore.location, where it is enforced" },
      { "ssl.ocsp=true", tls, "online CRL and OCSP checks are not supported" },
      { "ssl.quorum.ocsp=true", two .. "sslQuorum=true", "the file in ssl.quorum.trustStore.location" },
      { "ssl.authProvider=custom", tls, "only x509 is supported" },
      { "ssl.context.supplier.class=x.Y", tls, "Java classes cannot be loaded" },
      { "javax.net.ssl.trustStore=/x", tls, "name that file in ssl.trustStore.location" },
      { "oraclePath=/x", two, "a quorum oracle is not supported" },
    }) do
      local name = case[1]:match("^[^=]*")
      local unused = messages(case[1])
      has_no_error(unused)
      has(unused, "zoo.cfg:4: note: " .. name .. " is ignored: ")
      local used = messages(case[1] .. "\n" .. case[2])
      has(used:match("zoo.cfg:4: " .. name .. ": [^\n]*") or used .. "no refusal", case[3])
    end
    has_no_error(messages("multiAddress.enabled=true\n" .. two))
    has(messages("admin.forceHttps=true"), "have no effect, because the HTTP API is off")
    has(messages("admin.portUnification=true\n" .. admin), "set ssl.quorum.keyStore.location")
    has(messages("admin.needClientAuth=true\n" .. admin), "set admin.forceHttps=true")
    has(messages("admin.needClientAuth=true\nadmin.forceHttps=true\n" .. admin), "set ssl.quorum.trustStore.location")
  end)

  it("notes a snapshot compression that it cannot do, and only that #extra", function()
    assert.equal("", messages("snapshot.compression.method=GZ") .. messages("snapshot.compression.method=snappy"))
    has(messages("snapshot.compression.method=gzip"), "the methods are gz and snappy, not 'gzip'")
    file.write(dir .. "/libsnappy.so.1", "")
    local result = program.run(command(base() .. "snapshot.compression.method=snappy\nsyncLimit=stop\n"),
      { env = { LD_LIBRARY_PATH = dir } })
    has(result.stderr, "written uncompressed: install libsnappy.so.1")
  end)
end)
