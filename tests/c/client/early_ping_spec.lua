-- The client's request for early ping replies (src/wire/early_ping.h).
local world = require("c.client.world")

local HEADER = "\255\255\255\254\0\0\0\11"
local PLAIN, EARLY = "\0\0\0\8" .. HEADER, "\0\0\0\12" .. HEADER .. "\0\0\0\1"

describe("the client asks for early ping replies", function()
  local w
  before_each(function()
    w = world.new()
  end)
  after_each(function()
    w:free()
  end)

  local function next_ping()
    w:after(3000)
    w:drain()
    local bytes = w.client:output(w.link)
    w.client:sent(w.link, #bytes)
    w:answer(w:read(w.link, bytes)[1])
    w:drain()
    return bytes
  end

  it("in the first ping of each connection", function()
    for _ = 1, 2 do
      w:attach()
      assert.are.equal(EARLY, next_ping())
      assert.are.equal(PLAIN, next_ping())
      w:lose()
    end
  end)

  it("never at a server whose session passwords are zeros, as ClickHouse Keeper's are", function()
    w:attach({ password = ("\0"):rep(16) })
    assert.are.equal(PLAIN, next_ping())
  end)
end)
