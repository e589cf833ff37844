-- A program modifies the lists that calls return. interop/resty/reading_spec.lua has the cases for nginx.
local company = require("support.company")

local function join(list, field)
  local texts = {}
  for i, one in ipairs(list) do
    texts[i] = field and one[field] or one
  end
  return table.concat(texts, " ")
end

local function clear(list)
  for key in pairs(list) do
    list[key] = nil
  end
end

describe("a table that the program modifies", function()
  local us = company.for_each(before_each, after_each)
  local c, services, cache

  before_each(function()
    c = us:client()
    services = c:discovery("/services", { container = false })
    for _, id in ipairs({ "a", "b", "c" }) do
      assert(services:register("pay", { id = id }))
    end
    cache = c:cache("/services/pay")
    assert(cache:ready())
  end)

  for name, case in pairs({
    ["services:instances"] = { function() return services:instances("pay") end, "a b c", "id" },
    ["cache:children"] = { function() return cache:children("/") end, "a b c" },
    ["cache:list"] = { function() return cache:list() end, "/ /a /b /c", "path" },
  }) do
    it(("is replaced by %s if its length has changed, and shared otherwise"):format(name), function()
      local get, expected, field = case[1], case[2], case[3]
      for _, change in ipairs({ clear, table.remove, function(list) table.insert(list, list[1]) end,
        function(list) list[1] = nil end }) do
        local list = get()
        assert.equal(list, get())
        change(list)
        local length = #list
        assert.equal(expected, join(get(), field))
        assert.equal(length, #list)
      end
    end)
  end

  it("does not affect pick or a stream of instances", function()
    local changes = services:changes("pay")
    local first = assert(changes:next())
    services:instances("pay")[1] = "tried"
    assert.equal("a b c", join(first, "id"))
    assert.equal("a", services:pick("pay").id)
    clear(first)
    assert.equal("a b c", join(services:changes("pay"):next(), "id"))
  end)

  it("does not make a stream report a change, or leave instances out", function()
    local one, all = services:changes("pay"), services:changes()
    clear(one:next())
    local state = assert(all:next())
    clear(state.pay.providers)
    clear(state)
    assert(c:set("/services/pay", "no instance"))
    assert(c:sync("/") and c:sync("/")) -- the caches have read the change
    assert.equal("TIMEOUT", select(3, one:next(0.02)))
    assert.equal("TIMEOUT", select(3, all:next(0.02)))
    assert(services:register("mail", { id = "m" }))
    assert.equal("a b c", join(all:next(60).pay.providers, "id"))
  end)

  it("does not affect the pairs or the snapshots of a cache", function()
    local first, second, seen = cache:changes(), cache:changes(), {}
    table.sort(cache:list(), function(a, b) return a.path > b.path end)
    clear(first:next().nodes)
    for path in cache:pairs() do
      seen[#seen + 1] = path
      table.remove(cache:list(), 1)
    end
    assert.equal("/ /a /b /c", join(seen))
    assert.equal("/ /a /b /c", join(second:next().nodes, "path"))
  end)

  it("does not keep the parts of a multilock from being checked and released", function()
    local held = assert(c:multilock({ "/l", "/m" }):acquire())
    clear(held.parts)
    assert(c:delete("/l/" .. us:children("/l")[1]))
    assert.equal("LOST", select(3, held:set("/services", "fenced")))
    assert(held:release())
    assert.same({}, us:children("/m"))
  end)

  it("does not move the position of a journal's reader", function()
    local journal = c:journal("/log")
    assert(journal:append("a"))
    assert(journal:each("r", function(entry)
      entry.number = 1000
      return true
    end))
    assert.same({ r = 0 }, journal:readers())
  end)
end)
