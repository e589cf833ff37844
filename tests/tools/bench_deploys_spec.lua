-- The benchmark of deploys: a short run, in which the guide's options must keep their promises.
local program = require("support.program")

describe("the benchmark of deploys #once", function()
  it("stops fewer attempts with the guide's options, and serves a restarted member's shards within 1 s", function()
    local result = program.run({ "bench/deploys/run", "--days", "0.03", "--client", program.zklua() })
    assert.equal(0, result.code, result.stderr)
    local row = " | 43 | (%d+) | [%d.]+%% | ([%d.]+) | ([%d.]+) |\n"
    local stopped, wait, requests = result.stdout:match("| guide" .. row)
    local default_stopped, _, default_requests = result.stdout:match("| default" .. row)
    assert.is_true(tonumber(stopped) < tonumber(default_stopped), result.stdout)
    assert.is_true(tonumber(requests) <= tonumber(default_requests), result.stdout)
    assert.is_true(tonumber(wait) <= 1, result.stdout)
  end)
end)
