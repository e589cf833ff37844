-- Requests that are aborted during a wait. nginx then resets their coroutine, and with it the locals of its functions.
local nginx = require("support.nginx")
local patience = require("support.patience")
local ports = require("support.ports")
local proxy = require("support.proxy")
local workers = require("interop.resty.workers")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local STARTED = [[
  local c = zk.client()
  c.runtime:waiter("test")
  c.runtime:if_gone(ngx.log, ngx.NOTICE, "the request has ended")
  ngx.log(ngx.NOTICE, "is waiting")
]]

local LOCATIONS = {
  wait_until = STARTED .. [[ c:wait_until(3600, function(read) return read:exists("/a") end) ]],
  watch = STARTED .. [[ c:watch("/a", { timeout = 3600 }) ]],
  barrier = STARTED .. [[ c:barrier("/b", { parties = 2 }):enter(3600) ]],
  observers = [[
    local count = 0
    for _, task in pairs(zk.client().runtime.tasks) do
      count = count + (task:label():find("round.lua", 1, true) and 1 or 0)
    end
    ngx.say(count)
  ]],
  watches = [[
    assert(zk.client():sync("/", { timeout = 30 }))
    ngx.say(zk.client():present_session().core:info().watches)
  ]],
}

describe("an aborted request of nginx #once", function()
  local zookeeper, way, server

  before_each(function()
    zookeeper = zkserver.start()
    way = proxy.start(zookeeper)
    server = workers({ workers = 1, start = ('servers = "%s", session_timeout = 40'):format(way.connect_string),
      http = "lua_check_client_abort on;", locations = LOCATIONS })
  end)

  after_each(function()
    server:stop()
    way:stop()
    zookeeper:stop()
  end)

  it("leaves no task of a barrier", function()
    local request = server:request("/barrier")
    patience.eventually(zk, function() return server:get("/observers") == "1\n" end)
    request:hang_up()
    patience.eventually(zk, function() return server:get("/observers") == "0\n" end)
  end)

  for _, name in ipairs({ "wait_until", "watch" }) do
    it(("leaves no watch of c:%s, although its request was in flight"):format(name), function()
      assert.equal("0\n", (server:get("/watches")))
      way:pause()
      local request = server:request("/" .. name)
      server:logs("is waiting")
      request:hang_up()
      server:logs("the request has ended")
      way:resume()
      assert(server:get("/watches"))
      patience.eventually(zk, function() return server:get("/watches") == "0\n" end)
    end)
  end
end)

describe("a light thread of nginx #once", function()
  it("gives up what it holds or waits for once it is killed and its work has ended", function()
    local zookeeper, port = zkserver.start(), nginx.has_stream_lua() and ports.reserve(1)[1]
    local start = ([[ init_worker_by_lua_block {
      require("resty.zklua").start{ servers = "%s", timeout = 20, session_timeout = 40 }
    } ]]):format(zookeeper.connect_string)
    finally(function() zookeeper:stop() end)
    nginx.with({
      http = start,
      server = [[
        location / { content_by_lua_block { require("interop.resty.light_threads").leave("/run") } }
        location /run { content_by_lua_block { ngx.print(require("interop.resty.light_threads").run()) } } ]],
      stream = port and start .. ([[ server { listen 127.0.0.1:%d; content_by_lua_block {
        ngx.req.socket():receiveuntil("\r\n\r\n")()
        ngx.print("HTTP/1.0 200 OK\r\n\r\n", require("interop.resty.light_threads").run())
      } } ]]):format(port) or nil,
    }, function(server)
      for _, request in ipairs({ server:request("/"), port and server:request("/", nil, port) or nil }) do
        assert.same({ "", 200 }, { request:finish() })
      end
    end)
  end)
end)
