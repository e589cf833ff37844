-- The scheduler over libuv meets the contract, and lives with whatever else uses the loop.
local child = require("support.child")
local uv = require("luv")
local listen = require("lua.scheduler.listen")
local program = require("support.program")
local contract = require("lua.scheduler.contract")
local run = require("lua.scheduler.run")
local schedulers = require("zklua.scheduler.uv")

contract(describe, it, assert, {
  name = "uv", make = schedulers.new, run = run, listen = listen,
})

describe("the scheduler uv", function()
  it("runs tasks on a luv older than 1.40, and says what to do where it needs that version's loop_mode", function()
    local output, status = child.run([[
      require("luv").loop_mode = nil
      local zk = require("zklua")
      zk.spawn(function()
        local c = assert(zk.connect())
        print((c:create("/a", "x")))
        c:close()
      end)
      require("luv").run()]], "memory:", 60)
    assert.same({ "/a\n", 0 }, { output, status })
    output, status = child.run('require("luv").loop_mode = nil; require("zklua").connect()', "memory:", 60)
    assert.matches("zklua needs luv 1.40 or later.*luarocks %-%-lua%-version=5%.%d install luv", output)
    assert.equal(1, status)
  end)

  it("pumps the loop on a plain main thread", function()
    local scheduler = schedulers.new()
    assert.equal("pump", scheduler.waiting())
    local event = scheduler.event()
    scheduler.spawn(function()
      scheduler.sleep(0.01)
      event:set()
    end)
    assert.is_true(event:wait())
    assert.is_false(event:wait(scheduler.now() + 0.01))
  end)

  it("reads pending input during sleep(0), also in a task that other input has woken", function()
    local scheduler, reads, seen = schedulers.new(), 0, {}
    local woken, done = scheduler.event(), scheduler.event()
    local input = uv.new_async(function()
      scheduler._enter()
      reads = reads + 1
      woken:set()
      scheduler._leave()
    end)
    scheduler.spawn(function()
      input:send()
      woken:wait()
      for i = 1, 3 do
        input:send()
        scheduler.sleep(0)
        seen[i] = reads
      end
      scheduler._close(input)
      done:set()
    end)
    assert.is_true(done:wait())
    assert.same({ 2, 3, 4 }, seen)
  end)

  it("refuses to wait inside a callback of the loop", function()
    local scheduler = schedulers.new()
    local mode, reason, failure
    local timer = uv.new_timer()
    local event = scheduler.event()
    timer:start(1, 0, function()
      timer:close()
      mode, reason = scheduler.waiting()
      failure = select(2, pcall(scheduler.event().wait, scheduler.event()))
      event:set()
    end)
    assert.is_true(event:wait())
    assert.is_nil(mode)
    assert.matches("inside an event loop callback", reason, 1, true)
    assert.matches("cannot wait", failure, 1, true)
  end)

  it("is woken by a set from a callback that is not its own", function()
    local scheduler = schedulers.new()
    local event, seen = scheduler.event(), false
    scheduler.spawn(function()
      event:wait()
      seen = true
    end)
    local timer = uv.new_timer()
    timer:start(5, 0, function()
      timer:close()
      event:set()
    end)
    uv.run() -- the program's own loop: it lives until the task has ended, and no longer
    assert.is_true(seen)
  end)

  it("does not keep a loop alive for daemons", function()
    local scheduler = schedulers.new()
    scheduler.daemon(function()
      scheduler.sleep(1000)
    end)
    local began = scheduler.now()
    uv.run()
    assert.is_true(scheduler.now() - began < 500) -- the daemon sleeps for 1000
  end)

  it("keeps the loop alive for a coroutine that sleeps", function()
    local scheduler = schedulers.new()
    local ended = false
    scheduler.spawn(function()
      scheduler.sleep(0.03)
      ended = true
    end)
    uv.run()
    assert.is_true(ended)
  end)

  it("reads a socket before a timer that is due at the same time", function()
    local scheduler = schedulers.new()
    local port, close = listen()
    run(scheduler, function()
      local stream = assert(scheduler.connect({ host = "127.0.0.1", port = port },
        scheduler.now() + 25))
      local order = {}
      scheduler.spawn(function()
        stream:read()
        order[#order + 1] = "read"
      end)
      scheduler.sleep(0)
      assert(stream:write("x"))
      local until_late = scheduler.now() + 0.05
      scheduler.spawn(function()
        scheduler.event():wait(until_late)
        scheduler.sleep(0)
        order[#order + 1] = "timer"
      end)
      scheduler.sleep(0)
      while scheduler.now() < until_late + 0.01 do end -- both are due when the loop comes round
      repeat
        scheduler.sleep(0.001)
      until #order == 2
      assert.same({ "read", "timer" }, order)
      stream:close()
    end)
    close()
  end)

  it("leaves in the socket what a reader is not there for", function()
    local scheduler = schedulers.new()
    local sent = assert(uv.random(4 * 1024 * 1024))
    local server = uv.new_tcp()
    server:bind("127.0.0.1", 0)
    server:listen(1, function()
      local peer = uv.new_tcp()
      server:accept(peer)
      peer:write(sent, function()
        peer:close()
      end)
    end)
    run(scheduler, function()
      local port = server:getsockname().port
      local stream = assert(scheduler.connect({ host = "127.0.0.1", port = port }))
      repeat
        scheduler.sleep(0.1) -- time enough for all of it to come
      until stream.chunks[1]
      local held = 0
      for _, chunk in ipairs(stream.chunks) do
        held = held + #chunk
      end
      assert.is_true(held > 0 and held <= 2 * 65536)
      local read = 0
      while read < #sent do
        local bytes = assert(stream:read(scheduler.now() + 25))
        assert.is_true(bytes == sent:sub(read + 1, read + #bytes), "bytes are lost or out of order")
        read = read + #bytes
      end
      stream:close()
    end)
    server:close()
    uv.run("nowait")
  end)

  -- The signal of a broken pipe would end the process, this one too: hence a child.
  it("fails a write to a peer that has gone, and leaves the signal to programs started later",
    function()
      local output, status = child.run([[
        local uv = require("luv")
        local scheduler = require("zklua.scheduler.uv").new()
        local server = uv.new_tcp()
        server:bind("127.0.0.1", 0)
        server:listen(8, function()
          local peer = uv.new_tcp()
          server:accept(peer)
          peer:close()
        end)
        local done = scheduler.event()
        scheduler.spawn(function()
          local port = server:getsockname().port
          local stream = assert(scheduler.connect({ host = "127.0.0.1", port = port }))
          local socket = stream.handle
          scheduler.sleep(0.05)
          print(uv.try_write(socket, "one")) -- answered by a reset
          scheduler.sleep(0.05)
          print(uv.try_write(socket, "two"))
          stream:close()
          server:close()
          done:set()
        end)
        done:wait()
        local pipe = io.popen("kill -PIPE $$; echo survived")
        io.write(pipe:read("*a"))
        pipe:close()
        uv.run("nowait")
      ]], "127.0.0.1:1", 60)
      assert.equal(0, status, output)
      assert.matches("^3\nnil\tEPIPE[^\n]*\n$", output)
    end)

  it("is there for all when a coroutine has loaded it that is gone", function()
    local output, status = child.run([[
      local zk
      coroutine.wrap(function() zk = require("zklua") end)()
      collectgarbage()
      collectgarbage()
      for _ = 1, 300 do -- what takes the place of that coroutine in memory
        coroutine.wrap(function() return { {}, {}, {} } end)()
      end
      local c = assert(zk.connect("memory:"))
      for i = 1, 100 do
        assert(c:set("/a", tostring(i), { create = true }))
      end
      print((c:get("/a")))
    ]], "127.0.0.1:1", 60)
    assert.same({ 0, "100\n" }, { status, output })
  end)

  it("says who kept the loop from turning", function()
    local stalls = {}
    local scheduler = schedulers.new({
      on_stall = function(seconds, co)
        stalls[#stalls + 1] = { seconds, co }
      end,
    })
    scheduler.watch_stalls(0.02)
    local guilty
    run(scheduler, function()
      guilty = coroutine.running()
      local stop = scheduler.now() + 0.05
      while scheduler.now() < stop do end
      scheduler.sleep(0)
    end)
    assert.equal(1, #stalls)
    assert.is_true(stalls[1][1] >= 0.05)
    assert.equal(guilty, stalls[1][2])
  end)

  it("wakes in time, give or take 10 s, although the machine was suspended #slow #once", function()
    local dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-suspend-XXXXXX"))
    local suspend = require("support.suspend")(dir)
    local sleeper = program.start({ program.zklua(), "-e", [[
      zk.spawn(print, "sleeps") -- begins when this one waits
      zk.sleep(3600)]] }, { env = suspend.env })
    sleeper:says("sleeps")
    suspend:set(3600)
    local result = sleeper:finish()
    os.execute("rm -rf '" .. dir .. "'")
    assert.same({ 0, "" }, { result.code, result.stderr })
  end)

  it("leaves nothing behind of a file that it has waited for", function()
    local function count()
      local polls = 0
      uv.walk(function(handle)
        polls = polls + (handle:get_type() == "poll" and 1 or 0)
      end)
      return polls
    end
    local scheduler, ends, before = schedulers.new(), uv.pipe(), count()
    local event = scheduler.event()
    scheduler.when_readable(ends.read, function()
      event:set()
    end)
    uv.fs_write(ends.write, "x")
    assert.is_true(event:wait())
    scheduler.sleep(0)
    assert.equal(before, count())
    uv.fs_close(ends.read)
    uv.fs_close(ends.write)
  end)

  it("does not take waiting for work", function()
    local stalls = 0
    local scheduler = schedulers.new({
      on_stall = function()
        stalls = stalls + 1
      end,
    })
    scheduler.watch_stalls(0.2) -- a busy machine wakes us later than we asked
    run(scheduler, function()
      scheduler.sleep(0.3)
    end)
    scheduler.event():wait(scheduler.now() + 0.3)
    assert.equal(0, stalls)
  end)
end)
