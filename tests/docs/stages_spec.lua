-- The staged job of the barrier guide gives the right total, whichever worker is killed and whenever.
local check = dofile("tools/check_docs.lua")
local chroot = require("support.chroot")
local new_world = require("support.world")
local processes = require("zklua.sim.process")
local program = require("support.program")
local zk = require("zklua")

local PAGE, TOTAL = "docs/developing/barriers.md", "total 27\n"

describe("the staged job", function()
  local file = os.tmpname()

  setup(function()
    local block = check.blocks(PAGE, check.read_file(PAGE))[1]
    assert.equal("stages.lua", block.kind)
    require("support.file").write(file, block.code)
  end)

  teardown(function()
    os.remove(file)
  end)

  -- Kills a worker as it sends its request number `count`. Returns false if it has finished before that.
  local function survives(victim, count)
    local world, workers = new_world({ seed = count }), {}
    local function start(number)
      workers[number] = processes.start(world, { name = "worker-" .. number, servers = "10.0.0.1", file = file,
        arguments = { tostring(number) } })
    end
    local function sent()
      local connection = next(workers[victim].runtime.connections)
      return connection and connection:metrics().frames_out or 0
    end
    start(1)
    start(2)
    while not workers[victim].status and sent() < count do
      world:step()
    end
    local is_killed = not workers[victim].status
    if is_killed then
      workers[victim]:kill()
      world:at(world.time + count % 2 * 60, start, victim) -- before or after its session expires
    end
    world:run(200)
    for _, worker in ipairs(workers) do
      assert.equal(TOTAL, worker:text(), ("request %d: %s"):format(count, tostring(worker.failure)))
    end
    return is_killed
  end

  it("survives a kill of each worker at one of its requests", function()
    assert.is_true(survives(1, 14))
    assert.is_true(survives(2, 15))
  end)

  for victim = 1, 2 do
    it(("survives a kill of worker %d at each of its requests #heavy"):format(victim), function()
      local count = 1
      while survives(victim, count) do
        count = count + 1
      end
      assert.is_true(count > 15)
    end)
  end

  it("survives kill -9 of a real worker #once", function()
    local servers = chroot("stages")
    local function start(number)
      return program.start({ program.zklua(), "-s", servers, file, number })
    end
    local first = start("1")
    zk.test(function()
      assert(assert(zk.connect(servers)):countdown("/job/stage-1", { count = 1 }):wait(50))
    end, { timeout = 60 })()
    first:kill("sigkill")
    assert.equal(9, first:finish().signal)
    local second, again = start("2"), start("1")
    assert.same({ TOTAL, TOTAL }, { second:finish().stdout, again:finish().stdout })
  end)
end)
