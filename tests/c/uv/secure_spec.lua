-- TLS as clients of `zklua server` can speak it, or fail to.
local certificates = require("support.certificates")
local core = require("zklua.core")
local frames = require("support.frames")
local program = require("support.program")
local suspended = require("support.suspend")
local talk = require("support.talk")
local uv = require("luv")
local zkserver = require("support.zkserver")

local ZKLUA = program.zklua()
local CREATE, GET, SET, AUTH_INFO = 1, 4, 5, 107

describe("a server with TLS", function()
  local made, context, as_app, servers, links

  setup(function()
    made = certificates.new()
    made:issue("server", { hosts = "DNS:localhost" })
    made:issue("app", { subject = "/O=Specs/CN=app" })
    context = assert(core.tls({ ca = made:file("ca.pem") }))
    as_app = assert(core.tls({ ca = made:file("ca.pem"), cert = made:file("app.pem"), key = made:file("app.key") }))
  end)

  teardown(function()
    made:remove()
  end)

  before_each(function()
    servers, links = {}, {}
  end)

  after_each(function()
    for _, link in ipairs(links) do
      link:close()
    end
    for _, server in ipairs(servers) do
      server:stop("sigkill")
    end
  end)

  local function started(argv, options)
    local server = zkserver.serve(argv, options)
    server.secure = tonumber(server.process.stderr:match("tls:127%.0%.0%.1:(%d+)"))
    servers[#servers + 1] = server
    return server
  end

  -- At a port with TLS and one without.
  local function serve(...)
    return started({ ZKLUA, "server", "--memory", "--listen", "127.0.0.1:0,tls:127.0.0.1:0",
      "--cert", made:file("server.pem"), "--key", made:file("server.key"), ... })
  end

  local function serve_cfg(text)
    local name = made:write("zoo.cfg", ("dataDir=%s/data\nclientPort=0\nclientPortAddress=127.0.0.1\n"
      .. "4lw.commands.whitelist=*\nssl.keyStore.location=%s\nssl.trustStore.location=%s\n%s"):format(
      made.directory, made:file("both.pem"), made:file("ca.pem"), text))
    made:write("both.pem", made:read("server.pem") .. made:read("server.key"))
    os.execute("chmod 600 " .. made:file("both.pem"))
    return started({ ZKLUA, "server", name })
  end

  local function open(port, tls)
    local link = talk.open(port, { tls = tls })
    links[#links + 1] = link
    return link
  end

  local function identities(link)
    link:send(9, AUTH_INFO)
    local _, code, body = link:reply()
    assert.equal(0, code)
    return body
  end

  -- So many handshakes that stay where they are; `begun` is called for each.
  local function begin(server, count, begun)
    local left = count
    local tls = context:connection("localhost")
    tls:feed()
    local hello = tls:output()
    for i = 1, count do
      local link = { socket = uv.new_tcp(), close = talk.close }
      links[#links + 1] = link
      link.socket:connect("127.0.0.1", server.secure, function()
        link.socket:write(hello, function()
          left = left - 1
          return begun and begun(link, i)
        end)
      end)
    end
    talk.wait_until("beginning", function() return left == 0 end)
  end

  it("serves as it does without, long answers to who is slow as well", function()
    local server = serve()
    local link = open(server.secure, context)
    link:handshake()
    local long = ("x"):rep(900000)
    link:send(1, CREATE, talk.create_record("/long", long))
    link:reply()
    for xid = 2, 9 do -- more than a socket takes
      link:send(xid, GET, frames.string("/long") .. "\0")
    end
    link.socket:read_stop()
    local other = open(server.port)
    other:handshake()
    other:close()
    link:read()
    for xid = 2, 9 do
      local got, code, body = link:reply()
      assert.are.same({ xid, 0 }, { got, code })
      assert.is_true(body:find(long, 1, true) ~= nil)
    end
  end)

  it("answers four-letter words there, and says that this was all", function()
    local link = open(serve().secure, context)
    link:write("ruok")
    assert.are.same({ "imok", "EOF" }, { link:drain() })
    assert.equal("ended", (link.tls:state()))
  end)

  it("takes what came right behind the handshake", function()
    local link = open(serve().secure, context)
    link:handshake()
    link:send(1, CREATE, talk.create_record("/a"))
    assert.equal(1, (link:reply()))
  end)

  it("turns away who does without, and at the other port who does not", function()
    local server = serve()
    local plain, secure = open(server.secure), open(server.port, context)
    plain:write("ruok")
    assert.equal("", (plain:drain()))
    server:logs("rejected %S+: plaintext connection to a TLS%-only port")
    secure:greet()
    secure:drain()
    server:logs("disconnected %S+: TLS handshake on a plaintext port")
  end)

  it("says why a handshake has failed, and tells the client", function()
    local server = serve()
    local garbage = open(server.secure)
    garbage:write("\22\3\1\0\5hello")
    assert.equal(21, garbage:drain():byte()) -- an alert
    server:logs("rejected 127%.0%.0%.1:%d+: %a")
    local doubter = program.start({ ZKLUA, "-s", "tls:localhost:" .. server.secure, "ls", "/" })
    server:logs("rejected %S+: peer rejected our certificate: unknown certificate authority")
    doubter:kill("sigkill")
    doubter:finish()
    open(server.port):handshake()
  end)

  it("wants a certificate of its clients where there is --ca", function()
    local server = serve("--ca", made:file("ca.pem"))
    local nobody = open(server.secure, context)
    nobody:write("ruok")
    assert.equal("", (nobody:drain()))
    local _, why = nobody.tls:state()
    assert.matches("requires a client certificate", why)
    local app = open(server.secure, as_app)
    app:handshake()
    assert.matches("x509.*CN=app,O=Specs", identities(app))
  end)

  it("turns away whose name is too long to be in a list", function()
    local server = serve("--ca", made:file("ca.pem"))
    for _, count in ipairs({ 10, 20 }) do
      made:issue("long", { subject = "/O=Specs" .. ("/OU=" .. ("x"):rep(60)):rep(count) })
      local link = open(server.secure, assert(core.tls({ ca = made:file("ca.pem"), cert = made:file("long.pem"),
        key = made:file("long.key") })))
      link:write("ruok")
      assert.equal("", (link:drain()))
    end
    server:logs("too long for an identity.*too long for an identity")
  end)

  it("knows who a client is, in lists and as the superuser", function()
    local server = serve_cfg("secureClientPort=0\nsecureClientPortAddress=127.0.0.1\nssl.clientAuth=want\n")
    local app, nobody = open(server.secure, as_app), open(server.secure, context)
    app:handshake()
    nobody:handshake()
    app:send(1, CREATE, frames.string("/mine") .. frames.string("") .. frames.acl({ { perms = 31, scheme = "x509",
      id = "CN=app,O=Specs" } }) .. frames.i32(0))
    assert.equal(0, select(2, app:reply()))
    nobody:send(1, SET, frames.string("/mine") .. frames.string("x") .. frames.i32(-1))
    assert.equal(-102, select(2, nobody:reply()))
    app:send(2, SET, frames.string("/mine") .. frames.string("x") .. frames.i32(-1))
    assert.equal(0, select(2, app:reply()))
    assert.equal(tostring(server.secure), server:four_letter("conf"):match("secureClientPort=(%d+)"))
    server:stop()

    server = serve_cfg("client.portUnification=true\nX509AuthenticationProvider.superUser=CN=app,O=Specs\n")
    app, nobody = open(server.port, as_app), open(server.port)
    nobody:handshake()
    assert.is_nil(identities(nobody):find("super", 1, true))
    app:handshake()
    assert.matches("super", identities(app))
  end)

  it("wants certificates for the addresses that clients come from, where its zoo.cfg asks for that", function()
    made:issue("here", { hosts = "DNS:elsewhere,IP:127.0.0.1" })
    made:issue("elsewhere", { hosts = "DNS:localhost,IP:127.0.0.2" })
    local server = serve_cfg("secureClientPort=0\nsecureClientPortAddress=127.0.0.1\n"
      .. "ssl.clientHostnameVerification=true\n")
    for name, answer in pairs({ here = "imok", elsewhere = "", app = "" }) do
      local link = open(server.secure, assert(core.tls({ ca = made:file("ca.pem"), cert = made:file(name .. ".pem"),
        key = made:file(name .. ".key") })))
      link:write("ruok")
      assert.equal(answer, (link:drain()))
    end
    server:logs("rejected %S+: certificate is valid for localhost, 127%.0%.0%.2, not for the address 127%.0%.0%.1")
  end)

  it("speaks no older TLS than the oldest that its zoo.cfg names", function()
    local function speaks(versions, word)
      local server = serve_cfg("secureClientPort=0\nsecureClientPortAddress=127.0.0.1\nssl.clientAuth=none\n"
        .. "ssl.enabledProtocols=" .. versions .. "\n")
      local code = program.run({ "sh", "-c", "openssl s_client -connect 127.0.0.1:" .. server.secure .. " " .. word
        .. " </dev/null" }, { env = { LD_PRELOAD = false } }).code
      server:stop()
      return code == 0
    end
    assert.are.same({ true, true, false }, { speaks("TLSv1.2,TLSv1.3", "-tls1_2"), speaks("TLSv1.3,TLSv1.2", "-tls1_2"),
      speaks("TLSv1.3", "-tls1_2") })
  end)

  it("shows a new certificate without a restart, and the old one while that is none", function()
    local server = serve()
    made:authority("later")
    made:issue("next", { hosts = "DNS:localhost", by = "later" })
    local trusting = assert(core.tls({ ca = made:file("later.pem") }))
    local old_cert, old_key = made:read("server.pem"), made:read("server.key")
    finally(function()
      made:write("server.pem", old_cert)
      made:write("server.key", old_key)
    end)
    local function is_shown(tls)
      local link = open(server.secure, tls)
      link:write("ruok")
      return link:drain() == "imok"
    end
    assert.is_true(is_shown(context))
    made:write("server.pem", "none")
    zkserver.wait_for(20, function()
      assert.is_true(is_shown(context))
      return server.process.stderr:find("cannot load the new TLS files, still using the old ones: ", 1, true)
    end)
    made:write("server.key", made:read("next.key"))
    made:write("server.pem", made:read("next.pem"))
    assert.is_true(zkserver.wait_for(20, function() return is_shown(trusting) end))
  end)

  it("tells that its certificate expires, at the start and when there is a new one", function()
    made:issue("soon", { hosts = "DNS:localhost", from = -710, to = 20 })
    local cert, key = made:file("soon.pem"), made:file("soon.key")
    local server = serve("--cert", cert, "--key", key)
    server:logs("the certificate in %S+soon.pem expires on %d+%-%d+%-%d+ %d+:%d+ UTC: "
      .. "after that, no client can connect")
    local expires = tonumber(server:four_letter("mntr"):match("zk_tls_certificate_expires\t(%d+)"))
    assert.is_true(math.abs(expires - os.time() - 20 * 86400) < 86400 * 2)
    made:issue("soon", { hosts = "DNS:localhost", from = -9, to = -2 })
    zkserver.wait_for(20, function()
      open(server.secure, context):greet()
      return server.process.stderr:find("soon.pem expired on", 1, true)
    end)
    server:logs("the certificate in %S+soon.pem expired on %d+%-%d+%-%d+ %d+:%d+ UTC: now no client can connect")
  end)

  it("tells so once a day while it runs", function()
    made:issue("soon", { hosts = "DNS:localhost", from = -710, to = 20 })
    local suspend = suspended(made.directory)
    local server = started({ ZKLUA, "server", "--memory", "--listen", "127.0.0.1:0,tls:127.0.0.1:0",
      "--cert", made:file("soon.pem"), "--key", made:file("soon.key") }, { env = suspend.env })
    local function told()
      server:four_letter("ruok") -- it looks at the clock when something happens
      uv.run("nowait")
      return select(2, server.process.stderr:gsub("soon.pem expires on", ""))
    end
    for days = 0, 2 do
      suspend:set(days * 86400)
      assert.is_truthy(zkserver.wait_for(30, function() return told() > days end))
    end
    assert.is_true(told() <= 4) -- this may be midnight
  end)

  it("has room for who comes while many have begun and say nothing more", function()
    local server = serve_cfg("secureClientPort=0\nsecureClientPortAddress=127.0.0.1\nssl.clientAuth=none\n"
      .. "netty.server.outstandingHandshake.limit=20\n")
    local waiting = 40 -- only a handshake that the server has answered counts as silent
    begin(server, waiting, function(link)
      link.socket:read_start(function()
        link.socket:read_stop()
        waiting = waiting - 1
      end)
    end)
    talk.wait_until("an answer or a close for each", function() return waiting == 0 end)
    assert.is_truthy(zkserver.wait_for(20, function()
      return server:four_letter("mntr"):find("zk_tls_handshake_exceeded%s+20")
    end))
    open(server.secure, context):handshake()
  end)

  it("does without who has been silent for longest where there are too many", function()
    local server = serve_cfg("secureClientPort=0\nsecureClientPortAddress=127.0.0.1\nssl.clientAuth=none\n"
      .. "netty.server.outstandingHandshake.limit=3\n")
    local link, tls
    for _ = 1, 3 do -- one after the other
      link, tls = open(server.secure), context:connection("localhost")
      tls:feed()
      link:write(tls:output())
      talk.wait_until("an answer", function() return link.input ~= "" end)
    end
    begin(server, 2)
    zkserver.wait_for(20, function()
      uv.run("nowait")
      return server:four_letter("mntr"):find("zk_tls_handshake_exceeded%s+2")
    end)
    link.tls, link.input = tls, tls:feed(link.input)
    link:handshake()
  end)

  it("waits ten seconds for a handshake, and no longer #slow", function()
    local server = serve()
    local silent, half = open(server.secure), open(server.secure, context)
    begin(server, 1)
    half:greet()
    local link = links[#links]
    link.ended = nil
    link.socket:read_start(function(_, bytes) link.ended = not bytes end)
    assert.equal("", (silent:drain()))
    half:drain()
    talk.wait_until("ending", function() return link.ended end)
    server:logs("disconnected %S+: timed out waiting for the session handshake")
  end)

  it("survives clients that go in the middle of a handshake, and ends with some under way", function()
    local server = serve()
    begin(server, 100, function(link, i)
      if i <= 70 then
        link.socket:close_reset()
      end
    end)
    open(server.secure, context):handshake()
    assert.equal(0, server:stop().code)
  end)
end)
