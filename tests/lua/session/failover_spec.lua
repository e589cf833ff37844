-- Early failover over real sockets: each "server" of the connect string is a proxy in front of one real server.
-- The timing rules are tested in virtual time, in tests/c/client/failover_spec.lua.
local apache = require("support.apache")
local certificates = require("support.certificates")
local facades = require("zklua.facade")
local fronts = require("support.tls_front")
local holder = require("support.holder")
local program = require("support.program")
local proxy = require("support.proxy")
local runtimes = require("zklua.runtime")
local uv = require("luv")

describe("a client whose server hangs", function()
  local zk, proxies, states, cleanups

  before_each(function()
    zk, proxies, states, cleanups = facades.new(runtimes.new({ log = function() end })), {}, {}, {}
    for i = 1, 3 do
      proxies[i] = proxy.start(apache.shared())
    end
  end)

  after_each(function()
    for _, one in ipairs(proxies) do
      one:resume()
    end
    zk.runtime:close(1)
    for _, one in ipairs(proxies) do
      one:stop()
    end
    for _, cleanup in ipairs(cleanups) do
      cleanup()
    end
  end)

  -- Returns a client and the proxy that it is connected to.
  local function connect(options, address_of)
    local addresses, by_address = {}, {}
    for i, one in ipairs(proxies) do
      addresses[i] = address_of and address_of(one) or one.connect_string
      by_address[addresses[i]] = one
    end
    options.session_timeout = 30
    local c = assert(zk.connect(addresses, options))
    c:on("state", function(state, reason)
      states[#states + 1] = state .. (reason and ": " .. reason or "")
    end)
    return c, by_address[c:server()]
  end

  local function assert_moves(c, hung)
    local path, id = apache.fresh_path("failover"), c:session().id
    local held = assert(c:lock(path):acquire())
    local first = c:server()
    zk.sleep(0.1)
    hung:pause()
    assert.equal(1, assert(c:exists(path, { timeout = 9 })).children_count)
    assert.are_not.equal(first, assert(c:server()))
    assert.same({ "disconnected: no answer", "connected" }, states)
    assert.equal(id, c:session().id)
    assert.is_true(held:valid({ strict = true }))
    assert(held:create(path .. "-data", "still held"))
  end

  it("moves to another one and keeps its lock", function()
    local logged = {}
    local c, hung = connect({ log = function(_, line) logged[#logged + 1] = line end })
    assert_moves(c, hung)
    assert.matches(("is disconnected from %s (no answer: another server is serving)"):format(hung.connect_string),
      table.concat(logged, "\n"), 1, true)
  end)

  it("probes through TLS #extra", function()
    local made = certificates.new()
    made:issue("server", { hosts = "IP:127.0.0.1" })
    cleanups[1] = function() made:remove() end
    assert_moves(connect({ tls = { ca = made:file("ca.pem") } }, function(one)
      local front = fronts.start(one.port,
        { cert = made:file("server.pem"), key = made:file("server.key"), verify = "unchecked" })
      cleanups[#cleanups + 1] = function() front:stop() end
      return "tls:127.0.0.1:" .. front.port
    end))
  end)

  it("keeps using its connection while probes fail", function()
    local c, slow = connect({ failover_delay = 0.1 })
    for _, one in ipairs(proxies) do
      one:refuse(one ~= slow)
    end
    slow:pause()
    local read = zk.spawn(c.exists, c, "/")
    while c:metrics().attempts < 4 do
      zk.sleep(0.02)
    end
    slow:resume()
    assert(read:wait())
    assert(c:exists("/", { timeout = 5 }))
    assert.same({}, states)
  end)

  for name, delay in pairs({ ["switched off"] = false, ["set to 15 s"] = 15 }) do
    it("stays with failover_delay " .. name, function()
      local c, hung = connect({ failover_delay = delay })
      hung:pause()
      assert.equal("TIMEOUT", select(3, c:exists("/", { timeout = 2 })))
      assert.same({}, states)
    end)
  end

  describe("during a blocking call", function()
    -- Starts a holder with max_block. Returns it and the proxy that it is connected to.
    local function start_blocked(body, options)
      local servers = {}
      for i, one in ipairs(proxies) do
        servers[i] = one.connect_string
      end
      local started = holder.start(table.concat(servers, ","),
        "print(c.connection.session.driver:endpoint()) " .. (body or "block() report()"), { options = options })
      started:says("\n")
      for _, one in ipairs(proxies) do
        if started.stdout == one.connect_string .. "\n" then
          return started, one
        end
      end
    end

    for fault, inject in pairs({ ["is killed"] = "stop", hangs = "pause" }) do
      it(("keeps its lock through many short calls when its server %s #slow"):format(fault), function()
        local started, own = start_blocked([[
          held:release()
          print((c:lock(path .. "/lock"):with(function()
            print("holding")
            zk.group(function(group)
              for _ = 1, 2 do
                group:spawn(function()
                  for _ = 1, 7 do
                    os.execute("sleep 0.7")
                    assert(zk.pause())
                  end
                end)
              end
            end)
          end)))]], "session_timeout = 6")
        started:says("holding")
        own[inject](own)
        assert.matches("\nholding\ntrue\n$", holder.output(started))
      end)
    end

    it("stays with its own server while that answers, for no other may know the session #heavy", function()
      local started, own = start_blocked()
      local before = own.accepted
      assert.matches("\nvalid\twritten\n$", holder.output(started))
      assert.is_true(own.accepted >= before + 3) -- the probe, the thread, and the program again
    end)

    it("does not name its session to the hung server, which would take it back when it wakes #heavy", function()
      local started, own = start_blocked()
      local hung, handshakes = uv.new_tcp(), {}
      own:stop()
      zk.sleep(0.01) -- the proxy closes its handles
      assert(hung:bind("127.0.0.1", own.port))
      cleanups[1] = function() hung:close() end
      assert(hung:listen(16, function()
        local peer = uv.new_tcp()
        hung:accept(peer)
        cleanups[#cleanups + 1] = function() peer:close() end
        peer:read_start(function(_, bytes)
          handshakes[#handshakes + 1] = bytes
        end)
      end))
      assert.matches("\nvalid\twritten\n$", holder.output(started))
      assert.is_true(#handshakes > 0)
      for _, bytes in ipairs(handshakes) do
        assert.equal(("\0"):rep(8), bytes:sub(21, 28))
      end
    end)
  end)

  it("takes the delay from ZKLUA_FAILOVER_DELAY, unless the program sets it", function()
    local function run(value, option)
      local code = ('print(assert(zk.connect("memory:", { failover_delay = %s })).connection.options.failover_delay)')
      return program.run({ program.zklua(), "-e", code:format(option) }, { env = { ZKLUA_FAILOVER_DELAY = value } })
    end
    assert.equal("0.25\n", run("250ms", "nil").stdout)
    assert.equal("false\n", run("off", "nil").stdout)
    assert.equal("nil\n", run("", "nil").stdout)
    assert.equal("0.5\n", run("off", "0.5").stdout)
    assert.matches('ZKLUA_FAILOVER_DELAY must be from 0.001 .* or off, not "0"', run("0", "nil").stderr)
  end)

  it("rejects a failover_delay that is not a duration or false", function()
    for _, value in ipairs({ 0, -1, 0 / 0, math.huge, true, "1" }) do
      assert.error_matches(function()
        zk.connect(proxies[1].connect_string, { failover_delay = value })
      end, "failover_delay must be from 0.001 to 2147483 seconds, or false")
    end
  end)
end)
