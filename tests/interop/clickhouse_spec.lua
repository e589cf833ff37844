-- What c:inspect says of the nodes that a real ClickHouse makes: one table on two servers. neighbours_spec.lua has what
-- other versions write.
local apache = require("support.apache")
local capabilities = require("support.capabilities")
local clickhouse = require("support.clickhouse")
local zk = require("zklua")

it("tells the replicas of ClickHouse and who of them leads #once", function()
  capabilities.need(pending, "clickhouse")
  local zookeeper = apache.shared()
  local servers = clickhouse.start(zookeeper.port)
  local c = assert(zk.connect(zookeeper.connect_string))
  finally(function()
    for _, server in ipairs(servers) do
      server:stop()
    end
    c:delete("/clickhouse", { recursive = true })
    c:close()
  end)
  servers[1]:query("INSERT INTO hits VALUES (1)")

  local function seen(path)
    local found = {}
    for _, thing in ipairs(assert(c:inspect(path))) do
      found[#found + 1] = thing.by .. " " .. thing.kind
      for _, one in ipairs(thing.holders) do
        found[#found + 1] = ("%s on %s"):format(one.id, one.host)
      end
      found[#found + 1] = "waiting: " .. #thing.waiting
    end
    return found
  end
  assert.same({ "clickhouse group", "r1 on 127.0.0.1", "r2 on 127.0.0.1", "waiting: 0" },
    seen("/clickhouse/hits/replicas"))
  assert.same({ "clickhouse election", "r1 on 127.0.0.1", "waiting: 1" }, seen("/clickhouse/hits/leader_election"))
  assert.same({}, seen("/clickhouse/hits"))

  servers[2]:query("SYSTEM SYNC REPLICA hits") -- the first row is there, and waits no more
  servers[2]:query("SYSTEM STOP FETCHES hits") -- what it does not fetch waits in its queue
  servers[1]:query("INSERT INTO hits VALUES (2)")
  assert(apache.wait_for(10, function()
    return #c:inspect("/clickhouse/hits/replicas/r2/queue") > 0
  end))
  assert.same({ "clickhouse queue", "waiting: 1" }, seen("/clickhouse/hits/replicas/r2/queue"))
end)
