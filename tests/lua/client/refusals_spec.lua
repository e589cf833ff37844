-- Caches and live values when the server refuses a request, or a reply is too large, over real sockets.
local apache = require("support.apache")
local chroot = require("support.chroot")
local codes = require("zklua.core").codes
local proxies = require("support.proxy")
local zk = require("zklua")

describe("a view", function()
  local writer, reader, proxy, warnings

  local function eventually(condition)
    local deadline = zk.now() + 30
    while not condition() do
      assert(zk.now() < deadline, table.concat(warnings, "\n"))
      zk.sleep(0.005)
    end
  end

  before_each(function()
    local servers = chroot("refusals")
    proxy, warnings = proxies.start(apache.shared()), {}
    writer = assert(zk.connect(servers))
    reader = assert(zk.connect(proxy.connect_string .. servers:match("/.*"), { reply_max = 4000,
      log = function(level, line)
        warnings[#warnings + 1] = level == "warning" and line or nil
      end }))
    assert(writer:create("/a/b", "1", { parents = true }))
  end)

  after_each(function()
    reader:close()
    writer:close()
    proxy:stop()
  end)

  for _, code in ipairs({ "THROTTLEDOP", "QUOTAEXCEEDED", "SYSTEMERROR" }) do
    it("reads a change again after " .. code, function()
      local cache, live = reader:cache("/a"), assert(reader:live("/a/b"))
      assert(cache:ready(30))
      proxy:fail_reply("multi_read", codes[code])
      proxy:fail_reply("multi_read", codes[code])
      assert(writer:set("/a/b", "2"))
      eventually(function() return cache:get("/b") == "2" and live.data == "2" end)
      assert.same({ false, false }, { cache.stale, live.stale })
      assert.is_nil(cache.error or live.error)
      assert.matches("is stale and will be read again: " .. code, warnings[1])
    end)

    it("sets its watch again after " .. code .. " on a new session", function()
      local cache = reader:cache("/a")
      assert(cache:ready(30))
      proxy:fail_reply("add_watch", codes[code])
      proxy:fail_reply("add_watch", codes[code])
      local session = reader:session()
      assert(zk.connect(apache.shared().connect_string, { session = session })):close()
      eventually(function() return proxy.hits == 2 and not cache.stale end)
      assert(writer:set("/a/b", "2"))
      eventually(function() return cache:get("/b") == "2" end)
    end)
  end

  it("becomes ready although its first requests are throttled", function()
    proxy:fail_reply("add_watch", codes.THROTTLEDOP)
    proxy:fail_reply("multi_read", codes.THROTTLEDOP)
    local cache = reader:cache("/a")
    assert(cache:ready(30))
    assert.equal("1", (cache:get("/b")))
  end)

  it("reads nodes in parts that together exceed reply_max", function()
    for i = 1, 10 do
      assert(writer:create("/a/n" .. i, ("x"):rep(1500)))
    end
    local cache = reader:cache("/a")
    assert(cache:ready(30))
    assert.same({ 11, 1 }, { #cache:children("/"), proxy.accepted })
  end)

  it("skips a node over reply_max without losing the connection, and takes it when it is smaller", function()
    local cache, live = reader:cache("/a"), assert(reader:live("/a/b"))
    assert(cache:ready(30))
    assert(writer:set("/a/b", ("x"):rep(300000)))
    assert(writer:create("/a/c", "new"))
    eventually(function() return cache:get("/c") and cache:skipped()[1] == "/b" and live.error end)
    assert.same({ "1", true }, { live.data, live.stale })
    assert.matches("^TOOLARGE: .*reply_max", live.error)
    assert.equal("TOOLARGE", select(3, reader:live("/a/b")))
    assert(writer:set("/a/b", "2"))
    eventually(function() return cache:get("/b") == "2" and live.data == "2" end)
    assert.equal(1, proxy.accepted)
  end)

  it("of a journal continues after THROTTLEDOP", function()
    assert(writer:journal("/j"):append("one"))
    proxy:fail_reply("multi_read", codes.THROTTLEDOP, 2)
    assert.equal("one", (reader:journal("/j"):each("r", function(entry) return entry.data end)))
    assert.equal(1, proxy.hits)
  end)
end)
