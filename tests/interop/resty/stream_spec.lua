-- resty.zklua in stream {}, beside http {} in the same workers. It needs an nginx with stream-lua-nginx-module, which
-- Debian does not have: support/nginx.lua explains how to select another one.
local capabilities = require("support.capabilities")
local files = require("support.file")
local http = dofile("scripts/http.lua")
local nginx = require("support.nginx")
local ports = require("support.ports")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local START = [[ init_worker_by_lua_block {
  require("resty.zklua").start{ servers = "%s", cache = { "/flags" }, timeout = 20, %s }
} ]]

-- The path of a request selects a function.
local SERVER = [[
  server {
    listen 127.0.0.1:%d;
    lua_check_client_abort on;
    preread_by_lua_block {
      ngx.ctx.name = ngx.req.socket():receiveuntil("\r\n\r\n")():match("/(%%S+)")
      if ngx.ctx.name == "hold" then
        assert(require("resty.zklua").client():lock("/lock"):acquire(20))
      end
    }
    content_by_lua_block {
      local zk, actions = require "resty.zklua", {}
      function actions.flag()
        assert(zk.cache("/flags"):ready(20))
        return zk.cache("/flags"):get("/a")
      end
      function actions.get()
        return zk.client():get("/flags/a")
      end
      function actions.hold()
        ngx.say("held")
        ngx.flush(true)
        while not zk.live("/flags/release").data do
          zk.sleep(0.02)
        end
        return zk.client():get("/flags/release")
      end
      function actions.fail()
        assert(zk.client():lock("/lock"):acquire(20))
        error("a mistake")
      end
      ngx.print("HTTP/1.0 200 OK\r\n\r\n", (actions[ngx.ctx.name]()))
    }
  }]]

describe("resty.zklua in stream {} #once", function()
  local it = capabilities.guard("nginx_stream")
  local zookeeper, client, server, port

  lazy_setup(function()
    zookeeper = zkserver.start()
    client = assert(zk.connect(zookeeper.connect_string))
    port = ports.reserve(1)[1]
  end)

  after_each(function()
    server:stop()
  end)

  lazy_teardown(function()
    client:close()
    zookeeper:stop()
  end)

  local function start(more)
    assert(client:set("/flags/a", "1", { create = true }))
    server = nginx.start({
      workers = 2,
      http = "lua_shared_dict zklua 1m;" .. START:format(zookeeper.connect_string, ""),
      server = [[ location / {
        content_by_lua_block { ngx.print((require("resty.zklua").cache("/flags"):get("/a"))) }
      } ]],
      stream = "lua_shared_dict zklua_stream 1m;" .. SERVER:format(port)
        .. START:format(zookeeper.connect_string, more or ""),
    })
  end

  local function ask(path)
    return (server:request(path, nil, port):finish())
  end

  local function eventually(condition)
    assert(zkserver.wait_for(20, condition), server:log())
  end

  local function contenders()
    return #assert(client:lock("/lock"):contenders())
  end

  it("reads the cache and the server, beside http {}", function()
    start()
    assert.same({ "1", "1" }, { ask("/flag"), ask("/get") })
    assert(client:set("/flags/a", "2"))
    eventually(function()
      return ask("/flag") == "2" and server:get("/") == "2"
    end)
    assert.not_matches("[error]", server:log(), 1, true)
  end)

  it("holds a lock from preread until the connection ends, however it ends", function()
    start()
    local request = server:request("/hold", nil, port)
    request:says("held")
    assert.equal(1, contenders())
    request:hang_up()
    eventually(function() return contenders() == 0 end)
    assert.is_nil(ask("/fail"))
    server:logs("a mistake")
    eventually(function() return contenders() == 0 end)
  end)

  it("keeps a connection's lock and the member through a reload, and leaves at quit", function()
    start('member = { ["/tcp"] = "here" }')
    local request = server:request("/hold", nil, port)
    request:says("held")
    eventually(function() return client:exists("/tcp/here") and #server:workers() == 2 end)
    local old = server:workers()
    server:reload()
    assert.same({ "1", 1 }, { ask("/get"), contenders() })
    assert(client:create("/flags/release", "released"))
    assert.equal("released", request:says("\r\n\r\n(%l+)"))
    for _, pid in ipairs(old) do
      server:worker_ends(pid)
    end
    assert.equal(0, contenders())
    assert.truthy(client:exists("/tcp/here"))
    assert.equal(0, server:quit().code)
    assert.is_false((client:exists("/tcp/here")))
    assert(client:delete("/flags/release"))
  end)

  it("names the dictionary that stream {} lacks", function()
    server = nginx.start({ stream = START:format(zookeeper.connect_string, "") })
    server:logs("add `lua_shared_dict zklua_stream 10m;` to stream {}")
  end)

  it("balances connections with scripts/nginx/tcp.conf, and skips a dead server", function()
    local backends = {}
    for _, name in ipairs({ "a", "b" }) do
      backends[name] = http.serve("127.0.0.1:0", function() return name end)
      assert(client:discovery("/services"):register("db",
        { id = name, address = "127.0.0.1", port = backends[name]:getsockname().port }))
    end
    server = nginx.start({ stream = files.read("scripts/nginx/tcp.conf"):match("\nstream {(.*)}")
      :gsub("listen 8090", "listen 127.0.0.1:" .. port):gsub("127%.0%.0%.1:2181", zookeeper.connect_string) })
    eventually(function() return ask("/") == "a" end)
    eventually(function() return ask("/") == "b" end)
    backends.a:close()
    for _ = 1, 5 do
      assert.equal("b", ask("/"))
    end
    backends.b:close()
  end)
end)
