--- The Java, C and kazoo clients leave a read-only server only when another one answers `isro` with "rw".
local apache = require("support.apache")
local processes = require("c.ensemble.processes")

describe("isro outside the whitelist", function()
  local function ask(settings)
    local all = processes.new("4lw.commands.whitelist=mntr\n" .. settings)
    finally(function() all:close() end)
    all:start(1, { 1, 2 })
    all:start(2, { 1, 2 })
    all:leader({ 1, 2 })
    return apache.four_letter({ port = all.ports[1] }, "isro")
  end

  it("is answered with readonlymode.enabled", function()
    assert.equal("rw", ask("readonlymode.enabled=true"))
  end)

  it("is refused without it", function()
    assert.matches("not in the whitelist", ask(""), 1, true)
  end)
end)
