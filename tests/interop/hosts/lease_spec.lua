-- The lease of a function under a lock, in each host: holder.lua is partitioned from a real server.
local child = require("support.child")
local company = require("support.company")
local nginx = require("support.nginx")
local program = require("support.program")
local proxies = require("support.proxy")

local TIMEOUT, GRACE = 6, 4
local MARGIN = TIMEOUT / 10 -- without a grace

local function in_program(module, main)
  return function(servers, case)
    local process = program.start({ child.INTERPRETER, "-e", ([[
      io.stdout:setvbuf("line")
      local function hold()
        local zk = require %q
        require("interop.hosts.holder")(zk, assert(zk.connect(%q, { session_timeout = %d })), print, %s)
      end
      %s]]):format(module, servers, TIMEOUT, tostring(case.grace), main) },
      { env = { LUA_PATH = package.path, LUA_CPATH = package.cpath } })
    return {
      log = function() return process.stdout .. process.stderr end,
      stop = function()
        process:kill("sigkill")
        process:finish()
      end,
    }
  end
end

local function in_nginx(handler)
  return function(servers, case)
    local server = nginx.start({
      main = "env ZKLUA_GRACE;",
      env = { LD_PRELOAD = false, ZKLUA_GRACE = case.variable or false },
      http = ([[init_worker_by_lua_block {
        require("resty.zklua").start{ servers = %q, session_timeout = %d, grace = %s }
      }]]):format(servers, case.timeout or TIMEOUT, tostring(case.start)),
      server = ([[lua_check_client_abort on; location / { content_by_lua_block {
        local zk = require "resty.zklua"
        local function hold()
          require("interop.hosts.holder")(zk, zk.client(), print, %s)
        end
        %s
      } }]]):format(tostring(case.grace), handler),
    })
    server.first_request = server:request("/")
    return server
  end
end

local MAIN = in_program("zklua", "hold()")
local CQUEUES = in_program("zklua.cqueues", 'assert(require("cqueues").new():wrap(hold):loop())')
local REQUEST, TIMER, TASK = in_nginx("hold()"), in_nginx("assert(ngx.timer.at(0, hold))"), in_nginx("zk.spawn(hold)")

local LEADER = in_nginx([[zk.spawn(function()
  zk.client():election("/lock"):campaign(function()
    print("holding")
    print("got ", (select(3, zk.sleep(600))))
  end, {
    step_down = function(term)
      print("fenced write: " .. (zk.sleep(0.3) and select(3, term:set("/finish", "", { timeout = 60 })) or "ok"))
    end })
end)]])

local function start(case)
  case.us = company.new()
  case.proxy = proxies.start(case.us.server)
  case.process = case.host(case.proxy.connect_string .. case.us.path, case)
  return case
end

local function stop(case)
  case.process:stop()
  case.proxy:stop()
  case.us:finish()
end

local function says(case, pattern)
  return case.us:eventually(function() return case.process:log():match(pattern) end, pattern)
end

local function renews(case)
  says(case, "holding")
  case.us:eventually(function() return case.proxy.counts.sync end, "a renewal")
end

-- Returns the seconds that were left of the lease when the function got LOST.
local function partition(case)
  says(case, "holding")
  case.proxy:pause()
  return tonumber(says(case, "got LOST with (%S+) s left"))
end

local function within_lease(case)
  local left = partition(case)
  assert.is_true(left > 0 and left <= MARGIN)
end

local function after_lease(case)
  assert.is_true(partition(case) < 0)
end

local function steps_down(case)
  local left = partition(case)
  assert.is_true(left > MARGIN and left <= GRACE)
  case.proxy:resume()
  assert(case.us.observer:create("/finish"))
  assert.equal("ok", says(case, "fenced write: (%a+)"))
  assert.equal("LOST", says(case, "returned (%a+)"))
  case.us:has_children("/lock", 0)
  assert.truthy(case.us.observer:exists("/session"))
end

-- Stops nginx gracefully, and returns its log.
local function quit(case)
  renews(case)
  case.process.process:kill("sigquit")
  says(case, "got CANCELLED")
  says(case, "exited with code 0")
  assert.falsy(case.us.observer:exists("/session"))
  assert.not_matches("left to expire", case.process:log())
  return case.process:log()
end

-- The cases only wait for their leases, so they run concurrently.
local function concurrently(cases)
  lazy_setup(function()
    for _, case in ipairs(cases) do
      start(case)
    end
    for _, case in ipairs(cases) do
      case.task = case.us.zk.spawn(pcall, case.check, case)
    end
  end)

  lazy_teardown(function()
    for _, case in ipairs(cases) do
      case.task:wait()
      stop(case)
    end
  end)

  for _, case in ipairs(cases) do
    it(case[1], function()
      local _, ok, failure = case.task:wait()
      assert(ok, tostring(failure) .. "\n" .. case.process:log())
    end)
  end
end

describe("a function under a lock in " .. child.INTERPRETER, function()
  concurrently({
    { "gets LOST within its lease on the main thread", host = MAIN, check = within_lease },
    { "gets LOST within its lease in cqueues", host = CQUEUES, check = within_lease },
    { "steps down and then releases on the main thread", host = MAIN, check = steps_down, grace = GRACE },
    { "steps down and then releases in cqueues", host = CQUEUES, check = steps_down, grace = GRACE },
  })
end)

describe("a function under a lock in nginx #once", function()
  concurrently({
    { "gets LOST within its lease in a request", host = REQUEST, check = within_lease },
    { "gets LOST within its lease in a timer", host = TIMER, check = within_lease },
    { "steps down and then releases in a request", host = REQUEST, check = steps_down, grace = GRACE },
    { "steps down and then releases in a timer", host = TIMER, check = steps_down, grace = GRACE },
    { "takes its grace from start", host = TASK, check = steps_down, start = GRACE },
    { "takes its grace from ZKLUA_GRACE", host = REQUEST, check = steps_down, variable = GRACE },
    { "outlasts its lease with ZKLUA_GRACE=off", host = REQUEST, check = after_lease, variable = "off", timeout = 4 },
    { "is not run with too long a grace", host = REQUEST, start = TIMEOUT, check = function(case)
      says(case, "was not started in this worker: [^\n]*grace is 6 s")
    end },
    { "is no longer renewed after its request is aborted", host = REQUEST, check = function(case)
      renews(case)
      case.process.first_request:hang_up()
      case.us:has_children("/lock", 0)
      case.proxy:take_counts()
      case.us:eventually(function() return (case.proxy.counts.ping or 0) >= 2 end, "two pings")
      assert.is_nil(case.proxy.counts.sync)
      assert.truthy(case.us.observer:exists("/session"))
    end },
    { "steps down before an exiting worker closes its session", host = TASK, check = function(case)
      assert(case.us.observer:create("/finish"))
      local log = quit(case)
      assert.matches("fenced write: ok", log)
      assert.not_matches("has not returned", log)
    end },
    { "is followed by a campaign's step_down in an exiting worker", host = LEADER, check = function(case)
      assert(case.us.observer:create("/finish"))
      assert.matches("fenced write: ok", quit(case))
    end },
    { "does not keep an exiting worker alive", host = TASK, check = function(case)
      assert.matches("the function that holds lock /lock has not returned", quit(case))
    end },
  })
end)
