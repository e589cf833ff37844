-- The effects of item:retry, and of options that few programs use.
local zk = require("zklua")

local function code_of(...)
  return (select(3, ...))
end

describe("a method or option takes effect:", function()
  local function case(name, fn)
    it(name, zk.test(function()
      local server = zk.server()
      fn(assert(server:client()), server)
    end, { timeout = 60 }))
  end

  case("item:retry returns a leased item to its place", function(c)
    local queue = c:queue("/q")
    assert(queue:put_all({ "a", "b" }))
    assert.is_true(assert(queue:take()):retry())
    assert.equal("a", assert(c:queue("/q"):take()).data)
  end)

  case("item:retry reports a lost lease", function(c, server)
    local queue = c:queue("/q")
    assert(queue:put("a"))
    local item = assert(queue:take())
    server:expire(c)
    assert(item.lost:wait())
    assert.equal("LOST", code_of(item:retry()))
  end)

  case("item:retry without a lease enqueues the current data at the end", function(c)
    local queue = c:queue("/q", { lease = false })
    assert(queue:put_all({ "a", "b" }))
    local item = assert(queue:take())
    item.data = "a, second try"
    assert.is_true(item:retry())
    assert.equal("b", assert(queue:take()).data)
    assert.equal("a, second try", assert(queue:take()).data)
  end)

  for _, mode in ipairs({ "dynamic", "static" }) do
    case("data replaces id in a " .. mode .. " election", function(c)
      local election = c:election("/e", { id = "web-1", data = "10.0.0.1:80", mode = mode })
      assert(election:latch())
      assert.equal("10.0.0.1:80", assert(election:leader()).id)
    end)
  end

  case("update writes only the given version", function(c)
    assert(c:create("/a", "0"))
    assert.equal("1", (c:update("/a", function() return "1" end, { version = 0 })))
    assert.equal("BADVERSION", code_of(c:update("/a", error, { version = 0 })))
    assert.equal("2", (c:update("/a", function() return "2" end, { version = -1 })))
  end)

  case("update with a version does not retry after a concurrent write", function(c)
    assert(c:create("/a", "0"))
    assert.equal("BADVERSION", code_of(c:update("/a", function()
      assert(c:set("/a", "other"))
      return "mine"
    end, { version = 0 })))
    assert.equal("other", (c:get("/a")))
  end)

  case("set_acl creates an absent node only with create", function(c)
    assert.equal("NONODE", code_of(c:set_acl("/a/b", "read")))
    assert.equal(0, assert(c:set_acl("/a/b", "read", { create = true })).data_length)
    assert.same({ { perms = 1, scheme = "world", id = "anyone" } }, (c:get_acl("/a/b")))
    assert.equal(1, assert(c:set_acl("/a", "read", { create = true })).aversion)
  end)

  case("reconfig takes -1 for any version", function(c)
    assert.equal(code_of(c:reconfig({ leaving = "2" })), code_of(c:reconfig({ leaving = "2", version = -1 })))
  end)

  case("the options of a cache limit ready, and the cache loads afterwards", function(c, server)
    assert(c:create("/a", "x"))
    server:stop()
    while c:state() == "connected" do
      zk.pause()
    end
    local cache = c:cache("/a", { timeout = 0.01 })
    assert.equal("TIMEOUT", code_of(cache:ready()))
    assert.equal("TIMEOUT", code_of(c:cache("/a", { deadline = zk.now() }):ready(3600)))
    assert.equal("NOTCONNECTED", code_of(c:cache("/a", { fail_fast = true }):ready()))
    server:start()
    repeat until cache:ready()
    assert.equal("x", (cache:get("/")))
  end)
end)
