--- Runs in Tarantool, for tarantool_spec.lua: `tarantool tarantool_cases.lua GROUP` prints "NAME: ok", or the failure,
--- for each case of the group.
local fiber = require("fiber")
local runtimes = require("zklua.runtime")

-- The contract needs schedulers of its own, and the adapter gives their constructor only to the runtime.
local new_runtime, schedulers = runtimes.new, nil
function runtimes.new(options)
  schedulers = options.schedulers
  return new_runtime(options)
end
local zk = require("zklua.tarantool")
runtimes.new = new_runtime

local luassert = require("luassert")
local same, matches = luassert.same, luassert.matches

local WAIT = 30

local function it(name, fn)
  local ok, failure = pcall(fn)
  print(name .. ": " .. (ok and "ok" or tostring(failure):gsub("\n", "; ")))
end

local function start(fn, ...)
  local started = fiber.new(fn, ...)
  started:set_joinable(true)
  return started
end

local function join(started)
  return select(2, assert(started:join()))
end

local function await(condition)
  local limit = zk.now() + WAIT
  while not condition() do
    assert(zk.now() < limit, "the condition does not come true")
    fiber.sleep(0.001)
  end
end

local GROUPS = {}

function GROUPS.contract()
  local run = require("lua.scheduler.run")
  for name, runner in pairs({ main = run, fiber = function(...) join(start(run, ...)) end }) do
    require("lua.scheduler.contract")(function(_, fn) fn() end, it, luassert,
      { name = name, make = schedulers.new, run = runner, listen = require("lua.scheduler.listen") })
  end
end

function GROUPS.recipes()
  join(start(require("interop.hosts.play"), zk, nil, print))
end

function GROUPS.fibers()
  local c, other = assert(zk.connect()), assert(zk.connect())
  local function count(path)
    return #(c:children(path) or {})
  end

  it("is what other modules get from require", function()
    assert(require("zklua") == zk)
  end)

  it("lets a fiber wake the main script", function()
    local event = zk.event()
    start(event.set, event)
    same(true, event:wait()) -- without a deadline, which would wake it too
  end)

  it("lets a fiber wait in a coroutine and in a C function", function()
    same({ "a", "b" }, { join(start(function()
      return zk.coroutine.wrap(function() return c:exists("/") and "a" end)(),
        (("x"):gsub("x", function() return c:exists("/") and "b" end))
    end)) })
  end)

  it("gives a lock to one of many fibers at a time, and lets them pass a barrier", function()
    local fibers, total = {}, 0
    for i = 1, 50 do
      fibers[i] = start(function()
        assert(c:lock("/many"):with(function()
          local before = total
          fiber.sleep(0)
          total = before + 1
        end))
        assert(c:barrier("/barrier", { parties = #fibers, id = "fiber" .. i }):wait(WAIT))
        return total
      end)
    end
    for _, one in ipairs(fibers) do
      same(#fibers, join(one))
    end
  end)

  -- For each recipe: `block` makes `wait` wait, until `release` is called on its result.
  local RECIPES = {
    lock = { block = function(path) return assert(other:lock(path):acquire()) end,
      wait = function(path, fn) return c:lock(path):with(fn) end },
    election = { block = function(path) return assert(other:election(path):latch()) end,
      wait = function(path, fn) return c:election(path):campaign(fn) end },
    semaphore = { block = function(path) return assert(other:semaphore(path, { permits = 1 }):acquire()) end,
      wait = function(path, fn) return c:semaphore(path, { permits = 1 }):with(fn) end },
    queue = { block = function(path) return { release = function() return other:queue(path):put("item") end } end,
      wait = function(path, fn) return c:queue(path):each(fn) end,
      uses_tasks = true }, -- the cancellation reaches them one iteration of the loop later
  }
  local function ephemerals(path)
    local found = {}
    for _, one in ipairs(assert(c:ephemerals("/"))) do
      found[#found + 1] = one:find(path, 1, true) == 1 and one or nil
    end
    return found
  end
  -- Returns whether the function had started before the cancellation.
  local function cancel_after(recipe, path, steps)
    local blocker, has_started, waiter = recipe.block(path), false, nil
    local releaser = start(blocker.release, blocker)
    local canceller = start(function()
      for _ = 1, steps do
        assert(c:exists("/")) -- both fibers get replies at once, so the waiter is ready to run when it is cancelled
      end
      waiter:cancel()
      return has_started
    end)
    waiter = start(recipe.wait, path, function()
      has_started = true
      return zk.sleep(WAIT)
    end)
    local was_in_time = join(canceller)
    local ok, _, code = join(waiter)
    assert(has_started == was_in_time or recipe.uses_tasks, "the function has started in a cancelled fiber")
    assert(has_started or not ok and code == "CANCELLED", code)
    assert(join(releaser))
    return was_in_time
  end
  for name, recipe in pairs(RECIPES) do
    it(name .. " stops a fiber that is cancelled at any step", function()
      local steps = 0
      repeat
        steps = steps + 1
      until cancel_after(recipe, ("/cancel-%s-%d-"):format(name, steps), steps)
      await(function() return not ephemerals("/cancel-" .. name)[1] end)
    end)
  end

  it("takes a cancelled fiber out of a wait queue and a barrier", function()
    local held = assert(other:lock("/waits"):acquire())
    local waiter = start(function() return c:lock("/waits"):acquire() end)
    local party = start(function() return c:barrier("/alone", { parties = 2 }):enter() end)
    await(function() return count("/waits") == 2 and ephemerals("/alone")[1] end)
    for _, one in ipairs({ waiter, party }) do
      one:cancel()
      same("CANCELLED", select(3, join(one)))
    end
    await(function() return count("/waits") == 1 and not ephemerals("/alone")[1] end)
    assert(held:release())
  end)

  it("does not start held:with in a fiber that was cancelled outside zklua's calls", function()
    local held
    local holder = start(function()
      held = assert(c:lock("/late"):acquire())
      pcall(fiber.sleep, WAIT)
      return held:with(error)
    end)
    await(function() return held end)
    holder:cancel()
    same("CANCELLED", select(3, join(holder)))
    assert(held:release())
  end)

  it("releases the lock of a fiber that is cancelled or fails inside with", function()
    local is_inside = false
    local holder = start(c:lock("/with").with, c:lock("/with"), function()
      is_inside = true
      fiber.sleep(WAIT)
    end)
    await(function() return is_inside end)
    holder:cancel()
    matches("fiber is cancelled", tostring(select(2, holder:join())))
    same(0, count("/with"))
    holder = start(c:lock("/with").with, c:lock("/with"), function() error("failed") end)
    matches("failed", tostring(select(2, holder:join())))
    same(0, count("/with"))
  end)

  it("keeps the lock of a fiber that dies after acquire, until its client is closed", function()
    local own = assert(zk.connect())
    assert(not start(function() error(own:lock("/dead"):acquire() and "failed") end):join())
    collectgarbage()
    same(false, (other:lock("/dead"):try()))
    own:close()
    assert(other:lock("/dead"):try())
  end)

  it("serves other fibers while a task waits for a socket under a lock", function()
    local socket = require("socket")
    local server = assert(socket.tcp_server("127.0.0.1", 0, function(peer)
      peer:write(assert(other:get("/greeting")) .. "\n")
    end))
    assert(c:create("/greeting", "hello"))
    local task = zk.spawn(function()
      return c:lock("/socket"):with(function()
        return assert(socket.tcp_connect("127.0.0.1", server:name().port)):read("\n", WAIT)
      end)
    end)
    same({ true, true, "hello\n" }, { task:wait(WAIT) })
    server:close()
  end)

  it("leaves SIGTERM to Tarantool", function()
    local queue = c:queue("/drain")
    matches("drain is not supported", select(2, pcall(queue.each, queue, print, { drain = 1 })))
  end)

  box.cfg({ log = "tarantool.log", memtx_memory = 32 * 1024 * 1024, vinyl_memory = 32 * 1024 * 1024 })
  local space = box.schema.space.create("test")
  space:create_index("primary")
  local live = assert(c:live("/greeting"))
  for name, run in pairs({
    fiber = function(fn) return join(start(fn)) end,
    task = function(fn) return select(2, assert(zk.spawn(fn):wait(WAIT))) end,
  }) do
    it(("commits a %s's transaction under a lock, with reads from memory"):format(name), function()
      space:truncate()
      assert(run(function()
        return c:lock("/box"):with(function()
          box.atomic(function() space:insert({ 1 }) space:insert({ 2, live.data }) end)
        end)
      end))
      same("hello", space:get(2)[2])
    end)

    it(("fails the commit of a %s that waits inside a transaction"):format(name), function()
      space:truncate()
      local _, failure = run(function()
        return pcall(box.atomic, function()
          space:insert({ 1 })
          assert(c:exists("/"))
          space:insert({ 2 })
        end)
      end)
      matches("aborted by a fiber yield", tostring(failure))
      same(0, space:count())
    end)

    it(("ends holds inside a %s's transaction without aborting it"):format(name), function()
      same("", run(function()
        return require("support.endings").failures(zk, function() return assert(zk.connect("memory:")) end, "/" .. name,
          function(fn) box.atomic(function() space:replace({ 1 }) fn() end) end)
      end))
    end)
  end

  it("does not acknowledge a finalizer's item inside a later transaction", function()
    local server = zk.server()
    local queue, unrelated = server:client():queue("/q"), server:client()
    assert(queue:put("a"))
    local item = assert(queue:take())
    require("support.endings").PLACES.finalizer(function() item:done() end)
    box.atomic(function() unrelated:close() end)
    assert(zk.timeout(WAIT, function()
      while queue:size() ~= 0 and zk.sleep(0.001) do end
    end))
    server:close()
  end)

  -- Each runs `job(1)` and then `job(2)`, and returns the failure of the first.
  local JOBS = {
    queue = function(own, job)
      local queue = own:queue("/q")
      assert(queue:put_all({ "1", "2" }))
      assert(queue:each(function(item) job(tonumber(item.data)) end, { tries = 1, wait = 0 }))
      return assert(queue:failed())[1].reason
    end,
    tasks = function(own, job)
      local tasks = own:tasks("/t")
      zk.spawn(tasks.work, tasks, { settle = 0, tries = 1, handlers = {
        job = function(task) job(tonumber(task.data)) end } })
      local _, failure = tasks:result(assert(tasks:submit("job", "1")))
      assert(tasks:result(assert(tasks:submit("job", "2"))))
      return failure
    end,
    once = function(own, job)
      local _, failure = pcall(own.once, own, "/o", function() job(1) end)
      assert(own:once("/o", function() job(2) end))
      return failure
    end,
    share = function(own, job)
      local _, failure = pcall(own.share, own, "/s", function() return job(1) or "1" end)
      same("2", (own:share("/s", function() return job(2) or "2" end)))
      return failure
    end,
    journal = function(own, job)
      local journal = own:journal("/j")
      assert(journal:append("a"))
      local _, failure = pcall(journal.each, journal, "reader", function() job(1) end)
      same("a", journal:each("reader", function(entry) return job(2) or entry.data end))
      return failure
    end,
    partition = function(own, job)
      local partition = own:partition("/p", { "a" }, { settle = 0 })
      local _, failure = pcall(partition.each, partition, function() job(1) end)
      assert(partition:each(function() return job(2) or partition:close() end))
      return failure
    end,
    campaign = function(own, job)
      local election = own:election("/e")
      local _, failure = pcall(election.campaign, election, function() job(1) end)
      assert(election:campaign(function() job(2) end))
      return failure
    end,
  }
  for name, run in pairs(JOBS) do
    for _, case in ipairs({ { "raises", error, "my failure" }, { "returns", tostring, "inside a transaction" } }) do
      it(("%s fails a job that %s inside its transaction, and keeps the next one's write"):format(name, case[1]),
        function()
          local server = zk.server()
          space:truncate()
          local _, failure = join(start(zk.timeout, WAIT, run, server:client({ on_error = tostring }), function(number)
            if number == 1 then box.begin() end
            space:insert({ number })
            if number == 1 then case[2]("my failure") end
          end))
          server:close()
          matches(case[3], tostring(failure))
          same({ 1, true }, { space:count(), space:get(2) ~= nil })
        end)
    end
  end

  -- A case that runs `fn(client)` in a fiber, with a server of its own and an empty space.
  local function isolated(name, fn)
    it(name, function()
      local server = zk.server()
      space:truncate()
      assert(join(start(zk.timeout, WAIT, fn, server:client({ on_error = tostring, log = tostring }))))
      server:close()
    end)
  end

  local function decline()
    box.begin()
    space:insert({ 1 })
    return nil, "card declined"
  end

  isolated("keeps the message of a failure that is returned inside a transaction", function(own)
    local queue = own:queue("/q")
    assert(queue:put("a") and queue:each(decline, { tries = 1, wait = 0 }))
    same({ "card declined", 0 }, { assert(queue:failed())[1].reason, space:count() })
  end)

  for name, open in pairs({
    live = function(own) return assert(own:live("/v")) end,
    settings = function(own) return own:settings("/v") end,
    stream = function(own) return assert(own:watch("/v")), assert(own:set("/v", "first")) end,
  }) do
    isolated(name .. ":each keeps the write of the call after a failure inside a transaction", function(own)
      local calls = 0
      assert(own:create("/v", "") and open(own):each(function()
        calls = calls + 1
        if calls > 1 then return space:insert({ 2 }) end
        zk.spawn(own.set, own, "/v", "second")
        return decline()
      end))
      same({ false, 1, true }, { box.is_in_txn(), space:count(), space:get(2) ~= nil })
    end)

    isolated(name .. ":each raises after a success inside a transaction", function(own)
      assert(own:create("/v", ""))
      local source = open(own)
      matches("inside a transaction", select(2, pcall(source.each, source, function() decline() end)))
      same({ false, 0 }, { box.is_in_txn(), space:count() })
    end)
  end

  isolated("with rolls back the transaction of a function that fails, and leaves that of another", function(own)
    local lock = own:lock("/l")
    matches("card declined", select(2, pcall(lock.with, lock, function() assert(decline()) end)))
    same({ false, 0 }, { box.is_in_txn(), space:count() })
    same({ true, nil, "card declined" }, { assert(lock:acquire()):with(decline) })
    same({ false, 0 }, { box.is_in_txn(), space:count() })
    assert(lock:with(function() decline() end))
    box.commit()
    same(1, space:count())
  end)

  -- LuaJIT calls the __eq of a cdata whatever it is compared with, and these raise an error for other types.
  for kind, value in pairs({ tuple = box.tuple.new({ 1 }), decimal = require("decimal").new(1) }) do
    local function give() return value, value, value end
    local function is_given(...) assert(rawequal(value, (select(-1, ...))), tostring((select(2, ...)))) end
    for name, run in pairs({
      queue = function(own)
        local queue = own:queue("/q")
        local ENDINGS = { give, function() return pcall(give) end, function() return nil, give() end,
          function() return false, give() end, function() error(value) end }
        assert(queue:put_all({ "1", "2", "3", "4", "5" }))
        assert(queue:each(function(item) return ENDINGS[tonumber(item.data)]() end, { tries = 1, wait = 0 }))
        same({ 0, 3 }, { queue:size(), #assert(queue:failed()) })
      end,
      once = function(own) is_given(own:once("/o", give)) end,
      tasks = function(own)
        local tasks = own:tasks("/t")
        zk.spawn(tasks.work, tasks, { settle = 0, tries = 1, handlers = { job = function() return pcall(give) end } })
        matches("cannot be stored", (select(2, tasks:result(assert(tasks:submit("job", ""))))))
      end,
      journal = function(own) is_given(own:journal("/j"):append("a") and own:journal("/j"):each("r", give)) end,
      partition = function(own)
        local partition = own:partition("/p", { "a" }, { settle = 0 })
        assert(partition:each(function() return zk.spawn(partition.close, partition) and give() end))
      end,
      update = function(own) matches("must be a string", select(2, pcall(own.update, own, "/v", give))) end,
      share = function(own) matches("must be a string", select(2, pcall(own.share, own, "/s", give))) end,
      live = function(own) is_given(assert(own:live("/v")):each(give)) end,
      settings = function(own) is_given(own:settings("/v", { check = give }):each(give)) end,
      stream = function(own)
        local stream = assert(own:watch("/v"))
        is_given(own:set("/v", "a") and stream:each(give))
      end,
      with = function(own) is_given(own:lock("/l"):with(give)) end,
      campaign = function(own) is_given(own:election("/e"):campaign(give)) end,
      retry = function(own) is_given(own:retry(give)) end,
      wait_until = function(own) is_given(own:wait_until(give)) end,
      timeout = function() is_given(zk.timeout(WAIT, give)) end,
      task = function() is_given(zk.spawn(give):wait()) end,
      test = function() zk.test(give)() end,
      channel = function()
        local channel = zk.channel(1)
        assert(channel:put(value) and rawequal(value, (channel:take())))
      end,
    }) do
      isolated(("%s accepts a %s"):format(name, kind), function(own) run(own, assert(own:create("/v", ""))) end)
    end
  end

  isolated("box.NULL does not end each", function(own)
    local stream, calls = own:create("/v", "") and assert(own:watch("/v")), 0
    same(2, own:set("/v", "a") and own:set("/v", "b") and stream:each(function()
      calls = calls + 1
      return calls == 2 and calls or box.NULL
    end))
  end)

  local vinyl = box.schema.space.create("vinyl", { engine = "vinyl" }) -- its transactions survive a wait
  vinyl:create_index("primary")
  for name, run in pairs({
    once = function(own, job) return own:once("/o", job) end,
    with = function(own, job) return own:lock("/l"):with(function() return job() or false end) end,
    share = function(own, job) return own:share("/s", function() return job() or "a" end) end,
  }) do
    isolated(name .. " leaves its caller's transaction open", function(own)
      vinyl:truncate()
      box.begin()
      vinyl:insert({ 1 })
      assert(run(own, function() vinyl:insert({ 2 }) end))
      box.commit()
      same(2, vinyl:count())
    end)
  end
end

GROUPS[arg[1]]()
print("done: ok")
io.stdout:flush()
os.exit(0)
