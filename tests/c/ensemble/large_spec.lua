--- Large nodes and replies at each role of a real ensemble with a raised jute.maxbuffer.
local apache = require("support.apache")
local certificates = require("support.certificates")
local zk = require("zklua")

local MIB = 1024 * 1024

describe("an ensemble with jute.maxbuffer above 32 MiB #once #slow #bulk", function()
  it("serves large writes and batched reads at each role, over TLS, and logs a rejected batch", function()
    local made, ensemble, clients = certificates.new(), nil, {}
    finally(function()
      for _, c in ipairs(clients) do
        c:close()
      end
      made:remove()
      return ensemble and ensemble:stop()
    end)
    made:issue("server", { hosts = "IP:127.0.0.1" })
    local store = made:write("both.pem", made:read("server.pem") .. made:read("server.key"))
    os.execute("chmod 600 " .. store)
    local config = { ["jute.maxbuffer"] = 40 * MIB, memoryLimitInMb = 256, sslQuorum = true, syncLimit = 30,
      ["client.portUnification"] = true, ["ssl.clientAuth"] = "none" }
    for _, prefix in ipairs({ "ssl.", "ssl.quorum." }) do
      config[prefix .. "keyStore.location"], config[prefix .. "trustStore.location"] = store, made:file("ca.pem")
    end
    ensemble = apache.ensemble(3, { ours = { true, true, true }, observers = { [3] = true }, config = config })
    for i, server in ipairs(ensemble.servers) do
      local c = assert(zk.connect(server.connect_string,
        { tls = { ca = made:file("ca.pem") }, request_max = "32M", session_timeout = 60, timeout = 120 }))
      local path, data = "/n" .. i, tostring(i):rep(18 * MIB)
      clients[i] = c
      assert(c:create(path, data))
      assert.is_true(data == c:get(path))
      local results = assert(c:read_many({ { "get", path }, { "get", path } }))
      assert.is_true(data == results[1].data and data == results[2].data)
      local _, _, code = c:read_many({ { "get", path }, { "get", path }, { "get", path } })
      assert.equal("MARSHALLINGERROR", code)
      assert.truthy(apache.wait_for(30, function()
        return server:log():find("rejected a multiRead from 127%.0%.0%.1:%d+ %(session 0x%x+%): its reply of 56623356 "
          .. "bytes exceeds the limit of 41943040; raise jute%.maxbuffer")
      end), server:log())
    end
  end)
end)
