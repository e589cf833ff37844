-- A worker of queue:each claims its next item together with an acknowledgement. In virtual time.
local faults = require("support.request_faults")
local networks = require("zklua.scheduler.sim_net")

local TRIP = 0.04 -- seconds

local function fill(queue, count)
  local list = {}
  for i = 1, count do
    list[i] = tostring(i)
  end
  assert(queue:put_all(list))
end

local function leased(c)
  local names = {}
  for _, name in ipairs(assert(c:names_below("/q-claims"))) do
    names[#names + 1] = name:match("^qn%-0*(%d+)")
  end
  return names
end

describe("a queue worker with a backlog", function()
  for name, case in pairs({
    ["short jobs"] = { job = 0 },
    ["jobs that outlast its view"] = { job = 0.2 },
    ["jobs that end with a request"] = { job = 0, request = true },
    ["jobs of a client with a prefix"] = { job = 0, prefix = "/app" },
    ["items that arrive while it watches"] = { job = 0, is_fed = true },
  }) do
    -- The acknowledgement and the claim share an fsync if they are in one write.
    it("needs two round trips, and two writes to its socket, between " .. name, function()
      faults.play(function(zk, server, on_send)
        local c, gaps, writes, sent, ended = assert(zk.connect()), {}, {}, 0, nil
        assert(c:ensure("/app"))
        local queue = (case.prefix and c:at(case.prefix) or c):queue("/q")
        zk.spawn(function()
          for _ = 1, case.is_fed and 3 or 0 do -- it starts to follow events
            assert(zk.sleep(1) and queue:put("early"))
          end
          for _ = 1, 4 do
            assert(zk.sleep(case.is_fed and 0.2 or 0))
            fill(queue, 10)
          end
        end):wait(case.is_fed and 0 or nil)
        networks.of(server.world):slow("client", TRIP / 2)
        assert(queue:each(function(item)
          if ended and item.data ~= "early" then
            gaps[#gaps + 1], writes[#writes + 1] = zk.now() - ended, sent
          end
          assert(case.job == 0 or zk.sleep(case.job))
          assert(not case.request or c:exists("/"))
          ended = zk.now()
          on_send(function(_, count) sent = count end)
        end, { wait = 3 }))
        table.sort(gaps)
        table.sort(writes)
        assert.is_true(#gaps >= 39, #gaps)
        assert.near(2 * TRIP, gaps[30], TRIP / 4)
        assert.equal(case.request and 3 or 2, writes[30])
      end)
    end)
  end

  it("begins no take during the acknowledgement of the only item", function()
    faults.play(function(zk, _, on_send)
      local queue, waiting = assert(zk.connect()):queue("/q"), {}
      zk.spawn(function()
        for _ = 1, 5 do
          assert(zk.sleep(1) and queue:put("only"))
        end
      end)
      assert(queue:each(function()
        on_send(function(_, count)
          waiting[#waiting + 1] = count == 2 and tostring(not queue._consumer.waiting:empty()) or nil
        end)
      end, { wait = 3 }))
      assert.equal("false false false false false", table.concat(waiting, " "))
    end)
  end)

  -- Returns the share of a fleet's acknowledgements during which a take waits: while all of `count` workers run, and
  -- after all but `left` have stopped.
  local function early_takes(count, tasks, job, left)
    local shares
    faults.play(function(zk, server)
      local phase, early, all, queues = nil, { 0, 0 }, { 0, 0 }, {}
      fill(assert(zk.connect()):queue("/q"), 1500)
      networks.of(server.world):slow("client", TRIP / 2)
      local function observe(queue, item)
        assert(zk.sleep(TRIP * 3 / 2)) -- the acknowledgement's commit is under way
        if phase and not item._is_removed then
          all[phase], early[phase] = all[phase] + 1, early[phase] + (queue._consumer.waiting:empty() and 0 or 1)
        end
      end
      for i = 1, count do
        queues[i] = assert(zk.connect()):queue("/q")
      end
      for _, queue in ipairs(queues) do
        zk.spawn(queue.each, queue, function(item)
          assert(zk.sleep(job))
          zk.spawn(observe, queue, item)
        end, { tasks = tasks })
      end
      for number = 1, 2 do
        assert(zk.sleep(5))
        phase = number
        assert(zk.sleep(2))
        phase, job = nil, job / left -- so that the remaining workers still compete
        for i = count, number == 1 and left + 1 or 1, -1 do
          queues[i]:close()
        end
      end
      shares = { early[1] / all[1], early[2] / all[2] }
    end)
    return shares
  end

  it("begins its next take early among a few rivals, or alone with many tasks, but not in a large fleet", function()
    assert.same({ 1, 1 }, early_takes(16, 1, 0, 1))
    assert.same({ 1, 1 }, early_takes(1, 50, 0.5, 1))
    local shares = early_takes(50, 1, 0.5, 4)
    assert.is_true(shares[1] < 0.2, shares[1]) -- a worker that has seen no ticket for a second acts as if alone
    assert.equal(1, shares[2])
  end)

  it("takes an urgent item next if the competition of a large fleet ends during an acknowledgement", function()
    faults.play(function(zk, server)
      local queue, other, runs = assert(zk.connect()):queue("/q"), assert(zk.connect()):queue("/q"), {}
      local ends_at
      fill(other, 100)
      networks.of(server.world):slow("client", 0.005) -- so that its view outlasts a job
      assert(queue:each(function(item)
        runs[#runs + 1] = ends_at and item.data or nil
        local supply = queue._consumer.supply
        if item.data == "3" then
          zk.spawn(other.each, other, function() zk.sleep(60) end, { tasks = 40 })
        elseif item.data == "60" then -- the rival has taken its 40 items
          assert.is_true(supply:is_in_large_fleet())
          ends_at = supply.contended_until
          assert(other:put("urgent", { priority = 0 }))
          assert(zk.sleep(ends_at - 0.005 - zk.now()))
        elseif ends_at then
          queue:close()
        end
      end))
      assert.same({ "urgent" }, runs)
    end)
  end)

  -- Runs `play(zk, c, queue, disturb)` once for each of the worker's first writes. `disturb(fn)` calls fn(link) there.
  local function at_each_write(play)
    for nth = 1, 16 do
      faults.play(function(zk, server, on_send)
        local c = assert(zk.connect())
        local queue = c:queue("/q")
        fill(queue, 10)
        networks.of(server.world):slow("client", TRIP / 2)
        play(zk, c, queue, function(fn)
          on_send(function(link, count) return count == nth and fn(link) end)
        end)
      end)
    end
  end

  for name, fault in pairs({
    ["a lost request"] = function(link) link:cut() end,
    ["a lost reply"] = function(link) link:cut("back", 1) end,
  }) do
    it("runs each item once, and only after the last one is deleted, despite " .. name, function()
      at_each_write(function(_, c, queue, disturb)
        local runs, last = {}, nil
        disturb(fault)
        assert(queue:each(function(item)
          runs[#runs + 1] = item.data
          assert.is_true(not last or last._is_removed)
          last = item
        end, { wait = 5 }))
        table.sort(runs, function(a, b) return tonumber(a) < tonumber(b) end)
        assert.equal("1 2 3 4 5 6 7 8 9 10", table.concat(runs, " "))
        assert.same({ 0, {} }, { queue:size(), leased(c) })
      end)
    end)
  end

  for name, stop in pairs({
    closed = function(queue) queue:close() end,
    cancelled = function(_, worker) worker:cancel() end,
  }) do
    it(("starts and holds no further item when it is %s during an acknowledgement"):format(name), function()
      for nth = 1, 2 do -- its read, and its commit
        for _, delay in ipairs({ 0, TRIP / 4, TRIP * 3 / 4 }) do
          faults.play(function(zk, server, on_send)
            local c, observer, runs, worker = assert(zk.connect()), assert(zk.connect()), 0, nil
            local queue = c:queue("/q")
            fill(queue, 10)
            networks.of(server.world):slow("client", TRIP / 2)
            worker = zk.spawn(function()
              queue:each(function()
                runs = runs + 1
                on_send(function(_, count)
                  if runs == 3 and count == nth then
                    zk.spawn(function() return zk.sleep(delay), stop(queue, worker) end)
                  end
                end)
              end)
              on_send(nil)
            end)
            worker:wait()
            networks.of(server.world):links_of("client")[1]:hold() -- as if the program blocked now
            assert.same({ 3, {}, 7 }, { runs, leased(observer), #assert(observer:children("/q")) })
            networks.of(server.world):links_of("client")[1]:release()
            assert.equal("4", assert(c:queue("/q"):take(0)).data)
          end)
        end
      end
    end)

    it(("claims no further item when its handler has it %s"):format(name), function()
      faults.play(function(zk)
        local c, worker = assert(zk.connect()), nil
        local queue, claimed = c:queue("/q"), nil
        fill(queue, 10)
        worker = zk.spawn(queue.each, queue, function()
          claimed = assert(c:exists("/q-claims")).cversion
          stop(queue, worker)
        end)
        worker:wait()
        assert.same({ claimed + 1, 9 }, { assert(c:exists("/q-claims")).cversion, queue:size() })
      end)
    end)
  end

  it("stops within the time for its acknowledgement if the server hangs", function()
    faults.play(function(zk, server, on_send)
      local queue, runs, hung_at = assert(zk.connect()):queue("/q"), 0, nil
      fill(queue, 10)
      local worker = zk.spawn(queue.each, queue, function()
        runs = runs + 1
        on_send(function(link, count)
          if runs == 3 and count == 2 then
            hung_at = server.world.time
            link:hold()
          end
        end)
      end)
      assert(zk.sleep(1) and hung_at and worker:cancel())
      worker:wait()
      assert.near(6, server.world.time - hung_at, 0.5)
    end)
  end)

  it("releases the next item, in its position, if the acknowledgement is refused", function()
    faults.play(function(zk)
      local c, runs = assert(zk.connect()), 0
      local queue = c:queue("/q")
      fill(queue, 10)
      local _, _, code = queue:each(function()
        runs = runs + 1
        assert(c:set_acl("/q", zk.acl.world("crwa")))
      end)
      assert.same({ "NOAUTH", 1 }, { code, runs })
      assert.same({ "0" }, leased(c))
      assert.equal("2", assert(queue:take(0)).data)
    end)
  end)

  it("takes an urgent item that its handler has put before the others", function()
    faults.play(function(zk)
      local queue, runs = assert(zk.connect()):queue("/q"), {}
      fill(queue, 3)
      assert(queue:each(function(item)
        runs[#runs + 1] = item.data
        assert(item.data ~= "1" or queue:put("urgent", { priority = 0 }))
      end, { wait = 0 }))
      assert.same({ "1", "urgent", "2", "3" }, runs)
    end)
  end)
end)
