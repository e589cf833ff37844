-- What resty.zklua says where it is used wrongly or nginx is not set up for it; and requests that fail.
local apache = require("support.apache")
local workers = require("interop.resty.workers")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local GET = [[
  local data, message, code = zk.client():get("/")
  ngx.say(data and "answered" or code .. " " .. message)
]]

describe("resty.zklua #once", function()
  local zookeeper, client, server, full

  setup(function()
    zookeeper = zkserver.start({ tick_time = 200, session_min = 400 })
    client = assert(zk.connect(zookeeper.connect_string))
    assert(client:set("/flags/a", "1", { create = true }))
  end)

  after_each(function()
    zookeeper:resume()
    if server then
      server:stop()
      server = nil
    end
    if full then
      full:stop() -- after nginx, which has inherited what its watchdog reads
      full = nil
    end
  end)

  teardown(function()
    client:close()
    zookeeper:stop()
  end)

  local function start(options)
    options.start = options.start or ('servers = "%s", cache = { "/flags" }'):format(zookeeper.connect_string)
    options.workers = 1
    server = workers(options)
  end

  for _, case in ipairs({
    { "a second start", 'servers = "127.0.0.1:1" } zk.start{ servers = "127.0.0.1:1"',
      "start: default is already started; give a second ensemble its own name: start{ name = ... }" },
    { "a start with a colon", 'servers = "127.0.0.1:1" } zk:start{ servers = "127.0.0.1:1"',
      "start is a function: call it with a dot, as in zk.start{ ... }" },
    { "an unknown option", 'servers = "127.0.0.1:1", caches = { "/" }',
      'unknown option "caches"; valid options: acl, auth, cache, cache_file, ' },
    { "an option inside cache", 'servers = "127.0.0.1:1", cache = { "/flags", strict = true }',
      'cache must be a list, but has the key "strict"' },
    { "an unknown field of a member", 'servers = "127.0.0.1:1", member = { ["/services/web"] = { prot = 80 } }',
      'unknown option "prot"; valid options: address, ' },
    { "a TLS setting without effect", 'servers = "127.0.0.1:1", tls = { password = "a" }',
      "tls.password has no effect without tls.cert or tls.ca" },
    { "max_block", 'servers = "127.0.0.1:1", max_block = 30', "max_block is not supported in nginx" },
    { "no server", 'cache = { "/flags" }', "no server is specified" },
    { "a cache that is no path", 'servers = "127.0.0.1:1", cache = { "flags" }', "cache must start with '/'" },
    { "a member that is no path", 'servers = "127.0.0.1:1", member = { "10.0.0.7:80" }', "member must be a string" },
    { "a member that is nothing", 'servers = "127.0.0.1:1", member = { ["/web"] = true }',
      'member["/web"] must be a string or a table, not a boolean' },
    { "no shared dictionary", 'servers = "127.0.0.1:1", cache = { "/flags" }',
      "the cache requires shared memory: add `lua_shared_dict zklua 10m;` to http {}", dictionary = false },
  }) do
    it("refuses " .. case[1], function()
      start({ start = case[2], dictionary = case.dictionary })
      server:logs("init_worker_by_lua[^\n]*\n")
      assert.matches(case[3], server:log(), 1, true)
      assert.matches("nginx.conf:%d+", server:log())
    end)
  end

  it("tells requests why it was not started", function()
    start({ dictionary = false, locations = { get = [[ ngx.say(select(2, pcall(zk.cache, "/flags"))) ]] } })
    assert.matches("default was not started in this worker: init_worker_by_lua.*: the cache requires shared memory",
      (server:get("/get")))
  end)

  it("raises for options that have no effect, and warns about other surplus arguments", function()
    start({ locations = { get = [[
      local cache, live, services = zk.cache("/flags"), zk.live("/flags/a"), zk.discovery("/flags")
      local extra, bogus = { timeout = 1 }, { bogus = 1 }
      for _, call in ipairs({
        { zk.cache, "/flags", extra }, { cache.ready, cache, 5, extra }, { cache.get, cache, "/a", extra },
        { cache.children, cache, "/", extra }, { cache.list, cache, extra }, { cache.age, cache, extra },
        { cache.close, cache, extra }, { live.wait, live, tostring, 0, extra }, { live.close, live, extra },
        { zk.discovery, "/flags", bogus }, { services.services, services, bogus },
        { services.instances, services, "s", bogus }, { services.pick, services, "s", bogus },
      }) do
        ngx.say((select(2, pcall(unpack(call))):gsub("^%S+ ", ""):gsub("[:;] .*", "")))
      end
      ngx.say((cache:get("/a", print)))
    ]] } })
    assert.equal([[
zk.cache takes no options as argument 2
cache:ready takes no options as argument 2
cache:get takes no options as argument 2
cache:children takes no options as argument 2
cache:list takes no options as argument 1
cache:age takes no options as argument 1
cache:close takes no options as argument 1
live:wait takes no options as argument 3
live:close takes no options as argument 1
]] .. ('unknown option "bogus"\n'):rep(4) .. "1\n", (server:get("/get")))
    server:logs("cache:get ignores argument 2, a function")
  end)

  it("refuses a cache where no worker is", function()
    start({ http = [[ init_by_lua_block {
      package.loaded.problem = select(2, pcall(require("resty.zklua").cache, "/flags"))
    } ]], locations = { get = [[ ngx.say(require "problem") ]] } })
    assert.matches("no worker exists yet in init_by_lua_block: a module loaded there must get its caches inside its "
      .. "functions", server:get("/get"), 1, true)
  end)

  it("refuses a start in a request, and use before any", function()
    start({ start = 'name = "other", servers = "127.0.0.1:1"', locations = {
      start = [[ ngx.say(select(2, pcall(zk.start, { servers = "127.0.0.1:1" }))) ]],
      client = [[ local c = zk.client() ngx.say(tostring(c)) ngx.say(select(2, pcall(c.get, c, "/"))) ]],
      cache = [[ ngx.say(select(2, pcall(zk.cache, "/flags"))) ]],
    } })
    assert.matches("start must be called in init_worker_by_lua_block, once per worker", server:get("/start"), 1, true)
    assert.matches("default was not started in this worker: call start in init_worker_by_lua_block",
      server:get("/client"), 1, true)
    assert.matches("default was not started", server:get("/cache"), 1, true)
  end)

  it("names the module of nginx, each time the other one is asked for", function()
    start({ locations = { get = [[ ngx.say(select(2, pcall(require, "zklua"))) ]] } })
    for _ = 1, 2 do
      assert.matches('in nginx workers, use require "resty.zklua" instead', server:get("/get"), 1, true)
    end
  end)

  it("says that lua_code_cache is off", function()
    start({ http = "lua_code_cache off;", locations = { get = "" } })
    assert.equal(500, (select(2, server:get("/get"))))
    server:logs("zklua requires nginx's Lua code cache, or each request would open its own session: remove "
      .. "`lua_code_cache off`")
  end)

  it("can be used at module level, before start", function()
    start({ http = [[ init_by_lua_block {
      local zk = require "resty.zklua"
      local c = zk.client()
      package.loaded.app = { lock = c:lock("/l"), get = function() return c:get("/flags/a") end }
    } ]], locations = { get = [[
      local app = require "app"
      ngx.say(assert(app.lock:with(5, function() return (assert(app.get())) end)) and app.get())
    ]] } })
    assert.equal("1", server:get("/get"):sub(1, 1))
  end)

  it("keeps the client that a request closes, for all the others", function()
    start({ locations = {
      unused = [[ ngx.say(zk.client():close()) ]],
      close = [[ local c = zk.client() assert(c:get("/flags/a")) ngx.say(c:close(), c:at("/flags"):close()) ]],
      get = GET,
    } })
    assert.equal("true\n", (server:get("/unused")))
    assert.equal("truetrue\n", (server:get("/close")))
    assert.equal("answered\n", (server:get("/get")))
  end)

  it("refuses a wait where nginx has none, at once", function()
    start({ server = [[
      location /log {
        return 200 "";
        log_by_lua_block {
          local zk = require "resty.zklua"
          local c = zk.client()
          ngx.log(ngx.NOTICE, "get: ", select(2, pcall(c.get, c, "/flags/a")))
          ngx.log(ngx.NOTICE, "lock: ", select(2, pcall(function() return c:lock("/l"):with(function() end) end)))
        }
      }]] })
    assert(server:get("/log"))
    server:logs("get: [^\n]*get cannot wait in the nginx phase log")
    server:logs("lock: [^\n]*cannot wait in the nginx phase log")
  end)

  it("says that nothing was read yet, where it waits for that", function()
    start({ start = 'servers = "127.0.0.1:1", cache = { "/services" }', locations = {
      ready = [[ ngx.say((select(2, zk.cache("/services"):ready(0.1)))) ]],
      pick = [[ ngx.say((select(2, zk.discovery("/services"):pick("shop")))) ]],
    } })
    assert.equal("TIMEOUT: /services has not been loaded since nginx started\n", (server:get("/ready")))
    assert.equal("TIMEOUT: /services/shop has not been loaded since nginx started\n", (server:get("/pick")))
  end)

  it("ends with nginx though ZooKeeper answers nobody", function()
    zookeeper:pause()
    start({ start = ('servers = "%s", cache = { "/flags" }, timeout = 20'):format(zookeeper.connect_string),
      locations = { get = [[ ngx.say(select(3, zk.client():get("/", { timeout = 0.1 }))) ]] } })
    assert.equal("NOTCONNECTED\n", (server:get("/get")))
    local pid = server:workers()[1]
    server.process:kill("sigquit")
    server:worker_ends(pid)
    zookeeper:resume()
  end)

  it("says which name has no address", function()
    start({ start = 'servers = "zk1.example:2181"',
      locations = { get = GET } })
    assert.matches("^NOTCONNECTED .*: zk1.example:2181: cannot resolve host name", (server:get("/get")))
  end)

  it("says that a server takes no more clients of this host", function()
    full = apache.start({ config = { maxClientCnxns = 5 } })
    local others = {}
    for i = 1, 5 do
      others[i] = assert(zk.connect(full.connect_string))
    end
    start({ start = ('servers = "%s"'):format(full.connect_string),
      locations = { get = GET } })
    assert.matches("maxClientCnxns", server:get("/get"), 1, true)
    for _, other in ipairs(others) do
      assert(other:close())
    end
    assert(apache.wait_for(20, function()
      return server:get("/get") == "answered\n"
    end))
  end)

  it("tells that the shared dictionary is full, and goes on when there is room", function()
    start({ dictionary = "lua_shared_dict zklua 64k;", locations = {
      look = [[ local cache = zk.cache("/flags") ngx.say(cache:get("/a"), " ", tostring(cache.stale)) ]],
    } })
    assert(apache.wait_for(20, function() return server:get("/look") == "1 false\n" end), "read")
    assert(client:set("/flags/big", ("x"):rep(100000), { create = true }))
    server:logs("LIMIT: no memory %(lua_shared_dict zklua is too small at 64 kB; increase its size%)")
    assert(apache.wait_for(20, function() return server:get("/look") == "1 true\n" end), "stale")
    assert(client:delete("/flags/big"))
    assert(client:set("/flags/a", "2"))
    assert(apache.wait_for(20, function() return server:get("/look") == "2 false\n" end), "fresh again")
    assert(client:set("/flags/a", "1"))
  end)

  it("frees the lock of a request that fails, hangs up or leaves", function()
    start({ locations = {
      fail = [[ zk.client():lock("/l"):with(5, function() error("my own error") end) ]],
      leave = [[ zk.client():lock("/l"):with(5, function() ngx.exit(403) end) ]],
      hold = [[ zk.client():lock("/l"):with(5, function() ngx.say("held") ngx.flush(true) ngx.sleep(60) end) ]],
    }, http = "lua_check_client_abort on;" })
    local function is_free()
      assert(assert(client:lock("/l"):acquire(10)):release())
    end
    assert.equal(500, (select(2, server:get("/fail"))))
    server:logs("my own error")
    is_free()
    assert.equal(403, (select(2, server:get("/leave"))))
    is_free()
    local request = server:request("/hold")
    request:says("held")
    assert.equal("BUSY", select(3, client:lock("/l"):try()))
    request:hang_up()
    is_free()
  end)

  it("keeps nothing of requests that hang up while they follow something", function()
    start({ http = "lua_check_client_abort on;", locations = {
      changes = [[ ngx.say("begun") ngx.flush(true) for _ in zk.cache("/flags"):changes() do end ]],
      live = [[ ngx.say("begun") ngx.flush(true) zk.live("/flags/a"):wait(function() return false end, 60) ]],
      own = [[
        local own = assert(zk.client():cache("/flags"))
        ngx.say("begun") ngx.flush(true)
        for _ in own:changes() do end
      ]],
      kept = [[
        collectgarbage() collectgarbage()
        zk.sleep(0) -- what was collected is cleaned up
        local count = 0
        for _ in zk.cache("/flags")._state.listeners:each() do count = count + 1 end
        for _ in pairs(zk.live("/flags/a")._state.waiters) do count = count + 1 end
        ngx.say(count)
      ]],
    } })
    assert(apache.wait_for(20, function() return zookeeper:metrics().watch_count == "1" end), "the reader's")
    for _, path in ipairs({ "/changes", "/live", "/own" }) do
      for _ = 1, 5 do
        local request = server:request(path)
        request:says("begun")
        request:hang_up()
      end
    end
    local kept
    assert(apache.wait_for(20, function()
      kept = server:get("/kept") .. zookeeper:metrics().watch_count
      return kept == "0\n1"
    end), kept)
  end)

  it("forgets discoveries, services and handles whose names came from requests, but not those in use", function()
    assert(client:set("/flags/shop/1", '{"id": "1", "address": "10.0.0.7", "port": 80}', { create = true }))
    start({ locations = { pick = [[
      assert(zk.cache("/flags"):ready(20))
      local alive, count = setmetatable({}, { __mode = "v" }), 0
      local function in_use()
        return zk.discovery("/flags"):instances("shop"), zk.live("/flags/a"), zk.cache("/flags/shop")
      end
      alive.instances, alive.live, alive.cache = in_use()
      for i = 1, 3000 do
        zk.discovery("/flags"):pick("service-" .. i)
        alive[i] = zk.discovery("/flags/" .. i)
        zk.discovery("/flags/" .. i):pick("a")
        alive[-i] = zk.live("/flags/" .. i)
      end
      collectgarbage()
      for _ in pairs(alive) do count = count + 1 end
      for _ in pairs(zk.discovery("/flags")._followed) do count = count + 1 end
      local instances, live, cache = in_use()
      ngx.say(count < 3000, " ", instances == alive.instances, " ", live == alive.live, " ", cache == alive.cache)
    ]] } })
    assert.equal("true true true true\n", (server:get("/pick")))
    assert(client:delete("/flags/shop/1") and client:delete("/flags/shop"))
  end)

  it("spreads the first requests of many services over their instances, and follows each", function()
    local function record(port)
      return ('{"id": "%d", "address": "10.0.0.7", "port": %d}'):format(port, port)
    end
    local transaction = client:transaction():create("/many", "")
    for i = 1, 1200 do
      transaction:create("/many/" .. i, ""):create(("/many/%d/1"):format(i), record(1))
        :create(("/many/%d/2"):format(i), record(2))
    end
    assert(transaction:commit())
    start({ start = ('servers = "%s", cache = { "/many" }'):format(zookeeper.connect_string),
      dictionary = "lua_shared_dict zklua 5m;", locations = { round = [[
        assert(zk.cache("/many"):ready(20))
        local count = 0
        for i = 1, 1200 do
          count = count + zk.discovery("/many"):pick(tostring(i), { by = ngx.var.args }).port - 1
        end
        collectgarbage()
        ngx.print(count)
      ]] } })
    for _, by in ipairs({ "round_robin", "weighted" }) do
      local second = tonumber((server:get("/round?" .. by)))
      assert.near(550, second, 100) -- the first 100 services start at their first instance
      assert.equal(1200 - second, tonumber((server:get("/round?" .. by))))
    end
    assert(client:set("/many/7/2", record(10002)))
    assert(apache.wait_for(20, function() return tonumber((server:get("/round?weighted"))) > 10000 end))
  end)

  it("has several ensembles", function()
    start({ start = ([[ servers = "%s" } zk.start{ name = "flags", servers = "%s/flags", cache = { "/" } ]]):format(
      zookeeper.connect_string, zookeeper.connect_string), locations = { both = [[
        local flags = zk.ensemble("flags")
        assert(flags.cache("/"):ready(10))
        ngx.say((assert(zk.client():get("/flags/a"))), (assert(flags.client():get("/a"))), flags.cache("/"):get("/a"),
          flags.live("/a").data)
      ]] } })
    assert.equal("1111\n", (server:get("/both")))
  end)
end)
