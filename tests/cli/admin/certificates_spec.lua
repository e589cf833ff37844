-- What `doctor` knows of certificates, of real servers.
local certificates = require "zklua.cli.admin.certificates"
local ensemble_checks = require "zklua.cli.admin.doctor.ensemble_checks"
local ensemble_of = require "zklua.cli.admin.doctor.ensemble"
local issued = require "support.certificates"
local json = require "zklua.base.json"
local program = require "support.program"
local reports = require "zklua.cli.admin.doctor.report"
local ward = require "zklua.cli.admin.doctor.ward"
local zk = require "zklua"
local zkserver = require "support.zkserver"

local DAY = 86400

-- Findings of the check, as "severity where what".
local function doctor(...)
  local result = program.start({ program.zklua(), "doctor", "--json", ... }):finish()
  local list = {}
  for line in result.stdout:gmatch("[^\n]+") do
    local finding = json.decode(line)
    if finding.check == "certificate" then
      list[#list + 1] = ("%s %s %s"):format(finding.severity, finding.where, finding.what:match("%a+ %a+ [%a ]+ on"))
    end
  end
  return list
end

describe("certificates of servers #once", function()
  local made, runtime = nil, zk.server():client().runtime

  setup(function()
    made = issued.new()
    made:issue("soon", { hosts = "DNS:elsewhere", from = -356, to = 9 })
    made:issue("expired", { hosts = "DNS:localhost", from = -9, to = -2 })
  end)

  teardown(function()
    made:remove()
  end)

  -- A server with both ports, which wants a certificate of its clients.
  local function serve(name, config)
    config = config or {}
    made:write("both.pem", made:read(name .. ".pem") .. made:read(name .. ".key"))
    os.execute("chmod 600 " .. made:file("both.pem"))
    config.secureClientPort, config.secureClientPortAddress = zkserver.unused_port(), "127.0.0.1"
    config["ssl.keyStore.location"], config["ssl.trustStore.location"] = made:file("both.pem"), made:file("ca.pem")
    config["4lw.commands.whitelist"] = "*"
    local server = zkserver.start({ config = config })
    finally(function()
      server:stop()
    end)
    return server, config.secureClientPort
  end

  it("are told by doctor shortly before they expire, whoever they are for", function()
    local server = serve("soon")
    assert.same({ "soon " .. server.connect_string .. " TLS certificate expires on" },
      doctor("-q", server.connect_string))
    assert.same({ "soon " .. server.dir .. "/data TLS certificate expires on" }, doctor(server.dir .. "/data"))
  end)

  it("are told of a directory whose server has no zoo.cfg", function()
    local server = zkserver.serve({ program.zklua(), "server", "--data", made:file("data"), "--listen",
      "127.0.0.1:0,tls:*:" .. zkserver.unused_port(), "--open", "--cert", made:file("soon.pem"), "--key",
      made:file("soon.key") })
    local list = doctor(made:file("data"))
    server:stop()
    assert.same({ "soon " .. made:file("data") .. " TLS certificate expires on" }, list)
  end)

  it("have expired: doctor does not say that the server is to be started", function()
    local _, port = serve("expired", { ["ssl.clientAuth"] = "none" })
    local result = program.start({ program.zklua(), "-s", "tls:localhost:" .. port, "doctor", "-q" },
      { env = { ZKLUA_TLS_CA = made:file("ca.pem") } }):finish()
    assert.equal(3, result.code)
    assert.matches("certificate expired on %d+%-%d+%-%d+ %d+:%d+ UTC %(CN=expired,O=Specs%); renew the server's "
      .. "certificate, or check this host's clock\n$", result.stderr)
    local good = serve("soon")
    local seen = assert(ward.visit(runtime, { good.connect_string, "tls:localhost:" .. port }))
    local report = reports.new()
    report:look(ensemble_checks, ensemble_of(seen))
    assert.matches("^the server is running", report:findings()[1].advice)
  end)

  it("are known where a server of TLS 1.2 wants one of ours, and where they have expired", function()
    local _, port = serve("expired", { ["ssl.ciphersuites"] = "ECDHE-ECDSA-AES128-GCM-SHA256" })
    local expires = certificates.shown(runtime, "127.0.0.1", port)
    assert.is_true(math.abs(expires - os.time() + 2 * DAY) < 3600)
  end)

  it("are not asked for where there is no TLS", function()
    local server = zkserver.start()
    finally(function()
      server:stop()
    end)
    local host, port = server.connect_string:match("^(.*):(%d+)")
    assert.is_nil(certificates.shown(runtime, host, tonumber(port)))
    assert.is_false(certificates.of_server(runtime, server.connect_string, { secureClientPort = -1 }))
    assert.is_nil(certificates.of_server(runtime, server.connect_string))
    assert.is_false(certificates.of_server(runtime, "memory:1"))
    assert.is_false(certificates.of_directory(runtime, { where = server.dir .. "/data", config = {} }))
    assert.is_false(certificates.of_directory(runtime, { where = server.dir .. "/data", config = false }))
    assert.is_nil(certificates.of_directory(runtime, { where = server.dir .. "/data" }))
  end)
end)
