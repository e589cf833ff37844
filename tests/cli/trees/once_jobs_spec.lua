-- Jobs of `once` that `load` and `cp` copy, in virtual time. past_spec.lua has `restore`.
local desks = require("support.shell")
local sequence = require("zklua.base.sequence")
local with_clock = require("support.wrong_clock")

local HOUR, DAY = 3600, 86400

-- Returns a test that runs fn(t), where `t` has the helpers below.
local function scenario(fn)
  return with_clock(function(zk, c, set_clock)
    local desk, file = desks.new({}, c), os.tmpname()
    os.remove(file)
    finally(function() os.remove(file) end)
    local t, now, count = { c = c }, 0, 0
    function t.pass(seconds)
      now = now + seconds
      set_clock(now)
      assert(zk.sleep(0.01))
    end
    function t.sh(line)
      return assert(desk:run((line:gsub("FILE", file):gsub("^%l+", "%0 --yes"):gsub("^diff %-%-yes", "diff"))))
    end
    -- One run a minute for each letter: o succeeds, f fails, F is forced, and 6 is a success without a stored start.
    -- Their IDs are h/1, h/2 and so on.
    function t.run(path, letters)
      for letter in letters:gmatch(".") do
        count = count + 1
        t.pass(60)
        if letter == "6" then
          local node = c:create(path .. "/runs/run-", "running h/" .. count, { sequential = true, parents = true })
          assert(c:set(node, "ok h/" .. count))
        else
          c:once(path, { id = "h/" .. count, every = 0, force = letter == "F" }, function()
            assert(zk.sleep(1))
            return letter ~= "f" or nil, letter == "f" and "disk full" or nil
          end)
        end
      end
    end
    function t.order(path)
      local numbers = {}
      for i, run in ipairs(assert(c:once(path):runs())) do
        numbers[i] = tonumber(run.id:match("%d+"))
      end
      return numbers
    end
    -- Returns true if a call runs the job, false if it is done, or the error code.
    function t.call(path, options)
      options.id = "h/0"
      local done, _, code = c:once(path, options):run(1, function() end)
      return code or done
    end
    function t.counter(path)
      return sequence.next(assert(c:exists(path)))
    end
    -- Adds `by` to the numbers in the dump.
    function t.age(by)
      local handle = assert(io.open(file))
      local text = handle:read("*a"):gsub("(run%-[%l-]*)(%d+)", function(name, number)
        return ("%s%010d"):format(name, tonumber(number) + by)
      end):gsub('"sequence":(%d+)', function(number) return ('"sequence":%d'):format(tonumber(number) + by) end)
      handle:close()
      assert(assert(io.open(file, "w")):write(text)):close()
    end
    fn(t)
  end)
end

local function range(from, to)
  local list = {}
  for i = from, to do
    list[#list + 1] = i
  end
  return list
end

describe("a job that is copied onto its later runs", function()
  for _, copy in ipairs({ "load -o FILE /p", "cp -o /backup /p", "cp -o /backup/job/runs /p/job/runs" }) do
    for old, new in pairs({ ooo = "o", fo = "oo", o = "foo", oFf = "o", ["666"] = "o", ["6"] = "6" }) do
      it(("is due after the last one: %s, %s and then %s"):format(copy, old, new), scenario(function(t)
        t.run("/backup/job", old)
        t.sh("dump /backup FILE")
        t.pass(DAY)
        t.run("/p/job", new)
        t.pass(HOUR - 30)
        t.sh(copy)
        assert.equal("nothing to do\n", t.sh(copy))
        assert.same(range(1, #old + #new), t.order("/p/job"))
        assert.is_false(t.call("/p/job", { every = HOUR }))
        t.sh("cp /p /second")
        assert.same(range(1, #old + #new), t.order("/second/job"))
        t.pass(40)
        assert.same({ true, true }, { t.call("/p/job", { every = HOUR }), t.call("/second/job", { every = HOUR }) })
      end))
    end
  end

  it("keeps the later failures, with their durations", scenario(function(t)
    t.run("/backup", "ooo")
    t.pass(DAY)
    t.run("/job", "ff")
    t.sh("cp -o /backup /job")
    assert.equal("EXHAUSTED", t.call("/job", { every = HOUR, tries = 2 }))
    assert.equal("BUSY", t.call("/job", { every = HOUR, backoff = 600 }))
    assert.near(1, assert(t.c:once("/job"):runs())[5].seconds, 0.1)
  end))

  it("is done by a copied success whose name a later failure has", scenario(function(t)
    t.run("/backup", "o")
    t.run("/job", "f")
    t.sh("cp -o /backup /job")
    assert.is_false(t.call("/job", { every = HOUR }))
  end))

  it("counts a later forced run for the copied period", scenario(function(t)
    t.run("/backup", "oo")
    t.pass(HOUR / 2)
    t.run("/job", "F")
    t.sh("cp -o /backup /job")
    t.pass(HOUR / 2)
    assert.is_true(t.call("/job", { every = HOUR }))
  end))

  it("does not undo the end of a run", scenario(function(t)
    assert(t.c:once("/job", function() t.sh("dump /job FILE") end))
    t.sh("load -o FILE")
    assert.is_false(t.call("/job", {}))
  end))

  it("equals its source after a repeated copy, and after mirror", scenario(function(t)
    for _ = 1, 2 do
      t.run("/a", "ofF")
      t.sh("cp -o /a /b")
      assert.equal("", t.sh("diff /a /b"))
    end
    t.run("/b", "o")
    t.sh("mirror /a /b")
    assert.equal("", t.sh("diff /a /b"))
  end))

  it("is not confused with a job below it, or with other nodes of the same names", scenario(function(t)
    for _, root in ipairs({ "/a", "/b" }) do
      t.run(root, "o")
      t.run(root .. "/sub", "o")
      assert(t.c:create(root .. "/user/runs/run-0000000000", "ok from " .. root, { parents = true }))
    end
    t.sh("cp -o /a /b")
    assert.same({ { 1, 3 }, { 2, 4 } }, { t.order("/b"), t.order("/b/sub") })
    assert.equal("", t.sh("diff /a/user /b/user"))
  end))
end)

describe("the sequence counter of a copied job", function()
  local function load_old(t, letters, by, root)
    t.run("/p/job", letters)
    t.sh(("dump /p%s FILE"):format(root or ""))
    t.age(by)
    t.sh("load FILE /q" .. (root or ""))
  end

  it("is not raised, and the order stays right through further runs and copies", scenario(function(t)
    load_old(t, "ofFo", 100000)
    local path = "/q/job"
    assert.equal(4, t.counter(path .. "/runs"))
    for i = 5, 40 do
      t.run(path, ({ "o", "f", "F" })[i % 3 + 1])
      assert.same(range(math.max(i - 19, 1), i), t.order(path))
      if i % 9 == 0 then
        t.sh(("cp %s /copy%d"):format(path, i))
        path = "/copy" .. i
      end
    end
  end))

  it("reaches the old numbers without harm", scenario(function(t)
    load_old(t, "ff", 1000)
    local skip = t.c:transaction()
    for _ = t.counter("/q/job/runs"), 998 do
      skip:create("/q/job/runs/x"):delete("/q/job/runs/x")
    end
    assert(skip:commit())
    t.run("/q/job", "fff")
    t.sh("cp /q /r")
    assert.same({ range(1, 5), range(1, 5) }, { t.order("/q/job"), t.order("/r/job") })
    assert.equal("EXHAUSTED", t.call("/r/job", { every = HOUR, tries = 5 }))
  end))

  it("keeps a run without a stored start last in a second copy", scenario(function(t)
    load_old(t, "of", 2000)
    t.run("/q/job", "66")
    t.sh("dump /q FILE")
    t.sh("load FILE /r")
    t.sh("cp /q /s")
    assert.same({ range(1, 4), range(1, 4), range(1, 4) }, { t.order("/q/job"), t.order("/r/job"), t.order("/s/job") })
  end))

  for name, case in pairs({
    ["a young job"] = { "oo", 500 }, ["a run without a stored start"] = { "o6", 1500 },
    ["a dump of the runs alone"] = { "oo", 1500, "/job/runs" },
  }) do
    it("is raised for " .. name, scenario(function(t)
      load_old(t, case[1], case[2], case[3])
      assert.equal(case[2] + 2, t.counter("/q/job/runs"))
    end))
  end

  it("is raised if another node is among the runs, or they only have the names of runs", scenario(function(t)
    t.run("/a/job", "o")
    assert(t.c:create("/a/job/runs/item-0000001500"))
    assert(t.c:create("/a/user/runs/run-0000001500", "ok h/1", { parents = true }))
    t.sh("cp /a /b")
    assert.same({ 1501, 1501 }, { t.counter("/b/job/runs"), t.counter("/b/user/runs") })
  end))
end)
