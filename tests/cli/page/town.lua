--- A company at work, for whoever looks at it: sixteen programs that hold, lead, wait, queue and serve. It is run by
--- the zklua program, with ZKLUA_SERVER; says "ready"; and goes on until it is killed.
---
--- With TOWN_CLOCK, the name of the file that sets the servers' clocks through libfaketime, its nodes get realistic
--- ages.
local json = require "zklua.cli.display.json"
local zk = require "zklua"

local LATCH = { dialect = "curator-latch" } -- or nobody could tell an election from a lock

local MINUTE, HOUR, DAY = 60, 3600, 86400

-- What follows happened this many seconds ago.
local function ago(seconds)
  local name = os.getenv("TOWN_CLOCK")
  if name then
    local file = assert(io.open(name .. ".new", "w"))
    assert(file:write(("-%d\n"):format(seconds)))
    assert(file:close())
    assert(os.rename(name .. ".new", name))
  end
end

-- Each is a session of its own, and goes by this name.
local clients = {}
local function at(id)
  clients[id] = clients[id] or assert(zk.connect({ id = id, session_timeout = 30 }))
  return clients[id]
end

-- One after the other: who comes first holds it.
local function line_up(ids, path, enter)
  local c = at("ops-1/900")
  assert(c:ensure(path))
  for i, id in ipairs(ids) do
    zk.spawn(enter, at(id))
    while #assert(c:children(path)) < i do
      zk.sleep(0.005)
    end
  end
end

local function lock(path)
  return function(c) return assert(c:lock(path):acquire()) end
end

local ops = at("ops-1/900")

-- What one would find in a tree, with a past.
ago(40 * DAY)
assert(ops:ensure("/app"))
assert(ops:create("/app/logo", "\137PNG\r\n\26\n" .. ("\0\1\2\3\255"):rep(900)))
for i = 1, 400 do
  assert(ops:create(("/app/orders/%05d"):format(88000 + i), ("x"):rep(i % 70), { parents = true }))
end
for rate = 19, 21 do
  ago((22 - rate) * 11 * DAY + rate * 1000)
  assert(ops:set("/app/settings", json.encode({ currency = "EUR", limits = { basket = 40, guests = 500 }, vat = rate,
    features = { "wishlist", "gift cards" } }), { create = true }))
end

ago(9 * DAY + 4 * HOUR)
line_up({ "billing-1/765", "billing-2/770" }, "/elections/billing", function(c)
  return assert(c:election("/elections/billing", LATCH):latch())
end)
for i, id in ipairs({ "billing-1/765", "billing-2/770" }) do
  assert(at(id):discovery("/services"):register("billing", { address = "10.0.0." .. 20 + i, port = 8090,
    id = "billing-" .. i }))
end

ago(2 * DAY + 7 * HOUR)
line_up({ "app-1/410", "app-3/433", "app-2/418" }, "/elections/scheduler", function(c)
  return assert(c:election("/elections/scheduler", LATCH):latch())
end)
ago(19 * HOUR + 12 * MINUTE)
for i, id in ipairs({ "web-1/2210", "web-2/2212", "web-3/2214" }) do
  assert(at(id):group("/servers/web"):join("web-" .. i, "10.0.0." .. 10 + i .. ":80"))
  assert(at(id):discovery("/services"):register("shop", { address = "10.0.0." .. 10 + i, port = 8080,
    id = "shop-" .. i }))
end
assert(ops:create("/app/banner", "Open until 18:00 on 24 December.\n"))

ago(5 * HOUR + 26 * MINUTE)
for i = 1, 2 do
  assert(ops:queue("/queues/mail"):put(json.encode({ to = 3900 + i, kind = "receipt" })))
  assert(assert(at("mail-1/610"):queue("/queues/mail"):take()):fail("no such mailbox"))
end

ago(HOUR + 18 * MINUTE)
line_up({ "batch-1/3120", "batch-2/1877", "batch-3/2045" }, "/locks/nightly-report", lock("/locks/nightly-report"))
ago(23 * MINUTE)
for i, id in ipairs({ "worker-1/1301", "worker-2/1288" }) do
  local tasks = at(id):tasks("/crew")
  zk.spawn(tasks.work, tasks, { id = "worker-" .. i, settle = 0.05, tasks = 2, tries = 1, handlers = {
    resize = function(task) return task.held:sleep(1e6) end,
    import = function() return nil, "no such file: customers-2025.csv" end,
  } })
end
for _, kind in ipairs({ "resize", "import", "resize", "resize" }) do
  assert(ops:tasks("/crew"):submit(kind, "a photo"))
end

ago(11 * MINUTE + 20)
for _, id in ipairs({ "batch-1/3120", "web-2/2212" }) do
  assert(at(id):semaphore("/permits/exports", { permits = 3 }):acquire())
end

ago(4 * MINUTE + 5)
for i = 1, 3 do
  assert(ops:queue("/queues/refunds"):put("order " .. 88000 + i))
end
ago(40)
for i = 1, 14 do
  assert(ops:queue("/queues/mail"):put(json.encode({ to = 4100 + i, kind = "receipt" })))
end
assert(at("mail-1/610"):queue("/queues/mail"):take())

ago(12)
line_up({ "billing-2/770" }, "/locks/invoices", lock("/locks/invoices"))
ago(0)
line_up({ "web-1/2210", "web-3/2214" }, "/locks/catalogue", function(c)
  return assert(c:rwlock("/locks/catalogue"):read():acquire())
end)

-- And what servers are kept busy with.
for id, pause in pairs({ ["app-1/410"] = 0.02, ["web-1/2210"] = 0.05, ["billing-1/765"] = 0.2 }) do
  zk.spawn(function()
    while zk.sleep(pause) do
      assert(at(id):get("/app/settings"))
    end
  end)
end

print("ready")
io.stdout:flush()
zk.event():wait()
