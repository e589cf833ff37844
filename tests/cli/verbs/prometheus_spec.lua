-- `--prometheus` of the listings. package/metrics/files_spec.lua tests their output with promtool and the alert rules.
local desks = require "support.shell"
local ports = require "support.ports"
local program = require "support.program"
local zk = require "zklua"

describe("--prometheus", function()
  local desk, c, owner

  before_each(function()
    local server = zk.server()
    c, owner = server:client(), server:client({ auth = { { "digest", "owner:secret" } } })
    desk = desks.new({ connect = { servers = "memory:" } }, c) -- `once` requires that servers are named
  end)

  after_each(function()
    c:close()
    owner:close()
  end)

  -- Returns the values by path and name, and the command's error code. A series must not repeat.
  local function scrape(line)
    local out, _, code, partial = desk:run(line .. " --prometheus")
    local values = {}
    for name, path, value in (out or partial):gmatch('\nzklua_%l+_([%l_]+){path="(.-)"} (%S+)') do
      values[path] = values[path] or {}
      assert.is_nil(values[path][name], name)
      values[path][name] = tonumber(value)
    end
    return values, code
  end

  local function counts(of)
    return { of.ready_items, of.running_items, of.dead_items, of.busy_workers, of.idle_workers, of.delayed_items }
  end

  local function assert_failure(line, path, expected)
    local values, code = scrape(line)
    assert.same({ 0, expected }, { values[path].scrape_success, code })
    return values[path]
  end

  local function fill(path, name, count)
    local transaction = assert(c:ensure(path)) and c:transaction()
    for _ = 1, count do
      transaction:create(path .. "/" .. name, "", { sequential = true })
    end
    assert(transaction:commit())
  end

  it("counts a queue once, with two dialects and overlapping paths", function()
    local queue = c:queue("/a/q")
    fill("/a/q", "qn-", 5)
    assert(queue:put("x", { delay = 3600 }) and assert(queue:take()):fail("broken") and queue:take() and queue:take())
    assert(c:create("/a/q/queue-", "", { sequential = true }))
    local values, code = scrape("queues /a /a/q /a/")
    assert.same({ 3, 2, 1, 1, 0, 1 }, counts(values["/a/q"]))
    assert.same({ 1, 1 }, { values["/a"].scrape_success, values["/a/q"].scrape_success, code, values["/a/q-failed"] })
    assert.equal("", desk.said)
  end)

  it("takes the age from the oldest ready item, whatever its priority, or from its due time", function()
    local function since()
      return tonumber(desk:run("queues --json /q"):match('"ready_since":([%d.]+)'))
    end
    local queue = c:queue("/q")
    assert(queue:put("held") and queue:take())
    assert.same({ 0 }, { scrape("queues")["/q"].oldest_ready_age_seconds, since() })
    local created = assert(c:exists(assert(queue:put("old", { priority = 900 })))).ctime / 1000
    repeat
      zk.sleep(0.001)
    until assert(c:exists(assert(queue:put("urgent", { priority = 1 })))).ctime / 1000 > created
    assert.near(created, since(), 0.0005)
    assert(c:create(("/q/|%011X|qn-"):format((os.time() - 500) * 1000), "", { sequential = true }))
    assert.near(500, scrape("queues")["/q"].oldest_ready_age_seconds, 60)
  end)

  it("lists a queue with only dead letters, also without its node", function()
    assert(c:queue("/q"):put("x") and assert(owner:queue("/q"):take()):fail("broken"))
    owner:close()
    for _, is_deleted in ipairs({ false, true }) do
      assert(not is_deleted or c:delete("/q"))
      for _, line in ipairs({ "queues", "queues /q" }) do
        local values = scrape(line)
        assert.same({ { 0, 0, 1, 0, 0, 0 } }, { counts(values["/q"]), values["/q-failed"] })
      end
    end
  end)

  it("prints zeros for an empty queue or pool, and fails for a missing one", function()
    assert(c:ensure("/empty"))
    assert.same({ 0, 0, 0, 0, 0, 0 }, counts(scrape("queues /empty")["/empty"]))
    assert.same({ 0, 0, 0, 0, 0 }, counts(scrape("tasks /empty")["/empty"]))
    for _, line in ipairs({ "queues", "tasks", "once --list" }) do
      assert.same({}, counts(assert_failure(line .. " /emtpy", "/emtpy", "NONODE")))
    end
  end)

  it("leaves out what an ACL hides, and fails", function()
    assert(c:ensure("/q") and owner:create("/q-failed", "", { acl = "creator" }))
    assert.same({}, counts(assert_failure("queues /q", "/q", "NOAUTH")))
    assert(c:queue("/q"):put("x"))
    local queue = assert_failure("queues /q", "/q", "NOAUTH")
    assert.same({ 1 }, { queue.ready_items, queue.dead_items })
    assert(c:tasks("/pool"):submit("x") and c:ensure("/pool/Workers"))
    assert(owner:create("/pool/Workers/w", "", { acl = "creator", ephemeral = true }))
    assert.is_nil(assert_failure("tasks /pool", "/pool", "LIMIT").idle_workers)
    assert.is_nil(assert_failure("elections /q-failed", "/q-failed", "NOAUTH").has_leader)
    assert_failure("once --list", "/", "NOAUTH")
  end)

  it("counts the tasks and workers of a pool, also if only failed tasks are left", function()
    local pool, started = owner:tasks("/a/pool"), zk.flag()
    zk.spawn(pool.work, pool, { tries = 1, tasks = 1, handlers = { bad = function() return nil, "broken" end,
      slow = function() started:set() zk.sleep(3600) end } })
    assert.is_nil(pool:result(assert(pool:submit("bad"))))
    assert.same({ 0, 0, 1, 0, 1 }, counts(scrape("tasks")["/a/pool"]))
    assert(pool:submit("slow") and started:wait(60) and pool:submit("slow"))
    assert.same({ 1, 1, 1, 1, 0 }, counts(scrape("tasks")["/a/pool"]))
    owner:close()
    assert.same({ 2, 0, 1, 0, 0 }, counts(scrape("tasks")["/a/pool"]))
    assert(c:delete("/a/pool/Tasks", { recursive = true }) and c:ensure("/a/Tasks"))
    assert.same({ 0, 0, 1, 0, 0 }, counts(scrape("tasks /a")["/a/pool"]))
  end)

  it("has no last success during a job's first run, and 0 after it has failed", function()
    local function job()
      local values = scrape("once --list")["/job"]
      return { values.running, values.failed, values.period_seconds, values.last_success_timestamp_seconds }
    end
    local once, during = c:once("/job", { every = 60 }), nil
    once:run(function()
      during = job()
      return nil, "broken"
    end)
    assert.same({ { 1, 0, 60 }, { 0, 1, 60, 0 } }, { during, job() })
    assert(once:run(function() during = job() end))
    assert.same({ 1, 0, 60, 0 }, during)
    assert.near(os.time(), job()[4], 60)
  end)

  it("reports whether an election has a leader, also one that looks like a lock", function()
    local function election(path)
      local values = scrape("elections " .. path)[path]
      return { values.has_leader, values.candidates, values.scrape_success }
    end
    assert.same({ 0, 0, 1 }, election("/e"))
    local during
    assert(c:election("/e"):campaign(function() during = election("/e") end))
    assert.same({ 1, 1, 1 }, during)
    assert(c:lock("/kazoo", { dialect = "kazoo" }):acquire())
    assert.same({ 1, 1, 1 }, election("/kazoo"))
  end)

  it("escapes the names of nodes", function()
    assert(c:queue('/é"\\'):put("x"))
    assert.equal(1, scrape("queues")['/é\\"\\\\'].ready_items)
  end)

  it("sends no more requests for more items", function()
    local function requests()
      local before = c:metrics().bytes_out
      assert(desk:run("queues --prometheus") and desk:run("tasks --prometheus"))
      return c:metrics().bytes_out - before
    end
    assert(c:ensure("/pool/Status") and c:ensure("/pool/Failed"))
    fill("/q", "qn-", 100)
    fill("/pool/Tasks", "kind-", 100)
    local few = requests()
    fill("/q", "qn-", 800)
    fill("/pool/Tasks", "kind-", 800)
    assert.equal(few, requests())
  end)

  it("searches below all nodes that only resemble items", function()
    for parent, prefix in pairs({ ["/app/Tasks"] = "job-", ["/app/Status"] = "t" }) do
      fill(parent, prefix, 12)
      local path = ("%s/%s%010d/q"):format(parent, prefix, 11)
      assert(c:queue(path):put("x"))
      assert.equal(1, scrape("queues")[path].ready_items)
    end
  end)

  it("takes no other folder named Failed for a pool, and `tasks -l` shows a pool with only failed tasks", function()
    assert(c:ensure("/shop/Failed/order"))
    local pool = c:tasks("/pool")
    local worker = zk.spawn(pool.work, pool, { tries = 1, handlers = { kind = function() return nil, "broken" end } })
    assert.is_nil(pool:result(assert(pool:submit("kind"))))
    assert(pool:close() and worker:wait())
    local values = scrape("tasks")
    assert.same({ 1 }, { values["/pool"].dead_items, values["/shop"] })
    assert.matches("failed +kind%-0+.*broken", assert(desk:run("tasks -l /pool")))
    assert(pool:remove("kind-0000000000"))
    assert.same({ "", "" }, { assert(desk:run("tasks -l /pool")), (assert(desk:run("tasks -l"))) })
  end)

  it("is a usage error with other forms of output, and with actions", function()
    for _, line in ipairs({ "queues --json", "queues -w", "queues -l", "tasks -l", "elections --break /e",
      "elections --appoint a /e", "once /job -- true", "once --status /job" }) do
      assert.same({ "USAGE", "" }, { select(3, desk:run((line:gsub(" ", " --prometheus ", 1)))) }, line)
    end
  end)

  it("reports a failure if the chroot does not exist #once", function()
    for _, listing in ipairs({ { "queues" }, { "tasks" }, { "once", "--list" } }) do
      local result = program.run({ program.zklua(), "-s", "memory:/typo", listing[1], "--prometheus", listing[2] })
      assert.matches('scrape_success{path="/"} 0\n', result.stdout, 1, true)
    end
  end)

  it("reports a failure if it cannot connect #once", function()
    local result = program.run({ program.zklua(), "-s", "127.0.0.1:" .. ports.reserve(1)[1], "-timeout", "200",
      "queues", "--prometheus", "/q" })
    assert.matches('\nzklua_queues_scrape_success{path="/q"} 0\n', result.stdout, 1, true)
    assert.equal(3, result.code)
  end)
end)
