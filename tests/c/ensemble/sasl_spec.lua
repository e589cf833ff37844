-- SASL between members, with real processes: zklua alone, and beside Apache ZooKeeper 3.9.
-- c/sasl/accepting_member_spec.lua and connecting_member_spec.lua test each step against a mock member.
local apache = require("support.apache")
local certificates = require("support.certificates")
local java = require("support.java")
local kdcs = require("support.kdc")
local processes = require("c.ensemble.processes")
local uv = require("luv")
local write = require("support.file").write

local DIGEST = [[
QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_member="%s"; };
QuorumLearner { org.apache.zookeeper.server.auth.DigestLoginModule required username="member" password="%s"; };
]]
local KERBEROS = [[
%s { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true useTicketCache=false
  keyTab="%s" principal="%s"; };
]]
local KEYS = { "enableSasl", "learnerRequireSasl", "serverRequireSasl" }

describe("SASL between members #once", function()
  local members, kdc, made

  before_each(function()
    members = processes.new()
  end)

  after_each(function()
    members:close()
    if made then
      made:remove()
      made = nil
    end
    if kdc then
      kdc:stop()
      kdc = nil
    end
  end)

  --- Starts a member with the first `step` (default all) of the three settings.
  local function start(id, voters, jaas, options)
    options = options or {}
    local file = write(("%s/%d.jaas"):format(members.directory, id), jaas)
    assert(uv.fs_chmod(file, tonumber("600", 8)))
    local lines = { options.more or "", not kdc and "fips-mode=false" or nil }
    for i = 1, options.step or #KEYS do
      lines[#lines + 1] = ("quorum.auth.%s=true"):format(KEYS[i])
    end
    if options.step ~= 0 then
      lines[#lines + 1] = "java.security.auth.login.config=" .. file
    end
    return members:start(id, voters, { apache = options.apache, more = table.concat(lines, "\n"), java = {
      "-Djava.security.auth.login.config=" .. file, kdc and "-Djava.security.krb5.conf=" .. kdc:file("krb5.conf"),
    } })
  end

  local function digest(accepted, own)
    return DIGEST:format(accepted or "secret", own or accepted or "secret")
  end

  local function kerberos(name)
    local keytab, principal = kdc:file("member.keytab"), name .. "@" .. kdcs.REALM
    if not uv.fs_stat(keytab) then
      kdc:add(principal, "member")
    end
    return KERBEROS:format("QuorumServer", keytab, principal) .. KERBEROS:format("QuorumLearner", keytab, principal)
  end

  local function logs(id, text)
    local process = members.running[id]
    assert(apache.wait_for(60, function()
      uv.run("nowait")
      return process.stderr:find(text, 1, true)
    end), process.stderr)
  end

  local written = 0
  local function replicates(ids)
    members:leader(ids)
    written = written + 1
    assert.equal(0, members:run(ids[1], "create", "/n" .. written, "data").code)
    for _, id in ipairs(ids) do
      assert(apache.wait_for(60, function() return members:run(id, "get", "/n" .. written).code == 0 end))
    end
  end

  it("is turned on in three rolling steps", function()
    start(1, { 1, 2 }, digest(), { step = 0 })
    start(2, { 1, 2 }, digest(), { step = 0 })
    for step = 1, 3 do
      for id = 1, 2 do
        members:leader({ 1, 2 })
        start(id, { 1, 2 }, digest(), { step = step })
      end
    end
    replicates({ 1, 2 })
  end)

  for name, case in pairs({
    ["a wrong password"] = { digest("secret", "guess"), 3, "wrong password; check that section QuorumServer",
      "it rejected this server's credentials" },
    ["no SASL"] = { digest(), 0, "the peer does not authenticate; set quorum.auth.enableSasl=true and quorum.auth."
      .. "learnerRequireSasl=true on it. For DIGEST-MD5, Apache ZooKeeper 3.9.4 and later also need fips-mode=false" },
  }) do
    it("gives no vote and no data to a server with " .. name, function()
      start(1, { 1, 2, 3 }, digest())
      start(2, { 1, 2, 3 }, digest())
      replicates({ 1, 2 })
      start(3, { 1, 2, 3 }, case[1], { step = case[2] })
      logs(2, case[3])
      logs(3, case[4] or "no leader yet")
      members:stop(1)
      members:await(2, "not currently serving")
      assert.is_nil(members.running[3].stderr:find("FOLLOWING"))
      assert.is_nil(members.running[2].stderr:find("voting for server 3"))
    end)
  end

  it("tells a server without SASL, and its peer, what to set", function()
    start(1, { 1, 2 }, digest(), { step = 0 })
    start(2, { 1, 2 }, digest())
    logs(1, "the peer uses SASL authentication; set quorum.auth.enableSasl=true on this server too")
    logs(2, "it does not take part in the exchange; set quorum.auth.enableSasl=true on it")
  end)

  it("keeps at most 64 silent connections, and admits a member beside them", function()
    start(2, { 1, 2 }, digest())
    logs(2, "LOOKING")
    local sockets, closed = {}, 0
    for i = 1, 80 do
      sockets[i] = uv.new_tcp()
      sockets[i]:connect("127.0.0.1", tonumber(members:line(2):match(":(%d+):")), function()
        sockets[i]:read_start(function() closed = closed + 1 end)
      end)
    end
    assert(apache.wait_for(60, function() return uv.run("nowait") ~= nil and closed >= 16 end))
    start(1, { 1, 2 }, digest())
    members:leader({ 1, 2 })
    for _, socket in ipairs(sockets) do
      socket:close()
    end
  end)

  it("does not start with a JAAS file that lacks a section or credentials, or is a list of users", function()
    for jaas, message in pairs({
      [digest():match("^.-\n")] = "missing section QuorumLearner",
      [digest():gsub('password="secret"', "")] = "section QuorumLearner needs username and password",
      ["digest:member:secret\n"] = "a list of users is for clients only",
    }) do
      local process = start(1, { 1, 2 }, jaas)
      assert.equal(1, process:finish().code)
      assert.truthy(process.stderr:find(message, 1, true), process.stderr)
      members.running[1] = nil
    end
  end)

  local HOST = "quorum.auth.kerberos.servicePrincipal=zkquorum/_HOST"

  it("works with Kerberos", function()
    kdc = kdcs.new()
    for id = 1, 2 do
      start(id, { 1, 2 }, kerberos("zkquorum/127.0.0.1"), { more = HOST })
    end
    replicates({ 1, 2 })
  end)

  -- Apache ZooKeeper 3.9.6 in FIPS mode sends the same reply as a member that has only Kerberos.
  it("does not blame a password that the peer never asked for", function()
    kdc = kdcs.new()
    start(1, { 1, 2 }, kerberos("zkquorum/127.0.0.1"), { more = HOST })
    start(2, { 1, 2 }, digest())
    logs(2, "need fips-mode=false in zoo.cfg")
  end)

  local function use_tls()
    made = certificates.new()
    made:issue("member", { hosts = "IP:127.0.0.1" })
    made:pkcs12("member", "secret")
    members.settings = table.concat({ "sslQuorum=true", "ssl.quorum.keyStore.location=" .. made:file("member.p12"),
      "ssl.quorum.keyStore.password=secret", "ssl.quorum.trustStore.location=" .. made:file("ca.pem") }, "\n")
  end

  -- Apache's is in the middle, so that each kind connects to both ports of the other.
  for _, mechanism in ipairs({ "DIGEST-MD5", "Kerberos and TLS" }) do
    it("works with " .. mechanism .. " when Apache ZooKeeper leads, and when it follows", function()
      kdc = mechanism:find("Kerberos") and kdcs.new() or nil
      if mechanism:find("TLS") then
        use_tls()
      end
      local jaas = kdc and kerberos("zkquorum/127.0.0.1") or digest()
      start(2, { 1, 2, 3 }, jaas, { more = HOST, apache = java.REFERENCE })
      start(1, { 1, 2, 3 }, jaas, { more = HOST })
      assert.equal(2, members:leader({ 1, 2 }))
      start(3, { 1, 2, 3 }, jaas, { more = HOST })
      replicates({ 1, 2, 3 })
      assert(apache.wait_for(60, function() -- with equal data, the highest id wins the next election
        return members:await(3, "Zxid: (%w+)") == members:await(2, "Zxid: (%w+)")
      end))
      members:stop(1)
      members:stop(3)
      members:await(2, "not currently serving")
      start(3, { 1, 2, 3 }, jaas, { more = HOST })
      assert.equal(3, members:leader({ 2, 3 }))
      replicates({ 2, 3 })
      for id = 2, 3 do -- only Apache's reply to a PING can confirm these
        assert.equal(0, members:run(id, "sync", "/").code)
      end
    end)
  end
end)
