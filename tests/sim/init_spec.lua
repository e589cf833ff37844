-- sim.run, as users call it.
local file = require("support.file")
local program = require("support.program")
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

  it("keeps every connection with faults = {} or false, also after `seconds`", function()
    for _, faults in ipairs({ false, {} }) do
      assert(sim.run({ processes = 1, faults = faults, seconds = 2, main = function(zk)
        local c, changes = assert(zk.connect()), 0
        c:on("state", function() changes = changes + 1 end)
        zk.sleep(5)
        assert.equal(0, changes)
      end }))
    end
  end)

  it("refuses invalid lists", function()
    local function with_hole(item) -- its length is 4 in every Lua version
      local list = { item, item, item, item }
      list[2] = nil
      return list
    end
    for message, options in pairs({
      ["faults[1] is nil"] = { faults = { nil, "cut" } },
      ["faults[2] is nil"] = { faults = with_hole("cut") },
      ["faults must be a list"] = { faults = { cut = true } },
      ["operator[2] is nil"] = { operator = with_hole("/a") },
      ["operator requires faults"] = { operator = { "/a" }, faults = {} },
    }) do
      options.main = function() end
      assert.error_matches(function() sim.run(options) end, message, 1, true)
    end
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

  for name, case in pairs({
    ["returns nothing"] = { function() end, "^seed 7: check returned nil or nothing; .*`return true`" },
    ["returns false"] = { function() return false end, "^seed 7: check returned false$" },
    ["raises"] = { function(c) assert(c:get("/none")) end, "^seed 7: check: .*NONODE.*init_spec" },
    ["never returns"] = { function(c) c:queue("/q"):take() end, "^seed 7: check: it did not return" },
  }) do
    it("fails with the seed, the reason and the trace if the check " .. name, function()
      local ok, message, run = sim.run({ seed = 7, processes = 1, faults = false, main = function() end,
        check = case[1] })
      assert.falsy(ok)
      assert.matches(case[2], message)
      assert.matches("process%-1 +start", run:story())
    end)
  end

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

  describe("with a module that has the real library", function()
    local real = require("zklua")

    for name, call in pairs({
      sleep = function() return real.sleep(1) end,
      connect = function() return real.connect("memory:") end,
      spawn = function() return real.spawn(error) end,
      group = function() return real.group(error) end,
      timeout = function() return real.timeout(1, error) end,
      run = function() return real.run({ "true" }) end,
      event = function() return real.event():wait() end,
      coroutine = function() return real.coroutine.wrap(real.pause)() end,
    }) do
      it("names the option file if main or check uses zk." .. name, function()
        for _, options in ipairs({ { main = call }, { main = function() end, check = call } }) do
          options.faults, options.processes = false, 1
          assert.matches("^seed 1: [^\n]*real zklua[^\n]*`file`", (select(2, sim.run(options))))
        end
      end)
    end

    it("gives its zk.now the virtual time, until the run ends", function()
      local began, now = real.now(), real.now
      assert(sim.run({ faults = false, main = function(zk)
        assert(zk.sleep(5))
        assert.near(zk.now(), now(), 1e-6)
        assert.equal("/a/b", real.path.join("/a", "b"))
      end }))
      assert.is_true(now() >= began)
      assert(real.spawn(real.pause):wait())
    end)

    it("does the same if the module is the first to load the library", function()
      local result = program.run({ program.zklua(), "-e", [[package.loaded.zklua = nil
        print(require("zklua.sim").run({ faults = false, main = function(own)
          assert(own.sleep(5) and math.abs(require("zklua").now() - own.now()) < 1e-6)
          require("zklua").sleep(1)
        end }))]] })
      assert.matches("real zklua", result.stdout, 1, true)
    end)
  end)

  describe("with a file", function()
    local name

    before_each(function()
      name = os.tmpname()
    end)

    after_each(function()
      os.remove(name)
    end)

    local function run(text, arguments)
      return sim.run({ file = file.write(name, text), arguments = arguments, seeds = 2, faults = false })
    end

    it("gives each process a cjson with its own settings", function()
      assert(run([[
        local cjson, safe = require "cjson", require "cjson.safe"
        local c = assert(require("zklua").connect())
        local path = assert(c:create("/n", cjson.encode({ 1.23456, cjson.null }), { sequential = true }))
        assert(c:get(path) == "[1.23456,null]" and safe.decode((c:get(path)))[2] == cjson.null)
        assert(safe.decode("{") == nil and not pcall(cjson.decode, "{") and not cjson.marker)
        cjson.encode_number_precision(2)
        cjson.marker = true
        assert(require("cjson").encode(1.23456) == "1.2" and safe.encode(1.23456) == "1.23456")]]))
      assert.equal("1.23456", require("cjson").encode(1.23456))
    end)

    it("has the modules of the executable, without any file #once", function()
      file.write(name, [[
        package.path = ""
        local parser = require("argparse")()
        parser:argument("word")
        print(require("cjson").encode(parser:parse()))]])
      local result = program.run({ program.zklua(), "-e", ([[package.cpath = ""
        local _, message, run = require("zklua.sim").run({ file = %q, arguments = { "a" }, faults = false })
        print(message or run:text("process-3"))]]):format(name) })
      assert.equal('{"word":"a"}\n\n', result.stdout, result.stderr)
    end)

    it("gives each process its own arg", function()
      assert(run(([[assert(arg[0] == %q and table.remove(arg, 1) == "a")]]):format(name), { "a" }))
    end)

    it("reports the exit status 1", function()
      assert.equal("seed 1: process-1: exited with status 1", (select(2, run("os.exit(1)"))))
    end)
  end)

  it("reports the first failure of a seed, if the run for its trace differs", function()
    local count = 0
    local ok, message = sim.run({ processes = 1, faults = false, main = function()
      count = count + 1
      return count == 1 and error("first", 0)
    end })
    assert.is_nil(ok)
    assert.matches("^seed 1: process%-1: first.*did not fail in the same way", message)
  end)

  it("says that the file is not there", function()
    assert.error_matches(function() sim.run({ file = "/none.lua" }) end, "/none.lua: No such file")
  end)
end)
