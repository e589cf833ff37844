-- Workers of c:tasks through deploys and balancing, in virtual time. cli/runner/drain_spec.lua has real signals.
local new_world = require("support.world")

describe("a pool of tasks", function()
  local world, server, start, processes, starts, warnings, returned

  before_each(function()
    world, server, start = new_world()
    processes, starts, warnings, returned = {}, {}, {}, {}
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

  local function worker(name, options, kind)
    local all = { id = name, handlers = { [kind or "job"] = function(task)
      local label, seconds, fails = task.data:match("^(%S+) ([%d.]+)(!?)$")
      starts[label] = starts[label] or {}
      table.insert(starts[label], { worker = name, time = world.time })
      task.held:sleep(tonumber(seconds))
      if fails == "!" then
        return nil, "it fails"
      end
      return label
    end } }
    for key, value in pairs(options or {}) do
      all[key] = value
    end
    local process = start(name, function(zk)
      local c = assert(zk.connect({ log = function(level, message)
        warnings[#warnings + 1] = level == "warning" and message:find("^tasks ") and message or nil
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

    it("moves running tasks by default, with one warning", function()
      assert.equal("a, a b, a b", unbalance({}))
      assert.equal(1, #warnings)
      assert.matches('^tasks /app: stopping task job%-0000000006 .* balance = "members" .* balance = true', warnings[1])
    end)

    it("moves them without a warning with balance = true", function()
      assert.equal("a, a b, a b", unbalance({ balance = true }))
      assert.same({}, warnings)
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

  it("does not warn of a move to a worker that has joined", function()
    worker("a")
    for i = 1, 6 do
      submit(("long%d 100"):format(i))
    end
    worker("b")
    pass(5)
    worker("c")
    pass(5)
    assert.same({ "a b", "a c", {} }, { workers_of("long4"), workers_of("long3"), warnings })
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
      assert.equal((balance == true or balance == "default") and "a b" or "a a", workers_of("mail"))
      assert.same({ "a", {} }, { workers_of("long"), warnings })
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

    it("tells the other workers after an outage", function()
      workers({ drain = 60 })
      submit("first 30")
      submit("second 30")
      server:crash()
      pass(0.5)
      terminate("a")
      server:start()
      pass(3)
      submit("new 1")
      assert.equal("b", workers_of("new"))
    end)
  end)

  describe("with a long settle", function()
    it("starts tasks at once on a worker that has restarted, although no other has one", function()
      workers({ settle = 10 })
      pass(10)
      for i = 1, 5 do
        processes.a:interrupt()
        submit(("job%d 0"):format(i))
        worker("a", { settle = 10 })
        assert.equal("a", workers_of("job" .. i))
        pass(3)
      end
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

    it("deletes the others if one cannot be deleted", function()
      worker("a")
      local names = { submit("a 0"), submit("b 0"), submit("c 0"), submit("d 0"), submit("e 0") }
      operate(function(_, c) assert(c:create("/app/Status/" .. names[2] .. "/note")) end)
      worker("b", { results = 1 })
      assert.same({ names[2], names[5] }, results())
    end)
  end)
end)
