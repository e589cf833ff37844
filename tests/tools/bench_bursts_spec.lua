-- The burst benchmark, at a hundredth of its size.
local program = require("support.program")

local function run(burst, ...)
  local result = program.run({ "bench/bursts/run", burst, "--size", "0.01", "--server", program.zklua(), ... })
  assert.equal(0, result.code, result.stderr)
  return result.stdout
end

describe("the burst benchmark #once", function()
  for _, burst in ipairs({ "session", "large-node", "large-writes" }) do
    it("runs " .. burst .. " without errors", function()
      assert.matches(("| [%d.,]+ "):rep(7) .. "| 0 |\n$", run(burst))
    end)
  end

  it("reports a burst that misses its deadline", function()
    assert.matches("| not finished |", run("reload", "--deadline", "0.000001"), 1, true)
  end)

  it("measures memory after the churn", function()
    assert.matches("| 1,000 | [^|]+" .. ("| [%d.,]+ "):rep(4), run("churn"))
  end)
end)
