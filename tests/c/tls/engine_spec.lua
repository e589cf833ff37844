-- TLS between two engines in memory: who is refused and in which words, whatever comes and however it is cut.
local uv = require("luv")
local apache = require "support.apache"
local certificates = require "support.certificates"
local core = require "zklua.core"
local program = require "support.program"
local talk = require "support.talk"

local made

-- Both ends, not begun. `client` and `server` are options of core.tls.
local function pair(peer, client, server)
  client.ca = client.ca or made:file("ca.pem")
  server.server, server.verify = true, server.verify or "unchecked"
  local near, far = assert(core.tls(client)), assert(core.tls(server))
  return near:connection(peer), far:connection(), near, far
end

local function shown(name)
  return { cert = made:file(name .. ".pem"), key = made:file(name .. ".key") }
end

-- Lets them speak until neither has anything to say; what each of them has read.
local function speak(near, far, size)
  local read = { near:feed(), "" }
  repeat
    local quiet = true
    for i, ends in ipairs({ { near, far }, { far, near } }) do
      local records = ends[1]:output()
      for at = 1, records and #records or 0, size or 2 ^ 20 do
        read[3 - i] = read[3 - i] .. ends[2]:feed(records:sub(at, at + (size or 2 ^ 20) - 1))
        quiet = false
      end
    end
  until quiet
  return read
end

local function state(tls)
  return (tls:state())
end

describe("TLS", function()
  setup(function()
    made = certificates.new()
    made:authority("other")
    made:issue("zk1", { hosts = "DNS:zk1,IP:127.0.0.1,IP:::1" })
  end)

  teardown(function()
    made:remove()
  end)

  it("carries what either side says, in pieces of any size", function()
    for _, size in ipairs({ 1, 7, 2 ^ 20 }) do
      local near, far = pair("zk1", {}, shown("zk1"))
      speak(near, far, size)
      assert.equal("open open", state(near) .. " " .. state(far))
      local text = ("0123456789"):rep(5000)
      assert.equal(#text, near:write(text))
      assert.equal(3, far:write("yes"))
      assert.are.same({ "yes", text }, speak(near, far, size))
      assert.equal("TLSv1.3", near:about().version)
    end
  end)

  it("takes no more than it has room for until its output is taken", function()
    local near, far = pair("zk1", {}, shown("zk1"))
    speak(near, far)
    local text = ("x"):rep(10 * 2 ^ 20)
    local taken = near:write(text)
    assert.is_true(taken >= 256 * 1024 and taken < 300 * 1024)
    assert.equal(taken, near:write(text, taken))
    assert.is_true(#near:output() < 300 * 1024)
    assert.is_true(near:write(text, taken) > taken)
  end)

  it("does not begin with a server without a name, which would be any", function()
    local _, _, client = pair("zk1", {}, shown("zk1"))
    for _, name in ipairs({ "", "%eth0" }) do
      assert.has_error(function() client:connection(name) end)
    end
  end)

  it("takes nothing before the handshake is done", function()
    local near = pair("zk1", {}, shown("zk1"))
    assert.equal(0, near:write("secret"))
    near:feed()
    assert.equal(0, near:write("secret"))
  end)

  describe("with a certificate", function()
    for _, case in ipairs({
      { "for this host", "zk1", { hosts = "DNS:zk1" } },
      { "for this host, whose name is spelt in full", "zk1.", { hosts = "DNS:zk1" } },
      { "for a one-letter host", "a", { hosts = "DNS:a" } },
      { "for a host with a label that ends in a hyphen", "zk-.test", { hosts = "DNS:zk-.test" } },
      { "for another one-letter host", "a", { hosts = "DNS:b" }, "certificate is valid for b, not for a" },
      { "for this address", "10.0.0.1", { hosts = "IP:10.0.0.1" } },
      { "for this IPv6 address", "fe80::1%eth0", { hosts = "IP:fe80::1" } },
      { "for all of a domain", "zk1.example.com", { hosts = "DNS:*.example.com" } },
      { "for another host", "zk1", { hosts = "DNS:zk2,DNS:db,IP:10.0.0.1" },
        "certificate is valid for zk2, db, 10.0.0.1, not for zk1" },
      { "for a domain, of which this host is no direct part", "a.b.example.com", { hosts = "DNS:*.example.com" },
        "certificate is valid for *.example.com, not for a.b.example.com" },
      { "for a part of a name", "zk1.example.com", { hosts = "DNS:zk*.example.com" },
        "certificate is valid for zk*.example.com, not for zk1.example.com" },
      { "that names the host in its subject alone", "zk1", { subject = "/CN=zk1" },
        "certificate has no host names (CN=zk1), so it is not valid for zk1: it needs a subjectAltName" },
      { "for a name, where an address is asked for", "10.0.0.1", { hosts = "DNS:10.0.0.1" },
        "certificate is valid for 10.0.0.1, not for the address 10.0.0.1" },
      { "certificate expired", "zk1", { hosts = "DNS:zk1", from = -9, to = -2 },
        "^certificate expired on %d+%-%d+%-%d+ %d+:%d+ UTC %(CN=bad,O=Specs%)$" },
      { "that is not valid yet", "zk1", { hosts = "DNS:zk1", from = 2, to = 9 },
        "^certificate is not valid until %d+%-%d+%-%d+ %d+:%d+ UTC %(CN=bad,O=Specs%); check the system clock" },
      { "untrusted self-signed certificate", "zk1", { hosts = "DNS:zk1", by = "itself" },
        "untrusted self-signed certificate (CN=bad,O=Specs)" },
      { "of another authority", "zk1", { hosts = "DNS:zk1", by = "other" },
        "certificate was issued by an untrusted certificate authority: CN=other,O=Specs" },
      { "for clients", "zk1", { hosts = "DNS:zk1", usage = "clientAuth" },
        "certificate is not valid for server authentication (CN=bad,O=Specs): check its extendedKeyUsage" },
      { "whose name plays with the terminal", "zk1", { subject = "/CN=\27[2Jx" },
        "certificate has no host names (CN=?[2Jx), so it is not valid for zk1" },
    }) do
      it((case[4] and "refuses one " or "takes one ") .. case[1], function()
        made:issue("bad", case[3])
        local near, far = pair(case[2], {}, shown("bad"))
        speak(near, far)
        if not case[4] then
          return assert.equal("open", state(near))
        end
        local _, why = near:state()
        assert.equal("failed", state(near))
        assert.matches(case[4], why, 1, case[4]:sub(1, 1) ~= "^")
        assert.equal(0, near:write("secret"))
        assert.equal("failed", state(far)) -- it was told
      end)
    end

    it("refuses one that was revoked, by a list beside the authority", function()
      made:issue("bad", { hosts = "DNS:zk1" })
      made:revoke("bad")
      made:openssl("x509 -in ca.pem -out both.pem")
      made:openssl("crl -in ca.crl >>both.pem")
      local near, far = pair("zk1", { ca = made:file("both.pem") }, shown("bad"))
      speak(near, far)
      assert.are.same({ "failed", "certificate was revoked (CN=bad,O=Specs)" }, { near:state() })
      made:openssl("x509 -in other.pem >>both.pem") -- who has no list
      made:issue("foreign", { hosts = "DNS:zk1", by = "other" })
      for _, name in ipairs({ "zk1", "foreign" }) do
        near, far = pair("zk1", { ca = made:file("both.pem") }, shown(name))
        speak(near, far)
        assert.equal("open", state(near))
      end
    end)

    it("takes one by an authority in a directory", function()
      made:openssl("version && mkdir trusted && cp ca.pem trusted && openssl rehash trusted")
      local near, far = pair("zk1", { ca = made:file("trusted") }, shown("zk1"))
      speak(near, far)
      assert.equal("open", state(near))
    end)

    it("takes one that is itself named, whoever has signed it", function()
      local near, far = pair("zk1", { ca = made:file("zk1.pem") }, shown("zk1"))
      speak(near, far)
      assert.equal("open", state(near))
    end)

    it("takes any where nobody checks", function()
      made:issue("bad", { by = "itself", from = -9, to = -2 })
      local near, far = pair("zk1", { verify = "unchecked" }, shown("bad"))
      speak(near, far)
      assert.equal("open", state(near))
      assert.is_nil(near:about().subject) -- it may be anybody's
      local wants = shown("bad")
      wants.verify, wants.ca = "required", made:file("ca.pem")
      near, far = pair("zk1", { verify = "unchecked" }, wants)
      speak(near, far)
      assert.are.same({ "failed", "peer requires a client certificate, but none is configured",
        "certificate_required" }, { near:state() })
    end)
  end)

  describe("of clients", function()
    local function of_client(verify, name)
      local options = shown("zk1")
      options.verify, options.ca = verify, made:file("ca.pem")
      local near, far = pair("zk1", name and shown(name) or {}, options)
      speak(near, far)
      return near, far
    end

    it("tells whose they are, and may do without where they are wanted", function()
      made:issue("app", { subject = "/C=DE/O=Specs, Inc/OU=a\\+b/CN=app" })
      local _, far = of_client("required", "app")
      assert.equal("CN=app,OU=a\\+b,O=Specs\\, Inc,C=DE", far:about().subject)
      _, far = of_client("wanted")
      assert.equal("open", state(far))
      assert.is_nil(far:about().subject)
      _, far = of_client("unchecked", "app")
      assert.is_nil(far:about().subject)
    end)

    it("looks at it on each connection", function()
      local options = shown("zk1")
      options.verify, options.ca = "required", made:file("ca.pem")
      local near, far, client, server = pair("zk1", shown("zk1"), options)
      speak(near, far)
      assert.equal("open", state(far))
      local again, there = client:connection("zk1", near), server:connection()
      speak(again, there)
      assert.are.same({ "open", "CN=zk1,O=Specs", false },
        { state(there), there:about().subject, there:about().resumed })
    end)

    it("refuses who has none and has to, and tells both", function()
      local near, far = of_client("required")
      assert.are.same({ "failed", "client certificate required but not presented" }, { far:state() })
      assert.are.same({ "failed", "peer requires a client certificate, but none is configured",
        "certificate_required" }, { near:state() })
    end)

    it("refuses one that is wrong, also where none would do", function()
      made:issue("bad", { by = "other" })
      local near, far = of_client("wanted", "bad")
      assert.matches("certificate was issued by an untrusted certificate authority: CN=other", select(2, far:state()),
        1, true)
      assert.matches("peer rejected our certificate: unknown certificate authority", select(2, near:state()), 1, true)
    end)
  end)

  describe("with a peer that", function()
    it("speaks something else says so", function()
      for _, bytes in ipairs({ "HTTP/1.1 400 Bad Request\r\n", "\0\0\0\41", "SSH-2.0" }) do
        local near = pair("zk1", {}, shown("zk1"))
        near:feed()
        assert.equal("", near:feed(bytes))
        assert.are.same({ "failed", "peer is not using TLS" }, { near:state() })
      end
    end)

    it("sends garbage in a handshake, or after it, loses the connection", function()
      for at = 1, 40 do
        local near, far = pair("zk1", {}, shown("zk1"))
        near:feed()
        local hello = near:output()
        local broken = hello:sub(1, 5 + at) .. string.char((hello:byte(6 + at) + 128) % 256) .. hello:sub(7 + at)
        far:feed(broken)
        near:feed(far:output() or "\21\3\3\0\2\2\40")
        assert.not_equal("open", state(far))
      end
      local near, far = pair("zk1", {}, shown("zk1"))
      speak(near, far)
      assert.equal("", near:feed("\23\3\3\0\32" .. ("x"):rep(32)))
      assert.equal("failed", state(near))
      assert.equal("", near:feed("more"))
    end)

    it("speaks TLS 1.1 at most is refused, unless that is allowed", function()
      local old = shown("zk1")
      old.min_version, old.ciphers = 11, "ALL:@SECLEVEL=0"
      local near, far = pair("zk1", { min_version = 13 }, old)
      speak(near, far)
      assert.equal("TLSv1.3", near:about().version)
      near = pair("zk1", {}, old)
      near:feed()
      -- What a server of TLS 1.1 answers: its hello, with that version in it.
      near:feed("\22\3\2\0\42\2\0\0\38\3\2" .. ("r"):rep(32) .. "\0\0\47\0")
      assert.are.same({ "failed", "peer supports only TLS versions below the configured minimum" }, { near:state() })
    end)

    it("has no cipher in common is told apart", function()
      local server = shown("zk1")
      server.ciphers = "TLS_CHACHA20_POLY1305_SHA256"
      local near, far = pair("zk1", { ciphers = "TLS_AES_128_GCM_SHA256" }, server)
      speak(near, far)
      assert.are.same({ "failed", "no cipher in common with the peer" }, { far:state() })
      assert.matches("no cipher in common", select(2, near:state()))
    end)

    it("has a cipher in common with one of Java's lists is open", function()
      local server = shown("zk1")
      server.ciphers = "SSL_RSA_WITH_3DES_EDE_CBC_SHA,TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,"
        .. "TLS_EMPTY_RENEGOTIATION_INFO_SCSV"
      local near, far = pair("zk1", {}, server)
      speak(near, far)
      assert.are.same({ "open", "open" }, { (near:state()), (far:state()) })
    end)

    it("says that it ends before the handshake is done has failed", function()
      for _, side in ipairs({ "client", "server" }) do
        local server = shown("zk1")
        server.verify = "required"
        local near, far = pair("zk1", {}, server)
        near:feed()
        far:feed(near:output())
        local one = side == "client" and near or far
        one:feed("\21\3\3\0\2\1\0")
        assert.are.same({ "failed", "connection closed by peer during the TLS handshake" }, { one:state() })
      end
    end)

    it("says that it ends is read to its last byte", function()
      local near, far = pair("zk1", {}, shown("zk1"))
      speak(near, far)
      far:write("last")
      far:finish()
      assert.equal("last", near:feed(far:output()))
      assert.equal("ended", state(near))
    end)
  end)

  it("refuses a server another handshake", function()
    local port = apache.unused_port()
    local server = program.start({ "openssl", "s_server", "-tls1_2", "-accept", "127.0.0.1:" .. port,
      "-cert", made:file("zk1.pem"), "-key", made:file("zk1.key") }, { stdin = true, env = { LD_PRELOAD = false } })
    server:says("ACCEPT")
    local link = talk.open(port, { tls = assert(core.tls({ verify = "unchecked" })) })
    link:write("hello")
    server:says("hello")
    uv.write(server.input, "r\n")
    server:says("no renegotiation", "stderr")
    link:close()
    server:kill("sigkill")
    server:finish()
  end)

  it("is cut off where it asks for answers without end and reads none #once", function()
    -- Each update of its key wants one of ours.
    made:write("asks.lua", [[
      local ffi = require("ffi")
      ffi.cdef("void *TLS_client_method(void); void *SSL_CTX_new(void *); void *BIO_new_ssl_connect(void *);"
        .. "long BIO_ctrl(void *, int, long, void *); int SSL_key_update(void *, int); int SSL_do_handshake(void *);")
      local openssl = ffi.load(pcall(ffi.load, "libssl.so.3") and "libssl.so.3" or "libssl.so.4")
      local ssl = ffi.new("void *[1]")
      local bio = openssl.BIO_new_ssl_connect(openssl.SSL_CTX_new(openssl.TLS_client_method()))
      openssl.BIO_ctrl(bio, 100, 0, ffi.cast("void *", arg[1])) -- BIO_C_SET_CONNECT
      openssl.BIO_ctrl(bio, 110, 0, ssl) -- BIO_C_GET_SSL
      assert(openssl.BIO_ctrl(bio, 101, 0, nil) == 1) -- BIO_C_DO_STATE_MACHINE
      for _ = 1, 1e6 do
        if openssl.SSL_key_update(ssl[0], 1) ~= 1 or openssl.SSL_do_handshake(ssl[0]) ~= 1 then
          break
        end
      end
    ]])
    local _, far = pair("zk1", {}, shown("zk1"))
    local listener, socket = uv.new_tcp(), uv.new_tcp()
    assert(listener:bind("127.0.0.1", 0))
    listener:listen(1, function()
      listener:accept(socket)
      socket:read_start(function(_, bytes)
        if not bytes or state(far) == "failed" then
          return socket:read_stop()
        end
        local begins = state(far) == "handshake"
        far:feed(bytes)
        if begins then
          socket:write(far:output() or "")
        end
      end)
    end)
    local peer = program.start({ "luajit", made:file("asks.lua"), "127.0.0.1:" .. listener:getsockname().port },
      { env = { LD_PRELOAD = false } })
    apache.wait_for(60, function()
      uv.run("nowait")
      return peer.code or state(far) == "failed"
    end)
    peer:kill("sigkill")
    peer:finish()
    socket:close()
    listener:close()
    assert.are.same({ "failed", "peer keeps sending TLS requests without reading the responses" }, { far:state() })
    assert.is_true(#far:output() <= 384 * 1024)
  end)

  it("resumes what it knows, but not by other files", function()
    local near, far, client, server = pair("zk1", {}, shown("zk1"))
    speak(near, far)
    assert.is_false(near:about().resumed)
    local again, there = client:connection("zk1", near), server:connection()
    speak(again, there)
    assert.is_true(again:about().resumed)
    made:openssl("x509 -in ca.pem -out ca.pem") -- the same, written anew
    assert.is_true(client:refresh())
    again, there = client:connection("zk1", near), server:connection()
    speak(again, there)
    assert.are.same({ "open", false }, { state(again), again:about().resumed })
  end)

  it("resumes nothing with a certificate that has expired since", function()
    made:issue("old", { hosts = "DNS:zk1", from = -9, to = -2 })
    local near, far, client, server = pair("zk1", { verify = "unchecked" }, shown("old"))
    speak(near, far)
    local again, there = client:connection("zk1", near), server:connection()
    speak(again, there)
    assert.are.same({ "open", false }, { state(again), again:about().resumed })
  end)

  it("reads files anew when they have changed, and keeps what it had where they are wrong", function()
    made:issue("new", { hosts = "DNS:zk1" })
    local near, far, client, server = pair("zk1", {}, shown("new"))
    speak(near, far)
    made:issue("new", { hosts = "DNS:zk2" })
    assert.is_true(server:refresh())
    near, far = client:connection("zk1"), server:connection()
    speak(near, far)
    assert.equal("failed", state(near))
    made:openssl("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out new.key")
    local ok, why = server:refresh()
    assert.is_false(ok)
    assert.matches("the private key in .*new.key does not match the certificate in .*new.pem", why)
    near, far = client:connection("zk2"), server:connection()
    speak(near, far)
    assert.equal("open", state(near))
  end)

  it("takes a key once the chmod was typed that it had asked for", function()
    made:issue("new", { hosts = "DNS:zk1" })
    local _, _, _, server = pair("zk1", {}, shown("new"))
    made:issue("new", { hosts = "DNS:zk2" })
    assert(uv.fs_chmod(made:file("new.key"), 420)) -- 0644
    local ok, why = server:refresh()
    assert.are.same({ false, "chmod o-r " .. made:file("new.key") }, { ok, why:match("chmod.*") })
    assert(uv.fs_chmod(made:file("new.key"), 384)) -- 0600
    assert.is_true(server:refresh())
    local near, far = assert(core.tls({ ca = made:file("ca.pem") })):connection("zk2"), server:connection()
    speak(near, far)
    assert.equal("open", state(near))
  end)

  it("keeps to its own OpenSSL where the process has another one, as nginx may #once", function()
    made:write("other.c", [[
      #include <stdlib.h>
      void OPENSSL_init_crypto(void) { abort(); }
      void BIO_new(void) { abort(); }
      void EVP_PKEY_free(void) { abort(); }
    ]])
    local other = made:file("other.so")
    assert.equal(0, program.run({ "gcc", "-shared", "-fPIC", "-o", other, made:file("other.c") }).code)
    local result = program.run({ uv.exepath(), "-e", [[
      local tls = assert(require("zklua.core").tls({})):connection("a")
      tls:feed()
      print(#tls:output() > 100)
    ]] }, { env = { LD_PRELOAD = other, LUA_CPATH = package.cpath } })
    assert.equal("true\n", result.stdout)
  end)

  it("reads PKCS#12, and keys behind a password", function()
    made:pkcs12("zk1", "secret")
    local near, far = pair("zk1", {}, { cert = made:file("zk1.p12"), password = "secret" })
    speak(near, far)
    assert.equal("open", state(near))
    made:openssl("pkey -in zk1.key -aes128 -passout pass:secret -out locked.key")
    assert.truthy(core.tls({ cert = made:file("zk1.pem"), key = made:file("locked.key"), password = "secret" }))
    near, far = pair("zk1", { ca = made:file("zk1.p12"), ca_password = "secret" }, shown("zk1"))
    speak(near, far)
    assert.equal("open", state(near))
  end)

  describe("refuses", function()
    for _, case in ipairs({
      { "a file that is not there", { ca = "/nowhere.pem" }, "^/nowhere.pem: No such file" },
      { "one without end", { ca = "/dev/zero" }, "^/dev/zero: too large for a certificate file$" },
      { "one without certificates", { ca = "zk1.key" }, "zk1.key: no certificate found in this file$" },
      { "one without a key", { cert = "zk1.pem" }, "zk1.pem: no private key found in this file$" },
      { "the key of another", { cert = "zk1.pem", key = "ca.key" }, "^the private key in .*ca.key does not match the "
        .. "certificate in" },
      { "a key that everybody can read", { cert = "open.pem" },
        "^every user .* can read the secrets in .*: run chmod o%-r /" },
      { "a wrong password", { cert = "zk1.p12", password = "x" }, "zk1.p12: cannot decrypt the file: wrong password$" },
      { "no password", { cert = "zk1.pem", key = "locked.key" },
        "locked.key: the private key requires a password; to make an unencrypted copy, run: %(umask 077; openssl "
          .. "pkey %-in /.*/locked.key %-out NEW.pem%)$" },
      { "no password of a store", { cert = "zk1.p12" }, "zk1.p12: the file requires a password; set " },
      { "half a certificate", { ca = "half.pem" }, "half.pem: contains an invalid certificate$" },
      { "what is nothing at all", { ca = "zeros" }, "zeros: no certificate found in this file$" },
      { "ciphers that there are not", { ciphers = "NONSENSE" }, "^ciphers: OpenSSL supports none of NONSENSE" },
      { "only ciphers that OpenSSL lacks", { ciphers = "TLS_NO_WITH_NO" }, "none of them, such as TLS_NO_WITH_NO$" },
      { "a name of a cipher without end", { ciphers = ("x"):rep(128) }, "^ciphers: the list is too long$" },
      { "a server without a certificate", { server = true }, "^a TLS server requires a certificate$" },
    }) do
      it(case[1], function()
        made:pkcs12("zk1", "secret")
        made:openssl("pkey -in zk1.key -aes128 -passout pass:secret -out locked.key")
        made:write("open.pem", made:read("zk1.pem") .. made:read("zk1.key"))
        made:write("half.pem", made:read("ca.pem"):sub(1, 300))
        made:write("zeros", "ab" .. ("\0"):rep(70000)) -- a NUL at the start is refused as UTF-16
        for _, name in ipairs({ "ca", "cert", "key" }) do
          local file = case[2][name]
          case[2][name] = file and file:sub(1, 1) ~= "/" and made:file(file) or file
        end
        local context, message = core.tls(case[2])
        assert.is_nil(context)
        assert.matches(case[3], message)
      end)
    end
  end)
end)
