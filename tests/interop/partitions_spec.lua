-- A share of what partitions.lua does: its 100,000 operations take some minutes.
local capabilities = require("support.capabilities")
local networks = require("support.networks")

local OPERATIONS = 5000 -- of members that are all ours: partitions.lua says why

describe("an ensemble whose network is cut #slow #once", function()
  it("answers as one register would, however it is cut", function()
    capabilities.need(pending, "user_network")
    -- Blocks, and has no limit but those of its parts: a busy machine is slow.
    local pipe = assert(io.popen(("LUA_PATH='%s' LUA_CPATH='%s' exec %s %s %s %d 1,2,3 %d 2>&1"):format(
      package.path, package.cpath, table.concat(networks.command, " "), require("support.child").INTERPRETER,
      "tests/interop/partitions.lua", OPERATIONS, (require("support.seeds")(1)))))
    local text = pipe:read("*a")
    pipe:close()
    assert.truthy(text:find(" operations linearizable through ", 1, true), text)
  end)
end)
