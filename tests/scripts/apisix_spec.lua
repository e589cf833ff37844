-- The discovery module of scripts/nginx/apisix in a real nginx. APISIX is not packaged, so its configuration and its
-- resolver are replaced here; its own checks of nodes are in its schema_def.lua.
local json = require("zklua.base.json")
local capabilities = require("support.capabilities")
local certificates = require("support.certificates")
local files = require("support.file")
local nginx = require("support.nginx")
local ports = require("support.ports")
local yaml = require("lyaml") -- APISIX's own parser
local zk = require("zklua")
local zkserver = require("support.zkserver")

local LUA = [==[
  init_by_lua_block {
    local config = { discovery = { zklua = require("zklua.base.json").decode([=[%s]=]) } }
    package.loaded["apisix.core.config_local"] = { local_conf = function() return config end }
    hosts = { ["shop.test"] = "10.0.0.1" }
    lookups, delayed = 0, {}
    package.loaded["apisix.core.resolver"] = { parse_domain = function(name)
      lookups = lookups + 1
      while delayed[name] do ngx.sleep(0.01) end
      return hosts[name]
    end }
    discovery = require "apisix.discovery.zklua"
    function nodes(service, args)
      require("resty.zklua").cache("/services"):ready(20)
      return (require("zklua.base.json").encode((assert(discovery.nodes(service, args)))))
    end
  }
  init_worker_by_lua_block { discovery.init_worker() initialized = true }
]==]

local LOCATIONS = [[
  location /nodes { content_by_lua_block { ngx.print(nodes(ngx.var.args)) } }
  location /move { content_by_lua_block { hosts["shop.test"] = ngx.var.args } }
  location /delay { content_by_lua_block { delayed[ngx.var.args] = not delayed[ngx.var.args] } }
  location /pause { content_by_lua_block { ngx.sleep(1.05) } } # until the addresses are old
  location /yields { content_by_lua_block {
    discovery.nodes("names")
    ngx.sleep(0.005)
    local thread = ngx.thread.spawn(discovery.nodes, "names")
    ngx.print(coroutine.status(thread) ~= "zombie")
  } }
  location /hog { content_by_lua_block {
    for _ = 1, 32 do
      ngx.timer.at(0, function() repeat ngx.sleep(0.05) until ngx.worker.exiting() end)
    end
  } }
  location /same { content_by_lua_block { ngx.print(discovery.nodes("names") == discovery.nodes("names")) } }
  location /lookups { content_by_lua_block {
    nodes("many")
    lookups = 0
    for _ = 1, 100 do discovery.nodes("many") end
    ngx.print(lookups)
  } }
  location /filter { content_by_lua_block {
    local function call()
      return discovery.nodes(ngx.var.arg_service, require("cjson").decode(ngx.unescape_uri(ngx.var.arg_args)))
    end
    nodes(ngx.var.arg_service)
    local list, problem = call()
    collectgarbage()
    assert(call() == list, "APISIX would have to compare the nodes")
    local ports = {}
    for i, node in ipairs(list or {}) do ports[i] = node.port end
    table.sort(ports)
    ngx.print(problem or table.concat(ports, " "))
  } }
  location /flood { content_by_lua_block {
    nodes("names")
    local lists = setmetatable({}, { __mode = "k" })
    for i = 1, 1100 do
      lists[discovery.nodes("names", { version = i, ["key" .. i] = true })] = true
    end
    jit.flush()
    collectgarbage()
    local kept = 0
    for _ in pairs(lists) do kept = kept + 1 end
    ngx.print(kept)
  } }
  location /ready { content_by_lua_block { ngx.print(initialized, " ", discovery.check_discovery_ready()) } }
  location /linger { content_by_lua_block {
    ngx.log(ngx.WARN, "lingering")
    repeat require("resty.zklua").sleep(0.01) until ngx.shared.zklua:get("apisix readiness") == true
    require("resty.zklua").sleep(0.3) -- longer than the pause between updates of the readiness
    ngx.log(ngx.WARN, "lingered")
  } }
  location /problem { content_by_lua_block { ngx.print(select(2, discovery.nodes("names"))) } }
  location /dump { content_by_lua_block { ngx.print(require("cjson").encode(discovery.dump_data())) } }
  location /timeout { content_by_lua_block {
    local client = require("resty.zklua").client()
    assert(client:sync("/", { timeout = 20 }))
    ngx.print(client:session().timeout)
  } }

  # The privileged agent needs a patched nginx. A second copy of the module, in a worker, takes its place.
  location /agent { content_by_lua_block {
    local process = require "ngx.process"
    package.loaded["ngx.process"] = { type = function() return "privileged agent" end }
    package.loaded["apisix.discovery.zklua"] = nil
    local agent = require "apisix.discovery.zklua"
    package.loaded["ngx.process"] = process
    agent.init_worker()
    ngx.print(agent.check_discovery_ready())
  } }
]]

local DICTIONARY = "lua_shared_dict zklua 1m;"

-- The manual's YAML examples, after `changes` to their text, and as `filtered` its upstream with discovery_args.
local function examples(changes)
  local list = {}
  for _, block in ipairs(dofile("tools/check_docs.lua").fences(files.read("docs/developing/apisix.md"))) do
    for pattern, replacement in pairs(changes) do
      block.code = block.code:gsub(pattern, replacement)
    end
    list[#list + 1] = block.fence == "yaml" and yaml.load(block.code) or nil
    if block.fence == "json" and block.code:find("discovery_args") then
      list.filtered = json.decode(block.code)
    end
  end
  return list
end

describe("scripts/nginx/apisix #once", function()
  local zookeeper, client, server

  local function lua(settings)
    settings = settings or {}
    settings.servers, settings.path = settings.servers or zookeeper.connect_string, "/services"
    return LUA:format(json.encode(settings))
  end

  local function start(options, settings)
    options.path = "scripts/nginx/?.lua;scripts/nginx/?/init.lua;lua/?.lua;lua/?/init.lua;" .. nginx.SYSTEM_PATH
    options.http, options.server = (options.http or "") .. lua(settings), LOCATIONS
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

  it("returns whole weights, also from payload.metadata, and sslPort if there is no port", function()
    local instances = {}
    for i, payload in ipairs({ { metadata = { weight = "7" } }, { weight = 3, metadata = { weight = "7" } },
      { metadata = { weight = "2.5" } }, { weight = 0.1 }, { weight = 0 }, { weight = -1 }, { weight = "nan" },
      { weight = "1e999" }, { metadata = "text" }, "text" }) do
      instances[i] = { address = "10.0.0.7", port = i, payload = payload }
    end
    register("weights", instances)
    register("tls", { { address = "10.0.0.7", sslPort = 8443 }, { address = "10.0.0.7", port = 8080, sslPort = 8443 },
      { address = "10.0.0.7" }, { address = "10.0.0.7", sslPort = "x" } })
    start({ http = DICTIONARY })
    assert.same({ 8443, 8080, false, false }, column("tls", "port"))
    assert.same({ 7, 3, 3, 1, 0, 100, 100, 100, 100, 100 }, column("weights", "weight"))
    server:logs("/services/weights/06: the weight is not a number from 0 to")
  end)

  it("resolves host names, follows their addresses, and skips what APISIX cannot use", function()
    start({ http = DICTIONARY })
    assert.same({ "10.0.0.1", "::1" }, column("names", "host"))
    assert.same({ "shop.test", false }, column("names", "domain"))
    assert.equal("true", (server:get("/same")))
    assert.equal("false", (server:get("/yields")))
    server:get("/move?10.0.0.9")
    server:get("/pause")
    assert.same({ "10.0.0.9", "::1" }, column("names", "host"))
    server:logs("/services/names/04: skipping this instance")
  end)

  it("resolves host names while nginx has no timer left", function()
    start({ http = DICTIONARY .. "lua_max_running_timers 32;" })
    server:get("/nodes?none")
    server:get("/hog")
    server:logs("lua_max_running_timers are not enough")
    assert.same({ "10.0.0.1", "::1" }, column("names", "host"))
  end)

  it("waits for a name server only if no instance has an address", function()
    register("mixed", { { address = "shop.test", port = 1 }, { address = "10.0.0.2", port = 2 } })
    register("named", { { address = "shop.test", port = 1 },
      { address = "10.0.0.2", port = 2, payload = { weight = 0 } } })
    start({ http = DICTIONARY })
    server:get("/delay?shop.test")
    local waiting = server:request("/nodes?named")
    assert.same({ "10.0.0.2" }, column("mixed", "host"))
    assert.same({ "10.0.0.2" }, column("mixed", "host"))
    server:get("/delay?shop.test")
    waiting:says("10%.0%.0%.1")
    assert.same({ "10.0.0.1", "10.0.0.2" }, column("mixed", "host"))

    server:get("/delay?shop.test") -- the last address stays, also when it is old and the instances change
    server:get("/pause")
    assert.same({ "10.0.0.1", "10.0.0.2" }, column("mixed", "host"))
    assert(client:delete("/services/mixed/02"))
    assert(zkserver.wait_for(20, function() return #column("mixed", "host") == 1 end))
    assert.same({ "10.0.0.1" }, column("mixed", "host"))
    server:get("/delay?shop.test")
  end)

  it("does not look up many host names for each request, but follows their addresses", function()
    local instances = { { address = "shop.test", port = 1 } }
    for i = 2, 20 do
      instances[i] = { address = i .. ".test", port = i }
    end
    register("many", instances)
    start({ http = DICTIONARY })
    assert.is_true(tonumber((server:get("/lookups"))) < 200) -- in 100 requests
    server:get("/move?10.0.0.9")
    assert(zkserver.wait_for(20, function() return column("many", "host")[1] == "10.0.0.9" end))
  end)

  describe("with discovery_args", function()
    local function filtered(service, args)
      return (server:get(("/filter?service=%s&args=%s"):format(service, args:gsub("%W", function(byte)
        return ("%%%02X"):format(byte:byte())
      end))))
    end

    local function provide(service, port, payload, scheme)
      return assert(client:discovery("/services", { dialect = "dubbo" }):register(service,
        { address = "10.0.0.7", port = port, payload = payload, scheme = scheme }))
    end

    it("separates Dubbo's groups and versions", function()
      provide("Shop", 1, { group = "blue", version = "1.0.0", zone = "a" })
      provide("Shop", 2, { group = "blue", version = "2" }, "tri")
      provide("Shop", 3, { group = "green", version = "1.0.0", ["default.group"] = "blue" })
      provide("Shop", 4, { ["default.group"] = "blue", ["default.version"] = "1.0.0" })
      provide("Shop", 5, {})
      provide("Shop", 6, { group = "blue", version = "1.0.0", disabled = "true" })
      start({ http = DICTIONARY }, { dialect = "dubbo" })
      for args, expected in pairs({
        ["{}"] = "1 2 3 4 5", ['{"metadata": {}}'] = "1 2 3 4 5", ['{"group": "*", "version": "*"}'] = "1 2 3 4 5",
        ['{"group": "blue"}'] = "1 2 4", ['{"version": "1.0.0"}'] = "1 3 4", ['{"version": 2}'] = "2",
        ['{"group": "blue", "version": "1.0.0"}'] = "1 4", ['{"group": "green, blue"}'] = "1 2 3 4",
        ['{"group": "", "version": ""}'] = "5", ['{"group": "blu"}'] = "",
        ['{"group": "blue", "metadata": {"zone": "a"}}'] = "1", ['{"metadata": {"scheme": "tri"}}'] = "2",
        ['{"group": "blue", "metadata": {"group": "green"}}'] = "", ['{"metadata": {"group": "*"}}'] = "",
        ['{"metadata": {"group": "green, blue"}}'] = "", ['{"metadata": {"group": ""}}'] = "",
        [json.encode(examples({}).filtered.discovery_args)] = "1",
      }) do
        assert.equal(expected, filtered("Shop", args), args)
      end
      server:logs('no instance of Shop matches discovery_args: group = "blu"')
    end)

    it("follows instances that come and go", function()
      local first = provide("Pay", 1, { group = "blue" })
      start({ http = DICTIONARY }, { dialect = "dubbo" })
      assert.equal("1", filtered("Pay", '{"group": "blue"}'))
      provide("Pay", 2, { group = "green" })
      provide("Pay", 3, { group = "blue" })
      first:close()
      assert(zkserver.wait_for(20, function() return filtered("Pay", '{"group": "blue"}') == "3" end))
    end)

    it("compares the metadata of Curator and Spring Cloud as text, and rejects other values", function()
      register("zones", {
        { address = "10.0.0.7", port = 1, payload = { metadata = { version = "2", canary = "true" } } },
        { address = "10.0.0.7", port = 2, payload = { version = 2, zone = "a" } },
        { address = "10.0.0.7", port = 3 },
      })
      start({ http = DICTIONARY })
      local INVALID = "invalid discovery_args for zones: "
      for args, expected in pairs({
        ['{"version": "2"}'] = "1 2", ['{"metadata": {"canary": true, "version": 2}}'] = "1",
        ['{"metadata": {"zone": "a"}}'] = "2",
        ['{"group": ["a"]}'] = INVALID .. "group must be a string, number or boolean",
        ['{"version": null}'] = INVALID .. "version must be a string, number or boolean",
        ['{"metadata": {"zone": ["a"]}}'] = INVALID .. "metadata.zone must be a string, number or boolean",
        ['{"metadata": "zone=a"}'] = INVALID .. 'metadata must map names to values, as in {"zone": "a"}',
        ['{"metadata": ["a"]}'] = INVALID .. 'metadata must map names to values, as in {"zone": "a"}',
      }) do
        assert.equal(expected, filtered("zones", args), args)
      end
    end)

    it("warns once of each other key, and limits its memory of warnings and filters", function()
      start({ http = DICTIONARY })
      for _ = 1, 2 do
        assert.equal("1 3", filtered("names", '{"group_name": "blue"}'))
      end
      assert.near(1000, tonumber((server:get("/flood"))), 5) -- of 1,100 filters
      local log = server:quit().stderr
      local function count(pattern)
        return select(2, log:gsub(pattern, ""))
      end
      assert.same({ 1, 1000, 1 }, {
        count('%[warn%][^\n]* key "group_name" in discovery_args for names; valid keys: group, metadata, version'),
        count("ignoring the unknown key"), count("further ones are not logged") })
    end)
  end)

  it("is ready once the services are loaded", function()
    zookeeper:pause()
    start({ http = DICTIONARY })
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

  it("gives the privileged agent the workers' readiness, and does not start there", function()
    zookeeper:pause()
    start({ http = DICTIONARY })
    local function agent_answers(pattern)
      assert(zkserver.wait_for(20, function() return server:get("/agent"):find(pattern) end), server:log())
    end
    agent_answers("^false.* /services has not been loaded")
    zookeeper:resume()
    agent_answers("^true")
    assert.not_matches("cannot start", server:log())
    server:reload({ http = DICTIONARY .. lua({ tls = 1 }) })
    agent_answers("^false.*tls must be")
  end)

  it("stays ready after a reload, while an old worker that is not ready still has a request", function()
    start({ http = DICTIONARY }, { servers = "127.0.0.1:" .. ports.reserve(1)[1] })
    server:request("/linger")
    server:logs("lingering")
    server:reload({ http = DICTIONARY .. lua() })
    server:get("/nodes?names")
    server:logs("lingered")
    assert(zkserver.wait_for(20, function() return server:get("/agent"):find("^true") end), server:log())
  end)

  it("warns once of an unknown key, without its value", function()
    start({ http = DICTIONARY, workers = 2 }, { pasword = "planted" })
    assert.same({ 1, 3 }, column("names", "port"))
    assert.same({ servers = zookeeper.connect_string, path = "/services", pasword = "(hidden)" },
      json.decode((server:get("/dump"))).config)
    local log = server:quit().stderr
    assert.equal(1, select(2, log:gsub("unknown key", "")))
    assert.matches('%[warn%][^\n]* unknown key "pasword" in discovery.zklua; valid keys: auth, cache_file, ', log)
    assert.not_matches("planted", log)
  end)

  it("reports an invalid value, without its secrets", function()
    for text, problem in pairs({
      ["auth: digest:a:planted"] = "auth must be a list of",
      ["auth: [digest, 'a:planted']"] = "auth must be a list of",
      ["auth: { digest: 'a:planted' }"] = "auth must be a list of",
      ["auth: [{ scheme: digest, id: 'a:planted' }]"] = "auth must be a list of",
      ["sasl: a:planted"] = "sasl must be a boolean or a table",
      ["sasl: { user: a, pasword: planted }"] = 'unknown option "pasword"',
      ["tls: { key: k.pem, password: planted }"] = "tls.key requires tls.cert",
      ["dialect: spring"] = 'dialect must be "curator" or "dubbo"',
      ["session_timeout: 10s"] = "session_timeout must be a number",
    }) do
      start({ http = DICTIONARY }, yaml.load(text))
      local dump = server:get("/dump")
      assert.matches(problem, json.decode(dump).error, 1, true)
      server:logs(problem)
      assert.not_matches("planted", dump .. server:log())
      server:stop()
    end
  end)

  describe("with a secured ensemble", function()
    local PASSWORD = "80412975361" -- APISIX makes a number of such a variable
    local made, secured, settings

    lazy_setup(function()
      made = certificates.new():issue("server", { hosts = "IP:127.0.0.1" })
      made:pkcs12("server", "store")
      made:write("jaas", ('Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_gateway="%s"; };')
        :format(PASSWORD))
      assert(os.execute(("cd '%s' && chmod 600 jaas server.p12"):format(made.directory)))
      local port = ports.reserve(1)[1]
      secured = zkserver.start({ tick_time = 2000, config = {
        secureClientPort = port, secureClientPortAddress = "127.0.0.1", ["ssl.clientAuth"] = "none",
        ["ssl.keyStore.location"] = made:file("server.p12"), ["ssl.keyStore.password"] = "store",
        ["java.security.auth.login.config"] = made:file("jaas"),
        ["authProvider.1"] = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
      } })
      settings = examples({ ["zk1:2281[^\"]*"] = "127.0.0.1:" .. port, ["/etc/zookeeper"] = made.directory,
        ["/var/cache/apisix"] = made.directory, ['"${{ZK_PASSWORD}}"'] = PASSWORD,
        [":${{ZK_PASSWORD}}"] = ":" .. PASSWORD })[3].discovery.zklua
      for name, login in pairs({
        auth = { auth = { { "digest", "gateway:" .. PASSWORD } } },
        sasl = { sasl = { user = "gateway", password = PASSWORD } },
      }) do -- each service can be read with only one of the two
        local owner = assert(zk.connect(secured.connect_string, login))
        assert(owner:ensure("/services"))
        assert(owner:create("/services/" .. name, "", { acl = "creator" }))
        assert(owner:create("/services/" .. name .. "/a", '{"id": "a", "address": "10.0.0.7", "port": 80}',
          { acl = "creator" }))
        owner:close()
      end
    end)

    lazy_teardown(function()
      secured:stop()
      made:remove()
    end)

    it("passes on the manual's settings, hides the secrets, and starts during an outage", function()
      start({ http = DICTIONARY, level = "info" }, settings)
      assert.same({ { 80 }, { 80 } }, { column("auth", "port"), column("sasl", "port") })
      assert.equal("6", (server:get("/timeout")))
      local dump = server:get("/dump")
      assert.same({ servers = settings.servers, path = "/services", session_timeout = 6,
        cache_file = made:file("zklua"), auth = "(hidden)", sasl = "(hidden)", tls = "(hidden)" },
        json.decode(dump).config)
      assert.not_matches(PASSWORD, dump .. server:log())
      assert.not_matches("unknown key", server:log())

      assert(zkserver.wait_for(20, function() return files.names(made.directory, "^zklua$")[1] end), server:log())
      server:stop()
      secured:stop()
      start({ http = DICTIONARY }, settings)
      assert.same({ 80 }, column("sasl", "port"))
      assert.matches("^true true", (server:get("/ready")))
    end)
  end)

  it("works with the manual's setup", function()
    local config = examples({ ["zk1:2181[^\"]*"] = zookeeper.connect_string })[2]
    local name, size = next(config.nginx_config.http.custom_lua_shared_dict)
    start({ http = ("lua_shared_dict %s %s;"):format(name, size) }, config.discovery.zklua)
    assert.same({ 1, 3 }, column("names", "port"))
    assert.equal(300, json.decode((server:get("/dump"))).config.keep_last)
    assert.not_matches("unknown key", server:log())
  end)

  it("keeps the last instances of an empty service for keep_last seconds", function()
    local function has(service, count)
      assert(zkserver.wait_for(20, function() return #column(service, "port") == count end), server:log())
    end
    for seconds, left in pairs({ [3600] = 1, [1] = 0 }) do
      local service = "kept" .. seconds
      register(service, { { address = "10.0.0.7", port = 1 } })
      start({ http = DICTIONARY }, { keep_last = seconds })
      has(service, 1)
      assert(client:delete("/services/" .. service .. "/01"))
      register("after-" .. service, { { address = "10.0.0.7", port = 2 } })
      has("after-" .. service, 1) -- so the deletion has arrived
      has(service, left)
      server:stop()
    end
  end)

  local it_in_stream = capabilities.guard("nginx_stream")

  it_in_stream("works in stream {} too, with a cache file of its own", function()
    local port, settings = ports.reserve(1)[1], { cache_file = "copy" }
    start({ http = DICTIONARY, stream = examples({})[2].nginx_config.stream_configuration_snippet
      .. lua(settings) .. ([[
      server {
        listen 127.0.0.1:%d;
        preread_by_lua_block { ngx.ctx.nodes = nodes("names") }
        content_by_lua_block { ngx.req.socket():receiveuntil("\r\n\r\n")() ngx.say(ngx.ctx.nodes) }
      }]]):format(port) }, settings)
    assert.same(json.decode((server:get("/nodes?names"))), json.decode(server:request("/", nil, port):says("(.*)\n")))
    assert(zkserver.wait_for(20, function()
      return files.names(server.dir, "^copy$")[1] and files.names(server.dir, "^copy%.stream$")[1]
    end), server:log())
  end)
end)
