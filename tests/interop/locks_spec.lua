-- Locks, readers and writers, semaphores, elections and barriers together with kazoo and Curator, at the same nodes:
-- each side holds, waits, and dies. One program of each takes orders for all of it (tests/interop/peers).
local company = require("support.company")
local java = require("support.java")
local desks = require("support.shell")
local lines = require("zklua.cli.verbs.held.lines")
local pages = require("cli.page.desk")
local program = require("support.program")
local uv = require("luv")

local PEERS = (debug.getinfo(1, "S").source:match("^@(.*)/[^/]*$") or "tests/interop") .. "/peers"
local JARS = java.class_path("slf4j-simple slf4j-api guava netty-all curator-client curator-framework curator-recipes")

-- With what is ours: open(c, path) gives it. `theirs`: the words for it.
local function pair(name, theirs, open)
  return { name = name, theirs = theirs, open = open }
end

-- An election as the locks have it.
local function candidate(c, path, dialect)
  local election = c:election(path, { dialect = dialect })
  return {
    acquire = function(_, options) return election:latch(options) end,
    try = function()
      local term, message, code = election:latch(0)
      return term or false, message, code
    end,
  }
end

local CURATOR = { dialect = "curator",
  command = { "java", "-Xmx96m", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", JARS, PEERS .. "/CuratorPeer.java" },
  shown = { { "locks", "lock", "127.0.0.1" }, { "elections", "latch", "the java at 127.0.0.1" } } }
local KAZOO = { dialect = "kazoo", command = { "/usr/bin/python3", PEERS .. "/kazoo_peer.py" },
  shown = { { "locks", "lock", "the python at 127.0.0.1" } } }

local function pairs_of(dialect)
  local options = { dialect = dialect }
  local list = {
    pair("lock and lock", "lock PATH", function(c, path) return c:lock(path, options) end),
    pair("our writer and their reader", "read PATH", function(c, path) return c:rwlock(path, options):write() end),
    pair("our reader and their writer", "write PATH", function(c, path) return c:rwlock(path, options):read() end),
    pair("writer and writer", "write PATH", function(c, path) return c:rwlock(path, options):write() end),
    pair("semaphore and semaphore", "semaphore PATH 1", function(c, path)
      return c:semaphore(path, { permits = 1, dialect = dialect })
    end),
    pair("leader and leader", "leader PATH", function(c, path) return candidate(c, path, dialect) end),
  }
  if dialect == "curator" then
    list[7] = pair("semaphores of a number that is kept", "counted PATH", function(c, path)
      return c:semaphore(path)
    end)
    list[8] = pair("several locks", "multi PATH", function(c, path)
      return c:multilock({ path .. "-2", path .. "-1" })
    end)
    list[9] = pair("candidate and latch", "latch PATH", function(c, path)
      return candidate(c, path, "curator-latch")
    end)
  end
  return list
end

for name, kind in pairs({ Curator = CURATOR, kazoo = KAZOO }) do
  describe("together with " .. name .. " #once", function()
    local us, zk, peer

    setup(function()
      us = company.new()
      zk = us.zk
      local command = { (table.unpack or unpack)(kind.command) }
      command[#command + 1] = us:connect_string()
      peer = program.start(command, { stdin = true })
      peer:says("peer ready\n")
    end)

    teardown(function()
      peer:kill("sigkill")
      peer:finish()
      us:finish()
    end)

    local function tell(words, ...)
      uv.write(peer.input, words:format(...) .. "\n")
    end

    -- Takes such an answer out of what it has said: of two threads' either may come first.
    local function hear(answer)
      local from, to
      us:eventually(function()
        from, to = peer.stdout:find(answer .. "\n", 1, true)
        return from or peer.stdout:find("failed[^\n]*\n")
      end, answer .. " after " .. peer.stdout)
      assert.is_truthy(from, peer.stdout)
      peer.stdout = peer.stdout:sub(1, from - 1) .. peer.stdout:sub(to + 1)
    end

    for i, one in ipairs(pairs_of(kind.dialect)) do
      local path = "/p" .. i
      local theirs = one.theirs:gsub("PATH", path)

      it("excludes each other: " .. one.name, function()
        local c, dying = us:client(), us:client()
        tell("a take %s", theirs)
        hear("a took")
        local ours = one.open(c, path)
        assert.same({ false, "BUSY" }, { ours:try(), (select(3, ours:try())) })
        local waiter = zk.spawn(function() return assert(ours:acquire()) end)
        zk.sleep(0.1)
        assert.is_false(waiter:done())
        tell("a give")
        local _, held = assert(waiter:wait(60))
        assert.is_true(held:valid())
        hear("a gave")
        tell("a try %s", theirs)
        hear("a busy")
        tell("b take %s", theirs)
        zk.sleep(0.2)
        assert.is_true(held:valid())
        assert(held:release())
        hear("b took")
        tell("b give")
        hear("b gave")

        held = assert(one.open(dying, path):acquire())
        tell("a take %s", theirs)
        zk.sleep(0.1)
        us:expire(dying)
        hear("a took")
        assert.is_true(held.lost:wait(25))
        -- It still has this one when it dies, below.
      end)
    end

    -- Latches, and kazoo's leaders.
    local last = pairs_of(kind.dialect)
    last = last[#last]

    it("goes past one of ours that died in line", function()
      local theirs, dying = last.theirs:gsub("PATH", "/dead"), us:client({ on_expire = "stop" })
      tell("p take %s", theirs)
      hear("p took")
      local waiter = zk.spawn(function() return last.open(dying, "/dead"):acquire() end)
      us:has_children("/dead", 2)
      tell("q take %s", theirs)
      us:has_children("/dead", 3)
      us:expire(dying)
      assert.equal("SESSIONEXPIRED", select(4, waiter:wait(60)))
      tell("p give")
      hear("p gave")
      hear("q took")
      tell("q give")
      hear("q gave")
    end)

    it("keeps our recipes of the same kind, in every dialect, from being a second holder", function()
      local c = us:client()
      local kinds = { "lock", "read", "write", "leader", "semaphore", kind == CURATOR and "latch" or nil }
      for _, what in ipairs(kinds) do
        local path = "/pairs/" .. what
        tell("o take %s %s%s", what, path, what == "semaphore" and " 1" or "")
        hear("o took")
        for _, dialect in ipairs({ "curator", "kazoo" }) do
          for i, one in ipairs(pairs_of(dialect)) do
            -- Not a reader, a stored number or other paths. Semaphores (5) and locks are independent.
            if i ~= 3 and i ~= 7 and i ~= 8 and (i == 5) == (what == "semaphore") then
              local held, message, code = one.open(c, path):try()
              assert.is_true(not held and (code == "BUSY" or code == "FOREIGN"),
                ("%s beside their %s, in the dialect %s: %s"):format(one.name, what, dialect, tostring(message)))
            end
          end
        end
        tell("o give")
        hear("o gave")
        tell("o take %s %s%s", what, path, what == "semaphore" and " 1" or "") -- nothing of ours is in the way
        hear("o took")
        tell("o give")
        hear("o gave")
      end
    end)

    it("reads together", function()
      local held = assert(us:client():rwlock("/r", { dialect = kind.dialect }):read():acquire())
      tell("r take read /r")
      hear("r took")
      assert.is_true(held:valid())
      tell("r give")
      hear("r gave")
    end)

    it("shares permits", function()
      local semaphore = us:client():semaphore("/s", { permits = 3, dialect = kind.dialect })
      tell("s take semaphore /s 3")
      hear("s took")
      local held = assert(semaphore:acquire({ count = 2 }))
      assert.is_false((semaphore:try()))
      tell("t try semaphore /s 3")
      hear("t busy")
      assert(held:release())
      tell("s give")
      hear("s gave")
    end)

    local function party(c)
      return c:barrier("/b", { parties = 2 })
    end

    local function not_yet(answer)
      zk.sleep(0.2)
      assert.is_nil(peer.stdout:find(answer .. "\n", 1, true))
    end

    it("meets at a barrier, and leaves it together", function()
      local ours = party(us:client())
      tell("m take barrier /b 2")
      us:has_children("/b", 1)
      not_yet("m took")
      assert(ours:enter(60))
      hear("m took")
      tell("m give")
      not_yet("m gave")
      assert(ours:leave(60))
      hear("m gave")

      local waiter = zk.spawn(function() return assert(ours:enter(60)) end)
      us:has_children("/b", 1)
      tell("m take barrier /b 2")
      hear("m took")
      assert(waiter:wait(60))
      waiter = zk.spawn(function() return assert(ours:leave(60)) end)
      zk.sleep(0.2)
      assert.is_false(waiter:done())
      tell("m give")
      assert(waiter:wait(60))
      hear("m gave")
    end)

    it("does without one of ours that dies at a barrier", function()
      local waiting, inside = us:client({ on_expire = "stop" }), us:client({ on_expire = "stop" })
      local waiter = zk.spawn(function() return party(waiting):enter() end)
      us:has_children("/b", 1)
      us:expire(waiting)
      assert.equal("SESSIONEXPIRED", select(4, waiter:wait(60)))
      tell("m take barrier /b 2")
      us:has_children("/b", 1)
      not_yet("m took")
      assert(party(inside):enter(60))
      hear("m took")
      tell("m give")
      not_yet("m gave")
      us:expire(inside)
      hear("m gave")
    end)

    if kind == CURATOR then
      it("does not lead where a LeaderLatch does, which does not see ours", function()
        local election = us:client():election("/latch", { dialect = "curator" })
        tell("l take latch /latch")
        hear("l took")
        assert.equal("FOREIGN", select(3, election:latch(60)))
        us:has_children("/latch", 1)
        tell("l give")
        hear("l gave")
        local term = assert(election:latch(60))
        tell("l try latch /latch")
        hear("l took") -- it counts its own names alone, so "curator-latch" is needed
        tell("l give")
        hear("l gave")
        assert(term:release())
      end)

      it("lets a LeaderLatch go first that is preferred", function()
        local options = { dialect = "curator-latch", priority = 200 }
        local election = us:client({ id = "web-1" }):election("/preferred", options)
        local first = assert(election:latch(60))
        local waiter = zk.spawn(function()
          return assert(us:client({ id = "web-2" }):election("/preferred", options):latch())
        end)
        us:has_children("/preferred", 2)
        tell("l take latch /preferred")
        us:has_children("/preferred", 3)
        assert(first:release())
        hear("l took")
        us:has_children("/preferred", 2)
        assert.same({ "the java", "web-2" }, { election:leader().id, election:candidates()[2].id })
        tell("l give")
        hear("l gave")
        assert(assert(select(2, waiter:wait(60))):release())
      end)

      it("lets a reader of Curator's in when our writer goes on as one", function()
        local held = assert(us:client():rwlock("/d"):write():acquire())
        tell("r take read /d")
        zk.sleep(0.1)
        assert(held:downgrade())
        hear("r took")
        tell("w try write /d")
        hear("w busy")
        assert(held:release())
        tell("r give")
        hear("r gave")
      end)

      it("asks, and is asked, to give a lock up", function()
        local lock = us:client():lock("/v")
        tell("v take lock /v")
        hear("v took")
        assert(lock:revoke())
        hear("v asked")
        tell("v give")
        hear("v gave")
        local held = assert(lock:acquire())
        tell("v revoke /v")
        hear("v revoked")
        assert.is_true(held.asked:wait(25))
        assert(held:release())
      end)
    end

    -- The verb, what is taken, and what it calls who has it.
    for _, case in ipairs(kind.shown) do
      local verb, what, who = (table.unpack or unpack)(case)

      it("is told by `" .. verb .. "`, and the next goes on after --break", function()
        local desk, path = desks.new({}, us:client()), "/shown/" .. what
        tell("x take %s %s", what, path)
        hear("x took")
        tell("y take %s %s", what, path)
        us:has_children(path, 2)
        assert.equal(("%s %s now 1 waiting: %s\n"):format(path, who, who),
          (desk:run(verb .. " /shown"):gsub(" +", " "):gsub("for %d+s", "now")))
        local thing = pages.new(us:client()):look("held", { path = "/shown" }, function(data)
          return data.things[1] and data.things[1].waiting[1]
        end).things[1]
        assert.same({ path, who }, { thing.path, lines.label(thing, thing.holders[1]) })
        assert.equal(("removed %s from %s; next is %s\n"):format(who, path, who),
          desk:run(verb .. " --yes --break " .. path))
        hear("y took")
        tell("x give") -- who was removed has not noticed, and gives back what is gone
        hear("x gave")
        assert.truthy(desk:run(verb .. " " .. path):find(who, 1, true))
      end)
    end

    it("is listed by `elections` as the leader that a zklua candidate waits for", function()
      local c = us:client()
      tell("e take leader /chief")
      hear("e took")
      local standby = zk.spawn(function()
        return c:election("/chief", { id = "ann", dialect = kind.dialect }):latch()
      end)
      us:has_children("/chief", 2)
      assert.matches("^/chief .* 1 waiting: ann", desks.new({}, c):run("elections /chief"))
      tell("e give")
      hear("e gave")
      assert(select(2, assert(standby:wait())):release())
    end)

    it("has all that it held when it is killed", function()
      local c = us:client()
      local inside, outside = party(c), c:barrier("/w", { parties = 2 })
      tell("m take barrier /b 2")
      tell("w take barrier /w 2")
      assert(inside:enter(60))
      hear("m took")
      us:has_children("/w", 1)
      local leading = assert(last.open(c, "/dead"):acquire(60))
      tell("q take %s", (last.theirs:gsub("PATH", "/dead")))
      us:has_children("/dead", 2)
      local waiter = zk.spawn(function() return assert(last.open(us:client(), "/dead"):acquire()) end)
      us:has_children("/dead", 3)
      peer:kill("sigkill")
      assert(leading:release())
      assert(assert(select(2, waiter:wait(60))):release())
      assert(inside:leave(60))
      us:has_children("/w", 0)
      assert.matches("1 of 2 parties", select(2, outside:enter(0.2)))
      for i, one in ipairs(pairs_of(kind.dialect)) do
        assert(assert(one.open(c, "/p" .. i):acquire(60)):release())
      end
    end)
  end)
end
