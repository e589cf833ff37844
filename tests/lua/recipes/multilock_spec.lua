-- Several locks as one, on a server inside the process.
local served = require("support.served")
local zk = require("zklua")

describe("a multilock", function()
  local function count(c, path)
    return #(c:children(path) or {})
  end

  it("has all of its locks, and gives all back", served(function(_, c)
    assert(c:create("/sum", "0"))
    local ok, sum = assert(c:multilock({ "/b", c:lock("/a"), c:rwlock("/c"):read() }):with(function(held)
      assert.same({ 1, 1, 1 }, { count(c, "/a"), count(c, "/b"), count(c, "/c") })
      assert.equal("locks /a and /b and /c, held by ann for 0 s", tostring(held))
      assert.equal(held.parts[3].token, held.token)
      assert(held:set("/sum", "1"))
      return 3
    end))
    assert.same({ true, 3 }, { ok, sum })
    assert.same({ 0, 0, 0 }, { count(c, "/a"), count(c, "/b"), count(c, "/c") })
  end))

  it("has none when one is another's", served(function(_, c, other)
    local held = assert(other:lock("/b"):acquire())
    local both = c:multilock({ "/a", "/b" })
    for _, answer in ipairs({ { both:acquire(0.01) }, { both:acquire(0) }, { both:try() } }) do
      assert.equal("BUSY", answer[3])
      assert.matches("lock /b is held by bob", answer[2], 1, true)
    end
    assert.is_false((both:try()))
    assert.same({ 0, 1 }, { count(c, "/a"), count(c, "/b") })
    assert(held:release())
    assert(assert(both:try()):release())
  end))

  it("never waits for one that waits for it", served(function(_, c, other)
    local turns = 0
    assert(zk.timeout(60, zk.group, function(group)
      for i = 1, 6 do
        group:spawn(function()
          local client = i % 2 == 0 and c or other
          local locks = i % 3 == 0 and { "/a", "/b" } or { "/b", "/a" }
          for _ = 1, 3 do
            assert(client:multilock(locks):with(function(held)
              turns = turns + 1
              held:sleep(0.001)
            end))
          end
        end)
      end
    end))
    assert.equal(18, turns)
  end))

  it("is lost with one of its locks, and guarded by all", served(function(_, c)
    assert(c:create("/sum", "0"))
    local held = assert(c:multilock({ "/a", "/b" }):acquire())
    held.parts[1].lost.wait = nil -- the guard finds out by itself
    assert(c:delete("/a/" .. assert(c:children("/a"))[1]))
    local stat, message, code = held:set("/sum", "1")
    assert.same({ n = 2, nil, "LOST" }, { n = 2, stat, code })
    assert.matches("no longer held: its node /a/", message, 1, true)
    assert.is_false(held:valid())
    assert.equal(1, count(c, "/b"))
    assert(held:release())
    assert(held:release()) -- once more is no mistake
    assert.equal(0, count(c, "/b"))
    held = assert(c:multilock({ "/a", "/b" }):acquire())
    zk.sleep(0.02)
    assert(c:delete("/b/" .. assert(c:children("/b"))[1]))
    assert.is_true(held.lost:wait(30))
    assert.matches("LOST: lock /b is no longer held", held.lost.reason, 1, true)
  end))

  it("takes all again when the session ends while it waits for the last", served(function(server, c, other)
    local held = assert(other:lock("/b"):acquire())
    local task = zk.spawn(function() return assert(c:multilock({ "/a", "/b" }):acquire()) end)
    zk.sleep(0.02)
    assert.is_true(server:expire(c))
    zk.sleep(0.1)
    assert(held:release())
    local _, both = assert(task:wait(30))
    assert.is_true(both:valid())
    assert.same({ 1, 1 }, { count(c, "/a"), count(c, "/b") })
    assert(both:release())
  end))

  it("gives back what it has when it is cancelled, or a lock raises", served(function(_, c, other)
    local held = assert(other:lock("/b"):acquire())
    local task = zk.spawn(function() return c:multilock({ "/a", "/b" }):acquire() end)
    zk.sleep(0.02)
    task:cancel()
    assert.equal("CANCELLED", select(3, task:wait(30)))
    assert.same({ 0, 1 }, { count(c, "/a"), count(c, "/b") })
    assert(held:release())
    held = assert(c:lock("/b"):acquire())
    assert.error_matches(function() c:multilock({ "/a", "/b" }):acquire() end,
      "this task already holds lock /b;")
    assert.same({ 0, 1 }, { count(c, "/a"), count(c, "/b") })
    assert(held:release())
  end))

  it("passes on that somebody wants one of them", served(function(_, c, other)
    local held = assert(c:multilock({ "/a", "/b" }):acquire())
    assert(other:lock("/a"):revoke())
    assert.is_true(held.asked:wait(30))
  end))

  for name, case in pairs({
    ["no list"] = { "locks must be a table", function(c) c:multilock("/a") end },
    ["an empty list"] = { "locks must contain at least one lock", function(c) c:multilock({}) end },
    ["what is no lock"] = { "locks[2] must be a lock or its path, not a number",
      function(c) c:multilock({ "/a", 7 }) end },
    ["a path twice"] = { "lock /a is listed twice", function(c) c:multilock({ "/a", c:lock("/a") }) end },
    ["another client's"] = { "belongs to another client or view", function(c,
      other) c:multilock({ other:lock("/a") }) end },
  }) do
    it("blames the caller's line for " .. name, served(function(_, c, other)
      local ok, message = pcall(case[2], c, other)
      assert.is_false(ok)
      assert.matches("multilock_spec.lua:%d+: ", message)
      assert.matches(case[1], message, 1, true)
    end))
  end
end)
