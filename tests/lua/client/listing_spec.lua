-- The children of a node as one C object, and its scans.
local zk = require("zklua")

describe("a listing", function()
  local c

  before_each(function()
    c = assert(zk.connect("memory:"))
  end)

  after_each(function()
    c:delete("/p", { recursive = true })
    c:close()
  end)

  local function listing_of(names)
    assert(c:ensure("/p"))
    for _, name in ipairs(names) do
      assert(c:create("/p/" .. name))
    end
    return assert(c:listing("/p"))
  end

  local function sorted(names)
    table.sort(names)
    return names
  end

  it("gives the first and last name that it shares with another", function()
    local before = listing_of({ "b", "bb", "c", "d", "ready" })
    assert.same({ "b", "d" }, { before:bounds(before, { ready = true }) })
    assert(c:delete("/p/b"))
    local after = listing_of({ "a", "z" })
    assert.same({ "bb", "c" }, { after:bounds(before, { ready = true, d = true }) })
    assert.same({ "c", "c" }, { after:bounds(before, { ready = true, d = true, bb = true }) })
    assert.same({}, { after:bounds(before, { ready = true, d = true, bb = true, c = true }) })
  end)

  it("selects a queue's first items by rank, number and due time", function()
    local irregular = { "note", "q|id|0000000008", "q|0000000000A||0000000000B|0000000009", "q2147483647",
      "x0000000000", "|0000000000G|q0000000010" }
    listing_of(irregular)
    local listing = listing_of({ "q0000000001", "q0000000002", "u0000000003", "|0000000000a|u0000000004",
      "q|0000000000B|0000000000", "|0000000000C|u0000000005" })
    assert.same({ { q = true, u = true, x = true }, true }, { listing:item_stems() })
    local function check(count, now, due, ...)
      local others, first, _, soonest = listing:first_items(count, { u = 0, q = 1 }, now)
      assert.same({ sorted(irregular), { ... }, due }, { sorted(others), first, soonest })
    end
    assert.same({ 3, 2147483648 }, (select(3, listing:first_items(2, { u = 0, q = 1 }, 0))))
    local beyond, delayed = select(4, listing:first_items(1, { u = 0, q = 1 }, 9, 11))
    check(0, 0, 10)
    check(2, 9.5, 10, "u0000000003", "q0000000001")
    check(2, 10, 11, "u0000000003", "|0000000000a|u0000000004")
    check(4, 12, nil, "u0000000003", "|0000000000a|u0000000004", "|0000000000C|u0000000005", "q|0000000000B|0000000000")
    listing:release()
    assert.same({ 12, { "|0000000000a|u0000000004", 10 }, { "q|0000000000B|0000000000", 11 }, {} },
      { beyond, { delayed() }, { delayed() }, { delayed() } })
  end)

  it("is read for several nodes in one request", function()
    listing_of({ "a" })
    local results = assert(c:listings({ "/missing", "/p" }, { deadline = zk.now() + 30 }))
    assert.equal("NONODE", results[1].code)
    assert.same({ "a" }, results[2].listing:names())
    assert.equal(1, c:metrics().operations.multi_read.count)
  end)

  it("comes with the stat, sets a watch and fails as children does", function()
    assert.equal("NONODE", select(3, c:listing("/p")))
    assert(c:ensure("/p"))
    local event = c.runtime:event()
    local listing, stat = c:listing("/p", { watch = event })
    assert.same({ 0, 0, {}, {} }, { stat.children_count, listing:count(), listing:names(), (listing:lowest(3)) })
    assert(c:create("/p/a"))
    assert.is_true(event:wait(10))
  end)

  it("gives one name at a time", function()
    local listing = listing_of({ "a", "b" })
    assert.same({ "a", "b" }, sorted({ listing:name(1), listing:name(2) }))
    assert.is_nil(listing:name(3))
    assert.has_error(function() listing:name(0) end)
  end)

  it("selects by prefix, word, stem and number", function()
    local a, b, d, negative = "a-lock-0000000003", "b-lock-0000000001", "sub0000000002", "a-lock--2147483648"
    local listing = listing_of({ a, b, d, negative, "ready", "0000000007" })
    assert.same({ true, false }, { listing:contains("ready"), listing:contains("read") })
    assert.same({ negative, a }, sorted(listing:names({ prefix = "a-" })))
    assert.same({ b }, listing:names({ containing = "k-0", lacking = "03" }))
    assert.same({ a, b }, sorted(listing:names({ words = { "lock-" }, from = 0 })))
    assert.same({ "0000000007", d }, sorted(listing:names({ stems = { "", "sub", "lock-" } })))
    assert.same({ "0000000007", "ready" },
      sorted(listing:names({ words = { "lock-" }, stems = { "sub" }, others = true })))
    assert.same({ 6, 3, 0 }, { listing:count(), listing:count({ below = 3 }), listing:count({ words = {} }) })
    assert.same({ { negative, b }, { -2147483648, 1 } }, { listing:lowest(2) })
    assert.same({ { d }, { 2 } }, { listing:highest(1, { below = 3 }) })
    assert.equal(5, #listing:lowest(100))
    assert.same({ [-2147483648] = true, [1] = true, [2] = true }, listing:numbers({ below = 3 }))
    assert.same({}, listing:numbers({ prefix = "ready" }))
  end)

  it("gives the lowest and highest numbers in order, for every count", function()
    local names, up, down = {}, {}, {}
    for i = 1, 40 do
      names[i] = ("n%02d-%010d"):format(i * 17 % 41, i)
    end
    local listing = listing_of(names)
    for count = 1, 40 do
      up[count], down[count] = names[count], names[41 - count]
      assert.same(up, (listing:lowest(count)))
      assert.same(down, (listing:highest(count)))
    end
  end)

  it("passes its memory to a later listing that fits, once it is released", function()
    local released = debug.getregistry()["zklua.core.Listing.released"]
    for listing in pairs(released) do -- by other tests
      released[listing] = nil
    end
    local first = listing_of({ "a", "b" })
    local kept = listing_of({})
    first:release()
    assert.is_false((pcall(kept.count, first)))
    assert(c:delete("/p/a"))
    local second = listing_of({ "c" })
    assert.is_true(rawequal(first, second))
    assert.same({ "b", "c" }, sorted(second:names()))
    second:release()
    local long = ("x"):rep(500)
    assert.same({ "b", "c", long }, sorted(listing_of({ long }):names()))
    assert.same({ "a", "b" }, sorted(kept:names()))
  end)

  it("rejects a malformed filter or count", function()
    local listing = listing_of({})
    for _, filter in ipairs({ 1, { words = "a" }, { words = { 1 } }, { prefix = {} }, { from = 0.5 },
      { stems = { "1", "2", "3", "4", "5", "6", "7", "8", "9" } } }) do
      assert.is_false((pcall(listing.count, listing, filter)))
    end
    assert.is_false((pcall(listing.lowest, listing, -1)))
  end)
end)
