-- A member closes a connection before its session can expire elsewhere. In virtual time; tickTime is 2 s.
local codec = require("c.wire.codec")
local group = require("c.ensemble.group")

local EXISTS, PING, STEP = 3, 11, 0.05
local FOLLOWER, OTHER, LEADER, OBSERVER = 1, 2, 3, 4

for role, id in pairs({ follower = FOLLOWER, leader = LEADER, observer = OBSERVER }) do
  describe("a client of the " .. role .. (id == FOLLOWER and "" or " #heavy"), function()
    local all
    before_each(function()
      all = group.new({ 1, 2, 3, 4 }, { observers = { [OBSERVER] = true } })
      assert.equal("1 following, 2 following, 3 leading, 4 observing", all:roles())
    end)

    local function connect(timeout, earlier)
      local client = all.hosts[id]:connect(earlier and earlier.session, earlier and earlier.password, timeout * 1000)
      all:settle()
      return client
    end

    --- Lets time pass while the client is connected, for at most `seconds`. Returns how long that was.
    local function run(client, seconds, reads)
      local begun = all.now
      while not client.ended and all.now < begun + seconds do
        if reads then
          client:ask(EXISTS, codec.str("/") .. "\0")
        end
        all:wait(STEP)
        for _, member in pairs(all.hosts) do
          member.server:tick()
        end
        all:settle()
      end
      return all.now - begun
    end

    local function isolate()
      for other in pairs(all.hosts) do
        all:cut(id, other)
      end
    end

    local function expect_closed_in_time(client, timeout, reads)
      run(client, timeout, reads)
      assert.equal("at once", client.ended)
      assert.equal(1, all.hosts[OTHER].server:info().sessions)
    end

    for _, timeout in ipairs({ 4, 10 }) do
      local tag = timeout == 4 and "" or " #heavy"
      it(("that reads through a partition has a third of its %d s left to move" .. tag):format(timeout), function()
        local client = connect(timeout)
        run(client, 2 * timeout, true)
        isolate()
        assert.is_true(run(client, timeout / 2, true) >= timeout / 2)
        expect_closed_in_time(client, timeout / 6 + STEP, true)
      end)

      it(("that starts to read after a partition is disconnected within its %d s" .. tag):format(timeout), function()
        local client = connect(timeout)
        run(client, timeout / 2)
        isolate()
        expect_closed_in_time(client, timeout * 0.4, true)
      end)
    end

    it("that sends nothing is disconnected just before its session expires", function()
      local client = connect(10)
      assert.near(9.5, run(client, 10), 2 * STEP)
    end)

    it("stays connected although it pings late, after one read #heavy", function()
      local client = connect(10)
      for _ = 1, 3 do
        run(client, 0.5)
        client:ask(EXISTS, codec.str("/") .. "\0")
        run(client, 9.2)
        client:ask(PING, "")
      end
      all:settle()
      assert.same({ 6 }, { #client.replies, client.ended })
    end)

    it("that resumed with a longer timeout may be idle for that, but a partition ends it by the shorter #heavy",
    function()
      local client = connect(40, connect(4))
      run(client, 20)
      assert.is_nil(client.ended)
      isolate()
      expect_closed_in_time(client, 3)
    end)

    it("with a long timeout is sent away once its member finds no leader #heavy", function()
      local client = connect(40)
      isolate()
      expect_closed_in_time(client, id == LEADER and 5.1 or 13.1, true)
    end)

    describe("that comes to the partitioned member #heavy", function()
      for kind, resumes in pairs({ ["a new session"] = false, ["its session"] = true }) do
        it("for " .. kind .. " is refused at once if a confirmation is overdue for its timeout", function()
          local earlier, busy = resumes and connect(4), connect(40)
          isolate()
          busy:ask(PING, "")
          run(busy, 1.4)
          assert.equal("at once", connect(4, earlier).ended)
          assert.is_nil(connect(6, earlier).ended)
        end)

        it("for " .. kind .. " waits for less than half of its timeout, also without other clients", function()
          local earlier = resumes and all.hosts[OTHER]:connect(nil, nil, 4000)
          all:settle()
          isolate()
          local waited = run(connect(4, earlier), 4)
          assert.is_true(waited > 4 / 3 - STEP and waited < 1.9, waited)
        end)

        it("for " .. kind .. " gets it if the partition ends within a third of its timeout", function()
          local earlier, busy = resumes and connect(4), connect(40)
          isolate()
          busy:ask(PING, "")
          run(busy, 0.1)
          local client = connect(4, earlier)
          run(client, 0.6)
          all.cuts = {}
          run(client, 2)
          assert.same({ true }, { client.session ~= nil, client.ended })
        end)
      end

      it("with a later zxid does not wait for it if a confirmation is a tick old", function()
        local busy = connect(40)
        isolate()
        busy:ask(PING, "")
        run(busy, 2.1)
        local client = all.hosts[id]:connect(nil, nil, 40000, 2 ^ 40)
        all:settle()
        assert.equal("at once", client.ended)
      end)
    end)

    it("gets a new session from disks that take most of its timeout", function()
      all.stalled = { true, true, true, true }
      local client = connect(4)
      run(client, 3)
      all.stalled = {}
      all:settle()
      assert.same({ true }, { client.session ~= nil, client.ended })
    end)

    if id == LEADER then
      it("is sent away 2, 3 or 5 s after its leader is partitioned, by its timeout", function()
        local short, medium, long = connect(6), connect(9), connect(10)
        isolate()
        assert.near(1.9, run(short, 6), 0.2)
        assert.near(1, run(medium, 6), 2 * STEP)
        assert.near(2, run(long, 6), 2 * STEP)
      end)
    else
      it("is sent away a tick after its member has lost its role, if that cannot join the leader", function()
        local client = connect(40)
        function all.dial(_, from, found)
          if found.port == "quorum" then
            return from.member:failed(found.number, "refuses")
          end
          group.dial(all, from, found)
        end
        for _, pipe in pairs(all.hosts[id].channels) do
          if pipe.port == "quorum" then
            pipe.closed, pipe.peer.closed = true, true
          end
        end
        assert.near(2, run(client, 30, true), 2 * STEP)
      end)
    end

    if id ~= LEADER then
      local function expect_refusals(count, timeout, client)
        for _ = 1, count do
          assert.equal("at once", connect(timeout, client).ended)
        end
      end

      --- The leader expires a session within a tick after its timeout.
      local function expect_expiry(seconds)
        run({}, seconds - 2 * STEP)
        local before = all.hosts[LEADER].server:info().sessions
        run({}, 2.4)
        assert.same({ 1, 0 }, { before, all.hosts[LEADER].server:info().sessions })
      end

      describe("that receives nothing from the leader #heavy", function()
        local client
        before_each(function()
          client = connect(4)
          run(client, 1, true)
          all.withheld[id] = ""
          run(client, 4, true)
          assert.equal("at once", client.ended)
        end)

        it("keeps its session for as long as it tries to resume it", function()
          all:wait(2)
          expect_refusals(1, 4, client)
          expect_expiry(4)
        end)

        it("is refused however often it returns", function()
          expect_refusals(8, 4, client)
        end)

        it("keeps its session for the longest timeout that it has asked for", function()
          run({}, 0.5)
          for _, timeout in ipairs({ 4, 8, 4 }) do -- the last two are reported together
            expect_refusals(1, timeout, client)
          end
          expect_expiry(8)
        end)
      end)

      it("is not renewed by a handshake with a wrong password", function()
        local client = connect(6)
        run(client, 6)
        connect(6, { session = client.session, password = ("x"):rep(16) })
        expect_expiry(0.3)
      end)

      it("is not renewed by its disconnection", function()
        local client = connect(6)
        all.withheld[id] = ""
        client:ask(PING, "")
        expect_expiry(6)
      end)

      it("is renewed when its handshake arrives, and not again when that is closed", function()
        local client = all.hosts[OTHER]:connect(nil, nil, 8000)
        run(client, 1)
        all.withheld[id] = ""
        connect(8, client)
        expect_expiry(8)
      end)

      describe("whose link lags #heavy", function()
        --- Returns a client that was disconnected, just after a confirmation that took `lag`.
        local function fall_behind(timeout, lag)
          local client = connect(timeout)
          run(client, timeout / 3)
          all.lags[id] = lag
          client:ask(PING, "")
          all:settle()
          run({}, lag + STEP)
          assert.equal("at once", client.ended)
          return client
        end

        --- The first attempt waits until its batch is overdue, and the next two are refused at once.
        local function fourth_attempt(timeout, client)
          assert.is_true(run(connect(timeout, client), timeout) < timeout / 2)
          expect_refusals(2, timeout, client)
          return connect(timeout, client)
        end

        local function expect_reply(client, seconds)
          run(client, seconds + STEP)
          assert.same({ true }, { client.session ~= nil, client.ended })
        end

        it("is refused three times, and then gets a reply and a lease that counts from its attempt", function()
          local resumed = fourth_attempt(6, fall_behind(6, 5))
          expect_reply(resumed, 5)
          assert.is_true(run(resumed, 6) < 0.9)
        end)

        it("is refused again after it has resumed its session", function()
          local resumed = fourth_attempt(6, fall_behind(6, 5))
          expect_reply(resumed, 5)
          run(resumed, 6)
          expect_refusals(3, 6, resumed)
        end)

        it("is allowed to wait for longer than other handshakes", function()
          local client = fall_behind(12, 9)
          all.lags[id] = 11
          expect_reply(fourth_attempt(12, client), 11)
        end)

        it("keeps its session if the lag outgrows its timeout while it waits", function()
          local client = fall_behind(6, 5)
          all.lags[id] = 8
          assert.near(5.7, run(fourth_attempt(6, client), 6), 2 * STEP)
          expect_expiry(6)
        end)

        it("is allowed to wait if the lag exceeds its timeout too, so that its pauses grow slowly", function()
          local client = fall_behind(6, 6)
          assert.near(5.7, run(fourth_attempt(6, client), 6), 2 * STEP)
        end)

        it("is refused again after it has stayed away for two timeouts", function()
          local client = fall_behind(6, 5)
          run(connect(6, client), 6)
          expect_refusals(2, 6, client)
          local elsewhere = all.hosts[OTHER]:connect(client.session, client.password, 6000)
          run(elsewhere, 12.5, true)
          assert.is_nil(elsewhere.ended)
          assert.is_true(run(connect(6, client), 6) < 3)
          expect_refusals(1, 6, client)
        end)
      end)

      for seconds, ended in pairs({ [4.5] = false, [5.5] = "at once" }) do
        it(("is %s through an election that waits %g s for the disks"):format(ended and "not kept" or "kept", seconds),
          function()
            local client = connect(40)
            all:kill(LEADER)
            all.stalled = { true, true, nil, true }
            run(client, seconds)
            all.stalled = {}
            run(client, 1, true)
            assert.equal(ended, client.ended or false)
          end)
      end

      it("gets a session from slow disks although it arrived at the end of a short partition #heavy", function()
        local busy = connect(40)
        isolate()
        busy:ask(PING, "")
        run(busy, 1.1)
        all.stalled = { true, true, true, true }
        local client = connect(4)
        run(client, 0.1)
        all.cuts = {}
        run(client, 1)
        all.stalled = {}
        all:settle()
        assert.same({ true }, { client.session ~= nil, client.ended })
      end)

      it("with the shortest timeout stays connected while a hung leader is replaced #heavy", function()
        local client = connect(4)
        run(client, 1, true)
        all.hosts[LEADER] = nil
        run(client, 8, true)
        assert.same({ client.xid }, { #client.replies, client.ended })
      end)
    end
  end)
end
