-- `services:balance` and `pick` in a real nginx: retries, failures that all workers share, and host names.
local capabilities = require("support.capabilities")
local files = require("support.file")
local http = dofile("scripts/http.lua")
local nginx = require("support.nginx")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local START = [[
  lua_shared_dict %s 1m;
  init_worker_by_lua_block {
    services = function() return require("resty.zklua").discovery("/services") end
    require("resty.zklua").start{ servers = "%s", cache = { "/services" }, timeout = 20 }
  }
  upstream backend {
    server 0.0.0.1:1;
    balancer_by_lua_block { %s }
    %s
  }]]

local BALANCE = [[
  services():balance("%s" .. (ngx.var.arg_service or ""), { by = ngx.var.arg_by, key = ngx.var.arg_key,
    tries = tonumber(ngx.var.arg_tries), metadata = { zone = ngx.var.arg_zone } })]]

local LOCATIONS = [[
  location / {
    proxy_pass http://backend;
    proxy_read_timeout 20s;
    proxy_next_upstream error timeout http_404;
    add_header X-Tried "$upstream_addr" always;
    add_header X-Worker $pid always;
  }
  log_by_lua_block { if ngx.var.uri == "/error" or ngx.var.arg_report then services():report() end }
  location /once {
    proxy_pass http://backend;
    proxy_next_upstream off;
    error_page 502 /error;
  }
  location /error { return 502; }
  location /lua/ { content_by_lua_block {
    local ok, result = pcall(loadstring("return " .. ngx.unescape_uri(ngx.var.args)))
    ngx.header["X-Worker"] = ngx.worker.pid()
    ngx.print(ok and "" or "error: ", tostring(result))
  } }]]

describe("load balancing in nginx #once", function()
  local zookeeper, client, server, service, backends, members, dead
  local count = 0

  lazy_setup(function()
    zookeeper = zkserver.start()
    client = assert(zk.connect(zookeeper.connect_string))
    dead = ports.reserve(4)
  end)

  before_each(function()
    count = count + 1
    service, backends, members = "s" .. count, {}, {}
  end)

  after_each(function()
    server:stop()
    for _, backend in ipairs(backends) do
      backend:close()
    end
  end)

  lazy_teardown(function()
    client:close()
    zookeeper:stop()
  end)

  -- Registers an instance. Without a `port`, it gets a backend that answers with its id.
  local function add(id, fields)
    fields = fields or {}
    if fields.port == nil then
      backends[#backends + 1] = http.serve((fields.listen or "127.0.0.1") .. ":0", function() return id end)
      fields.port = backends[#backends]:getsockname().port
    end
    members[id] = assert(client:discovery("/services"):register(service,
      { id = id, address = fields.address or "127.0.0.1", port = fields.port or nil, payload = fields.payload }))
    return fields.port
  end

  -- The body, the status, the addresses that were tried, and the worker.
  local function ask(path)
    local request = server:request(path)
    local body, status = request:finish()
    return body, status, request.bytes:match("X%-Tried: ([^\r]*)"), request.bytes:match("X%-Worker: (%d+)")
  end

  local function eval(code)
    return ask("/lua/?" .. code:gsub("SERVICE", '"' .. service .. '"'):gsub("%W", function(byte)
      return ("%%%02X"):format(byte:byte())
    end))
  end

  local function eventually(condition)
    assert(zkserver.wait_for(30, condition), server:log())
  end

  local function start(options)
    options = options or {}
    options.http = START:format("zklua", zookeeper.connect_string, BALANCE:format(service) .. (options.after or ""),
      options.upstream or "") .. (options.http or "")
    options.server = LOCATIONS .. (options.server or "")
    server = nginx.start(options)
    assert.equal("true", (eval('require("resty.zklua").cache("/services"):ready(20)')))
  end

  -- Calls fn once for each worker, while the others are stopped.
  local function in_each_worker(fn)
    eventually(function() return #server:workers() == server.options.workers end)
    for _, pid in ipairs(server:workers()) do
      for _, other in ipairs(server:workers()) do
        if other ~= pid then
          server:stop_worker(other)
        end
      end
      local ok, problem = pcall(fn)
      for _, other in ipairs(server:workers()) do
        uv.kill(other, "sigcont")
      end
      assert(ok, problem)
    end
  end

  local function bodies(number, path)
    local list = {}
    for i = 1, number do
      list[i] = ask((path:gsub("#", i)))
    end
    return table.concat(list, " ")
  end

  it("follows the weights, in the order of nginx's own upstream", function()
    local lines = {}
    for i, weight in ipairs({ 5, 1, 3, 1, 2 }) do
      lines[i] = ("server 127.0.0.1:%d weight=%d;"):format(add("i" .. i, { payload = { weight = weight } }), weight)
    end
    start()
    local ours = bodies(24, "/")
    server:stop()
    server = nginx.start({ http = "upstream backend {" .. table.concat(lines) .. "}", server = LOCATIONS })
    assert.equal(bodies(24, "/"), ours)
  end)

  it("maps a key to the instance that another program finds, and filters by metadata", function()
    for _, id in ipairs({ "a1", "a2", "a3", "b1" }) do
      add(id, { payload = { metadata = { zone = id:sub(1, 1) } } })
    end
    start()
    local expected, services = {}, client:discovery("/services")
    for key = 1, 20 do
      expected[key] = services:pick(service, { by = "hash", key = key, metadata = { zone = "a" } }).id
    end
    assert.equal(table.concat(expected, " "), bodies(20, "/?by=hash&zone=a&key=#"))
    assert.equal("b1 b1", bodies(2, "/?zone=b"))
    assert.equal(502, (select(2, ask("/?zone=c"))))
    server:logs("zklua: EMPTY: no instance of /services/s%d+ is in service with zone = c")
  end)

  it("retries on other instances, and then leaves the failed ones out", function()
    add("a", { port = dead[1] })
    add("b", { port = dead[2] })
    local port = add("c")
    start()
    assert.same({ "c", 200, ("127.0.0.1:%d, 127.0.0.1:%d, 127.0.0.1:%d"):format(dead[1], dead[2], port) },
      { table.unpack({ ask("/") }, 1, 3) })
    assert.equal("true", (eval("services():instances(SERVICE)[1]:fail()")))
    assert.equal("true", (eval([[(function()
      local one = services():instances(SERVICE)[2]
      return one:fail() and one:fail() and one:fail() and one:fail()
    end)()]])))
    for _ = 1, 3 do
      assert.not_matches(":" .. dead[2], (select(3, ask("/"))))
    end
  end)

  it("tries each address once and at most `tries`, also when all have failed", function()
    for i = 1, 4 do
      add("i" .. i, { port = dead[i] })
    end
    start()
    for _, case in ipairs({ { "", 3 }, { "tries=1", 1 }, { "tries=9", 4 }, { "tries=9&by=hash&key=k", 4 },
      { "tries=9&by=sticky", 4 } }) do
      local _, status, tried = ask("/?" .. case[1])
      local seen, distinct = {}, 0
      for port in tried:gmatch(":(%d+)") do
        assert.is_nil(seen[port], tried)
        seen[port], distinct = true, distinct + 1
      end
      assert.same({ 502, case[2] }, { status, distinct })
    end
  end)

  it("does not blame an instance for a status that nginx does not count as a failure", function()
    local other = nginx.start({ server = "location / { return 404; }" })
    finally(function() other:stop() end)
    add("a", { port = other.port, payload = { weight = 1000 } })
    add("b")
    start()
    for _ = 1, 3 do
      local body, _, tried = ask("/")
      assert.equal("b", body)
      assert.matches("^127.0.0.1:" .. other.port .. ", ", tried)
    end
  end)

  it("tries the same instances for each request with one key", function()
    local other = nginx.start({ server = "location / { return 404; }",
      http = ("server { listen 127.0.0.1:%d; listen 127.0.0.1:%d; listen 127.0.0.1:%d; return 404; }")
        :format(dead[1], dead[2], dead[3]) })
    finally(function() other:stop() end)
    for i, port in ipairs({ other.port, dead[1], dead[2], dead[3] }) do
      add("i" .. i, { port = port })
    end
    start()
    local first = select(3, ask("/?by=hash&key=k&tries=2"))
    for _ = 1, 4 do
      assert.equal(first, (select(3, ask("/?by=hash&key=k&tries=2"))))
    end
  end)

  -- The failures in a row of the first instance.
  local FAILURES = "services()._host:failures(getmetatable(services():instances(SERVICE)[1]))"

  it("counts a failure that is not retried with `report`, also after a redirect", function()
    add("a", { port = dead[1], payload = { weight = 1000 } })
    add("b")
    start()
    assert.same({ 502, "1" }, { (select(2, ask("/once"))), (eval(FAILURES)) })
    local other = nginx.start({ http = ("server { listen 127.0.0.1:%d; return 502 own; }"):format(dead[1]) })
    finally(function() other:stop() end)
    eventually(function() return ask("/?report=1") == "own" end)
    assert.equal("0", (eval(FAILURES)))
  end)

  it("counts requests that fail together as one failure", function()
    local other = nginx.start({ http = "lua_shared_dict seen 1m;", server = [[ location / { content_by_lua_block {
      ngx.shared.seen:incr("count", 1, 0)
      while ngx.shared.seen:get("count") < 5 do ngx.sleep(0.01) end
      ngx.exit(444)
    } } ]] })
    finally(function() other:stop() end)
    add("a", { port = other.port, payload = { weight = 1e6 } })
    add("b")
    start()
    assert.equal("true", (eval([[(function()
      local entry = getmetatable(services():instances(SERVICE)[1])
      entry.failures, entry.back = 3, require("zklua.core").now() -- so that the exclusion lasts 8 s
      return true
    end)()]])))
    local requests = {}
    for i = 1, 5 do
      requests[i] = server:request("/?report=1&tries=1")
    end
    for _, request in ipairs(requests) do
      assert.equal(502, (select(2, request:finish())))
    end
    assert.equal("4", (eval(FAILURES)))
  end)

  it("does not add up failures with successes between them", function()
    local other = nginx.start({ server = "location / { return 200 a; } location /drop { return 444; }" })
    finally(function() other:stop() end)
    add("a", { port = other.port, payload = { weight = 1e6 } })
    add("b")
    start()
    for _ = 1, 2 do
      eventually(function() return ask("/") == "a" end)
      assert.same({ "b", "1" }, { (ask("/drop")), (eval(FAILURES)) })
    end
    eventually(function() return select(3, ask("/drop")):find(",") end)
    assert.equal("2", (eval(FAILURES)))
  end)

  it("gives each of two subrequests that share ngx.ctx its own attempts", function()
    for i = 1, 4 do
      add("i" .. i, { port = dead[i] })
    end
    start({ server = [[ location /both { content_by_lua_block {
      local a, b = ngx.location.capture_multi({ { "/", { ctx = ngx.ctx } }, { "/", { ctx = ngx.ctx } } })
      ngx.print(a.status, " ", b.status)
    } }]] })
    assert.equal("502 502", (ask("/both")))
    eventually(function() return select(2, server:log():gsub("connect%(%) failed", "")) == 6 end)
    assert.not_matches("giving up", server:log())
  end)

  it("retries with proxy_next_upstream_tries 2 and two placeholder servers", function()
    add("a", { port = dead[1], payload = { weight = 1000 } })
    add("b", { payload = { weight = 1 } })
    start({ upstream = "server 0.0.0.2:1;", server = "proxy_next_upstream_tries 2;" })
    assert.equal("b", (ask("/")))
  end)

  describe("with keepalive", function()
    local other

    -- From 1.27 on, OpenResty gets a spare try in place of nginx's retry, and cannot always tell what has used it.
    local version = program.run({ nginx.EXECUTABLE, "-v" }, { env = { LD_PRELOAD = false } }).stderr
    local has_spare = tonumber(version:match("openresty/1%.(%d+)") or 0) >= 27

    -- Registers instances, and leaves 8 idle connections. /stale closes the first `count` reused connections, and /drop
    -- any.
    local function start_with(ports_, lines, after)
      other = nginx.start({ http = ([[
        lua_shared_dict seen 1m;
        server {
          listen 127.0.0.1:%s;
          location /wait { content_by_lua_block {
            ngx.shared.seen:incr("wait", 1, 0)
            while ngx.shared.seen:get("wait") < 8 do ngx.sleep(0.01) end
          } }
          location /drop { content_by_lua_block { ngx.shared.seen:incr("drop", 1, 0) ngx.exit(444) } }
          location /stale { content_by_lua_block {
            local count = tonumber(ngx.var.arg_count or 1)
            if ngx.var.connection_requests ~= "1" and ngx.shared.seen:incr("stale", 1, 0) <= count then
              ngx.exit(444)
            end
          } }
          location /cached { content_by_lua_block { ngx.sleep(ngx.var.arg_hang and 20 or 0.001) } }
          location /slow { content_by_lua_block { ngx.shared.seen:incr("drop", 1, 0) ngx.sleep(20) } }
          location /crash { content_by_lua_block { ngx.shared.seen:incr("drop", 1, 0) ngx.sleep(0.3) ngx.exit(444) } }
          location /missing { content_by_lua_block {
            ngx.status = 404
            ngx.print("missing ", (ngx.shared.seen:incr("drop", 1, 0)))
          } }
        }]]):format(table.concat(ports_, "; listen 127.0.0.1:")),
        server = [[ location / { content_by_lua_block { ngx.print(ngx.shared.seen:get("drop")) } } ]] })
      for i, port in ipairs(ports_) do
        add("i" .. i, { port = port })
      end
      start({ upstream = "keepalive 16;", after = after,
        http = lines and lines:find("proxy_cache") and "proxy_cache_path pages keys_zone=pages:64k;",
        server = 'proxy_http_version 1.1; proxy_set_header Connection "";' .. (lines or "") })
      local requests = {}
      for i = 1, 8 do
        requests[i] = server:request("/wait")
      end
      for _, request in ipairs(requests) do
        assert.equal(200, (select(2, request:finish())))
      end
    end

    after_each(function()
      other:stop()
    end)

    for _, case in ipairs({ { 2, "", "3" }, { 1, "", "3" }, { 2, "&tries=1", "1" },
      { 2, "", "2", "proxy_next_upstream_tries 2;" } }) do
      it(("sends a request %s times to %d instances %s"):format(case[3], case[1], case[4] or case[2]), function()
        start_with({ table.unpack(dead, 1, case[1]) }, case[4])
        assert.equal(502, (select(2, ask("/drop?report=1" .. case[2]))))
        assert.equal(case[3], (other:get("/")))
      end)
    end

    it("retries after a stale connection, also on the only instance", function()
      start_with({ dead[1] })
      local _, status, tried = ask("/stale")
      assert.same({ 200, 1 }, { status, select(2, tried:gsub(",", "")) })
      assert.equal(200, (select(2, ask("/stale"))))
    end)

    it("stops at a new connection that the only instance closes too", function()
      start_with({ dead[1] })
      assert.equal(502, (select(2, ask("/drop?report=1&tries=20"))))
      local sent = tonumber((other:get("/")))
      assert.is_true(sent >= 9 and sent <= (has_spare and 20 or 9), sent)
    end)

    for instances = 1, 2 do
      it(("retries after four stale connections in a row to %d instances"):format(instances), function()
        start_with({ table.unpack(dead, 1, instances) })
        local _, status, tried = ask("/stale?count=4&tries=9")
        assert.same({ 200, 4 }, { status, select(2, tried:gsub(",", "")) })
      end)
    end

    it("does not repeat a POST, a timeout or a refused connection on the only instance", function()
      start_with({ dead[1] }, [[
        location /slow { proxy_pass http://backend; proxy_read_timeout 100ms; }
        location /drop { proxy_pass http://backend; }
        location /post { content_by_lua_block {
          ngx.print(ngx.location.capture("/drop", { method = ngx.HTTP_POST, body = "x" }).status)
        } }]], ".address:upper()") -- code after `balance` uses its result
      assert.same({ "502", "1" }, { (ask("/post")), (other:get("/")) })
      assert.equal(504, (select(2, ask("/slow"))))
      server:logs("upstream timed out")
      assert.equal(1, select(2, server:log():gsub("upstream timed out", "")))
      other:stop()
      assert.equal(502, (select(2, ask("/?tries=20"))))
      server:logs("connect%(%) failed")
      assert.equal(1, select(2, server:log():gsub("connect%(%) failed", "")))
    end)

    it("does not repeat a request that the only instance has worked on", function()
      start_with({ dead[1] })
      local _, status, tried = ask("/crash")
      assert.same({ 502, has_spare and "1" or "3" }, { status, (other:get("/")) })
      assert.not_matches(" : ", tried)
    end)

    it("leaves the timeouts of two instances to nginx", function()
      start_with({ dead[1], dead[2] }, [[location /slow { proxy_pass http://backend; proxy_read_timeout 50ms;
        add_header X-Tried $upstream_status always; }]])
      assert.same({ 504, "504, 504" }, { table.unpack({ ask("/slow") }, 2, 3) })
    end)

    it("answers 504 for a timeout with an expired cache entry", function()
      start_with({ dead[1] }, [[location /cached { proxy_pass http://backend; proxy_read_timeout 300ms;
        proxy_cache pages; proxy_cache_key $uri; proxy_cache_valid 1s; proxy_cache_use_stale error; }]])
      eventually(function() return select(2, ask("/cached")) == 200 end)
      eventually(function() return select(2, ask("/cached?hang=1")) == 504 end)
    end)

    for instances, sent in ipairs({ has_spare and 2 or 1, 2 }) do
      it(("passes on the last 404 of %d instances"):format(instances), function()
        start_with({ table.unpack(dead, 1, instances) })
        assert.same({ "missing " .. sent, 404 }, { table.unpack({ ask("/missing?tries=9") }, 1, 2) })
      end)
    end
  end)

  describe("with an instance that has failed, and `report`", function()
    local other

    before_each(function()
      other = nginx.start({ http = "lua_shared_dict state 1m;", server = [[
        location / { return 200 a; }
        location /drop { return 444; }
        location /hang { content_by_lua_block {
          ngx.log(ngx.WARN, "hangs ", ngx.shared.state:incr("hanging", 1, 0))
          while not ngx.shared.state:get("released") do ngx.sleep(0.01) end
          ngx.print("a")
        } }
        location /release { content_by_lua_block { ngx.shared.state:set("released", true) } }]] })
    end)

    after_each(function()
      other:stop()
    end)

    local A = "getmetatable(services():instances(SERVICE)[1])"

    -- Lets the instance "a" fail, and waits for the end of its exclusion.
    local function fail_a(probe_interval, weight, workers)
      add("a", { port = other.port, payload = { weight = weight, zone = "a" } })
      start({ workers = workers or 1 })
      in_each_worker(function()
        assert.equal("a", (ask("/?report=1&zone=a")))
        -- This follows the log phase of that request.
        eval(('rawset(require "zklua.nginx.discovery.instances", "PROBE", %s)'):format(probe_interval or
          'require("zklua.nginx.discovery.instances").PROBE'))
      end)
      assert.equal(502, (select(2, ask("/drop?report=1&zone=a"))))
      eventually(function()
        return eval(("%s == 1 and not services()._host:excluded_until(%s)"):format(FAILURES, A)) == "true"
      end)
    end

    local function hang(number)
      local probe = server:request("/hang?report=1&zone=a")
      other:logs("hangs " .. number)
      return probe
    end

    it("sends it only one probe from all workers, until that succeeds", function()
      add("b")
      fail_a(1000, 1e6, 2)
      local probe = server:request("/hang?report=1")
      other:logs("hangs 1")
      in_each_worker(function()
        assert.equal("b b b", bodies(3, "/?report=1"))
        assert.equal("a", (ask("/?zone=a"))) -- there is no other
      end)
      other:get("/release")
      assert.equal("a", (probe:finish()))
      eventually(function() return eval(FAILURES) == "0" end)
      in_each_worker(function()
        assert.equal("a a a", bodies(3, "/?report=1"))
      end)
    end)

    it("sends it another probe while the first hangs, and counts its failure as the second in a row", function()
      add("b")
      fail_a(nil, 1e6)
      hang(1)
      eventually(function() return select(3, ask("/drop?report=1")):find(",") end)
      assert.equal("2", (eval(FAILURES)))
    end)

    it("divides its share by weight, and keeps its keys where they are during an exclusion", function()
      add("b", { payload = { weight = 50 } })
      add("c", { payload = { weight = 50 } })
      add("d", { payload = { weight = 1 } })
      fail_a(1000, 100)
      hang(1)
      local all = bodies(101, "/")
      assert.same({ 0, 1 }, { select(2, all:gsub("a", "")), (select(2, all:gsub("d", ""))) })
      local keys = bodies(30, "/?by=hash&key=#")
      for _ = 1, 6 do
        eval("services():instances(SERVICE)[1]:fail()")
      end
      assert.equal(bodies(30, "/?by=hash&key=#"), keys)
    end)

    it("skips it in a retry too", function()
      add("b", { port = dead[1], payload = { weight = 1e6 } })
      add("c")
      fail_a(1000, 1000)
      hang(1)
      local body, _, tried = ask("/")
      assert.same({ "c", 1 }, { body, (select(2, tried:gsub(",", ""))) })
    end)

    it("sees its success although another service has the same address", function()
      assert(client:discovery("/services"):register(service .. "x", { address = "127.0.0.1", port = other.port }))
      fail_a(1000, 1)
      local probe = hang(1)
      eventually(function() return ask("/?service=x") == "a" end)
      other:get("/release")
      assert.equal("a", (probe:finish()))
      eventually(function() return eval(FAILURES) == "0" end)
    end)
  end)

  it("counts a failure for all workers and through a reload, but not for a new node of that name", function()
    add("a")
    add("b")
    start({ workers = 3 })
    local PICKS = "services():pick(SERVICE).id .. services():pick(SERVICE).id"
    in_each_worker(function()
      assert.equal("ab", (eval(PICKS)))
    end)
    in_each_worker(function() -- 1, 2, 4, 8, 16 and 30 seconds
      for _ = 1, 2 do
        assert.equal("true", (eval("services():instances(SERVICE)[1]:fail()")))
      end
    end)
    local old = server:workers()
    server:reload()
    for _, pid in ipairs(old) do
      server:worker_ends(pid)
    end
    zk.sleep(2.1) -- the longest exclusion that one worker's own failures would give
    in_each_worker(function()
      assert.equal("bb", (eval(PICKS)))
      assert.equal("b b", bodies(2, "/"))
    end)
    assert(members.a:close())
    local port = add("a")
    in_each_worker(function()
      eventually(function() return eval("services():instances(SERVICE)[1].port") == tostring(port) end)
      assert.matches("a", (eval(PICKS)))
    end)
  end)

  it("skips instances that nginx cannot connect to, with one warning for each", function()
    add("a")
    add("no-port", { port = false })
    add("big-port", { port = 70000 })
    for i, address in ipairs({ "", "unix:/tmp/x", "127.0.0.1:80", "a\nb", ":::", "1::2::3" }) do
      add("bad" .. i, { address = address, port = 80 })
    end
    start()
    for _ = 1, 10 do
      local body, _, tried = ask("/")
      assert.same({ "a", false }, { body, tried:find(",") ~= nil })
    end
    server:logs("no%-port gets no traffic: it has no port from 1 to 65535")
    assert.equal(8, select(2, server:log():gsub("gets no traffic", "")))
    assert.matches([[bad4 gets no traffic: cannot resolve its host name "a\x0Ab"]], server:log(), 1, true)
  end)

  capabilities.guard("ipv6")("connects to IPv6 addresses", function()
    add("a", { address = "::1", listen = "::1" })
    add("b", { address = "[::1]", listen = "::1" })
    add("c", { address = "0:0:0:0:0:0:0:1", listen = "::1" })
    add("d", { address = "::ffff:127.0.0.1" })
    start()
    assert.equal("a b c d", bodies(4, "/"))
    assert.equal("[::1]", (eval("services():pick(SERVICE).ip")))
  end)

  it("forgets services that were deleted", function()
    add("a")
    start()
    assert.equal("true", (eval("services():pick(SERVICE) ~= nil")))
    local flood = [[(function()
      for _ = 1, 1100 do services():pick("unknown" .. math.random()) end
      jit.flush()
      collectgarbage()
      return services()._followed[SERVICE] ~= nil
    end)()]]
    assert.equal("true", (eval(flood)))
    members.a:close()
    eventually(function() return eval(flood) == "false" end)
  end)

  it("explains wrong use", function()
    add("a")
    start()
    assert.matches("balance must be called in balancer_by_lua_block, not in the phase content",
      (eval("services():balance(SERVICE)")))
    for query, message in pairs({ ["by=least"] = 'balance does not support by = "least"',
      ["tries=0"] = "tries must be from 1 to 1000, not 0", ["by=hash"] = 'by = "hash" requires a key' }) do
      assert.equal(500, (select(2, ask("/?" .. query))))
      server:logs("balancer_by_lua[^\n]-:%d+: " .. message:gsub("%p", "%%%0"))
    end
  end)

  describe("with host names", function()
    local it = capabilities.guard("mount_namespace")
    local directory

    before_each(function()
      directory = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-hosts-XXXXXX"))
      files.write(directory .. "/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n")
    end)

    after_each(function()
      os.execute("rm -rf '" .. directory .. "'")
    end)

    -- nginx gets its own /etc/hosts, and no name server.
    local function start_with_hosts()
      start({ wrapper = { "unshare", "--mount", "sh", "-ec",
        'for name in hosts nsswitch.conf; do mount --bind "$0/$name" "/etc/$name"; done; exec "$@"', directory } })
    end

    local function write_hosts(text)
      files.write(directory .. "/hosts", text)
    end

    it("resolves them into `ip` for the first request, and prefers IPv4", function()
      write_hosts("::1 one\n127.0.0.1 one\n")
      add("a", { address = "one" })
      for _, first in ipairs({ "balance", "pick" }) do
        start_with_hosts()
        eval('rawset(rawset(require "zklua.nginx.addresses", "WAIT", 20), "BLOCK", 20)') -- for a busy machine
        if first == "balance" then
          assert.equal("a", (ask("/")))
        end
        assert.equal("127.0.0.1", (eval("services():pick(SERVICE).ip")))
        assert.equal("one", (eval("services():pick(SERVICE).address")))
        server:stop()
      end
    end)

    it("uses a name from when it resolves, follows a server that moves, and keeps the last address", function()
      write_hosts("")
      add("a", { address = "one" })
      start_with_hosts()
      assert.equal(502, (select(2, ask("/"))))
      eventually(function() return ask("/") and server:log():find('cannot resolve its host name "one"', 1, true) end)
      assert.equal("nil", (eval("assert(services():pick(SERVICE)).ip")))
      write_hosts("127.0.0.1 one\n")
      eventually(function() return ask("/") == "a" end)

      write_hosts("127.0.0.2 one\n")
      assert(members.a:close())
      add("moved", { address = "one", listen = "127.0.0.2" })
      eventually(function() return ask("/") == "moved" end)

      write_hosts("")
      local old = server:workers()
      server:reload()
      server:worker_ends(old[1])
      assert.equal("moved moved", bodies(2, "/"))
    end)

    it("leaves no address of a departed instance in the dictionary", function()
      write_hosts("127.0.0.1 one\n")
      add("a", { address = "one" })
      start_with_hosts()
      local HAS_ADDRESS = "services():instances(SERVICE) and "
        .. "table.concat(ngx.shared.zklua:get_keys(0)):match('address/')"
      eventually(function() return eval(HAS_ADDRESS) == "address/" end)
      assert(members.a:close())
      eventually(function() return eval("#services():instances(SERVICE)") == "0" end)
      assert.equal("nil", (eval(HAS_ADDRESS)))
    end)

    it("follows a name that moves without a new registration", function()
      write_hosts("127.0.0.1 one\n")
      add("a", { address = "one" })
      start_with_hosts()
      eval('rawset(require "zklua.nginx.addresses", "REFRESH", 1.5)')
      eventually(function() return eval("services():pick(SERVICE).ip") == "127.0.0.1" end)
      write_hosts("127.0.0.2 one\n")
      eventually(function() return eval("services():pick(SERVICE).ip") == "127.0.0.2" end)
    end)

    it("tries the next address of a name, for that instance alone", function()
      write_hosts("127.0.0.1 one\n127.0.0.2 one\n")
      add("a", { address = "one", listen = "127.0.0.2", payload = { zone = "a" } })
      add("b", { address = "one" })
      start_with_hosts()
      eventually(function() return eval("services():instances(SERVICE)[1].ip") == "127.0.0.1" end)
      assert.equal("a", (ask("/?zone=a")))
      assert.equal("a b a b", bodies(4, "/"))
      assert.equal(1, select(2, server:log():gsub("connect%(%) failed", "")))
    end)

    it("serves the other instances while a lookup hangs", function()
      assert(os.execute("mkfifo '" .. directory .. "/hosts'"))
      add("a", { address = "one" })
      start_with_hosts()
      assert.equal(502, (select(2, ask("/"))))
      add("b")
      eventually(function() return ask("/") == "b" end)
      assert.equal("b b b", bodies(3, "/"))
      eventually(function() return ask("/") and server:log():find('cannot resolve its host name "one"', 1, true) end)
      assert.equal(0, server:quit().code)
    end)
  end)

  capabilities.guard("nginx_stream")("retries in stream {}, where it also resolves names", function()
    add("a", { port = dead[1] })
    add("b", { address = "localhost" })
    server = nginx.start({ stream = START:format("zklua_stream", zookeeper.connect_string,
      ('services():balance("%s", { by = "hash", key = ngx.var.remote_port })'):format(service), "") .. ([[
      server {
        listen 127.0.0.1:%d;
        preread_by_lua_block { require("resty.zklua").cache("/services"):ready(20) }
        log_by_lua_block { services():report() }
        proxy_pass backend;
      }]]):format(dead[4]) })
    local function connect()
      return (server:request("/", nil, dead[4]):finish())
    end
    eventually(function() return connect() == "b" end)
    for _ = 1, 20 do
      assert.equal("b", connect())
    end
    assert(members.a:close())
    assert(members.b:close())
    eventually(function() return not connect() end)
    server:logs("no live upstreams")
    assert.not_matches("failed to run log_by_lua", server:log())
  end)
end)
