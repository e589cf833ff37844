-- Watches of different kinds on one path. Apache ZooKeeper 3.6 to 3.8 keeps only the kind that was set last.
local apache = require("support.apache")
local capabilities = require("support.capabilities")
local java = require("support.java")
local proxy = require("support.proxy")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local WAIT = 25
local KINDS = { "recursive", "persistent", "child", "data" }

-- What each kind reports when a child is created and changed, and then the node itself is changed.
local EXPECTED = {
  recursive = { "created /a", "changed /a", "changed " },
  persistent = { "children ", "changed " },
  child = { "children " },
  data = { "changed " },
}

-- Sets a watch. Returns a function that gives its next event, and one that removes it.
local function watch(c, path, kind)
  if kind == "recursive" or kind == "persistent" then
    local stream = assert(c:watch(path, { recursive = kind == "recursive" }))
    return function() return assert(stream:next(WAIT)) end, function() stream:close() end
  end
  local fired, event = zk.event(), nil
  local function receive(given)
    event = given
    fired:set()
  end
  assert(c[kind == "child" and "children" or "get"](c, path, { watch = receive }))
  return function() return assert(fired:wait(WAIT), "no event") and event end, function() c:unwatch(path, receive) end
end

local function check_server(start)
  local server, way, c

  setup(function()
    server = start()
    way = proxy.start({ port = server.port })
    c = assert(zk.connect("127.0.0.1:" .. way.port, { log = function() end }))
  end)

  teardown(function()
    c:close()
    way:stop()
    server:stop()
  end)

  local function reconnect()
    local attaches = c:metrics().attaches
    way:cut()
    repeat assert(zk.sleep(0.005)) until c:metrics().attaches > attaches and c:state() == "connected"
  end

  for _, variant in ipairs({ "while both are set", "after a reconnection", "after the other is removed" }) do
    it("each reports its events " .. variant, function()
      reconnect() -- no event has shown the server's version yet
      local watches = {}
      for _, first in ipairs(KINDS) do
        for _, second in ipairs(KINDS) do
          for kept = 1, 2 do
            local path, pair = assert(c:create(("/%s-%s-"):format(first, second), "", { sequential = true })), {}
            for i, kind in ipairs({ first, second }) do
              pair[i] = { path = path, kind = kind }
              pair[i].next, pair[i].remove = watch(c, path, kind)
            end
            watches[#watches + 1] = pair[kept]
            if variant == "after the other is removed" then
              pair[3 - kept].remove()
            end
          end
        end
      end
      if variant == "after a reconnection" then
        reconnect()
      end
      for _, one in ipairs(watches) do
        assert(c:create(one.path .. "/a") and c:set(one.path .. "/a", "new") and c:set(one.path, "new"))
        for _, expected in ipairs(EXPECTED[one.kind]) do
          local event = one.next()
          event = event.type == "gap" and variant == "after a reconnection" and one.next() or event
          assert.equal(expected, event.type .. " " .. event.path:sub(#one.path + 1), one.path)
        end
      end
    end)
  end

  it("a cache follows its descendants beside a live value of its root", function()
    reconnect()
    assert(c:create("/flags/a", "old", { parents = true }))
    local cache = c:cache("/flags")
    assert(cache:ready(WAIT))
    local live, stream = assert(c:live("/flags")), assert(c:watch("/flags", { recursive = true }))
    local later = assert(c:live("/flags"))
    assert(c:set("/flags/a", "new") and c:set("/flags", "root"))
    assert.equal("/flags/a", assert(stream:next(WAIT)).path) -- the cache alone would be saved by its rechecks
    for _, value in ipairs({ live, later }) do
      assert(value:wait(function(data) return data == "root" end, WAIT))
    end
    repeat assert(zk.sleep(0.005)) until cache:get("/a") == "new"
  end)
end

describe("two watches on one path of a zklua server: #once", function()
  check_server(zkserver.start)
end)

describe("two watches on one path of Apache ZooKeeper 3.8.0: #once", function()
  if capabilities.missing("apache_3_8") then
    return pending(capabilities.missing("apache_3_8"))
  end
  check_server(function() return apache.start({ build = java.OLDEST }) end)
end)
