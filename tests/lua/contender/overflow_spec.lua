-- More calls of one client than it may have contenders, in virtual time.
local networks = require("zklua.scheduler.sim_net")
local new_world = require("support.world")

local RECIPES = {
  lock = function(c) return c:lock("/l") end,
  semaphore = function(c) return c:semaphore("/l", { permits = 2 }) end,
  rwlock = function(c, i) return i % 6 == 0 and c:rwlock("/l"):write() or c:rwlock("/l"):read() end,
  ["lock with an id for each call"] = function(c, i) return c:lock("/l", { id = "task " .. i }) end,
  ["lock that sees a custom prefix"] = function(c) return c:lock("/l", { sees = { { prefix = "sub" } } }) end,
  multilock = function(c) return c:multilock({ "/l", "/m" }) end,
  election = function(c)
    return { with = function(_, wait, fn)
      local term, message, code = c:election("/l"):latch(wait)
      return term and term:with(fn), message, code
    end }
  end,
}

describe("many calls of one client", function()
  local world, server, start, processes, clients

  before_each(function()
    world, server, start = new_world()
    processes, clients = {}, {}
  end)

  local function run(seconds)
    world:run(world.time + seconds)
    for _, process in ipairs(processes) do
      assert.is_nil(process.errors[1])
      assert.is_nil(process.failure)
    end
  end

  -- Starts a process that calls fn(zk, c, i) in `count` tasks, one every `gap` seconds.
  local function crowd(count, gap, fn, delay)
    local name = "process " .. #processes + 1
    processes[#processes + 1] = start(name, function(zk)
      local c = assert(zk.connect())
      clients[#clients + 1] = c
      for i = 1, count do
        zk.spawn(fn, zk, c, i)
        zk.sleep(gap)
      end
      zk.sleep(1000)
    end, 30)
    networks.of(world):slow(name, delay or 0)
  end

  local function listings()
    local count = 0
    for _, c in ipairs(clients) do
      count = count + (c:metrics().operations.children or { count = 0 }).count
    end
    return count
  end

  -- Returns the children of `path`, as another client sees them.
  local function nodes(path)
    local names
    crowd(1, 0, function(_, c) names = assert(c:children(path or "/l")) end)
    run(0.1)
    return names
  end

  local function hold(recipe)
    local held
    crowd(1, 0, function(_, c) held = assert(recipe(c):acquire()) end)
    run(0.1)
    return function() -- releases it
      crowd(1, 0, function(_, c) assert(c:delete(held._node.path)) end)
    end
  end

  local function ann(c) return c:lock("/l", { id = "ann" }) end
  local function reader(c) return c:rwlock("/l"):read() end
  local function writer(c) return c:rwlock("/l"):write() end

  for name, recipe in pairs(RECIPES) do
    for _, sessions in ipairs(name == "lock" and { 1, 3 } or { 2 }) do
      it(("keep a %s busy although most waits time out, on %d sessions #heavy"):format(name, sessions), function()
        -- Returns the turns in the fifth second, the refusals, and the longest wait for a turn.
        local function rush(count)
          local from, turns, refused, slowest = world.time + 4, 0, 0, 0
          for _ = 1, sessions do
            crowd(count / sessions, sessions / count, function(zk, c, i)
              while world.time < from + 1 do
                local began = world.time
                local ok, message, code = recipe(c, i):with(1.1, function()
                  slowest = math.max(slowest, world.time - began)
                  turns = turns + (world.time > from and world.time < from + 1 and 1 or 0)
                  zk.sleep(0.03)
                end)
                assert(ok or code == "BUSY", message)
                refused = refused + (ok and 0 or 1)
              end
            end, 0.005)
          end
          run(7)
          return turns, refused, slowest
        end
        local calm = rush(12)
        local turns, refused, slowest = rush(210)
        assert.is_true(refused > 50, refused)
        assert.is_true(turns >= calm * 0.8, ("%d turns, and %d when calm"):format(turns, calm))
        assert.is_true(slowest < 1.15, slowest)
      end)
    end
  end

  it("keep their share of the turns, and their order, after an impatient call", function()
    local turns, order, ends = { 0, 0 }, {}, world.time + 12
    for session = 1, 2 do
      crowd(50, 0.001, function(zk, c, i)
        while world.time < ends do
          assert(c:lock("/l"):with(60, function()
            turns[session] = turns[session] + (world.time < ends and 1 or 0)
            zk.sleep(0.03)
          end))
          assert(session == 2 or i > 1 or world.time > ends or not c:lock("/l"):acquire(0.01))
        end
      end)
    end
    crowd(200, 0.001, function(zk, c, i)
      local lock = i % 4 == 0 and c:rwlock("/rw"):write() or c:rwlock("/rw"):read()
      lock:with(i == 150 and 0.1 or 60, function()
        order[#order + 1] = i
        zk.sleep(0.05)
      end)
    end)
    run(20)
    assert.near(turns[1], turns[2], turns[2] / 5)
    assert.equal(199, #order)
    for place, i in ipairs(order) do
      assert.near(i, place, 32)
    end
  end)

  it("still get turns beside candidates that have nodes, after an overload #heavy", function()
    local ends, has_led = world.time + 12, false
    crowd(59, 0.02, function(zk, c, i)
      if i == 59 then
        zk.sleep(9)
        has_led = assert(c:election("/l"):latch(10)):release()
      end
      while world.time < ends + (i <= 8 and 10 or 0) do
        local term = c:election("/l"):latch(i > 8 and 0.3 or nil)
        assert(not term or term:with(function() zk.sleep(0.06) end))
      end
    end)
    run(23)
    assert.is_true(has_led)
  end)

  it("need one listing for a turn while no other client waits", function()
    local turns = 0
    crowd(200, 0, function(_, c) assert(c:lock("/l"):with(function() turns = turns + 1 end)) end)
    run(5)
    assert.equal(200, turns)
    assert.is_true(listings() < 200 + 3 * 32, listings())
  end)

  it("fail at once without a connection if the client has fail_fast", function()
    hold(function(c) return c:lock("/l") end)
    local code, seconds
    processes[#processes + 1] = start("fast", function(zk)
      local c = assert(zk.connect({ fail_fast = true }))
      for _ = 1, 40 do
        zk.spawn(function() c:lock("/l"):acquire(10) end)
      end
      zk.sleep(1)
      server:crash()
      zk.sleep(0.5)
      local began = world.time
      code, seconds = select(3, c:lock("/l"):acquire(4)), world.time - began
      zk.sleep(1000)
    end, 30)
    run(8)
    assert.same({ "NOTCONNECTED", 0 }, { code, seconds })
  end)

  for name, is_reply_lost in pairs({ ["before their batch"] = false, ["while its reply is lost"] = true }) do
    it("admit no reader beside a writer if their nodes are deleted " .. name, function()
      local release, is_writing, reads, has_hit, reads_before = hold(writer), false, 0, false, nil
      local function delete_and_write()
        crowd(1, 0, function(zk, c)
          for _, child in ipairs(assert(c:children("/l"))) do
            assert(c:delete("/l/" .. child, { missing_ok = true }))
          end
          assert(writer(c):with(function()
            is_writing = true
            zk.sleep(3)
            is_writing = false
          end))
        end)
      end
      crowd(101, 0.001, function(_, c, i)
        if i == 101 then
          return assert(writer(c):with(function() reads_before = reads end))
        elseif i == 1 then
          local multi, net, process = c.transaction, networks.of(world), processes[#processes].name
          function c.transaction(...) -- only a batch of readers makes one
            if not has_hit then
              has_hit = true
              local link = net:links_of(process)[1]
              if is_reply_lost then
                link:lose("back")
                world:at(world.time + 0.1, delete_and_write)
                world:at(world.time + 1, link.cut, link)
              else
                delete_and_write()
                link:hold()
                world:at(world.time + 1, link.release, link)
              end
            end
            return multi(...)
          end
        end
        assert(reader(c):with(function()
          assert(not (is_writing and i > 32), "a reader has started beside the writer")
          reads = reads + 1
        end))
      end)
      run(1)
      release()
      run(10)
      assert.same({ true, 100, {} }, { has_hit, reads, nodes() })
      assert.is_true(reads_before >= 100 - 32, reads_before) -- a call whose own node was deleted joins again
    end)
  end

  -- Two clients take turns in calling, `count` times each. Returns the calls' numbers in the order of their turns.
  local function order_of(count)
    local order = {}
    for session = 0, 1 do
      crowd(count, 0.02, function(zk, c, i)
        assert(c:lock("/l"):with(function()
          order[#order + 1] = 2 * i + session - 1
          zk.sleep(#order == 1 and 2 or 0)
        end))
      end)
      run(0.01)
    end
    run(5)
    assert.equal(2 * count, #order)
    return order
  end

  it("keep the order of arrival between clients, up to 32 each", function()
    for i, arrival in ipairs(order_of(32)) do
      assert.equal(i, arrival)
    end
  end)

  it("keep the order of arrival within each client, beyond that", function()
    local last = { [0] = 0, 0 }
    for _, arrival in ipairs(order_of(50)) do
      assert.is_true(arrival > last[arrival % 2])
      last[arrival % 2] = arrival
    end
  end)

  it("have 32 nodes, and leave none when they give up", function()
    hold(ann)
    crowd(100, 0, function(zk, c, i)
      local task = zk.spawn(function() c:lock("/l"):acquire(i % 2 == 0 and 1 or 60) end)
      zk.sleep(1.5)
      task:cancel()
    end)
    run(0.5)
    assert.equal(33, #nodes())
    run(0.6)
    assert.equal(33, #nodes())
    run(1)
    assert.equal(1, #nodes())
    assert.same({}, clients[2].connection.wait_queues)
  end)

  for _, way in ipairs({ "times out", "is cancelled" }) do
    it("leave a position to the next call when one " .. way .. ", with that call's id", function()
      local release, order = hold(ann), {}
      local function take(c, id, wait)
        c:lock("/l", { id = id }):with(wait, function(held)
          order[#order + 1] = id
          assert.equal(id, assert(c:lock("/l"):contenders())[1].id)
          assert.matches("held by " .. id, tostring(held))
        end)
      end
      crowd(67, 0, function(zk, c, i)
        local task = zk.spawn(take, c, "task" .. i, i <= 32 and 0.5 or i <= 64 and way == "times out" and 2 or 60)
        zk.sleep(2)
        return i <= 64 and way == "is cancelled" and task:cancel()
      end)
      run(1)
      crowd(1, 0, function(_, c) take(c, "other", 60) end)
      run(2)
      release()
      run(1)
      assert.same({ "task65", "task66", "task67", "other" }, order)
    end)
  end

  it("get nodes only of their own view and number of permits", function()
    local served = 0
    crowd(1, 0, function(_, c) assert(c:ensure("/app")) end)
    run(0.1)
    crowd(120, 0.001, function(zk, c, i)
      local view, path, count = i % 2 == 0 and c:at("/app") or c, i % 2 == 0 and "/s" or "/app/s", i % 3 + 1
      view:semaphore(path, { permits = 3 }):with({ count = count, wait = i % 5 == 0 and 0.3 or 60 }, function(held)
        assert.equal(count, #(held.parts or { held }))
        assert(held:set(path, ""))
        served = served + (i % 5 == 0 and 0 or 1)
        zk.sleep(0.02)
      end)
    end)
    run(5)
    assert.equal(96, served)
  end)

  it("keep the order between readers and writers", function()
    local release, order = hold(writer), {}
    crowd(200, 0, function(_, c, i)
      assert((i % 50 == 0 and writer or reader)(c):with(function()
        order[#order + 1] = i
      end))
    end)
    run(0.5)
    release()
    run(2)
    assert.equal(200, #order)
    for i, arrival in ipairs(order) do
      assert.equal(math.floor(i / 50), math.floor(arrival / 50))
      assert.is_true(i % 50 ~= 0 or arrival == i)
    end
  end)

  it("do not keep a reader behind a later writer that has inherited a position", function()
    local inside = {}
    hold(reader)
    crowd(42, 0, function(_, c, i)
      inside[i] = (i == 41 and reader or writer)(c):acquire(i <= 32 and 0.5 or i <= 40 and 1 or math.huge) and true
    end)
    run(2)
    assert.same({ [41] = true }, inside)
  end)

  it("all fail when their client is closed", function()
    local codes = {}
    hold(ann)
    crowd(100, 0, function(zk, c, i)
      codes[i] = i < 100 and select(3, c:lock("/l"):acquire()) or zk.sleep(0.5) and c:close() and "CLOSED"
    end)
    run(2)
    assert.equal(("CLOSED"):rep(100), table.concat(codes))
    assert.same({}, clients[2].connection.wait_queues)
  end)

  it("get TIMEOUT, not BUSY, from a server that does not answer", function()
    local codes = {}
    crowd(100, 0, function(zk, c, i)
      zk.sleep(0.5)
      local lock = c:lock("/l")
      codes[i] = select(3, lock[i % 2 == 0 and "try" or "acquire"](lock, { timeout = 1 }))
    end)
    run(0.1)
    networks.of(world):slow("process 1", 100)
    run(70)
    assert.equal(100, #codes)
    assert.is_nil(table.concat(codes):find("BUSY"))
  end)

  it("all get a free read lock or permit, however short their wait", function()
    local inside = 0
    crowd(200, 0, function(_, c, i)
      local recipe = i % 2 == 0 and reader(c) or c:semaphore("/s", { permits = 100 })
      if i % 4 < 2 then
        assert(recipe:try())
      else
        assert(recipe:acquire(0.001))
      end
      inside = inside + 1
    end, 0.001)
    run(5)
    assert.equal(200, inside)
  end)

  it("are never told BUSY with a node or a holder that has left #heavy", function()
    local messages, left_at = 0, {}
    crowd(300, 0.003, function(zk, c, i)
      local _, message = c:lock("/l", { id = "task" .. i }):with(0.5, function()
        zk.sleep(0.03)
        left_at["task" .. i] = world.time
      end)
      local name = message and assert(message:match("held by (%w+)"), message)
      assert(not left_at[name] or world.time - left_at[name] < 0.01, message)
      messages = messages + (message and 1 or 0)
    end, 0.001)
    run(3)
    assert.is_true(messages > 200, messages)
  end)

  it("are all candidates of an election, without a listing for each #heavy", function()
    local order, candidates = {}, nil
    crowd(300, 0, function(zk, c, i)
      assert(c:election("/l", { id = "task" .. i, priority = i == 200 and 1 or nil }):campaign(function()
        order[#order + 1] = i
        zk.sleep(#order == 1 and 1 or 100)
      end))
    end, 0.001)
    run(0.5)
    assert.is_true(listings() < 70, listings())
    crowd(1, 0, function(_, c) candidates = assert(c:election("/l"):candidates()) end)
    run(5)
    assert.equal(300, #candidates)
    assert.same({ 1, 200 }, order)
  end)

  it("are refused in time with the holder's name #heavy", function()
    local messages, slowest = {}, 0
    hold(ann)
    crowd(600, 0.0005, function(_, c, i)
      local began = world.time
      messages[i] = select(2, c:lock("/l"):acquire(0.5))
      slowest = math.max(slowest, world.time - began)
    end, 0.005)
    run(2)
    assert.equal(600, #messages)
    for _, message in ipairs(messages) do
      assert.matches("^BUSY: lock /l is held by ann since", message)
    end
    assert.is_true(slowest < 0.56, slowest)
    assert.is_true(listings() < 150, listings())
    assert.same({}, clients[2].connection.wait_queues)
  end)

  -- Fifty tasks take the lock in turn, for 0.1 s each. change(c, held, zk) runs during the 40th turn.
  local function take_turns(change, recipe)
    local results = {}
    crowd(1, 0, function(_, c) assert(c:ensure("/l")) end)
    run(0.1)
    crowd(50, 0.001, function(zk, c, i)
      local ok, _, code = (recipe or RECIPES.lock)(c):with(function(held)
        results[i] = world.time
        if i == 40 then
          change(c, held, zk)
        end
        zk.sleep(0.1)
      end)
      results[i] = ok and results[i] or code
    end)
    run(10)
    return results
  end

  it("notice at the next turn a contender of another dialect behind it", function()
    local results = take_turns(function(c) assert(c:create("/l/a__lock__", "", { sequential = true })) end)
    assert.same({ "FOREIGN", "FOREIGN", "FOREIGN" }, { results[41], results[42], results[43] })
  end)

  it("name the present holder to a waiter that times out far behind it", function()
    local messages = {}
    crowd(1, 0, function(_, c) assert(c:ensure("/l")) end)
    run(0.1)
    crowd(300, 0.0001, function(zk, c, i)
      local lock = c:lock("/l", { id = "task " .. i })
      messages[i] = select(2, lock:with(i == 290 and 0.9 or 30, function()
        zk.sleep(i == 1 and 0.2 or i == 50 and 5 or 0)
      end))
    end)
    run(2)
    assert.matches("held by task 50 since", messages[290])
  end)

  it("give no turn to a node that was deleted", function()
    local deleted
    local results = take_turns(function(c)
      deleted = assert(c:lock("/l"):contenders())[2].path
      assert(c:delete(deleted))
    end)
    assert.is_true(results[41] > results[40] + 0.1 and results[42] > results[41] + 0.1)
    assert.is_number(results[50])
  end)

  it("keep a writer behind one that has downgraded", function()
    local results = take_turns(function(_, held) assert(held:downgrade()) end, function(c)
      return c:rwlock("/l"):write()
    end)
    assert.is_true(results[41] > results[40] + 0.1)
  end)

  it("keep a waiter behind a holder that was asked to release", function()
    local results = take_turns(function(c, _, zk)
      zk.sleep(1.5)
      assert(c:lock("/l"):revoke())
    end)
    assert.is_true(results[41] > results[40] + 1.6)
  end)

  it("keep a writer behind another client's reader, although its own readers were admitted", function()
    local code
    crowd(1, 0, function(_, c) assert(c:rwlock("/l"):read():acquire()) end)
    run(0.1)
    crowd(80, 0.005, function(zk, c, i)
      if i <= 40 then
        assert(c:rwlock("/l"):read():with(function() zk.sleep(0.5) end))
      else
        code = code ~= "acquired" and select(3, c:rwlock("/l"):write():acquire(2)) or "acquired"
      end
    end)
    run(3)
    assert.equal("BUSY", code)
  end)

  it("answer many simultaneous tries of a semaphore at once, although others wait among them #heavy", function()
    local answers, slowest = { granted = 0, BUSY = 0 }, 0
    crowd(100, 0, function(_, c, i)
      local began, semaphore = world.time, c:semaphore("/l", { permits = 50 })
      if i % 2 == 1 then
        return semaphore:acquire()
      end
      local answer = select(3, semaphore:try()) or "granted"
      answers[answer], slowest = answers[answer] + 1, math.max(slowest, world.time - began)
    end)
    run(10)
    assert.same({ granted = 25, BUSY = 25 }, answers)
    assert.is_true(slowest < 1, slowest)
  end)

  it("name the holder to each of many simultaneous tries #heavy", function()
    local names = {}
    hold(ann)
    crowd(300, 0, function(_, c) names[select(2, c:lock("/l"):try()):match("held by (%S+)")] = true end, 0.005)
    run(1)
    assert.same({ ann = true }, names)
  end)

  for _, behind_writer in ipairs({ false, true }) do
    it(("admit 1,000 readers at once%s #heavy"):format(behind_writer and " after a writer" or ""), function()
      local holds, release, code = {}, hold(behind_writer and writer or reader), nil
      crowd(1000, 0, function(_, c, i)
        local held = assert(c:rwlock("/l", { id = "task" .. i }):read():acquire())
        holds[#holds + 1] = held
      end, 0.005)
      run(0.05)
      release()
      run(0.1)
      assert.equal(1000, #holds)
      assert.is_true(listings() < 150, listings())
      crowd(1, 0, function(_, c) code = select(3, writer(c):try()) end)
      assert.equal(1000, #nodes())
      assert.equal("BUSY", code)
    end)
  end

  it("give a batch of readers smaller tokens than a writer that waits behind them", function()
    local release, newest, token = hold(writer), 0, nil
    crowd(100, 0, function(zk, c, i)
      reader(c):with(i <= 32 and 0.2 or 60, function(held)
        newest = math.max(newest, held.token)
        assert(not token and zk.sleep(0.1) and held:set("/l", ""))
      end)
    end)
    run(0.5)
    crowd(1, 0, function(_, c) token = assert(writer(c):acquire()).token end)
    run(0.1)
    release()
    run(1)
    assert.is_true(newest > 0 and token > newest)
  end)

  it("give FOREIGN to each of them #heavy", function()
    local codes = {}
    crowd(1, 0, function(_, c) assert(c:lock("/l", { dialect = "kazoo" }):acquire()) end)
    run(0.1)
    crowd(300, 0, function(_, c, i) codes[i] = select(3, c:lock("/l"):acquire(5)) end)
    run(1)
    assert.equal(("FOREIGN"):rep(300), table.concat(codes))
  end)
end)
