-- Each acquire of a lock that the task already holds is released once.
local patience = require("support.patience")
local zk = require("zklua")

describe("an inner hold", function()
  local function is_held(c)
    return #assert(c:children("/l")) == 1
  end

  -- Each returns the outer and the inner lock.
  for name, open in pairs({
    ["of a reentrant lock"] = function(c)
      local lock = c:lock("/l", { reentrant = true })
      return lock, lock
    end,
    ["of a reader inside its writer"] = function(c)
      return c:rwlock("/l"):write(), c:rwlock("/l"):read()
    end,
    ["of a multilock"] = function(c)
      local lock = c:lock("/l", { reentrant = true })
      return lock, c:multilock({ lock, "/m" })
    end,
  }) do
    it(name .. " does not free the outer one when it is released twice", patience.test(function()
      local c = zk.server():client()
      local outer, inner = open(c)
      local first = assert(outer:acquire())
      assert(inner:with(function(held) assert((held.parts and held.parts[1] or held):release()) end))
      local second = assert(inner:acquire())
      assert(second:release())
      assert(second:release())
      getmetatable(second).__close(second)
      assert.is_true(first:valid())
      assert.is_true(is_held(c))
      assert(first:release())
      assert.is_false(is_held(c))
    end))

    it(name .. " in `with` outlasts two releases of the outer one", patience.test(function()
      local c = zk.server():client()
      local outer, inner = open(c)
      local first = assert(outer:acquire())
      assert(inner:with(function(held)
        assert(first:release())
        assert(first:release())
        assert(held:create("/written"))
      end))
      assert.is_false(is_held(c))
    end))
  end

  it("can be released through the first hold", patience.test(function()
    local c = zk.server():client()
    local lock = c:lock("/l", { reentrant = true })
    local held = assert(lock:acquire())
    assert(lock:acquire())
    assert(held:release())
    assert.is_true(is_held(c))
    assert(held:release())
    assert.is_false(is_held(c))
  end))

  it("shares the state of the first hold", patience.test(function()
    local c = zk.server():client()
    local lock = c:rwlock("/l", { reentrant = true }):write()
    local outer, inner = assert(lock:acquire()), assert(lock:acquire())
    assert.is_true(outer == inner and outer.token == inner.token)
    assert.is_false(inner == assert(c:lock("/other"):acquire()))
    assert(inner:downgrade())
    assert(outer:create("/written"))
    assert(c:delete("/l", { recursive = true }))
    assert.is_true(inner.lost:wait(25))
    assert.is_false(inner:valid())
  end))

  it("outlasts the end of a scope whose own hold was released before", patience.test(function()
    local c = zk.server():client()
    local lock, inner = c:lock("/l", { reentrant = true }), nil
    local function swap(outer)
      inner = assert(lock:acquire())
      assert(outer:release())
    end
    local function check()
      assert.is_true(inner:valid())
      assert(inner:release())
      assert.is_false(is_held(c))
    end
    assert(lock:with(swap))
    check()
    assert(c:multilock({ lock }):with(function(held) swap(held.parts[1]) end))
    check()
    local outer = assert(lock:acquire())
    swap(outer)
    getmetatable(outer).__close(outer)
    check()
  end))

  it("logs one warning if it is released again while the lock stays held", patience.test(function()
    local warnings = {}
    local c = zk.server():client({ log = function(level, message)
      warnings[#warnings + 1] = level == "warning" and message or nil
    end })
    local lock = c:lock("/l", { reentrant = true })
    assert(lock:acquire())
    assert(lock:with(function(held) assert(held:release()) end))
    local inner = assert(lock:acquire())
    assert(inner:release())
    getmetatable(inner).__close(inner)
    assert(zk.sleep(0.01)) -- the log function runs in a task
    assert.same({}, warnings)
    assert(inner:release())
    assert(inner:release())
    assert(zk.sleep(0.01))
    assert.equal(1, #warnings)
    assert.matches("lock /l is still held", warnings[1])
  end))
end)
