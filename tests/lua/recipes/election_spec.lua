-- Elections against a real server, in both modes.
local company = require("support.company")
local patience = require("support.patience")
local world_with_server = require("support.world")
local zklua = require("zklua")

-- A periodic recheck within a wait would hide a lost watch event. busted loads the module anew for each file.
require("zklua.client.mirror.recheck").INTERVAL = 3600

for _, mode in ipairs({ "dynamic", "static" }) do
  describe(("an election (%s)"):format(mode), function()
    local us, zk = company.for_each(before_each, after_each)

    local function election(c, id)
      return c:election("/top/e", { id = id, mode = mode })
    end

    -- The election's nodes: a line has its own parent, an office and its proof share theirs.
    local function nodes()
      return us:children(mode == "dynamic" and "/top/e" or "/top")
    end

    it("has one leader, and another when it steps down", function()
      local a, b = election(us:client(), "a"), election(us:client(), "b")
      assert.is_false((a:leader()))
      local term = assert(a:latch())
      assert.equal("a", assert(b:leader()).id)
      assert.equal(term.token, assert(b:leader()).token)
      assert.is_true(math.abs(assert(b:leader()).since - os.time()) < 60)
      local none, message, code = patience.until_message(0.1, " since ", function(wait)
        return b:latch({ wait = wait })
      end)
      assert.is_nil(none)
      assert.equal("BUSY", code)
      assert.matches("election /top/e is held by a since", message, 1, true)

      local next_term = zk.spawn(function() return b:latch() end)
      assert(zk.sleep(0.1))
      assert.is_false(next_term:done())
      assert(term:release())
      local _, second = assert(next_term:wait(25))
      assert.is_true(second.token > term.token)
      assert(second:release())
      us:eventually(function() return #nodes() == 0 end)
    end)

    for ending, finish in pairs({
      ["a return"] = function() end,
      ["an error"] = function() error("broken") end,
      ["a release"] = function(term) term:release() end,
      ["a release in another task"] = function(term) zk.spawn(term.release, term) zk.sleep(0.01) end,
      ["c:close"] = function(_, _, c) c:close() end,
      ["c:close in another task"] = function(term, _, c) zk.spawn(c.close, c) term:sleep(60) end,
      ["c:close in a group"] = function(_, _, c) zk.group(function(group) group:spawn(c.close, c) end) end,
      ["a resignation"] = function(term, own) own:resign() term:sleep(60) end,
      ["a loop that ignores its cancellation"] = function(_, own) own:resign() while true do zk.sleep(1) end end,
    }) do
      it("runs step_down once, and before the successor, after " .. ending, function()
        local c = us:client()
        local a, events, heir = election(c, "a"), {}, nil
        pcall(a.campaign, a, function(term)
          heir = zk.spawn(function()
            assert(election(us:client(), "b"):latch())
            events[#events + 1] = "successor"
          end)
          finish(term, a, c)
        end, { step_down = function(term)
          assert(zk.sleep(0.1))
          assert(term:set("/last-words", "", { create = true }))
          events[#events + 1] = "step_down"
        end })
        assert(heir:wait(25))
        assert.same({ "step_down", "successor" }, events)
      end)
    end

    it("resigns a waiting campaign too while c:close waits for a step_down", function()
      local c, has_led = us:client(), false
      local other = assert(us:client():election("/other", { mode = mode }):latch())
      local waiting = zk.spawn(function()
        return c:election("/other", { mode = mode }):campaign(function() has_led = true end, { step_down = print })
      end)
      election(c, "a"):campaign(function(term)
        zk.spawn(c.close, c)
        term:sleep(60)
      end, { step_down = function() return other:release() and zk.sleep(0.2) end })
      assert.same({ "CANCELLED", false }, { select(4, waiting:wait(25)), has_led })
    end)

    it("runs step_down after a lost term, and campaigns again", function()
      local c, count = us:client(), 0
      assert.same({ true, "done" }, { election(c, "a"):campaign(function(term)
        if count == 0 then
          us:expire(c)
          term:sleep(60)
        end
        return "done"
      end, { step_down = function(term)
        count = assert(zk.sleep(0.01)) and count + 1
        assert(term:set("/last-words", "", { create = true })) -- fails after the lost term
      end }) })
      assert.equal(2, count)
    end)

    it("raises the failure of step_down, and releases the term", function()
      local logged = {}
      local a = election(us:client({ log = function(_, text) logged[#logged + 1] = text end }), "a")
      local options = { step_down = function() return nil, "cannot demote" end }
      assert.error_matches(function() a:campaign(function() end, options) end, "cannot demote")
      assert.error_matches(function() a:campaign(function() error("broken") end, options) end, "broken")
      us:eventually(function() return table.concat(logged):find("step_down has failed: cannot demote") end)
      assert.is_false((a:leader()))
    end)

    it("passes to another when the leader's session ends, and the old term is lost", function()
      local first, second = us:client(), us:client()
      local old = assert(election(first, "a"):latch())
      local heir = zk.spawn(function() return election(second, "b"):latch() end)
      assert(zk.sleep(0.1))
      us:expire(first)
      local _, new = assert(heir:wait(25))
      assert.is_true(old.lost:wait(25))
      -- A late write of the old leader is refused, though the name of the office is taken again.
      assert(us.observer:create("/data", "1"))
      assert.equal("LOST", select(3, old:set("/data", "old")))
      assert(new:set("/data", "new"))
      assert.equal("new", (assert(us.observer:get("/data"))))
    end)

    it("runs a campaign's function for each term, over the loss of the session", function()
      local c = us:client()
      local terms, endings = {}, {}
      local _, result = election(c, "a"):campaign(function(term)
        terms[#terms + 1] = term.token
        if #terms == 3 then
          return "enough"
        end
        us:expire(c)
        endings[#endings + 1] = select(3, zk.sleep(20))
        return "not seen"
      end)
      assert.equal("enough", result)
      assert.same({ "LOST", "LOST" }, endings)
      assert.is_true(terms[1] < terms[2] and terms[2] < terms[3])
      us:eventually(function() return #nodes() == 0 end)
    end)

    it("steps down when the function raises", function()
      local c = us:client()
      local ok, message = pcall(function()
        election(c, "a"):campaign(function() error("no idea", 0) end)
      end)
      assert.is_false(ok)
      assert.equal("no idea", message)
      us:eventually(function() return #nodes() == 0 end)
    end)

    it("can be left while waiting and while leading", function()
      local a, b = election(us:client(), "a"), election(us:client(), "b")
      local leading = zk.spawn(function()
        return a:campaign(function() return select(3, zk.sleep(60)) end)
      end)
      us:eventually(function() return a:leader() end)
      local waiting = zk.spawn(function() return b:campaign(error) end)
      assert(zk.sleep(0.1))
      assert.is_true(b:resign())
      assert.equal("CANCELLED", (select(4, waiting:wait(25))))
      assert.is_true(a:resign())
      assert.same({ true, true, "CANCELLED" }, { leading:wait(25) })
      us:eventually(function() return #nodes() == 0 end)

      assert(a:latch())
      assert(a:resign())
      us:eventually(function() return #nodes() == 0 end)
    end)

    it("tells who leads as it changes", function()
      local seen, news = {}, zk.event()
      local follower = zk.spawn(function()
        for leader in assert(election(us:client(), "f"):changes()) do
          seen[#seen + 1] = leader and leader.id or "nobody"
          news:set()
          if #seen == 5 then break end
        end
      end)
      assert.is_true(news:wait(25))
      local first = us:client()
      assert(election(first, "a"):latch())
      assert.is_true(news:wait(25))
      us:expire(first)
      assert.is_true(news:wait(25))
      local term = assert(election(us:client(), "b"):latch())
      assert.is_true(news:wait(25))
      assert(term:release())
      follower:wait(25)
      assert.same({ "nobody", "a", "nobody", "b", "nobody" }, seen)
    end)

    it("goes on telling after the follower's own session was lost", function()
      local c = us:client()
      local stream = assert(election(c, "f"):changes())
      assert.is_false((stream:next(25)))
      us:expire(c)
      assert(election(us:client(), "a"):latch())
      assert.equal("a", assert(stream:next(25)).id)
      assert.equal("TIMEOUT", select(3, stream:next(0.05)))
      stream:close()
      assert.equal("CLOSED", select(3, stream:next(1)))
    end)

    local write = mode == "dynamic" and "create" or "multi"
    for _, what in ipairs({ "lose_reply", "lose_request" }) do
      it(("is won once when the %s meets %s"):format(write, what), function()
        assert(us.observer:ensure("/top/e/x"))
        assert(us.observer:delete("/top/e/x"))
        if mode == "static" then assert(us.observer:delete("/top/e")) end
        local c, proxy = us:proxied()
        proxy[what](proxy, write)
        local term = assert(election(c, "a"):latch({ wait = 25 }))
        assert.equal(1, proxy.hits)
        assert.equal(mode == "dynamic" and 1 or 2, #nodes())
        proxy[what](proxy, mode == "dynamic" and "delete" or "multi")
        assert.is_true(term:release())
        us:eventually(function() return #nodes() == 0 end)
        assert.equal(2, proxy.hits)
      end)
    end

    for _, point in ipairs({ "request", "reply" }) do
      for _, ending in ipairs({ "CANCELLED", "TIMEOUT" }) do
        local name = ("leaves nothing when %s comes at the %s of its %s"):format(
          ending, point, write)
        it(name, function()
          assert(us.observer:ensure("/top/e"))
          if mode == "static" then assert(us.observer:delete("/top/e")) end
          local c, proxy = us:proxied()
          proxy["hold_" .. point](proxy, write)
          local function run(timeout)
            local latch = election(c, "a")
            local done, term, message, code = zk.timeout(timeout, latch.latch, latch)
            if not done then
              return term, message
            end
            return message, code
          end
          local task = us:reach(proxy, ending == "TIMEOUT" and 0.3 or 60, run)
          if ending == "CANCELLED" then task:cancel() end
          assert.equal(ending, (select(3, task:wait(25))))
          proxy:resume()
          us:eventually(function() return #assert(c:ephemerals()) == 0 end)
          us:eventually(function() return #nodes() == 0 end)
        end)
      end
    end

    it("leaves no watch when it was not elected in time", function()
      assert(election(us:client(), "a"):latch())
      local c = us:client()
      for _ = 1, 3 do
        assert.equal("BUSY", select(3, election(c, "b"):latch({ wait = 0.1 })))
      end
      assert.equal(0, c:present_session().core:info().watches)
    end)
  end)
end

describe("an election", function()
  it("blames the caller's line for an unknown mode and a missing function", function()
    local us = company.new()
    local c = us:client()
    for _, wrong in ipairs({
      function() c:election("/e", { mode = "royal" }) end,
      function() c:election("/e"):campaign() end,
      function() c:election("/e"):latch({ whait = 1 }) end,
    }) do
      local ok, message = pcall(wrong)
      assert.is_false(ok)
      assert.matches("election_spec.lua:%d+: ", message)
    end
    us:finish()
  end)

  it("lists its candidates in order", function()
    local us = company.new()
    for i = 1, 3 do
      local e = us:client():election("/e", { id = "c" .. i })
      us.zk.spawn(function() return e:latch() end)
      us:has_children("/e", i)
    end
    local ids = {}
    for i, candidate in ipairs(assert(us:client():election("/e"):candidates())) do
      ids[i] = candidate.id
    end
    assert.same({ "c1", "c2", "c3" }, ids)
    us:finish()
  end)
end)

it("a static election says FOREIGN of a node that would never go", zklua.test(function()
  local c = zklua.server():client()
  assert(c:create("/e/lock-0000000001", "", { parents = true })) -- a line's, or somebody's folder
  local election = c:election("/e", { mode = "static" })
  local term, message, code = election:latch(25)
  assert.same({ nil, "FOREIGN" }, { term, code })
  assert.matches("/e is not an ephemeral node, so it does not belong to a leader and would never be released; delete "
    .. "it or use another path", message, 1, true)
  assert.equal("FOREIGN", select(3, election:campaign(function() end)))
  assert(c:delete("/e", { recursive = true }))
  assert(election:latch(25))
end))

it("static elections with one parent leave each other's terms alone", zklua.test(function()
  local c = zklua.server():client()
  local first = assert(c:election("/top/a", { mode = "static" }):latch(25))
  assert(c:election("/top/b", { mode = "static" }):latch(25))
  assert(first:create("/written"))
end))

describe("the news of an election", function()
  for _, mode in ipairs({ "dynamic", "static" }) do
    it(("comes after it was waited for in vain without a server (%s)"):format(mode),
      zklua.test(function()
        local server = zklua.server()
        local stream = server:client():election("/e", { mode = mode }):changes()
        server:stop()
        assert.equal("TIMEOUT", select(3, stream:next(0.05)))
        server:start()
        assert.is_false((stream:next(25)))
      end))
  end
end)

it("a leader confirms its term, and lets the standbys go first after its node is deleted", function()
  local world, _, start = world_with_server()
  local process = start("main", function(zk)
    local c = assert(zk.connect())
    local election = c:election("/e", { id = "a" })
    local term = assert(election:latch())
    local leader = assert(c:election("/e"):leader())
    assert.same({ "a", 1 }, { leader.id, assert(c:exists(leader.path)).aversion })
    assert(c:delete(leader.path))
    assert(term.lost:wait())
    local began = zk.now()
    assert(election:latch())
    assert.near(1, zk.now() - began, 0.2)
  end)
  world:run(600)
  assert.equal(0, process.status, process.failure)
end)
