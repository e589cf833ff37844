-- The scripts, run as a user runs them: each alone, and together in several programs.
local chroot = require("support.chroot")
local program = require("support.program")

describe("a script", function()
  local servers, running

  before_each(function()
    servers, running = chroot("script"), {}
  end)

  after_each(function()
    for _, one in ipairs(running) do
      one:kill("sigkill")
      one:finish()
    end
  end)

  local function start(name, ...)
    local one = program.start({ program.zklua(), "scripts/" .. name .. ".lua", ... },
      { env = { ZKLUA_SERVER = servers } })
    running[#running + 1] = one
    return one
  end

  local function finish(one)
    for i, other in ipairs(running) do
      if other == one then
        table.remove(running, i)
        break
      end
    end
    return one:finish()
  end

  -- What each prints when it is alone, in this order. Where `longer` says so its last argument is for how long, and
  -- that is more on a machine that was too slow.
  for _, case in ipairs({
    { "basics", "0.1", says = { "created\t/demo/basics/visitor%-0000000000", "read.*version 0",
      "set\tversion 1", "watch: created  /demo/basics/a\n",
      "watch: deleted  /demo/basics/visitor" } },
    { "lock", "0.01", "2", says = { "lock acquired, turn 1 of 2, fencing token 0x%x+", "lock released",
      "lock acquired, turn 2 of 2", "lock released" } },
    { "queue", "both", "2",
      says = { "took.*letter 1", "done", "took.*letter 2", "done", "nothing more" } },
    { "barrier", "1", "5", says = { "waiting until 1", "all here", "done", "all done" } },
    { "barrier", "2", "0.2", longer = true, says = { "waiting until 2", "TIMEOUT: only 1 of 2 parties" } },
    { "election", "ann", "dynamic", "0.2", says = { "ann leads, token", "ann: term over" } },
    { "election", "ann", "static", "0.2", says = { "ann leads, token", "ann: term over" } },
    { "app_server", "10.0.0.1:80", "0.2",
      says = { "registered 10.0.0.1:80", "deregistered" } },
    { "app_client", "0.2", longer = true, says = { "no servers" } },
    { "tour", says = { "1%. Lock", "holds the lock", "2%. Queue", "dan  exits without delivering letter (%u)",
      "eve  delivers letter %1", "3%. Barrier", "hal  has arrived", "continues", "4%. Leader election",
        "is the leader",
      "steps down", "is the leader", "steps down" } },
  }) do
    it(("runs alone: %s"):format(table.concat(case, " ")), function()
      local words, result = { (table.unpack or unpack)(case) }, nil
      repeat
        result = finish(start((table.unpack or unpack)(words)))
        words[#words] = case.longer and words[#words] * 10
      until not case.longer or result.stdout:find(case.says[#case.says]) or words[#words] > 20
      assert.equal(0, result.code, result.stderr)
      assert.equal("", result.stderr)
      local at = 1
      local letter = ""
      for _, pattern in ipairs(case.says) do
        local _, last, captured = result.stdout:find((pattern:gsub("%%1", letter)), at)
        assert(last, ("not said after %d: %s\n%s"):format(at, pattern, result.stdout))
        at, letter = last + 1, captured or letter
      end
    end)
  end

  it("lock.lua lets one in at a time, and the next when one is stopped #heavy", function()
    local first = start("lock", "60", "1")
    first:says("lock acquired")
    local second = start("lock", "60", "1")
    second:says("holder:\t.-/%d+")
    local third = start("lock", "0.01", "1")
    third:says("waiting:\t.-/%d+")
    first:kill("sigint")
    second:says("lock acquired, turn 1 of 1")
    finish(first)
    second:kill("sigkill") -- its session ends by expiry
    assert.equal(0, finish(third).code)
  end)

  for place, turns in pairs({ inside = "lock acquired", ["between turns"] = "lock acquired.-lock released" }) do
    it("lock.lua ends by the signal that stops it " .. place, function()
      local one = start("lock", place == "inside" and "60" or "0", "1000")
      one:says(turns)
      one:kill("sigint")
      local result = finish(one)
      assert.equal(2, result.signal)
      assert.equal("", result.stderr)
      assert.is_nil(result.stdout:find("LOST", 1, true))
    end)
  end

  it("queue.lua gives the item of a worker that was stopped to another", function()
    local worker = start("queue", "take")
    local producer = start("queue", "put", "1")
    worker:says("took")
    worker:kill("sigint")
    assert.equal(0, finish(producer).code)
    finish(worker)
    local heir = start("queue", "take")
    heir:says("took.-done")
  end)

  it("barrier.lua waits for all its parties", function()
    local first = start("barrier", "2")
    first:says("waiting until 2 are here")
    local second = start("barrier", "2")
    for _, one in ipairs({ first, second }) do
      local result = finish(one)
      assert.equal(0, result.code)
      assert.matches("all here.*all done", result.stdout)
    end
  end)

  it("election.lua has another leader when one is stopped", function()
    local ann = start("election", "ann")
    ann:says("ann leads")
    local bob = start("election", "bob")
    bob:says("leader: ann")
    ann:kill("sigint")
    bob:says("bob leads")
    bob:says("leader: bob")
  end)

  it("app_client.lua shows who comes and goes", function()
    local client = start("app_client")
    client:says("no servers")
    local server = start("app_server", "10.0.0.1:80")
    client:says("1 servers:\n  10.0.0.1:80\n")
    server:kill("sigint")
    client:says("1 servers:.*no servers")
    -- As the tutorials' AppServer does it.
    running[#running + 1] = program.start({ program.zklua(), "-s", servers, "-e", [[
      zk.connect():create("/sgroup/sub", "10.0.0.2:80", { ephemeral = true, sequential = true })
      zk.sleep(60)]] })
    client:says("no servers\n1 servers:\n  10.0.0.2:80\n")
  end)
end)
