-- The discovery module of scripts/nginx/apisix in a real nginx. APISIX is not packaged, so its configuration and its
-- resolver are replaced here; its own checks of nodes are in its schema_def.lua.
local json = require("zklua.base.json")
local capabilities = require("support.capabilities")
local nginx = require("support.nginx")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local LUA = [[
  init_by_lua_block {
    package.loaded["apisix.core.config_local"] = { local_conf = function()
      return { discovery = { zklua = { servers = "%s", path = "/services" } } }
    end }
    hosts = { ["shop.test"] = "10.0.0.1" }
    package.loaded["apisix.core.resolver"] = { parse_domain = function(name) return hosts[name] end }
    discovery = require "apisix.discovery.zklua"
    function nodes(service)
      require("resty.zklua").cache("/services"):ready(20)
      return (require("zklua.base.json").encode((assert(discovery.nodes(service)))))
    end
  }
  init_worker_by_lua_block { discovery.init_worker() initialized = true }
]]

local LOCATIONS = [[
  location /nodes { content_by_lua_block { ngx.print(nodes(ngx.var.args)) } }
  location /move { content_by_lua_block { hosts["shop.test"] = ngx.var.args } }
  location /same { content_by_lua_block { ngx.print(discovery.nodes("names") == discovery.nodes("names")) } }
  location /ready { content_by_lua_block { ngx.print(initialized, " ", discovery.check_discovery_ready()) } }
  location /problem { content_by_lua_block { ngx.print(select(2, discovery.nodes("names"))) } }
]]

describe("scripts/nginx/apisix #once", function()
  local zookeeper, client, server

  local function start(options)
    options.path = "scripts/nginx/?.lua;scripts/nginx/?/init.lua;lua/?.lua;lua/?/init.lua;" .. nginx.SYSTEM_PATH
    options.http, options.server = (options.http or "") .. LUA:format(zookeeper.connect_string), LOCATIONS
    server = nginx.start(options)
  end

  local function register(service, instances)
    for i, instance in ipairs(instances) do
      instance.id = ("%02d"):format(i)
      assert(client:set(("/services/%s/%s"):format(service, instance.id), json.encode(instance), { create = true }))
    end
  end

  local function column(service, field)
    local values = {}
    for i, node in ipairs(assert(json.decode((server:get("/nodes?" .. service))), server:log())) do
      values[i] = node[field] or false
    end
    return values
  end

  setup(function()
    zookeeper = zkserver.start()
    client = assert(zk.connect(zookeeper.connect_string))
    register("names", { { address = "shop.test", port = 1 }, { address = "unknown.test", port = 2 },
      { address = "::1", port = 3 }, { address = "10.0.0.2", port = 70000 }, { port = 5 } })
  end)

  after_each(function()
    zookeeper:resume()
    server:stop()
  end)

  teardown(function()
    client:close()
    zookeeper:stop()
  end)

  it("returns whole weights, also from payload.metadata", function()
    local instances = {}
    for i, payload in ipairs({ { metadata = { weight = "7" } }, { weight = 3, metadata = { weight = "7" } },
      { metadata = { weight = "2.5" } }, { weight = 0.1 }, { weight = 0 }, { weight = -1 }, { weight = "nan" },
      { weight = "1e999" }, { metadata = "text" }, "text" }) do
      instances[i] = { address = "10.0.0.7", port = i, payload = payload }
    end
    register("weights", instances)
    start({ http = "lua_shared_dict zklua 1m;" })
    assert.same({ 7, 3, 3, 1, 0, 100, 100, 100, 100, 100 }, column("weights", "weight"))
    server:logs("/services/weights/06: the weight is not a number from 0 to")
  end)

  it("resolves host names, follows their addresses, and skips what APISIX cannot use", function()
    start({ http = "lua_shared_dict zklua 1m;" })
    assert.same({ "10.0.0.1", "::1" }, column("names", "host"))
    assert.same({ "shop.test", false }, column("names", "domain"))
    assert.equal("true", (server:get("/same")))
    server:get("/move?10.0.0.9")
    assert.same({ "10.0.0.9", "::1" }, column("names", "host"))
    server:logs("/services/names/04: skipping this instance")
  end)

  it("is ready once the services are loaded", function()
    zookeeper:pause()
    start({ http = "lua_shared_dict zklua 1m;" })
    assert.matches("^true false.* /services has not been loaded", (server:get("/ready")))
    zookeeper:resume()
    server:get("/nodes?names")
    assert.matches("^true true", (server:get("/ready")))
  end)

  it("lets APISIX start without the dictionary, and reports that", function()
    start({})
    assert.matches("^true false", (server:get("/ready")))
    assert.matches("cannot start in http {}: .*add `lua_shared_dict zklua 10m;`", (server:get("/problem")))
    server:logs("zklua discovery cannot start")
  end)

  local it_in_stream = capabilities.guard("nginx_stream")

  it_in_stream("works in stream {} too", function()
    local port = require("support.ports").reserve(1)[1]
    start({ http = "lua_shared_dict zklua 1m;", stream = "lua_shared_dict zklua_stream 1m;"
      .. LUA:format(zookeeper.connect_string) .. ([[
      server {
        listen 127.0.0.1:%d;
        preread_by_lua_block { ngx.ctx.nodes = nodes("names") }
        content_by_lua_block { ngx.req.socket():receiveuntil("\r\n\r\n")() ngx.say(ngx.ctx.nodes) }
      }]]):format(port) })
    assert.same(json.decode((server:get("/nodes?names"))), json.decode(server:request("/", nil, port):says("(.*)\n")))
  end)
end)
