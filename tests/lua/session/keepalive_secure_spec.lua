-- max_block with servers that require TLS or SASL: the thread has its own implementation of both.
local apache = require("support.apache")
local certificates = require("support.certificates")
local holder = require("support.holder")
local kdcs = require("support.kdc")
local uv = require("luv")

describe("max_block keeps a lock across a restart", function()
  local made, kdc, server

  local function write(name, text)
    made:write(name, text)
    assert(uv.fs_chmod(made:file(name), 384))
    return made:file(name)
  end

  local function start(jaas, config)
    server = apache.start({ tick_time = 200, config = config, properties = {
      ["java.security.auth.login.config"] = write("server.jaas", jaas),
      ["java.security.krb5.conf"] = kdc and os.getenv("ZKLUA_SPECS_SERVER") ~= "zklua" and kdc:file("krb5.conf") or nil,
      ["zookeeper.authProvider.1"] = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
      ["zookeeper.sessionRequireClientSASLAuth"] = "true",
      ["zookeeper.serverCnxnFactory"] = config and "org.apache.zookeeper.server.NettyServerCnxnFactory",
    } })
  end

  -- Each case is an address and options.
  local function assert_kept(cases)
    local programs = {}
    for i, case in ipairs(cases) do
      programs[i] = holder.start(case[1], (case.block or "block_until_told()") .. " report()",
        { options = case[2], executable = case.executable })
      programs[i]:says("blocked")
    end
    holder.release({}, holder.TIMEOUT)
    server:restart()
    holder.release(programs)
    for _, one in ipairs(programs) do
      assert.equal("blocked\nvalid\twritten\n", holder.output(one))
    end
  end

  before_each(function()
    made, kdc, server = certificates.new(), nil, nil
  end)

  after_each(function()
    if server then
      server:stop()
    end
    if kdc then
      kdc:stop()
    end
    made:remove()
  end)

  it("with a password, from a JAAS file too, and with mutual TLS", function()
    made:issue("server", { hosts = "DNS:localhost" })
    made:issue("app")
    made:pkcs12("server", "secret")
    local port = apache.unused_port()
    start('Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="secret"; };', {
      secureClientPort = port, secureClientPortAddress = "127.0.0.1", ["ssl.clientAuth"] = "need",
      ["ssl.keyStore.location"] = made:file("server.p12"), ["ssl.keyStore.password"] = "secret",
      ["ssl.keyStore.type"] = "PKCS12", ["ssl.trustStore.location"] = made:file("ca.pem"),
      ["ssl.trustStore.type"] = "PEM",
    })
    local jaas = write("client.jaas", "Other { x.DigestLoginModule required username=bob password=secret; };")
    local sasl = "sasl = { user = 'bob', password = 'secret' }, "
    local tls = ("tls = { ca = %q, cert = %q, key = %q, "):format(made:file("ca.pem"), made:file("app.pem"),
      made:file("app.key"))
    assert_kept({
      { server.connect_string, sasl },
      { server.connect_string, ("sasl = { jaas = %q, section = 'Other' }"):format(jaas) },
      { "localhost:" .. port, sasl .. tls .. "}" },
      { "127.0.0.1:" .. port, sasl .. tls .. "server_name = 'localhost' }", executable = true },
      { "localhost:" .. port, sasl .. tls .. "}, max_block = nil", executable = true,
        block = "os.execute('echo blocked; read line')" },
    })
  end)

  it("with Kerberos", function()
    kdc = kdcs.new()
    start(([[Server { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true
      useTicketCache=false keyTab="%s" principal="zookeeper/localhost"; };]])
      :format(kdc:add("zookeeper/localhost", "server")))
    assert_kept({ { "localhost:" .. server.port, ("sasl = { keytab = %q }"):format(kdc:add("app", "app")) } })
  end)
end)
