-- A mixed ensemble with host names in server.N and certificates for IP addresses. With fips-mode=false, Apache
-- ZooKeeper checks them too.
local apache = require("support.apache")
local certificates = require("support.certificates")
local program = require("support.program")
local uv = require("luv")

describe("quorum TLS with certificates for IP addresses #once", function()
  local made

  setup(function()
    made = certificates.new()
    made:issue("member", { hosts = "IP:127.0.0.1,IP:::1" })
    assert(uv.fs_chmod(made:write("both.pem", made:read("member.key") .. made:read("member.pem")), 384))
  end)

  teardown(function()
    made:remove()
  end)

  for _, case in ipairs({
    { name = "a zklua and an Apache voter", count = 2, ours = { true } },
    { name = "an Apache and a zklua voter", count = 2, ours = { [2] = true } },
    { name = "an Apache observer at a zklua observer master", count = 3, ours = { true, true }, observer = true },
  }) do
    it("connects " .. case.name, function()
      local ensemble = apache.ensemble(case.count, {
        ours = case.ours, observers = { [3] = case.observer }, host = function() return "localhost" end,
        config = { sslQuorum = true, ["fips-mode"] = "false", ["ssl.quorum.keyStore.location"] = made:file("both.pem"),
          ["ssl.quorum.trustStore.location"] = made:file("ca.pem"),
          observerMasterPort = case.observer and apache.unused_port() },
      })
      finally(function() ensemble:stop() end)
      for id, server in ipairs(ensemble.servers) do
        local result = program.run({ program.zklua(), "-s", server.connect_string, "create", "/" .. id })
        assert.equal(0, result.code, result.stderr)
      end
    end)
  end
end)
