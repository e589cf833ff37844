--- The scheduler contract as a specification that every scheduler must meet.
---
--- `host` says how to make one and how to run a function in it:
---   make(options) -> scheduler
---   run(scheduler, fn) runs fn as a coroutine of the scheduler, to its end
---   listen(scheduler) -> port, close: something that accepts and echoes
---   last_words = false: nothing is written when the process ends
local DEADLINE = 25

return function(describe, it, assert, host)
  describe("the scheduler " .. host.name, function()
    local function with(fn)
      return function()
        local scheduler = host.make({})
        host.run(scheduler, function()
          fn(scheduler)
        end)
      end
    end

    describe("event", function()
      it("remembers a set that nobody waits for, once", with(function(s)
        local event = s.event()
        event:set()
        event:set()
        assert.is_true(event:wait())
        assert.is_false(event:wait(s.now() + 0.01))
      end))

      it("wakes its waiter after the setter has gone on", with(function(s)
        local order, event, done = {}, s.event(), s.event()
        s.spawn(function()
          event:wait()
          order[#order + 1] = "waiter"
          done:set()
        end)
        s.sleep(0)
        event:set()
        order[#order + 1] = "setter"
        done:wait()
        assert.same({ "setter", "waiter" }, order)
      end))

      it("runs waiters in the order they were set", with(function(s)
        local order, events, done = {}, {}, s.event()
        for i = 1, 5 do
          events[i] = s.event()
          s.spawn(function()
            events[i]:wait()
            order[#order + 1] = i
            if #order == 5 then
              done:set()
            end
          end)
        end
        s.sleep(0)
        for _, i in ipairs({ 3, 1, 5, 2, 4 }) do
          events[i]:set()
        end
        assert.is_true(done:wait(s.now() + DEADLINE))
        assert.same({ 3, 1, 5, 2, 4 }, order)
      end))

      it("is remembered when it is set between waking and running", with(function(s)
        local event, done, count = s.event(), s.event(), 0
        s.spawn(function()
          while count < 2 do
            event:wait()
            count = count + 1
          end
          done:set()
        end)
        s.sleep(0)
        event:set()
        event:set()
        assert.is_true(done:wait(s.now() + DEADLINE))
      end))

      it("gives up at its deadline, and not before", with(function(s)
        local began = s.now()
        assert.is_false(s.event():wait(began + 0.03))
        assert.is_true(s.now() - began >= 0.03)
        assert.is_false(s.event():wait(began))
      end))

      it("takes a set before the deadline, and the deadline is forgotten", with(function(s)
        local event = s.event()
        s.spawn(function()
          event:set()
        end)
        assert.is_true(event:wait(s.now() + 0.02))
        assert.is_false(event:wait(s.now() + 0.05))
      end))

      it("refuses a second waiter", with(function(s)
        local event, failure = s.event(), nil
        s.spawn(function()
          event:wait()
        end)
        s.sleep(0)
        local ok
        ok, failure = pcall(event.wait, event)
        assert.is_false(ok)
        assert.matches("only one task can wait for an event", failure, 1, true)
        event:set()
        s.sleep(0)
      end))
    end)

    describe("spawn", function()
      it("starts later, in order, with its arguments", with(function(s)
        local order, done = {}, s.event()
        for i = 1, 3 do
          s.spawn(function(a, b, c)
            order[#order + 1] = a .. tostring(b) .. c
            if i == 3 then
              done:set()
            end
          end, i, nil, "x")
        end
        assert.same({}, order)
        done:wait()
        assert.same({ "1nilx", "2nilx", "3nilx" }, order)
      end))

      it("uses a coroutine again that has ended, and keeps nothing of its work", with(function(s)
        local seen, things, count = {}, setmetatable({}, { __mode = "k" }), 0
        for _ = 1, 100 do
          local done, thing = s.event(), {}
          things[thing] = true
          s.spawn(function()
            local co = coroutine.running()
            count = count + (seen[co] and 0 or 1)
            seen[co] = true
            done:set()
          end, thing)
          done:wait()
        end
        assert.is_true(count <= 2, count)
        s.sleep(0)
        collectgarbage()
        collectgarbage()
        local left = 0
        for _ in pairs(things) do
          left = left + 1
        end
        assert.is_true(left <= 1, left) -- the last one is on this stack
      end))

      it("is not disturbed by who resumes what has ended", with(function(s)
        local ended, done = nil, s.event()
        s.spawn(function()
          ended = coroutine.running()
          done:set()
        end)
        done:wait()
        s.sleep(0)
        assert.is_false((s.coroutine.resume(ended, print)))
        coroutine.resume(ended, print) -- Lua's own cannot know
        s.spawn(done.set, done)
        assert.is_true(done:wait(s.now() + DEADLINE))
      end))

      it("gives an error to on_error, and the others go on", function()
        local heard
        local scheduler = host.make({
          on_error = function(message, trace)
            heard = { message, trace }
            error("on_error fails too")
          end,
        })
        local stderr = io.stderr
        io.stderr = { write = function() end } -- luacheck: ignore
        host.run(scheduler, function()
          scheduler.spawn(function()
            error("oops", 0)
          end)
          scheduler.sleep(0)
          scheduler.sleep(0)
        end)
        io.stderr = stderr -- luacheck: ignore
        assert.equal("oops", heard[1])
        assert.matches("traceback", heard[2], 1, true)
      end)

      it("can be had for work that nobody waits for", with(function(s)
        local done = s.event()
        s.daemon(function()
          s.sleep(0)
          done:set()
        end)
        assert.is_true(done:wait(s.now() + DEADLINE))
      end))

      it("runs on_interjection soon after interject, never inside it", with(function(s)
        local done, has_run = s.event(), false
        function s.on_interjection()
          has_run = true
          done:set()
        end
        s.interject()
        assert.is_false(has_run)
        assert.is_true(done:wait(s.now() + DEADLINE))
      end))
    end)

    describe("sleep", function()
      -- One that begins when it is due already returns at once, before others that are due, too. So
      -- all have to begin before the first is due: on a busy machine, again.
      it("returns in the order of the deadlines", with(function(s)
        local order, begin
        repeat
          order, begin = {}, s.now()
          local done = s.event()
          for _, ms in ipairs({ 30, 10, 20 }) do
            s.spawn(function()
              s.sleep(ms / 1000)
              order[#order + 1] = ms
              if #order == 3 then
                done:set()
              end
            end)
          end
          s.sleep(0)
          local began = s.now()
          done:wait(began + DEADLINE)
        until began - begin < 0.01
        assert.same({ 10, 20, 30 }, order)
      end))

      it("of zero lets others run", with(function(s)
        local ran = false
        s.spawn(function()
          ran = true
        end)
        s.sleep(0)
        s.sleep(0)
        assert.is_true(ran)
      end))

      it("does not starve behind coroutines that wake each other", with(function(s)
        local a, b, stop = s.event(), s.event(), false
        local function play(mine, other)
          while not stop do
            mine:wait()
            other:set()
          end
        end
        s.spawn(play, a, b)
        s.spawn(play, b, a)
        a:set()
        s.sleep(0.02)
        stop = true
        a:set()
        b:set()
      end))
    end)

    describe("waiting", function()
      it("parks inside a coroutine of its own", with(function(s)
        assert.equal("park", s.waiting())
      end))

      it("parks what has resumed a coroutine that it has made", with(function(s)
        local co, order = (coroutine.running()), {}
        s.spawn(function()
          order[#order + 1] = "another"
        end)
        local step = s.coroutine.wrap(function(inner)
          assert.equal("park", s.waiting())
          assert.equal(co, s.resumer((coroutine.running())))
          s.sleep(0)
          assert.is_false(s.event():wait(s.now() + 0.01))
          order[#order + 1] = "inside"
          coroutine.yield(inner)
        end)
        assert.equal("given", step("given"))
        assert.same({ "another", "inside" }, order)
        assert.is_nil(s.resumer(co))
      end))

      it("refuses a coroutine that it has not made", with(function(s)
        local mode, reason = coroutine.wrap(function()
          return s.waiting()
        end)()
        assert.is_nil(mode)
        assert.matches("was not created with zk.coroutine", reason, 1, true)
        local ok, message = coroutine.resume(coroutine.create(function()
          s.event():wait()
        end))
        assert.is_false(ok)
        assert.matches("cannot wait", message, 1, true)
      end))

      it("refuses a function in C, which cannot be left", with(function(s)
        local mode, reason
        local _ = ("x"):gsub("x", function()
          mode, reason = s.waiting()
        end)
        assert.is_nil(mode)
        assert.equal("inside a C function", reason)
        assert.equal("park", s.waiting())
      end))
    end)

    describe("connect", function()
      it("reads and writes", with(function(s)
        local port, close = host.listen(s)
        local stream = assert(s.connect({ host = "127.0.0.1", port = port }, s.now() + DEADLINE))
        assert.is_true(stream:write("hello"))
        local got = ""
        while #got < 5 do
          got = got .. assert(stream:read(s.now() + DEADLINE))
        end
        assert.equal("hello", got)
        stream:close()
        close()
      end))

      it("carries more than the system buffers, in large pieces", with(function(s)
        local port, close = host.listen(s)
        local stream = assert(s.connect({ host = "127.0.0.1", port = port }, s.now() + DEADLINE))
        local size, got, reads = 8 * 1024 * 1024, 0, 0
        local block = ("x"):rep(size)
        s.spawn(function()
          stream:write(block)
        end)
        while got < size do
          got = got + #assert(stream:read(s.now() + DEADLINE))
          reads = reads + 1
        end
        assert.equal(size, got)
        assert.is_true(size / reads > 8192, reads) -- each costs a turn of the loop
        stream:close()
        close()
      end))

      it("ends a parked read by close, and says so", with(function(s)
        local port, close = host.listen(s)
        local stream = assert(s.connect({ host = "127.0.0.1", port = port }, s.now() + DEADLINE))
        s.spawn(function()
          stream:close()
        end)
        local bytes, _, code = stream:read()
        assert.is_nil(bytes)
        assert.equal("CLOSED", code)
        assert.equal("CLOSED", (select(3, stream:write("x"))))
        close()
      end))

      it("is read by one and written by another beside it, and closed by any", with(function(s)
        local port, close = host.listen(s)
        local got, code, stream = "", nil, nil
        local came, over = s.event(), s.event()
        s.daemon(function()
          stream = assert(s.connect({ host = "127.0.0.1", port = port }, s.now() + DEADLINE))
          s.daemon(function()
            assert.is_true(stream:write("hello"))
          end)
          while #got < 5 do
            got = got .. assert(stream:read())
          end
          came:set()
          code = select(3, stream:read())
          over:set()
        end)
        assert.is_true(came:wait(s.now() + DEADLINE))
        assert.equal("hello", got)
        stream:close()
        stream:close()
        assert.is_true(over:wait(s.now() + DEADLINE))
        assert.equal("CLOSED", code)
        close()
      end))

      if host.last_words ~= false then
        it("takes last words, and can wait for the answer without the loop", with(function(s)
          local port, close = host.listen(s)
          local stream = assert(s.connect({ host = "127.0.0.1", port = port }, s.now() + DEADLINE))
          stream:write_last("bye")
          stream:drain(0.01)
          assert.equal("bye", stream:read(s.now() + DEADLINE))
          stream:close()
          stream:write_last("nobody hears that")
          stream:drain(0.01)
          close()
        end))
      end

      it("says when the read takes too long", with(function(s)
        local port, close = host.listen(s)
        local stream = assert(s.connect({ host = "127.0.0.1", port = port }, s.now() + DEADLINE))
        assert.equal("TIMEOUT", (select(3, stream:read(s.now() + 0.02))))
        assert.is_true(stream:write("x")) -- the stream is still usable
        assert.equal("x", stream:read(s.now() + DEADLINE))
        stream:close()
        close()
      end))

      it("says that nobody listens", with(function(s)
        local port, close = host.listen(s)
        close()
        s.sleep(0.01)
        local stream, message = s.connect({ host = "127.0.0.1", port = port }, s.now() + DEADLINE)
        assert.is_nil(stream)
        assert.equal("connection refused", message)
      end))
    end)

    describe("resolve", function()
      it("gives addresses", with(function(s)
        assert.same({ "127.0.0.1" }, s.resolve("127.0.0.1", s.now() + DEADLINE))
        assert.same({ "::1" }, s.resolve("::1", s.now() + DEADLINE))
        assert.is_string(assert(s.resolve("localhost", s.now() + DEADLINE))[1])
      end))

      it("says that a name is unknown", with(function(s)
        local list, message = s.resolve("no-such-host.invalid", s.now() + 1)
        assert.is_nil(list)
        assert.matches("cannot resolve host name", message, 1, true)
      end))
    end)
  end)
end
