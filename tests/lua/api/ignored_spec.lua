-- An option without effect raises before anything is changed, a surplus argument warns,
-- and correct programs stay silent.
local facades = require("zklua.facade")
local ports = require("support.ports")
local runtimes = require("zklua.runtime")

local unpack = table.unpack or unpack

local function nothing() end

local function item(c, options)
  local queue = c:queue("/q", options)
  assert(queue:put("x"))
  return assert(queue:take())
end

local function instance(c)
  local services = c:discovery("/d")
  assert(services:register("s", { port = 1 }))
  return assert(services:pick("s"))
end

local function made(method, ...)
  local arguments = { ... }
  return function(c) return c[method](c, unpack(arguments)) end
end

-- For each declared class, functions that return an object of each of its implementations.
local OBJECTS = {
  Client = { function(c) return c end },
  Task = { function(_, zk) return zk.spawn(nothing) end },
  Group = { function(_, zk)
    local found
    zk.group(function(group) found = group end)
    return found
  end },
  Event = { function(_, zk) return zk.event() end },
  Flag = { function(_, zk) return zk.flag() end },
  Channel = { function(_, zk) return zk.channel() end },
  Server = { function(_, zk) return zk.server() end },
  Transaction = { made("transaction"), function(c) return c:lock("/l"):acquire():transaction() end },
  Stream = { made("watch", "/") },
  Live = { made("live", "/a") },
  Cache = { made("cache", "/a") },
  CacheChanges = { function(c) return c:cache("/a"):changes() end },
  Changes = { function(c) return c:election("/e"):changes() end, function(c) return c:group("/g"):changes() end },
  Held = { function(c) return c:lock("/l"):acquire() end, function(c) return c:multilock({ "/l", "/m" }):acquire() end,
    function(c)
      local lock = c:lock("/l", { reentrant = true })
      return lock:acquire() and lock:acquire()
    end },
  WriteHeld = { function(c) return c:rwlock("/l"):write():acquire() end },
  Lock = { made("lock", "/l") },
  RWLock = { made("rwlock", "/l") },
  Semaphore = { made("semaphore", "/s", { permits = 1 }) },
  Multilock = { made("multilock", { "/l" }) },
  Election = { made("election", "/e") },
  Queue = { made("queue", "/q") },
  Item = { function(c) return item(c) end, function(c) return item(c, { lease = false }) end },
  FailedItem = { function(c) return item(c):fail("why") and c:queue("/q"):failed()[1] end },
  Barrier = { made("barrier", "/b", { parties = 1 }) },
  Gate = { made("gate", "/g") },
  Countdown = { made("countdown", "/c", { count = 1 }) },
  Member = { made("member", "/m", "") },
  MemberGroup = { made("group", "/g") },
  Once = { made("once", "/o") },
  Discovery = { made("discovery", "/d") },
  Instance = { instance },
  Settings = { made("settings", "/s") },
  Journal = { made("journal", "/j") },
  Counter = { made("counter", "/n") },
  Ids = { function(c)
    local ids = c:ids("/n")
    return ids:next() and ids
  end },
  Partition = { made("partition", "/p", { "x" }) },
  Tasks = { made("tasks", "/t") },
  TaskInHand = { function(c)
    local tasks, found = c:tasks("/t"), nil
    assert(tasks:submit("x"))
    tasks:work({ settle = 0, handlers = { x = function(task)
      found = task
      tasks:close()
    end } })
    return found
  end },
  WaitReader = { function(c) return c:wait_until(function(read) return read end) end },
  ProtectedNode = { made("create_protected", "/l/n-") },
}

-- Functions in C, which know no runtime, and one that may be given all results of a call.
local UNCHECKED = { ["zk.hostname"] = true, ["zk.format_zxid"] = true, ["zk.path.split_sequence"] = true,
  ["zk.path.problem"] = true, ["zk.code_of"] = true }

-- A valid value for each parameter that is not the options, and the options that a call requires.
local ARGUMENTS = { path = "/a", data = "x", fn = nothing, name = "n", service = "s", acl = "open", feature = "ttl",
  change = {}, list = {}, scheme = "digest", id = "a:b", locks = { "/l" }, item = "qn-0000000000", count = 1,
  instance = {}, version = 0, number = 0, reader = "r", by = 1, value = 1, items = { "x" }, kind = "x",
  servers = "memory:", argv = { "true" } }
local REQUIRED = { ["Client:semaphore"] = { permits = 1 }, ["Client:barrier"] = { parties = 1 },
  ["Client:countdown"] = { count = 1 } }

-- Classes that answer a second call from memory.
local WARMED = { Ids = true, Discovery = true, Counter = true }

describe("what has no effect", function()
  local zk, c, warnings

  local function start()
    if zk then
      zk.runtime:close(0)
    end
    warnings = {}
    zk = facades.new(runtimes.new({ log = function(level, message)
      warnings[#warnings + 1] = level == "warning" and message or nil
    end }))
    c = assert(zk.connect("memory:"))
  end

  local function texts()
    return (table.concat(warnings, "\n"):gsub("%S+_spec.lua:%d+: ", ""))
  end

  -- Calls with `{ timeout = 1 }` at `position`, and returns the error. No call waits.
  local function probe(position, fn, ...)
    local arguments, first = { ... }, select("#", ...)
    arguments[first + position] = { timeout = 1 }
    return tostring(select(2, pcall(zk.runtime.timeout, zk.runtime, 0, fn, unpack(arguments, 1, first + position))))
  end

  -- The number of the server's writes, without those of this function, and of the sessions and tasks.
  local probes
  local function state()
    probes = probes + 1
    local counts = { writes = assert(c:set("/", "")).mzxid - probes, tasks = 0,
      sessions = zk.runtime.open_count }
    for _ in pairs(zk.runtime.tasks) do
      counts.tasks = counts.tasks + 1
    end
    return counts
  end

  -- Checks that `call` raises at its own line, with `expected` in the message, and changes nothing.
  local function assert_rejected(expected, call)
    probes = 0
    local before = state()
    local ok, message = pcall(zk.timeout, 5, call)
    assert.is_false(ok, "accepted: " .. expected)
    assert.matches("^%S*ignored_spec.lua:%d+: ", message)
    assert.matches(expected, message, 1, true)
    assert.same(before, state(), message)
  end

  before_each(function() start() end)
  teardown(function() zk.runtime:close(0) end)

  for line in io.lines("lua/library/zklua.lua") do
    local name, parameters = line:match("^function ([%w_.:]+)%((.-)%) end$")
    local class, method = (name or ""):match("^(%a+):(.*)$")
    local count = name and select(2, parameters:gsub("[%w_]+", ""))
    if class and not parameters:find("...", 1, true) then
      it("is reported after the arguments of " .. name .. " #heavy", function()
        for _, make in ipairs(assert(OBJECTS[class], "add the class to OBJECTS")) do
          start()
          local object = assert(make(c, zk))
          local text = probe(count + 1, object[method], object)
          assert.truthy(text:find("takes no options", 1, true) or text:find('unknown option "timeout"', 1, true), text)
        end
      end)
    elseif name and not class and not parameters:find("...", 1, true) and not UNCHECKED[name] then
      it("is reported after the arguments of " .. name, function()
        local fn = zk
        for key in name:gmatch("%.([%w_]+)") do
          fn = fn[key]
        end
        -- zk.group passes further arguments to its function.
        local text = probe(count + 1, fn)
        assert.equal(name ~= "zk.group", text:find(name .. " takes no options", 1, true) ~= nil, text)
      end)
    end
    if name and (parameters:find("options") or parameters:find("limits")) then
      it("is an error among the options of " .. name, function()
        for _, make in ipairs(OBJECTS[class] or { nothing }) do
          start()
          local object = make(c, zk)
          local function with(options)
            local arguments = { object }
            for parameter in parameters:gmatch("[%w_]+") do
              arguments[#arguments + 1] = ARGUMENTS[parameter] or options
            end
            for key, value in pairs(type(options) == "table" and REQUIRED[name] or {}) do
              options[key] = value
            end
            if name == "ProtectedNode:wait_for" then
              arguments[2], arguments[1] = object.name, assert(c:create_protected("/l/n-"))
            elseif name == "Held:with" then -- it releases the hold, as documented
              object:release()
            end
            return function() return ((object and object[method] or zk[name:sub(4)])(unpack(arguments))) end
          end
          assert_rejected('unknown option "bogus"', with({ bogus = 1 }))
          assert_rejected('unknown option "1"', with({ 5 }))
          assert_rejected("must be a table", with("5"))
          if WARMED[class] then
            zk.timeout(0.05, with({}))
            assert_rejected('unknown option "bogus"', with({ bogus = 1 }))
          end
        end
      end)
    end
  end

  for expected, call in pairs({
    ["held:release ignores argument 1, a number"] = function() return c:lock("/l"):acquire():release(5) end,
    ["c:create ignores argument 4, a string"] = function() return c:create("/p", "x", nil, "ephemeral") end,
    ["item:done ignores argument 1, a string"] = function() return item(c):done("result") end,
    ["c:exists ignores argument 3, a function"] = function() return c:exists("/", nil, nothing) end,
    ["c:create ignores argument 4, a number"] = function() return c:create("/a", "", {}, 5) end,
    ["zk.now ignores argument 1, a table"] = function() return zk.now({ "a" }) end,
    ["c:gate ignores argument 2, a function"] = function() return c:gate("/g", nothing) end,
  }) do
    it("is reported, and the call succeeds: " .. expected, function()
      assert(call())
      assert.equal(1, #warnings, texts())
      assert.matches(expected, warnings[1], 1, true)
    end)
  end

  local function connect(options)
    options.wait = false
    return (zk.connect(zk.server().connect_string, options))
  end

  local function connect_with_tls(settings)
    return (zk.connect("127.0.0.1:" .. ports.reserve(1)[1], { wait = false, tls = settings }))
  end

  local function simulate(options)
    options.main = nothing
    return (require("zklua.sim").run(options))
  end

  local function released(client)
    local held = assert(client:lock("/l"):acquire())
    return held:release() and held
  end

  local BOTH = "timeout has no effect beside deadline"

  -- Each row has a part of the message, the call, and a function that prepares the call's argument.
  for _, row in ipairs({
    { BOTH, function() c:create("/a", "", { timeout = 60, deadline = zk.now() + 60 }) end },
    { BOTH, function() c:lock("/l"):try({ timeout = 60, deadline = zk.now() + 60 }) end },
    { BOTH, function() c:queue("/q"):put("x", { timeout = 60, deadline = zk.now() + 60 }) end },
    { BOTH, function(services) services:pick("s", { timeout = 60, deadline = zk.now() + 60 }) end, function()
      local services = c:discovery("/d")
      return services:register("s", {}) and services:pick("s") and services
    end },
    { "container has no effect, because no lock is given as a path",
      function() c:multilock({ c:lock("/l") }, { container = false }) end },
    { 'dialect has no effect with mode = "static"',
      function() c:election("/e", { mode = "static", dialect = "curator" }) end },
    { "scheme has no effect, except for a provider",
      function() c:discovery("/d"):register("s", { scheme = "tri" }) end },
    { "scheme has no effect, except for a provider",
      function() c:discovery("/d", { dialect = "dubbo" }):register("s", { scheme = "tri", consumer = true }) end },
    { "isolate requires leases", function() c:queue("/q", { lease = false }):each(nothing, { isolate = 1 }) end },
    { "grace cannot be used with lease = false", function() c:queue("/q", { lease = false }):items({ grace = 1 }) end },
    { "limit has no effect, because no output", function() zk.run({ "true" }, { stdout = "inherit", limit = 1 }) end },
    { "check has different values", function() zk.run({ "true", check = true }, { check = false }) end },
    { "the option servers has no effect", function() connect({ servers = "memory:999" }) end },
    { "tls.ca has no effect with verify = false", function() connect_with_tls({ ca = "ca.pem", verify = false }) end },
    { "tls.ca_password has no effect without tls.ca", function() connect_with_tls({ ca_password = "a" }) end },
    { "tls.password has no effect without tls.cert", function() connect_with_tls({ password = "a" }) end },
    { "arguments has no effect with main", function() simulate({ arguments = { "a" } }) end },

    { 'unknown option "bogus"', function() connect_with_tls({ bogus = 1 }) end },
    { 'unknown option "bogus"', function() c:discovery("/d"):register("s", { bogus = 1 }) end },
    { "container = true has no effect", function() c:gate("/g", { container = true }) end },
    { 'unknown option "wait"', function() c:gate("/g", { container = false, wait = 1 }) end },
    { 'unknown option "sequential"', function() c:tasks("/t"):submit("x", "", { sequential = false }) end },

    { "options must be a table such as { delay = ... }", function(taken) taken:retry(5) end, item },
    { "grace must be a non-negative number", function() c:queue("/q"):items({ grace = "5" }) end },
    { "acl must be", function() c:ensure("/", { acl = "closed" }) end },
    { "missing_ok must be a boolean", function(held) held:delete("/a", { missing_ok = 1 }) end, released },
    { "timeout must be a number", function(held) held:transaction():commit({ timeout = "1" }) end, released },
    { "algorithm must be a string, not a number", function() zk.acl.digest("a", "b", ("rw"):gsub("w", "")) end },
    { "env must map names to strings", function() zk.run({ "true" }, { env = { "A=1" } }) end },
    { "replaces[1] must be a string", function() c:member("/m", "", { replaces = { 5 } }) end },
    { "faults must be a boolean or a table", function() simulate({ faults = "cut" }) end },
    { "processes[1] must be a string", function() simulate({ processes = { 1 } }) end },
    { "seeds must be at least 1", function() simulate({ seeds = 0 }) end },

    { 'locks must be a list, but has the key "wait"', function() c:multilock({ "/l", wait = 1 }) end },
    { 'argv must be a list, but has the key "timeout"', function() zk.run({ "true", timeout = 1 }) end },
    { 'list must be a list, but has the key "delay"', function() c:queue("/q"):put_all({ "a", delay = 5 }) end },
    { 'items must be a list, but has the key "weight"', function() c:partition("/p", { "a", weight = 2 }) end },
    { 'servers must be a list, but has the key "id"', function() zk.connect({ "memory:", id = "a" }) end },
    { 'servers must be a list, but has the key "id"',
      function() zk.connect({ servers = { "memory:", id = "a" } }) end },
    { 'auth must be a list, but has the key "digest"', function() connect({ auth = { digest = "a:b" } }) end },
    { "auth[1] must be { scheme, id }", function() connect({ auth = { { "digest", "a", "b" } } }) end },
    { 'acl must be a list, but has the key "ttl"',
      function() c:create("/a", "", { acl = { zk.acl.world(), ttl = 1 } }) end },
    { 'sees must be a list, but has the key "kazoo"', function() c:lock("/l", { sees = { kazoo = true } }) end },
    { 'handlers.x must be a list, but has the key "cwd"',
      function() c:tasks("/t"):work({ handlers = { x = { "true", cwd = "/" } } }) end },
    { "list[1] takes no options", function() c:read_many({ { "get", "/", watch = nothing } }) end },

    { "c:create takes no options as argument 4: move or remove { ephemeral = ... }",
      function() c:create("/a", "", {}, { ephemeral = true }) end },
    { "c:create takes no options as argument 4", function() c:create("/a", "", nil, { ephemerl = true }) end },
    { "c:create takes no options as argument 4", function() c:create("/a", "", {}, { ephemerl = true }) end },
    { "item:fail takes no options as argument 2", function(taken) taken:fail("why", { delay = 5 }) end, item },
    { "stream:each takes no options as argument 2", function(stream) stream:each(nothing, { tasks = 2 }) end,
      made("watch", "/") },
  }) do
    it("is an error, which changes nothing: " .. row[1], function()
      local prepared = row[3] and row[3](c)
      assert_rejected(row[1], function() row[2](prepared) end)
    end)
  end

  it("leaves a transaction ready to commit", function()
    local transaction = c:transaction():create("/a", "")
    assert_rejected('unknown option "bogus"', function() transaction:commit({ bogus = 1 }) end)
    assert.equal("/a", assert(transaction:commit())[1].path)
  end)

  it("is accepted where the reference says that an option is ignored", function()
    assert(c:queue("/q", { lease = false }):each(nothing, { pause = 1, wait = 0 }))
    assert(c:discovery("/d", { dialect = "dubbo" }):register("s", { id = "a" }))
    local election = c:election("/e", { id = "a", data = "b" })
    assert.equal("b", election:latch() and election:leader().id)
    assert.same({}, warnings)
  end)

  it("is accepted in a default from the environment", function()
    local uv = require("luv")
    uv.os_setenv("ZKLUA_TLS_PASSWORD", "a")
    finally(function() uv.os_unsetenv("ZKLUA_TLS_PASSWORD") end)
    assert.equal("a", assert(connect_with_tls(nil)).connection.options.tls.password)
  end)

  it("is no error for an empty password, as an unset variable gives", function()
    assert.truthy(connect_with_tls({ password = "", ca_password = "" }))
  end)

  it("is not found in an option that restates the default, or has another effect", function()
    assert(c:discovery("/d", { dialect = "dubbo" }):register("s", { consumer = true, scheme = "consumer" }))
    c:election("/e", { mode = "static", dialect = "kazoo" })
    c:gate("/g", { container = false })
    assert(c:lock("/l"):acquire({ wait = 60, timeout = 60, deadline = zk.now() + 60 }))
    assert.same({}, warnings)
  end)

  it("is not found in further results of a call, or in the arguments of a callback", function()
    local cache, held = c:cache("/"), assert(c:lock("/l"):acquire())
    assert(c:create("/a", "/a") and cache:ready())
    cache:get(("/b"):gsub("b", "a"))
    cache:get(assert(c:get("/a")))
    assert(item(c):fail(assert("why", "no reason")))
    assert(c:lock("/m"):with({}, assert(nothing, "no function")))
    assert(c:queue("/q"):put_all(table.pack and table.pack("a") or { "a" }, {}))
    assert(zk.event():set() and zk.sleep(math.modf(0.5)))
    assert(c:gate(("/g"):gsub("g", "h")) and c:gate(assert(c:get("/a"))))
    assert(zk.path.name(assert(c:create("/c", ""))))
    assert(("NOW"):gsub("NOW", zk.now))
    assert.equal("NONODE", zk.code_of(select(2, c:get("/missing"))))
    assert(c:settings("/s"):publish("x") and c:settings("/s"):roll_back(0, { timeout = 60 }))
    assert(held:release({}))
    local node = assert(c:create_protected("/l/n-"))
    getmetatable(node).__close(node, "an error")
    getmetatable(c).__close(c, "an error")
    assert.same({}, warnings)
  end)

  it("is reported once for each line of the program", function()
    local flag = zk.flag()
    local line = debug.getinfo(1, "l").currentline
    for i = 1, 3 do
      flag:is_set(i)
      flag:is_set(true)
    end
    assert.equal(2, #warnings)
    assert.matches(("ignored_spec.lua:%d: flag:is_set ignores argument 1"):format(line + 2),
      warnings[1], 1, true)
  end)

  it("is reported for at most 1000 lines", function()
    assert((loadstring or load)("local flag = ...\n" .. ("flag:is_set(1)\n"):rep(1100)))(zk.flag()) -- luacheck: ignore
    assert.equal(1001, #warnings)
    assert.matches("further ones are not", warnings[1001])
  end)
end)
