-- What comes first in a queue, and when; and the layouts of other programs, as bytes. With those programs
-- themselves: tests/interop/queues_spec.lua.
local items = require("zklua.recipes.queue.items")
local new_world = require("support.world")
local patience = require("support.patience")
local zk = require("zklua")

local function drain(queue)
  local seen = {}
  while true do
    local item = queue:take({ wait = 0 })
    if not item then
      return table.concat(seen, " ")
    end
    seen[#seen + 1] = item.data
    assert(item:done())
  end
end

local function requests(c)
  local count = 0
  for name, operation in pairs(c:metrics().operations) do
    count = count + (name == "ping" and 0 or operation.count)
  end
  return count
end

describe("a queue with priorities", function()
  for _, dialect in ipairs({ "apache", "kazoo", "kazoo-locking", "curator", { prefix = "job" } }) do
    local name = type(dialect) == "table" and "a dialect of one's own" or dialect
    for _, lease in ipairs({ true, false }) do
      it(("is in order in %s, and the names are; lease = %s"):format(name, tostring(lease)), patience.test(function()
        local c = zk.server():client()
        local queue = c:queue("/q", { dialect = dialect, lease = lease })
        for i, priority in ipairs({ 500, 100, 7, 999, 0, 100, 7, 101, 99 }) do
          assert(queue:put(priority .. "/" .. i, { priority = priority }))
        end
        local names = assert(c:children(dialect == "kazoo-locking" and "/q/entries" or "/q"))
        local by_name = {}
        for i, one in ipairs(names) do
          local data = c:get((dialect == "kazoo-locking" and "/q/entries/" or "/q/") .. one)
          by_name[i] = data:match("%d+/%d")
        end
        local wanted = "0/5 7/3 7/7 99/9 100/2 100/6 101/8 500/1 999/4"
        assert.equal(wanted, table.concat(by_name, " "))
        assert.equal(wanted, drain(queue))
      end))
    end
  end

  it("takes what is more urgent between two items", patience.test(function()
    local server = zk.server()
    local queue, other = server:client():queue("/q"), server:client():queue("/q")
    assert(queue:put_all({ "a", "b", "c" }))
    assert(assert(queue:take()):done())
    assert(queue:put("now", { priority = 1 })) -- by this handle: at once
    assert.equal("now", assert(queue:take()).data)
    assert(other:put("soon", { priority = 1 }))
    assert(zk.sleep(0.15))
    assert.equal("soon", assert(queue:take()).data)
  end))

  it("keeps the priority of what is given back from aside, or without a lease", patience.test(function()
    local c = zk.server():client()
    for _, lease in ipairs({ true, false }) do
      local queue = c:queue("/q", { lease = lease })
      for _ = 1, 2 do -- the second time under another name
        assert(queue:put("urgent", { priority = 5 }))
        assert(assert(queue:take()):fail("no paper"))
        assert(c:delete("/q", { recursive = true }))
      end
      assert(queue:put("plain"))
      for _, item in ipairs(assert(queue:failed())) do
        assert.equal("urgent", item.data)
        assert(item:release())
      end
      local item = assert(queue:take())
      assert.equal("urgent", item.data)
      assert(item:release())
      assert.equal("urgent urgent plain", drain(c:queue("/q")))
    end
  end))

  it("is no contender of a lock on its path", patience.test(function()
    local c = zk.server():client()
    assert(c:queue("/q"):put("a", { priority = 5 }))
    assert(c:queue("/q"):put("a", { priority = 500 }))
    assert(assert(c:lock("/q"):try()):release())
  end))
end)

describe("an item with a delay", function()
  for _, dialect in ipairs({ "apache", "curator", { prefix = "job" } }) do
    local name = type(dialect) == "table" and "a dialect of one's own" or dialect
    local tag = dialect == "apache" and "" or " #heavy"
    it("comes when it is due, in " .. name .. ", and nobody asks for it before" .. tag, function()
      local world, _, start = new_world()
      local taken, asked = {}, nil
      start("producer", function(z)
        local queue = assert(z.connect()):queue("/q", { dialect = dialect })
        assert(queue:put("late", { delay = 3600 }))
        assert(queue:put("sooner", { delay = 60 }))
        assert(queue:put("now"))
      end, 30)
      local consumer = start("consumer", function(z)
        z.sleep(5)
        local c = assert(z.connect())
        for item in c:queue("/q", { dialect = dialect }):items() do
          taken[#taken + 1] = ("%s %d"):format(item.data, math.floor(z.now()))
          assert(item:done())
          if item.data == "sooner" then
            z.sleep(1)
            asked = requests(c)
          elseif item.data == "late" then
            asked = requests(c) - asked
            return
          end
        end
      end, 30)
      world:run(4000)
      assert.equal(0, consumer.status, consumer.failure)
      assert.same({ "now 5", "sooner 60", "late 3600" }, taken)
      assert.is_true(asked <= 10, asked) -- in an hour, with those that take and finish it
    end)
  end

  it("goes by its priority when it is due", patience.test(function()
    local queue = zk.server():client():queue("/q")
    assert(queue:put("later", { delay = 0.1, priority = 500 }))
    assert(queue:put("urgent", { delay = 0.1, priority = 1 }))
    assert(queue:put("plain"))
    assert(zk.sleep(0.15))
    assert.equal("urgent plain later", drain(queue))
  end))

  it("is waited for by many, and each has one", patience.test(function()
    local server, seen = zk.server(), {}
    assert(zk.group(function(group)
      for i = 1, 5 do
        group:spawn(function()
          local item = assert(server:client():queue("/q"):take({ wait = 25 }))
          seen[i] = item.data
          assert(item:done())
        end)
      end
      assert(zk.sleep(0.05))
      assert(server:client():queue("/q"):put_all({ "1", "2", "3", "4", "5" }, { delay = 0.1 }))
    end))
    table.sort(seen)
    assert.equal("12345", table.concat(seen))
  end))

  it("is not taken before, though the server was slow to tell the time", patience.test(function()
    local server = zk.server()
    local c = server:client()
    local queue = c:queue("/q")
    server:delay(c, 0.2)
    assert(queue:put("first", { delay = 3600 })) -- asks for the time
    server:delay(c, 0)
    assert(c:get("/"))
    local called = zk.now()
    assert(queue:put("second", { delay = 0.15 }))
    assert.equal("second", assert(server:client():queue("/q"):take(25)).data)
    assert.is_true(zk.now() - called >= 0.15, zk.now() - called)
  end))

  it("is not late because its put has waited for the server", function()
    local world, server, start = new_world()
    local waited, late
    local process = start("main", function(sim)
      local queue, began = assert(sim.connect()):queue("/q"), nil
      server:crash()
      world:at(world.time + 10, server.start, server)
      assert(sim.sleep(1))
      began = sim.now()
      assert(queue:put("a", { delay = 1 }))
      waited, began = sim.now() - began, sim.now()
      assert(queue:take(60))
      late = sim.now() - began
    end)
    world:run(100)
    assert.equal(0, process.status, process.failure)
    assert.is_true(waited > 8, waited)
    assert.is_true(late < 2, late)
  end)

  it("warns once for each line that passes a date as the delay, and still applies it", function()
    local warnings = {}
    local c = zk.server():client({ log = function(level, message)
      warnings[#warnings + 1] = level == "warning" and message or nil
    end })
    local queue, date = c:queue("/q"), 1800000000
    assert(queue:put("ten years", { delay = 3650 * 86400 }) and queue:put("never", { delay = math.huge }))
    assert.same({}, warnings)
    for i = 1, 2 do
      assert(queue:put_all({ "a", "b", "c" }))
      assert(queue:put("seconds", { delay = date + i }))
      assert(queue:put_all({ "milliseconds" }, { delay = date * 1000 }))
      assert(queue:take():release({ delay = date }))
      assert(queue:take():retry({ delay = date }))
      assert(c:queue("/q", { lease = false }):take():retry({ delay = date }))
    end
    assert.same({ 5, 12 }, { #warnings, (queue:size({ state = "delayed" })) })
    assert.matches("queue_order_spec.lua:%d+: the delay 1800000001 looks like a date.*T %- os.time%(%)",
      warnings[1])
  end)

  it("does not keep a take beyond its time", patience.test(function()
    local queue = zk.server():client():queue("/q")
    assert(queue:put("late", { delay = math.huge }))
    assert.equal("EMPTY", select(3, queue:take({ wait = 0.05 })))
  end))
end)

describe("Curator's queues", function()
  local HEAD = "\0\1\0\1"

  it("have this framing", patience.test(function()
    local c = zk.server():client()
    local queue = c:queue("/q", { dialect = "curator" })
    local path = assert(queue:put(("x"):rep(300)))
    assert.equal("/q/queue-0000000000", path)
    assert.equal(HEAD .. "\1\0\0\1\44" .. ("x"):rep(300) .. "\2", (c:get(path)))
    assert.equal("/q/queue-1000000070000000001", (queue:put("a", { priority = 7 })))
    assert.equal("/q/queue-0FFFFFFFF0000000002", (queue:put("b", { priority = -1 })))
    assert.matches("^/q/queue%-|0?1%x+|0000000003$", (queue:put("c", { delay = 0.001 })))
    assert(zk.sleep(0.02))
    assert(c:create("/q/queue-|order 7|", items.pack(queue._place.layout, "d"), { sequential = true }))
    assert.equal(("x"):rep(300) .. " c d b a", drain(queue))
  end))

  for _, lease in ipairs({ true, false }) do
    it("may have several items in one; lease = " .. tostring(lease), patience.test(function()
      local c = zk.server():client()
      local queue = c:queue("/q", { dialect = "curator", lease = lease })
      assert(queue:put("first"))
      assert(c:create("/q/queue-", HEAD .. "\1\0\0\0\1a\1\0\0\0\0\1\0\0\0\1c\2", { sequential = true }))
      assert(c:create("/q/queue-", HEAD .. "\2", { sequential = true })) -- none
      assert(queue:put("last"))
      assert.equal("first last a  c", drain(queue))
      assert.same({}, assert(queue:failed()))
    end))

    it("put aside what does not parse, and go on; lease = " .. tostring(lease), patience.test(function()
      local c = zk.server():client()
      local queue = c:queue("/q", { dialect = "curator", lease = lease })
      local bad = { "", "plain text", HEAD, HEAD .. "\1\0\0\0\9short\2", HEAD .. "\1\255\255\255\255\2",
        HEAD .. "\1\0\0\0\1a\2more", "\0\1\0\2\2" }
      for _, data in ipairs(bad) do
        assert(c:create("/q/queue-", data, { sequential = true, parents = true }))
      end
      assert(queue:put("good"))
      assert.equal("good", drain(queue))
      for i, item in ipairs(assert(queue:failed())) do
        assert.equal(bad[i], item.data)
        assert.matches("BADDATA: item /q/queue-", item.reason, 1, true)
      end
      assert.equal(#bad, #queue:failed())
    end))
  end
end)

describe("a queue", function()
  it("finds a free item behind more leased ones than a reading keeps", patience.test(function()
    local c = zk.server():client()
    local queue, list = c:queue("/q"), {}
    for i = 1, 131 do
      list[i] = tostring(i)
    end
    assert(queue:put_all(list))
    for i = 1, 130 do
      list[i] = assert(queue:take(25))
    end
    assert.equal("131", drain(c:queue("/q")))
  end))

  it("says whose items it has found", patience.test(function()
    local c = zk.server():client()
    for name, dialect in pairs({ ["/a/queue-"] = '"curator"', ["/b/entry-100-"] = '"kazoo"',
      ["/c/element"] = '{ prefix = "element" }' }) do
      assert(c:create(name, "x", { sequential = true, parents = true }))
      local _, message, code = c:queue(name:sub(1, 2)):take()
      assert.equal("FOREIGN", code)
      assert.matches("is an item in another dialect; use dialect = " .. dialect, message, 1, true)
    end
  end))

  for name, case in pairs({
    ["a dialect that is none"] = { "dialect of a queue", function(c) c:queue("/q", { dialect = "ebay" }) end },
    ["a priority that is too great"] =
      { "from 0 to 999, not 1000", function(c) c:queue("/q"):put("a", { priority = 1000 }) end },
    ["a delay that kazoo would not see"] =
      { "kazoo", function(c) c:queue("/q", { dialect = "kazoo" }):put("a", { delay = 1 }) end },
    ["a priority and a delay of Curator's"] = { "not both", function(c)
      c:queue("/q", { dialect = "curator" }):put_all({ "a" }, { delay = 1, priority = 1 })
    end },
  }) do
    it("blames the caller's line for " .. name, patience.test(function()
      local ok, message = pcall(case[2], zk.server():client())
      assert.is_false(ok)
      assert.matches("queue_order_spec.lua:%d+: ", message)
      assert.matches(case[1], message, 1, true)
    end))
  end
end)
