-- The library with busted's `assert`, which raises a table, and with its spies.
local facades = require("zklua.facade")
local runtimes = require("zklua.runtime")
local sim = require("zklua.sim")

-- Runs body(zk, c) in virtual time.
local function simulated(body)
  return function()
    assert(sim.run({ processes = 1, faults = false, main = function(zk) body(zk, assert(zk.connect())) end }))
  end
end

local function cancelled(zk, fn)
  local task = zk.spawn(fn)
  zk.sleep(1)
  task:cancel()
  return task:wait()
end

local function losing(c, fn)
  return function(held)
    c:delete(held._node.path)
    return fn()
  end
end

-- Each runs `fn`, and interrupts it with that code.
local BLOCKS = {
  ["zk.timeout"] = { "TIMEOUT", function(zk, _, fn) return zk.timeout(1, fn) end },
  ["task:cancel"] = { "CANCELLED", function(zk, _, fn) return cancelled(zk, fn) end },
  ["zk.group"] = { "TIMEOUT", function(zk, _, fn)
    return zk.timeout(1, zk.group, function(group)
      group:spawn(fn)
      fn()
    end)
  end },
  ["c:retry"] = { "TIMEOUT", function(_, c, fn) return c:retry(1, fn) end },
  ["c:wait_until"] = { "TIMEOUT", function(_, c, fn) return c:wait_until(1, fn) end },
  ["c:once"] = { "TIMEOUT", function(_, c, fn) return c:once("/o", { timeout = 1, tries = 9 }, fn) end },
  ["lock:with"] = { "LOST", function(_, c, fn) return c:lock("/l"):with(losing(c, fn)) end },
  ["election:campaign"] = { "CANCELLED", function(zk, c, fn)
    return cancelled(zk, function() return c:election("/e"):campaign(fn) end)
  end },
}

describe("busted's assert", function()
  for name, block in pairs(BLOCKS) do
    it("passes on the interruption of " .. name .. ", and a failed expectation does not", simulated(function(zk, c)
      local function run(check)
        return block[2](zk, c, function() check(zk.sleep(30)) end)
      end
      local _, message, code = run(assert)
      assert.equal(block[1], code)
      assert.matches("^" .. code, message)
      assert.equal(code, (select(3, run(function(...) assert(pcall(assert, ...)) end))))
      assert.equal(code, (select(3, run(function(ok, text) assert(ok, debug.traceback("failed:\n" .. text)) end))))
      assert.error_matches(function() run(function(...) assert.is_true(...) end) end, "Expected objects")
      assert.error_matches(function() run(function(_, text) assert.is_nil(text) end) end, "Expected objects")
    end))
  end

  it("is not confused with another table", simulated(function(zk)
    for _, meta in ipairs({ {}, { __metatable = true }, { __type = "failure" },
      { __type = "failure", __tostring = function(self) return self.message end } }) do
      local raised = setmetatable({}, meta)
      assert.equal(raised, (select(2, pcall(zk.timeout, 1, function()
        raised.message = select(2, zk.sleep(30))
        error(raised)
      end))))
    end
  end))

  it("does not end a campaign in an outage", simulated(function(zk, c)
    local terms = 0
    assert.equal("TIMEOUT", (select(3, zk.timeout(5, function()
      return c:election("/e"):campaign(function()
        terms = terms + 1
        assert.truthy(nil, "CONNECTIONLOSS: the connection was lost")
      end)
    end))))
    assert.is_true(terms > 1)
  end))
end)

describe("a spy", function()
  it("is refused as a callback, also where a table has another meaning", simulated(function(zk, c)
    local fn = spy.new(function() end)
    for _, call in ipairs({
      function() zk.spawn(fn) end,
      function() zk.connect({ log = fn }) end,
      function() c:get("/", { watch = fn }) end,
      function() c:lock("/l"):with(fn) end,
      function() c:election("/e"):campaign({}, fn) end,
      function() c:retry(fn) end,
      function() c:partition("/p", fn) end,
      function() c:tasks("/t"):work({ handlers = { a = fn } }) end,
    }) do
      assert.error_matches(call, "must be .*a function")
    end
    assert.error_matches(function() c:once("/o", fn) end, "unknown option")
  end))

  it("does not close a client that it has copied as an argument", function()
    local zk = facades.new(runtimes.new({}))
    zk.test(function()
      local c, fn = assert(zk.server():client()), spy.new(function() end)
      fn(c)
      fn:clear()
      collectgarbage()
      zk.sleep(0)
      assert(c:create("/a"))
      assert(c:get("/a"))
    end)()
  end)
end)
