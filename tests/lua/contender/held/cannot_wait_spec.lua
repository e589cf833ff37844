-- Where nothing can wait, a call that ends a hold completes in the background, or raises and changes nothing.
-- interop/resty/holds_spec.lua has nginx's phases, and interop/hosts/tarantool_cases.lua has transactions.
local endings = require("support.endings")
local in_finalizer = require("zklua.base.in_finalizer")
local patience = require("support.patience")
local uv = require("luv")
local zk = require("zklua")

describe("a call that ends a hold", function()
  local function check(place)
    local server = zk.server()
    local failures = endings.failures(zk, function() return server:client() end, "/a", place)
    server:close()
    assert.equal("", failures)
  end

  for name, place in pairs(endings.PLACES) do
    it("works in a task's " .. name, patience.test(function() check(place) end))
  end

  it("works in a finalizer of the main thread", function()
    check(endings.PLACES.finalizer)
  end)

  -- The collector may have interrupted the scheduler, and LuaJIT can hang in a loop over pairs there.
  it("starts no task, sets no event and runs no loop over pairs in a finalizer", function()
    local scheduler, calls = zk.runtime.scheduler, {}
    local unsafe = { [pairs] = true, [scheduler.event().set] = true, [scheduler.spawn] = true,
      [scheduler.daemon] = true, [scheduler.background] = true }
    local function note()
      calls[#calls + 1] = unsafe[debug.getinfo(2, "f").func] and in_finalizer() and debug.traceback() or nil
    end
    check(function(fn)
      local co = coroutine.create(fn) -- a finalizer itself runs without hooks
      debug.sethook(co, note, "c")
      endings.PLACES.finalizer(function() coroutine.resume(co) end)
      debug.sethook(co) -- LuaJIT has one hook for all coroutines
    end)
    assert.equal("", table.concat(calls, "\n"))
  end)

  it("has ended it at the next call after a finalizer", patience.test(function()
    local lock = zk.server():client():lock("/l")
    local held = assert(lock:acquire())
    endings.PLACES.finalizer(function() held:release() end)
    assert(lock:acquire(30))
    assert.is_false(held:valid())
  end))

  it("comes before the calls that follow its finalizer", patience.test(function()
    local queue = zk.server():client():queue("/q")
    assert(queue:put_all({ "done", "failed" }))
    local taken = assert(queue:take())
    endings.PLACES.finalizer(function() taken:done() end)
    assert(taken:release())
    assert(queue:each(function(item)
      endings.PLACES.finalizer(function() item:fail("why") end)
    end, { wait = 0 }))
    patience.eventually(zk, function() return queue:size() == 0 end)
    local failed = assert(queue:failed())
    assert.same({ 1, "failed" }, { #failed, failed[1] and failed[1].data })
  end))

  it("counts a release and its <close> once in a finalizer", patience.test(function()
    local lock = zk.server():client():lock("/l", { reentrant = true })
    local outer, inner = assert(lock:acquire()), assert(lock:acquire())
    endings.PLACES.finalizer(function()
      outer:release()
      getmetatable(outer).__close(outer)
    end)
    zk.pause()
    assert.is_true(inner:valid())
  end))

  it("reports an error of a call in a finalizer", function()
    assert.error_matches(patience.test(function()
      local queue = zk.server():client():queue("/q")
      assert(queue:put("a"))
      local item = assert(queue:take())
      endings.PLACES.finalizer(function() item:release({ delay = "soon" }) end)
      zk.pause()
    end), "delay")
  end)

  it("works in a callback of luv", function()
    check(function(fn)
      local timer, has_run = uv.new_timer(), zk.flag()
      timer:start(0, 0, function()
        timer:close()
        fn()
        has_run:set()
      end)
      has_run:wait()
    end)
  end)

  it("tells a finalizer from a stopped collector", function()
    local inside
    endings.PLACES.finalizer(function() inside = in_finalizer() end)
    collectgarbage("stop")
    local outside = in_finalizer()
    collectgarbage("restart")
    assert.same({ true, false }, { inside, outside })
  end)

  for _, place in ipairs({ "gsub", "finalizer" }) do
    it("completes an acknowledgement before the client is closed, in a " .. place, patience.test(function()
      local server = zk.server()
      for _, close in ipairs({ function(fn) fn() end, endings.PLACES.gsub, endings.PLACES.finalizer }) do
        local c = server:client()
        assert(c:queue("/q"):put("a"))
        local item = assert(c:queue("/q"):take())
        endings.PLACES[place](function() assert(item:done()) end)
        close(function() c:close() end)
        while c:state() ~= "closed" do
          zk.sleep(0.005)
        end
        assert.same({}, server:client():children("/q"))
      end
    end))
  end

  it("logs a refusal that comes in the background", patience.test(function()
    local logged = zk.channel()
    local c = zk.server():client({ log = function(level, text) return level == "warning" and logged:put(text) end })
    local held = assert(c:lock("/l"):acquire())
    assert(c:set_acl("/l", { zk.acl.world("r") }))
    endings.PLACES.gsub(function() assert(held:release()) end)
    assert.matches("^/l/%S+ stays until the session ends: NOAUTH", (logged:take(30)))
  end))
end)
