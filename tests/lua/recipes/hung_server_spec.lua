-- Recipe calls when the connected server stops answering, in virtual time.
local CALLS = require("support.recipe_calls")
local members = require("zklua.sim.member")
local processes = require("zklua.sim.process")
local request_faults = require("support.request_faults")
local worlds = require("zklua.scheduler.sim_world")

local SESSION_TIMEOUT = 30
local GOAL = 2 -- seconds that a hung server may add to a call
local HANG = 6 -- seconds; less than a third of the session timeout, and than the leader waits for a follower
local AFTERWARDS = 1.2 -- seconds after a call in which its background requests count too

-- Runs main(zk, arm, servers) as a client of the two followers of an ensemble. `servers` has the members by name.
local function simulate(main)
  local world, servers, followers = worlds.new({ seed = 1 }), {}, {}
  for id = 1, 3 do
    servers["zk" .. id] = members.new(world, { id = id, ensemble = members.lines(3) })
  end
  world:run(2)
  for id = 1, 3 do
    followers[#followers + 1] = servers["zk" .. id]:status().state ~= "leading" and members.address(id) or nil
  end
  local on_send
  local function arm(nth, fault) -- calls `fault(link)` before the `nth` write from now
    on_send(function(link, count) return count == nth and fault(link) end)
  end
  local process = processes.start(world, { name = "client", servers = table.concat(followers, ","),
    connect = { session_timeout = SESSION_TIMEOUT, log = function() end },
    main = function(zk) main(zk, arm, servers) end })
  on_send = request_faults.intercept(process.scheduler)
  request_faults.finish(world, process)
end

local FAULTS = {
  ["the server hangs before the request"] = function(link, servers) servers[link.to.owner]:pause(HANG) end,
  ["the reply never comes"] = function(link) link:lose("back") end,
}

local function put(c)
  assert(c:queue("/q"):put("a"))
end

-- Runs the call and its `finish` below a new root, with `fault` at their `nth` write. Returns their duration and
-- whether the fault came. Each run has its own client, because one that has just moved is slower to move again.
local function run(case, wait, zk, arm, nth, fault)
  local c, root, hung_at, moved_at = assert(zk.connect()), "/" .. nth, nil, nil
  local session = c:session().id
  assert(c:create(root, ""))
  local view = c:at(root)
  local prepared = case.prepare(view, zk)
  local off = c:on("state", function(state)
    moved_at = moved_at or state == "connected" and zk.now() or nil
  end)
  arm(nth, function(link)
    hung_at = zk.now()
    fault(link)
  end)
  local began = zk.now()
  local result = assert(case.call(view, { wait = wait }, prepared, zk))
  if case.finish then
    case.finish(view, result, prepared, zk)
  end
  local seconds = zk.now() - began
  zk.sleep(AFTERWARDS)
  arm(0)
  zk.sleep(HANG)
  off()
  assert(not hung_at or moved_at and moved_at - hung_at < GOAL, ("the session stayed at write %d"):format(nth))
  if case.after then
    case.after(view)
  end
  assert.equal(session, c:session().id)
  assert(c:close())
  return seconds, hung_at ~= nil
end

local function continues(case, wait, fault)
  simulate(function(zk, arm, servers)
    local usual = run(case, wait, zk, arm, 0)
    for nth = 1, math.huge do
      local seconds, has_hung = run(case, wait, zk, arm, nth, function(link) fault(link, servers) end)
      assert(seconds < usual + GOAL, ("%g s with the fault at write %d"):format(seconds, nth))
      if not has_hung then
        assert(nth > 1)
        break
      end
    end
  end)
end

for name, fault in pairs(FAULTS) do
  describe("when " .. name .. ",", function()
    for _, case in ipairs(CALLS) do
      for _, options in ipairs(case.failover or {}) do
        local variant = options.wait and (", with a wait of %g s,"):format(options.wait) or ""
        it(case.name:gsub(" #heavy", "") .. variant .. " continues within 2 s", function()
          continues(case, options.wait, fault)
        end)
      end
    end
  end)
end

describe("a write that would fail with CONNECTIONLOSS waits for a slow server:", function()
  for name, write in pairs({
    create = function(c) return c:create("/new", "") end,
    set = function(c) return c:set("/n", "a") end,
    delete = function(c) return c:delete("/n") end,
    set_acl = function(c) return c:set_acl("/n", "open") end,
    commit = function(c) return c:transaction():set("/n", "a"):commit() end,
    ["a fenced write"] = function(_, held) return held:set("/n", "a") end,
    put = function(c, _, skip) return skip() and c:queue("/n"):put("a") end,
    submit = function(c, _, skip) return skip() and c:tasks("/n"):submit("job") end,
    update = function(c, _, skip) return skip() and c:update("/n", function() return "a" end) end,
    append = function(c, _, skip) return skip(3) and c:journal("/n"):append("a") end,
    ["ensure with fail_fast"] = function(c, _, skip) return skip() and c:ensure("/new", { fail_fast = true }) end,
  }) do
    it(name, function()
      simulate(function(zk, arm, servers)
        local c = assert(zk.connect())
        assert(c:create("/n", ""))
        local held = assert(c:lock("/l"):acquire())
        zk.sleep(1)
        local off = c:on("state", error)
        local function hang_at(nth)
          arm(nth, function(link) servers[link.to.owner]:pause(HANG) end)
          return true
        end
        local began = hang_at(1) and zk.now()
        assert(write(c, held, function(nth) return hang_at(nth or 2) end)) -- some read first
        assert(zk.now() - began >= HANG)
        off()
      end)
    end)
  end
end)

describe("a silent server is not taken for", function()
  local OPTIONS = { failover_delay = false, timeout = 1 }

  -- Silences the server at each write of `call` in turn, until the call gets through.
  local function only_times_out(call, before)
    simulate(function(zk, arm, servers)
      local c = assert(zk.connect(OPTIONS))
      for nth = 1, math.huge do
        local view = c:at("/" .. nth)
        assert(view:ensure("/"))
        if before then
          before(view)
        end
        arm(nth, function(link) servers[link.to.owner]:pause(HANG) end)
        local result, message, code = call(view)
        arm(0)
        if result then
          return assert(nth > 1)
        end
        assert.equal("TIMEOUT", code, message)
        zk.sleep(2 * HANG)
      end
    end)
  end

  for _, wait in ipairs({ 0, 0.5, 1, 2 }) do
    for name, acquire in pairs({
      lock = function(c) return c:lock("/l"):acquire(wait) end,
      multilock = function(c) return c:multilock({ "/a", "/b" }):acquire(wait) end,
      semaphore = function(c) return c:semaphore("/s", { permits = 1 }):acquire(wait) end,
      election = function(c) return c:election("/e"):latch(wait) end,
      ["static election"] = function(c) return c:election("/e", { mode = "static" }):latch(wait) end,
    }) do
      it(("a busy %s, with a wait of %g s"):format(name, wait), function()
        only_times_out(acquire)
      end)
    end

    it(("an empty queue, with a wait of %g s"):format(wait), function()
      only_times_out(function(c) return c:queue("/q"):take(wait) end, put)
    end)
  end

  it("an empty queue when it hangs while `each` waits", function()
    simulate(function(zk, arm)
      local c, producer, done = assert(zk.connect()), assert(zk.connect()), 0
      assert(c:ensure("/q"))
      local link
      arm(1, function(used) link = used end)
      assert(c:sync())
      zk.spawn(function()
        zk.sleep(1)
        link:lose("back")
        put(producer)
      end)
      assert(c:queue("/q"):each(function() done = done + 1 end, { wait = 2 }))
      assert.equal(1, done)
    end)
  end)
end)
