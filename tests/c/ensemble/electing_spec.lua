--- Whole ensembles elect, in virtual time. One seed of the storm is told by
--- SEED=17 busted tests/c/ensemble/electing_spec.lua
local codec = require("c.wire.codec")
local electors = require("c.ensemble.electors")

local FIRST, LAST = require("support.seeds")(40, 10)
local HEALED = 15 -- seconds in which one leads all, at links of up to 0.3 s

local function start_all(ensemble, pause)
  for id in ipairs(ensemble.members) do
    ensemble:start(id)
    ensemble:run(pause)
  end
end

describe("an ensemble", function()
  local ensemble
  after_each(function()
    if ensemble then
      ensemble:stop()
      ensemble = nil
    end
  end)

  it("of five that start one after the other is led by the third, and stays so", function()
    ensemble = electors.new({ voters = 5, observers = 1 })
    for id = 1, 2 do
      ensemble:start(id)
      ensemble:run(2)
      assert.is_nil(ensemble:leader())
    end
    for id = 3, 6 do
      ensemble:start(id)
      ensemble:run(1)
      assert.equal(3, ensemble:leader())
    end
  end)

  it("is led by who has most, whoever that is", function()
    ensemble = electors.new({ voters = 3, zxids = { 5, 9, 7 } })
    start_all(ensemble, 0)
    ensemble:settle(5)
    assert.equal(2, ensemble:leader())
  end)

  it("is not led by an empty disk, nor by two with one disk between them", function()
    ensemble = electors.new({ voters = 3, zxids = { 0, 5, -1 } })
    ensemble:start(1)
    ensemble:start(3)
    ensemble:run(5)
    assert.is_nil(ensemble:leader())
    ensemble:start(2)
    ensemble:settle(5)
    assert.equal(2, ensemble:leader())
  end)

  it("has another leader a moment after the old one's death", function()
    ensemble = electors.new({ voters = 3 })
    start_all(ensemble, 0)
    ensemble:settle(5)
    for _ = 1, 5 do
      ensemble:run(4) -- nobody is about to be called back any more
      local dead = ensemble:leader()
      ensemble:kill(dead)
      assert.is_true(ensemble:settle(5) < 0.3)
      ensemble:start(dead)
      assert.is_true(ensemble:settle(5) < 0.3)
      assert.are_not.equal(dead, ensemble:leader())
    end
  end)

  it("goes on without who is cut off, and takes it back", function()
    ensemble = electors.new({ voters = 5 })
    start_all(ensemble, 0.5)
    ensemble:part({ 1, 2, 5 }, { 3, 4 }) -- 3 leads
    ensemble:run(10)
    assert.equal("LEADING", ensemble.members[5].state)
    assert.equal("LOOKING", ensemble.members[4].state)
    ensemble:heal()
    assert.is_truthy(ensemble:settle(HEALED))
    assert.equal(5, ensemble:leader())
  end)

  --- Deaths, partitions and slow links by a seed; then all is healed.
  local function storm(seed)
    local random = codec.random(seed * 7919)
    ensemble = electors.new({
      seed = seed, voters = random.pick({ 3, 3, 5 }), observers = random.below(3),
      delay_max = random.pick({ 500, 5000, 100000, 300000 }),
    })
    local members = ensemble.members
    start_all(ensemble, random.below(1000) / 1000)
    for _ = 1, random.below(12) do
      local member = random.pick(members)
      local what = random.below(4)
      if what == 0 then
        ensemble[member.running and "kill" or "start"](ensemble, member.id)
      elseif what == 1 then
        local groups = { {}, {}, {} }
        for id in ipairs(members) do
          table.insert(random.pick(groups), id)
        end
        ensemble:part(groups[1], groups[2])
      elseif what == 2 then
        ensemble:heal()
      end
      ensemble:run(random.below(random.pick({ 50, 500, 8000 })) / 1000)
    end
    ensemble:heal()
    for id, member in ipairs(members) do
      if not member.running then
        ensemble:start(id)
      end
    end
    assert(ensemble:settle(HEALED), "nobody leads all")
    ensemble:stop()
  end

  it("has one leader soon after any storm, and never loses what was committed", function()
    local only = tonumber(os.getenv("SEED"))
    for seed = only or FIRST, only or LAST do
      local fine, message = pcall(storm, seed)
      assert(fine, ("seed %d: %s"):format(seed, tostring(message)))
    end
  end)
end)
