-- The dates at which TLS stops working, as the log, the metrics and `doctor` announce them.
local certificates = require "support.certificates"
local core = require "zklua.core"
local json = require "zklua.base.json"
local program = require "support.program"
local slow_disk = require "support.slow_disk"
local suspended = require "support.suspend"
local talk = require "support.talk"
local uv = require "luv"
local zkserver = require "support.zkserver"

local DAY, HOUR = 86400, 1 / 24

describe("TLS expiry dates", function()
  local made, server, began, ports

  setup(function()
    made, began = certificates.new(), os.time()
    made:dated_authority("old", { from = -900, to = 9 })
    made:dated_authority("renewed", { from = -1, to = 900, renews = "old" })
    made:dated_authority("next_year", { from = 300, to = 900, renews = "old" })
    made:dated_authority("dead", { from = -900, to = -3 })
    made:dated_authority("middle", { from = -900, to = 7, by = "ca" })
    made:dated_authority("sub", { from = -1, to = 900, by = "ca" })
    made:dated_authority("middle_renewed", { from = -1, to = 900, by = "ca", renews = "middle" })
    made:dated_authority("below_old", { from = -1, to = 900, by = "old" })
    made:dated_authority("ca_cross", { from = -900, to = -3, by = "dead", renews = "ca" })
    made:dated_authority("rekeyed", { from = -1, to = 900, subject = "ca" })
    for name, by in pairs({ server = "ca", of_old = "old", of_middle = "middle", of_sub = "sub", of_dead = "dead",
      of_below = "below_old" }) do
      made:issue(name, { hosts = "DNS:localhost", by = by, to = 365 })
    end
    made:issue("soon", { hosts = "DNS:localhost", from = -300, to = 5 })
    made:issue("weekly", { hosts = "DNS:localhost", from = -1, to = 6 })
    made:issue("hour", { hosts = "DNS:localhost", from = -HOUR / 60, to = HOUR * 59 / 60 })
    made:issue("month", { hosts = "DNS:localhost", from = -28.5, to = 1.5 })
    made:issue("year", { hosts = "DNS:localhost", from = -346.7, to = 18.3 })
    for name, dates in pairs({ late = { -70, 6 }, early = { -84, 8 }, over = { -31, -1 }, far = { -900, 31 },
      future = { 8, 38 }, daily = { -0.7, 0.3 } }) do
      made:crl(name, "ca", dates[1], dates[2])
    end
    made:crl("rekeyed_crl", "rekeyed", -1, 300)
    made:crl("old_crl", "old", -56, 4)
    made:crl("sub_crl", "sub", -57, 3)
  end)

  teardown(function()
    made:remove()
  end)

  after_each(function()
    assert.equal(0, server:stop().code)
    os.execute("rm -rf " .. made:file("data"))
  end)

  -- Replaces the file "keys" or "trust" with the named entries.
  local function fill(file, names)
    local text = names:gsub("(%S+) ?", function(name) return made:read(name .. ".pem") end)
    local new = made:write("new", text .. (file == "keys" and made:read(names:match("%S+") .. ".key") or ""))
    assert(uv.fs_chmod(new, tonumber("600", 8)))
    assert(os.rename(new, made:file(file)))
  end

  local CONFIG = {
    client_port = "clientPort=$1\nclientPortAddress=127.0.0.1\nsecureClientPort=$2\n"
      .. "secureClientPortAddress=127.0.0.1\n",
    admin = "clientPort=$1\nclientPortAddress=127.0.0.1\nadmin.enableServer=true\nadmin.serverAddress=127.0.0.1\n"
      .. "admin.serverPort=$2\nadmin.forceHttps=true\nadmin.needClientAuth=true\n",
    quorum = "standaloneEnabled=false\ninitLimit=10\nsyncLimit=5\nsslQuorum=true\n"
      .. "server.1=localhost:$2:$3;127.0.0.1:$1\n",
  }

  local function serve(port, keys, trust, options)
    options, ports = options or {}, { zkserver.unused_port(), zkserver.unused_port(), zkserver.unused_port() }
    if trust:find("brief") then -- issued here, because it lasts only five minutes
      made:crl("brief", "ca", -HOUR / 60, HOUR / 12)
    end
    fill("keys", keys)
    fill("trust", trust)
    assert(uv.fs_mkdir(made:file("data"), tonumber("700", 8)))
    made:write("data/myid", "1\n")
    local prefix = port == "client_port" and "ssl" or "ssl.quorum"
    local text = CONFIG[port]:gsub("%$(%d)", function(i) return ports[tonumber(i)] end)
      .. ("tickTime=2000\ndataDir=%s\n4lw.commands.whitelist=%s\n%s.keyStore.location=%s\n%s.trustStore.location=%s\n")
      :format(made:file("data"), options.words or "*", prefix, made:file("keys"), prefix, made:file("trust"))
    server = zkserver.serve({ program.zklua(), "server", made:write("zoo.cfg", text) }, { env = options.env })
    assert(zkserver.wait_for(30, function() return (server:four_letter("srvr") or ""):find("Mode: ") end))
  end

  -- Returns "NAME DAYS" for each date that is near.
  local function near()
    local mntr, list = server:four_letter("mntr"), {}
    for name in mntr:gmatch("zk_tls_([%l_]+)_expiring\t1\n") do
      local expires = tonumber(mntr:match("zk_tls_" .. name .. "_expires\t(%d+)"))
      list[#list + 1] = ("%s %d"):format(name, math.floor((expires - began) / DAY + 0.5))
    end
    return table.concat(list, ", ")
  end

  local function becomes(expected, meanwhile)
    zkserver.wait_for(30, function() return near() == expected or meanwhile and meanwhile() and false end)
    assert.equal(expected, near())
  end

  local function ask(names, request)
    local chain = made:write("peer", (names:gsub("(%S+) ?", function(name) return made:read(name .. ".pem") end)))
    local tls = assert(core.tls({ verify = "unchecked", cert = chain, key = made:file(names:match("%S+") .. ".key") }))
    local link = talk.open(ports[2], { tls = tls })
    link:write(request or "ruok")
    local answer = link:drain()
    link:close()
    return answer
  end

  local function with_certificate()
    return { env = { ZKLUA_TLS_CA = made:file("ca.pem"), ZKLUA_TLS_CERT = made:file("server.pem"),
      ZKLUA_TLS_KEY = made:file("server.key") } }
  end

  -- Returns the findings about TLS, without their dates, and the exit status.
  local function doctor(where, options)
    local result, list = program.run({ program.zklua(), "doctor", "--json", "-q", where }, options), {}
    for line in result.stdout:gmatch("[^\n]+") do
      local finding = json.decode(line)
      if finding.check == "tls" or finding.check == "certificate" then
        list[#list + 1] = finding.severity .. " " .. finding.what:gsub(" on %d.*", ""):match("[^:]+")
      end
    end
    return table.concat(list, ", "), result.code
  end

  for _, case in ipairs({
    { "the members' certificate", "quorum", "soon", "ca", "quorum_certificate 5", "certificate in %S+keys .* member" },
    { "the members' CA", "quorum", "of_old", "ca old", "quorum_ca 9", "CN=old,O=Specs in %S+trust expires" },
    { "the members' CRL", "quorum", "server", "ca late", "quorum_crl 6", "%(CRL%) of CN=ca,O=Specs in %S+trust" },
    { "the HTTPS certificate", "admin", "soon", "ca", "admin_certificate 5", "no admin HTTP client can" },
    { "an intermediate CA", "client_port", "of_middle middle", "ca", "client_port_ca 7", "CN=middle%S+ in %S+keys" },
    { "the clients' only CA, and its CRL", "client_port", "server", "dead old old_crl",
      "client_port_ca 9, client_port_crl 4", "CA certificate CN=old" },
    { "a CRL that has expired", "client_port", "server", "ca over", "client_port_crl -1", "trust expired on" },
    { "a new CRL with less than five minutes", "client_port", "server", "ca brief", "client_port_crl 0", "%(CRL%)" },
    { "a CRL beside that of the CA's next key", "client_port", "server", "ca rekeyed late rekeyed_crl",
      "client_port_crl 6", "%(CRL%)" },
    { "a CRL beside one that is not valid yet", "client_port", "server", "ca late future", "client_port_crl 6",
      "%(CRL%)" },
    { "a CA beside a renewal that is not valid yet", "quorum", "of_old", "old next_year", "quorum_ca 9", "CN=old" },
    { "a stale CA in the trust store", "client_port", "of_middle middle_renewed", "ca middle", "client_port_ca 7",
      "CN=middle%S+ in %S+trust" },
    { "a stale CA in the key store", "client_port", "of_middle middle", "ca middle_renewed", "client_port_ca 7",
      "CN=middle%S+ in %S+keys" },
    { "the root that clients may need", "client_port", "of_below", "below_old old", "client_port_ca 9", "CN=old" },
    { "a root above the CA that the members trust", "quorum", "of_below", "below_old old", "" },
    { "a cross-certificate that expired long ago", "client_port", "of_sub sub ca_cross", "renewed", "" },
    { "unused roots and their CRLs", "client_port", "server", "dead old ca old_crl", "" },
    { "an unused entry of the key store", "client_port", "server dead", "ca", "" },
    { "a CA beside its renewal", "quorum", "of_old old", "old renewed", "" },
    { "CRLs beside a newer one", "client_port", "server", "ca over early late", "" },
    { "the CRL of a root that has issued no leaf", "quorum", "of_sub sub", "ca over", "" },
    { "a CRL with more than a twelfth left", "client_port", "server", "ca early", "" },
    { "a CRL with more than 30 days left", "client_port", "server", "ca far", "" },
    { "a new certificate for a week", "quorum", "weekly", "ca", "" },
    { "a new certificate for an hour", "quorum", "hour", "ca", "" },
    { "a certificate for a month with 5% left", "admin", "month", "ca", "" },
    { "a certificate for a year with 5% left", "client_port", "year", "ca", "" },
  }) do
    it((case[6] and "include " or "leave out ") .. case[1], function()
      serve(case[2], case[3], case[4])
      assert.equal(case[5], near())
      if case[6] then
        server:logs(case[6])
      else
        assert.not_matches("Expiring", server:four_letter("srvr"))
        assert.not_matches("expires on", server:stop().stderr)
      end
    end)
  end

  for port in pairs(CONFIG) do
    it("are cleared by a rotation without a handshake: " .. port, function()
      serve(port, "soon", "ca late")
      assert.equal(("%s_certificate 5, %s_crl 6"):format(port, port), near())
      fill("keys", "server")
      fill("trust", "ca late early")
      becomes("")
    end)
  end

  it("include what a client has used, across reloads, until it is renewed", function()
    serve("client_port", "server", "ca old sub_crl")
    assert.equal("", near())
    assert.equal("imok", ask("of_old"))
    for _ = 1, 70 do -- one issuer takes one place
      assert.equal("imok", ask("of_sub sub"))
    end
    assert.equal("imok", ask("of_middle middle")) -- the client's own intermediate CA does not count
    fill("trust", "ca old old_crl sub_crl")
    becomes("client_port_ca 9, client_port_crl 3")
    fill("trust", "ca old renewed old_crl")
    becomes("client_port_crl 4")
  end)

  it("include the CA of an HTTPS client", function()
    serve("admin", "server", "ca old")
    assert.equal("", near())
    becomes("admin_ca 9", function() ask("of_old", "GET /live HTTP/1.0\r\n\r\n") end)
  end)

  for peer, case in pairs({ server = { "ca over", "client_port_crl -1" },
    of_dead = { "dead", "client_port_ca -3" } }) do
    it("include what has locked a client out since before the start: " .. case[2], function()
      serve("client_port", "of_old", "renewed " .. case[1])
      assert.equal("", near())
      pcall(ask, peer)
      becomes(case[2])
    end)
  end

  it("prefer a near date to an earlier one that is not near", function()
    serve("client_port", "server", "ca daily renewed old_crl")
    assert.equal("imok", ask("of_old"))
    becomes("client_port_crl 4")
  end)

  it("are cleared by a rotation whose first reload has failed", function()
    serve("client_port", "soon", "ca")
    assert(uv.fs_mkdir(made:file("data/mount"), tonumber("700", 8)))
    assert(uv.fs_symlink(made:write("data/mount/ca", made:read("ca.pem") .. made:read("late.pem")), made:file("link")))
    assert(os.rename(made:file("link"), made:file("trust")))
    becomes("client_port_certificate 5, client_port_crl 6")
    assert(os.rename(made:file("data/mount"), made:file("data/away")))
    fill("keys", "server")
    server:logs("cannot load the new TLS files")
    made:write("data/mount", "") -- another cause, without a new version of a file
    server:logs("Not a directory")
    assert(os.remove(made:file("data/mount")))
    assert(os.rename(made:file("data/away"), made:file("data/mount")))
    becomes("client_port_crl 6")
  end)

  it("are those of the files that the HTTPS port uses", function()
    serve("admin", "soon", "dead")
    fill("trust", "ca")
    fill("keys", "server")
    becomes("")
    made:write("keys", "no longer usable")
    server:logs("cannot load the new")
    assert.matches(" 200 ", ask("server", "GET /live HTTP/1.0\r\n\r\n"))
    assert(os.remove(made:file("keys"))) -- only a retry meets this, and none may block the event loop
    server:logs("No such file")
    assert.matches(" 200 ", ask("server", "GET /live HTTP/1.0\r\n\r\n"))
    assert.not_matches("HTTPS: [^\n]*No such file", server:stop().stderr)
  end)

  it("do not keep the server from stopping while the file system hangs", function()
    local disk = slow_disk(made.directory)
    server = zkserver.serve({ program.zklua(), "server", "--memory", "--listen", "tls:127.0.0.1:0",
      "--cert", made:file("server.pem"), "--key", made:file("server.key") }, { env = disk.env })
    disk:hold("stat calls")
    assert(zkserver.wait_for(30, function() return disk:reached() end))
    assert.matches("the TLS thread does not respond", server:stop().stderr)
  end)

  it("include the clients' CA after the server has moved to another, until it is removed", function()
    serve("client_port", "of_old", "ca old")
    assert.equal("imok", ask("of_old"))
    fill("keys", "soon")
    becomes("client_port_certificate 5, client_port_ca 9")
    fill("keys", "server")
    fill("trust", "ca")
    becomes("")
  end)

  it("are logged by an idle server when they come near, and when they pass", function()
    local suspend = suspended(made.directory)
    serve("client_port", "server", "ca daily", { env = suspend.env })
    suspend:set(DAY / 4)
    server:logs("%(CRL%) of %S+ in %S+ expires on")
    suspend:set(DAY / 3)
    server:logs("%(CRL%) of %S+ in %S+ expired on")
  end)

  it("include a certificate for an hour only once Vault Agent would have renewed it", function()
    made:issue("due", { hosts = "DNS:localhost", from = -HOUR * 0.93, to = HOUR * 0.07 })
    made:issue("overdue", { hosts = "DNS:localhost", from = -HOUR * 0.961, to = HOUR * 0.039 })
    serve("client_port", "due", "ca")
    assert.equal("", near())
    assert.equal("", (doctor(server.connect_string)))
    fill("keys", "overdue")
    server:logs("certificate in %S+keys expires on")
    becomes("client_port_certificate 0")
    assert.equal("now TLS certificate expires", (doctor(server.connect_string)))
    assert.equal(1, select(2, server:stop().stderr:gsub("expires on", "")))
  end)

  for port in pairs(CONFIG) do
    it("stay those of the old trust store if the new one has a CRL in DER format: " .. port, function()
      made:openssl("crl -in early.pem -outform DER -out der.pem")
      serve(port, "server", "ca late")
      fill("trust", "ca der")
      server:logs("still using the old ones: %S+trust: a revocation list %(CRL%) is in DER format")
      assert.equal(port .. "_crl 6", near())
    end)
  end

  it("stay in /metrics while a member has no quorum", function()
    serve("quorum", "soon", "ca")
    assert.equal(0, server:stop().code)
    local port = zkserver.unused_port()
    server.process = program.start({ program.zklua(), "server", made:write("zoo.cfg", made:read("zoo.cfg")
      .. ("server.2=localhost:%d:%d\n"):format(zkserver.unused_port(), zkserver.unused_port())
      .. "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n"
      .. "metricsProvider.httpHost=127.0.0.1\nmetricsProvider.httpPort=" .. port .. "\n") })
    server:logs("LOOKING")
    local link = talk.open(port)
    link:write("GET /metrics HTTP/1.0\r\n\r\n")
    local page = link:drain()
    link:close()
    assert.not_matches("znode_count", page)
    assert.matches("\ntls_quorum_certificate_expiring 1\n", page)
  end)

  it("are found by doctor with the default whitelist, also from the data directory", function()
    serve("quorum", "soon", "ca brief", { words = "srvr" })
    local expected = { "now a revocation list (CRL) of the quorum ports expires, "
      .. "soon the TLS certificate of the quorum ports expires", 1 }
    assert.same(expected, { doctor(server.connect_string) })
    assert.same(expected, { doctor(made:file("data")) })
  end)

  it("are found once by doctor, from the directory of a server that has only TLS", function()
    fill("keys", "soon")
    fill("trust", "ca late")
    server = zkserver.serve({ program.zklua(), "server", "--data", made:file("data"), "--listen", "tls:127.0.0.1:"
      .. zkserver.unused_port(), "--cert", made:file("keys"), "--key", made:file("keys"), "--ca", made:file("trust") })
    assert.same({ "soon TLS certificate expires, soon a revocation list (CRL) of the client port expires", 1 },
      { doctor(made:file("data"), with_certificate()) })
    fill("keys", "server")
    fill("trust", "ca over")
    server:logs("trust expired on")
    assert.same({ "now the server rejects doctor's client certificate", 1 },
      { doctor(made:file("data"), with_certificate()) })
  end)

  for _, port in ipairs({ "client_port", "quorum" }) do
    it("are among the checks that doctor has passed: " .. port, function()
      serve(port, "server", "ca")
      for _, where in ipairs({ server.connect_string, made:file("data") }) do
        assert.matches("\nok [^\n]*%(tls%)", program.run({ program.zklua(), "doctor", "-v", where }).stdout)
      end
    end)
  end

  it("are not asked for by doctor where the server would reject it and log that", function()
    server = zkserver.serve({ program.zklua(), "server", "--data", made:file("data"), "--listen", "tls:127.0.0.1:"
      .. zkserver.unused_port(), "--cert", made:file("server.pem"), "--key", made:file("server.key"),
      "--ca", made:file("ca.pem") })
    assert.equal("", (doctor(made:file("data"))))
    assert.not_matches("rejected", server:stop().stderr)
  end)

  it("are among the causes that a rejected client prints", function()
    serve("client_port", "server", "ca over")
    local result = program.run({ program.zklua(), "-s", "tls:localhost:" .. ports[2], "status" }, with_certificate())
    assert.matches("revocation list (CRL)", result.stdout .. result.stderr, 1, true)
  end)
end)
