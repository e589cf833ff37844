-- Servers that are reached through TLS: Apache's own port for it, and a front of ours that a spec can do things to.
local apache = require "support.apache"
local certificates = require "support.certificates"
local child = require "support.child"
local core = require "zklua.core"
local facades = require "zklua.facade"
local fronts = require "support.tls_front"
local nginx = require "support.nginx"
local patience = require "support.patience"
local program = require "support.program"
local runtimes = require "zklua.runtime"
local tls = require "zklua.session.tls"
local uv = require "luv"

local made, zk

local function shown(name)
  return { cert = made:file(name .. ".pem"), key = made:file(name .. ".key") }
end

-- What a client of ours shows, and whom it trusts.
local function as(name, more)
  local options = name and shown(name) or {}
  options.ca = made:file("ca.pem")
  for key, value in pairs(more or {}) do
    options[key] = value
  end
  return options
end

describe("through TLS", function()
  setup(function()
    made = certificates.new()
    made:issue("server", { hosts = "DNS:localhost,IP:127.0.0.1" })
    made:issue("app", { subject = [[/C=DE/O=Specs, Inc/OU=a\+b/emailAddress=a@b.c/CN= Jürgen "x" #1;]] })
  end)

  teardown(function()
    made:remove()
  end)

  before_each(function()
    zk = facades.new(runtimes.new({ log = function() end }))
  end)

  after_each(function()
    zk.runtime:close(1)
  end)

  it("a client refuses a CA file with a revocation list in DER format, and keeps one that it has loaded", function()
    made:crl("list", "ca", -1, 30)
    made:openssl("crl -in list.pem -outform DER -out list.der")
    local lines, options = {}, { ca = made:write("mixed.pem", made:read("ca.pem") .. made:read("list.der")) }
    local runtime = runtimes.new({ log = function(_, line) lines[#lines + 1] = line end })
    finally(function() runtime:close(1) end)
    assert.matches("mixed.pem: a revocation list (CRL) is in DER", select(2, tls.context(runtime, options)), 1, true)
    made:write("mixed.pem", made:read("ca.pem"))
    local loaded = assert(tls.context(runtime, options))
    made:write("mixed.pem", made:read("ca.pem") .. made:read("list.der"))
    assert.equal(loaded, tls.context(runtime, options))
    assert.matches("is in DER format.*continuing with the previously loaded files", table.concat(lines))
  end)

  describe("to Apache's server #slow", function()
    local server, address

    setup(function()
      made:pkcs12("server", "secret")
      local port = apache.unused_port()
      server = apache.start({
        config = {
          secureClientPort = port, secureClientPortAddress = "127.0.0.1",
          ["ssl.keyStore.location"] = made:file("server.p12"), ["ssl.keyStore.password"] = "secret",
          ["ssl.keyStore.type"] = "PKCS12",
          ["ssl.trustStore.location"] = made:file("ca.pem"), ["ssl.trustStore.type"] = "PEM",
          ["ssl.clientAuth"] = "want",
        },
        properties = { ["zookeeper.serverCnxnFactory"] = "org.apache.zookeeper.server.NettyServerCnxnFactory" },
      })
      address = "tls:localhost:" .. port
    end)

    teardown(function()
      server:stop()
    end)

    it("reads and writes, as whom the certificate is for", function()
      local c = assert(zk.connect(address, { tls = as("app") }))
      local large = ("x"):rep(500000)
      assert(c:set("/large", large, { create = true }))
      assert.equal(large, (c:get("/large")))
      local user
      for _, identity in ipairs(assert(c:whoami())) do
        user = identity.scheme == "x509" and identity.user or user
      end
      -- Java has written that name; ours is the same to the last byte.
      local near = assert(core.tls(as("app"))):connection("localhost")
      local options = as("server", { server = true })
      local far = assert(core.tls(options)):connection()
      far:feed((near:feed() == "" and near:output()))
      near:feed(far:output())
      far:feed(near:output())
      assert.equal(user, far:about().subject)
      assert.matches("Jürgen", user)
    end)

    it("a program that just ends takes its session along", function()
      local c = assert(zk.connect(server.connect_string))
      local output, status = child.run(([[
        local zk = require "zklua"
        local c = assert(zk.connect(%q, { tls = { ca = %q } }))
        assert(c:create("/mine", "", { ephemeral = true }))
      ]]):format(address, made:file("ca.pem")), address, 60)
      assert.are.same({ "", 0 }, { output, status })
      assert.is_true(apache.wait_for(10, function() return not c:exists("/mine") end))
    end)

    it("verbs need the authority by a variable, or by rc.lua, and reach it for four-letter words, too", function()
      local function run(env, ...)
        env.HOME, env.XDG_CONFIG_HOME = made.directory, made.directory
        return program.run({ program.zklua(), "-s", address, ... }, { env = env })
      end
      local result = run({ ZKLUA_TLS_CA = made:file("ca.pem") }, "get", "/zookeeper/quota")
      assert.are.same({ 0, "" }, { result.code, result.stderr })
      patience.until_message(1, "authority", function(timeout)
        result = run({}, "-timeout", tostring(timeout * 1000), "ls", "/")
        assert.equal(3, result.code)
        return nil, result.stderr
      end)
      assert.matches("certificate was issued by an untrusted certificate authority: CN=ca,O=Specs", result.stderr, 1,
        true)
      os.execute("mkdir -p '" .. made:file("zklua") .. "'")
      made:write("zklua/rc.lua", ("tls = { ca = %q }\n"):format(made:file("ca.pem")))
      local tries = 0
      repeat -- a server has a second to say who it is
        result, tries = run({}, "status"), tries + 1
      until result.code == 0 or tries == 20
      assert.are.same({ 0, "" }, { result.code, result.stderr })
      assert.matches("standalone", result.stdout)
    end)

    it("works from the workers of nginx", function()
      nginx.with({ server = ([[
        location /get {
          content_by_lua_block {
            local scheduler = require("zklua.scheduler.ngx").new()
            local zk = require("zklua.facade").new(require("zklua.runtime").new({ scheduler = scheduler }))
            local c = assert(zk.connect("%s", { tls = { ca = "%s" }, timeout = 30 }))
            ngx.say(#c:children("/") > 0)
            c:close()
          }
        }]]):format(address, made:file("ca.pem")) }, function(host)
        assert.equal("true\n", host:get("/get"))
      end)
    end)
  end)

  describe("to one that things are done to", function()
    local server, front

    setup(function()
      server = apache.shared()
    end)

    before_each(function()
      local options = shown("server")
      options.verify = "unchecked"
      front = fronts.start(server.port, options)
    end)

    after_each(function()
      front:stop()
    end)

    local function connect(host, options, more)
      more = more or {}
      more.tls = options
      return zk.connect(host .. ":" .. front.port .. apache.fresh_path("tls"), more)
    end

    it("a lost connection is made again, and knows the server", function()
      local c = assert(connect("localhost", as()))
      assert(c:ensure("/"))
      assert.is_false(front.last.resumed)
      front:cut()
      assert(c:children("/"))
      assert.is_true(front.last.resumed)
    end)

    for _, case in ipairs({
      { "whose name is another", "127.0.0.1", { server_name = "db" },
        "certificate is valid for localhost, 127.0.0.1, not for db; connect to one of the certificate's names, or set "
          .. "tls.server_name or ZKLUA_TLS_SERVER_NAME to one" },
      { "whose authority nobody knows", "localhost", { ca = false },
        "certificate was issued by an untrusted certificate authority: CN=ca,O=Specs; set tls.ca or ZKLUA_TLS_CA" },
    }) do
      it("one is not connected to a server " .. case[1], function()
        local options = as(nil, case[3])
        options.ca = options.ca or nil
        local c, message, code = patience.until_message(0.25, case[4], function(timeout)
          return connect(case[2], options, { timeout = timeout })
        end)
        assert.are.same({ nil, "TIMEOUT" }, { c, code })
        assert.matches(case[4], message, 1, true)
        assert.is_nil(front.last)
      end)
    end

    it("a server that wants a certificate says so", function()
      local strict = fronts.start(server.port, as("server"))
      local c, message = patience.until_message(0.25, "requires a client certificate", function(timeout)
        return zk.connect("localhost:" .. strict.port, { timeout = timeout, tls = as() })
      end)
      assert.is_nil(c)
      assert.matches("peer requires a client certificate, but none is configured; set tls.cert and tls.key", message, 1,
        true)
      strict:stop()
    end)

    it("files that are not there are told at once", function()
      local c, message, code = connect("localhost", { ca = "/nowhere.pem" })
      assert.are.same({ nil, "NOTCONNECTED" }, { c, code })
      assert.matches("/nowhere.pem: No such file or directory", message, 1, true)
    end)

    it("a server without TLS gets not a byte of ours, and is named", function()
      local c, message = patience.until_message(0.25, "check that this is the server's TLS port", function(timeout)
        return zk.connect("tls:" .. server.connect_string, { timeout = timeout })
      end)
      assert.is_nil(c)
      assert.matches("during the TLS handshake; check that this is the server's TLS port", message, 1, true)
    end)

    it("who asks for another handshake is refused that", function()
      local peer = program.start({ "openssl", "s_client", "-tls1_2", "-connect", "localhost:" .. front.port },
        { stdin = true, env = { LD_PRELOAD = false } })
      peer:says("Verify return code")
      uv.write(peer.input, "R\n")
      peer:says("no renegotiation", "stderr")
      peer:kill("sigterm")
      peer:finish()
    end)

    it("nobody checks where that is asked for", function()
      assert(connect("127.0.0.1", { verify = false }))
      local c, message = patience.until_message(0.25, "untrusted certificate authority", function(timeout)
        return connect("127.0.0.1", { verify = true }, { timeout = timeout }) -- and only there
      end)
      assert.is_nil(c)
      assert.matches("untrusted certificate authority", message, 1, true)
    end)
  end)

  it("gives OpenSSL's reason if its configuration has no ciphers", function()
    made:write("null.cnf", "openssl_conf = init\n[init]\nproviders = all\n[all]\nnull = null\n[null]\nactivate = 1\n")
    local result = program.run({ program.zklua(), "-s", "tls:localhost:1", "ls", "/" },
      { env = { OPENSSL_CONF = made:file("null.cnf") } })
    assert.matches("OpenSSL cannot create a context: [^;]+; check its configuration", result.stderr)
  end)

  it("says what to install where there is no OpenSSL, and the rest works", function()
    made:write("libssl.so.3", "")
    made:write("libssl.so.4", "")
    local function run(server)
      return program.run({ program.zklua(), "-s", server, "ls", "/" }, { env = { LD_LIBRARY_PATH = made.directory } })
    end
    local result = run("tls:localhost:1")
    assert.equal(3, result.code)
    assert.matches("TLS needs OpenSSL 3 or 4, which is not installed or cannot be loaded (Debian: apt install "
      .. "libssl3): ", result.stderr, 1, true)
    assert.matches(made.directory .. "/libssl.so.3", result.stderr, 1, true)
    assert.matches(made.directory .. "/libssl.so.4", result.stderr, 1, true)
    assert.equal("zookeeper\n", run("memory:").stdout)
  end)

  describe("wrong use raises", function()
    for _, case in ipairs({
      { "tls applies to network servers only", "memory:", { tls = true } },
      { "tls:a uses TLS and b does not", "tls:a,b" },
      { "tls = false conflicts with the server address tls:a:2281", "tls:a", { tls = false } },
      { "unknown option \"cacert\"", "a", { tls = { cacert = "x" } } },
      { "tls.min_version must be", "a", { tls = { min_version = "ssl3" } } },
      { "tls.server_name must not be empty; to skip certificate verification, use verify = false", "a",
        { tls = { server_name = "" } } },
      { "tls.key requires tls.cert, the certificate for that key", "a", { tls = { key = "x" } } },
      { "tls must be a boolean or a table", "a", { tls = "yes" } },
    }) do
      it(case[1], function()
        local ok, message = pcall(function() zk.connect(case[2], case[3]) end)
        assert.is_false(ok)
        assert.matches("tls_spec.lua:%d+: ", message)
        assert.matches(case[1], message, 1, true)
      end)
    end
  end)
end)
