-- The task coordinator in one program. tests/sim/tasks_trial.lua has what goes wrong.
local command = require("zklua.recipes.tasks.command")
local zk = require("zklua")

local ROOT = "/app"

describe("tasks", function()
  local server, c, tasks, logged

  local function it_can(what, fn)
    it(what, zk.test(function()
      server, logged = zk.server(), {}
      c = server:client()
      tasks = c:tasks(ROOT)
      fn()
    end, { timeout = 60 }))
  end

  -- A worker that has begun; what `work` returns comes from its `task`.
  local function worker(name, options)
    local client = server:client({ id = name, on_error = function(message)
      logged[#logged + 1] = message
    end, log = function(level, message)
      logged[#logged + 1] = level == "warning" and message or nil
    end })
    local all = { id = name, settle = 0.03, pause = 0.01 }
    for key, value in pairs(options) do
      all[key] = value
    end
    local mine = client:tasks(ROOT)
    return { client = client, tasks = mine, task = zk.spawn(function()
      return mine:work(all)
    end) }
  end

  it_can("be closed while their worker waits for a server", function()
    server:stop()
    local task = zk.spawn(tasks.work, tasks, { handlers = { job = function() end } })
    assert(zk.sleep(0.01) and tasks:close())
    assert.same({ true, true }, { task:wait(10) })
  end)

  it_can("not be run with an invalid balance, drain or timeout", function()
    assert.error_matches(function() tasks:work({ handlers = {}, balance = "member" }) end,
      'balance must be true, false or "members", not "member"')
    assert.error_matches(function() tasks:work({ handlers = {}, drain = -1 }) end, "drain must not be negative")
    assert.error_matches(function() tasks:work({ handlers = {}, timeout = 0 }) end, "timeout must be greater than 0")
  end)

  -- Who runs what: worker -> how many. A task is listed as running before its handler starts.
  local function shares()
    local counts = {}
    for _, task in ipairs(assert(tasks:list())) do
      if task.state == "running" then
        counts[task.worker] = (counts[task.worker] or 0) + 1
      end
    end
    return counts
  end

  local function eventually(wanted, look)
    local deadline, seen = zk.now() + 25, nil
    repeat
      assert(zk.sleep(0.005))
      seen = look()
    until pcall(assert.same, wanted, seen) or zk.now() > deadline
    assert.same(wanted, seen)
  end

  local function endless(task)
    while task.held:sleep(1) do end
  end

  it_can("be done, and have results", function()
    worker("ann", { handlers = { crawl = function(task)
      assert(task:report("half"))
      return task.kind .. " " .. task.data
    end, nothing = function() end } })
    local name = assert(tasks:submit("crawl", "example.org"))
    assert.equal("crawl-0000000000", name)
    assert.equal("crawl example.org", assert(tasks:result(name, 5)))
    assert.equal("", assert(tasks:result(assert(tasks:submit("nothing")), 5)))
    local list = assert(tasks:list())
    assert.same({ name = name, kind = "crawl", state = "done", tries = 1, worker = "ann",
      text = "crawl example.org" }, { name = list[1].name, kind = list[1].kind, state = list[1].state,
      tries = list[1].tries, worker = list[1].worker, text = list[1].text, reason = list[1].reason })
    assert.same({}, assert(c:children(ROOT .. "/Tasks")))
  end)

  it_can("be commands, which read the data and write the result", function()
    worker("ann", { tries = 1, handlers = { sort = { "sort" }, ["*"] = { "sh", "-c", "echo $ZKLUA_TASK; exit 3" } } })
    assert.equal("a\nb", assert(tasks:result(assert(tasks:submit("sort", "b\na\n")), 5)))
    assert.equal("", assert(tasks:result(assert(tasks:submit("sort", "\n\n")), 5)))
    local _, message, code = tasks:result(assert(tasks:submit("other", "rm -rf /")), 5)
    assert.equal("EXHAUSTED", code)
    assert.matches("sh: exit status 3$", message)
  end)

  it_can("be commands, which get the fencing token in decimal too", function()
    worker("ann", { handlers = { token = { "printenv", "ZKLUA_TOKEN", "ZKLUA_TOKEN_DECIMAL" } } })
    local hexadecimal, decimal = assert(tasks:result(assert(tasks:submit("token")), 60)):match("^0x(%x+)\n(%d+)$")
    assert.equal(tonumber(hexadecimal, 16), tonumber(decimal))
  end)

  it_can("be commands, which end before another has the task", function()
    local trapped = os.tmpname()
    assert(os.remove(trapped))
    local serve = { "sh", "-c", "trap 'sleep 0.1; exit' TERM; : >$0; while :; do sleep 0.01; done", trapped }
    worker("ann", { handlers = { serve = serve } })
    local name = assert(tasks:submit("serve"))
    eventually({ ann = 1 }, shares)
    eventually(true, function() return os.remove(trapped) end)
    local asked = zk.now()
    assert(tasks:remove(name))
    eventually({}, function() return c:children(ROOT .. "/Locks/" .. name) end)
    assert.is_true(zk.now() - asked >= 0.1)
  end)

  it("that are commands end before the session can", zk.test(function()
    local tries, held = 0, nil
    repeat -- a machine that stands still just then has both end together
      local there = zk.server()
      held = assert(there:client({ session_timeout = 1, timeout = 25 }):lock("/l"):acquire())
      there:stop()
      local _, message, code = command(zk.runtime, { "sleep", "60" }, held, {})
      assert.equal("LOST", code)
      assert.matches("no answer from ZooKeeper, so sleep was ended", message)
      tries = tries + 1
    until held:valid() or tries == 5
    assert.is_true(held:valid())
  end, { timeout = 60 }))

  it_can("come from anybody who makes a node, and stop when it is deleted", function()
    local started, ended = zk.event(), zk.event()
    worker("ann", { handlers = { watch = function(task)
      started:set()
      endless(task)
      ended:set()
    end } })
    assert(c:create(ROOT .. "/Tasks/watch", "x", { parents = true }))
    assert.is_true(started:wait(25))
    assert.same({ ann = 1 }, shares())
    assert(c:delete(ROOT .. "/Tasks/watch"))
    assert.is_true(ended:wait(25))
    eventually({}, function() return c:children(ROOT .. "/Status") end)
    assert.equal("NONODE", select(3, tasks:result("watch")))
  end)

  it_can("fail, be tried again after a pause, and be put aside with the reason", function()
    local tries = 0
    worker("ann", { tries = 2, handlers = { print = function()
      tries = tries + 1
      if tries % 2 == 0 then
        return nil, "no paper\nat all"
      elseif tries < 4 then
        error("no ink", 0)
      end
    end } })
    local name = assert(tasks:submit("print", "x"))
    local _, message, code = tasks:result(name, 5)
    assert.equal("EXHAUSTED", code)
    assert.equal("EXHAUSTED: task print-0000000000 has failed 2 times; the last attempt was by ann: no paper at all",
      message)
    assert.same({ "no ink", "task print-0000000000 has failed: no paper\nat all" }, logged)
    assert.same({ name }, assert(c:children(ROOT .. "/Failed")))
    assert.equal("failed", assert(tasks:list())[1].state)
    tries = 4
    assert(tasks:retry(name))
    assert.equal("", assert(tasks:result(name, 5)))
    assert.equal("NONODE", select(3, tasks:retry(name)))
  end)

  it_can("be taken over, with the progress, from a worker that dies", function()
    local seen = {}
    local function job(task)
      local attempt = { task.held._client.id, task.tries, task.progress }
      assert(task:report(task.held._client.id .. " was here"))
      seen[#seen + 1] = attempt
      endless(task)
    end
    local ann = worker("ann", { handlers = { job = job } })
    assert(tasks:submit("job"))
    eventually(1, function() return #seen end)
    worker("bob", { handlers = { job = job } })
    server:expire(ann.client)
    ann.tasks:close()
    eventually({ { "ann", 1, "" }, { "bob", 2, "ann was here" } }, function() return seen end)
    assert.same({ bob = 1 }, shares())
  end)

  it_can("count the LOST of another lock as an attempt", function()
    local released, runs = assert(c:lock("/other"):acquire()), 0
    assert(released:release())
    worker("ann", { tries = 2, handlers = { write = function()
      runs = runs + 1
      return released:set("/other", "x")
    end } })
    local _, _, code = tasks:result(assert(tasks:submit("write")), { wait = 25 })
    assert.same({ 2, "EXHAUSTED" }, { runs, code })
  end)

  it_can("be put aside when they have cost too many workers their lives", function()
    local name = assert(tasks:submit("bomb"))
    local czxid = assert(c:exists(ROOT .. "/Tasks/" .. name)).czxid
    assert(c:create(ROOT .. "/Status/" .. name, ("running 2 %s victim\n\n"):format(zk.format_zxid(czxid)),
      { parents = true }))
    worker("ann", { tries = 2, handlers = { bomb = endless } })
    assert.matches("has failed 2 times; .* the last worker was killed", select(2, tasks:result(name, 5)))
  end)

  it_can("spend one try for each attempt whose lock another client deletes", function()
    local name, attempts = assert(tasks:submit("job")), {}
    worker("ann", { tries = 2, handlers = { job = function(task)
      attempts[#attempts + 1] = task.tries
      local lock = ROOT .. "/Locks/" .. name
      assert(c:delete(lock .. "/" .. assert(c:children(lock))[1]))
      endless(task)
    end } })
    assert.matches("^EXHAUSTED: .*has failed 3 times; .* or its lock$", (select(2, tasks:result(name))))
    assert.same({ 1, 2, 3 }, attempts) -- the last one is repeated alone
  end)

  it_can("be shared evenly, also with one who comes later", function()
    for _ = 1, 6 do
      assert(tasks:submit("serve"))
    end
    worker("ann", { handlers = { serve = endless } })
    eventually({ ann = 6 }, shares)
    worker("bob", { handlers = { serve = endless } })
    eventually({ ann = 3, bob = 3 }, shares)
    worker("cid", { handlers = { ["*"] = endless }, weight = 4 })
    eventually({ ann = 1, bob = 1, cid = 4 }, shares)
  end)

  it_can("stay with who has begun them", function()
    for _ = 1, 4 do
      assert(tasks:submit("serve"))
    end
    worker("ann", { balance = false, handlers = { serve = endless } })
    eventually({ ann = 4 }, shares)
    worker("bob", { balance = false, handlers = { serve = endless } })
    assert(zk.sleep(0.15))
    assert(tasks:submit("serve"))
    eventually({ ann = 4, bob = 1 }, shares)
  end)

  it_can("go to those who can do them, and not more than they want at a time", function()
    for _ = 1, 3 do
      assert(tasks:submit("paint"))
      assert(tasks:submit("print"))
    end
    worker("ann", { handlers = { paint = endless }, tasks = 2 })
    worker("bob", { handlers = { print = endless } })
    eventually({ ann = 2, bob = 3 }, shares)
    worker("cid", { handlers = { paint = endless } })
    eventually({ ann = 2, bob = 3, cid = 1 }, shares)
  end)

  it_can("go where a function says", function()
    local function policy(task, workers)
      for _, able in ipairs(workers) do
        if task.name:find(able.name, 1, true) then
          return able.name
        end
      end
    end
    for _, name in ipairs({ "for-ann", "for-bob", "for-bob-too", "for-eve" }) do
      assert(c:create(ROOT .. "/Tasks/" .. name, "", { parents = true }))
    end
    worker("ann", { policy = policy, handlers = { ["*"] = endless } })
    worker("bob", { policy = policy, handlers = { ["*"] = endless } })
    eventually({ ann = 1, bob = 2 }, shares)
  end)

  it_can("wait without their data in a worker's memory", function()
    local function heap_kb()
      collectgarbage()
      collectgarbage()
      return collectgarbage("count")
    end
    for i = 1, 40 do
      assert(tasks:submit("large", i .. ("x"):rep(100000)))
    end
    local before = heap_kb()
    worker("ann", { handlers = { small = function() return "done" end } })
    assert.equal("done", assert(tasks:result(assert(tasks:submit("small")), 30)))
    assert.is_true(heap_kb() - before < 2000)
  end)

  it_can("leave as many results as are wanted", function()
    worker("ann", { results = 2, tasks = 1, handlers = { x = function() return "y" end } })
    local name
    for _ = 1, 6 do
      name = assert(tasks:submit("x"))
      assert(tasks:result(name, 5))
    end
    assert.is_true(#assert(c:children(ROOT .. "/Status")) <= 4)
    assert.equal("y", assert(tasks:result(name)))
    assert(tasks:remove(name))
    assert.equal("NONODE", select(3, tasks:result(name)))
  end)

  it_can("be removed once if the reply is lost, and a new task of that name stays", function()
    local other, path = server:client(), ROOT .. "/Tasks/nightly"
    assert(other:create(path, "first", { parents = true }))
    local task = assert(other:live(path))
    local again = zk.spawn(function()
      task:wait(function(_, stat) return not stat end)
      assert(other:create(path, "second"))
    end)
    server:drop_reply(c)
    assert(tasks:remove("nightly"))
    assert(again:wait())
    assert.equal("second", (other:get(path)))
  end)

  it_can("be removed without permission to write below /zookeeper", function()
    local name = assert(tasks:submit("x"))
    assert(c:set_acl("/zookeeper", "read"))
    assert(tasks:remove(name))
    assert.same({}, assert(tasks:list()))
  end)

  it_can("bear what others write", function()
    assert(c:create(ROOT .. "/Workers/stranger", "0", { parents = true, ephemeral = true }))
    local name = assert(tasks:submit("x"))
    assert(c:create(ROOT .. "/Status/" .. name, "what is this", { parents = true }))
    worker("ann", { handlers = { x = function() return "y" end } })
    assert.equal("y", assert(tasks:result(name, 5)))
    assert.matches("^BADDATA: cannot parse /app/Status/x%-0000000000", logged[1])
    assert(c:set(ROOT .. "/Status/" .. name, "what is this"))
    assert.equal("BADDATA", select(3, tasks:result(name)))
  end)

  it_can("end with the client, and with the task", function()
    local ann, bob = worker("ann", { handlers = { x = endless } }), worker("bob", { handlers = { x = endless } })
    assert(tasks:submit("x"))
    assert(tasks:submit("x"))
    eventually({ ann = 1, bob = 1 }, shares)
    assert.equal("tasks /app, working on " .. ann.tasks._working[1]:mine()[1], tostring(ann.tasks))
    ann.client:close()
    assert.equal("CLOSED", select(4, ann.task:wait()))
    bob.task:cancel()
    assert.equal("CANCELLED", select(3, bob.task:wait()))
    assert.same({}, assert(c:children(ROOT .. "/Workers")))
    assert.equal("TIMEOUT", select(3, tasks:result("x-0000000000", 0.01)))
  end)
end)

describe("a handler that closes its worker", function()
  it("can make a last write, and its task is done", function()
    local world, _, start = require("support.world")()
    local process = start("main", function(sim)
      local c = assert(sim.connect())
      local tasks = c:tasks("/app")
      local name = assert(tasks:submit("job"))
      assert(tasks:work({ settle = 0, handlers = { job = function()
        tasks:close()
        return assert(c:create("/written"))
      end } }))
      assert.equal("/written", tasks:result(name, 0))
    end)
    world:run(100)
    assert.equal(0, process.status, process.failure)
  end)
end)
