-- A name, version or zxid that comes back belongs to another node.
local processes = require("zklua.sim.process")
local servers = require("zklua.sim.server")
local worlds = require("zklua.scheduler.sim_world")

-- Runs fn(zk, c, operator, server) in virtual time.
local function simulated(fn)
  return function()
    local world = worlds.new({ seed = 1 })
    local server = servers.new(world)
    local process = processes.start(world, { name = "program", servers = "10.0.0.1",
      connect = { session_timeout = 4, log = function() end }, main = function(zk)
        fn(zk, assert(zk.connect()), assert(zk.connect()), server)
      end })
    while process.status == nil and world.time < 600 and world:step() do end
    assert.equal(0, process.status, process.failure)
    assert.same({}, process.errors)
  end
end

local function replace(c, path, data, options)
  assert(c:transaction():delete(path):create(path, data, options):commit())
end

-- Makes `c` run fn() once, after the next call of `method` that `matches` has its reply.
local function after(c, method, matches, fn)
  local original = c[method]
  c[method] = function(self, first, ...)
    local results = { original(self, first, ...) }
    if matches(first) then
      c[method] = nil
      fn()
    end
    return results[1], results[2], results[3]
  end
end

describe("on a rebuilt server that repeats zxids", function()
  -- Calls write(c, "old") and look(), which follows what was written and returns a function that reads it. Then the
  -- server loses everything, and write(c, "new") gets the same zxid before the follower is back.
  local function case(name, write, look, expected)
    it(name, simulated(function(zk, c, _, server)
      local function fill(value)
        local writer = assert(zk.connect())
        assert(writer:ensure("/a"))
        repeat until assert(writer:set("/a", "")).mzxid % 2 ^ 32 >= 20
        write(writer, value)
        return assert(writer:exists("/a/" .. assert(writer:children("/a"))[1])).mzxid
      end
      local zxid = fill("old")
      local read = look(zk, c)
      zk.sleep(1)
      assert.equal(expected or "old", read())
      server.world:at(0, function()
        server:crash()
        server.log, server.durable = {}, 0
        server.world:at(server.world.time + 6, server.start, server)
      end)
      zk.sleep(5.9)
      c:present_session().driver.not_before = zk.now() + 3
      assert.equal(zxid, fill("new"))
      zk.sleep(10)
      assert.equal("new", read())
    end))
  end

  local function write(c, value)
    assert(c:create("/a/b", value, { ephemeral = true }))
  end

  local function last_of(zk, source, field)
    local last
    zk.spawn(source.each, source, function(value)
      last = field and value[1] and value[1][field] or value
    end)
    return function() return last end
  end

  case("a cache has the new data", write, function(_, c)
    local cache = c:cache("/a")
    return function() return (cache:get("/b")) end
  end)

  case("a live value reports the change", write, function(zk, c)
    return last_of(zk, assert(c:live("/a/b")))
  end)

  case("a subscriber gets the new settings", write, function(zk, c)
    return last_of(zk, c:settings("/a/b"))
  end)

  case("a group has the new member", write, function(zk, c)
    return last_of(zk, c:group("/a"):changes(), "data")
  end)

  case("a service has the new instance", function(c, value)
    assert(c:discovery("/"):register("a", { id = "b", address = value, port = 1 }))
  end, function(_, c)
    local services = c:discovery("/")
    return function() return assert(services:pick("a")).address end
  end)
end)

describe("a member", function()
  it("does not delete a node that replaces its own during close", simulated(function(_, c, operator)
    local member = assert(c:member("/g/m", "1"))
    assert(member:set("2"))
    after(c, "exists", function() return member._closed end, function()
      replace(operator, "/g/m", "theirs", { ephemeral = true })
    end)
    assert(member:close())
    assert.equal("theirs", (operator:get("/g/m")))
  end))
end)

describe("settings that were copied with their history", function()
  it("do not take the original's record for their present version", simulated(function(_, c)
    assert(c:create("/copy", "copied"))
    assert(c:create("/copy/history/0000000000", "bob\n\n\nfirst", { parents = true }))
    local settings = c:settings("/copy")
    local history = assert(settings:history())
    assert.same({ 1, "copied" }, { #history, history[1].data, history[1].author })
    assert.equal(1, settings:publish("next"))
    assert(settings:roll_back(0))
    assert.equal("copied", (c:get("/copy")))
  end))
end)

describe("a journal that is deleted and created again", function()
  local function begin_again(c, count)
    assert(c:delete("/log", { recursive = true, missing_ok = true }))
    for i = 0, count - 1 do
      assert(c:journal("/log"):append("new " .. i))
    end
  end

  it("is read in order", simulated(function(_, c, operator)
    local journal, seen = c:journal("/log"), {}
    assert(journal:append("old 0"))
    assert(journal:append("old 1"))
    assert(journal:each("r", function() return true end))
    local read = journal._read
    function journal._read(...)
      journal._read = nil
      begin_again(operator, 3)
      return read(...)
    end
    assert(journal:each("r", function(entry)
      seen[#seen + 1] = entry.data
      return entry.number == 2 or nil
    end))
    assert.same({ "new 0", "new 1", "new 2" }, seen)
  end))

  it("keeps its entries if the old one was being trimmed", simulated(function(zk, c, operator)
    for _ = 1, 8 do
      assert(operator:journal("/log"):append("old"))
    end
    zk.sleep(20)
    after(c, "exists", function(path) return path == "/log/entry-0000000004" end, function()
      begin_again(operator, 8)
    end)
    assert(c:journal("/log", { keep = 10 }):append("last"))
    assert.equal(8, #assert(operator:journal("/log"):read()))
  end))
end)

describe("a task whose name is used again", function()
  local NAME = "job-0000000000"

  local function work(zk, c, handler, results)
    local tasks = c:tasks("/app")
    zk.spawn(tasks.work, tasks, { settle = 0, results = results, handlers = { job = handler } })
    return tasks
  end

  local function echo(task)
    return task.data
  end

  local function begin_again(c, data)
    assert(c:delete("/app/Tasks", { recursive = true }))
    assert.equal(NAME, c:tasks("/app"):submit("job", data))
  end

  it("is not completed by the earlier task's handler", simulated(function(zk, c, operator)
    local tasks = work(zk, c, function(task)
      if task.data == "old" then
        replace(operator, "/app/Tasks/" .. NAME, "new")
      end
      return task.data
    end)
    assert(tasks:submit("job", "old"))
    zk.sleep(5)
    assert.equal("new", tasks:result(NAME))
  end))

  it("stops the earlier task's handler", simulated(function(zk, c, operator)
    local tasks = work(zk, c, function(task)
      zk.sleep(task.data == "old" and 1000 or 0)
      return task.data
    end)
    assert(tasks:submit("job", "old"))
    zk.sleep(1)
    replace(operator, "/app/Tasks/" .. NAME, "new")
    assert.equal("new", tasks:result(NAME, 5))
  end))

  it("does not have the earlier task's status or result", simulated(function(zk, c, operator)
    local tasks = work(zk, c, echo)
    assert.equal("old", tasks:result(assert(tasks:submit("job", "old"))))
    tasks:close()
    begin_again(operator, "new")
    assert.same({ { name = NAME, kind = "job", state = "waiting", tries = 0, text = "" } }, tasks:list())
    local waiter = zk.spawn(tasks.result, tasks, NAME)
    zk.sleep(1)
    assert(operator:delete("/app/Tasks/" .. NAME))
    assert.equal("NONODE", select(4, waiter:wait()))
  end))

  it("does not give its result to a caller that waits for the earlier task", simulated(function(zk, c, operator)
    local tasks = c:tasks("/app")
    local waiter = zk.spawn(tasks.result, tasks, (assert(tasks:submit("job", "old"))))
    zk.sleep(1)
    replace(operator, "/app/Tasks/" .. NAME, "new")
    work(zk, c, echo)
    assert.equal("NONODE", select(4, waiter:wait()))
  end))

  it("keeps its result longer than earlier tasks with higher numbers", simulated(function(zk, c, operator)
    local tasks = work(zk, c, echo)
    for _ = 1, 3 do
      assert(tasks:result(assert(tasks:submit("job", "old"))))
    end
    begin_again(operator, "new")
    assert.equal("new", tasks:result(NAME))
    tasks:close()
    work(zk, c, echo, 1)
    zk.sleep(1)
    assert.same({ NAME }, operator:children("/app/Status"))
  end))

  it("is run by a worker whose pool was deleted", simulated(function(zk, c, operator)
    local tasks = work(zk, c, echo)
    zk.sleep(1)
    assert(operator:delete("/app", { recursive = true }))
    assert.equal("new", tasks:result(assert(tasks:submit("job", "new")), 5))
  end))
end)
