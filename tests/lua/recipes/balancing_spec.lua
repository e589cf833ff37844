-- `pick` with weights, keys and metadata.
local runtimes = require("zklua.runtime")
local zk = require("zklua.facade").new(runtimes.new())

local SPRING = "org.springframework.cloud.zookeeper.discovery.ZookeeperInstance"
local WEIGHTED = { by = "weighted" }

local function with_services(fn)
  return zk.test(function()
    local warnings = {}
    local c = assert(zk.server():client({ log = function(level, line)
      warnings[#warnings + 1] = level == "warning" and line or nil
    end }))
    fn(c:discovery("/services"), c, warnings)
  end, { timeout = 300 })
end

-- Registers the instance at a port, with a weight or a payload.
local function register(services, port, payload, id)
  return assert(services:register("shop", { id = id or ("i%04d"):format(port), address = "10.0.0.7", port = port,
    payload = type(payload) == "number" and { weight = payload } or payload }))
end

local function register_all(services, payloads)
  local members = {}
  for port, payload in ipairs(payloads) do
    members[port] = register(services, port, payload)
  end
  return members
end

local function repeated(value, count)
  local list = {}
  for i = 1, count do
    list[i] = value
  end
  return list
end

local function await_count(services, count)
  services:changes("shop"):each(function(all) return #all == count or nil end)
end

local function ports(services, count, options)
  local list = {}
  for i = 1, count do
    list[i] = assert(services:pick("shop", options)).port
  end
  return list
end

local function tally(list)
  local counts = {}
  for _, port in ipairs(list) do
    counts[port] = (counts[port] or 0) + 1
  end
  return counts
end

local function owners(services, count, metadata)
  local list = {}
  for i = 1, count do
    list[i] = assert(services:pick("shop", { by = "hash", key = "user-" .. i, metadata = metadata })).port
  end
  return list
end

-- The number of keys that moved. Each of them must have moved to or from `port`.
local function moved(before, after, port)
  local count = 0
  for i = 1, #before do
    if before[i] ~= after[i] then
      assert.is_true(before[i] == port or after[i] == port)
      count = count + 1
    end
  end
  return count
end

describe("a weighted pick", function()
  it("has the order of nginx's upstream module", with_services(function(services)
    register_all(services, { 5, 1, 1 })
    assert.same({ 1, 1, 2, 1, 3, 1, 1, 1, 1, 2, 1, 3, 1, 1 }, ports(services, 14, WEIGHTED))
  end))

  it("gives each of many instances its exact share, evenly spread #heavy", with_services(function(services)
    local weights, total = {}, 0
    for port = 1, 250 do
      weights[port] = port == 77 and 1000 or port % 7 + 1
      total = total + weights[port]
    end
    register_all(services, weights)
    local list, heavy = ports(services, total, WEIGHTED), 0
    assert.same(weights, tally(list))
    for i, port in ipairs(list) do
      heavy = heavy + (port == 77 and 1 or 0)
      assert.near(i * 1000 / total, heavy, 3)
    end
  end))

  it("keeps the shares while the instances change between any two picks", with_services(function(services)
    register_all(services, { 1, 1, 8 })
    local list = {}
    for i = 1, 100 do
      local other = register(services, 9, 1e6)
      await_count(services, 4)
      assert.equal(9, services:pick("shop", WEIGHTED).port)
      assert(other:close())
      await_count(services, 3)
      list[i] = services:pick("shop", WEIGHTED).port
    end
    assert.same({ 10, 10, 80 }, tally(list))
  end))

  it("skips a failed instance, and one of weight 0 even if all others have failed", with_services(function(services)
    local members = register_all(services, { 1, 8, 0 })
    local all = assert(services:instances("shop"))
    all[2]:fail()
    assert.same({ 5 }, tally(ports(services, 5, WEIGHTED)))
    all[1]:fail()
    assert.same({ 1, 8 }, tally(ports(services, 9, WEIGHTED)))
    assert(members[1]:close())
    assert(members[2]:close())
    await_count(services, 1)
    assert.same({ nil, "EMPTY: no instance of /services/shop is in service with a weight above 0", "EMPTY" },
      { services:pick("shop", WEIGHTED) })
    assert.equal(3, services:pick("shop").port)
  end))

  it("is not the default", with_services(function(services)
    register_all(services, { 8, 1, 0 })
    assert.same({ 1, 2, 3, 1 }, ports(services, 4))
  end))

  it("reads the weights of Curator and Spring Cloud, unless invalid", with_services(function(services, _, log)
    register_all(services, { { weight = 2 }, { ["@class"] = SPRING, metadata = { weight = "3" } }, "text",
      { weight = -1 }, { metadata = { weight = "heavy" } }, { weight = {} }, { weight = 0.5 },
      { ["@class"] = "org.apache.dubbo.registry.zookeeper.ZookeeperInstance" } })
    assert.same({ 4, 6, 2, 2, 2, 2, 1, 200 }, tally(ports(services, 219, WEIGHTED)))
    local all = services:instances("shop")
    assert.same({ 2, 3 }, { all[1].weight, all[2].weight, all[3].weight, all[4].weight })
    zk.pause()
    assert.equal(3, #log)
    assert.equal("BADDATA: /services/shop/i0004: the weight is not a number from 0 to 2147483647; using the default",
      log[1])
  end))

  it("reads the weights of Dubbo, and those that a rule sets", with_services(function(_, c)
    local services = c:discovery("/dubbo", { dialect = "dubbo" })
    register_all(services, { { weight = "50" }, {} })
    assert.same({ 1, 2 }, tally(ports(services, 3, WEIGHTED)))
    assert(c:create("/dubbo/shop/configurators/override%3A%2F%2F10.0.0.7%3A1%2Fshop%3Fweight%3D300", "",
      { parents = true }))
    services:changes("shop"):each(function(all) return all[1].weight == 300 or nil end)
    assert.same({ 30, 10 }, tally(ports(services, 40, WEIGHTED)))
  end))

  it("reads Dubbo's provider defaults, negative weights and protocol", with_services(function(_, c)
    local services = c:discovery("/dubbo", { dialect = "dubbo" })
    register_all(services, { { ["default.weight"] = "300", ["default.group"] = "g" }, {}, { weight = "-1" } })
    assert(services:register("shop", { address = "10.0.0.7", port = 4, scheme = "rest", payload = { weight = "0" } }))
    assert.same({ 30, 10 }, tally(ports(services, 40, WEIGHTED)))
    assert.same({ 1, 1 }, ports(services, 2, { metadata = { group = "g" } }))
    assert.same({ 4, 4 }, ports(services, 2, { metadata = { scheme = "rest" } }))
  end))
end)

describe("a pick by hash", function()
  it("maps keys as every other release and Lua version does", with_services(function(services)
    register_all(services, { 1, 2, 3, 4 })
    assert.equal("1223434434424342442134143443323433444431", table.concat(owners(services, 40)))
    for key = 1, 20 do
      assert.equal(services:pick("shop", { by = "hash", key = tostring(key) }),
        services:pick("shop", { by = "hash", key = key + 0.0 }))
    end
  end))

  it("follows the weights #heavy", with_services(function(services)
    register_all(services, { 1, 1, 8 })
    local counts = tally(owners(services, 20000))
    assert.near(2000, counts[1], 200)
    assert.near(2000, counts[2], 200)
    assert.near(16000, counts[3], 300)
  end))

  it("moves only the keys of an instance that joins, fails or leaves #heavy", with_services(function(services, c)
    local members = register_all(services, repeated(100, 20))
    local before = owners(services, 10000)
    local new = register(services, 21, 101) -- no common divisor
    await_count(services, 21)
    assert.near(10000 / 21, moved(before, owners(services, 10000), 21), 100)
    assert(new:close())
    await_count(services, 20)
    assert.same(before, owners(services, 10000))

    assert(members[7]:close())
    await_count(services, 19)
    local without = owners(services, 10000)
    assert.near(10000 / 20, moved(before, without, 7), 100)

    register(services, 7, 100, "another-id")
    local other = c:discovery("/services")
    assert.same(before, owners(other, 10000))
    for _ = 1, 6 do
      other:instances("shop")[1]:fail()
    end
    local failed = owners(other, 10000)
    assert.equal(moved(before, without, 7), moved(before, failed, 7))
    assert.same(failed, owners(other, 10000))
  end))

  it("copes with extreme weights", with_services(function(services)
    local members = register_all(services, { 1e-300, 1e-300, 2147483647 })
    assert.same({ [3] = 100 }, tally(owners(services, 100)))
    assert(members[3]:close())
    await_count(services, 2)
    assert.near(50, tally(owners(services, 100))[1], 20)
  end))

  it("is a weighted pick for an empty key", with_services(function(services)
    register_all(services, { 1, 3 })
    assert.same({ 2, 6 }, tally(ports(services, 8, { by = "hash", key = "" })))
  end))
end)

describe("a pick with metadata", function()
  local PAYLOADS = { { zone = "a", version = 2 }, { name = "x", metadata = { zone = "a", weight = "3", name = "y" } },
    { zone = "b", canary = true }, "a", { metadata = { zone = "b", version = "2" } } }

  it("chooses among the instances that match every entry", with_services(function(services)
    register_all(services, PAYLOADS)
    local function picked(metadata, by)
      return tally(ports(services, 4, { metadata = metadata, by = by }))
    end
    assert.same({ 2, 2 }, picked({ zone = "a" }))
    assert.same({ 1, 3 }, picked({ zone = "a" }, "weighted"))
    assert.same({ [1] = 2, [5] = 2 }, picked({ version = 2 }))
    assert.same({ [5] = 4 }, picked({ version = "2", zone = "b" }, "least"))
    assert.same({ [3] = 4 }, picked({ canary = true }, "sticky"))
    assert.same({ [2] = 4 }, picked({ name = "y" }, "random"))
    assert.same({ 1, 1, 1, 1 }, picked({}))
    local counts = tally(owners(services, 50, { zone = "b" }))
    assert.equal(50, counts[3] + counts[5])
    assert.same({ nil, "EMPTY: no instance of /services/shop is in service with version = 3, zone = a\\x0A", "EMPTY" },
      { services:pick("shop", { metadata = { zone = "a\n", version = 3 } }) })
  end))

  it("takes turns within each filter, and stays within it after failures", with_services(function(services)
    register_all(services, PAYLOADS)
    local list = {}
    for i = 1, 8 do
      list[i] = services:pick("shop", { metadata = { zone = i % 2 == 1 and "a" or "b" } }).port
    end
    assert.same({ 1, 3, 2, 5, 1, 3, 2, 5 }, list)
    services:instances("shop")[1]:fail()
    services:instances("shop")[2]:fail()
    assert.same({ 2, 2 }, tally(ports(services, 4, { metadata = { zone = "a" } })))
  end))

  it("keeps a limited number of filters #heavy", with_services(function(services)
    register_all(services, PAYLOADS)
    local function memory_after(from, to)
      for i = from, to do
        services:pick("shop", { metadata = { zone = i } })
      end
      collectgarbage()
      return collectgarbage("count")
    end
    services:pick("shop")
    local before = memory_after(1, 1000)
    assert.is_true(memory_after(1001, 21000) - before < 2000)
    assert.equal(2, services:pick("shop").port)
  end))

  it("keeps a filter's turn during a flood of filters that match nothing #heavy", with_services(function(services)
    register_all(services, repeated({ zone = "a" }, 10))
    for turn = 1, 5 do
      assert.equal(turn, services:pick("shop", { metadata = { zone = "a" } }).port)
      for i = 1, 600 do
        services:pick("shop", { metadata = { zone = turn * 1000 + i } })
      end
      collectgarbage()
    end
  end))

  it("keeps the shares with more filters than it remembers #heavy", with_services(function(services)
    for port, weight in ipairs({ 1, 1, 2 }) do
      local payload = { weight = weight }
      for i = 1, 900 do
        payload["key" .. i] = "yes"
      end
      register(services, port, payload)
    end
    for i = 1, 256 do
      services:pick("shop", { metadata = { zone = i } })
    end
    for by, share in pairs({ round_robin = 1 / 3, least = 1 / 3, weighted = 1 / 4 }) do
      local list = {}
      for i = 1, 900 do
        local one = services:pick("shop", { by = by, metadata = { ["key" .. i] = "yes" } })
        list[i] = one:done() and one.port
      end
      assert.near(share, tally(list)[1] / #list, 0.1, by)
      assert.near(share, tally(list)[2] / #list, 0.1, by)
      collectgarbage()
    end
  end))
end)

describe("the cost of a pick #once #heavy", function()
  it("in Lua instructions is at most twice as high with 1,000 instances as with 10", with_services(function(_, c)
    local function cost(size, by)
      local services, count = c:discovery("/" .. size), 0
      local function pick(i)
        local one = services:pick("shop", { by = by, key = by == "hash" and i or nil })
        return i % 500 == 0 and by:find("h") and one:fail() -- "weighted" and "hash" do not pay for a failure
      end
      for i = 1, 3000 do
        pick(i)
      end
      debug.sethook(function() count = count + 1 end, "", 100)
      for i = 1, 2000 do
        pick(i)
      end
      debug.sethook()
      return count
    end
    for _, size in ipairs({ 10, 1000 }) do
      for port = 1, size do
        register(c:discovery("/" .. size), port, port)
      end
    end
    for _, by in ipairs({ "round_robin", "random", "least", "sticky", "weighted", "hash" }) do
      local few, many = cost(10, by), cost(1000, by)
      assert.is_true(few > 0 and many <= 2 * few, ("%s: %d, %d"):format(by, few, many))
    end
  end))
end)

describe("the least used instance", function()
  it("is found whatever the order of picks and their ends", with_services(function(services)
    register_all(services, repeated({}, 7))
    local uses, open, random = repeated(0, 7), {}, 1
    for _ = 1, 3000 do
      random = random * 48271 % 2147483647
      if random % 5 < 2 and open[1] then
        local one = table.remove(open, random % #open + 1)
        uses[one.port] = uses[one.port] - 1
        one:done()
      else
        local by = random % 7 > 0 and "least" or "weighted"
        local one = services:pick("shop", { by = by })
        assert.is_true(by ~= "least" or uses[one.port] == math.min((unpack or table.unpack)(uses)))
        uses[one.port], open[#open + 1] = uses[one.port] + 1, one
      end
    end
  end))
end)

describe("an invalid pick", function()
  it("raises an error at the caller's line", with_services(function(services)
    for message, options in pairs({
      ['by = "hash" requires a key; pass key = "" for a request that has none'] = { by = "hash" },
      ['key requires by = "hash", not "round_robin"'] = { key = "a" },
      ["key must be a string or a number, not a table"] = { by = "hash", key = {} },
      ["metadata must map names to values"] = { metadata = { "zone" } },
      ["metadata.zone must be a string or a number or a boolean, not a table"] = { metadata = { zone = { "a" } } },
    }) do
      local _, problem = pcall(function() services:pick("shop", options) end)
      assert.matches("balancing_spec.lua:%d+: ", problem)
      assert.matches(message, problem, 1, true)
    end
  end))
end)

describe("an instance whose node changes", function()
  local PATH = "/services/shop/i0001"

  -- Registers two instances, picks the first, and waits until `change` has replaced its object.
  local function change_picked(services, c, change)
    assert(c:create(PATH, '{"id":"i0001","address":"10.0.0.7","port":1}', { parents = true }))
    register(services, 2)
    await_count(services, 2)
    local old = services:pick("shop")
    assert.equal(1, old.port)
    change(old, (c:get(PATH)))
    services:changes("shop"):each(function(all) return #all == 2 and all[1] ~= old or nil end)
    return old
  end

  it("starts without failures and uses if it was deleted and created again", with_services(function(services, c)
    change_picked(services, c, function(old, data)
      services:pick("shop"):done()
      services:pick("shop")
      old:fail()
      assert(c:transaction():delete(PATH):create(PATH, data):commit())
    end)
    assert.same({ 2, 1, 2, 1 }, ports(services, 4, { by = "least" }))
  end))

  for method, expected in pairs({ done = { 2, 1 }, fail = { 2, 2 } }) do
    it(("counts %s() for a use that began before its data changed"):format(method), with_services(function(services, c)
      local old = change_picked(services, c, function(_, data) assert(c:set(PATH, data)) end)
      old[method](old)
      local first = services:pick("shop", { by = "least" })
      first:done()
      assert.same(expected, { first.port, services:pick("shop", { by = "least" }).port })
    end))
  end
end)
