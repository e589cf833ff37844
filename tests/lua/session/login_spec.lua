-- Clients that log in by SASL: at Apache's server and at ours, which has the same lines.
local check = dofile "tools/check_docs.lua"
local apache = require "support.apache"
local certificates = require "support.certificates"
local facades = require "zklua.facade"
local kdcs = require "support.kdc"
local nginx = require "support.nginx"
local patience = require "support.patience"
local program = require "support.program"
local runtimes = require "zklua.runtime"
local uv = require "luv"
local zkserver = require "support.zkserver"

local zk, directory, kdc, keytab

local function write(name, text, mode)
  name = directory .. "/" .. name
  local file = assert(io.open(name, "wb"))
  assert(file:write(text))
  file:close()
  uv.fs_chmod(name, mode or 384)
  return name
end

-- One with a JAAS file.
local function start(servers, jaas, properties)
  local all = {
    ["java.security.auth.login.config"] = write("server.jaas", jaas),
    ["zookeeper.authProvider.1"] = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    ["zookeeper.fips-mode"] = "false",
  }
  for name, value in pairs(properties or {}) do
    all[name] = value
  end
  if servers == apache then -- others of Kerberos's programs know it by KRB5_CONFIG
    all["java.security.krb5.conf"] = kdc:file("krb5.conf")
  end
  return servers.start({ properties = all })
end

-- Who the server thinks that we are.
local function identity(c)
  for _, one in ipairs(assert(c:whoami())) do
    if one.scheme == "sasl" then
      return one.user
    end
  end
end

for _, servers in ipairs({ apache, zkserver }) do
  describe("a login by SASL at " .. (servers.NAME or "Apache's server") .. " #slow", function()
    setup(function()
      directory = assert(uv.fs_mkdtemp("/tmp/zklua-sasl.XXXXXX"))
      kdc = kdcs.new()
      keytab = kdc:add("app", "app")
    end)

    teardown(function()
      kdc:stop()
      os.execute("rm -rf '" .. directory .. "'")
    end)

    before_each(function()
      zk = facades.new(runtimes.new({ log = function() end }))
    end)

    after_each(function()
      zk.runtime:close(1)
    end)

    describe("with a password", function()
      local server

      setup(function()
        server = start(servers, [[
          Server {
            org.apache.zookeeper.server.auth.DigestLoginModule required
            user_bob="bobsecret" user_umlaut="schön";
          };
        ]])
      end)

      teardown(function()
        server:stop()
      end)

      it("is one, also after a reconnection and where it stands in a JAAS file", function()
        local c = assert(zk.connect(server.connect_string, { sasl = { user = "bob", password = "bobsecret" } }))
        assert.equal("bob", identity(c))
        assert(c:create("/mine", "x", { acl = "creator" }))
        server:restart()
        assert.equal("x", (c:get("/mine")))
        local jaas = write("client.jaas", [[
          /* for Java as well */
          Client {
            org.apache.zookeeper.server.auth.DigestLoginModule required // comment
            username="bob"
            password="bobsecret";
          };
        ]])
        assert.equal("bob", identity(assert(zk.connect(server.connect_string, { sasl = { jaas = jaas } }))))
        write("client.jaas", "Client { x.DigestLoginModule required username=bob password=another; };")
        assert.equal(("AUTHFAILED: %s: the server rejected the credentials in %s: check the password and the "
          .. "server log")
          :format(server.connect_string, jaas),
          (select(2, zk.connect(server.connect_string, { sasl = { jaas = jaas } }))))
        assert.equal("umlaut", identity(assert(zk.connect(server.connect_string,
          { sasl = { user = "umlaut", password = "schön" } }))))
      end)

      it("is refused for another one", function()
        local c, message, code = zk.connect(server.connect_string, { sasl = { user = "bob", password = "SECRET" } })
        assert.is_nil(c)
        assert.equal("AUTHFAILED", code)
        assert.equal(("AUTHFAILED: %s: the server rejected user bob: wrong password or unknown user")
          :format(server.connect_string), message)
      end)
    end)

    describe("with Kerberos", function()
      local server, address

      setup(function()
        local keys = kdc:add("zookeeper/localhost", "server")
        server = start(servers, ([[
          Server {
            com.sun.security.auth.module.Krb5LoginModule required
            useKeyTab=true storeKey=true useTicketCache=false
            keyTab="%s" principal="zookeeper/localhost";
          };
        ]]):format(keys))
        address = "localhost:" .. server.port
      end)

      teardown(function()
        server:stop()
      end)

      it("is one with a keytab, with the user's ticket, and as a JAAS file has it", function()
        assert.equal("app@" .. kdcs.REALM, identity(assert(zk.connect(address, { sasl = { keytab = keytab } }))))
        kdc:run({ "/usr/bin/kinit", "-k", "-t", keytab, "app" })
        assert.equal("app@" .. kdcs.REALM, identity(assert(zk.connect(address, { sasl = true }))))
        os.remove(kdc:file("tickets"))
        local jaas = write("kerberos.jaas", ([[
          Client {
            com.sun.security.auth.module.Krb5LoginModule required
            useKeyTab=true keyTab="%s" principal="app@%s" useTicketCache=false;
          };
        ]]):format(keytab, kdcs.REALM))
        assert.equal("app@" .. kdcs.REALM, identity(assert(zk.connect(address, { sasl = { jaas = jaas } }))))
      end)

      -- Apache ZooKeeper 3.9.6 in FIPS mode sends the same reply.
      it("does not blame a password that the server never asked for", function()
        local jaas = write("client.jaas", "Client { x.DigestLoginModule required username=bob password=secret; };")
        for _, sasl in ipairs({ { user = "bob", password = "secret" }, { jaas = jaas } }) do
          local _, message, code = zk.connect(address, { sasl = sasl })
          assert.equal("AUTHFAILED", code)
          assert.matches("the server rejected DIGEST%-MD5 .* fips%-mode=false", message)
        end
      end)

      it("is what the page about it tells to type", function()
        local page = check.read_file("docs/operating/authentication.md")
        for _, block in ipairs(check.fences(page)) do
          if block.fence == "sh kerberos" then
            local result = program.run({ "bash", "-ec", (block.code:gsub("zk1%.example%.com", address)) }, {
              cwd = kdc.directory,
              env = { PATH = table.concat({ program.build(), kdcs.BIN, os.getenv("PATH") }, ":"),
                XDG_CONFIG_HOME = "/nowhere" },
            })
            assert.equal(("ip:127.0.0.1\nsasl:app@%s\n"):format(kdcs.REALM):rep(2), result.stdout, result.stderr)
          end
        end
        os.remove(kdc:file("tickets"))
      end)

      it("is one from the workers of nginx, which are not held up by a KDC", function()
        nginx.with({ main = "env KRB5_CONFIG;", server = ([[
          location /who {
            content_by_lua_block {
              local scheduler = require("zklua.scheduler.ngx").new()
              local zk = require("zklua.facade").new(require("zklua.runtime").new({ scheduler = scheduler }))
              local c = assert(zk.connect("%s", { sasl = { keytab = ngx.var.arg_keytab }, timeout = 30 }))
              for _, one in ipairs(assert(c:whoami())) do
                ngx.say(one.scheme, ":", one.user)
              end
              c:close()
            }
          }
          location /here { return 200 here; }
        ]]):format(address) }, function(host)
          assert.matches("sasl:app@", host:get("/who?keytab=" .. keytab), 1, true)
          kdc:pause()
          local asking = host:request("/who?keytab=" .. kdc:file("server.keytab"))
          for _ = 1, 5 do
            assert.equal("here", host:get("/here"))
          end
          assert.falsy(asking.ended)
          kdc:go_on()
          assert.matches("sasl:zookeeper/localhost@", asking:finish(), 1, true)
        end)
      end)

      it("says what is wrong before it begins, and while a KDC is silent", function()
        local _, message, code = zk.connect(address, { sasl = true })
        assert.equal("AUTHFAILED", code)
        assert.truthy(message:find("^AUTHFAILED: SASL authentication failed at localhost:%d+: Kerberos: .*; run kinit, "
          .. "or use a keytab$"), message)
        kdc:pause()
        _, message, code = patience.until_message(0.5, "SASL authentication is waiting for a KDC that does not "
          .. "respond: check /etc/krb5.conf", function(timeout)
          return zk.connect(address, { sasl = { keytab = kdc:file("server.keytab") }, timeout = timeout })
        end)
        kdc:go_on()
        assert.equal("TIMEOUT", code)
        assert.truthy(message:find("SASL authentication is waiting for a KDC that does not respond: check "
          .. "/etc/krb5.conf", 1, true), message)
      end)

      it("goes on trying once there was a connection", function()
        local told = ""
        local c = assert(zk.connect(address, { sasl = { keytab = keytab }, log = function(_, text)
          told = told .. text
        end }))
        uv.fs_chmod(keytab, 420)
        server:restart()
        while not told:find("chmod o-r", 1, true) do
          zk.sleep(0.02)
        end
        uv.fs_chmod(keytab, 384)
        assert(c:exists("/") ~= nil)
      end)
    end)
  end)
end

describe("a login by SASL through TLS #slow", function()
  it("is one of the name, beside that of the certificate", function()
    directory = assert(uv.fs_mkdtemp("/tmp/zklua-sasl.XXXXXX"))
    zk = facades.new(runtimes.new({ log = function() end }))
    local made, port = certificates.new(), apache.unused_port()
    made:issue("server", { hosts = "DNS:localhost" })
    made:issue("app", { subject = "/CN=app" })
    made:pkcs12("server", "secret")
    local server = start(zkserver, "digest:bob:secret\n", {
      secureClientPort = port, secureClientPortAddress = "127.0.0.1",
      ["ssl.keyStore.location"] = made:file("server.p12"), ["ssl.keyStore.password"] = "secret",
      ["ssl.trustStore.location"] = made:file("ca.pem"),
      ["enforce.auth.enabled"] = "true", ["enforce.auth.schemes"] = "sasl",
    })
    local tls = { ca = made:file("ca.pem"), cert = made:file("app.pem"), key = made:file("app.key") }
    local c = assert(zk.connect("tls:localhost:" .. port, { tls = tls, sasl = { user = "bob", password = "secret" } }))
    assert.equal("bob", identity(c))
    assert(c:create("/ours", "", { acl = "creator" }))
    local list = assert(c:get_acl("/ours"))
    assert.same({ "x509", "CN=app", "sasl", "bob" }, { list[1].scheme, list[1].id, list[2].scheme, list[2].id })
    local nobody = assert(zk.connect("tls:localhost:" .. port, { tls = tls }))
    assert.equal("SESSIONCLOSEDREQUIRESASLAUTH", (select(3, nobody:exists("/"))))
    zk.runtime:close(1)
    server:stop()
    made:remove()
    os.execute("rm -rf '" .. directory .. "'")
  end)
end)
