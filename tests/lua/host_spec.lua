-- A host that has coroutines of its own, as a web server has one for each request: they use the
-- library as tasks do, and the host may end them in the middle of a wait. Here the host is the
-- scheduler of a simulated process.
local new_world = require("support.world")

describe("a coroutine of the host's", function()
  local world, start

  before_each(function()
    local _
    world, _, start = new_world()
  end)

  -- Runs main(zk, c, begin, abort) in a process of its own: begin(fn) starts a coroutine of the
  -- host's, abort(co) ends it where it waits.
  local function run(main)
    local process = start("host", function(zk)
      local host = zk.runtime.scheduler
      local function begin(fn)
        local co = host.request(fn)
        zk.sleep(1) -- it has begun, and waits if it has to
        return co
      end
      main(zk, assert(zk.connect()), begin, host.abort)
    end)
    world:run(1000)
    assert.equal(0, process.status, process.failure)
    assert.same({}, process.errors)
  end

  it("calls as tasks do", function()
    run(function(zk, c, begin)
      local seen
      begin(function()
        assert(c:create("/a", "1"))
        zk.timeout(5, function()
          seen = { c:get("/a") }
          seen[3] = select(3, zk.sleep(10))
        end)
      end)
      zk.sleep(10)
      assert.same({ "1", "TIMEOUT" }, { seen[1], seen[3] })
    end)
  end)

  it("has nothing any more when it has ended", function()
    run(function(_, c, begin)
      local stream
      begin(function()
        stream = assert(c:watch("/"))
        assert(c:lock("/lock"):acquire())
      end)
      assert.equal("CLOSED", select(3, stream:next(1)))
      assert(c:lock("/lock"):acquire(1))
    end)
  end)

  it("passes on what it was woken for when it is gone", function()
    run(function(zk, _, begin, abort)
      local event = zk.event()
      local function wait()
        event:wait()
      end
      local gone = { begin(wait), begin(wait) }
      local woken = 0
      zk.spawn(function()
        assert(event:wait())
        woken = woken + 1
      end)
      zk.pause()
      abort(gone[1]) -- nobody has woken it
      event:set()
      abort(gone[2]) -- woken, but it has not run
      zk.sleep(1)
      assert.equal(1, woken)
      assert.is_false(event:wait(1))
    end)
  end)

  it("leaves the line, and what it held is free", function()
    run(function(zk, c, begin, abort)
      local lock = c:lock("/lock")
      local first = begin(function()
        assert(lock:acquire())
        zk.sleep(1000)
      end)
      local second = begin(function()
        lock:with(function() error("its turn never comes") end)
      end)
      assert.equal(2, #lock:contenders())
      abort(second)
      zk.sleep(1)
      assert.equal(1, #lock:contenders())
      abort(first)
      assert(lock:acquire(1)):release()
      assert.same({}, c:children("/lock"))
    end)
  end)

  it("leaves an office that it held, and what it computed for all", function()
    run(function(zk, c, begin, abort)
      abort(begin(function()
        assert(c:election("/leader", { mode = "static" }):latch())
        zk.sleep(1000)
      end))
      assert(c:election("/leader", { mode = "static" }):latch(1))
      abort(begin(function()
        c:share("/result", function() zk.sleep(1000) end)
      end))
      assert.same({ "x", true }, { c:share("/result", 1, function() return "x" end) })
    end)
  end)

  it("leaves a journal to the next who reads under its name", function()
    run(function(zk, c, begin, abort)
      local log = c:journal("/log")
      assert(log:append("a"))
      abort(begin(function()
        log:each("r", function() zk.sleep(1000) end)
      end))
      assert.same({ true, "a" }, { zk.timeout(1, log.each, log, "r", function(entry) return entry.data end) })
    end)
  end)

  it("gives back the item that it worked on", function()
    run(function(zk, c, begin, abort)
      local queue = c:queue("/queue")
      assert(queue:put("work"))
      abort(begin(function()
        assert(queue:take())
        zk.sleep(1000)
      end))
      assert.equal("work", assert(queue:take(1)).data)
    end)
  end)

  it("takes its group with it", function()
    run(function(zk, _, begin, abort)
      local code
      abort(begin(function()
        zk.group(function(group)
          group:spawn(function()
            code = select(3, zk.sleep(1000))
          end)
          zk.sleep(1000)
        end)
      end))
      zk.sleep(1)
      assert.equal("CANCELLED", code)
    end)
  end)

  it("remembers nothing of what it held and has released", function()
    run(function(zk, c, begin)
      local lock, queue, left = c:lock("/lock"), c:queue("/queue"), 0
      begin(function()
        local seen = setmetatable({}, { __mode = "k" })
        for _ = 1, 100 do
          lock:with(function(held)
            seen[held._node] = true
          end)
          assert(queue:put("work"))
          local item = assert(queue:take())
          seen[item._node] = true
          assert(item:done())
        end
        zk.sleep(1) -- what has followed them ends
        collectgarbage()
        collectgarbage()
        for _ in pairs(seen) do
          left = left + 1
        end
      end)
      zk.sleep(100)
      assert.is_true(left <= 2, left) -- the last ones may still be on a stack
    end)
  end)

  it("waits as long as is usual there", function()
    run(function(zk, c)
      local scheduler = zk.runtime.scheduler
      scheduler.defaults, scheduler.patience = { session_timeout = 10, timeout = 1 }, 2
      local other = assert(zk.connect())
      assert.equal(10, other:session().timeout)
      assert.equal(1, other.connection.timeout)
      local held = assert(c:lock("/lock"):acquire())
      local began = zk.now()
      assert.equal("BUSY", select(3, other:lock("/lock"):acquire()))
      assert.is_true(zk.now() - began >= 2 and zk.now() - began < 3)
      assert.equal("BUSY", select(3, other:lock("/lock"):acquire(5)))
      assert.is_true(zk.now() - began >= 7)
      zk.sleep(5)
      assert.is_true(held:valid()) -- what follows it has all the time
      other:close()
    end)
  end)
end)
