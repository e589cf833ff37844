-- The rule that tells a failure from a success in what a callback returns, in each call that applies it.
local facades = require("zklua.facade")
local runtimes = require("zklua.runtime")

-- Runs `body(c, zk)` in a runtime of its own. Returns the client's warnings, as one text.
local function run(body)
  local warnings = {}
  local function log(level, line)
    warnings[#warnings + 1] = level == "warning" and line or nil
  end
  local zk = facades.new(runtimes.new({ on_error = function() end }))
  assert(zk.timeout(60, function()
    local c = assert(zk.connect("memory:", { log = log }))
    body(c, zk)
    c:close()
    zk.pause()
  end))
  return table.concat(warnings, "\n")
end

-- Returns the result of a task whose handler is `fn`, or nil and the reason of its failure.
local function task_result(c, zk, fn)
  local tasks = c:tasks("/t")
  local worker = zk.spawn(tasks.work, tasks, { settle = 0, tries = 1, handlers = { k = fn } })
  local result, message = tasks:result(assert(tasks:submit("k", "")), 30)
  tasks:close()
  worker:wait()
  return result, message
end

local function raised(...)
  local ok, message = pcall(...)
  return not ok and tostring(message) or nil
end

-- Each gives `fn` to one call, and returns the reason if that has counted it as failed.
local JOBS = {
  ["queue:each"] = function(c, _, fn)
    local queue = c:queue("/q")
    assert(queue:put("x"))
    assert(queue:each(fn, { tries = 1, wait = 0 }))
    assert.equal(0, queue:size())
    return (queue:failed()[1] or {}).reason
  end,
  ["once:run"] = function(c, _, fn)
    local job = c:once("/job", { timeout = 30 })
    local done, message = job:run(fn)
    local record = job:runs()[1]
    assert.equal(record.state == "ok" or nil, done)
    assert.is_true(done or message ~= nil)
    return record.reason
  end,
  ["tasks:work"] = function(c, zk, fn) return select(2, task_result(c, zk, fn)) end,
  ["zk.test"] = function(_, zk, fn) return raised(zk.test(fn)) end,
}

local RAISERS = {
  ["journal:each"] = function(c, zk, fn)
    local journal = c:journal("/j")
    assert(journal:append("x") and journal:append("y"))
    local failure = raised(journal.each, journal, "r", function(entry)
      if entry.data == "y" then
        return true
      end
      return fn()
    end)
    assert.equal(failure ~= nil, assert(journal:readers()).r == -1)
    zk.pause()
    return failure
  end,
  ["partition:each"] = function(c, zk, fn)
    local partition, has_run = c:partition("/p", { "a" }, { settle = 0 }), zk.flag()
    local function done(...)
      has_run:set()
      return ...
    end
    zk.spawn(function()
      assert(has_run:wait() and c:sync("/"))
      partition:close()
    end)
    local failure = raised(partition.each, partition, function() return done(fn()) end)
    assert.same({}, partition:mine())
    return failure
  end,
}

local function down()
  return nil, "down"
end

-- What a function returns, and a part of the reason.
local FAILURES = {
  { "nil and a message", down, "down" },
  { "pcall of an error", function() return pcall(error, "down") end, "down" },
  { "xpcall with a handler that returns nothing", function() return xpcall(error, function() end) end, "false, nil" },
  { "an error in the words of once", function() return pcall(error, "7 was already run by root") end, "7 was" },
  { "pcall of a failed request", function(c) return pcall(function() assert(c:get("/missing")) end) end, "NONODE" },
  { "a failed request", function(c) return c:get("/missing") end, "NONODE" },
  { "a busy lock", function(c, zk)
    assert(assert(zk.connect("memory:")):lock("/busy"):acquire())
    return c:lock("/busy"):try()
  end, "BUSY" },
  { "zk.timeout", function(_, zk) return zk.timeout(30, down) end, "down" },
  { "pcall inside zk.timeout", function(_, zk) return zk.timeout(30, pcall, error, "down") end, "down" },
  { "lock:with inside pcall", function(c) return pcall(c:lock("/l").with, c:lock("/l"), down) end, "down" },
  { "os.execute", function() return nil, "exit", 3 end, "a command exited with status 3" },
  { "os.execute inside pcall", function() return true, nil, "signal", 9 end, "a command was killed by signal 9" },
  { "zk.run", function(_, zk) return zk.run({ "false" }) end, "COMMANDFAILED" },
  { "an unchecked zk.run", function(_, zk) return zk.run({ "false", check = false }) end, "exited with status 1" },
}

local ONLY_FALSE = {
  { "false", function() return false end },
  { "false inside zk.timeout", function(_, zk) return zk.timeout(30, function() return false end) end },
}

local SUCCESSES = {
  { "nothing", function() end },
  { "true", function() return true end },
  { "pcall", function() return pcall(function() end) end },
  { "c:exists of a missing node", function(c) return c:exists("/missing") end },
  { "held:sleep of a released lock", function(c)
    local held = assert(c:lock("/l"):acquire())
    assert(held:release())
    return held:sleep(1)
  end },
  { "a job that has already run", function(c, zk)
    assert(c:once("/inner", function() end))
    return zk.timeout(30, c.once, c, "/inner", function() end)
  end },
  { "a value and a stat", function(c) return c:get("/") end },
  { "a write", function(c) return c:set("/x", "1", { create = true }) end },
  { "a transaction", function(c) return c:transaction():create("/x"):commit() end },
  { "os.execute", function() return true, "exit", 0 end },
  { "io.write", function() return io.stdout:write("") end },
  { "a write to a dictionary of nginx", function() return true, nil, false end },
  { "zk.run", function(_, zk) return zk.run({ "true" }) end },
}

-- Checks that `call` counts each of `cases` as a failure whose reason has the case's text or `default`; with neither,
-- as a success.
local function check(call, cases, default)
  for _, case in ipairs(cases) do
    run(function(c, zk)
      local reason, expected = call(c, zk, function() return case[2](c, zk) end), case[3] or default
      assert(expected and (reason or ""):find(expected, 1, true) or reason == expected,
        ("%s: %s"):format(case[1], tostring(reason)))
    end)
  end
end

for name, call in pairs(JOBS) do
  describe("a job of " .. name, function()
    it("fails if it returns a failure", function()
      check(call, FAILURES)
      check(call, ONLY_FALSE, "the function returned false")
    end)

    it("succeeds if it returns an answer or a confirmation", function()
      check(call, SUCCESSES)
    end)
  end)
end

for name, call in pairs(RAISERS) do
  describe(name, function()
    it("raises a returned failure", function()
      check(call, FAILURES)
    end)

    it("takes other results for success", function()
      check(call, SUCCESSES)
      check(call, ONLY_FALSE)
    end)
  end)
end

describe("c:update", function()
  it("raises a returned failure, and writes nothing", function()
    check(function(c, _, fn)
      assert(c:create("/u", "old"))
      local failure = raised(c.update, c, "/u", fn)
      assert.equal("old", (c:get("/u")))
      return failure
    end, FAILURES)
  end)

  it("leaves the node as it is after a lone nil", function()
    run(function(c)
      assert(c:create("/u", "old"))
      assert.equal("old", (c:update("/u", function() return nil end)))
    end)
  end)
end)

describe("a returned failure", function()
  it("keeps an error object and its code for the caller of once:run", function()
    run(function(c, zk)
      local failure = {}
      assert.equal(failure, select(2, c:once("/a", function() return pcall(error, failure) end)))
      assert.same({ nil, "a command exited with status 3" }, { c:once("/c", function() return nil, "exit", 3 end) })
      assert.equal("NONODE", select(3, c:once("/b", function() return zk.timeout(30, c.get, c, "/missing") end)))
    end)
  end)

  it("does not end a member of a partition whose item has moved", function()
    run(function(c, zk)
      local partition = c:partition("/p", { "a" }, { settle = 0 })
      assert.is_true((partition:each(function()
        partition:close()
        zk.sleep(60)
        return nil, "stopped"
      end)))
    end)
  end)

  it("does not pause a worker whose function has dead-lettered the item itself", function()
    run(function(c)
      local queue = c:queue("/q")
      assert(queue:put_all({ "a", "b" }))
      assert(queue:each(function(item) return not item:fail("invalid") end, { pause = 3600, wait = 0 }))
      assert.equal(2, #queue:failed())
    end)
  end)

  it("rejects a version of settings, also after the true of pcall", function()
    run(function(c)
      local function publish(fn)
        return c:settings("/s", { check = function() return pcall(fn) end }):publish("x")
      end
      assert.matches("down", select(2, publish(down)))
      assert.is_nil((publish(function() return false end)))
      assert(publish(function() return {} end))
    end)
  end)
end)

describe("the result of a task", function()
  it("is the first value after any true, as text", function()
    for expected, fn in pairs({
      ["1"] = function() return 1, {} end,
      ["2"] = function() return pcall(tostring, 2) end,
      ["3"] = function(zk) return zk.timeout(30, zk.run, { "echo", "3" }) end,
      exit = function() return true, "exit" end,
      ["9007199254740992"] = function() return 2 ^ 53 end,
      [""] = function() return true, "exit", 0 end,
    }) do
      run(function(c, zk)
        assert.equal(expected, (task_result(c, zk, function() return fn(zk) end)))
      end)
    end
  end)

  it("fails the attempt if it cannot be stored", function()
    check(JOBS["tasks:work"], {
      { "a table", function() return { sum = 3 } end },
      { "a table that looks like a result of the library", function() return { { op = "set" }, czxid = 1 } end },
      { "a table after true", function() return pcall(function() return {} end) end },
      { "the results of reads", function(c) return c:read_many({ { "get", "/" } }) end },
      { "a function", function() return print end, "its result is a function" },
    }, "its result is a table, which cannot be stored; return a string")
  end)
end)

describe("each", function()
  for name, open in pairs({
    ["a watch"] = function(c) return c:watch("/s") end,
    ["a live value"] = function(c) return c:live("/s") end,
    settings = function(c) return c:settings("/s") end,
    ["the changes of a cache"] = function(c) return c:cache("/s"):changes() end,
  }) do
    it("of " .. name .. " logs a failure once, as text, and continues", function()
      local warnings = run(function(c)
        assert(c:create("/s"))
        local source, calls = assert(open(c)), 0
        assert(c:set("/s", "1"))
        assert.equal("end", (source:each(function()
          calls = calls + 1
          assert(c:set("/s", "2"))
          return calls > 1 and "end" or nil, "down\n\27[2J"
        end)))
      end)
      assert.matches("^the function of each has failed %([^\n]*/s[^\n]*%): down\\x0A\\x1B%[2J$", warnings)
    end)
  end

  it("logs nothing when its function was asked to stop", function()
    assert.equal("", run(function(c, zk)
      local live = assert(c:live("/s"))
      assert.equal("TIMEOUT", select(3, zk.timeout(0.01, live.each, live, function() return zk.sleep(60) end)))
    end))
  end)

  it("of settings does not save a version for which its function has failed", function()
    local name = os.tmpname()
    finally(function() os.remove(name) end)
    run(function(c)
      local settings = c:settings("/s", { file = name })
      for _, version in ipairs({ "good", "bad" }) do
        assert(settings:publish(version))
        settings:each(function(value) return pcall(assert, value == "good", "down") end)
      end
    end)
    assert.equal("good", require("zklua.base.file").read(name))
  end)
end)
