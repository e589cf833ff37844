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
  local THREADS = 'require("interop.resty.light_threads")'

  -- Locations that end their phase, and after which the request continues at /left.
  local LEAVING = {
    { "rewrite", "ngx.exit, ngx.OK" }, { "access", "ngx.exit, ngx.OK" }, { "access", "ngx.exit, ngx.DECLINED" },
    { "access", "ngx.exit, 403" }, { "content", "ngx.exit, 403" }, { "access", "ngx.redirect, '/elsewhere'" },
    { "content", "ngx.exec, '/left'" }, { "rewrite", "ngx.req.set_uri, '/left', true" },
  }

  it("gives up its holds and waits once it is killed and its work has ended, but not if it ends the phase", function()
    local zookeeper, port = zkserver.start(), nginx.has_stream_lua() and ports.reserve(2)
    local start = ([[ init_worker_by_lua_block {
      require("resty.zklua").start{ servers = "%s", timeout = 20, session_timeout = 40 }
    } ]]):format(zookeeper.connect_string)
    finally(function() zookeeper:stop() end)
    local left = ("content_by_lua_block { ngx.print(%s.check_left()) }"):format(THREADS)
    local locations = { ([[ error_page 302 403 =200 /left; location /left { %s }
      location /run { content_by_lua_block { ngx.print(%s.run()) } } ]]):format(left, THREADS) }
    for i, way in ipairs(LEAVING) do
      locations[i + 1] = ("location /%d { %s_by_lua_block { %s.leave(ngx.var.args, %s) } %s }")
        :format(i, way[1], THREADS, way[2], way[1] == "content" and "" or left)
    end
    local function stream_server(at, preread, name)
      return ([[ server { listen 127.0.0.1:%d; preread_by_lua_block { %s } content_by_lua_block {
        ngx.req.socket():receiveuntil("\r\n\r\n")()
        ngx.print("HTTP/1.0 200 OK\r\n\r\n", %s.%s())
      } } ]]):format(at, preread, THREADS, name)
    end
    nginx.with({
      http = start,
      server = table.concat(locations, "\n"),
      stream = port and start .. stream_server(port[1], "return", "run")
        .. stream_server(port[2], THREADS .. ".leave('direct', ngx.exit, ngx.OK)", "check_left") or nil,
    }, function(server)
      local requests, failures = { run = server:request("/run") }, {}
      for i, way in ipairs(LEAVING) do
        for _, call in ipairs({ "direct", "tail", "pcall", "wrap", "resume" }) do
          requests[("%s: %s(%s)"):format(way[1], call, way[2])] = server:request(("/%d?%s"):format(i, call))
        end
      end
      for i, at in ipairs(port or {}) do
        requests["stream " .. i] = server:request("/", nil, at)
      end
      for name, request in pairs(requests) do
        local body, status = request:finish()
        failures[name] = (body ~= "" or status ~= 200) and ("%s %s"):format(status, body) or nil
      end
      assert.same({}, failures)
    end)
  end)
end)
