--- HTTPS on the port of the HTTP API, asked by curl.
local certificates = require("support.certificates")
local files = require("support.file")
local program = require("support.program")
local zk = require("zklua")
local zkserver = require("support.zkserver")

describe("HTTPS of a server #once", function()
  local made, server, port

  setup(function()
    made = certificates.keytool_stores()
    made:openssl("pkcs12 -in rsa.p12 -passin pass:secret -nodes -out client.pem")
  end)

  teardown(function()
    made:remove()
  end)

  after_each(function()
    if server then
      server:stop()
      server = nil
    end
    os.remove(made:file("data/zklua.auth")) -- the next case may require less
  end)

  local function command(...)
    return { program.zklua(), "server", made:write("zoo.cfg", table.concat({
      "dataDir=" .. made:file("data"), "clientPort=0", "clientPortAddress=127.0.0.1", "admin.serverPort=0",
      "admin.serverAddress=127.0.0.1", "ssl.quorum.keyStore.location=" .. made:file("ec.jks"),
      "ssl.quorum.keyStore.password=secret", "ssl.quorum.trustStore.location=" .. made:file("trust.jks"), ...
    }, "\n") .. "\n") }
  end

  local function serve(...)
    server = zkserver.serve(command(...))
    port = server:logs("admin HTTP server listening at [%d.]+:(%d+)")
  end

  local function curl(scheme, path, ...)
    return program.run({ "curl", "-sS", "--noproxy", "*", "--cacert", made:file("ca.pem"),
      ("%s://127.0.0.1:%s%s"):format(scheme, port, path), ... })
  end

  it("is served beside HTTP with admin.portUnification, with the same answers", function()
    serve("admin.portUnification=true")
    local plain = curl("http", "/commands").stdout
    assert.matches("/commands/ruok", plain, 1, true)
    assert.equal(plain, curl("https", "/commands").stdout)
    assert.equal(plain, curl("https", "/commands", "--tls-max", "1.2", "-H", "Connection: close").stdout)
    assert.matches("^HTTP/1.1 200 .*\r\n\r\n$", curl("https", "/commands", "--head").stdout)
    assert.matches("^HTTP/1.1 431 ", curl("https", "/live", "-i", "-H", "X: " .. ("x"):rep(20000)).stdout)
    assert.equal("live\n1live\n0", curl("https", "/live?[1-2]", "-w", "%{num_connects}").stdout)
  end)

  it("is the only protocol with admin.forceHttps, and can require a client certificate", function()
    serve("admin.forceHttps=true", "admin.needClientAuth=true")
    assert.equal("live\n", curl("https", "/live", "--cert", made:file("client.pem")).stdout)
    for _, scheme in ipairs({ "http", "https" }) do
      local result = curl(scheme, "/live")
      assert.same({ true, "" }, { result.code ~= 0, result.stdout })
    end
  end)

  it("lists paths only to a certificate if clients need one", function()
    local function status(address, scheme, ...)
      serve("admin.portUnification=true", "admin.needClientAuth=true", "clientPortAddress=" .. address,
        "secureClientPort=0", "secureClientPortAddress=127.0.0.1", "ssl.keyStore.location=" .. made:file("ec.jks"),
        "ssl.keyStore.password=secret", "ssl.trustStore.location=" .. made:file("trust.jks"))
      local result = curl(scheme, "/commands/dump", "-i", ...)
      server:stop()
      server = nil
      return result.stdout:match("^HTTP/1.1 (%d+)")
    end
    assert.equal("401", status("127.0.0.1", "http", "-H", "Authorization: digest any:body"))
    assert.equal("200", status("127.0.0.1", "https", "--cert", made:file("client.pem")))
    assert.equal("200", status("0.0.0.0", "http")) -- the plaintext port accepts any client
  end)

  it("sends a snapshot to a certificate that the ACL of / names, or to the superuser's", function()
    local subject = program.run({ "openssl", "x509", "-in", made:file("client.pem"), "-noout", "-subject", "-nameopt",
      "RFC2253" }).stdout:match("subject=([^\n]*)")
    local function start(...)
      if server then
        server:stop()
      end
      serve("admin.portUnification=true", "admin.needClientAuth=true", "admin.snapshot.enabled=true",
        "admin.rateLimiterIntervalInMS=0", "secureClientPort=0", "secureClientPortAddress=127.0.0.1",
        "ssl.keyStore.location=" .. made:file("ec.jks"), "ssl.keyStore.password=secret",
        "ssl.trustStore.location=" .. made:file("trust.jks"), ...)
    end
    local function download(scheme, ...)
      return curl(scheme, "/commands/snapshot", "--cert", made:file("client.pem"), "-H", "Authorization: x509", "-o",
        made:file("download"), "-w", "%{http_code} %{exitcode}", ...).stdout
    end
    start("X509AuthenticationProvider.superUser=" .. subject)
    assert.same({ "200 0", "401 0" }, { download("https"), download("http") })

    start()
    assert.equal("403 0", download("https"))
    local c = assert(zk.connect(server.connect_string))
    assert(c:create("/large", ("0123456789"):rep(100000)))
    local zxid = assert(c:set("/", "")).mzxid + 1
    assert(c:set_acl("/", zk.acl.x509(subject)))
    assert.equal("200 0", download("https", "-G", "-d", "streaming=false"))
    for _, connection in ipairs({ "keep-alive", "close" }) do
      assert.equal("200 0", download("https", "-H", "Connection: " .. connection))
      assert.is_true(files.read(made:file("download")) ==
        files.read(made:file(("data/version-2/snapshot.%x"):format(zxid))))
    end
    c:close()
  end)

  it("keeps the server from starting if its key store cannot be read", function()
    local result = program.run(command("admin.forceHttps=true", "ssl.quorum.keyStore.password=wrong"))
    assert.not_equal(0, result.code)
    assert.matches("ec.jks: wrong password", result.stderr, 1, true)
  end)
end)
