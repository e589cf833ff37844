-- The example recipes do their job. tests/sim/examples_spec.lua checks their safety, and text_spec.lua their text.
local program = require("support.program")
local sim = require("zklua.sim")

local PROCESSES = { "ann", "bob", "eve", "max" }
local CUTS = { "cut", "cut_inside" }

-- Calls `verify(count, run)` for each seed. `count(pattern)` is the number of matches in the output of all processes.
local function each_seed(name, arguments, faults, verify)
  for seed = 1, faults and 4 or 1 do
    local ok, message, run = sim.run({ file = "scripts/" .. name .. ".lua", processes = PROCESSES, seed = seed,
      arguments = arguments, faults = faults, seconds = 10, patience = 200 })
    assert(ok, message)
    local texts = {}
    for i, process in ipairs(PROCESSES) do
      texts[i] = run:text(process)
    end
    verify(function(pattern) return select(2, table.concat(texts):gsub(pattern, "")) end, run)
  end
end

describe("without faults", function()
  it("the textbook lock counts every turn", function()
    each_seed("textbook/lock", {}, false, function(count)
      assert.same({ 20, 1 }, { count("counter %d+,"), count("counter 20,") })
    end)
  end)

  it("the textbook election gives every candidate one term", function()
    each_seed("textbook/election", {}, false, function(count) assert.equal(4, count("master, term")) end)
  end)

  it("the rate limiter allows its full rate", function()
    each_seed("recipes/rate_limiter", { "4", "20" }, false, function(count, run)
      assert.equal(80, count("request"))
      local last = 0
      for _, process in ipairs(run.trial.processes) do
        last = math.max(last, process.output[#process.output][1])
      end
      assert.near(20, last, 1)
    end)
  end)

  it("the rate limiter keeps its pace when the server's clock is set back", function()
    local world, server = require("support.world")()
    local process = require("zklua.sim.process").start(world, { name = "ann", servers = "10.0.0.1",
      file = "scripts/recipes/rate_limiter.lua", arguments = { "1", "10" } })
    world:run(4.5)
    local core = server.scheduler.core
    local set_time = core.set_time
    function core.set_time(now, wall)
      set_time(now, wall - 3600)
    end
    world:run(15)
    assert.equal(0, process.status)
    assert.near(10, process.output[#process.output][1], 1.1)
  end)
end)

it("the guide's read-write lock waits at most `wait` seconds for all predecessors together", function()
  local page = require("support.file").read("docs/developing/write-your-own-recipe.md")
  local text = page:match("```lua rwlock.lua\n(.-)```")
  local world, _, start = require("support.world")()
  local process
  process = start("ann", function(zk)
    local c, rwlock = assert(zk.connect()), assert(process.globals.load(text))()
    for i = 3, 1, -1 do -- the nearest predecessor leaves first
      local node = assert(c:create_protected("/rw/write-"))
      zk.spawn(function() return zk.sleep(4 * i) and node:delete() end)
    end
    local _, _, code = rwlock.acquire(c, "/rw", "write", { wait = 5 })
    assert.near(5, zk.now(), 0.5)
    assert.equal("TIMEOUT", code)
    assert.equal("TIMEOUT", select(3, rwlock.acquire(c, "/rw", "write", 5)))
    assert.near(10, zk.now(), 0.5)
  end)
  world:run(20)
  assert.equal(0, process.status, process.failure)
end)

describe("when connections break", function()
  it("the textbook queue delivers each item", function()
    each_seed("textbook/queue", { "both", "10" }, CUTS, function(count)
      assert.same({ 40, 40 }, { count("put job"), count("took item") })
    end)
  end)

  it("the textbook barrier lets all parties pass", function()
    each_seed("textbook/barrier", { "b", "4" }, CUTS, function(count) assert.equal(4, count("passed")) end)
  end)

  it("two-phase commit commits", function()
    each_seed("recipes/two_phase_commit", {}, CUTS, function(count) assert.equal(12, count(": commit")) end)
  end)

  it("each ordered job runs once #heavy", function()
    each_seed("recipes/ordered_jobs", {}, CUTS, function(count) assert.equal(24, count("start")) end)
  end)
end)

describe("the executable #once", function()
  it("refuses a participant whose vote two-phase commit would not count", function()
    local result = program.start({ program.zklua(), "scripts/recipes/two_phase_commit.lua", "t", "Bank", "no" },
      { env = { ZKLUA_SERVER = "memory:" } }):finish()
    assert.matches("must be one of: bank", result.stderr)
  end)

  for _, case in ipairs({
    { "textbook/lock", "0", "2", says = "counter 1, fencing token %d+\ncounter 2, fencing token %d+\n" },
    { "textbook/election", "0", says = "master, term %d+\nresigning\n" },
    { "textbook/queue", "put", "2", says = "put job 1 of 0x%x+\nput job 2 of 0x%x+\n" },
    { "textbook/barrier", "b", "1", says = "passed: /textbook/barrier/b is open\n" },
    { "recipes/rate_limiter", "100", "2", says = "request 1\nrequest 2\n" },
    { "recipes/two_phase_commit", "t", "bank", "no", says = "bank prepares\nbank: abort\n" },
    { "recipes/ordered_jobs", "put", "a", "x", says = "put /recipes/ordered/jobs/a%-0+\n" },
  }) do
    it("runs " .. case[1], function()
      local result = program.start({ program.zklua(), "scripts/" .. case[1] .. ".lua", case[2], case[3], case[4] },
        { env = { ZKLUA_SERVER = "memory:" } }):finish()
      assert.matches("^" .. case.says .. "$", result.stdout)
      assert.equal(0, result.code)
    end)
  end
end)
