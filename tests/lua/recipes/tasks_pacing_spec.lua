-- When a worker of c:tasks takes a task, in virtual time: see contender/shares/pacing.lua.
local new_world = require("support.world")

local SPREAD = require("zklua.contender.shares.pacing").SPREAD

-- Runs main(zk, pool) beside idle workers "w1", "w2" and so on. A task's data is the seconds that it takes.
-- `pool.starts` has the attempts.
local function simulate(size, options, main)
  local world, _, start = new_world()
  local process = start("main", function(zk)
    local c = assert(zk.connect())
    local pool = { c = c, tasks = c:tasks("/app"), clients = {}, handles = {}, starts = {} }
    local function add(i)
      local all = { id = "w" .. i, handlers = { job = function(task)
        table.insert(pool.starts, { name = task.name, worker = i, time = world.time })
        task.held:sleep(tonumber(task.data))
      end } }
      for key, value in pairs(options) do
        all[key] = value
      end
      pool.clients[i] = assert(zk.connect())
      pool.handles[i] = pool.clients[i]:tasks("/app")
      zk.spawn(pool.handles[i].work, pool.handles[i], all)
    end
    function pool.submit(seconds)
      return assert(pool.tasks:submit("job", tostring(seconds)))
    end
    function pool.requests(operation) -- of the workers
      local count = 0
      for _, client in ipairs(pool.clients) do
        for name, row in pairs(client:metrics().operations) do
          count = count + (name ~= "ping" and name == (operation or name) and row.count or 0)
        end
      end
      return count
    end
    assert(c:ensure("/app/Locks"))
    for i = 1, size do
      add(i)
    end
    zk.sleep(2)
    main(zk, pool, world)
    for _, handle in ipairs(pool.handles) do
      handle:close()
    end
  end, 30)
  world:run(100)
  assert.equal(0, process.status, process.failure)
end

local function to_first(_, workers)
  return workers[1] and workers[1].name
end

describe("a new task", function()
  for _, case in ipairs({ { "the default policy", {} }, { "a policy of its own", { policy = to_first } } }) do
    it("starts without a pause in a pool with " .. case[1], function()
      simulate(3, case[2], function(_, pool, world)
        for i = 1, 20 do
          local name, submitted = pool.submit(0), world.time
          assert(pool.tasks:result(name))
          local delay = pool.starts[i].time - submitted
          assert.is_true(delay < SPREAD / 2, delay)
        end
      end)
    end)
  end

  it("costs the workers 13 requests, with those of the caches", function()
    simulate(3, {}, function(zk, pool)
      local before = pool.requests()
      for _ = 1, 20 do
        assert(pool.tasks:result(pool.submit(0)))
      end
      zk.sleep(0.1)
      local count = (pool.requests() - before) / 20
      assert.is_true(count <= 13.5, count)
    end)
  end)

  it("starts without a pause when another frees a slot", function()
    simulate(1, { tasks = 1 }, function(zk, pool)
      for _ = 1, 20 do
        zk.spawn(pool.submit, 0)
      end
      zk.sleep(1)
      local gap = (pool.starts[20].time - pool.starts[1].time) / 19
      assert.is_true(gap < SPREAD / 2, gap)
    end)
  end)

  it("waits while the workers settle", function()
    simulate(2, { settle = 1 }, function(zk, pool, world)
      pool.handles[2]:close()
      local left = world.time
      zk.sleep(SPREAD / 4) -- so that the first task comes before the next look
      for _, seconds in ipairs({ 0.1, 1.5 }) do
        pool.submit(0)
        zk.sleep(seconds)
      end
      assert.is_true(pool.starts[1].time >= left + 1)
    end)
  end)
end)

describe("a burst of tasks", function()
  for _, case in ipairs({ { "no limit", {} }, { "a limit", { tasks = 2 } } }) do
    it("is started once, with hardly a refused lock, by workers with " .. case[1], function()
      simulate(4, case[2], function(zk, pool)
        local names = {}
        for i = 1, 60 do
          names[i] = pool.submit(i % 7 * 0.005)
        end
        zk.sleep(2)
        assert.equal(#names, #pool.starts)
        local refused = pool.requests("delete") - #names -- each node of a lock is deleted once
        assert.is_true(refused >= 0 and refused <= #names / 10, refused)
      end)
    end)
  end

  it("is spread evenly", function()
    simulate(4, {}, function(zk, pool)
      for _ = 1, 40 do
        pool.submit(1000)
      end
      zk.sleep(2)
      local loads = { 0, 0, 0, 0 }
      for _, attempt in ipairs(pool.starts) do
        loads[attempt.worker] = loads[attempt.worker] + 1
      end
      assert.same({ 10, 10, 10, 10 }, loads)
    end)
  end)
end)

describe("a pool that balances all the time", function()
  it("gathers changes first, so that a task does not start where it cannot stay", function()
    simulate(2, { balance = true }, function(zk, pool)
      pool.submit(1000)
      local second = pool.submit(1000)
      zk.sleep(0.1)
      local third = pool.submit(1000) -- for w1, were it placed now
      zk.sleep(SPREAD / 4)
      assert(pool.tasks:remove(second))
      zk.sleep(1)
      assert.equal(3, #pool.starts)
      assert.same({ third, 2 }, { pool.starts[3].name, pool.starts[3].worker })
    end)
  end)
end)

describe("the task of a worker that restarts", function()
  it("stays free for it, although its lock is deleted before its node", function()
    simulate(1, { settle = 1, tasks = 1 }, function(zk, pool)
      local c = pool.c
      assert(c:create("/app/Workers/w2", "weight=1 tasks=1 handlers=job", { ephemeral = true }))
      local held = assert(c:lock("/app/Locks/job", { id = "w2" }):acquire())
      assert(c:create("/app/Tasks/job", "1000"))
      zk.sleep(2)
      held:release()
      zk.sleep(SPREAD / 4)
      assert(c:delete("/app/Workers/w2"))
      zk.sleep(0.5)
      assert.equal(0, #pool.starts)
      zk.sleep(1)
      assert.equal(1, #pool.starts)
    end)
  end)
end)
