-- Recipes in real processes, each behind a proxy that delays and drops its requests and replies and breaks its
-- connections. The server is durable and removes empty containers often, and an operator deletes holders' nodes.
-- Workers of the last release share the recipes, if the git history has that release.
--
-- Beside those workers, pairs of rivals run functions and processes under every recipe, some of them nested. They are
-- cut off, paused and killed in turn, and the work of two must never overlap: see rivals.lua and activity.lua.
--
-- The invariants are about counts and order, so a slow machine only makes the run longer. The seed fixes the choices
-- of faults and pauses, but not their timing; ZKLUA_STRESS_SEED selects one.
local apache = require("support.apache")
local capabilities = require("support.capabilities")
local program = require("support.program")
local proxy = require("support.proxy")
local releases = require("package.releases.list")
local rivals = require("interop.stress.rivals")
local zk = require("zklua")

local SEED = tonumber(os.getenv("ZKLUA_STRESS_SEED")) or os.time() % 1000000
local SECONDS, SECONDS_MAX = 15, 300 -- of faults; they continue until each recipe has had SUCCESSES
local SUCCESSES = 10
local SESSION_TIMEOUTS = { 30, 30, 30, 2 } -- of the workers; the proxy stalls the last one until its session expires
local LAST, OLD_TIMEOUTS = releases[#releases], { 30, 2 }
local PERMITS = { lock = 1, election = 1, semaphore = 2 }
local OPERATIONS = { "multi", "multi", "multi", "create", "delete", "get", "children", "multi_read" }
local RULES = { "lose_request", "lose_reply", "hold_request", "hold_request", "hold_reply", "cut" }
local DELETED = { "/work/lock", "/work/election", "/work/semaphore" }
local RIVALS = {
  default = { session_timeout = 4, faults = { "partition", "pause", "kill" } },
  grace = { session_timeout = 4, grace = "2", faults = { "pause", "partition", "kill" } },
  off = { session_timeout = 10, grace = "off", faults = { "partition" } }, -- overlaps by a third of the timeout
}

local function any(list)
  return list[math.random(#list)]
end

-- One fault, and the time for which it lasts.
local function disturb(worker)
  local rule = any(RULES)
  if worker.session_timeout < SECONDS and math.random() < 0.05 then
    worker.proxy:pause()
    zk.sleep(worker.session_timeout * 1.5)
  else
    worker.proxy[rule](worker.proxy, any(OPERATIONS), math.random(3))
    zk.sleep(math.random() * 0.5)
  end
  worker.proxy:resume()
  zk.sleep(math.random() * 0.3)
end

-- The values of the workers' lines with this subject and outcome, and value -> how often.
local function reported(workers, subject, outcome)
  local values, counts = {}, {}
  for _, worker in ipairs(workers) do
    for line_subject, line_outcome, value in worker.process.stdout:gmatch("(%S+) (%S+) (%S+)\n") do
      if line_subject == subject and line_outcome == outcome then
        values[#values + 1], counts[value] = value, (counts[value] or 0) + 1
      end
    end
  end
  return values, counts
end

-- Whether each release has finished items of both queues.
local function have_shared(workers)
  local by_release = {}
  for _, worker in ipairs(workers) do
    by_release[worker.release] = by_release[worker.release] or {}
    table.insert(by_release[worker.release], worker)
  end
  for _, some in pairs(by_release) do
    if math.min(#reported(some, "leased", "done"), #reported(some, "once", "done")) < SUCCESSES then
      return false
    end
  end
  return true
end

local function has_progressed(workers)
  for subject, outcome in pairs({ leased = "done", once = "done", counter = "added", lock = "written",
    semaphore = "written", election = "written" }) do
    if #reported(workers, subject, outcome) < SUCCESSES then
      return false
    end
  end
  return have_shared(workers)
end

local function all_run(workers)
  for _, worker in ipairs(workers) do
    if worker.process.code then
      return false
    end
  end
  return true
end

-- Injects faults until there were enough, then stops the workers.
local function run(c, workers)
  local began, over = zk.now(), false
  local function until_over(group, fn, ...)
    group:spawn(function(...)
      while not over do
        fn(...)
      end
    end, ...)
  end
  assert(zk.group(function(group)
    for _, worker in ipairs(workers) do
      until_over(group, disturb, worker)
    end
    until_over(group, function()
      c:delete(any(DELETED), { recursive = true, missing_ok = true })
      zk.sleep(math.random() * 0.5)
    end)
    zk.sleep(SECONDS)
    while not has_progressed(workers) and all_run(workers) and zk.now() < began + SECONDS_MAX do
      zk.sleep(1)
    end
    over = true
  end))
  for _, worker in ipairs(workers) do
    worker.proxy:heal()
  end
  assert(c:ensure("/stop"))
  for _, worker in ipairs(workers) do
    while worker.process.open > 0 and zk.now() < began + 2 * SECONDS_MAX do
      zk.sleep(0.05)
    end
  end
end

-- The data of the children of `path`, in the order of their names.
local function contents(c, path)
  local names, message, code = c:children(path)
  assert(names or code == "NONODE", message)
  local list = names or {}
  table.sort(list)
  for i, name in ipairs(list) do
    list[i] = assert(c:get(path .. "/" .. name))
  end
  return list
end

-- Each item is acknowledged once, or is still in the queue, or its loss was reported.
local function check_queue(c, workers, subject, lease)
  local put, was_put = reported(workers, subject, "put")
  local _, maybe_put = reported(workers, subject, "maybe-put")
  local _, maybe_done = reported(workers, subject, "maybe-done")
  local _, ends = reported(workers, subject, lease and "done" or "taken")
  for _, item in ipairs(contents(c, "/work/" .. subject)) do
    ends[item] = (ends[item] or 0) + 1
  end
  for item, count in pairs(ends) do
    assert(count == 1, ("%s: item %s was delivered or left %d times"):format(subject, item, count))
    assert(was_put[item] or maybe_put[item], ("%s: nobody has put item %s"):format(subject, item))
  end
  local lost = {}
  for _, item in ipairs(put) do
    lost[#lost + 1] = not ends[item] and not maybe_done[item] and item or nil
  end
  local excused = lease and 0 or #reported(workers, subject, "maybe-taken")
  assert(#lost <= excused, ("%s: lost %s; takes reported %d losses"):format(subject, table.concat(lost, " "), excused))
end

-- The counter is the sum of the additions, and no two were given the same numbers.
local function check_counter(c, workers)
  local value, sum, unknown, given = assert(c:counter("/counter"):get()), 0, 0, {}
  for _, line in ipairs((reported(workers, "counter", "added"))) do
    local amount, result = line:match("^(%d+)=(%d+)$")
    sum = sum + tonumber(amount)
    for number = tonumber(result) - tonumber(amount) + 1, tonumber(result) do
      assert(not given[number] and number <= value, ("counter: %d was given twice, or never added"):format(number))
      given[number] = true
    end
  end
  for _, line in ipairs((reported(workers, "counter", "maybe-added"))) do
    unknown = unknown + tonumber(line:match("^%d+"))
  end
  assert(value >= sum and value <= sum + unknown,
    ("counter: it is %d; %d was added, and %d may have been"):format(value, sum, unknown))
end

-- Between its first and its last fenced write a holder has held, so no more than `permits` such spans overlap.
local function check_holders(c, subject, permits)
  local tokens, last, open, count = contents(c, "/log/" .. subject), {}, {}, 0
  for i, token in ipairs(tokens) do
    last[token] = i
  end
  for i, token in ipairs(tokens) do
    count, open[token] = count + (open[token] and 0 or 1), true
    assert(count <= permits, ("%s: %d holders wrote at entry %d"):format(subject, count, i))
    assert(permits > 1 or i == 1 or tonumber(token) >= tonumber(tokens[i - 1]),
      ("%s: token %s wrote after %s"):format(subject, token, tostring(tokens[i - 1])))
    count = count - (last[token] == i and 1 or 0)
  end
end

describe("recipes in processes behind a lossy proxy #once #slow", function()
  local server, c
  local workers, contests = {}, {}
  local has_old = os.execute(("git cat-file -e %s 2>/dev/null"):format(LAST.commit)) == true

  local function start_workers(release, zklua, timeouts)
    for _, timeout in ipairs(timeouts) do
      local front, i = proxy.start(server), #workers + 1
      workers[i] = { release = release, proxy = front, session_timeout = timeout, process = program.start(
        { zklua, "tests/interop/stress/worker.lua", "worker-" .. i, tostring(SEED + i), tostring(timeout) },
        { env = { ZKLUA_SERVER = front.connect_string } }) }
    end
  end

  lazy_setup(function()
    if has_old then
      assert(os.execute("tools/build_release " .. LAST.commit))
    end
    print(("stress test: ZKLUA_STRESS_SEED=%d"):format(SEED))
    math.randomseed(SEED)
    server = apache.start({ tick_time = 500, force_sync = true,
      properties = { ["znode.container.checkIntervalMs"] = 50 } })
    c = assert(zk.connect(server.connect_string, { session_timeout = 60 }))
    for subject in pairs(PERMITS) do
      assert(c:ensure("/log/" .. subject))
    end
    start_workers("current", program.zklua(), SESSION_TIMEOUTS)
    if has_old then
      start_workers(LAST.version, ("build/releases/%s/source/build/zklua"):format(LAST.commit), OLD_TIMEOUTS)
    end
    assert(zk.group(function(group)
      for name, options in pairs(RIVALS) do
        local contest = rivals.new(server, c, "/rivals/" .. name, options)
        contests[name] = contest
        group:spawn(contest.play, contest, options.faults)
      end
      run(c, workers)
    end))
    assert(c:sync("/"))
  end)

  lazy_teardown(function()
    for _, worker in ipairs(workers) do
      worker.process:kill("sigkill")
      worker.process:finish()
      worker.proxy:stop()
    end
    for _, contest in pairs(contests) do
      contest:stop()
    end
    if c then
      c:close()
    end
    if server then
      server:stop()
    end
  end)

  it("make progress despite the faults, and end", function()
    for _, worker in ipairs(workers) do
      assert.equal(0, worker.process.code, worker.process.stderr)
    end
    assert.is_true(workers[1].proxy.hits > 0)
    assert.is_true(has_progressed(workers))
  end)

  local it_with_old = capabilities.it_unless(not has_old and "the release is not in the git history" or nil)

  it_with_old("share the queues with workers of the last release", function()
    assert.equal(LAST.version, workers[#workers].release)
    assert.is_true(have_shared(workers))
  end)

  it("acknowledge each leased item once", function()
    check_queue(c, workers, "leased", true)
  end)

  it("deliver each item once without leases, under a container", function()
    check_queue(c, workers, "once", false)
  end)

  it("add each amount to a counter once", function()
    check_counter(c, workers)
  end)

  it("stop a holder's function and processes before its successor starts", function()
    assert.equal("", table.concat(contests.default.activity:overlaps(), "\n"))
  end)

  it("finish step-down code within the grace", function()
    assert.equal("", table.concat(contests.grace.activity:overlaps(), "\n"))
  end)

  it("overlap with ZKLUA_GRACE=off, which shows that the check can fail", function()
    local found = table.concat(contests.off.activity:overlaps(), "\n")
    assert.matches("work of holder-1", found, 1, true)
    assert.matches("process of holder-1", found, 1, true)
  end)

  for _, subject in ipairs({ "lock", "semaphore", "election" }) do
    it("never have too many holders that write: " .. subject, function()
      check_holders(c, subject, PERMITS[subject])
    end)
  end
end)
