-- A host name with several addresses. Each address stands for a proxy on loopback, in front of one real server.
local facades = require("zklua.facade")
local apache = require("support.apache")
local proxy = require("support.proxy")
local runtimes = require("zklua.runtime")

describe("a host name with several addresses", function()
  local zk, proxies, addresses, used

  before_each(function()
    zk, proxies, used = facades.new(runtimes.new({ log = function() end })), {}, {}
    addresses = { "10.0.0.1", "10.0.0.2", "10.0.0.3" }
    local scheduler = zk.runtime.scheduler
    local connect = scheduler.connect
    function scheduler.resolve()
      return { (table.unpack or unpack)(addresses) }
    end
    function scheduler.connect(endpoint, deadline)
      proxies[endpoint.host] = proxies[endpoint.host] or proxy.start(apache.shared())
      local port = proxies[endpoint.host].is_down and 1 or proxies[endpoint.host].port
      local stream, message, code = connect({ host = "127.0.0.1", port = port }, deadline)
      used[stream or false] = endpoint.host
      return stream, message, code
    end
  end)

  after_each(function()
    for _, one in pairs(proxies) do
      one:resume()
    end
    zk.runtime:close(1)
    for _, one in pairs(proxies) do
      one:stop()
    end
  end)

  local function relay(address)
    proxies[address] = proxies[address] or proxy.start(apache.shared())
    return proxies[address]
  end

  local function address_of(c)
    return used[c.connection.session.driver:streams()[1]]
  end

  -- Without early failover, the read would take 20 s.
  local function assert_leaves(c)
    local hung, id = address_of(c), c:session().id
    relay(hung):pause()
    assert(c:exists("/", { timeout = 9 }))
    assert.are_not.equal(hung, address_of(c))
    assert.equal(id, c:session().id)
  end

  it("is the result of c:server(), which is nil without a connection", function()
    local c = assert(zk.connect("zk.test/chroot", { wait = false }))
    assert.is_nil(c:server())
    assert(c:sync("/"))
    assert.equal("zk.test:2181", c:at("/view"):server())
    c:close()
    assert.is_nil(c:server())
  end)

  it("spreads its clients", function()
    local seen = {}
    for _ = 1, 60 do
      local c = assert(zk.connect("zk.test"))
      seen[address_of(c)] = true
      c:close()
    end
    assert.same({ ["10.0.0.1"] = true, ["10.0.0.2"] = true, ["10.0.0.3"] = true }, seen)
  end)

  it("begins with the family that the system prefers", function()
    addresses = { "10.0.0.1", "fd00::1", "fd00::2" }
    for _ = 1, 10 do
      assert.equal("10.0.0.1", address_of(assert(zk.connect("zk.test"))))
    end
  end)

  for name, delay in pairs({ ["by a probe"] = 0.2, ["without early failover"] = false }) do
    it("lets a new client pass a hung address " .. name, function()
      addresses = { "fd00::1", "10.0.0.1" }
      relay("fd00::1"):pause()
      assert.equal("10.0.0.1", address_of(assert(zk.connect("zk.test", { failover_delay = delay }))))
    end)
  end

  it("leaves a hung address, twice", function()
    local c = assert(zk.connect("zk.test", { failover_delay = 0.2 }))
    assert_leaves(c)
    assert(c:sync())
    assert_leaves(c)
  end)

  for _, other in ipairs({ "10.0.0.1", "10.0.0.9" }) do
    it("finds an address that the name has gained: " .. other, function()
      addresses = { "10.0.0.4", "10.0.0.5" }
      local c = assert(zk.connect("zk.test", { failover_delay = 0.2 }))
      addresses = { address_of(c), other }
      table.sort(addresses)
      assert_leaves(c)
    end)
  end

  it("finds a second address of a name that had one", function()
    addresses = { "10.0.0.2" }
    local c = assert(zk.connect("zk.test", { failover_delay = 0.2 }))
    addresses = { "10.0.0.1", "10.0.0.2" }
    assert_leaves(c)
  end)

  it("returns to an address that had refused its first connection", function()
    addresses = { "fd00::1", "10.0.0.1" }
    relay("fd00::1").is_down = true
    local c = assert(zk.connect("zk.test", { failover_delay = 0.2 }))
    relay("fd00::1").is_down = false
    assert_leaves(c)
  end)

  -- Under a single name it would, because that may be a load balancer.
  it("does not probe its own slow server when the other addresses refuse", function()
    function zk.runtime.scheduler.resolve(host)
      return host == "zk.test" and { "10.0.0.1", "10.0.0.2" } or { "10.0.0.3" }
    end
    relay("10.0.0.3").is_down = true
    local c = assert(zk.connect("zk.test,other.test", { failover_delay = 0.1 }))
    local own = relay(address_of(c))
    for _, address in ipairs(addresses) do
      relay(address).is_down = relay(address) ~= own
    end
    local accepted, attempts = own.accepted, c:metrics().attempts
    own:pause()
    local read = zk.spawn(c.exists, c, "/")
    while c:metrics().attempts < attempts + 3 do
      zk.sleep(0.02)
    end
    own:resume()
    assert(read:wait())
    assert.equal(accepted, own.accepted)
  end)

  it("keeps its connection when the server list changes", function()
    local c = assert(zk.connect("zk.test", { failover_delay = 0.2 }))
    assert_leaves(c)
    local attaches = c:metrics().attaches
    c.connection.session:set_endpoints({ "other.test:2181", "zk.test:2181" })
    assert(c:exists("/"))
    assert.equal(attaches, c:metrics().attaches)
  end)

  it("names the server once in an error", function()
    for _, address in ipairs(addresses) do
      relay(address).is_down = true
    end
    assert.equal("TIMEOUT: could not connect to any server within 0.5 s: zk.test:2181: connection refused",
      select(2, zk.connect("zk.test", { timeout = 0.5 })))
  end)
end)
