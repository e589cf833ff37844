-- How the availability benchmark computes its figures, and short runs of its two modes.
local capabilities = require("support.capabilities")
local cjson = require("cjson")
local program = require("support.program")

local PRELUDE = [[
import json, sys
sys.path[:0] = ["bench/reporting", "bench/shared"]
from availability import *
def client(at_leader, writes=(), disconnections=()):
    return {"at_leader": at_leader, "writes": writes, "disconnections": disconnections}
def computed(*clients):
    result = figures({"begin": 10, "end": 20, "elections": 0, "clients": clients})
    return {name: value if math.isfinite(value) else "infinite" for name, value in result.items()}
]]

local function python(...)
  local result = program.run({ "/usr/bin/python3", "-B", ... })
  assert.equal(0, result.code, result.stderr)
  return result.stdout
end

local function figures(clients)
  return cjson.decode(python("-c", ("%sprint(json.dumps(computed(%s)))"):format(PRELUDE, clients)))
end

describe("the availability benchmark #once", function()
  it("measures the gap between acknowledgements at any members, and ignores earlier gaps", function()
    local result = figures("client(True, [(0, 1), (8, 9)]), client(False, [(12, 13), (14, 16), (15, 19), (19, 40)])")
    assert.same({ 4, true }, { result.gap_s, result.resumed })
  end)

  it("counts a gap that has not ended until the end of the trial", function()
    local result = figures("client(False, [(8, 9)])")
    assert.same({ 11, false, "infinite" }, { result.gap_s, result.resumed, result.slowdown })
  end)

  it("compares the median latency during the fault with the one just before", function()
    local result = figures("client(True, [(1, 6), (8, 8.5), (11, 19)]), client(False, [(11, 12), (12, 14)])")
    assert.same({ 500, 2000, 4 }, { result.normal_ms, result.latency_ms, result.slowdown })
  end)

  it("counts each client that was disconnected during the fault once", function()
    local result = figures("client(True, [(8, 9)], [11, 12]), client(False, [], [9, 21]), client(False, [], [15])")
    assert.same({ 1, 1, 1, 2 },
      { result.leader_disconnected, result.leader_clients, result.followers_disconnected, result.followers_clients })
  end)

  local it_with_network = capabilities.guard("user_network")

  it_with_network("sees all clients of a killed leader disconnected #slow", function()
    assert.matches("\n| killed | zklua | [^\n]* | %d of 8 | 4 of 4 |\n",
      python("bench/availability/run", "killed", "--system", "zklua", "--rounds", "1", "--seconds", "2"))
  end)

  it_with_network("counts the elections of a healthy ensemble #slow", function()
    assert.matches("\n| zklua | %d+ | [%d.]+ | [%d.,]+ | %d of 8 | %d of 4 |\n",
      python("bench/availability/run", "--healthy", "0.02", "--system", "zklua"))
  end)
end)
