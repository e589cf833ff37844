-- What runs a function of the program's: `true` and its results, or `nil, message, CODE` of its own.
local zk = require("zklua")

local plain_assert = _G.assert -- busted's own raises what it is given in another way

describe("a function of the program's, run by", function()
  local server, c

  before_each(function()
    server = zk.server()
    c = assert(server:client())
  end)

  after_each(function()
    server:close()
  end)

  local RUNNERS = {
    ["lock:with"] = function(fn) return c:lock("/lock"):with(fn) end,
    ["election:campaign"] = function(fn) return c:election("/election"):campaign(fn) end,
    ["a static campaign"] = function(fn)
      return c:election("/office", { mode = "static" }):campaign(fn)
    end,
    ["task:wait"] = function(fn) return zk.spawn(fn):wait() end,
    ["zk.group"] = function(fn) return zk.group(fn) end,
    ["zk.timeout"] = function(fn) return zk.timeout(5, fn) end,
    ["zk.shield"] = function(fn) return zk.shield(fn) end,
  }

  for name, run in pairs(RUNNERS) do
    it(name .. " gives true and its results", zk.test(function()
      local function results(...)
        return { n = select("#", ...), ... }
      end
      assert.same({ n = 1, true }, results(plain_assert(run(function() end))))
      assert.same({ n = 4, true, nil, 2, nil }, results(run(function() return nil, 2, nil end)))
      assert.same({ n = 3, true, false, "no" }, results(run(function() return false, "no" end)))
    end))

    it(name .. " raises its error again", zk.test(function()
      local failure = {}
      local ok, message = pcall(run, function() error(failure) end)
      assert.is_false(ok)
      assert.equal(failure, message)
    end))
  end

  -- A wait that was ended from outside: what the function does with that, and what comes of it.
  local ENDS = {
    ["passes it on by assert"] = function() plain_assert(zk.sleep(60)) end,
    ["passes it on as it is"] = function() return zk.sleep(60) end,
  }
  for how, fn in pairs(ENDS) do
    it("zk.timeout is TIMEOUT when it " .. how, zk.test(function()
      local ok, message, code = zk.timeout(0.01, fn)
      assert.same({ nil, "TIMEOUT" }, { ok, code })
      assert.matches("0.01 s", message, 1, true)
    end))

    it("task:wait is CANCELLED when it " .. how, zk.test(function()
      local task = zk.spawn(fn)
      zk.sleep(0.001)
      task:cancel()
      assert.equal("CANCELLED", (select(3, task:wait())))
    end))

    it("zk.group is CANCELLED when it " .. how, zk.test(function()
      local code
      local task = zk.spawn(function() code = select(3, zk.group(fn)) end)
      zk.sleep(0.001)
      task:cancel()
      task:wait()
      assert.equal("CANCELLED", code)
    end))

    it("lock:with is LOST when it " .. how, zk.test(function()
      local ok, message, code = c:lock("/lock"):with(function()
        server:expire(c)
        return fn()
      end)
      assert.same({ nil, "LOST" }, { ok, code })
      assert.matches("/lock", message, 1, true)
    end))

    it("a campaign is CANCELLED when we resign and it " .. how, zk.test(function()
      local election = c:election("/election")
      local ok, message, code = election:campaign(function()
        election:resign()
        return fn()
      end)
      assert.same({ nil, "CANCELLED" }, { ok, code })
      assert.matches("^CANCELLED: resigned", message)
    end))

    it("a campaign goes on with the next term when it " .. how, zk.test(function()
      local terms = 0
      assert(c:election("/election"):campaign(function()
        terms = terms + 1
        if terms < 3 then
          server:expire(c)
          return fn()
        end
      end))
      assert.equal(3, terms)
    end))
  end

  it("zk.timeout is TIMEOUT whatever it returns, once a wait was ended", zk.test(function()
    assert.equal("TIMEOUT", (select(3, zk.timeout(0.01, function()
      zk.sleep(60)
      return "done all the same"
    end))))
  end))

  it("zk.timeout is not in time's way while nothing waits", zk.test(function()
    assert.same({ true, "done" }, { zk.timeout(0, function() return "done" end) })
  end))


  it("lock:with is LOST when it asserts held:sleep", zk.test(function()
    local ok, message, code = c:lock("/lock"):with(function(held)
      server:expire(c)
      plain_assert(held:sleep(60))
    end)
    assert.same({ nil, "LOST" }, { ok, code })
    assert.matches("^LOST: lock /lock", message)
  end))

  -- An error is the program's own, whatever words are in it.
  it("a task that was cancelled raises what is wrong with it", zk.test(function()
    local task = zk.spawn(function()
      zk.sleep(60)
      error("order 7 is CANCELLED, and has no refund")
    end)
    zk.sleep(0.001)
    task:cancel()
    assert.error_matches(function() task:wait() end, "no refund")
  end))
end)

describe("`assert` around a call", function()
  it("is right where there is nothing to tell, too", zk.test(function()
    local server = zk.server()
    local c = assert(server:client())
    local services = c:discovery("/services")
    assert(services:register("mail", { address = "10.0.0.7" }))
    local one, partition = assert(services:pick("mail")), c:partition("/p", { "x" })
    local cache, flag, event = c:cache("/"), zk.flag(), zk.event()
    assert(zk.group(function(group) plain_assert(group:cancel()) end))
    for _, call in ipairs({
      { "task:cancel", zk.spawn(zk.sleep, 60):cancel() }, { "event:set", event:set() }, { "flag:set", flag:set() },
      { "flag:set again", flag:set() }, { "channel:close", zk.channel():close() },
      { "stream:close", assert(c:watch("/")):close() }, { "live:close", assert(c:live("/")):close() },
      { "changes:close of a cache", cache:changes():close() }, { "cache:close", cache:close() },
      { "changes:close of an election", c:election("/e"):changes():close() },
      { "changes:close of a group", c:group("/g"):changes():close() },
      { "instance:done", one:done() }, { "instance:fail", one:fail() }, { "discovery:close", services:close() },
      { "partition:refresh", partition:refresh() }, { "server:delay", server:delay(c, 0) },
      { "server:drop_reply", server:drop_reply(c, 9) }, { "server:drop_request", server:drop_request(c, 9) },
      { "server:cut", server:cut(c) }, { "server:stop", server:stop() }, { "server:start", server:start() },
      { "server:close", server:close() },
    }) do
      assert.is_true(call[2], call[1])
    end
  end))
end)
