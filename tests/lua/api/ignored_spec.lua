-- Arguments and options that have no effect are reported, and correct programs stay silent.
local facades = require("zklua.facade")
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

  -- Calls with `bogus = 1` in a table at `position`, and returns the warnings and the error. No call waits.
  local function probe(position, fn, ...)
    local arguments, first = { ... }, select("#", ...)
    arguments[first + position] = { bogus = 1 }
    local _, problem = pcall(zk.runtime.timeout, zk.runtime, 0, fn, unpack(arguments, 1, first + position))
    return texts() .. "\n" .. tostring(problem)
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
          assert.matches("option", probe(count + 1, object[method], object))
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
    if class and (parameters == "options" or parameters == "path, options") then
      it("is reported or refused among the options of " .. name, function()
        for _, make in ipairs(OBJECTS[class]) do
          start()
          local object = assert(make(c, zk))
          assert.matches("bogus", count == 1 and probe(1, object[method], object)
            or probe(1, object[method], object, "/a"))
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
    ["c:multilock ignores the option container"] = function()
      return c:multilock({ c:lock("/l") }, { container = false })
    end,
    ["zk.connect ignores the option servers"] = function() return zk.connect("memory:", { servers = "memory:1" }) end,
    ["zk.run ignores the option limit"] = function() return zk.run({ "true" }, { stdout = "inherit", limit = 1 }) end,
    ["this call ignores the option timeout"] = function()
      return c:exists("/", { timeout = 60, deadline = zk.now() + 60 })
    end,
    ["c:election ignores the option dialect"] = function()
      return c:election("/e", { mode = "static", dialect = "curator" })
    end,
    ["c:election ignores the option id"] = function() return c:election("/e", { id = "a", data = "b" }) end,
    ["register ignores the option scheme"] = function() return c:discovery("/d"):register("s", { scheme = "tri" }) end,
    ["register ignores the option id"] = function()
      return c:discovery("/d", { dialect = "dubbo" }):register("s", { id = "a" })
    end,
    ["queue:each ignores the option pause"] = function()
      return c:queue("/q", { lease = false }):each(nothing, { pause = 1, wait = 0 })
    end,
  }) do
    it("is reported, and the call succeeds: " .. expected, function()
      assert(call())
      assert.equal(1, #warnings, texts())
      assert.matches(expected, warnings[1], 1, true)
    end)
  end

  it("is an error if it is an unknown option, or a key inside a list", function()
    assert.has_error(function() item(c):retry(5) end)
    assert.has_error(function() c:queue("/q"):items(5) end)
    assert.has_error(function() c:election("/e"):campaign(tostring, 5) end)
    assert.has_error(function() c:gate("/g", { container = true }) end)
    assert.has_error(function() c:multilock({ "/l" }, { container = true, wait = 1, id = "a" }) end)
    assert.has_error(function() c:multilock{ "/l", wait = 1 } end)
    assert.has_error(function() zk.run{ "true", timeout = 1 } end)
    assert.has_error(function() c:queue("/q"):put_all{ "a", delay = 5 } end)
    assert.has_error(function() c:partition("/p", { "a", weight = 2 }) end)
    assert.has_error(function() c:read_many{ { "get", "/", watch = nothing } } end)
    assert.has_error(function() c:read_many({}, { bogus = 1 }) end)
    assert.has_error(function() zk.connect{ "memory:", id = "a" } end)
  end)

  it("is reported among the settings of TLS", function()
    local tls = require("zklua.session.tls")
    tls.report_ignored(c, "zk.connect", { ca = "ca.pem", ca_password = "a", cert = "me.pem", password = "b" })
    tls.report_ignored(c, "zk.connect", { ca = "ca.pem", verify = false })
    tls.report_ignored(c, "zk.connect", { ca_password = "a", password = "b" })
    assert.equal("tls.ca tls.ca_password tls.password ", (texts():gsub("[^\n]-option (%S+)[^\n]*\n?", "%1 ")))
  end)

  it("is not found in an option that restates the default, or has another effect", function()
    assert(c:discovery("/d", { dialect = "dubbo" }):register("s", { consumer = true, scheme = "consumer" }))
    c:election("/e", { mode = "static", dialect = "kazoo" })
    assert.same({}, warnings)
  end)

  it("is an error where no release accepted it", function()
    assert.error_matches(function() c:queue("/q", { lease = false }):each(nothing, { isolate = 1 }) end,
      "isolate requires leases")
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
