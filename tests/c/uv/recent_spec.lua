-- How long a slow fsync and a long turn of the event loop are remembered, in virtual time.
local recent = require("zklua_testing").durable.recent

local START = 1000000 -- milliseconds

describe("recent times", function()
  it("are those of a healthy server at first", function()
    assert.same({ false, 0 }, { recent(0) })
    assert.same({ false, 0 }, { recent(START) })
  end)

  it("include a slow fsync for 30 s, and a long turn for five minutes", function()
    assert.same({ true, 1500 }, { recent(START + 29999, 1500, START, 1, START + 1) })
    assert.same({ false, 1500 }, { recent(START + 30000, 1500, START, 1, START + 1) })
    assert.same({ false, 1500 }, { recent(START + 299999, 1500, START, 7, START + 20000) })
    assert.same({ false, 7 }, { recent(START + 300000, 1500, START, 7, START + 20000) })
    assert.same({ false, 3 }, { recent(START + 300000, 1500, START, 3, START + 300000) })
  end)

  it("make a disk slow if its fsyncs took a second together", function()
    assert.is_false((recent(START, 400, START, 400, START)))
    assert.is_true((recent(START, 400, START, 400, START, 200, START)))
  end)
end)
