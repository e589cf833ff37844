-- `zklua preflight` on installations whose data a zklua server wrote, and beside one running Apache ZooKeeper.
-- interop/how_to_spec.lua runs it on an ensemble with TLS and SASL.
local apache = require("support.apache")
local certificates = require("support.certificates")
local cjson = require("cjson")
local files = require("support.file")
local java = require("support.java")
local old_server = require("support.old_server")
local patience = require("support.patience")
local program = require("support.program")
local store_files = require("c.store.files")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local PRIVATE, PUBLIC = tonumber("600", 8), tonumber("644", 8)
local JAAS = 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app="jaas-secret"; };\n'

-- The first reader of log.1 gets the file STALE_LOG, as if a server had completed an entry since.
local STALE_READ = [[
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
int open(const char *path, int flags, ...) {
    static int seen;
    const char *name = strrchr(path, '/');
    if (name && strcmp(name, "/log.1") == 0 && !seen++) path = getenv("STALE_LOG");
    return openat(AT_FDCWD, path, flags, 0600);
}
]]

--- Returns the exit status, the findings as "outcome check" -> finding, and the output.
local function preflight(words, env, servers)
  local argv = servers and { program.zklua(), "-s", servers } or { program.zklua() }
  for _, list in ipairs({ { "preflight", "--json" }, words }) do
    for _, word in ipairs(list) do
      argv[#argv + 1] = word
    end
  end
  local result, found, last = program.run(argv, { env = env }), {}, nil
  assert.are.equal("", result.stderr)
  for line in result.stdout:gmatch("[^\n]+") do
    last = cjson.decode(line)
    if last.check then
      found[last.outcome .. " " .. last.check] = last
    end
  end
  assert.are.equal(result.code == 0, last.safe)
  return result.code, found, result.stdout
end

--- The findings that prevent the switch, sorted.
local function blockers(found)
  local names = {}
  for name in pairs(found) do
    names[#names + 1] = (name:find("^unsafe") or name:find("^refused") or name:find("^differs")) and name or nil
  end
  table.sort(names)
  return names
end

local function shell(command)
  local result = program.run({ "sh", "-c", command })
  assert.are.equal(0, result.code, result.stderr)
  return result.stdout
end

describe("preflight #once", function()
  local made, dir

  local function configure(text, data)
    files.write(dir .. "/zoo.cfg", ("dataDir=%s/%s\nclientPort=0\nclientPortAddress=127.0.0.1\n%s")
      :format(dir, data or "plain", text or ""))
    assert(uv.fs_chmod(dir .. "/zoo.cfg", PRIVATE))
  end

  local function fill(data, text, write)
    configure(text, data)
    local server = zkserver.serve({ program.zklua(), "server", dir .. "/zoo.cfg" })
    local c = assert(zk.connect(server.connect_string, { request_max = 2 ^ 22 }))
    write(c)
    c:close()
    server:stop()
  end

  local function restore(data, snapshot)
    shell(("mkdir -p %s/%s/version-2"):format(dir, data))
    made:write(data .. "/version-2/snapshot.0", store_files.snapshot(snapshot))
    configure("", data)
  end

  local function private(name, text)
    assert(uv.fs_chmod(made:write(name, text), PRIVATE))
    return made:file(name)
  end

  setup(function()
    made = certificates.new()
    dir = made.directory
    fill("plain", "", function(c)
      assert(c:create("/app", "x", { acl = { zk.acl.digest("joe", "pw", "rwcda"), zk.acl.world("r") } }))
    end)
  end)

  teardown(function()
    made:remove()
  end)

  after_each(function()
    os.remove(dir .. "/java.env")
  end)

  it("reports each setting of zoo.cfg, java.env, the environment and the command line, and changes nothing", function()
    configure("tickTime=1000\nmaxBatchSize=10\nnoSuchThing=1\n")
    made:write("java.env", 'SERVER_JVMFLAGS="-Xmx1g -Dzookeeper.snapCount=5000"\n')
    local listing = ("find %s -printf '%%p %%s %%T@ %%C@\\n'"):format(dir)
    local before = shell(listing)
    local code, found = preflight({ dir, "--jvm-flags=-Dzookeeper.enforceQuota=true" },
      { JVMFLAGS = "-Dzookeeper.maxCnxns=7" })
    assert.are.equal(0, code)
    assert.are.same({ outcome = "applied", check = "tickTime", value = "1000", where = dir .. "/zoo.cfg:4",
      setting = true }, found["applied tickTime"])
    assert.are.equal("SERVER_JVMFLAGS", found["applied zookeeper.snapCount"].where)
    assert.are.equal("JVMFLAGS", found["applied zookeeper.maxCnxns"].where)
    assert.are.equal("--jvm-flags", found["applied zookeeper.enforceQuota"].where)
    assert.truthy(found["ignored maxBatchSize"] and found["ignored noSuchThing"] and found["ignored -Xmx1g"])
    assert.matches("loads: 5 nodes and 0 sessions", found["ok data"].what)
    assert.are.equal(before, shell(listing))
    local text = program.run({ program.zklua(), "preflight", "zoo.cfg" }, { cwd = dir }).stdout
    assert.matches("\napplied   zookeeper.snapCount=5000 (SERVER_JVMFLAGS)\n", text, 1, true)
    assert.matches("\nSafe to switch: %d+ applied, [^\n]*\n$", text)
  end)

  it("reports backups over HTTP that would stop", function()
    local key, http = "admin.snapshot.enabled", "admin.serverAddress=127.0.0.1\nadmin.serverPort=0\n"
    local enabled, joe = http .. key .. "=true\n", zk.acl.digest("joe", "pw")
    local sasl = "java.security.auth.login.config=" .. private("backup.jaas", JAAS) .. "\n"
    local function check(text, data, ...)
      configure(text, data)
      return (select(2, preflight({ dir, ... })))
    end
    local function differs(why, text, data)
      local found = check(text, data)
      assert.are.same({ "differs " .. key }, blockers(found))
      assert.is_nil(found["applied " .. key])
      assert.matches(why, found["differs " .. key].what, 1, true)
      return found["differs " .. key]
    end
    for name, acl in pairs({ restricted = { joe, zk.acl.ip("127.0.0.1") }, readable = { joe, zk.acl.world("r") },
      network = { zk.acl.ip("127.0.0.0/8") }, sasl = { zk.acl.sasl("ann") } }) do
      fill(name, sasl, function(c) assert(c:set_acl("/", acl)) end)
    end
    assert.truthy(check("")["warning http-backup"] and check(http)["warning http-backup"])
    assert.is_nil(check(http .. key .. "=false\n")["warning http-backup"])
    assert.is_nil(check("admin.enableServer=false\n")["warning http-backup"])
    assert.truthy(check(enabled, "restricted")["applied " .. key])
    differs("scheme 'world'", enabled)
    differs("scheme 'world'", enabled, "readable")
    differs("scheme 'ip'", enabled, "network")
    differs("no HTTP port", key .. "=true\n", "restricted")
    differs("only to a superuser", enabled .. "skipACL=yes\n", "restricted")
    local demand = enabled .. "enforce.auth.enabled=true\nenforce.auth.schemes="
    assert.matches("as a superuser %(.*%); then", differs("refuses 'ip'", demand .. "digest\n", "restricted").advice)
    assert.matches("as a superuser %(.*%); then", differs("scheme 'world'", demand .. "ip\n").advice)
    assert.truthy(check(demand .. "sasl\n" .. sasl, "sasl")["applied " .. key])
    assert.truthy(check(http, "plain", "--jvm-flags=-Dzookeeper." .. key .. "=true")["differs zookeeper." .. key])
    assert.are.same({}, blockers(check(enabled, "plain", "--accept", key)))
    for name, values in pairs({ ["admin.restore.enabled"] = { "true", "false" },
      ["admin.rateLimiterIntervalInMS"] = { "300000", "0" },
      ["IPAuthenticationProvider.usexforwardedfor"] = { "true", "false" } }) do
      assert.are.same({ "differs " .. name }, blockers(check(name .. "=" .. values[1] .. "\n")))
      assert.truthy(check(name .. "=" .. values[2] .. "\n")["applied " .. name])
    end
  end)

  it("rejects a second --env-file, whose flags would go unchecked", function()
    local result = program.run({ program.zklua(), "preflight", "--env-file", "a", "--env-file=b", dir })
    assert.are.equal(2, result.code)
    assert.matches("give --env-file only once", result.stderr, 1, true)
  end)

  it("only mentions a JAAS section without users", function()
    configure()
    local _, found, output = preflight({ "--jvm-flags=-Djava.security.auth.login.config="
      .. private("empty.jaas", "Server { x required; };"), dir .. "/zoo.cfg" })
    assert.are.same({}, blockers(found))
    assert.matches("no client can authenticate with SASL", output, 1, true)
  end)

  it("refuses what the server refuses, in the server's words", function()
    local jaas = made:write("public.jaas", JAAS)
    assert(uv.fs_chmod(jaas, PUBLIC))
    for _, text in ipairs({
      "sslQuorom=true\n", "tickTime=soon\n", "server.1=127.0.0.1:1:2\nserver.2=127.0.0.1:3:4\n", -- no myid
      "java.security.auth.login.config=" .. jaas .. "\n", "digestUsersFile=" .. dir .. "/missing\n",
      "secureClientPort=0\nsecureClientPortAddress=127.0.0.1\nssl.keyStore.location=" .. private("junk", "junk"),
      "admin.serverAddress=127.0.0.1\nadmin.serverPort=0\nadmin.forceHttps=true\nssl.quorum.keyStore.location=" .. dir
        .. "/junk",
    }) do
      configure(text)
      local code, found, output = preflight({ dir, "--accept", "sslQuorom,configuration,client-sasl,client-tls" })
      local start = program.run({ program.zklua(), "server", dir .. "/zoo.cfg" })
      local refusal = found[blockers(found)[#blockers(found)]]
      assert.are.same({ 1, "refused" }, { code, refusal.outcome })
      assert.are_not.equal(0, start.code)
      assert.matches(refusal.what, start.stderr, 1, true)
      assert.is_nil(output:find("jaas-secret", 1, true))
    end
    assert.are.same({ "refused configuration" }, blockers(select(2, preflight({ dir .. "/missing.cfg" }))))
    assert.are.equal(2, program.run({ program.zklua(), "preflight" }, { env = { ZOOCFGDIR = false } }).code)
  end)

  it("fails for a setting with another meaning, until it is accepted or the JVM has it too", function()
    configure("jute.maxbuffer=2000000\n")
    assert.are.same({ "differs jute.maxbuffer" }, blockers(select(2, preflight({ dir }))))
    local code, found = preflight({ dir, "--accept", "jute.maxbuffer" })
    assert.truthy(code == 0 and found["accepted jute.maxbuffer"])
    assert.are.equal(0, (preflight({ dir }, { JVMFLAGS = "-Djute.maxbuffer=2000000" })))
  end)

  it("fails for flags that only another launcher reads", function()
    configure()
    local _, found = preflight({ dir }, { KAFKA_OPTS = "-Dzookeeper.maxCnxns=7" })
    assert.are.same({ "unsafe start" }, blockers(found))
    assert.are.equal(0, (preflight({ dir }, { JAVA_OPTS = "-Xmx1g -javaagent:x.jar -Dlog4j.debug" })))
    local debian = made:write("environment", 'JAVA_OPTS="-Dzookeeper.maxCnxns=7"\n')
    finally(function() os.remove(debian) end)
    assert.are.same({ "differs configuration" }, blockers(select(2, preflight({ dir }))))
    assert.are.same({ "unsafe start" }, blockers(select(2, preflight({ dir, "--env-file", debian }))))
    made:write("environment", 'JAVA_OPTS="-Dzookeeper.sessionRequireClientSASLAuth=true"\n')
    assert.are.same({ "refused configuration" }, blockers(select(2, preflight({ dir }))))
  end)

  it("takes the same settings for secrets as zkServer.sh", function()
    configure("netty.apiSecret=hunter2\nmetricsProvider.ssl.keyPassword=hunter2\n")
    local env = made:write("tuning", "JVMFLAGS='-Dzookeeper.connection_throttle_tokens=5'\n")
    assert(uv.fs_chmod(env, PUBLIC))
    local _, found, output = preflight({ dir, "--env-file", env })
    assert.not_matches("can read the secrets", output)
    assert.equal("5", found["differs zookeeper.connection_throttle_tokens"].value)
    assert.not_matches("hunter2", output)
  end)

  it("opens the quorum key store, tries its certificate, and prints no password", function()
    made:write("plain/myid", "1\n")
    finally(function() os.remove(dir .. "/plain/myid") end)
    configure("initLimit=10\nsyncLimit=5\nsslQuorum=true\nserver.1=127.0.0.1:1:2\nserver.2=127.0.0.2:1:2\n")
    shell(("cp -r %s/plain %s/member && cd %s/member && rm version-2/zklua.* && sed -i s/plain/member/ ../zoo.cfg")
      :format(dir, dir, dir))
    local function try(options, password)
      made:issue("member", options):pkcs12("member", "store-secret")
      assert(uv.fs_chmod(made:file("member.p12"), PRIVATE))
      local _, found, output = preflight({ dir }, { SERVER_JVMFLAGS = ("-Dzookeeper.ssl.quorum.keyStore.location=%s "
        .. "-Dzookeeper.ssl.quorum.keyStore.password=%s -Dzookeeper.ssl.quorum.trustStore.location=%s")
        :format(made:file("member.p12"), password or "store-secret", made:file("ca.pem")) })
      assert.is_nil(output:find("-secret", 1, true))
      return blockers(found)
    end
    assert.are.same({}, try({ hosts = "IP:127.0.0.1" }))
    assert.are.same({ "refused quorum-tls" }, try({ hosts = "IP:127.0.0.1" }, "wrong-secret"))
    assert.are.same({ "unsafe quorum-tls" }, try({ hosts = "DNS:localhost" })) -- Apache finds it by reverse DNS
    assert.are.same({ "unsafe quorum-tls" }, try({ hosts = "IP:127.0.0.1", from = -3, to = -1 }))
  end)

  it("names the settings that TTL nodes, large nodes and SASL ACLs need", function()
    local needed = "-Dzookeeper.extendedTypesEnabled=true -Djute.maxbuffer=2000000 -Djava.security.auth.login.config="
      .. private("server.jaas", JAAS)
    fill("rich", needed:gsub("%-D", ""):gsub("zookeeper%.", ""):gsub(" ", "\n"), function(c)
      assert(c:create("/ttl", "", { ttl = 86400 }))
      assert(c:create("/large", ("x"):rep(1500000)))
      assert(c:create("/sasl", "", { acl = { zk.acl.sasl("app", "r") } }))
    end)
    configure("", "rich")
    local _, found = preflight({ dir })
    assert.are.same({ "unsafe acl-schemes", "unsafe large-nodes", "unsafe ttl" }, blockers(found))
    assert.matches("1 TTL node, such as /ttl", found["unsafe ttl"].what)
    assert.matches("/large with 1500006 bytes", found["unsafe large-nodes"].what)
    assert.matches("'sasl' is used by 1 node, such as /sasl", found["unsafe acl-schemes"].what)
    assert.are.equal(0, (preflight({ dir }, { JVMFLAGS = needed })))
  end)

  it("names emulate353TTLNodes for a TTL node of ZooKeeper 3.5.3", function()
    restore("old", { nodes = { { "/ttl", data = "", stat = { owner = "0x80000000000003e8" } } } })
    for _, text in ipairs({ "", "extendedTypesEnabled=true\n", "emulate353TTLNodes=true\n" }) do
      configure(text, "old")
      assert.matches("such as /ttl, in the format of ZooKeeper 3.5.3", select(2, preflight({ dir }))["unsafe ttl"].what)
    end
    configure("extendedTypesEnabled=true\nemulate353TTLNodes=true\n", "old")
    assert.are.equal(0, (preflight({ dir })))
  end)

  it("names digestAlg for the hashes of another algorithm", function()
    fill("sha256", "DigestAuthenticationProvider.digestAlg=SHA-256\n", function(c)
      local id = "joe:" .. ("A"):rep(43) .. "="
      assert(c:create("/mine", "", { acl = { { scheme = "digest", id = id, perms = "r" } } }))
    end)
    assert.are.equal(0, (preflight({ dir })))
    configure("", "sha256")
    assert.matches("SHA%-256", select(2, preflight({ dir }))["unsafe acl-schemes"].what)
  end)

  it("finds an unknown ACL scheme behind many digest ids that are no hashes", function()
    local acl = {}
    for i = 1, 40 do
      acl[i] = { 1, "digest", "joe:" .. ("x"):rep(100 + i) }
    end
    acl[#acl + 1] = { 1, "key", "1" }
    restore("schemes", { acls = { { 1, acl } }, nodes = { { "/a", data = "", acl = 1 } } })
    assert.are.same({ "unsafe acl-schemes" }, blockers(select(2, preflight({ dir }))))
  end)

  it("reads the files of options of a running JVM, and fails if it cannot", function()
    configure()
    for _, word in ipairs({ "@flags", "-XX:VMOptionsFile=flags", "@" .. dir .. "/flags" }) do
      made:write("flags", "-Dzookeeper.maxCnxns=7\n")
      local jvm = program.start({ "sh", "-c", "echo ready; read line", word,
        "org.apache.zookeeper.server.quorum.QuorumPeerMain", "zoo.cfg" }, { cwd = dir, stdin = true })
      finally(function() jvm:kill("sigkill") end)
      jvm:says("ready")
      assert.are.same({ "unsafe running-flags" }, blockers(select(2, preflight({ dir }))), word)
      assert.are.equal(0, (preflight({ dir }, { JVMFLAGS = "-Dzookeeper.maxCnxns=7" })))
      os.remove(dir .. "/flags")
      assert.matches("cannot read", select(2, preflight({ dir }))["unsafe running-flags"].what)
      jvm:kill("sigkill")
      jvm:finish()
    end
  end)

  it("finds a large write whose node is gone", function()
    fill("queue", "jute.maxbuffer=2000000\n", function(c)
      assert(c:create("/item", ("x"):rep(1500000)))
      assert(c:delete("/item"))
    end)
    configure("", "queue")
    assert.are.same({ "unsafe large-nodes" }, blockers(select(2, preflight({ dir }))))
  end)

  it("fails for a directory that is missing, empty, without snapshot or corrupt", function()
    local function after(command, text)
      shell(("cd %s && rm -rf copy && cp -r plain copy && cd copy/version-2 && %s"):format(dir, command))
      configure(text, "copy")
      return blockers(select(2, preflight({ dir })))
    end
    assert.are.same({ "unsafe data" }, after("rm -r ../../copy"))
    assert.is_nil(uv.fs_stat(dir .. "/copy"))
    assert.are.same({ "unsafe data" }, after("rm -r ../version-2"))
    assert.are.same({ "unsafe data" }, after("rm *"))
    assert.are.same({ "unsafe snapshot" }, after("rm snapshot.*"))
    assert.are.same({}, after("rm snapshot.*", "snapshot.trust.empty=true\n"))
    assert.are.same({ "refused data" }, after("rm zklua.*; printf X | dd of=log.1 bs=1 seek=40 conv=notrunc"))
  end)

  it("does not take an entry that a server is writing for corruption", function()
    shell(("cd %s && cp -r plain growing && rm growing/version-2/zklua.*"):format(dir))
    local log = made:read("growing/version-2/log.1")
    local stale = made:write("stale", log:sub(1, 16) .. ("\0"):rep(20) .. log:sub(37))
    shell(("unset LD_PRELOAD; cc -shared -fPIC -o %s/stale.so %s"):format(dir, made:write("stale.c", STALE_READ)))
    configure("", "growing")
    local code, found = preflight({ dir }, { STALE_LOG = stale, ASAN_OPTIONS = "verify_asan_link_order=0",
      LD_PRELOAD = dir .. "/stale.so " .. (os.getenv("LD_PRELOAD") or "") })
    assert.are.equal(0, code)
    assert.matches("at zxid 0x0$", found["ok data"].what)
    assert(os.rename(stale, made:file("growing/version-2/log.1")))
    assert.are.same({ "refused data" }, blockers(select(2, preflight({ dir }))))
  end)

  for kind, reason in pairs({ ["3.5"] = "ZooKeeper 3.5.10 are not tested", keeper = "this is ClickHouse Keeper" }) do
    it("fails for the version of a running server: " .. kind, function()
      local server = old_server.start(kind)
      finally(function() server:stop() end)
      restore("version", {})
      made:write("version/myid", "1\n")
      configure("initLimit=10\nsyncLimit=5\nserver.1=127.0.0.1:1:2\nserver.2=127.0.0.1:3:4\n", "version")
      patience.despite_pauses(function()
        assert.matches(reason, select(2, preflight({ dir }, nil, server.connect_string))["unsafe version"].what)
      end)
    end)
  end

  it("beside a running Apache ZooKeeper compares its flags and settings, and writes nothing", function()
    local provider = "org.apache.zookeeper.server.auth.KeyAuthenticationProvider"
    local flags = "-Dreadonlymode.enabled=false -Dzookeeper.forceSync=yes -Dzookeeper.snapCount=5000 "
      .. "-Dzookeeper.authProvider.1=" .. provider
    local server = apache.start({ build = java.REFERENCE, force_sync = true, properties = { ["file.encoding"] = "GBK",
      ["zookeeper.snapCount"] = 5000, ["zookeeper.authProvider.1"] = provider } })
    finally(function() server:stop() end)
    local c = assert(zk.connect(server.connect_string, { session_timeout = 60 }))
    local function check(expected, given, servers)
      local found
      patience.despite_pauses(function()
        found = select(2, preflight({ server.dir, "--accept", "zookeeper.authProvider.1" }, { JVMFLAGS = given },
          servers or server.connect_string))
        assert.are.same(expected, blockers(found))
      end)
      return found
    end
    local function change(from, to)
      files.write(server.dir .. "/zoo.cfg", (files.read(server.dir .. "/zoo.cfg"):gsub(from, to)))
    end
    local zxid = apache.four_letter(server, "srvr"):match("Zxid: %S+")
    local found = check({ "unsafe running-flags", "unsafe sessions" }, "")
    assert.matches("runs with a JVM flag for snapCount", found["unsafe running-flags"].what)
    assert.matches("standalone, version 3%.", found["ok health"].what)
    change("$", "sessionPassword=apache\n")
    check({}, flags)
    assert.are.equal(zxid, apache.four_letter(server, "srvr"):match("Zxid: %S+"))

    check({ "unsafe health" }, flags, "127.0.0.1:" .. apache.unused_port())
    change("tickTime=2000", "tickTime=3000")
    found = check({ "unsafe running-settings" }, flags)
    assert.matches("it runs with tickTime=2000, but the files give 3000", found["unsafe running-settings"].what)
    change("tickTime=3000", "tickTime=2000")

    assert(c:create("/key", "", { acl = { { scheme = "key", id = "1", perms = "r" } } }))
    assert(c:create("/节点", ""))
    c:close()
    found = check({ "refused digests", "unsafe acl-schemes" }, flags)
    assert.matches("'key' is used by 1 node", found["unsafe acl-schemes"].what)
  end)
end)
