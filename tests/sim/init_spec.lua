-- sim.run, as users call it.
local sim = require("zklua.sim")

describe("sim.run", function()
  it("runs a file as many processes", function()
    local ok, message, run = sim.run({ file = "scripts/lock.lua", arguments = { "0.1", "1" },
      processes = 4, faults = false })
    assert.is_true(ok, message)
    for i = 1, 4 do
      assert.matches("lock acquired, turn 1 of 1", run:text("process-" .. i), 1, true)
    end
    assert.error_matches(function() run:text("nobody") end, "unknown process")
    assert.equal("", run:story())
  end)

  it("stops at the first seed that fails, names it and tells its story", function()
    local runs = 0
    local ok, message, run = sim.run({ seeds = 5, seed = 3, processes = { "ann" }, faults = false,
      main = function(zk)
        local c = assert(zk.connect())
        assert(c:create("/n", ""))
        runs = runs + 1
        assert(runs < 3, "the third of them") -- the same seed once more, with its story
      end })
    assert.is_nil(ok)
    assert.matches("^seed 5: ann: .*the third of them", message)
    assert.equal(5, run.seed)
    assert.equal(4, runs)
    assert.matches("ann +> create /n\n", run:story())
  end)

  it("fails by what the check finds", function()
    local ok, message = sim.run({ processes = 1, faults = { "cut" }, seconds = 1,
      main = function(zk)
        assert(zk.connect({ timeout = 60 }))
      end,
      check = function(c)
        return nil, tostring(#c:children("/")) .. " nodes"
      end })
    assert.is_nil(ok)
    assert.equal("seed 1: 1 nodes", message)
  end)

  it("removes empty containers at the interval given, and by default after a minute", function()
    local function is_left(interval)
      local left
      assert(sim.run({ processes = 1, faults = false, container_interval = interval, main = function(zk)
        local c = assert(zk.connect())
        assert(assert(c:lock("/l"):acquire()):release())
        zk.sleep(1)
        left = c:exists("/l") ~= false
      end }))
      return left
    end
    assert.is_false(is_left(0.5))
    assert.is_true(is_left(nil))
  end)

  it("has an operator who deletes nodes at and below its paths, while faults are injected", function()
    local ok, message = sim.run({ processes = 1, faults = { "cut" }, operator = { "/a" }, seeds = 3,
      main = function(zk)
        local c = assert(zk.connect({ timeout = 100 }))
        assert(c:ensure("/a/b/c"))
        assert(c:ensure("/other"))
        zk.sleep(21)
        assert(c:exists("/a") == false, "not deleted")
        assert(c:ensure("/a"))
      end,
      check = function(c)
        return c:exists("/a") and c:exists("/other") and true, "deleted too much"
      end })
    assert.is_true(ok, message)
  end)

  for _, fault in ipairs({ "hang", "slow", "one_way" }) do
    it("delays replies with the fault " .. fault .. ", until the faults stop", function()
      local longest, last = 0, 0
      local ok, message = sim.run({ processes = 1, faults = { fault }, main = function(zk)
        local c = assert(zk.connect({ timeout = 100 }))
        repeat
          c:get("/")
          longest, last = math.max(longest, zk.now() - last), zk.now()
          zk.sleep(0.1)
        until last > 20
        assert(c:get("/", { timeout = 6 }))
      end })
      assert.is_true(ok, message)
      assert.is_true(longest > 0.5)
    end)
  end

  it("keeps its default faults, so that a seed gives the same faults as in earlier releases", function()
    assert.same({ "cut", "cut_inside", "lose", "part", "pause", "kill", "crash", "expire" }, sim.FAULTS)
  end)

  for _, case in ipairs({
    { { main = print, faults = { "hung" } }, 'unknown fault "hung"; the faults are cut, ' },
    { { main = print, container_interval = 0 }, "container_interval must be from" },
    { { main = print, operator = { "/a" }, faults = false }, "operator requires faults" },
    { { main = print, operator = {} }, "at least one path" },
    { { main = print, operator = { "/" } }, "operator%[1%]" },
    { nil, "options must be a table" },
    { {}, "either file or main" },
    { { file = "a", main = print }, "either file or main" },
    { { file = 1 }, "file must be a string, not a number" },
    { { main = print, sedd = 1 }, 'unknown option "sedd"' },
  }) do
    it("refuses wrong use: " .. case[2], function()
      assert.error_matches(function() sim.run(case[1]) end, case[2])
    end)
  end

  it("says that the file is not there", function()
    assert.error_matches(function() sim.run({ file = "/none.lua" }) end, "/none.lua: No such file")
  end)
end)
