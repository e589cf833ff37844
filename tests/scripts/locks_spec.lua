-- The locks of scripts/, in several programs that are killed and stopped.
local apache = require("support.apache")
local company = require("support.company")
local proxies = require("support.proxy")
local stages = require("support.stage")
local uv = require("luv")

describe("scripts/", function()
  local stage = stages.for_each(before_each, after_each)

  it("lock_exclusive.lua lets another in when the one inside is killed", function()
    local first = stage:start("lock_exclusive", "60")
    first:says("lock acquired for 60 seconds, fencing token 0x%x+\n")
    local second = stage:start("lock_exclusive", "0")
    second:says("BUSY: .- is held by %S+/%d+ since")
    first:kill("sigkill")
    second:says("lock acquired for 0 seconds.*lock released\n")
    local result = second:finish()
    assert.same({ 0, "" }, { result.code, result.stderr })
  end)

  it("lock_exclusive.lua stops before its successor starts, in a partition #slow", function()
    local us = company.new()
    local proxy = proxies.start(us.server)
    local behind = stages.new(proxy.connect_string .. us.path)
    finally(function()
      behind:finish()
      proxy:stop()
      us:finish()
    end)
    local first = behind:start("lock_exclusive", "60")
    first:says("lock acquired")
    proxy:pause()
    assert(us:client():election("/distribute_lock", { mode = "static" }):latch(60))
    assert.matches("lock lost\n", first.stdout)
  end)

  it("lock_ten.lua has ten clients in one line, and those of another program behind them", function()
    local programs = { stage:start("lock_ten", "0.02"), stage:start("lock_ten", "0.02") }
    for _, one in ipairs(programs) do
      local result, last, seen = one:finish(), 0, {}
      assert.same({ 0, "" }, { result.code, result.stderr })
      for name, token in result.stdout:gmatch("(client %d+) +holds the lock, alone: true, fencing token (0x%x+)\n") do
        assert.is_true(tonumber(token) > last)
        last = tonumber(token)
        seen[#seen + 1] = name
      end
      assert.equal(10, #seen, result.stdout)
    end
  end)

  it("appoint.lua has the one lead who is named, and knows one without a server", function()
    local ann, bob = stage:start("election", "ann"), nil
    ann:says("ann leads")
    bob = stage:start("election", "bob")
    bob:says("leader: ann")
    local cid = stage:start("election", "cid")
    cid:says("leader: ann")
    assert.equal("leads:\tann\nwaits:\tbob\nwaits:\tcid\n", stage:start("appoint"):finish().stdout)
    stage:start("appoint", "cid"):says("cid is the next leader\n")
    ann:says("ann is no longer the leader")
    cid:says("cid leads")
    bob:says("leader: cid")
    cid:kill("sigkill")
    bob:says("leader: cid\n.*leader: [ab]") -- who has stepped back, or who waited: they are equals
    assert.matches("^NONODE: ", stage:start("appoint", "cid"):finish().stdout)

    local nowhere = stages.new("127.0.0.1:" .. apache.unused_port())
    finally(function()
      nowhere:finish()
    end)
    nowhere:start("appoint"):says("ann leads %(fallback: ZooKeeper is unreachable%)\n")
  end)

  it("two_masters.lua refuses what a master writes late", function()
    local ann = stage:start("two_masters", "ann")
    ann:says("ann, step 1: overwrote \"\"; the fenced disk accepted it\n")
    local bob = stage:start("two_masters", "bob")
    local written
    repeat -- into the middle of a step, which takes a second, and not into its writing
      ann:kill("sigcont")
      uv.sleep(200)
      ann:kill("sigstop")
      written = stage:zklua("get", "/demo/careless")
    until ann.stdout:match(".*(ann, step %d+): overwrote") .. "\n" == written
    bob:says("bob is the master, token %d+\nbob, step 1: overwrote \"ann, step %d+\"")
    ann:kill("sigcont")
    local late = ann:says("(ann, step %d+): overwrote \"bob, step %d+\"; the fenced disk rejected it")
    ann:says(late .. ".*ann is no longer the master\n")
    bob:kill("sigint")
    ann:says("no longer the master\nann is the master")
    assert.matches("^%d+ bob, step %d+\n$", stage:zklua("get", "/demo/careful"))
  end)
end)
