-- Every option that the reference names is taken by the call that it names it for. The list of them
-- is read from the reference itself, so that what is written there later is tried as well.
local patience = require("support.patience")
local zk = require("zklua")

local REFERENCE = "lua/library/zklua.lua"

-- A value for each option, by class where one will not do.
local SAMPLES = {
  wait = 0, timeout = 5, deadline = math.huge, fail_fast = true, fresh = true, version = 0,
  create = true, recursive = true, missing_ok = true, ephemeral = true, sequential = true,
  container = true, ttl = 60, acl = "open", parents = true, data = true, children = false,
  default = "x", id = "me", dialect = "curator", sees = { "kazoo" }, reentrant = true,
  mode = "static", lease = false, limit = 10, parties = 1, strict = true,
  stdin = "", stdout = "capture", stderr = "capture", env = {}, cwd = "/", keep_daemons = true,
  session_timeout = 5, readonly = true, auth = { { "digest", "a:b" } }, on_expire = "stop",
  on_error = print, log = function() end, reply_max = 100000, request_max = "2M", parents_acl = true,
  watch = function() end, tasks = 2, tries = 2, pause = 0, repeatable = true, every = 60,
  check = tostring, file = "settings", author = "me", note = "why", by = "least", metadata = { zone = "a" }, keep = 60,
  step_down = function() end, permits = 1, count = 1, follow_config = true, state = "ready",
  encoding = "int32", block = 10, failover_delay = 2, max_block = 0, grace = 1, lease_renewal = "sync",
  backoff = 1, max_backoff = 2, drain = 1, isolate = 1, priority = 7, delay = 0.01, fallback = "web-1", force = true,
  replaces = { "0x1" }, weight = 2, settle = 0, handlers = { x = print }, results = 2, policy = print, balance = false,
}
local SAMPLES_OF = {
  ConnectOptions = { wait = false },
  ElectionOptions = { data = "10.0.0.1:80" },
  QueueOptions = { dialect = { prefix = "item-" } },
  RunOptions = { check = true },
}
local REQUIRED = { CreateOptions = { parents = true }, SetOptions = { create = true },
  UpdateOptions = { create = true }, BarrierOptions = { parties = 1 }, CountdownOptions = { count = 1 },
  EachOptions = { backoff = 1 }, OnceOptions = { backoff = 1 }, WorkOptions = { handlers = { x = print } } }

-- Options that name something else in this place, or are not in this version.
local SKIPPED = {
  ["zk.connect"] = { servers = true, tls = true, sasl = true, session = true },
  ["Discovery:pick"] = { key = true }, -- only with by = "hash"
  ["Server:client"] = { servers = true, tls = true, sasl = true, session = true },
}

local function failed_item(c)
  local queue = c:queue("/q")
  assert(queue:put("x"))
  assert(assert(queue:take()):fail("it is to"))
  return assert(queue:failed())[1]
end

-- Those whose way to the call asks the server already.
local PREPARED = { ["zk.connect"] = true, ["Server:client"] = true, ["Transaction:create"] = true,
  ["Held:set"] = true, ["Held:create"] = true, ["Held:delete"] = true, ["Member:set"] = true,
  ["ProtectedNode:predecessors"] = true }

-- How each call is made, on a client `c` that has a node /a.
local CALLS = {
  ["zk.connect"] = function(_, options, server)
    return zk.connect(server.connect_string, options)
  end,
  ["zk.run"] = function(_, options) return zk.run({ "true" }, options) end,
  ["Server:client"] = function(_, options, server) return server:client(options) end,
  ["Client:create"] = function(c, options) return c:create("/b", "x", options) end,
  ["Client:update"] = function(c, options) return c:update("/a", function() end, options) end,
  ["Client:set"] = function(c, options) return c:set("/a", "x", options) end,
  ["Client:set_acl"] = function(c, options) return c:set_acl("/a", "open", options) end,
  ["Client:cache"] = function(c, options) return c:cache("/a", options):ready() end,
  ["Client:sync"] = function(c, options) return c:sync("/", options) end,
  ["Client:supports"] = function(c, options) return c:supports("ttl", options) end,
  ["Client:whoami"] = function(c, options) return c:whoami(options) end,
  ["Client:config"] = function(c, options) return c:config(options) end,
  ["Client:reconfig"] = function(c, options) return c:reconfig({}, options) end,
  ["Client:read_many"] = function(c, options) return c:read_many({ { "get", "/a" } }, options) end,
  ["Client:add_auth"] = function(c, options) return c:add_auth("digest", "a:b", options) end,
  ["Client:member"] = function(c, options) return c:member("/m", "x", options) end,
  ["Transaction:create"] = function(c, options)
    return c:transaction():create("/b", "x", options):commit()
  end,
  ["Transaction:commit"] = function(c, options)
    return c:transaction():set("/a", "x"):commit(options)
  end,
  ["Held:set"] = function(c, options) return c:lock("/l"):acquire():set("/a", "x", options) end,
  ["Held:create"] = function(c, options)
    return c:lock("/l"):acquire():create("/b", "x", options)
  end,
  ["Held:delete"] = function(c, options) return c:lock("/l"):acquire():delete("/a", options) end,
  ["Lock:with"] = function(c, options) return c:lock("/l"):with(options, function() end) end,
  ["Semaphore:with"] = function(c, options)
    return c:semaphore("/s", { permits = 1 }):with(options, function() end)
  end,
  ["Multilock:with"] = function(c, options) return c:multilock({ "/l", "/m" }):with(options, function() end) end,
  ["Election:campaign"] = function(c, options) return c:election("/e"):campaign(function() end, options) end,
  ["Election:appoint"] = function(c, options) return c:election("/e"):appoint("me", options) end,
  ["Queue:put"] = function(c, options) return c:queue("/q"):put("x", options) end,
  ["Queue:put_all"] = function(c, options) return c:queue("/q"):put_all({ "x" }, options) end,
  ["Queue:remove"] = function(c, options)
    return c:queue("/q"):remove(c:queue("/q"):put("x", { fail_fast = true }) or "qn-0000000000", options)
  end,
  ["Queue:take"] = function(c, options)
    assert(c:queue("/q"):put("x"))
    return c:queue("/q"):take(options)
  end,
  ["Item:release"] = function(c, options) return c:queue("/q"):put("x") and c:queue("/q"):take():release(options) end,
  ["Item:retry"] = function(c, options) return c:queue("/q"):put("x") and c:queue("/q"):take():retry(options) end,
  ["Queue:each"] = function(c, options)
    local queue = c:queue("/q")
    assert(queue:put("x"))
    return queue:each(function() queue:close() end, options)
  end,
  ["Discovery:register"] = function(c, options) return c:discovery("/d"):register("s", {}, options) end,
  ["Discovery:instances"] = function(c, options) return c:discovery("/d"):instances("s", options) end,
  ["Discovery:pick"] = function(c, options) return c:discovery("/d"):pick("s", options) end,
  ["Settings:publish"] = function(c, options) return c:settings("/a"):publish("x", options) end,
  ["Settings:roll_back"] = function(c, options) return c:settings("/a"):roll_back(0, options) end,
  ["Journal:append"] = function(c, options) return c:journal("/j"):append("x", options) end,
  ["Journal:read"] = function(c, options) return c:journal("/j"):read(0, options) end,
  ["Client:share"] = function(c, options) return c:share("/s", options, function() return "x" end) end,
  ["Counter:add"] = function(c, options) return c:counter("/n"):add(1, options) end,
  ["Counter:set"] = function(c, options) return c:counter("/n"):set(1, options) end,
  ["Counter:reserve"] = function(c, options) return c:counter("/n"):reserve(1, options) end,
  ["Countdown:report"] = function(c, options)
    return c:countdown("/c", { count = 1 }):report(nil, options)
  end,
  ["Countdown:wait"] = function(c, options)
    local countdown = c:countdown("/c", { count = 1 })
    assert(countdown:report())
    return countdown:wait(options)
  end,
  ["MemberGroup:join"] = function(c, options) return c:group("/g"):join("ann", "", options) end,
  ["MemberGroup:wait"] = function(c, options) return c:group("/g"):wait(0, options) end,
  ["Client:partition"] = function(c, options) return c:partition("/p", { "x" }, options) end,
  ["Tasks:remove"] = function(c, options) return c:tasks("/t"):remove("x-1", options) end,
  ["Tasks:retry"] = function(c, options) return c:tasks("/t"):retry("x-1", options) end,
  ["Member:set"] = function(c, options) return assert(assert(c:member("/m", "x")):set("y", options)) end,
  ["ProtectedNode:predecessors"] = function(c, options)
    return assert(assert(c:create_protected("/l/lock-")):predecessors(options))
  end,
  ["ProtectedNode:wait_for"] = function(c, options)
    local first, second = assert(c:create_protected("/l/lock-")), assert(c:create_protected("/l/lock-"))
    assert(first:delete())
    return assert(second:wait_for(first.name, options))
  end,
  ["Held:with"] = function(c, options) return assert(c:lock("/l"):acquire():with(options, function() end)) end,
  ["Once:run"] = function(c, options) return assert(c:once("/o"):run(options, function() end)) end,
  ["FailedItem:done"] = function(c, options) return assert(failed_item(c):done(options)) end,
  ["FailedItem:release"] = function(c, options) return assert(failed_item(c):release(options)) end,
  ["Tasks:submit"] = function(c, options) return c:tasks("/t"):submit("x", "", options) end,
  ["Tasks:result"] = function(c, options)
    local tasks = c:tasks("/t")
    local task = assert(tasks:submit("x"))
    assert(tasks:remove(task))
    return select(3, tasks:result(task, options)) == "NONODE"
  end,
  ["Tasks:work"] = function(c, options)
    local tasks = c:tasks("/t")
    zk.spawn(tasks.close, tasks)
    return tasks:work(options)
  end,
  ["Client:multilock"] = function(c, options) return c:multilock({ "/l" }, options) end,
  ["Barrier:leave"] = function(c, options)
    local barrier = c:barrier("/b", { parties = 1 })
    assert(barrier:enter())
    return barrier:leave(options)
  end,
}
local MAKERS = {
  Lock = function(c) return c:lock("/l") end,
  Election = function(c) return c:election("/e") end,
  Queue = function(c) return c:queue("/q") end,
  Barrier = function(c) return c:barrier("/b", { parties = 1 }) end,
  Counter = function(c) return c:counter("/n") end,
  Countdown = function(c) return c:countdown("/c", { count = 1 }) end,
  MemberGroup = function(c) return c:group("/g") end,
  Gate = function(c) return c:gate("/gate") end,
  Ids = function(c) return c:ids("/n") end,
  Once = function(c) return c:once("/o") end,
  Semaphore = function(c) return c:semaphore("/s", { permits = 1 }) end,
  Multilock = function(c) return c:multilock({ "/l", "/m" }) end,
  Discovery = function(c) return c:discovery("/d") end,
  Settings = function(c) return c:settings("/a") end,
  Journal = function(c) return c:journal("/j") end,
  Tasks = function(c) return c:tasks("/t") end,
}

-- How a call is made that takes no more than options, or c:get(path, options).
local function call_of(name)
  local class, method = name:match("^(%a+):([%w_]+)$")
  return CALLS[name] or class == "Client" and function(c, options)
    return c[method](c, "/a", options)
  end or MAKERS[class] and function(c, options)
    local object = MAKERS[class](c)
    return object[method](object, options)
  end
end

-- The fields of each class, those of its parent among them; name -> class of the options of each
-- call; and those that take a number in their place.
local function read_reference()
  local classes, calls, timed, parents_of = {}, {}, {}, {}
  local class, options, number
  for line in io.lines(REFERENCE) do
    local name, parents = line:match("^%-%-%-@class zklua%.(%w+)(.*)")
    if name then
      class = {}
      classes[name], parents_of[name] = class, parents
    elseif line:match("^%-%-%-@field ([%w_]+)") then
      class[line:match("^%-%-%-@field ([%w_]+)")] = true
    elseif line:match("^%-%-%-@param options zklua%.") then
      options, number = line:match("^%-%-%-@param options zklua%.(%w+)(|?n?u?m?b?e?r?)")
    elseif line:match("^function ") then
      local call = line:match("^function ([%w_.:]+)")
      calls[call] = options
      timed[call] = calls[call] and number == "|number" or nil
      options = nil
    end
  end
  local function inherit(name) -- a parent can be declared after its child
    for parent in parents_of[name]:gmatch("zklua%.(%w+)") do
      for field in pairs(inherit(parent)) do
        classes[name][field] = true
      end
    end
    return classes[name]
  end
  for name in pairs(classes) do
    inherit(name)
  end
  return classes, calls, timed
end

describe("an option of", function()
  local classes, calls, timed = read_reference()
  for name, class in pairs(calls) do
    it(name, patience.test(function()
      for option in pairs(classes[class]) do
        if not (SKIPPED[name] or {})[option] then
          local server = zk.server()
          local c = assert(server:client())
          assert(c:create("/a", "x"))
          local sample = (SAMPLES_OF[class] or {})[option]
          if sample == nil then
            sample = SAMPLES[option]
          end
          assert(sample ~= nil, "no sample of " .. option)
          local options = { [option] = sample }
          for required, value in pairs(REQUIRED[class] or {}) do
            options[required] = not (SKIPPED[name] or {})[required] and value or nil
          end
          local ok, message = pcall(call_of(name), c, options, server)
          assert(ok, ("%s: %s"):format(option, tostring(message)))
          server:close()
        end
      end
    end))
  end

  for name, class in pairs(calls) do
    if classes[class].fail_fast and not PREPARED[name] and name ~= "Client:supports" then
      it(name .. " limits its wait for a connection", patience.test(function()
        local server = zk.server()
        local c = assert(server:client())
        server:stop()
        while c:state() == "connected" do
          zk.pause()
        end
        local code = select(3, call_of(name)(c, { fail_fast = true }, server))
        assert.equal("NOTCONNECTED", code)
        code = select(3, call_of(name)(c, { timeout = 0.01 }, server)) -- the client's is longer than a test's
        assert.is_true(code == "NOTCONNECTED" or code == "TIMEOUT", code)
        server:close()
      end))
    end
  end

  -- It needs no connection once it has had one.
  it("Client:supports limits its wait for the first connection", patience.test(function()
    local c = assert(zk.connect("127.0.0.1:" .. require("support.apache").unused_port(), { wait = false }))
    assert.equal("NOTCONNECTED", select(3, c:supports("ttl", { fail_fast = true })))
    local code = select(3, c:supports("ttl", { timeout = 0.01 }))
    assert.is_true(code == "NOTCONNECTED" or code == "TIMEOUT", code)
    c:close(0)
  end))

  it("what was made before limits its wait for a connection", patience.test(function()
    local server = zk.server()
    local c = assert(server:client())
    local member, failed = assert(c:member("/m", "x")), failed_item(c)
    local node = assert(c:create_protected("/l/lock-"))
    server:stop()
    while c:state() == "connected" do
      zk.pause()
    end
    for _, answer in ipairs({ { member:set("y", { fail_fast = true }) }, { member:set("y", { timeout = 0.01 }) },
      { failed:done(0.01) }, { failed:release({ timeout = 0.01 }) },
      { node:predecessors({ fail_fast = true }) }, { node:predecessors({ timeout = 0.01 }) } }) do
      assert.is_true(answer[3] == "NOTCONNECTED" or answer[3] == "TIMEOUT", answer[2])
    end
    server:close()
  end))

  for name in pairs(timed) do
    it(name .. " may be a number of seconds", patience.test(function()
      local server = zk.server()
      call_of(name)(assert(server:client()), 5, server)
      server:close()
    end))
  end

  it("Lock:try that is over without an answer says so, and leaves nothing", patience.test(function()
    local server = zk.server()
    local observer = assert(server:client())
    assert(observer:ensure("/l"))
    for _, make in ipairs({ function(c) return c:lock("/l") end, function(c) return c:multilock({ "/l" }) end,
      function(c) return c:semaphore("/l", { permits = 1 }) end }) do
      local c = assert(server:client())
      server:delay(c, 60)
      local held, message, code = patience.until_message(0.01, "TIMEOUT:", function(timeout)
        return make(c):try({ timeout = timeout }) -- NOTCONNECTED if the time was up before the request was sent
      end)
      assert.same({ nil, "TIMEOUT" }, { held, code }, message)
      server:delay(c, 0)
      server:cut(c)
    end
    repeat
      local left = 0
      for _, path in ipairs({ "/l", "/l/locks", "/l/leases" }) do
        for _, name in ipairs(observer:children(path) or {}) do
          left = left + (name:find("^_c_") and 1 or 0)
        end
      end
    until left == 0 or not zk.sleep(0.01)
    server:close()
  end))

  it("Lock:acquire that is a number is how long to wait", patience.test(function()
    local server = zk.server()
    local held = assert(server:client():lock("/l"):acquire(25))
    assert.equal("BUSY", select(3, server:client():lock("/l"):acquire(0.01)))
    assert(held:release())
    server:close()
  end))
end)
