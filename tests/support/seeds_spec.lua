local seeds = require("support.seeds")
local uv = require("luv")

describe("the seeds of a search", function()
  local before = os.getenv("ZKLUA_SEEDS")

  after_each(function()
    if before then
      uv.os_setenv("ZKLUA_SEEDS", before)
    else
      uv.os_unsetenv("ZKLUA_SEEDS")
    end
  end)

  for _, case in ipairs({
    { nil, 1, 1, 40 }, { "15", 1, 1, 15 }, { "16-21", 1, 16, 21 }, { "16-21", 10, 151, 210 },
    { "15", 1 / 4, 1, 4 }, { "46-51", 1 / 4, 12, 13 }, { "1000", 1 / 100, 1, 10 },
  }) do
    local given, share, first, last = case[1], case[2], case[3], case[4]
    it(("are %d to %d for %s, %g each"):format(first, last, tostring(given), share), function()
      uv.os_unsetenv("ZKLUA_SEEDS")
      if given then
        uv.os_setenv("ZKLUA_SEEDS", given)
      end
      assert.same({ first, last }, { seeds(40, share) })
    end)
  end

  it("can start after those of another job, and leave no gap", function()
    uv.os_setenv("ZKLUA_SPECS_FIRST_SEED", "4")
    finally(function() uv.os_unsetenv("ZKLUA_SPECS_FIRST_SEED") end)
    for share, expected in pairs({ [1] = { 3, 4, 40 }, [10] = { 30, 31, 400 }, [1 / 4] = { 1, 1, 10 } }) do
      uv.os_setenv("ZKLUA_SEEDS", "3")
      local _, before_first = seeds(40, share)
      uv.os_unsetenv("ZKLUA_SEEDS")
      assert.same(expected, { before_first, seeds(40, share) })
    end
  end)

  for _, given in ipairs({ "", "many", "9-3", "3-" }) do
    it(("cannot be %q"):format(given), function()
      uv.os_setenv("ZKLUA_SEEDS", given)
      assert.error_matches(function() seeds(40) end, "ZKLUA_SEEDS is a number")
    end)
  end
end)
