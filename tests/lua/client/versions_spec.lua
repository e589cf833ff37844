-- Which revision the fields of a live value and a cache show, and what a cache answers before it is loaded.
local live_values = require("zklua.client.live")
local mirrors = require("zklua.client.mirror")
local zk = require("zklua")

describe("in a program that waits,", function()
  local c, live, cache, count

  before_each(function()
    c, count = assert(zk.connect("memory:")), 0
    assert(c:delete("/versions", { recursive = true, missing_ok = true }))
    assert(c:create("/versions/a", "0", { parents = true }))
    live, cache = assert(c:live("/versions/a")), c:cache("/versions")
  end)

  after_each(function()
    c:close()
  end)

  -- Returns when both have the change, without having read them.
  local function change()
    count = count + 1
    assert(cache:ready() and c:set("/versions/a", tostring(count)))
    repeat
      assert(zk.pause())
    until live._state.data == tostring(count) and cache._state.nodes["/a"].data == tostring(count)
      and cache._state:is_idle()
  end

  local function revision()
    return cache.revision - 1
  end

  -- For each version: how to read it, and how to read the data. All count the changes.
  local VERSIONS = {
    ["live.stat"] = { function() return live.stat.version end, function() return tonumber(live.data) end },
    ["live.revision"] = { function() return live.revision - 1 end, function() return tonumber((live:get())) end },
    ["cache.revision"] = { revision, function() return tonumber((cache:get("/a"))) end },
    ["cache.revision with a list"] = { revision, function() return tonumber(cache:list()[2].data) end },
  }

  it("live:wait returns at once after a version that was out of date, and only once", function()
    assert(live:get())
    change()
    local version, data = live.stat.version, live:get()
    assert.same({ 0, "1" }, { version, data })
    assert.equal("1", (live:wait(nil, 0)))
    assert.equal("TIMEOUT", select(3, live:wait(nil, 0)))
  end)

  for name, readers in pairs(VERSIONS) do
    local version, data = readers[1], readers[2]

    it(name .. " is never newer than the data that was read last", function()
      assert(cache:ready() and version())
      for _ = 1, 6 do
        local read = data()
        change()
        assert(live.exists and not live.stale and not cache.stale)
        assert.same({ read, read }, { version(), version() })
        assert.equal(read, version())
      end
    end)

    it(name .. " stays with the data while another task polls it", function()
      local polled
      local monitor = zk.spawn(function()
        repeat
          polled = version()
        until not zk.pause()
      end)
      for _ = 1, 3 do
        local read = data()
        change()
        repeat assert(zk.pause()) until polled == count
        assert.equal(read, version())
      end
      monitor:cancel()
    end)

    it(name .. " shows each change to a loop that reads the data only then", function()
      local seen
      for _ = 1, 6 do
        change()
        if version() ~= seen then
          seen = data()
        end
        assert.equal(count, seen)
      end
    end)

    it(name .. " shows changes to a loop that polls it after the data was read", function()
      assert.equal(0, data())
      for round = 1, 6 do
        change()
        assert.equal(round == 1 and 0 or count, version())
      end
    end)
  end

  it("a line that reads the revision before and after the data records no change that it has not read", function()
    assert(cache:ready())
    local seen, read
    for _ = 1, 12 do
      if cache.revision ~= seen then read = cache:get("/a") change() seen = cache.revision end
      assert.equal(tonumber(read), seen - 1)
      assert(zk.pause())
    end
    assert(tonumber(read) > 2)
  end)

  -- Programs that parse the data again when the revision has changed. LF stands for a line end, or for none.
  for name, code in pairs({
    ["records it first"] = "if source.revision ~= at then LF at = source.revision LF parsed = read() LF end",
    ["records it last"] = "if source.revision ~= at then LF parsed = read() LF at = source.revision LF end",
  }) do
    for layout, line_end in pairs({ ["on one line"] = "", ["on several lines"] = "\n" }) do
      it(("a function that checks the revision and %s, %s, is right for each caller"):format(name, layout), function()
        assert(cache:ready())
        for source, read in pairs({ [live] = "live.data", [cache] = "cache:get('/a')" }) do
          local current = assert(load("local source, live, cache, at, parsed = ... return function() "
            .. code:gsub("LF", line_end):gsub("read%(%)", read) .. " return parsed end"))(source, live, cache)
          assert.equal(tostring(count), current())
          change()
          assert.equal(tostring(count), current())
          assert(live.data and cache:get("/"))
          change()
          assert.equal(tostring(count), current())
        end
      end)
    end
  end

  it("a function that checks the version and calls another to read the data is right for each caller", function()
    local at, parsed
    local function reload()
      parsed = tonumber(live.data)
    end
    local function current()
      if live.stat.version ~= at then
        at = live.stat.version
        reload()
      end
      return parsed
    end
    assert.equal(0, current())
    change()
    assert.equal(1, current())
    change()
    assert.equal(2, current())
  end)

  it("a revision that was read after the data is followed by the newest one after a wait", function()
    assert(live.data and cache:get("/a"))
    local seen = { live.revision, cache.revision }
    change()
    assert.same({ seen[1] + 1, seen[2] + 1 }, { live.revision, cache.revision })
  end)

  it("a revision in a log line does not make a loop record a change that it has not read", function()
    local applied, data
    for round = 1, 4 do
      if live.revision ~= applied then
        data = live.data
        assert(live.revision)
        if round < 4 then
          change()
        end
        applied = live.revision
      end
      assert(zk.pause())
    end
    assert.equal("3", data)
  end)

  it("revisions in log lines do not make a conditional write lose an update", function()
    local new = live.data .. live.revision
    change()
    assert(live.revision)
    assert.equal("BADVERSION", (select(3, c:set("/versions/a", new, { version = live.stat.version }))))
  end)

  it("cache.revision is not newer than a change while later ones are unread", function()
    assert(cache:ready())
    local changes = cache:changes()
    assert(changes:next())
    local before = cache.revision
    change()
    change()
    assert.equal("1", changes:next().data)
    assert(cache.revision <= before + 1)
    assert.equal("2", changes:next().data)
    assert.equal(before + 2, cache.revision)
  end)

  it("a conditional write with live.stat loses no update", function()
    local new = live.data .. ",mine"
    change()
    assert.equal("BADVERSION", (select(3, c:set("/versions/a", new, { version = live.stat and live.stat.version }))))
  end)

  it("live.stat agrees with `exists`", function()
    local absent = assert(c:live("/versions/b"))
    assert.is_nil(absent.data)
    assert(c:create("/versions/b"))
    repeat assert(zk.pause()) until absent.exists
    assert.equal(0, absent.stat.version)
  end)

  describe("a read of a new cache", function()
    local READS = {
      get = function(new) return new:get("/a") end,
      children = function(new) return new:children("/") end,
      list = function(new) return new:list() end,
      pairs = function(new)
        local ok, message = pcall(function() for _ in new:pairs() do end end)
        return ok, message, message:match(": (%u+):")
      end,
      skipped = function(new) return new:skipped() end,
    }

    it("waits for the load", function()
      assert.equal("0", (c:cache("/versions"):get("/a")))
      assert.same({ "a" }, c:cache("/versions"):children("/"))
      assert.equal(2, #c:cache("/versions"):list())
      assert.equal("/", (c:cache("/versions"):pairs()()))
      assert.same({}, { c:cache("/versions"):get("/none") })
    end)

    for name, read in pairs(READS) do
      it("fails where it cannot wait, after a close, or if the root is unreadable: " .. name, function()
        local new
        local _, code = zk.spawn(function()
          new = c:cache("/versions")
          local inside_gsub = ("x"):gsub("x", function() return select(3, read(new)) end)
          new:close()
          return inside_gsub
        end):wait()
        assert.equal("NOTCONNECTED", code)
        assert.equal("CLOSED", (select(3, read(new))))
        assert(c:create("/versions/private", "", { acl = { zk.acl.world("a") } }))
        assert.equal("NOAUTH", (select(3, read(c:cache("/versions/private")))))
        assert(c:delete("/versions/private"))
      end)
    end
  end)
end)

-- A change may arrive at any read of a program that blocks the event loop. Here the test decides at which one.
describe("in a loop that never waits,", function()
  local LOOPS = { "ds", "sd", "dss", "sds", "ssd", "dsd", "dds", "sdd", "eds", "esd", "des", "sed", "s" }
  local READS = { d = "tonumber(live.data)", s = "(live.stat or {}).version", e = "live.exists" }

  -- Returns the rounds of the loop, each a list of what `letters` have read. From read number `at`, the node changes
  -- every few reads.
  local function run(before, letters, separator, at)
    local state, reads = mirrors.state({ wait_count = 0, when_dropped = function() end }, "/a", "live value"), 0
    state.refresher = { is_refreshing = true }
    local function put(version)
      live_values.put(state, tostring(version), { version = version, mzxid = version })
      state:announce()
    end
    live_values.begin(state)
    put(0)
    function state.refresh()
      reads = reads + 1
      if reads >= at and (reads - at) % 4 == 0 then
        put(state.revision)
      end
    end
    local fields, rounds = {}, {}
    for letter in letters:gmatch(".") do
      fields[#fields + 1] = READS[letter]
    end
    assert(load(("local live, rounds = ...\nlocal _ = %s\nfor i = 1, 12 do rounds[i] = { %s } end")
      :format(READS[before] or "nil", table.concat(fields, separator))))(live_values.handle(state), rounds)
    return rounds
  end

  local function check_all(separator, is_right)
    for _, before in ipairs({ "", "d", "s" }) do
      for _, letters in ipairs(LOOPS) do
        for at = 2, 9 do
          local name, rounds = ("%s|%s, from read %d"):format(before, letters, at), run(before, letters, separator, at)
          for _, round in ipairs(rounds) do
            for i, a in ipairs(round) do
              for j, b in ipairs(round) do
                assert(a == true or b == true or is_right(letters:sub(i, j), a, b), name)
              end
            end
          end
          for _, last in ipairs(rounds[#rounds]) do
            assert(last == true or last > 0, name .. " sees no change")
          end
        end
      end
    end
  end

  it("the reads of a round show one revision", function()
    check_all(",\n", function(_, a, b) return a == b end)
  end)

  it("a line that reads the version and then the data gets one revision after its first rounds", function()
    for at = 2, 9 do
      local rounds = run("d", "sd", ", ", at)
      for i = 4, #rounds do
        assert.equal(rounds[i][2], rounds[i][1])
      end
    end
  end)

  it("a version is not newer than the data before it, if one line makes all reads", function()
    check_all(", ", function(reads, a, b) return not reads:find("^d[es]*s$") or b <= a end)
  end)
end)
