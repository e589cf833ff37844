-- A pool of c:tasks with broken workers, crashes and jobs that kill their worker, in virtual time.
local new_world = require("support.world")

local SESSION = 6

describe("a pool of tasks", function()
  local world, start, processes, runs, logged, names

  before_each(function()
    local _
    world, _, start = new_world()
    processes, runs, logged, names = {}, {}, {}, {}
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
    repeat pass(0.2) until process.status
    assert.equal(0, process.status, process.failure)
    return result
  end

  -- A job is "LABEL SECONDS", and then perhaps "fails" or "kills".
  local function submit(job, count)
    operate(function(tasks)
      for i = 1, count or 1 do
        local data = count and job:gsub(" ", i .. " ", 1) or job
        names[data:match("^%S+")] = assert(tasks:submit("job", data))
      end
    end)
  end

  -- The worker has the default id. `how.handler` runs first, and may return a failure. A job's kill restarts it.
  local function worker(host, options, how)
    how = how or {}
    local process
    local all = { handlers = { job = function(task)
      local label, seconds, outcome = task.data:match("^(%S+) ([%d.]+) ?(%l*)$")
      local run = { host = host, time = world.time }
      runs[label] = runs[label] or {}
      table.insert(runs[label], run)
      local failure = how.handler and how.handler(task)
      if failure then
        return nil, failure
      end
      run.is_stopped = not task.held:sleep(tonumber(seconds))
      if outcome == "kills" and not run.is_stopped then
        world:at(world.time + 1, worker, host, options, how)
        process:kill()
      end
      return outcome ~= "fails" and label or nil, outcome == "fails" and "it fails" or nil
    end } }
    for key, value in pairs(options or {}) do
      all[key] = value
    end
    process = start(host, function(zk)
      local c = assert(zk.connect({ auth = how.auth, log = function(level, message)
        logged[#logged + 1] = level ~= "info" and level .. ": " .. message or nil
      end }))
      process.globals.require("zklua.client.mirror.recheck").INTERVAL = 3600
      c:tasks("/app"):work(all)
    end, how.session or SESSION)
    processes[how.name or host] = process
  end

  local BROKEN = { handler = function() return "no such tool" end }
  local SLOW = { session = 40 } -- long waits then cost few pings

  local function hosts(label)
    local list = {}
    for i, run in ipairs(runs[label] or {}) do
      list[i] = run.host
    end
    return table.concat(list, " ")
  end

  local function states()
    return operate(function(tasks)
      local list = {}
      for i, task in ipairs(assert(tasks:list())) do
        list[i] = task.state
      end
      return table.concat(list, " ")
    end)
  end

  local function count(folder)
    return operate(function(_, c) return #assert(c:children("/app/" .. folder)) end)
  end

  local function dead_letters()
    return operate(function(_, c)
      local list = {}
      for i, name in ipairs(assert(c:children("/app/Failed"))) do
        list[i] = assert(c:get("/app/Failed/" .. name)):match("^%S+")
      end
      return list
    end)
  end

  local function finish(seconds)
    local deadline = world.time + seconds
    repeat pass(seconds / 20) until count("Tasks") == 0 or world.time > deadline
    assert.equal(0, count("Tasks"))
  end

  local function lines(pattern)
    local found = 0
    for _, line in ipairs(logged) do
      found = found + (line:find(pattern) and 1 or 0)
    end
    return found
  end

  local function marks()
    return operate(function(_, c)
      local found = 0
      for _, task in ipairs(c:children("/app/Locks") or {}) do
        for _, name in ipairs(c:children("/app/Locks/" .. task) or {}) do
          found = found + (name:find("%.mark$") and 1 or 0)
        end
      end
      return found
    end)
  end

  describe("with a broken worker", function()
    it("gives the next attempt to another worker, also to one on standby, and deletes the marks", function()
      worker("a", {}, BROKEN)
      worker("b", {}, BROKEN)
      worker("c")
      pass(2)
      for i = 1, 3 do
        submit(("job%d 1"):format(i))
        pass(12)
        assert.equal("a b c", hosts("job" .. i))
      end
      assert.same({ {}, 0 }, { dead_letters(), marks() })
    end)

    it("wakes a worker on standby that gets the mark and the release at once", function()
      worker("a", {}, BROKEN)
      worker("b")
      pass(2)
      submit("job 1")
      worker("c")
      pass(4)
      processes.b:pause(1.5)
      pass(3)
      assert.equal("a b", hosts("job"))
    end)

    it("prefers another host to the broken one's other workers", function()
      for i = 1, 3 do
        worker("a", {}, { handler = BROKEN.handler, name = "a" .. i })
      end
      worker("b")
      pass(2)
      submit("job 1")
      pass(7)
      assert.equal("a b", hosts("job"))
    end)

    it("offers a policy the other workers, and keeps a task that it sends to one worker", function()
      local function first(task, workers)
        return workers[1] and (task.name ~= names.pinned or workers[1].name == "a") and workers[1].name or nil
      end
      worker("a", { id = "a", policy = first }, BROKEN)
      worker("b", { id = "b", policy = first })
      pass(2)
      submit("job 1")
      submit("pinned 1")
      pass(12)
      assert.same({ "a b", "a a a" }, { hosts("job"), hosts("pinned") })
    end)

    for _, broken in ipairs({ { "a" }, { "a", "b" } }) do
      it(("completes a backlog of long jobs beside %d of them"):format(#broken), function()
        for _, host in ipairs(broken) do
          worker(host, { tasks = 2 }, { handler = BROKEN.handler, session = 40 })
        end
        worker("c", { tasks = 2 }, SLOW)
        pass(2)
        submit("job 700", 10)
        finish(3600)
        assert.same({}, dead_letters())
        for i = 1, 10 do
          assert.matches("^[ab ]*c$", hosts("job" .. i))
        end
      end)
    end

    it("keeps a last attempt from a worker whose last three attempts have failed", function()
      worker("b", {}, BROKEN)
      submit("early 0")
      pass(12)
      worker("c", { tasks = 1 })
      processes.b:pause(0.5)
      operate(function(_, c)
        assert(c:create("/app/Tasks/job", "job 0"))
        local czxid = require("zklua.core").format_zxid(assert(c:exists("/app/Tasks/job")).czxid)
        assert(c:create("/app/Status/job", ("waiting 2 %s a\nno such tool\n"):format(czxid)))
      end)
      finish(5)
      assert.equal("c", hosts("job"))
    end)

    it("keeps the waiting last attempts from its next run", function()
      worker("a", { tasks = 4 }, BROKEN)
      worker("b", { tasks = 1 })
      pass(2)
      submit("job 30", 4)
      pass(15)
      processes.a:interrupt()
      worker("a", { tasks = 4 }, BROKEN)
      finish(130)
      assert.same({}, dead_letters())
    end)

    it("keeps the waiting last attempts while the healthy worker restarts, and after it has gone for good", function()
      worker("a", { tasks = 4 }, BROKEN)
      worker("b", { tasks = 1 })
      pass(2)
      submit("job 30", 4)
      pass(15)
      processes.b:interrupt()
      pass(20)
      worker("b", { tasks = 1 })
      pass(40)
      processes.b:interrupt()
      pass(290)
      assert.same({}, dead_letters())
      pass(30)
      assert.equal(0, count("Tasks"))
    end)

    it("keeps them for jobs that take longer than 30 minutes #slow #once", function()
      worker("a", { tasks = 4 }, { handler = BROKEN.handler, session = 40 })
      worker("b", { tasks = 1 }, SLOW)
      pass(2)
      submit("job 2400", 3)
      finish(7300)
      assert.same({}, dead_letters())
    end)

    it("does not count deaths towards the failures that make a dead letter", function()
      submit("job 30")
      for _ = 1, 2 do
        worker("a")
        pass(SESSION + 4)
        processes.a:kill()
      end
      local failures = 0
      worker("a", {}, { handler = function()
        failures = failures + 1
        return failures <= 2 and "not yet"
      end })
      finish(60)
      assert.same({ {}, 3 }, { dead_letters(), failures })
    end)

    it("leaves an endless task with its worker after one failure", function()
      local fails = true
      worker("a", {}, { session = 40, handler = function(task)
        if fails then
          fails = not task.held:sleep(700)
          return "a brief outage"
        end
      end })
      worker("b", {}, SLOW)
      pass(2)
      submit("feed 1000000")
      pass(720)
      assert.same({ "a a", 0 }, { hosts("feed"), marks() })
    end)

    it("prefers a worker that has failed once to it", function()
      worker("a", {}, BROKEN)
      worker("b", {}, { handler = function(task) return task.data:find("^flaky") and task.tries == 2 and "503" end })
      pass(2)
      for _, job in ipairs({ "first 0", "second 0", "flaky 0" }) do
        submit(job)
        pass(12)
      end
      assert.equal("a b b", hosts("flaky"))
    end)

    it("keeps the last attempts when both workers restart, and it is the first", function()
      worker("a", { tasks = 4 }, BROKEN)
      worker("b", { tasks = 1 })
      pass(2)
      submit("job 30", 3)
      pass(15)
      processes.a:interrupt()
      processes.b:interrupt()
      worker("a", { tasks = 4 }, BROKEN)
      pass(10)
      worker("b", { tasks = 1 })
      finish(120)
      assert.same({}, dead_letters())
    end)

    it("keeps a last attempt while the other worker is taking such tasks #slow #once", function()
      local failures = 0
      worker("b", { tasks = 1 }, SLOW)
      submit("long 1500")
      pass(2)
      worker("a", { tasks = 4 }, { session = 40, handler = function(task)
        failures = failures + (task.data:find("^job") and 1 or 0)
        return task.data:find("^job") and "no such tool"
      end })
      submit("job 1500", 2)
      submit("other 20")
      finish(4600)
      assert.same({ {}, 4 }, { dead_letters(), failures })
    end)

    it("makes only the last attempt wait for a full worker, for 30 minutes", function()
      worker("a", { tasks = 1 }, SLOW)
      submit("endless 1000000")
      pass(2)
      worker("b", { tasks = 1 }, SLOW)
      pass(2)
      submit("bad 0 fails")
      pass(1820)
      assert.equal("b b b", hosts("bad"))
      assert.near(5, runs.bad[2].time - runs.bad[1].time, 0.5)
      assert.near(1805, runs.bad[3].time - runs.bad[2].time, 0.5)
      assert.equal(1, lines("^error: task job%-0000000001 is a dead letter after attempt 3: it fails"))
      assert.equal(1, lines("^warning: task job%-0000000001 is waiting for a free slot of another worker"))
    end)

    it("does not delay the attempts of a job that fails everywhere", function()
      worker("a", { tasks = 1 })
      worker("b", { tasks = 1 })
      pass(2)
      submit("bad 0 fails")
      pass(11)
      assert.same({ { "bad" }, 0 }, { dead_letters(), marks() })
    end)

    it("does not move a task back to it with balance = true", function()
      worker("a", { balance = true }, BROKEN)
      worker("b", { balance = true })
      pass(2)
      submit("job 100", 4)
      finish(200)
      for i = 1, 4 do
        assert.matches("^b? ?a b$", hosts("job" .. i))
      end
    end)

    it("retries on the same worker beside one that does not read marks", function()
      worker("a", { id = "a" }, BROKEN)
      processes.old = start("old", function(zk)
        assert(assert(zk.connect()):member("/app/Workers/old", "weight=1 tasks=inf handlers=job"))
        zk.sleep(math.huge)
      end)
      pass(2)
      submit("job 1")
      pass(11)
      assert.equal("a a a", hosts("job"))
    end)

    it("stops it from taking tasks at 1,000 marks #slow #once", function()
      worker("a", { tasks = 100, pause = 0 }, BROKEN)
      worker("b", { tasks = 1 })
      pass(2)
      submit("job 1000000", 1200)
      pass(30)
      assert.same({ 1000, {}, "" }, { marks(), dead_letters(), hosts("job1200") })
      processes.b:interrupt()
      pass(400)
      assert.is_true(#dead_letters() > 1000)
    end)
  end)

  for _, case in ipairs({ { "exit", 0.4 }, { "exit", 40 }, { "kill", 3 }, { "kill", 100 } }) do
    for _, limit in ipairs({ math.huge, 2 }) do
      local title = "completes all jobs beside a worker that ends by %s after %g s, with tasks = %g #slow #once"
      it(title:format(case[1], case[2], limit), function()
        worker("a", { tasks = limit })
        pass(2)
        submit("job 120", 6)
        for _ = 1, 6 do
          worker("b", { tasks = limit })
          pass(case[2])
          processes.b[case[1]](processes.b, 1)
          pass(0.1)
        end
        finish(500)
        assert.same({}, dead_letters())
      end)
    end
  end

  describe("with a job that kills its worker", function()
    for _, case in ipairs({
      { healthy = 4, poison = 1, crashes = 5 },
      { healthy = 500, poison = 1, crashes = 5 },
      { healthy = 500, poison = 30, crashes = 7 },
    }) do
      for _, position in ipairs({ "first", "last" }) do
        it(("dead-letters only that job, if it is %s, takes %d s, and the others %d s"):format(position, case.poison,
          case.healthy), function()
          local poison = ("poison %d kills"):format(case.poison)
          submit(position == "first" and poison or "first " .. case.healthy)
          submit("job " .. case.healthy, 3)
          submit(position == "last" and poison or "last " .. case.healthy)
          worker("a")
          finish(2000)
          assert.same({ "poison" }, dead_letters())
          assert.is_true(#runs.poison <= case.crashes, #runs.poison)
          assert.equal(1, lines("^error: task .* is a dead letter .* the last worker was killed"))
        end)
      end
    end

    it("dead-letters only such jobs while others keep arriving #slow #once", function()
      worker("a")
      worker("b")
      for i = 1, 40 do
        submit(i % 10 == 0 and ("poison%d %d kills"):format(i, i / 10) or ("job%d %d"):format(i, i))
        pass(2)
      end
      finish(600)
      assert.same({ "poison10", "poison20", "poison30", "poison40" }, dead_letters())
    end)

    it("spares a job on its last attempt after failures", function()
      worker("a", {}, { handler = function(task) return task.data:find("^job") and task.tries < 3 and "not yet" end })
      submit("job 30")
      pass(13)
      submit("poison 1 kills")
      finish(200)
      assert.same({ "poison" }, dead_letters())
    end)

    it("dead-letters it also if it kills its worker only after ten minutes #slow #once", function()
      submit("poison 700 kills")
      submit("job 900", 2)
      worker("a", {}, SLOW)
      finish(20000)
      assert.same({ "poison" }, dead_letters())
    end)

    it("never repeats it with tries = 1", function()
      worker("a", { tries = 1 })
      submit("poison 1 kills")
      finish(20)
      assert.same({ { "poison" }, "a" }, { dead_letters(), hosts("poison") })
    end)
  end)

  describe("with endless tasks whose worker is killed", function()
    local function crash(life, how)
      pass(life)
      processes.a:kill()
      worker("a", { id = "a" }, how)
    end

    before_each(function()
      submit("feed 1000000", 3)
      worker("a", { id = "a" })
    end)

    it("restarts them at once after two crashes, and within 30 s after three", function()
      crash(10)
      crash(10)
      pass(SESSION + 3)
      assert.same({ "a a a", "a a a", "a a a" }, { hosts("feed1"), hosts("feed2"), hosts("feed3") })
      crash(0)
      pass(SESSION + 10)
      assert.equal("waiting waiting running", states())
      pass(20)
      assert.same({ "a a a a", "a a a a", "a a a a" }, { hosts("feed1"), hosts("feed2"), hosts("feed3") })
      submit("job 0")
      pass(10)
      assert.same({ "a", {} }, { hosts("job"), dead_letters() })
    end)

    it("restarts them after a minute beside a task that has just started", function()
      crash(10)
      crash(10)
      crash(10, { name = "unused" })
      processes.unused:kill()
      submit("fresh 1000000")
      worker("b")
      pass(SESSION + 100)
      assert.equal("running running running running", states())
    end)

    it("gives them short turns once the guilty task is a dead letter", function()
      pass(2)
      processes.a:interrupt()
      submit("poison 1 kills")
      operate(function(_, c)
        for label, name in pairs(names) do
          local czxid = require("zklua.core").format_zxid(assert(c:exists("/app/Tasks/" .. name)).czxid)
          local zeros = label == "poison" and "" or "0000000"
          assert(c:set("/app/Status/" .. name, ("running %s7 %s x\n\n"):format(zeros, czxid), { create = true }))
        end
      end)
      worker("b")
      pass(30)
      assert.equal("running running running failed", states())
    end)

    it("restarts a hundred within two minutes after three crashes #slow #once", function()
      submit("more 1000000", 100)
      for _ = 1, 3 do
        crash(10)
      end
      pass(SESSION + 120)
      assert.is_nil(states():find("waiting"))
    end)

    it("forgets the deaths after ten minutes of an attempt", function()
      for _ = 1, 3 do
        crash(10, SLOW)
        crash(50, SLOW)
        pass(700)
        assert.equal(1, operate(function(tasks) return assert(tasks:list())[1].tries end))
      end
      assert.same({}, dead_letters())
    end)
  end)

  it("does not forget failures that each take long, also after a death", function()
    worker("a", {}, SLOW)
    submit("bad 700 fails")
    pass(720)
    processes.a:kill()
    worker("a", {}, SLOW)
    finish(1500)
    assert.same({ { "bad" }, "a a a a" }, { dead_letters(), hosts("bad") })
  end)

  it("runs a last attempt on a worker that is restarted every minute", function()
    submit("bad 20 fails")
    for _ = 1, 8 do
      worker("a")
      pass(50)
      processes.a:interrupt()
      pass(10)
    end
    assert.same({ "bad" }, dead_letters())
  end)

  it("frees the slot of a hung job at the timeout", function()
    worker("a", { tasks = 1, timeout = 10, tries = 1 })
    submit("hung 1000000")
    submit("job 1")
    finish(15)
    assert.same({ { "hung" }, "a" }, { dead_letters(), hosts("job") })
    assert.equal(1, lines("is a dead letter .* time limit of 10 s"))
  end)

  it("counts no attempt for a command that cannot start, and takes fewer tasks", function()
    local open, refused = 0, 0
    submit("job 20", 30)
    worker("a", { tries = 1 }, { handler = function(task)
      if open == 5 then
        refused = refused + 1
        return "EMFILE: cannot start tar (run)"
      end
      open = open + 1
      task.held:sleep(20)
      open = open - 1
    end })
    finish(300)
    assert.same({ {}, 1 }, { dead_letters(), lines("^warning: task .* takes fewer tasks") })
    assert.is_true(refused < 150, refused)
  end)

  it("takes a limit of a million for that", function()
    submit("job 20", 3)
    worker("a", { tasks = 1000000 })
    pass(2)
    assert.equal("a", hosts("job3"))
  end)

  it("runs the other tasks behind those whose ACL it may not read, and those too once it may", function()
    local acls = require("zklua.client.acl")
    submit("job 0", 5)
    operate(function(_, c)
      for i = 1, 2 do
        assert(c:set_acl("/app/Tasks/" .. names["job" .. i], { acls.digest("b", "secret"), acls.world("r") }))
      end
    end)
    worker("a", { tasks = 2 })
    pass(30)
    assert.same({ "", "", "a", "a" }, { hosts("job1"), hosts("job2"), hosts("job3"), hosts("job5") })
    assert.equal(1, lines("^error: cannot run .*permission a"))
    operate(function(_, c)
      assert(c:add_auth("digest", "b:secret") and c:set_acl("/app/Tasks/" .. names.job1, "open"))
    end)
    pass(40)
    assert.same({ "a", "" }, { hosts("job1"), hosts("job2") })
  end)

  it("logs an error for a status that it may not read, and leaves the task to a worker that may", function()
    submit("job 0")
    operate(function(_, c)
      local acl = require("zklua.client.acl").digest("b", "secret")
      assert(c:create("/app/Status/" .. names.job, "waiting 0 0x1 b\n\n", { parents = true, parents_acl = "open",
        acl = { acl } }))
    end)
    worker("a")
    worker("b", {}, { auth = { { "digest", "b:secret" } } })
    finish(3)
    assert.equal("b", hosts("job"))
    assert.equal(1, lines("^error: cannot run job%-0000000000: NOAUTH: cannot read /app/Status/"))
  end)
end)
