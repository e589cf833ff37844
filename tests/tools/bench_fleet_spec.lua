-- The fleet benchmark: a short run of each kind of client, its checks, and how it computes its figures.
local cjson = require("cjson")
local program = require("support.program")

local PRELUDE = [[
import json, sys
sys.path[:0] = ["bench/reporting", "bench/shared"]
from fleet import *
idle, backlog, delayed = Row("", "", 20), Row("", "", 0, backlog=5), Row("", "", 20, delayed=2)
]]

local function evaluate(expression)
  local script = ("%sprint(json.dumps(%s))"):format(PRELUDE, expression)
  local result = program.run({ "/usr/bin/python3", "-B", "-c", script })
  assert.equal(0, result.code, result.stderr)
  return cjson.decode(result.stdout)
end

describe("the fleet benchmark #once", function()
  for _, case in ipairs({ { "delayed" }, { "tasks" }, { "backlog-producer" }, { "idle", "redis" },
    { "backlog", "plain" }, { "ten-per-process" } }) do
    it("runs " .. table.concat(case, " on "), function()
      local result = program.run({ "bench/fleet/run", case[1], "--workers", "2", "--seconds", "0.1",
        "--server", program.zklua(), "--client", case[2] or program.zklua() })
      assert.equal(0, result.code, result.stderr)
      assert.matches("| 2 | [^|]+" .. ("| [%d.,]+ "):rep(3), result.stdout)
    end)
  end

  it("spreads the workers of a row over processes", function()
    assert.same({ { 1, 1 }, { 2 }, { 10, 10 }, { 9, 8, 8 } }, evaluate([[[idle.tasks_by_process(2),
      *(Row("", "", 0, tasks=10).tasks_by_process(count) for count in (2, 20, 25))] ]]))
  end)

  it("accepts a round only if no item was lost, repeated, early or left behind", function()
    assert.same({ cjson.null, cjson.null, "item 2 was handled 2 times", "item 2 was handled before it was due",
      "of 5 items, 2 were handled and 2 are left", "of 2 items, 1 were handled and 1 are left" }, evaluate([[(
      fault(backlog, [2, 1], 5, 3), fault(delayed, [3], 3, 2), fault(backlog, [2, 2], 5, 3), fault(delayed, [2], 3, 2),
      fault(backlog, [2, 1], 5, 2), fault(idle, [1], 2, 1))]]))
  end)

  it("counts packet headers, and leaves out the warm-up", function()
    assert.same({ rate = 0.5, requests = 5, traffic_kb = 0.5, cpu_us = 250000, p50_ms = 375, p99_ms = 500 },
      evaluate([[figures(
      idle, [Item(1, 0, 9), Item(2, 10, 10.5), Item(3, 11, 11.25)], Counters(10, 1, 100, {"127.0.0.1:2": 20}, 1),
      Counters(14, 3, 111, traffic_of("0 0 127.0.0.1:1 127.0.0.1:2 cubic bytes_sent:300 bytes_acked:300 "
                                      "bytes_received:200 segs_out:4 segs_in:6 data_segs_out:3"), 1.5))]]))
  end)
end)
