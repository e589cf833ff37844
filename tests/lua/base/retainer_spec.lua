local retainers = require("zklua.base.retainer")

describe("a retainer", function()
  local cache, retainer

  before_each(function()
    cache, retainer = retainers.weak_table(), retainers.new(100, function(value) return value.exists end)
  end)

  -- Asks for each key of a range, and returns how many were in the cache.
  local function hits(from, to, exists)
    local count = 0
    for key = from, to do
      if cache[key] then
        count = count + 1
      else
        local value = { exists = exists }
        cache[key] = value
        retainer:add(value)
      end
    end
    collectgarbage()
    return count
  end

  it("keeps the useful values during a flood of others, and only the newest of those", function()
    hits(1, 100, true)
    hits(1001, 9000, false)
    assert.equal(100, hits(1, 100, true))
    assert.equal(100, hits(8001, 9000, false))
  end)

  it("lets go of values that are no longer useful, and of no others", function()
    hits(1, 100, true)
    hits(1001, 1100, false)
    for key = 1, 100, 2 do
      cache[key].exists = false
    end
    hits(2001, 2100, false)
    for key = 1, 100 do
      assert.equal(key % 2 == 0, cache[key] ~= nil, key)
    end
  end)

  it("holds no more than its limits, and makes room for new useful values", function()
    hits(1, 5000, true)
    assert.equal(200, hits(1, 5000, true))
    hits(10001, 10150, true)
    assert.is_true(hits(10001, 10150, true) > 120)
  end)
end)
