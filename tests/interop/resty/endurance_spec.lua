-- nginx with resty.zklua under load: memory use, lost connections, reloads and a killed server.
local endurance = require("interop.resty.endurance")

--- kB of Lua that calls may leave: what the last requests hold, and tables that have grown once.
local KEPT_MAX = 150

describe("an nginx under load #once", function()
  local trial

  after_each(function()
    trial:stop()
  end)

  it("keeps nothing of requests that are over", function()
    trial = endurance.start()
    trial:requests(50)
    local figures = trial:requests(300)
    assert.same({}, figures.failures)
    assert.is_true(figures.lua_kb < KEPT_MAX, figures.lua_kb .. " kB more")
  end)

  it("fails no request when connections are lost", function()
    trial = endurance.start(true)
    assert.same({}, trial:reconnects(1).failures)
  end)

  it("fails no request at reloads that follow one another, and leaves no session behind", function()
    trial = endurance.start()
    local figures = trial:reloads(5)
    assert.same({}, figures.failures)
    assert.equal(2, figures.sessions) -- that of the requests, and that of who reads for all workers
  end)

  it("reads what is cached while the server is killed and begun again, and answers the rest then", function()
    trial = endurance.start()
    assert.same({}, trial:crashes(1).failures)
  end)
end)
