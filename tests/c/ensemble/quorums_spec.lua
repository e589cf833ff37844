--- Real processes with groups, weights and server ids outside 1 to 254, beside an Apache server.
local java = require("support.java")
local processes = require("c.ensemble.processes")
local apache = require("support.apache")

describe("a mixed ensemble with groups and the server ids 0, 255 and 256", function()
  local ensemble
  after_each(function()
    ensemble:close()
  end)

  it("counts weights, shows them, and gives every client its own session", function()
    -- Servers 0 and 255 are a quorum, and so is either of them with Apache's 256. Server 4294967296 has no weight.
    ensemble = processes.new("group.1=0:255:256\ngroup.2=4294967296\nweight.4294967296=0",
      { 0, 255, 256, 4294967296 })
    local all = { 1, 2, 3, 4 }
    for _, place in ipairs({ 1, 2, 4 }) do
      ensemble:start(place, all)
    end
    assert.equal(2, ensemble:leader({ 1, 2, 4 }))
    ensemble:start(3, all, { apache = java.REFERENCE })
    ensemble:await(3, "Mode: follower")

    local function groups(place)
      local lines = {}
      local conf = assert(apache.four_letter({ port = ensemble.ports[place] }, "conf"))
      for key, value in conf:gmatch("\n([gw][re][oi][ug][ph]t?%.%d+)=([%d:]+)") do
        local ids = {}
        for id in value:gmatch("%d+") do
          ids[#ids + 1] = id
        end
        table.sort(ids)
        lines[key] = table.concat(ids, ":")
      end
      return lines
    end
    assert.equal("0:255:256", groups(1)["group.1"])
    assert.same(groups(3), groups(1))

    local prefixes = {}
    for _, place in ipairs(all) do
      local result = ensemble:run(place, "-e", "print(assert(zk.connect()):session().id)")
      local id = assert(result.stdout:match("^0x(%x+)\n"), result.stderr)
      assert.is_true(#id <= 14, id) -- the high byte is 0
      assert.is_nil(prefixes[id:sub(1, -5)], id)
      prefixes[id:sub(1, -5)] = true
    end
    ensemble:stop(2, "sigkill")
    ensemble:stop(4, "sigkill")
    assert.equal(0, ensemble:run(ensemble:leader({ 1, 3 }), "create", "/two-of-four").code)
  end)
end)
