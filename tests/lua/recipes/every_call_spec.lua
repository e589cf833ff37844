-- Rules that hold for each call in support/recipe_calls.lua, in virtual time.
local CALLS = require("support.recipe_calls")
local EXEMPT = require("support.exempt_calls")
local FUNCTIONS = require("support.public_functions")
local networks = require("zklua.scheduler.sim_net")
local play = require("support.request_faults").play

local LIMIT = 4 -- seconds
local CLEANUP = 1.1 -- seconds that a failed call may spend on its nodes and its message

-- Calls `visit(path)` for each node below `root`.
local function walk(c, root, visit)
  for _, name in ipairs(c:children(root) or {}) do
    local path = (root == "/" and "" or root) .. "/" .. name
    if path ~= "/zookeeper" then
      visit(path)
      walk(c, path, visit)
    end
  end
end

-- The paths of a view, without the parts that differ from run to run.
local function shape(view)
  local paths = {}
  walk(view, "/", function(path) paths[#paths + 1] = path:gsub("0x%x+", "#"):gsub("%x%x%x%x[%x-]*", "#") end)
  table.sort(paths)
  return paths
end

-- Runs `action(run)` on a new client for n = 1, 2, ..., until it sends fewer than n requests. `run` has `n`, `zk`,
-- `server`, the client's view `c`, and `call(timeout)`. After `run.arm(fault)`, `fault(count, link)` precedes each one.
local function at_each_request(case, client_timeout, action)
  play(function(zk, server, on_send)
    for n = 1, math.huge do
      local client, sent = assert(zk.connect({ timeout = client_timeout, repeatable = true })), 0
      local c = client:at("/" .. n)
      assert(c:ensure("/"))
      local prepared = case.prepare(c, zk)
      local run = { n = n, zk = zk, server = server, c = c }
      function run.arm(fault)
        on_send(function(link, count)
          sent = count
          fault(count, link)
        end)
      end
      function run.call(timeout)
        local began, worked = zk.now(), nil
        local result, message, code = case.call(c, { timeout = timeout }, prepared, zk, function()
          worked = case.except.limit_after_work and zk.now()
        end)
        local seconds = (worked or zk.now()) - began
        on_send(nil)
        return result, ("%g s, fault at request %d: %s"):format(seconds, n, tostring(message)), code, seconds
      end
      action(run)
      on_send(nil)
      assert(client:sync("/", { timeout = 20 }) and client:close())
      if sent < n then
        return assert(n > 1)
      end
    end
  end)
end

-- The seconds that the call may take, and the timeout of a client for which that is so.
local function limit_of(case)
  if type(case.limit) == "number" then
    return case.limit, 30
  end
  -- A call that waits for others may use the client's timeout for the server's answers.
  return LIMIT, ({ call = 30, wait = 1, client = LIMIT })[case.limit]
end

local TIMED_OUT = { TIMEOUT = true, BUSY = true, EMPTY = true }

-- The first request uses up most of LIMIT, and the server hangs beyond it at the nth.
local function ends_within_limit(case, limit, client_timeout, timeout)
  at_each_request(case, client_timeout, function(run)
    local before = #assert(run.c:ephemerals("/"))
    run.arm(function(count)
      return count == run.n and run.server:pause(2 * LIMIT) or count == 1 and run.server:pause(LIMIT - 1)
    end)
    local result, message, code, seconds = run.call(timeout)
    assert(seconds < limit + (case.overrun or 0) + CLEANUP, message)
    if not result then
      assert(seconds > limit - 0.01 and TIMED_OUT[code], message)
      assert(case.has_company or run.zk.sleep(20) and #assert(run.c:ephemerals("/")) <= before, message)
    end
  end)
end

-- Returns the seconds and the results of a call that starts after the server has crashed.
local function at_dead_server(case, client_options, given)
  local outcome
  play(function(zk, server)
    local c = assert(zk.connect(client_options))
    local prepared = case.prepare(c, zk)
    server:crash()
    zk.sleep(0.5)
    local began = zk.now()
    local result, message, code = case.call(c, given, prepared, zk)
    outcome = { seconds = zk.now() - began, result = result, code = code }
    outcome.message = ("%g s: %s"):format(outcome.seconds, tostring(message))
  end)
  return outcome
end

describe("the public functions", function()
  local has_row = {}
  for _, case in ipairs(CALLS) do
    has_row[case.covers] = true
  end

  it("each have a row in support/recipe_calls.lua, or a reason in support/exempt_calls.lua", function()
    local missing = {}
    for name in pairs(FUNCTIONS) do
      missing[name] = not has_row[name] and not EXEMPT[name] or nil
    end
    assert.same({}, missing)
  end)

  it("are exempt only if they exist and have no row", function()
    local stale = {}
    for name in pairs(EXEMPT) do
      stale[name] = FUNCTIONS[name] == nil and "not declared" or has_row[name] and "has a row" or nil
    end
    assert.same({}, stale)
  end)
end)

for _, case in ipairs(CALLS) do
  local function rule(name, title, check)
    if not (case.except[name] or name == "hung_server" and case.except.limit) then
      it(title, check)
    end
  end

  describe(case.name, function()
    rule("views", "keeps two views of one client apart", function()
      play(function(zk)
        local c, alone = assert(zk.connect()), assert(zk.connect()):at("/alone")
        local views, prepared = { c:at("/a"), c:at("/b"), alone }, {}
        for i, view in ipairs(views) do
          assert(view:ensure("/"))
          prepared[i] = case.prepare(view, zk)
        end
        if case.is_uncontended then -- in one task, which must not take them for the same hold
          for i, view in ipairs(views) do
            assert(case.call(view, { timeout = 5 }, prepared[i], zk))
          end
        else
          assert(zk.group(function(group)
            for i, view in ipairs(views) do
              group:spawn(function() assert(case.call(view, { timeout = 5 }, prepared[i], zk)) end)
            end
          end))
        end
        zk.sleep(3)
        assert.same(shape(alone), shape(views[1]))
        assert.same(shape(alone), shape(views[2]))
        assert.same({ "a", "alone", "b", "zookeeper" }, c:children("/"))
      end)
    end)

    rule("acl", "leaves only nodes with the client's ACL", function()
      play(function(zk)
        local c = assert(zk.connect({ auth = { { "digest", "ann:secret" } }, acl = "creator" }))
        assert(case.call(c, { timeout = 5 }, case.prepare(c, zk), zk))
        walk(c, "/", function(path)
          local acl, _, code = c:get_acl(path)
          if code ~= "NONODE" then -- another task may have deleted it
            assert.same({ path, 1, "digest" }, { path, #acl, acl[1].scheme })
          end
        end)
      end)
    end)

    rule("readonly", "changes nothing with --readonly, and fails at once if it needs a write #heavy", function()
      play(function(zk)
        local c = assert(zk.connect())
        local prepared = case.prepare(c, zk)
        assert(c:sync("/"))
        c.connection.session.core:reject_writes()
        local function nodes()
          local found = {}
          walk(c, "/", function(path) found[path] = c:exists(path) end)
          return found
        end
        local before, began = nodes(), zk.now()
        local result, message, code = case.call(c, { timeout = 20 }, prepared, zk)
        assert(result or code == "READONLY" and zk.now() - began < LIMIT, message)
        assert.is_nil(not result and message:find("may have", 1, true) or nil, message)
        assert.same(before, nodes())
      end)
    end)

    rule("slow_server", "succeeds despite a lost reply, and replies that take longer than the client's timeout",
    function()
      at_each_request(case, (case.limit == "call" or case.limit == "wait") and 1 or 30, function(run)
        local network = networks.of(run.server.world)
        network:slow("client", 0.6) -- each way
        run.arm(function(count, link) return count == run.n and link:cut("back", 1) end)
        assert(run.call(100))
        network:slow("client", 0)
      end)
    end)

    rule("hung_server", "has one time limit for all of its requests, and then keeps no ephemeral node", function()
      local limit, client_timeout = limit_of(case)
      ends_within_limit(case, limit, client_timeout, LIMIT)
    end)

    rule("limit", "ends at its time limit if the server is dead", function()
      local limit, client_timeout = limit_of(case)
      local function check(outcome)
        assert(outcome.seconds < limit + CLEANUP, outcome.message)
        assert(outcome.result or outcome.seconds > limit - 0.01
          and (TIMED_OUT[outcome.code] or outcome.code == "NOTCONNECTED"), outcome.message)
      end
      check(at_dead_server(case, { timeout = client_timeout }, { timeout = LIMIT }))
      if case.limit == "call" and not case.except.default_limit then
        check(at_dead_server(case, { timeout = LIMIT }, {}))
      end
    end)

    if case.blocked then
      it("fails at its time limit if its condition never comes true", function()
        play(function(zk)
          local limit, client_timeout = limit_of(case)
          local c = assert(zk.connect({ timeout = client_timeout }))
          local prepared = case.prepare(c, zk)
          local began = zk.now()
          local result, message, code = case.blocked(c, { timeout = limit }, prepared, zk)
          assert(not result and TIMED_OUT[code], message)
          assert.near(limit, zk.now() - began, 0.1)
        end)
      end)
    end

    if case.is_uncontended then
      it("with a timeout of 0, waits for the server only up to the client's timeout", function()
        ends_within_limit(case, LIMIT, LIMIT, 0)
      end)

      it("succeeds if the server answers after its timeout, but within the client's #heavy", function()
        at_each_request(case, 30, function(run)
          run.arm(function(count, link)
            return count == run.n and run.server:pause(3) or count == 1 and link:cut("back", 1)
          end)
          assert(run.call(2))
        end)
      end)

      it("is released although the server hangs, without waiting for it", function()
        at_each_request(case, 30, function(run)
          local held = assert(run.call(5))
          run.arm(function(count) return count == run.n and run.server:pause(8) end)
          local began = run.zk.now()
          assert.is_true(held:release())
          assert.is_true(run.zk.now() - began < 2) -- 0.5 s for each part
          run.zk.sleep(20)
          assert.same({}, run.c:ephemerals("/"))
        end)
      end)
    end

    rule("fail_fast", "fails at once with fail_fast if the client is already disconnected", function()
      local function check(outcome)
        assert(outcome.code == "NOTCONNECTED" and outcome.seconds < 0.1, outcome.message)
      end
      check(at_dead_server(case, { fail_fast = true }, { timeout = 5 }))
      if case.limit == "call" then
        check(at_dead_server(case, {}, { timeout = 5, fail_fast = true }))
      end
    end)
  end)
end
