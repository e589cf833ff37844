-- How the contention benchmark checks a round and computes its figures.
local cjson = require("cjson")
local program = require("support.program")

local PRELUDE = [[
import json, sys
sys.path[:0] = ["bench/reporting", "bench/shared"]
from contention import *
queue, counter = (next(row for row in ROWS if row.name == name) for name in ("queue", "counter"))
]]

local function evaluate(expression)
  local script = ("%sprint(json.dumps(%s))"):format(PRELUDE, expression)
  local result = program.run({ "/usr/bin/python3", "-B", "-c", script })
  assert.equal(0, result.code, result.stderr)
  return cjson.decode(result.stdout)
end

describe("the contention benchmark #once", function()
  it("accepts a round only if nothing was repeated or lost", function()
    assert.same({ cjson.null, "2 was returned more than once", "6 of 10 items are left after 3 were acknowledged" },
      evaluate("[fault(queue, [1, 3, 2], 7, 10), fault(queue, [1, 2, 2], 7, 10), fault(queue, [1, 2, 3], 6, 10)]"))
    assert.same({ cjson.null, "1 was returned more than once", "the counter is 3 after 2 adds" },
      evaluate("[fault(counter, [2, 1], 2, 10), fault(counter, [1, 1], 2, 10), fault(counter, [1, 3], 3, 10)]"))
  end)

  it("counts late and abandoned calls as slow, but not towards the rate or the share", function()
    assert.same({ rate = 2, slowest_ms = 4000, share = 0.5, requests = 6 }, evaluate([[figures([
      [Call(10, 10.5, 1), Call(10.5, 11, 2), Call(11, 12, 4), Call(12, 13, 5)],
      [Call(10, 11, 3), Call(11, 15, 0)],
    ], start=10, end=12, requests=30)]]))
  end)

  it("runs a row with queue options only on this checkout", function()
    assert.same({ true, false, false }, evaluate(
      [=[[Row("a", "a", "each", 1, 1, "lease = false").applies_to(name) for name in ("zklua", "0.4", "curator")]]=]))
  end)
end)
