-- A zoo.cfg as `zklua server` reads it: what it refuses, what it passes over, what it takes.
local capabilities = require("support.capabilities")
local program = require("support.program")
local zkserver = require("support.zkserver")
local write = require("support.file").write

local ZKLUA = program.zklua()

-- DIR stands for a temporary directory. If a refusal fails, the server must stay in it and on loopback.
local GOOD = "dataDir=DIR/refused\nclientPort=0\n"
local LOOPBACK = { clientPort = "clientPortAddress", secureClientPort = "secureClientPortAddress",
  ["admin.serverPort"] = "admin.serverAddress" }

-- A file that cannot be served: what is said is "zklua: FILE:LINE: MESSAGE", and `line` nil is
-- the file as a whole. Most are the good file, a third line, and what is said of that.
local BAD = {
  -- the syntax
  { text = "a\\u12=1\n" .. GOOD, line = 1, message = "\\u must be followed by four hexadecimal digits" },
  { "a=\\ud800", "\\u specifies a character that is not allowed in a setting" },
  { "a=\\ud83d!", "\\u specifies a character that is not allowed in a setting" },
  { "a=\\ud83d\\u0041", "\\u specifies a character that is not allowed in a setting" },
  { "a=\\ud83d\\u41", "\\u must be followed by four hexadecimal digits" },
  { "a=\\ude80\\ud83d", "\\u specifies a character that is not allowed in a setting" },
  { "a=\\u0000", "\\u specifies a character that is not allowed in a setting" },
  { "a=\0", "unexpected NUL byte" },
  -- what is missing or does not go together
  { text = "", message = "dataDir is not set" },
  { text = "clientPort=0\n", message = "dataDir is not set" },
  { text = "dataDir=DIR/refused\n", message = "clientPort is not set: set it or secureClientPort" },
  { text = "dataDir=DIR/refused\nclientPortAddress=::1\n",
    message = "clientPortAddress requires clientPort, which is not set" },
  { text = GOOD .. "minSessionTimeout=100\nmaxSessionTimeout=99\n",
    message = "minSessionTimeout (100) must not be greater than maxSessionTimeout (99)" },
  { text = GOOD .. "maxSessionTimeout=5999\n",
    message = "minSessionTimeout (6000) must not be greater than maxSessionTimeout (5999)" },
  { text = GOOD .. "tickTime=200000000\n", message = "tickTime=200000000: 20 ticks" },
  -- values
  { text = "dataDir=\nclientPort=0\n", line = 1, message = "dataDir has no value" },
  { "dataDir=" .. ("x"):rep(4096), "dataDir is too long: the limit is 4095 bytes" },
  { "tickTime=0", "tickTime must be a whole number from 1 to 2147483647, not '0'" },
  { "tickTime=-1", "tickTime must be" },
  { "tickTime=", "tickTime must be" },
  { "tickTime=2s", "not '2s'" },
  { "tickTime=0x10", "not '0x10'" },
  { "tickTime=1.5", "not '1.5'" },
  { "tickTime=1 2", "not '1 2'" },
  { "tickTime=2147483648", "not '2147483648'" },
  { "tickTime=99999999999999999999", "tickTime must be" },
  { "clientPort=65536", "from 0 to 65535, not '65536'" },
  { "clientPort=-1", "from 0 to 65535, not '-1'" },
  { "reconfigEnabled=1", "reconfigEnabled must be true or false, not '1'" },
  { 'sslQuorum="true"', "(quotes are part of a value)" },
  { "tickTime=2000 # ms", "(a comment needs a line of its own)" },
  { "maxClientCnxns=-2147483649", "maxClientCnxns must be" },
  { "dataLogDir=", "Apache ZooKeeper then uses /version-2; to keep those files, write dataLogDir=/" },
  { "sessionRequireClientSASLAuth=yes", "not 'yes', which Apache ZooKeeper reads as false" },
  { "ssl.quorum.hostnameVerification=", "not '', which Apache ZooKeeper reads as false" },
  { "admin.forceHttps=1", "not '1', which Apache ZooKeeper reads as false" },
  { "autopurge.purgeInterval=-1h", "a number of hours" },
  { "autopurge.purgeInterval=1x", "not '1x'" },
  { "autopurge.purgeInterval=2147483648d", "not '2147483648d'" },
  { "autopurge.purgeInterval=m", "not 'm'" },
  { "autopurge.history=7", "must be a time such as 7d or 12h, or 0, not '7'" },
  { "autopurge.historySize=99999999999G", "must be a size" },
  { "autopurge.historySize=16777216T", "must be a size" }, -- 2^64
  { "4lw.commands.whitelist=" .. ("x"):rep(1024), "the limit is 1023 bytes" },
  { "request.warningthresholdms=1s", "must be a whole number from 0 to 2147483647, not '1s'" },
  { "sessionPassword=secret", "must be random or apache" },
  { "DigestAuthenticationProvider.digestAlg=SHA-257", "unsupported hash algorithm 'SHA-257'" },
  -- keys
  { "datadir=/x", "unknown key 'datadir': did you mean 'dataDir'" },
  -- what must not be passed over in silence
  { text = GOOD .. "enforce.auth.enabled=true\n", message = "requires enforce.auth.schemes: list sasl" },
  { text = GOOD .. "enforce.auth.enabled=true\nenforce.auth.schemes=sasl,krb\n", message = "not 'krb'" },
  { text = GOOD .. "sessionRequireClientSASLAuth=true\n",
    message = "required but not configured: set java.security.auth.login.config" },
  { text = GOOD .. "requireClientAuthScheme=sasl\n",
    message = "required but not configured: set java.security.auth.login.config" },
  { text = "requireClientAuthScheme=sasl\nsessionRequireClientSASLAuth=false\n", -- dataDir is missing too
    line = 1, message = "is ignored: SASL authentication is not required: sessionRequireClientSASLAuth=false takes" },
  { "requireClientAuthScheme=digest", "must be sasl, not 'digest'" },
  { "superUser=a,b", "superUser must be a single user name" },
  { "superUser=*", "superUser must be a single user name" },
  { "security.auth_to_local=RULE:[1:$1", "must list the rules DEFAULT or RULE:" },
  { "security.auth_to_local=RULE:[1:$1](a*?)", "has an unsupported regular expression" },
  { "security.auth_to_local=RULE:[1:$1]s/a|ab//", "has an unsupported regular expression" },
  -- TLS
  { text = "dataDir=DIR/refused\nsecureClientPort=0\n",
    message = "TLS requires a certificate and its key: set ssl.keyStore.location" },
  { text = GOOD .. "client.portUnification=true\n", message = "TLS requires a certificate" },
  { text = GOOD .. "secureClientPort=0\nssl.context.supplier.class=x.Y\n", line = 4,
    message = "ssl.context.supplier.class: Java classes cannot be loaded" },
  { text = "dataDir=DIR/refused\nsecureClientPort=0\nserver.1=a:1:2\nserver.2=b:1:2;3\n",
    message = "TLS requires a certificate" },
  { text = GOOD .. "secureClientPortAddress=::1\n",
    message = "secureClientPortAddress requires secureClientPort, which is not set" },
  { "ssl.clientAuth=maybe", "must be need, want or none, not 'maybe'" },
  { "ssl.enabledProtocols=TLSv1.3,TLS1.2", "not 'TLS1.2'" },
  { "ssl.keystore.location=/x", "did you mean 'ssl.keyStore.location'" },
  { text = GOOD .. "digestUsersFile=/x\nserver.1=a:1:2\nserver.2=b:1:2\ntickTime=x\n",
    message = "note: authentication and TLS protect only the client port: any host that can reach the quorum" },
  { text = GOOD .. "secureClientPort=0\nssl.keyStore.location=/x\ntickTime=x\n",
    message = "note: without ssl.trustStore.location, every TLS client is rejected" },
  { text = "dataDir=/x\nsecureClientPort=0\nssl.keyStore.location=/x\n",
    message = "without ssl.trustStore.location, every TLS client is rejected" },
  { text = GOOD .. "secureClientPort=0\nssl.keyStore.location=/x\nssl.keyStore.passwordPath=/none\n",
    message = "/none: No such file or directory" },
  -- HTTP
  { text = GOOD .. "admin.serverPort=65536\n", message = "admin.serverPort must be a whole number from 0 to 65535" },
  { "admin.commandURL=commands", "must be a path such as /commands, not 'commands'" },
  { "admin.commandURL=/", "must be a path such as /commands, not '/'" },
  { 'admin.commandURL=/a"b', "must be a path such as /commands" },
  { "admin.commandURL=/" .. ("x"):rep(64), "must be a path such as /commands" },
  -- members of an ensemble
  { "peerType=watcher", "peerType must be participant or observer, not '***'" },
  { "server.x=a:1:2", "invalid key server.x: expected server.NUMBER" },
  { "server.-1=a:1:2", "the server id must be from 0 to 9223372036854775806" },
  { "server.1=a", "must be HOST:2888:3888" },
  { "server.1=a:1", "must be HOST:2888:3888" },
  { 'server.1="a:1:2;3"', "contains quotes, which are part of a value: remove them" },
  { "server.1=a:1:2 # first", "contains a comment: move it to a line of its own" },
  { "server.1=[::1:1:2", "must be HOST:2888:3888" },
  { "server.1=a:1:2:observer:3", "must be HOST:2888:3888" },
  { "server.1=a:0:2", "has an invalid port" },
  { "server.1=a:1:65536", "has an invalid port" },
  { "server.1=a:1:2:learner", "has an invalid role" },
  { "server.1=a:1:1", "uses the same port as quorum port and election port" },
  { "server.1=a:1:2|b:1:2", "has several addresses" },
  { "server.1=a:1:2;b", "has an invalid client address after ';': expected PORT or ADDRESS:PORT" },
  { "server.1=a:1:2;b:65536", "has an invalid client address after ';': expected PORT or ADDRESS:PORT" },
  { "server.1=a:1:2;b:3:4", "has an invalid client address after ';': expected PORT or ADDRESS:PORT" },
  { text = GOOD .. "server.1=a:1:2:observer\n", message = "at least one must be a participant" },
  { text = GOOD .. "standaloneEnabled=false\n", message = "requires at least one server.N entry" },
  { text = GOOD .. "failoverDelay=2\n", message = "failoverDelay=2 is too short: set at least 100 milliseconds" },
  { "failoverDelay=1s", "failoverDelay must be a whole number" },
  { "group.1=1:2", "there is no entry server.2" },
  { "weight.1=2", "weight.N requires group.N entries" },
  { "group.x=1", "invalid key group.x: expected group.NUMBER" },
  { "group.1=1,2", "group.1 must be server ids separated by colons" },
  { "group.1=1:1", "group.1: server 1 already has a group on line" },
  { "weight.1=-1", "weight.1 must be a number from 0 to 2147483647, not '-1'" },
  { text = GOOD .. "group.1=1\ngroup.01=2\n", line = 4, message = "group.01 is already defined on line 3" },
  { text = GOOD .. "group.1=1:2\nweight.1=0\nweight.2=0\nserver.1=a:1:2\nserver.2=b:1:2\n",
    message = "even all voters together are not a quorum" },
  { "electionAlg=0", "only leader election algorithm 3 is supported, not '0'" },
  { text = GOOD .. "sslQuorum=true\nssl.quorum.trustStore.location=/x\nserver.1=a:1:2\nserver.2=b:1:2\n",
    message = "quorum TLS requires a certificate and its key: set ssl.quorum.keyStore.location" },
  { text = GOOD .. "portUnification=true\nssl.quorum.keyStore.location=/x\nserver.1=a:1:2\nserver.2=b:1:2\n",
    message = "the CA certificates that sign the members' certificates: set ssl.quorum.trustStore.location" },
  { text = GOOD .. "ssl.quorum.keyStore.location=/x\nserver.1=a:1:2\nserver.2=b:1:2\n",
    message = "note: ssl.quorum.keyStore.location has no effect without sslQuorum=true: traffic between members is" },
  { text = GOOD .. "sslQuorum=true\nportUnification=true\nserver.1=a:1:2\nserver.2=b:1:2\n",
    message = "note: portUnification=true allows plaintext connections to the quorum and election ports" },
  { text = GOOD .. "sslQuorum=true\nssl.quorum.clientAuth=want\nserver.1=a:1:2\nserver.2=b:1:2\n",
    message = "note: ssl.quorum.clientAuth allows connections without a certificate" },
  { "ssl.quorum.enabledProtocols=SSLv3", "ssl.quorum.enabledProtocols must list TLSv1.2 or TLSv1.3" },
  { "ssl.quorum.clientAuth=maybe", "must be need, want or none, not 'maybe'" },
  { "ssl.quorum.hostNameVerification=false", "did you mean 'ssl.quorum.hostnameVerification'" },
  { text = GOOD .. "quorum.auth.learnerRequireSasl=true\nserver.1=a:1:2\nserver.2=b:1:2",
    message = "learnerRequireSasl=true requires quorum.auth.enableSasl=true" },
  { text = GOOD .. "quorum.auth.serverRequireSasl=true\nserver.1=a:1:2\nserver.2=b:1:2",
    message = "serverRequireSasl=true requires quorum.auth.enableSasl=true and quorum.auth.learnerRequireSasl=true" },
  { text = GOOD .. "server.1=a:1:2\nserver.01=b:1:2\n", line = 4,
    message = "server.01 is already defined on line 3" },
  { text = GOOD .. "server.1=a:1:2\nserver.2=a:3:1\n", line = 4,
    message = "note: server.2 uses the same host and port as server.1 on line 3" },
  { text = GOOD .. "server.1=a:1:2\nserver.2=b:1:2\n",
    message = "cannot read DIR/refused/myid: No such file or directory; it must contain the id of "
      .. "this server, one of: 1, 2" },
}

-- What is taken, and `conf` shows; `says` stands in the log.
local TAKEN = {
  { name = "Apache's defaults", text = "", conf = {
    tickTime = "3000", minSessionTimeout = "6000", maxSessionTimeout = "60000",
    maxClientCnxns = "60", clientPortListenBacklog = "-1", serverId = "0",
    secureClientPort = "-1" } },
  { name = "numbers, trimmed and with a sign", text = "tickTime =  +500 \nmaxClientCnxns:0\n",
    conf = { tickTime = "500", minSessionTimeout = "1000", maxSessionTimeout = "10000",
      maxClientCnxns = "0" } },
  { name = "the last of two, and says so", text = "tickTime=1\ntickTime=2\n",
    conf = { tickTime = "2" }, says = "zoo.cfg:5: note: tickTime is ignored: it is set again on line 6" },
  { name = "comments and blank lines", text = "# c\r\n\r\n! c\r\n  nonsense = 1\r\n",
    says = "zoo.cfg:8: note: unknown key 'nonsense'" },
  { name = "a comment that ends in a backslash", text = "#c\\\nnonsense:1\n",
    says = "zoo.cfg:6: note: unknown key 'nonsense'" },
  { name = "a space as separator", text = "tickTime 1", conf = { tickTime = "1" } },
  { name = "a continued line", text = "tick\\\n   Time=9\n\nworse=1\n", conf = { tickTime = "9" },
    says = "zoo.cfg:8: note: unknown key 'worse'" },
  { name = "escapes", text = "tickTime\\=\\:\\ \\t\\u00e4\\u20ac\\ud83d\\ude80=1",
    says = "unknown key 'tickTime=: \t\195\164\226\130\172\240\159\154\128'" },
  { name = "an empty key", text = "=1", says = "unknown key ''" },
  { name = "a member list's version without members, and says so", text = "version=100000005\n",
    conf = {}, says = "note: version has no effect on a standalone server" },
  { name = "skipACL=true as off, and says so", text = "skipACL=true\n",
    conf = {}, says = "note: skipACL=true has no effect: only skipACL=yes turns it on" },
  { name = "a byte-order mark", before = "\239\187\191", text = "tickTime=5\n",
    conf = { tickTime = "5" } },
  { name = "lines of Windows, and none at the end", text = "tickTime=7\r\nmaxClientCnxns=3",
    conf = { tickTime = "7", maxClientCnxns = "3" } },
  { name = "limits of sessions", text = "minSessionTimeout=1\nmaxSessionTimeout=2\n",
    conf = { minSessionTimeout = "1", maxSessionTimeout = "2" } },
  { name = "a backlog", text = "clientPortListenBacklog=7\n",
    conf = { clientPortListenBacklog = "7" } },
  { name = "the sample that Apache ships", text = "initLimit=10\nsyncLimit=5\n",
    conf = { serverId = "0" } },
  { name = "one server line", text = "server.1=localhost:2888:3888\n", conf = { serverId = "0" } },
  { name = "history that is kept anyway", text = "autopurge.history=7d\n",
    says = "zoo.cfg: note: autopurge.history has no effect without autopurge.purgeInterval" },
  { name = "durations as commands take them", text = "autopurge.purgeInterval=1.5\nautopurge.history=1w 2 days\n",
    never_says = "has no effect" },
  { name = "a purge interval below a millisecond", text = "autopurge.purgeInterval=0.1ms\nautopurge.history=1d\n",
    never_says = "has no effect" },
  { name = "a purge interval with more decimals than a double holds", never_says = "has no effect",
    text = "autopurge.purgeInterval=0." .. ("0"):rep(30) .. "1d\nautopurge.history=1d\n" },
  { name = "what has no counterpart", text = "metricsProvider.maxQueueSize=5\n",
    says = "zoo.cfg:5: note: metricsProvider.maxQueueSize is ignored: metrics are collected on request" },
  { name = "backups over HTTP without its port", text = "admin.snapshot.enabled=true\n",
    says = "admin.snapshot.enabled=true has no effect, because the HTTP API is off" },
  { name = "an invalid interval between backups", text = "admin.rateLimiterIntervalInMS=5m\n",
    says = "admin.rateLimiterIntervalInMS is ignored" },
  { name = "no TLS for HTTP, if none is wanted", text = "admin.portUnification=false\nadmin.forceHttps=false\n" },
  { name = "the largest requests up to a limit", text = "jute.maxbuffer=99999999\n",
    says = "zoo.cfg:5: note: jute.maxbuffer is lowered to 33554432, the maximum: larger requests are rejected" },
  { name = "db.autocreate=false without a note", text = "db.autocreate=false\n", never_says = "db.autocreate" },
  { name = "db.autocreate=true without a note", text = "db.autocreate=true\n", never_says = "db.autocreate" },
  { name = "no forceSync=no", text = "forceSync=no\n",
    says = "forceSync=no is ignored: every write is flushed" },
  { name = "certificates that nobody sees", text = "ssl.keyStore.location=/x\n",
    says = "ssl.keyStore.location has no effect without secureClientPort or client.portUnification",
    conf = { secureClientPort = "-1" } },
  { name = "a TLS port without a key store, and leaves it closed",
    text = "secureClientPort=0\nsecureClientPortAddress=127.0.0.1\n",
    says = "note: secureClientPort stays closed: set ssl.keyStore.location", conf = { secureClientPort = "-1" } },
  { name = "Java's names of SSL beside TLS", text = "ssl.protocol=SSL\nssl.enabledProtocols=SSLv2Hello,SSLv3,TLSv1.2\n",
    says = "note: ssl.enabledProtocols: SSLv3 is ignored: only TLS is supported" },
  { name = "no further authentication", text = "authProvider.sasl=x.Y\n",
    says = "zoo.cfg:5: note: authProvider.sasl is ignored: only the authentication schemes" },
  { name = "what nobody could notice", text = "maxBatchSize=5\nnetty.x=1\n" },
  { name = "what Apache's pages on Kerberos have",
    text = "jaasLoginRenew=3600000\nkerberos.canonicalizeHostNames=true\n" },
  { name = "TLS between members where there are none", text = "sslQuorum=true\nssl.quorum.keyStore.type=PEM\n" },
  { name = "settings of TLS that are made elsewhere", text = "fips-mode=false\nsslQuorumReloadCertFiles=true\n",
    says = "zoo.cfg:5: note: fips-mode is ignored: FIPS mode is set in the OpenSSL configuration" },
  { name = "an audit log, which is always a file", text = "audit.enable=true\naudit.size=10M\naudit.impl.class=x.Y\n",
    says = "zoo.cfg:7: note: audit.impl.class is ignored: the audit log is always written to a file" },
}

describe("zoo.cfg", function()
  local dir

  setup(function()
    local pipe = io.popen("mktemp -d")
    dir = pipe:read("*l")
    pipe:close()
  end)

  teardown(function()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function run(name)
    return program.run({ ZKLUA, "server", name })
  end

  local function in_dir(text)
    return (text:gsub("DIR/", function() return dir .. "/" end))
  end

  -- The addresses come last, so that the line numbers stay.
  local function confined(text)
    for port, address in pairs(LOOPBACK) do
      if text:find(port .. "=", 1, true) then
        text = ("%s\n%s=127.0.0.1"):format(text, address)
      end
    end
    return in_dir(text)
  end

  for i, row in ipairs(BAD) do
    local case = row.text and row or { text = GOOD .. row[1] .. "\n", line = 3, message = row[2] }
    it(("refuses row %d: %s"):format(i, case.message), function()
      local name = write(dir .. "/zoo.cfg", confined(case.text))
      local result = run(name)
      assert.equal(2, result.code, result.stderr)
      local place = "zklua: " .. name .. (case.line and ":" .. case.line or "") .. ": "
      local said = false
      for line in result.stderr:gmatch("[^\n]+") do
        said = said or line:sub(1, #place) == place
          and line:find(in_dir(case.message), #place + 1, true) ~= nil
      end
      assert.is_true(said, result.stderr)
    end)
  end

  it("tells all errors at once", function()
    local result = run(write(dir .. "/zoo.cfg", "tickTime=x\ninitLimit=x\n"))
    local _, lines = result.stderr:gsub("\n", "")
    assert.equal(4, lines, result.stderr)
  end)

  it("tells no second error that follows from the first", function()
    local name = write(dir .. "/zoo.cfg", "dataDir=\nclientPort=99999\n")
    local result = run(name)
    assert.matches("^[^\n]*:1: dataDir has no value[^\n]*\n[^\n]*:2: clientPort must be a whole number from 0 to "
      .. "65535, not '99999'\n$", result.stderr)
  end)

  -- So does the file that Apache ZooKeeper's container image writes.
  for _, client in ipairs({ "0", "127.0.0.1:0", "[::1]:0" }) do
    local needs_ipv6 = client ~= "127.0.0.1:0"
    it("may have the port behind the one server: " .. client .. (needs_ipv6 and " #extra" or ""), function()
      if needs_ipv6 then
        capabilities.need(pending, "ipv6")
      end
      local server = zkserver.serve({ ZKLUA, "server", write(dir .. "/zoo.cfg",
        ("dataDir=%s/image\nserver.1=localhost:2888:3888;%s\n"):format(dir, client)) })
      local address = client:match("^(.*):0$") or "[::]"
      local text = server.process.stderr
      assert.truthy(text:find("serving at " .. address .. ":" .. server.port, 1, true), text)
      assert.equal(0, server:stop().code)
    end)
  end

  it("must be there, a file, and of a size that makes sense", function()
    local result = run(dir .. "/none.cfg")
    assert.equal(2, result.code)
    assert.truthy(result.stderr:find("none.cfg: No such file or directory", 1, true))
    result = run(dir)
    assert.equal(2, result.code)
    assert.truthy(result.stderr:find("Is a directory", 1, true), result.stderr)
    result = run(write(dir .. "/large.cfg", ("#"):rep(1024 * 1024 + 1)))
    assert.equal(2, result.code)
    assert.truthy(result.stderr:find("File too large", 1, true), result.stderr)
  end)

  for _, case in ipairs(TAKEN) do
    it("takes " .. case.name, function()
      local name = write(dir .. "/zoo.cfg", (case.before or "")
        .. ("dataDir=%s/data\nclientPort=0\nclientPortAddress=127.0.0.1\n"):format(dir)
        .. "4lw.commands.whitelist=conf\n" .. case.text)
      local server = zkserver.serve({ ZKLUA, "server", name })
      if case.never_says then
        assert.not_matches(case.never_says, server.process.stderr, 1, true)
      end
      if case.says then
        local text = server.process.stderr
        assert.truthy(text:find(case.says, 1, true), text)
      end
      local answer = server:four_letter("conf")
      for key, value in pairs(case.conf or {}) do
        assert.equal(value, answer:match("\n" .. key .. "=([^\n]*)"), answer)
      end
      assert.equal(tostring(server.port), answer:match("^clientPort=(%d+)"))
      assert.equal(0, server:stop().code)
    end)
  end
end)
