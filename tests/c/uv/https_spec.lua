--- HTTPS on the port of the HTTP API, asked by curl.
local certificates = require("support.certificates")
local program = require("support.program")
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

  it("keeps the server from starting if its key store cannot be read", function()
    local result = program.run(command("admin.forceHttps=true", "ssl.quorum.keyStore.password=wrong"))
    assert.not_equal(0, result.code)
    assert.matches("ec.jks: wrong password", result.stderr, 1, true)
  end)
end)
