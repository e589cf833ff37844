-- Who of several candidates leads next: by priority, by appointment, and by a rule when nobody can tell.
-- Together with Curator's candidates: tests/interop/queues_spec.lua.
local patience = require("support.patience")
local zk = require("zklua")

describe("an election", function()
  -- Candidates in this order, each { id, priority }, behind a leader; `order` has who led.
  local function stand(server, options, dialect)
    local order, elections = {}, {}
    local observer = server:client()
    for i, one in ipairs(options) do
      local c = server:client()
      elections[one[1]] = c:election("/e", { id = one[1], priority = one[2], dialect = dialect })
      zk.spawn(function()
        elections[one[1]]:campaign(function(term)
          order[#order + 1] = one[1]
          if i == 1 then
            term:sleep(60) -- until another is appointed, or we are told to go
          end
        end)
      end)
      repeat
        assert(zk.sleep(0.005))
      until #(observer:children("/e") or {}) == i or order[i]
    end
    return elections, order, function(count)
      while #order < count do
        assert(zk.sleep(0.005))
      end
      assert(zk.sleep(0.05))
      return table.concat(order, " ")
    end
  end

  for _, dialect in ipairs({ "curator", "curator-latch", "kazoo", "apache" }) do
    it("is led by those who are preferred first, in " .. dialect, patience.test(function()
      local elections, _, led = stand(zk.server(), { { "first", 900 }, { "100" }, { "050", 50 }, { "101", 101 },
        { "000", 0 }, { "99", 99 }, { "999", 999 } }, dialect)
      assert.equal("first", assert(elections["100"]:leader()).id) -- who leads goes on
      assert(elections.first:resign())
      assert.equal("first 000 050 99 100 101 999", led(7))
    end))
  end

  for _, dialect in ipairs({ "curator", "kazoo", "apache", { prefix = "n_" } }) do
    local name = type(dialect) == "table" and "a prefix" or dialect
    it("is led next by who was appointed, and the leader steps back: " .. name, patience.test(function()
      local elections, order, led = stand(zk.server(), { { "first" }, { "a" }, { "b" }, { "c" }, { "d" } }, dialect)
      assert.is_true(elections.first:appoint("c"))
      -- All had a term; the first stood again, and has it now.
      assert.matches("^first c ", led(6))
      assert.equal("first", order[#order])
      table.sort(order)
      assert.equal("a b c d first first", table.concat(order, " "))
    end))
  end

  it("is led by who was appointed although others are preferred", patience.test(function()
    local elections, _, led = stand(zk.server(), { { "first" }, { "a", 1 }, { "b" }, { "c", 2 } })
    assert.is_true(elections.first:appoint("b"))
    assert.equal("first b a c first", led(5))
  end))

  it("shows its candidates by their names when one was appointed", patience.test(function()
    local server = zk.server()
    local leader = server:client():election("/e", { id = "web-1" })
    local next_one = server:client():election("/e", { id = "web-2" })
    local term = assert(leader:latch())
    local task = zk.spawn(function() return next_one:latch() end)
    repeat
      assert(zk.sleep(0.005))
    until #leader:candidates() == 2
    for _ = 1, 2 do
      assert.is_true(leader:appoint("web-2"))
    end
    assert.same({ "web-1", "web-2" }, { leader:candidates()[1].id, leader:candidates()[2].id })
    assert.is_true(term.asked:wait(25)) -- a term of `latch` decides itself
    assert.is_true(term:valid())
    assert(term:release())
    assert.equal("web-2", select(2, task:wait(25)) and leader:leader().id)
    assert.is_true(leader:appoint("web-2")) -- who leads
  end))

  it("cannot appoint who is not there", patience.test(function()
    local election = zk.server():client():election("/e")
    local _, message, code = election:appoint("nobody")
    assert.equal("NONODE", code)
    assert.matches("nobody is not a candidate in election /e", message, 1, true)
  end))

  it("has a leader by rule when no server answers", patience.test(function()
    for _, mode in ipairs({ "dynamic", "static" }) do
      local server = zk.server()
      local c = server:client({ timeout = 0.05 })
      local election = c:election("/e", { mode = mode, fallback = "web-1" })
      assert.is_false((election:leader()))
      local term = assert(c:election("/e", { mode = mode, id = "web-7" }):latch())
      assert.equal("web-7", election:leader().id)
      assert(term:release())
      server:stop()
      local leader = assert(election:leader())
      assert.same({ "web-1", true, "web-1" }, { leader.id, leader.fallback, tostring(leader) })
      assert.equal("web-1", election:leader(0.01).id)
      server:start()
      assert.is_false((election:leader(5)))
    end
  end))

  for name, case in pairs({
    ["a priority in a static election"] =
      { 'mode = "dynamic"', function(c) c:election("/e", { mode = "static", priority = 1 }) end },
    ["a priority that is too great"] = { "from 0 to 999", function(c) c:election("/e", { priority = 1000 }) end },
    ["a priority behind a prefix"] =
      { "custom prefix", function(c) c:election("/e", { priority = 1, dialect = { prefix = "n_" } }) end },
    ["an appointment in a static election"] =
      { 'mode = "dynamic"', function(c) c:election("/e", { mode = "static" }):appoint("a") end },
    ["an appointment beside a LeaderLatch"] =
      { "miss its turn", function(c) c:election("/e", { dialect = "curator-latch" }):appoint("a") end },
    ["an appointment of nobody"] = { "id must be a string", function(c) c:election("/e"):appoint() end },
  }) do
    it("blames the caller's line for " .. name, patience.test(function()
      local ok, message = pcall(case[2], zk.server():client())
      assert.is_false(ok)
      assert.matches("appoint_spec.lua:%d+: ", message)
      assert.matches(case[1], message, 1, true)
    end))
  end
end)
