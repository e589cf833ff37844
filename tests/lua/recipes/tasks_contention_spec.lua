-- Many idle workers on one pool of tasks, in virtual time: what a task costs, and that none is overlooked.
local new_world = require("support.world")

local function id(number)
  return ("w%03d"):format(number)
end

-- Runs main(zk, fleet) with `size` idle workers. `options_of(number)` may return further options of `work`.
-- A "short" task returns its worker's number. `fleet.running` has, by number, the "long" task that a worker runs.
local function simulate(size, main, options_of)
  local world, _, start = new_world()
  local process = start("main", function(zk)
    local c = assert(zk.connect())
    local fleet = { c = c, tasks = c:tasks("/app"), clients = { [0] = c }, running = {} }
    for i = 1, size do
      local options = options_of and options_of(i) or {}
      options.id, options.handlers = id(i), options.handlers or {
        short = function()
          zk.sleep(0.05)
          return i
        end,
        long = function(task)
          fleet.running[i] = task.name
          task.held:sleep(1000)
          fleet.running[i] = nil
        end,
      }
      fleet.clients[i] = assert(zk.connect())
      zk.spawn(function() fleet.clients[i]:tasks("/app"):work(options) end)
    end
    zk.sleep(2)
    main(zk, fleet)
    for i = 0, size do
      fleet.clients[i]:close()
    end
  end, 30)
  world:run(1000)
  assert.equal(0, process.status, process.failure)
end

-- The requests of all clients while `fn` runs, without pings and the operation `ignored`.
local function cost(fleet, fn, ignored)
  local function requests()
    local count = 0
    for _, c in pairs(fleet.clients) do
      for name, operation in pairs(c:metrics().operations) do
        count = count + ((name == "ping" or name == ignored) and 0 or operation.count)
      end
    end
    return count
  end
  local before = requests()
  fn()
  return requests() - before
end

local function run_short(fleet)
  return tonumber((assert(fleet.tasks:result(assert(fleet.tasks:submit("short")), 0.5))))
end

local function start_long(zk, fleet)
  local name = assert(fleet.tasks:submit("long"))
  zk.sleep(0.2)
  return name
end

describe("a task among idle workers", function()
  for _, size in ipairs({ 10, 100 }) do
    local tag = size == 10 and "" or " #heavy"
    it(("costs at most 30 requests with %d workers"):format(size) .. tag, function()
      simulate(size, function(zk, fleet)
        local function one()
          run_short(fleet)
          zk.sleep(0.3)
        end
        one() -- creates /app/Locks
        local count = cost(fleet, one)
        assert.is_true(count <= 30, count)
      end)
    end)
  end

  it("causes no reads later, when the caches are checked against the server #heavy", function()
    simulate(20, function(zk, fleet)
      run_short(fleet)
      local count = cost(fleet, function()
        start_long(zk, fleet)
        zk.sleep(15)
      end, "exists") -- the checks themselves
      assert.is_true(count <= 30, count)
    end)
  end)
end)

describe("an idle worker", function()
  it("takes a task as soon as the workers before it are busy, also after many tasks #heavy", function()
    simulate(5, function(zk, fleet)
      for _ = 1, 120 do
        run_short(fleet)
      end
      for i = 1, 5 do
        assert.equal(start_long(zk, fleet), fleet.running[i])
      end
    end)
  end)

  it("takes over when the workers before it leave", function()
    simulate(4, function(zk, fleet)
      run_short(fleet)
      local name = start_long(zk, fleet)
      fleet.clients[2]:close()
      fleet.clients[1]:close()
      zk.sleep(1.2)
      assert.same({ [3] = name }, fleet.running)
    end)
  end)

  it("stops its task when that is removed, although the workers before it are idle again", function()
    simulate(3, function(zk, fleet)
      for i, name in ipairs({ start_long(zk, fleet), start_long(zk, fleet), start_long(zk, fleet) }) do
        assert.equal(name, fleet.running[i])
        assert(fleet.tasks:remove(name))
        zk.sleep(0.2)
        assert.is_nil(fleet.running[i])
      end
    end)
  end)

  it("finds a task whose creation fired no watch", function()
    simulate(2, function(zk, fleet)
      run_short(fleet)
      start_long(zk, fleet)
      assert(fleet.c:create("/app/Tasks/long", "", { acl = zk.acl.world("a") }))
      assert(fleet.c:set_acl("/app/Tasks/long", "open"))
      zk.sleep(15)
      assert.equal("long", fleet.running[2])
    end)
  end)

  for _, case in ipairs({
    { "its weight", function(i) return { weight = i } end },
    { "its handlers", function(i) return { handlers = i < 4 and { other = print } or nil } end },
    { "its handler *", function(i) return { handlers = { [i < 4 and "x" or "*"] = function() return i end } } end },
    { "a policy", function() return { policy = function() return id(4) end } end },
  }) do
    it("is the first choice because of " .. case[1], function()
      simulate(4, function(_, fleet)
        assert.same({ 4, 4 }, { run_short(fleet), run_short(fleet) })
      end, case[2])
    end)
  end
end)
