-- What `zklua preflight` reports about certificates and TLS settings. Apache ZooKeeper 3.9.3 on Java 17 accepts each
-- certificate for which `differs` is expected here, unless the finding says otherwise.
local certificates = require("support.certificates")
local cjson = require("cjson")
local names = require("support.names")
local program = require("support.program")
local uv = require("luv")
local zkserver = require("support.zkserver")

local CA, LEAF = "basicConstraints=CA:true\n", "basicConstraints=CA:false\n"
local NETTY = "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n"

describe("preflight with TLS #once", function()
  local made, stores, env

  local function join(name, ...)
    local parts = {}
    for i, part in ipairs({ ... }) do
      parts[i] = made:read(part)
    end
    assert(uv.fs_chmod(made:write(name, table.concat(parts)), 384))
    return made:file(name)
  end

  --- Writes NAME.pem and NAME.key. Without `by` it is self-signed; with `extensions = ""` it is of version 1.
  local function issue(name, options)
    local function day(offset)
      return os.date("!%Y%m%d%H%M%SZ", os.time() + offset * 86400)
    end
    local key = options.bits and "-newkey rsa:" .. options.bits or "-newkey ec -pkeyopt ec_paramgen_curve:P-256"
    made:openssl(("req -new -config ca.cnf %s -nodes -keyout %s.key -out request -subj /CN=%s")
      :format(options.key and "-key " .. options.key or key, name, options.subject or name))
    local signer = options.by and ("-cert %s.pem -keyfile %s.key"):format(options.by, options.by)
      or ("-selfsign -keyfile %s.key"):format(name)
    made:write("extensions", options.extensions or CA)
    made:openssl(("ca -batch -notext -config ca.cnf %s -in request -out %s.pem -md %s -startdate %s -enddate %s %s")
      :format(signer, name, options.digest or "sha256", day(options.from or -2), day(options.to or 60),
        options.extensions == "" and "" or "-extfile extensions"))
    return name .. ".pem"
  end

  local function client(trust, key_store)
    return ("secureClientPort=0\nsecureClientPortAddress=127.0.0.1\nssl.keyStore.location=%s\n%s"):format(
      key_store or made:file("own.both"), trust and "ssl.trustStore.location=" .. trust .. "\n" or "")
  end

  local function quorum(trust, key_store, host)
    return ("sslQuorum=true\nssl.quorum.keyStore.location=%s\nssl.quorum.trustStore.location=%s\n"
      .. "server.1=%s:1:2\nserver.2=127.0.0.2:1:2\n"):format(key_store or made:file("own.both"), trust,
      host or "127.0.0.1")
  end

  local function configure(text)
    os.remove(made:file("data/zklua.auth")) -- an earlier server may have required more
    made:write("zoo.cfg", ("dataDir=%s\nclientPort=0\nclientPortAddress=127.0.0.1\n%s"):format(made:file("data"), text))
    assert(uv.fs_chmod(made:file("zoo.cfg"), 384))
    return made:file("zoo.cfg")
  end

  --- Returns the text of the findings by "outcome check".
  local function preflight(text, ...)
    local result = program.run({ program.zklua(), "preflight", "--json", configure(text), ... }, { env = env })
    assert.equal("", result.stderr)
    local found = {}
    for line in result.stdout:gmatch("[^\n]+") do
      local finding = cjson.decode(line)
      local name = ("%s %s"):format(finding.outcome or "", finding.check or "")
      found[name] = ("%s%s -> %s\n"):format(found[name] or "", finding.what or "", finding.advice or "")
    end
    assert.is_nil(found["refused configuration"])
    return found
  end

  local function trusting(...)
    return preflight(client(join("trust", "ca.pem", ...)))
  end

  setup(function()
    made, stores = certificates.new(), certificates.keytool_stores()
    env = { LD_PRELOAD = names(made:file("names")), TEST_NAMES = made.directory }
    -- The security level must not depend on the distribution.
    env.OPENSSL_CONF = made:write("level.cnf", "openssl_conf=a\n[a]\nssl_conf=b\n[b]\nsystem_default=c\n[c]\n"
      .. "CipherString=DEFAULT@SECLEVEL=2\n")
    join("own.both", issue("own", { by = "ca", extensions = "subjectAltName=IP:127.0.0.1\n" }), "own.key")
    assert(uv.fs_mkdir(made:file("data"), 448))
    made:write("data/myid", "1\n")
  end)

  teardown(function()
    made:remove()
    stores:remove()
  end)

  for _, case in ipairs({
    { "an expired CA", { from = -9, to = -1 }, "CA certificate expired on" },
    { "a CA that is not yet valid", { from = 5 }, "CA certificate is not valid until" },
    { "a CA with a short key", { bits = 1024 }, "CA certificate has a key of 1024 bits" },
    { "an expired intermediate CA", { by = "ca", from = -9, to = -1 }, "CA certificate expired on" },
    { "a CA for servers", { extensions = CA .. "extendedKeyUsage=serverAuth" }, "check its extendedKeyUsage" },
    { "a CA with an unknown critical extension", { extensions = CA .. "1.2.3.4=critical,ASN1:NULL" }, "critical ext" },
    { "an expired peer", { extensions = LEAF, from = -9, to = -1 }, "certificate expired on", peer = true },
    { "a peer with a short key", { extensions = LEAF, bits = 1024 }, "a key of 1024 bits", peer = true },
    { "a peer that may not sign", { extensions = "keyUsage=keyEncipherment" }, "check its keyUsage", peer = true },
  }) do
    it("reports " .. case[1] .. " in the trust store, as the server's log does", function()
      local finding = trusting(issue("odd", case[2]))["differs client-certificates"]
      for _, part in ipairs({ made:file("trust") .. ": ", case[3], "CN=odd", "-> replace this certificate" }) do
        assert.matches(part, finding, 1, true)
      end
      local name = case.peer and "odd" or "app"
      issue("app", { by = "odd", extensions = LEAF })
      local server = zkserver.serve({ program.zklua(), "server", made:file("zoo.cfg") }, { env = env })
      finally(function() server:stop() end)
      program.run({ "openssl", "s_client", "-connect", server:logs("tls:(127.0.0.1:%d+)"), "-cipher", "ALL@SECLEVEL=0",
        "-cert", made:file(name .. ".pem"), "-key", made:file(name .. ".key") })
      assert.matches(server:logs("rejected [%d.:]+ ([^\n]+)\n"), finding, 1, true)
    end)
  end

  for _, case in ipairs({
    { "a root that signed itself with SHA-1", { digest = "sha1" } },
    { "a trusted intermediate CA that is signed with SHA-1", { by = "ca", digest = "sha1" } },
    { "a root of version 1", { extensions = "" } },
    { "a peer's own certificate", { by = "ca", digest = "sha1", extensions = LEAF } },
    { "a CA whose key Java rejects too", { bits = 768 } },
    { "a CA without keyCertSign, which Java rejects too", { extensions = CA .. "keyUsage=digitalSignature" } },
  }) do
    it("does not report " .. case[1], function()
      local found = trusting(issue("odd", case[2]))
      assert.is_nil(found["differs client-certificates"] or found["warning client-certificates"])
      assert.matches("client certificates that are in no store could not be checked", found["info client-certificates"])
    end)
  end

  it("warns of a certificate in the last 4% of its lifetime", function()
    local function outcomes(from, to)
      local keys = join("dated.both", issue("dated", { by = "ca", from = from, to = to,
        extensions = "subjectAltName=IP:127.0.0.1\n" }), "dated.key")
      local found = preflight(client(made:file("ca.pem"), keys) .. quorum(made:file("ca.pem"), keys))
      return { found["warning client-tls"] ~= nil, found["warning quorum-tls"] ~= nil }
    end
    assert.same({ false, false }, outcomes(-28, 2))
    assert.same({ true, true }, outcomes(-351, 14))
  end)

  it("reports that members reject a certificate whose CA was revoked", function()
    issue("stolen", { by = "ca" })
    local own = issue("of_stolen", { by = "stolen", extensions = "subjectAltName=IP:127.0.0.1\n" })
    made:revoke("stolen")
    local found = preflight(quorum(join("trust", "ca.pem", "ca.crl"), join("keys", own, "stolen.pem", "of_stolen.key")))
    assert.matches("CA certificate was revoked (CN=stolen)", found["unsafe quorum-tls"], 1, true)
  end)

  it("refuses a CRL in DER format in a PEM trust store", function()
    made:crl("list", "ca", -1, 30)
    made:openssl("crl -in list.pem -outform DER -out list.der")
    assert.matches("is in DER format", trusting("list.der")["refused client-tls"])
    assert.matches("is in DER format", preflight(quorum(join("trust", "ca.pem", "list.der")))["refused quorum-tls"])
  end)

  it("does not report an expired CA beside its renewal, unless the key is new", function()
    issue("old", { subject = "root", from = -9, to = -1 })
    issue("renewed", { subject = "root", key = "old.key" })
    issue("rekeyed", { subject = "root" })
    assert.is_nil(trusting("old.pem", "renewed.pem")["differs client-certificates"])
    assert.is_nil(trusting("renewed.pem", "old.pem")["differs client-certificates"])
    assert.matches("expired on", trusting("rekeyed.pem", "old.pem")["differs client-certificates"])
  end)

  it("reports an issued certificate of version 1 as a difference only if it is known to be a CA", function()
    issue("v1", { by = "ca", extensions = "" })
    assert.matches("version 1.*if it is a CA", trusting("v1.pem")["warning client-certificates"])
    issue("below", { by = "v1", extensions = LEAF })
    assert.matches("version 1", trusting("v1.pem", "below.pem")["differs client-certificates"])
  end)

  it("reports what only zklua trusts or enforces", function()
    local function differs(found)
      return found["differs client-certificates"]
    end
    assert.matches("trusts CN=twice.*same subject",
      differs(trusting(issue("first", { subject = "twice" }), issue("second", { subject = "twice" }))))
    assert.matches("CN=odd has no basicConstraints",
      differs(trusting(issue("odd", { extensions = "keyUsage=keyCertSign,digitalSignature" }))))
    made:issue("gone"):revoke("gone")
    assert.matches("revocation lists", differs(trusting("ca.crl")))
    made:pkcs12("own", "secret")
    assert.matches("trusts CN=ca,O=Specs.*keytool has not marked it",
      differs(preflight(client(made:file("own.p12")) .. "ssl.trustStore.password=secret")))
    for _, name in ipairs({ "trust.p12", "trust.jks", "trust-legacy.p12" }) do
      assert.is_nil(differs(preflight(client(stores:file(name)) .. "ssl.trustStore.password=trusted")))
    end
  end)

  it("checks the trust store for members and HTTPS, but not if it is unused", function()
    local trust = join("trust", "ca.pem", issue("odd", { extensions = CA .. "extendedKeyUsage=clientAuth" }))
    assert.matches("not valid for server authentication", preflight(quorum(trust))["differs quorum-certificates"])
    assert.is_nil(preflight(client(trust))["differs client-certificates"])
    trust = join("trust", "ca.pem", issue("odd", { from = -9, to = -1 }))
    local https = quorum(trust) .. "admin.serverPort=0\nadmin.serverAddress=127.0.0.1\nadmin.forceHttps=true\n"
    assert.is_nil(preflight(https)["differs https-certificates"])
    assert.matches("expired", preflight(https .. "admin.needClientAuth=true")["differs https-certificates"])
    local found = preflight(client(trust) .. "ssl.clientAuth=none")
    assert.is_nil(found["differs client-certificates"] or found["info client-certificates"])
    found = preflight(client(trust), "--accept", "client-certificates")
    assert.matches("expired", found["accepted client-certificates"])
  end)

  it("lists at most 20 findings for a port", function()
    local parts = {}
    for i = 1, 21 do
      parts[i] = issue("many" .. i, { from = -9, to = -1 })
    end
    local function findings(count)
      return trusting((table.unpack or unpack)(parts, 1, count))["differs client-certificates"]
    end
    assert.not_matches("not listed", findings(20))
    assert.matches("CN=many20.*1 more findings", findings(21))
  end)

  it("reports the certificates of a key store that OpenSSL does not present", function()
    local ca = made:file("ca.pem")
    local function key_store(issuer, options)
      issue("issuer", issuer)
      options = options or { extensions = "subjectAltName=IP:127.0.0.1" }
      options.by = "issuer"
      return join("keys", issue("leaf", options), "issuer.pem", "leaf.key")
    end
    assert.matches("keys: CA certificate is signed with SHA%-1.*CN=issuer.*leaves it out",
      preflight(client(ca, key_store({ by = "ca", digest = "sha1" })))["differs client-certificates"])
    assert.matches("signed with SHA%-1.*CN=leaf.*reissue it",
      preflight(client(ca, key_store({ by = "ca" }, { digest = "sha1" })))["refused client-tls"])
    assert.matches("a test handshake with .* too weak",
      preflight(client(made:file("issuer.pem"), key_store({ bits = 1024 })))["unsafe client-certificates"])
    assert.matches("CN=issuer.*extendedKeyUsage", preflight(quorum(ca,
      key_store({ by = "ca", extensions = CA .. "extendedKeyUsage=serverAuth" })))["differs quorum-certificates"])
    local any = key_store({ by = "ca" }, { extensions = "extendedKeyUsage=anyExtendedKeyUsage" })
    assert.matches("CN=leaf.*extendedKeyUsage", preflight(quorum(ca, any))["differs quorum-certificates"])
    assert.is_nil(preflight(quorum(ca, key_store({ by = "ca" })))["differs quorum-certificates"])
  end)

  it("reports keys for other subjects, among which only Apache ZooKeeper chooses", function()
    local function differs(name)
      local text = client(made:file("ca.pem"), stores:file(name)) .. "ssl.keyStore.password=secret"
      return preflight(text)["differs client-certificates"]
    end
    assert.is_nil(differs("rsa.jks") or differs("several.jks")) -- its other keys are expired, or for clients
    local result = program.run({ "keytool", "-importkeystore", "-noprompt", "-srckeystore", stores:file("ec.jks"),
      "-srcstorepass", "secret", "-destkeystore", stores:file("rsa.jks"), "-deststorepass", "secret" })
    assert.equal(0, result.code, result.stderr)
    assert.matches("zklua always presents CN=.*may also choose CN=", differs("rsa.jks"))
  end)

  it("resolves the member's host to check a certificate for an address", function()
    local function check(host)
      return preflight(quorum(made:file("ca.pem"), nil, host))
    end
    made:write("right.test", "127.0.0.5 127.0.0.1")
    made:write("wrong.test", "127.0.0.2")
    assert.truthy(check("right.test")["ok quorum-tls"])
    local wrong = check("wrong.test")["unsafe quorum-tls"]
    assert.matches("valid for 127.0.0.1, not for wrong.test or an address that it resolves to %-> issue the", wrong)
    assert.not_matches("reverse", wrong)
    assert.matches("not for none.test, which could not be resolved", check("none.test")["unsafe quorum-tls"])
    assert.matches("wildcard address", check("0.0.0.0")["warning quorum-certificates"])
  end)

  local GCM, AES = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_AES_128_GCM_SHA256"
  -- The first line is the setting under test. Without a pattern, it does not differ.
  for _, case in ipairs({
    { "ssl.protocol=TLSv1.2", "enables TLSv1.2, and zklua TLSv1.2,TLSv1.3" },
    { "ssl.protocol=TLSv1.3" },
    { "ssl.protocol=TLS", "fails every handshake" },
    { "ssl.protocol=TLSv1.2\nssl.enabledProtocols=TLSv1.3,TLSv1.2" },
    { "ssl.enabledProtocols=TLSv1.3,TLSv1.2" },
    { "ssl.enabledProtocols=TLSv1.2", "only a minimum" },
    { "ssl.enabledProtocols=TLSv1.1,TLSv1.2,TLSv1.3", "Java disables" },
    { "ssl.quorum.protocol=TLSv1.3", "enables TLSv1.2,TLSv1.3, and zklua TLSv1.3:" },
    { "ssl.quorum.protocol=TLSv1.2", "only a minimum" },
    { "ssl.quorum.protocol=TLS" },
    { "ssl.quorum.enabledProtocols=TLSv1.3" },
    { "ssl.ciphersuites=" .. GCM .. "," .. AES .. ",TLS_EMPTY_RENEGOTIATION_INFO_SCSV" },
    { "ssl.ciphersuites=" .. AES },
    { "ssl.ciphersuites=" .. GCM, "no TLS 1.3 suite" },
    { "ssl.ciphersuites=TLS_DHE_RSA_WITH_AES_128_GCM_SHA256," .. GCM .. "," .. AES, "cannot use TLS_DHE[%w_]+ %-" },
    { "ssl.quorum.ciphersuites=TLS_ECDH_RSA_WITH_AES_128_CBC_SHA," .. GCM .. "," .. AES, "cannot use TLS_ECDH_RSA" },
    { "ssl.clientHostnameVerification=true", "IP address" },
    { "ssl.clientHostnameVerification=false" },
    { "ssl.allowReverseDnsLookup=true" },
    { "ssl.allowReverseDnsLookup=true\nssl.clientHostnameVerification=true", "reverse DNS" },
    { "ssl.quorum.allowReverseDnsLookup=true", "reverse DNS" },
    { "ssl.quorum.allowReverseDnsLookup=false" },
    { "ssl.quorum.handshakeDetectionTimeoutMillis=20000\nportUnification=true", "10000 ms" },
    { "fips-mode=true", "does not check the host names" },
    { "fips-mode=true\nssl.quorum.hostnameVerification=false" },
    { "fips-mode=false" },
    { "netty.server.outstandingHandshake.limit=-1", "no limit" },
    { "netty.server.outstandingHandshake.limit=50" },
    { "client.portUnification=true", "Netty" },
    { "client.portUnification=true\n" .. NETTY },
    { "client.certReload=false", "always reloads" },
    { "sslQuorumReloadCertFiles=false", "always reloads" },
    { "sslQuorumReloadCertFiles=true" },
  }) do
    it((case[2] and "reports " or "does not report ") .. case[1]:gsub("\n", " "), function()
      local ca, key = made:file("ca.pem"), case[1]:match("^[^=]+")
      local found = preflight(client(ca) .. quorum(ca) .. case[1])
      if case[2] then
        assert.matches(case[2], found["differs " .. key])
      else
        assert.truthy(found["applied " .. key] or found["ignored " .. key])
      end
    end)
  end

  it("compares JVM flags too, and only where TLS is used", function()
    local flags = "-Dzookeeper.ssl.protocol=TLSv1.2 -Djdk.tls.namedGroups=secp384r1 -Dzookeeper.client.certReload=false"
    local with = preflight(client(made:file("ca.pem")), "--jvm-flags", flags)
    local without = preflight("", "--jvm-flags", flags)
    for name in flags:gmatch("%-D([^=]+)") do
      assert.truthy(with["differs " .. name], name)
      assert.is_nil(without["differs " .. name])
    end
  end)
end)
