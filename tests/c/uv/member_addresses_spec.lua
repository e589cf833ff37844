-- Quorum TLS with host names in server.N and IP addresses in the certificates.
local apache = require("support.apache")
local certificates = require("support.certificates")
local names = require("support.names")
local program = require("support.program")
local uv = require("luv")

describe("members whose certificates are for IP addresses #once", function()
  local made, library, ports, running

  local function issue(name, options)
    made:issue(name, options)
    assert(uv.fs_chmod(made:write(name .. ".both", made:read(name .. ".pem") .. made:read(name .. ".key")), 384))
  end

  local function resolve(name, addresses)
    assert(os.rename(made:write("next", addresses), made:file(name .. ".test")))
  end

  setup(function()
    made = certificates.new()
    library = names(made:file("names"))
    made:authority("other")
    for id = 1, 4 do
      issue("ip" .. id, { hosts = "IP:127.0.0." .. id })
    end
    issue("ipv6", { hosts = "DNS:unrelated,IP:::1" })
    issue("cn", { subject = "/CN=127.0.0.2" })
    issue("cn-beside-san", { subject = "/CN=127.0.0.2", hosts = "IP:127.0.0.4" })
    issue("foreign", { hosts = "IP:127.0.0.2", by = "other" })
    issue("expired", { hosts = "IP:127.0.0.2", from = -3, to = -1 })
  end)

  teardown(function()
    made:remove()
  end)

  before_each(function()
    ports, running = apache.unused_ports(9), {}
    for id = 1, 3 do
      resolve("zk" .. id, "127.0.0." .. id)
    end
  end)

  local function stop(id)
    running[id]:kill("sigkill")
    running[id]:finish()
    running[id] = nil
  end

  after_each(function()
    for id in pairs(running) do
      stop(id)
    end
    program.run({ "rm", "-rf", made:file("1"), made:file("2"), made:file("3") })
  end)

  local function entry(id, host)
    return ("server.%d=%s:%d:%d"):format(id, host or "zk" .. id .. ".test", ports[3 + id], ports[6 + id])
  end

  local function start(id, certificate, more)
    uv.fs_mkdir(made:file(id), 448)
    made:write(id .. "/myid", id .. "\n")
    local cfg = made:write(id .. "/zoo.cfg", table.concat({ "tickTime=500", "clientPortAddress=127.0.0.1",
      "clientPort=" .. ports[id], "dataDir=" .. made:file(id), "sslQuorum=true", "reconfigEnabled=true", "skipACL=yes",
      "ssl.quorum.keyStore.location=" .. made:file(certificate .. ".both"),
      "ssl.quorum.trustStore.location=" .. made:file("ca.pem"), entry(1), entry(2), more }, "\n"))
    running[id] = program.start({ program.zklua(), "server", cfg },
      { env = { LD_PRELOAD = library, TEST_NAMES = made.directory } })
  end

  local function logs(id, pattern)
    running[id]:says(pattern, "stderr")
  end

  for _, case in ipairs({
    { "the address of the name", "ip2", "127.0.0.2" },
    { "another address of the name than the one in use", "ip4", "127.0.0.2 127.0.0.4" },
    { "an IPv6 address of the name", "ipv6", "127.0.0.2 ::1" },
    { "an address as the common name", "cn", "127.0.0.2" },
  }) do
    it("accept " .. case[1], function()
      resolve("zk2", case[3])
      start(2, case[2], "quorumListenOnAllIPs=true") -- the host may lack IPv6
      start(1, "ip1")
      for id = 1, 2 do
        logs(id, "serving at")
        assert.not_matches("certificate is valid", running[id].stderr)
      end
    end)
  end

  it("do not wait for another member's name that gets no reply", function()
    start(1, "ip1", entry(3, "gone3"))
    start(2, "ip2", entry(3, "gone3"))
    logs(1, "serving at")
    logs(2, "serving at")
  end)

  for _, case in ipairs({
    { "ip4", "certificate is valid for 127.0.0.4, not for %s or an address that it resolves to" },
    { "cn-beside-san", "certificate is valid for 127.0.0.4, not for %s or an address that it resolves to" },
    { "foreign", "certificate was issued by an untrusted certificate authority" },
    { "expired", "certificate expired on" },
  }) do
    it("reject the certificate " .. case[1] .. " in both directions", function()
      start(2, case[1])
      start(1, "ip1")
      logs(1, "server 2 %(zk2.test%): " .. case[2]:format("zk2.test"))
      logs(1, "rejected [%d.]+: " .. case[2]:format("an allowed host"))
      assert.not_matches("serving at", running[1].stderr)
    end)
  end

  it("reject the address of another member at the host that they connect to", function()
    start(2, "ip1")
    start(1, "ip1")
    logs(1, "server 2 %(zk2.test%): certificate is valid for 127.0.0.1, not for zk2.test or an address")
  end)

  it("log a name that could not be resolved", function()
    start(1, "ip1", entry(3, "unknown.test"))
    start(2, "ip4", entry(3, "unknown.test"))
    logs(1, "rejected [%d.]+: certificate is valid for 127.0.0.4, not for an allowed host, and unknown.test could not")
  end)

  it("reject a peer whose address is still unconfirmed when the handshake times out #slow", function()
    start(1, "ip1", entry(3, "gone3"))
    start(2, "ip4", entry(3, "gone3"))
    logs(1, "rejected [%d.]+: certificate is valid for 127.0.0.4, .* gone3 could not be resolved in time")
  end)

  it("follow a name to its new address, and forget the old one", function()
    start(1, "ip1")
    start(2, "ip2")
    logs(1, "serving at")
    stop(2)
    resolve("zk2", "127.0.0.4")
    start(2, "ip2")
    logs(1, "rejected [%d.]+: certificate is valid for 127.0.0.2, not for an allowed host")
    stop(2)
    start(2, "ip4")
    logs(2, "serving at")
  end)

  it("accept the address of a host only after a reconfig has added it", function()
    start(1, "ip1")
    start(2, "ip2")
    logs(1, "serving at")
    start(3, "ip3", entry(3) .. ":observer")
    logs(1, "rejected [%d.]+: certificate is valid for 127.0.0.3, not for an allowed host")
    local result = program.run({ program.zklua(), "-s", "127.0.0.1:" .. ports[1], "reconfig", "--force", "--add",
      entry(3) .. ":observer;127.0.0.1:" .. ports[3] })
    assert.equal(0, result.code, result.stderr)
    logs(3, "serving at")
  end)
end)
