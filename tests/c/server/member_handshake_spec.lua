-- A handshake at a member waits for the leader and its quorum. What happens to the session meanwhile?
local ensemble = require("c.server.ensemble")
local password_of = require("zklua_testing").sessions.password

local TIMEOUT, TICK = 9000, 2000
local NOBODY = "0xffffffffffffffff" -- the session in a learner's request for a confirmation

for _, role in ipairs({ "leader", "follower", "observer" }) do
  describe("a handshake at the " .. role, function()
    local e, h, learner, owner

    --- `owner` has a session at the third member.
    local function new(options)
      if e then
        e:free()
      end
      e = ensemble.new(2, options)
      learner = e.learners[1]
      h = role == "leader" and e.leader or learner.host
      if role == "observer" then
        h.server:retire()
        h.server:serve(role, e.epoch)
      end
      owner = assert(e:attach(e.learners[2].host, { timeout_ms = TIMEOUT }))
    end

    before_each(new)
    after_each(function()
      e:free()
      e = nil
    end)

    local function handshake(kind, fields, c)
      c, fields = c or h:connect(), fields or {}
      fields.timeout_ms = fields.timeout_ms or TIMEOUT
      if kind == "resumed" then
        fields.session_id, fields.password = owner.session, owner.password
      end
      c:handshake(fields)
      return c
    end

    --- A handshake after which the driver has not yet had a turn, so it has closed nothing.
    local function handshake_only(kind, c)
      h.drain = function() end
      handshake(kind, nil, c)
      h.drain = nil
    end

    --- After `handshake_only`: the handshake has had no effect but to close its connection.
    local function assert_dropped(c)
      assert.same({ "at once", 0 }, { h.server:ending(c.number), h.server:count().outstanding })
      local forward = h.server:next_forward()
      assert.is_true(not forward or forward.session == NOBODY)
      e:confirm()
      assert.is_false(e:propose())
      h:drain()
    end

    --- Lets time pass on each member, in which they exchange no messages.
    local function partition(ms)
      for _, member in ipairs(e.members) do
        member:set_time(member.now + ms)
        member.server:tick()
        member:drain()
      end
    end

    local function assert_closed_silently(c)
      assert.same({ {}, "at once" }, { c:brief(), c.gone })
    end

    --- Makes `owner` a session that only the leader has applied.
    local function create_at_leader()
      local c = handshake("new", nil, e.leader:connect())
      e:propose()
      e:commit()
      owner = c:receive()[1]
    end

    --- The refusal needs no other member, and the leader is not asked about the session.
    local function assert_refused_alone(session, password)
      local c = handshake("given", { session_id = session, password = password })
      assert.same({ { "refused" }, "after output" }, { c:brief(), c.gone })
      local forward = role ~= "leader" and h.server:next_forward()
      assert.is_true(not forward or forward.session == NOBODY)
      assert.is_false(e:propose())
    end

    for state, prepare in pairs({
      ["is connected to another member"] = function() end,
      ["is connected to this member"] = function() owner = assert(e:attach(h)) end,
      ["has no connection"] = function() owner:close() end,
      ["only the leader knows"] = create_at_leader,
      ["only the leader has applied"] = function()
        create_at_leader()
        e:hear(learner)
      end,
      ["another handshake waits for"] = function()
        handshake("resumed")
        e:forward(learner)
        e:propose()
      end,
      ["is closing"] = function()
        e.leader.server:expire(owner.session)
        e:propose()
        e:hear(learner)
      end,
      ["has expired"] = function()
        e.leader.server:expire(owner.session)
        e:settle()
      end,
    }) do
      it("is refused at once with a wrong password for a session that " .. state, function()
        prepare()
        local gone = owner.gone
        for _, password in ipairs({ "", ("\0"):rep(16), owner.password:sub(1, 15), password_of("0x77") }) do
          assert_refused_alone(owner.session, password)
        end
        assert.equal(gone, owner.gone)
      end)
    end

    it("is refused at once for an id that members reserve, even with its password", function()
      for _, id in ipairs({ NOBODY, "0xfffffffffffffffe" }) do
        assert_refused_alone(id, password_of(id))
      end
    end)

    it("does not keep a session alive with a wrong password", function()
      e.leader:after(TIMEOUT)
      assert_refused_alone(owner.session, password_of("0x77"))
      e:forward(learner)
      e.leader:after(TICK)
      assert.is_false(e.leader.server:has_session(owner.session))
    end)

    it("closes the session's previous connection to this member, but only after the quorum", function()
      owner = assert(e:attach(h))
      local c = handshake("resumed")
      assert.same({ {} }, { c:brief(), owner.gone })
      e:settle()
      assert.same({ { "session" }, "at once" }, { c:brief(), owner.gone })
    end)

    for _, kind in ipairs({ "new", "resumed" }) do
      describe("for a " .. kind .. " session", function()
        it("is answered after the quorum, and then the request that came with it", function()
          local c = handshake(kind)
          c:create("/a")
          assert.same({}, c:brief())
          e:settle()
          assert.same({ "session", "1 OK" }, c:brief())
        end)

        it("is closed if the client has seen one transaction more than the member", function()
          local last = h.server:last_zxid()
          local c = handshake(kind, { last_zxid_seen = ("0x%x"):format(tonumber(last) + 1) })
          e:settle()
          partition(TICK) -- a learner first waits for that transaction
          assert_closed_silently(c)
          c = handshake(kind, { last_zxid_seen = last })
          e:settle()
          assert.same({ "session" }, c:brief())
        end)

        it("is answered only after the quorum for an old client and for one that allows read-only mode", function()
          for _, fields in ipairs({ { has_readonly = false }, { readonly = true } }) do
            local c = handshake(kind, fields)
            assert.same({}, c:brief())
            e:settle()
            assert.same({ "session" }, c:brief())
          end
        end)

        it("gives the leader the timeout that the client is told", function()
          local c = handshake(kind, { timeout_ms = 1000000 })
          e:settle()
          local answer = c:receive()[1]
          assert.equal(40000, answer.timeout)
          e.leader:after(40000)
          assert.is_true(e.leader.server:has_session(answer.session))
          e.leader:after(TICK)
          assert.is_false(e.leader.server:has_session(answer.session))
        end)

        it("gets no response if the member has paused for as long as the session's timeout", function()
          local c = handshake(kind)
          e:forward(learner)
          e:answer(learner)
          h:set_time(h.now + TIMEOUT)
          e:settle()
          assert_closed_silently(c)
        end)

        it("is closed at once, or succeeds with a lease, whichever allocation fails", function()
          local is_served
          for at = 1, 8 do
            new()
            local c = h:connect()
            h.server:fail(at, at)
            handshake_only(kind, c)
            h.server:fail(0, 0)
            is_served = h.server:ending(c.number) == "stays"
            if is_served then
              e:settle()
              assert.same({ "session" }, c:brief())
              partition(TIMEOUT - 1)
            else
              assert_dropped(c)
            end
            assert_closed_silently(c)
          end
          assert.is_true(is_served)
        end)

        if role ~= "leader" then
          it("is closed without a question to the leader if a confirmation is overdue", function()
            local other = assert(e:attach(h, { timeout_ms = 40000 }))
            other:send("ping")
            e:forward(learner)
            partition(TIMEOUT / 3 - 1)
            local patient = handshake(kind)
            assert.is_nil(patient.gone)
            patient:close()
            e:forward(learner)
            partition(1)
            local c = h:connect()
            handshake_only(kind, c)
            assert_dropped(c)
            assert_closed_silently(c)
          end)
        end
      end)
    end

    for name, before in pairs({ ["before it arrives"] = true, ["while it waits"] = false }) do
      it("reports an expiry that is proposed " .. name .. " only once that is committed", function()
        local c = not before and handshake("resumed")
        e.leader.server:expire(owner.session)
        e:propose()
        e:hear(learner)
        c = c or handshake("resumed")
        e:confirm()
        e:forward(learner)
        repeat until not (e:answer(learner) or e:hear(learner))
        assert.same({ {} }, { c:brief(), c.gone })
        e:settle()
        assert.same({ { "refused" }, "after output" }, { c:brief(), c.gone })
      end)
    end

    it("reports an expiry that is committed while it waits", function()
      local c = handshake("resumed")
      e.leader.server:expire(owner.session)
      e:propose()
      e:commit()
      repeat until not (e:hear(learner) or e:sync(learner))
      assert.same({}, c:brief())
      e:settle()
      assert.same({ { "refused" }, "after output" }, { c:brief(), c.gone })
    end)

    it("keeps a session alive that is about to expire", function()
      partition(TIMEOUT)
      local c = handshake("resumed")
      e:forward(learner)
      e:answer(learner)
      partition(TICK)
      e:settle()
      assert.same({ { "session" } }, { c:brief(), c.gone })
    end)

    it("resumes a session with a negative id, which servers from 128 on give", function()
      new({ server_id = 200 })
      assert.matches("^0xc8", owner.session)
      local c = handshake("resumed")
      e:settle()
      assert.same({ "session" }, c:brief())
    end)

    if role == "leader" then
      it("does not take over a session without logging the move, whichever allocation fails", function()
        local is_served
        for at = 1, 6 do
          new()
          local writer = assert(e:attach(h))
          for i = 1, 4 do -- they use up the spare proposals
            writer:create("/" .. i)
          end
          e:propose()
          local c = handshake("resumed")
          h.server:fail(at, at)
          e:confirm()
          h.server:fail(0, 0)
          is_served = not c.gone
          local has_moved = e:propose()
          assert.is_true(has_moved or not is_served)
          e:settle()
          assert.same(is_served and { "session" } or {}, c:brief())
          owner:create("/a")
          e:settle()
          assert.same(has_moved and {} or { "1 OK" }, owner:brief())
        end
        assert.is_true(is_served)
      end)
    else
      it("does not resume a session that the leader has declared invalid, before its end arrives", function()
        local c = handshake("resumed")
        h.server:revalidated(h.server:next_forward().session, false)
        h:drain()
        assert.same({ {} }, { c:brief(), c.gone })
        e.leader.server:expire(owner.session)
        e:settle()
        assert.same({ "refused" }, c:brief())
      end)

      it("does not resume an invalid session whose creation it has yet to apply", function()
        create_at_leader()
        e:hear(learner)
        local c = handshake("resumed")
        h.server:revalidated(h.server:next_forward().session, false)
        e:settle()
        assert.same({ "refused" }, c:brief())
      end)

      it("does not resume a valid session of which it has no transaction", function()
        create_at_leader()
        local c = handshake("resumed")
        h.server:revalidated(h.server:next_forward().session, true)
        h:drain()
        assert.same({ "refused" }, c:brief())
      end)

      it("does not wait for the writes of other sessions", function()
        assert(e:attach(e.leader)):create("/a")
        e:propose()
        local c = handshake("resumed")
        c:get("/")
        e:forward(learner)
        e:answer(learner)
        repeat until not e:hear(learner)
        assert.same({ "session", "1 OK" }, c:brief())
      end)

      it("waits for the session's committed writes that it has had no time to apply", function()
        new({ step_us = 100 })
        e.logs_no_moves = true
        for i = 1, 80 do -- more than the budget of a turn
          owner:create("/" .. i, { data = ("x"):rep(32 * 1024) })
          e.learners[2].host:turn()
          e:forward(e.learners[2])
          e:answer(e.learners[2])
          e.leader:turn()
        end
        e:propose()
        repeat until not e:hear(learner)
        e:sync(learner)
        local c = handshake("resumed")
        c:get("/80")
        e:commit()
        e:forward(learner)
        e:answer(learner)
        repeat until not e:hear(learner)
        assert.same({}, c:brief())
        for _ = 1, 3 do
          h:turn()
          h.server:tick()
        end
        h:drain()
        assert.same({ "session", "1 OK" }, c:brief())
      end)

      it("is not taken for a stale connection because of a write from before the move", function()
        e.logs_no_moves = true
        owner:create("/a")
        e:forward(e.learners[2])
        e:answer(e.learners[2])
        e:propose()
        local c = handshake("resumed")
        e:forward(learner)
        e:answer(learner)
        repeat until not e:hear(learner)
        e:settle()
        e:hold()
        e:elect(3)
        assert.same({ { "session" } }, { c:brief(), c.gone })
      end)

      it("may wait at the fourth attempt if the link to the leader is slow but works", function()
        local other = assert(e:attach(h, { timeout_ms = 40000 }))
        for _, is_confirmed in ipairs({ true, false }) do
          other:send("ping")
          e:forward(learner)
          partition(TIMEOUT / 3)
          if is_confirmed then
            e:settle()
          end
        end
        for _ = 1, 3 do
          assert_closed_silently(handshake("resumed"))
        end
        local c = handshake("resumed")
        e:settle()
        assert.same({ "session" }, c:brief())
      end)

      it("does not report a client that has seen more as ahead while the leader is silent", function()
        assert(e:attach(h, { timeout_ms = 40000 })):send("ping")
        e:forward(learner)
        partition(TICK)
        h:news()
        assert_closed_silently(handshake("resumed", { last_zxid_seen = "0x200000000" }))
        assert.same({ "protocol" }, h:news())
      end)
    end
  end)
end
