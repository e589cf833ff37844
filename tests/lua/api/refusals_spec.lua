-- Refusals of the server that a loop must report, because its body never sees them.
local facades = require("zklua.facade")
local runtimes = require("zklua.runtime")

local function program(name, body)
  it(name, function()
    local zk = facades.new(runtimes.new())
    assert(zk.timeout(60, function()
      local c = assert(zk.connect("memory:", { log = function() end }))
      finally(function() c:close() end)
      body(c, zk)
    end))
  end)
end

local function restrict(c, path, permissions)
  assert(c:set_acl(path, { { scheme = "world", id = "anyone", perms = permissions } }))
end

describe("queue:each after queue:close", function()
  local function send_one(queue, before)
    assert(queue:put("letter"))
    return queue:each(function(item)
      before(item)
      queue:close()
    end)
  end

  program("returns an acknowledgement that an ACL has refused", function(c)
    local queue = c:queue("/mail")
    assert.equal("NOAUTH", select(3, send_one(queue, function() restrict(c, "/mail", "crwa") end)))
    assert.equal(1, c:queue("/mail"):size())
  end)

  program("returns the error of an item that it had kept", function(c)
    local queue = c:queue("/mail")
    assert.equal("NOTEMPTY", select(3, send_one(queue, function(item) assert(c:create(item.path .. "/child")) end)))
  end)
end)

describe("a for loop over a stream", function()
  local function count(...)
    local values = 0
    for _ in ... do
      values = values + 1
    end
    return values
  end

  for name, open in pairs({
    ["an election"] = function(c) return c:election("/api"):changes() end,
    ["a group"] = function(c) return c:group("/api"):changes() end,
    ["a service"] = function(c) return c:discovery("/"):changes("api") end,
  }) do
    program("raises an error if it may not read " .. name, function(c)
      assert(c:create("/api"))
      restrict(c, "/api", "a")
      assert.error_matches(function() count(open(c)) end, "NOAUTH: ")
    end)

    program("over " .. name .. " ends when it is closed or interrupted", function(c, zk)
      local stream, values = open(c), nil
      for _ in stream do
        stream:close()
      end
      zk.timeout(0.05, function() values = count(open(c)) end)
      assert.is_number(values)
    end)
  end

  program("raises an error at a contender in another dialect", function(c)
    assert(c:election("/api", { dialect = "kazoo" }):latch())
    assert.error_matches(function() count(c:election("/api"):changes()) end, "FOREIGN: ")
  end)
end)
