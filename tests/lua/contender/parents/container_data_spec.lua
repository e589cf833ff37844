-- Data in a container that a recipe has created would be deleted with it.
local company = require("support.company")

describe("data in a recipe's path", function()
  local us, zk = company.for_each(before_each, after_each)

  local function is_refused(ok, message, code)
    assert(ok or code == "BADARGUMENTS" and message:find("container = false", 1, true), message)
    return not ok
  end

  for name, write in pairs({
    ["held:set"] = function(_, held, path) return held:set(path, "100", { create = true }) end,
    ["a fenced transaction"] = function(_, held, path) return held:transaction():set(path, "100"):commit() end,
    ["c:set"] = function(c, _, path) return c:set(path, "100") end,
    ["a repeatable transaction"] = function(c, _, path)
      return c:transaction():set(path, "100"):commit({ repeatable = true })
    end,
    ["c:update in a view"] = function(c, _, path) return c:at(path):update("/", function() return "100" end) end,
    ["a counter"] = function(c, _, path) return c:counter(path):add(100) end,
  }) do
    it("is refused each time, through " .. name, function()
      local c = us:client()
      assert(c:create("/app"))
      assert(c:lock("/app/accounts/bob"):acquire())
      local held = assert(c:lock("/app/accounts/ann"):acquire())
      for _, path in ipairs({ "/app/accounts/ann", "/app/accounts/ann", "/app/accounts" }) do
        assert.is_true(is_refused(write(c, held, path)))
        assert.equal(0, assert(c:exists(path)).version)
      end
      assert(write(c, held, "/app"))
      assert.is_true(held:valid())
    end)

    it("is refused in another client's container, through " .. name, function()
      local c = us:client()
      assert(c:lock("/l"):with(function() end) and c:delete("/l", { missing_ok = true }))
      assert(us:client():rwlock("/l"):read():acquire())
      assert.is_true(is_refused(write(c, assert(c:rwlock("/l"):read():acquire()), "/l")))
    end)
  end

  it("fails its whole transaction, whoever has created the container", function()
    local creator = us:client()
    for _, c in ipairs({ creator, us:client() }) do
      local held = assert(c:rwlock("/l"):read():acquire())
      local _, message, code, index = held:transaction():create("/other"):set("/l", "100"):commit()
      assert.same({ "BADARGUMENTS", 2 }, { code, index })
      assert.matches(c == creator and "/l, which a recipe has created" or "/l, which another client's recipe", message)
      assert.is_false((c:exists("/other")))
    end
    assert(creator:transaction():set("/l", ""):set("/l", zk.null):commit())
  end)

  it("is accepted after other contenders only if this client has created the node", function()
    for _, create in ipairs({ "create", "ensure" }) do
      local path, first, second = "/" .. create, us:client(), us:client()
      assert(first[create](first, path))
      assert(second:lock(path):with(function() end))
      assert(first:lock(path):with(function(held) assert(held:set(path, "100")) end))

      path = path .. "-container"
      assert(first:rwlock(path):read():acquire())
      second[create](second, path)
      assert.is_true(is_refused(assert(second:rwlock(path):read():acquire()):set(path, "100")))
    end
  end)

  it("is accepted in a node that the program has created in a transaction, or with a number", function()
    local c = us:client()
    assert(c:transaction():create("/a", ""):create("/a/items", ""):commit())
    assert(assert(c:lock("/l"):acquire()):create("/b", ""))
    for _, path in ipairs({ "/a", "/b", (assert(c:create("/c-", "", { sequential = true }))) }) do
      assert(c:lock(path):with(function() end))
      assert(c:lock(path):with(function() assert(c:set(path, "100")) end))
    end
  end)

  it("is refused under a lock that is held while many other paths are locked #heavy", function()
    local c = us:client()
    local held = assert(c:lock("/accounts/ann"):acquire())
    for i = 1, 1100 do
      assert(c:lock("/rows/" .. i):with(function() end))
    end
    assert.is_true(is_refused(held:set("/accounts/ann", "100")))
  end)

  it("is accepted in a node that the program has created", function()
    local c = us:client()
    assert(c:lock("/replaced"):with(function() end))
    assert(c:delete("/replaced", { missing_ok = true }))
    assert(c:create("/replaced"))
    assert(c:create("/empty"))
    assert(c:create("/used", "0"))
    assert(c:lock("/used"):with(function() end))
    for _, path in ipairs({ "/replaced", "/empty", "/used" }) do
      assert(c:lock(path):with(function(held) assert(held:set(path, "100")) end))
    end
    assert(c:once("/job", function(held) assert(held:set("/job", "100")) end)) -- it keeps its runs
  end)

  it("is accepted in a node that has replaced a container", function()
    local c = us:client()
    assert(c:lock("/app/a"):with(function() end))
    assert(c:delete("/app", { recursive = true, missing_ok = true }))
    assert(us.observer:create("/app"))
    assert(c:lock("/app/a"):acquire())
    assert(c:set("/app", "100"))

    local member = assert(c:member("/p/m", ""))
    assert(c:transaction():delete("/p/m"):delete("/p"):create("/p"):set("/p", "100"):commit())
    assert(member:close())
  end)

  it("is accepted in a suspected node with container = false", function()
    local c = us:client()
    assert(us.observer:create("/l") and c:lock("/l"):with(function() end))
    for _, container in ipairs({ true, false }) do
      assert(c:lock("/l", { container = container }):with(function(held)
        assert.equal(container, is_refused(held:set("/l", "100")))
      end))
    end
  end)

  -- Each uses /top/p as a parent, and calls fn while it has a node there.
  for name, use in pairs({
    lock = function(c, options, fn) return c:lock("/top/p", options):with(fn) end,
    ["static election"] = function(c, options, fn)
      return c:election("/top/p/e", { mode = "static", container = options.container }):campaign(fn)
    end,
    once = function(c, options, fn) return c:once("/top", options, fn) end,
    share = function(c, options, fn) return c:share("/top/p/r", options, fn) end,
    create_protected = function(c, options, fn) return fn(assert(c:create_protected("/top/p/n-", options))) end,
  }) do
    for _, container in ipairs({ true, false }) do
      it(("is refused unless the option container is false: %s, %s"):format(name, container), function()
        local c = us:client()
        local path = name == "once" and "/top/lock" or "/top/p"
        local was_refused
        assert(use(c, { container = container }, function()
          was_refused = is_refused(c:set(path, "100"))
          return "done"
        end))
        assert.equal(container, was_refused)
      end)
    end
  end

  for name, use in pairs({
    member = function(c, options) return c:member("/p/m", "", options) end,
    group = function(c, options) return c:group("/p", options):join("a", "") end,
    discovery = function(c, options) return c:discovery("/p", options):register("s", { address = "a", port = 1 }) end,
    barrier = function(c, options) return c:barrier("/p", { parties = 1, container = options.container }):enter() end,
    multilock = function(c, options) return c:multilock({ "/p", "/q" }, options):acquire() end,
  }) do
    for _, container in ipairs({ true, false }) do
      it(("is refused unless the option container is false: %s, %s"):format(name, container), function()
        local c = us:client()
        assert(use(c, { container = container }))
        assert.equal(container, is_refused(c:set("/p", "100")))
      end)
    end
  end
end)
