-- Workers of c:tasks through deploys and balancing, in virtual time. cli/runner/drain_spec.lua has real signals.
local new_world = require("support.world")

describe("a pool of tasks", function()
  local world, server, start, processes, starts, warnings, returned, fails_fast

  before_each(function()
    world, server, start = new_world()
    processes, starts, warnings, returned, fails_fast = {}, {}, {}, {}, nil
  end)

  after_each(function()
    for _, process in pairs(processes) do
      assert.is_nil(process.failure)
    end
  end)

  local function pass(seconds)
    world:run(world.time + seconds)
  end

  local function operate(fn)
    local result
    local process = start("operator", function(zk)
      local c = assert(zk.connect())
      result = fn(c:tasks("/app"), c)
    end)
    pass(0.3)
    assert.equal(0, process.status, process.failure)
    return result
  end

  -- A task's data is "LABEL SECONDS", and ends in "!" if it fails. `starts` has the attempts of each label.
  local function submit(data, kind)
    return operate(function(tasks) return assert(tasks:submit(kind or "job", data)) end)
  end

  local function workers_of(label)
    local names = {}
    for i, attempt in ipairs(starts[label] or {}) do
      names[i] = attempt.worker
    end
    return table.concat(names, " ")
  end

  local function states()
    return operate(function(tasks)
      local list = {}
      for i, task in ipairs(assert(tasks:list())) do
        list[i] = ("%s %d"):format(task.state, task.tries)
      end
      return table.concat(list, ", ")
    end)
  end

  local function worker(name, options, kinds)
    local function handler(task)
      local label, seconds, fails = task.data:match("^(%S+) ([%d.]+)(!?)$")
      starts[label] = starts[label] or {}
      table.insert(starts[label], { worker = name, time = world.time })
      task.held:sleep(tonumber(seconds))
      if fails == "!" then
        return nil, "it fails"
      end
      return label
    end
    local all = { id = name, handlers = {} }
    for kind in (kinds or "job"):gmatch("%S+") do
      all.handlers[kind] = handler
    end
    for key, value in pairs(options or {}) do
      all[key] = value
    end
    local process = start(name, function(zk)
      local c = assert(zk.connect({ fail_fast = fails_fast, log = function(level, message)
        warnings[#warnings + 1] = level == "warning" and message or nil
      end }))
      local ok, _, code = c:tasks("/app"):work(all)
      returned[name] = ok or code
    end)
    process.scheduler.sigterm = function(on_signal)
      function process.terminate()
        process.scheduler.daemon(function() on_signal(process.scheduler.now()) end)
      end
      return { defer = function() end, resume = function() end }
    end
    processes[name] = process
    pass(0.2)
  end

  local function workers(options)
    worker("a", options)
    worker("b", options)
    pass(2)
  end

  local function terminate(name)
    processes[name].terminate()
    pass(0.2)
  end

  describe("whose short tasks end on one worker", function()
    local function unbalance(options)
      workers(options)
      for i = 1, 4 do
        submit(("long%d 100"):format(i))
        submit(("short%d 10"):format(i))
      end
      pass(20)
      return ("%s, %s, %s"):format(workers_of("long2"), workers_of("long3"), workers_of("long4"))
    end

    it("moves no running task by default, and at a join only to the new worker", function()
      assert.equal("a, a, a", unbalance({}))
      worker("other", {}, "other")
      pass(2)
      processes.other:interrupt()
      pass(2)
      assert.same({ "a", "a" }, { workers_of("long3"), workers_of("long4") })
      worker("c")
      pass(2)
      assert.same({ "a", 2, 2 }, { workers_of("long2"), #starts.long3, #starts.long4 })
      assert.same({}, warnings)
    end)

    it("moves none even at a join if the worker has a limit", function()
      assert.equal("a, a, a", unbalance({ tasks = 8 }))
      worker("c", { tasks = 8 })
      pass(5)
      assert.equal("a", workers_of("long4"))
    end)

    it("moves them only at a change of the workers with a policy", function()
      local options = { tasks = 8, policy = require("zklua.contender.shares").fewest }
      assert.equal("a, a, a", unbalance(options))
      worker("c", options)
      pass(2)
      assert.equal(2, #starts.long4)
    end)

    it("moves them with balance = true, also with a limit", function()
      assert.equal("a, a b, a b", unbalance({ balance = true, tasks = 8 }))
    end)

    it('moves them only when a worker joins or leaves with balance = "members"', function()
      assert.equal("a, a, a", unbalance({ balance = "members" }))
      worker("other", { balance = "members" }, "other")
      pass(2)
      assert.same({ "a b", "a b" }, { workers_of("long3"), workers_of("long4") })
      operate(function(tasks) assert(tasks:remove("job-0000000004") and tasks:remove("job-0000000006")) end)
      pass(5)
      assert.equal("a", workers_of("long2"))
      processes.other:interrupt()
      pass(2)
      assert.same({ "a b", {} }, { workers_of("long2"), warnings })
    end)
  end)

  it("moves tasks to each worker that joins", function()
    worker("a")
    for i = 1, 6 do
      submit(("long%d 100"):format(i))
    end
    worker("b")
    pass(5)
    worker("c")
    pass(5)
    assert.same({ "a b", "a c" }, { workers_of("long4"), workers_of("long3") })
  end)

  it("moves a task to a new worker if the handler stops slowly", function()
    worker("a", { handlers = { job = function(task)
      task.held:sleep(100)
      processes.a.zk.shield(processes.a.zk.sleep, 15)
    end } })
    submit("first 100")
    submit("second 100")
    pass(1)
    worker("b")
    pass(13)
    submit("unhandled 0", "other")
    pass(5)
    assert.equal("b", workers_of("second"))
  end)

  it('balances in two rounds after a join with balance = "members"', function()
    local options = { balance = "members" }
    worker("a", options, "job x")
    worker("b", options)
    pass(2)
    for i = 1, 8 do
      submit(("task%d 100"):format(i), i <= 4 and "x" or "job")
    end
    worker("c", options, "x")
    pass(5)
    assert.equal("b a", workers_of("task8"))
  end)

  it("moves a task on only after the one that replaces it has arrived", function()
    worker("a", { balance = true, handlers = { x = function(task)
      task.held:sleep(100)
      processes.a.zk.shield(processes.a.zk.sleep, 5)
    end } })
    for i = 1, 4 do
      submit(("x%d 100"):format(i), "x")
    end
    worker("b", { balance = true }, "y")
    worker("c", { balance = true }, "y")
    for i = 1, 4 do
      submit(("y%d 100"):format(i), "y")
    end
    processes.b:interrupt()
    pass(0.2)
    worker("b", { balance = true }, "x y")
    pass(20)
    for i = 1, 4 do
      assert.is_true(#starts["y" .. i] <= 3, workers_of("y" .. i))
    end
  end)

  it("does not move a last attempt at a join by default", function()
    worker("a", { tries = 2, pause = 0 })
    submit("long 100")
    submit("mail 5!")
    pass(7)
    worker("b", { tries = 2 })
    pass(2)
    assert.equal("a a", workers_of("mail"))
  end)

  for _, balance in ipairs({ "default", true, false, "members" }) do
    it("keeps the pause after a failure with balance = " .. tostring(balance), function()
      local options = { pause = 30, balance = balance }
      if balance == "default" then
        options.balance = nil
      end
      workers(options)
      submit("long 100")
      submit("short 5")
      submit("mail 0!")
      pass(35)
      assert.near(30, starts.mail[2].time - starts.mail[1].time, 0.5)
      assert.same({ "a b", "a" }, { workers_of("mail"), workers_of("long") })
    end)
  end

  it("stops a worker at once during a pause that has postponed a move", function()
    workers({ pause = 30 })
    submit("long 100")
    submit("short 1")
    submit("mail 0!")
    pass(2)
    processes.a:interrupt()
    pass(0.2)
    assert.equal("CANCELLED", returned.a)
  end)

  describe("with drain", function()
    it("finishes the running tasks, and leaves new ones to other workers without a delay", function()
      workers({ drain = 60 })
      submit("first 10")
      submit("second 100")
      submit("third 20")
      submit("fourth 1")
      terminate("a")
      for i = 1, 3 do
        submit(("new%d 100"):format(i))
        assert.equal("b", workers_of("new" .. i))
      end
      assert.matches("^running 1, running 1, running 1, done 1", states())
      pass(10)
      assert.is_nil(returned.a)
      pass(10)
      assert.same({ true, "a", "a", "b" }, { returned.a, workers_of("first"), workers_of("third"), workers_of("new3") })
      assert.matches("^done 1, running 1, done 1", states())
      assert.same({}, warnings)
    end)

    it("does not hand its tasks to an idle worker", function()
      worker("a", { drain = 60 })
      submit("first 10")
      submit("second 10")
      pass(1)
      terminate("a")
      worker("b", { drain = 60 })
      pass(15)
      assert.same({ true, "a", "a" }, { returned.a, workers_of("first"), workers_of("second") })
    end)

    it("returns at once if it is idle, also without a server", function()
      workers({ drain = 60 })
      terminate("a")
      server:crash()
      pass(1)
      terminate("b")
      assert.same({ a = true, b = true }, returned)
    end)

    it("cancels a task at the limit, and does not count that attempt", function()
      worker("a", { drain = 5 })
      submit("long 100")
      pass(1)
      terminate("a")
      pass(4.5)
      assert.is_nil(returned.a)
      pass(0.5)
      assert.same({ "CANCELLED", "waiting 0" }, { returned.a, states() })
    end)

    it("does not count or retry a failure after the signal, and ends a pause", function()
      worker("a", { drain = 60, pause = 30 })
      submit("paused 0!")
      submit("failing 3!")
      pass(1)
      terminate("a")
      pass(3)
      assert.same({ true, "waiting 1, waiting 0" }, { returned.a, states() })
      assert.same({ "a", "a" }, { workers_of("paused"), workers_of("failing") })
    end)

    it("tells the other workers after an outage, also with fail_fast", function()
      fails_fast = true
      workers({ drain = 60 })
      submit("first 30")
      submit("second 30")
      server:crash()
      pass(3)
      terminate("a")
      pass(3)
      server:start()
      pass(3)
      submit("new 1")
      assert.equal("b", workers_of("new"))
    end)

    for _, fault in ipairs({ "crash", "pause" }) do
      it("returns 5 s after the limit if it cannot record its tasks after a server's " .. fault, function()
        worker("a", { drain = 4 })
        submit("short 3")
        submit("long 100")
        pass(1)
        server[fault](server, 1000)
        terminate("a")
        pass(9.5)
        assert.equal("CANCELLED", returned.a)
        assert.matches("task job%-0000000000 has succeeded, but that could not be recorded", table.concat(warnings))
      end)
    end

    it("does not make other workers move their tasks to make room for its own", function()
      worker("a", { drain = 60 }, "x")
      worker("b", { balance = true }, "x job")
      worker("c", { balance = true })
      for i = 1, 2 do
        submit(("job%d 100"):format(i))
        pass(1)
      end
      for i = 1, 3 do
        submit(("x%d 30"):format(i), "x")
      end
      local before = workers_of("job1") .. workers_of("job2")
      terminate("a")
      pass(5)
      assert.equal(before, workers_of("job1") .. workers_of("job2"))
    end)
  end)

  describe("with a long settle", function()
    it("starts tasks at once on a worker that has restarted, although no other has one", function()
      workers({ settle = 10 })
      pass(10)
      for i = 1, 5 do
        pass(i % 2 * 10) -- two lives in a row that are shorter than settle are a crash loop
        processes.a:interrupt()
        submit(("job%d 0"):format(i))
        worker("a", { settle = 10 })
        assert.equal("a", workers_of("job" .. i))
        pass(3)
      end
    end)

    it("starts a task at once on the only worker of its kind, after a restart", function()
      worker("other", { settle = 10 }, "other")
      pass(11)
      submit("first 0")
      worker("a", { settle = 10 })
      assert.equal("a", workers_of("first"))
    end)

    it("gives a worker in a crash loop far more tasks than the others have, 1 s after each start", function()
      worker("full", { settle = 10, tasks = 1 })
      pass(11)
      for i = 0, 8 do
        submit(("job%d 100"):format(i))
      end
      for _ = 1, 3 do
        worker("a", { settle = 10 })
        pass(1)
        processes.a:interrupt()
        pass(1)
      end
      assert.equal("a a a", workers_of("job8"))
    end)

    it("shares a backlog among all workers that start together beside a full one", function()
      worker("full", { settle = 10, tasks = 1 })
      pass(11)
      for i = 0, 8 do
        submit(("job%d 100"):format(i))
      end
      worker("a", { settle = 10 })
      worker("b", { settle = 10 })
      pass(11)
      assert.same({ "a", "b", "a", "b" },
        { workers_of("job5"), workers_of("job6"), workers_of("job7"), workers_of("job8") })
    end)

    it("waits for all workers of a new kind that start together", function()
      worker("old", { settle = 10 })
      submit("long 100")
      pass(20)
      for i = 1, 4 do
        submit(("new%d 100"):format(i), "new")
      end
      worker("a", { settle = 10, balance = false }, "new")
      worker("b", { settle = 10, balance = false }, "new")
      pass(11)
      assert.same({ "a", "b", "a", "b" },
        { workers_of("new1"), workers_of("new2"), workers_of("new3"), workers_of("new4") })
    end)
  end)

  describe("with a limit of results", function()
    local function results()
      return operate(function(_, c) return assert(c:children("/app/Status")) end)
    end

    it("keeps those that were completed last", function()
      worker("a", { results = 1000 })
      local long = submit("long 20")
      operate(function(tasks)
        for _ = 1, 150 do
          assert(tasks:submit("job", "short 1"))
        end
      end)
      pass(5)
      local last = submit("last 0")
      pass(20)
      worker("b", { results = 2 })
      pass(1)
      assert.same({ long, last }, results())
    end)

    it("reads few large ones, keeps a dead letter's status, and ranks unreadable ones by their submission", function()
      local received
      local process = start("main", function(zk)
        local c = assert(zk.connect())
        assert(c:ensure("/app/Status/job-0000000099") and c:ensure("/app/Failed/job-0000000099"))
        for i = 40, 1, -1 do
          local acl = (i == 1 or i == 40) and zk.acl.world("w") or nil
          local path = assert(c:create(("/app/Status/job-%010d"):format(i), "", { acl = acl }))
          assert(c:set(path, ("x"):rep(100000)))
        end
        zk.timeout(1, c:tasks("/app").work, c:tasks("/app"), { results = 2, handlers = {} })
        received = c:metrics().bytes_in
      end)
      pass(10)
      assert.equal(0, process.status, process.failure)
      assert.same({ "job-0000000002", "job-0000000040", "job-0000000099" }, results())
      assert.is_true(received < 11 * 100000, received)
    end)

    it("costs at most 17 requests for a task, including the deletion of its large result", function()
      local requests = 0
      local process = start("main", function(zk)
        local c, submitter = assert(zk.connect()), assert(zk.connect()):tasks("/app")
        zk.spawn(function()
          c:tasks("/app"):work({ results = 10, handlers = { job = function() return ("x"):rep(50000) end } })
        end)
        for _ = 1, 100 do
          assert(submitter:result(assert(submitter:submit("job"))))
        end
        for _, operation in pairs(c:metrics().operations) do
          requests = requests + operation.count
        end
      end)
      pass(20)
      assert.equal(0, process.status, process.failure)
      assert.is_true(requests <= 17 * 100, requests / 100)
    end)

    it("keeps those that were submitted last in a copy, where the order of completion is lost", function()
      operate(function(_, c)
        for _, name in ipairs({ "backup-0000000002", "backup-0000000003", "zip-0000000000", "zip-0000000001" }) do
          assert(c:create("/app/Status/" .. name, "done", { parents = true }))
        end
      end)
      worker("a", { results = 2 })
      assert.same({ "backup-0000000002", "backup-0000000003" }, results())
    end)

    it("deletes the others if one cannot be deleted", function()
      worker("a")
      local names = { submit("a 0"), submit("b 0"), submit("c 0"), submit("d 0"), submit("e 0") }
      operate(function(_, c) assert(c:create("/app/Status/" .. names[2] .. "/note")) end)
      worker("b", { results = 1 })
      assert.same({ names[2], names[5] }, results())
    end)
  end)
end)
