-- What is common to all that is held; how it is lost is in the specs of the recipes.
local company = require("support.company")

describe("a holder", function()
  local us, zk = company.for_each(before_each, after_each)
  local c, held

  before_each(function()
    c = us:client()
    held = assert(c:lock("/l"):acquire())
  end)

  local function lose()
    assert(us.observer:delete("/l/" .. us:children("/l")[1]))
  end

  it("tells everybody who waits for its loss, and who asks later", function()
    local tasks = {}
    for i = 1, 3 do
      tasks[i] = zk.spawn(function() return held.lost:wait(25) end)
    end
    local cancelled = zk.spawn(function() return select(3, held.lost:wait(25)) end)
    assert.is_false(held.lost:wait(0.05))
    cancelled:cancel()
    assert.same({ true, "CANCELLED" }, { cancelled:wait(25) })
    lose()
    for _, task in ipairs(tasks) do
      assert.is_true(task:wait(25))
    end
    assert.is_true(held.lost:wait(0))
    assert.is_true(held.lost:wait(0)) -- it stays set
  end)

  it("sleeps until the time is over or it is lost", function()
    local begun = zk.now()
    assert.is_true(held:sleep(0.05))
    assert.is_true(zk.now() - begun >= 0.05)
    zk.spawn(lose)
    assert.is_false(held:sleep(60))
    assert.is_false(held:sleep(60))
    assert.is_true(zk.now() - begun < 30)
  end)

  it("sleeps no longer than its task lives", function()
    local task = zk.spawn(function() return select(3, held:sleep(20)) end)
    assert(zk.sleep(0.02))
    task:cancel()
    assert.same({ true, "CANCELLED" }, { task:wait(25) })
    assert.is_true(held:valid())
  end)

  it("is released by the end of its scope on Lua 5.4", function()
    local block = load("local held <close> = ... assert(held:valid()) error('out')")
    if block then -- LuaJIT does not know such variables
      assert.is_false((pcall(block, held)))
      assert.is_false(held:valid())
      assert.same({}, us:children("/l"))
    end
    assert(held:release())
  end)

  it("is not valid once released, and not lost either", function()
    assert(held:release())
    assert.is_false(held:valid())
    assert.is_false(held:sleep(20))
    us:expire(c)
    us:eventually(function() return c:state() == "connected" end)
    assert.is_false(held.lost:wait(0))
  end)

  it("can be released by another task than took it, and then taken again", function()
    zk.spawn(function() held:release() end):wait()
    assert(assert(c:lock("/l"):acquire({ wait = 25 })):release())
  end)

  it("ends waits inside `with` alone: those before, after and beside it go on", function()
    assert(held:release())
    local beside = zk.spawn(function() return zk.sleep(0.5) end)
    local codes = {}
    local _, _, code = c:lock("/l"):with(function()
      zk.spawn(lose)
      codes[1] = select(3, zk.sleep(20))
      codes[2] = select(3, c:get("/l"))
    end)
    assert.equal("LOST", code)
    assert.same({ "LOST", "LOST" }, codes)
    assert.is_true(zk.sleep(0.01))
    assert(c:get("/l"))
    assert.is_true(beside:wait(25))
  end)

  it("returns every result of the function, nils too", function()
    assert(held:release())
    local results = { n = select("#", c:lock("/l"):with(function() return nil, 2, nil end)) }
    assert.equal(4, results.n)
    assert.same({ true, nil, 2 }, { c:lock("/l"):with(function() return nil, 2 end) })
  end)

  it("is collected when nobody has it any more", function()
    assert(held:release())
    local weak = setmetatable({ held }, { __mode = "v" })
    held = nil
    us:eventually(function()
      collectgarbage()
      return weak[1] == nil
    end)
  end)
end)

describe("what a program has dropped", function()
  local zk = require("zklua")
  local server, observer

  before_each(function()
    server = zk.server()
    observer = assert(server:client())
  end)

  after_each(function()
    server:close()
  end)

  -- Runs take(c) in a task, which drops all that it has; what is there afterwards.
  local function left_of(take)
    zk.spawn(function()
      take(assert(server:client()))
    end):wait()
    for _ = 1, 5 do
      collectgarbage()
      collectgarbage()
      assert(zk.sleep(0.01))
    end
    return #assert(observer:children("/p"))
  end

  local TAKES = {
    lock = function(c) assert(c:lock("/p"):acquire()) end,
    term = function(c) assert(c:election("/p"):latch()) end,
    member = function(c) assert(c:member("/p/m", "")) end,
    ephemeral = function(c) assert(c:create("/p/e", "", { ephemeral = true, parents = true })) end,
  }
  for name, take in pairs(TAKES) do
    it(("is there for others: a %s"):format(name), function()
      assert.equal(1, left_of(take))
    end)
  end

  it("tells of its loss who still has the flag", function()
    local lost
    assert.equal(1, left_of(function(c)
      lost = assert(c:lock("/p"):acquire()).lost
    end))
    assert(observer:delete("/p/" .. observer:children("/p")[1]))
    assert.is_true(lost:wait(25))
  end)
end)
