-- Work that a worker of nginx does beside its requests: it is waited for as long as it takes.
local workers = require("interop.resty.workers")
local zkserver = require("support.zkserver")

-- Waits longer than a call does that nobody has told how long.
local IDLE = [[
  for _ = 1, 2 do
    assert(not c:queue("/idle"):take())
  end
]]

-- What `%s` does with the items of a queue that has none for longer than a call waits.
local LATE = [[
  local c = zk.client()
  local queue, seen = c:queue("/%s"), nil
  local function note(item)
    seen = item.data
    queue:close()
  end
  local task = zk.spawn(function() %s end)
  ]] .. IDLE .. [[
  assert(queue:put("late", { timeout = 30 }))
  assert(task:wait(30))
  ngx.say(seen)
]]

-- Who leads, when nobody has done so for long.
local LEADER = [[
  local c = zk.client()
  local task = zk.spawn(function()
    for leader in c:election("/office"):changes() do
      if leader then return leader.id end
    end
    return "the stream has ended"
  end)
  ]] .. IDLE .. [[
  assert(c:election("/office", { id = "ann" }):campaign(function() ngx.say(select(2, task:wait(30))) end))
]]

-- A request that ends while it holds a protected node, and one that waits for that node.
local ABANDON = [[
  local node = assert(zk.client():at("/own"):create_protected("/lock-", { timeout = 30 }))
  ngx.say(node:hold():valid())
]]
local SUCCEED = [[
  local node = assert(zk.client():create_protected("/own/lock-", { timeout = 30 }))
  for _, name in ipairs(assert(node:predecessors({ timeout = 30 }))) do
    assert(node:wait_for(name, 30))
  end
  local c = zk.client()
  assert(node:hold():with(function(held)
    ngx.say((assert(c:retry(30, held.create, held, "/own/proof", "", { timeout = 30 }))))
  end))
  assert(c:wait_until(30, function(read) return not read:exists(node.path) end))
]]

-- The first item that a partition assigns, of the children of a node.
local PARTITION = [[
  local c = zk.client()
  assert(c:ensure("/shards/a", { timeout = 30 }))
  local partition, first = c:partition("/split", "/shards", { settle = 0 }), nil
  assert(partition:each(function(item)
    first = item
    partition:close()
  end))
  ngx.say(first)
]]

-- Another session has the name for longer than a request waits.
local MEMBER = [[
  local c, other = zk.client(), assert(zk.connect("%s", { timeout = 30 }))
  assert(other:member("/member", "", 30))
  local task = zk.spawn(function() return c:member("/member", "new") end)
  ngx.say((select(3, c:member("/member", ""))))
  assert(not task:wait(0.5))
  other:close()
  ngx.say(tostring(select(2, assert(task:wait(30)))))
]]

describe("tasks in nginx #once", function()
  local zookeeper, server

  setup(function()
    zookeeper = zkserver.start()
    server = workers({ workers = 1, start = ('servers = "%s"'):format(zookeeper.connect_string), locations = {
      each = LATE:format("each", "return queue:each(note)"),
      items = LATE:format("items", "for item in queue:items() do note(item) end return true"),
      leader = LEADER,
      abandon = ABANDON,
      succeed = SUCCEED,
      partition = PARTITION,
      member = MEMBER:format(zookeeper.connect_string),
    } })
  end)

  teardown(function()
    server:stop()
    zookeeper:stop()
  end)

  it("wait for the items of a queue for ever", function()
    assert.equal("late\n", (server:get("/each")))
    assert.equal("late\n", (server:get("/items")))
  end)

  it("lose a protected node when their request ends", function()
    assert.equal("true\n", (server:get("/abandon")))
    assert.equal("/own/proof\n", (server:get("/succeed")))
  end)

  it("share the children of a node", function()
    assert.equal("a\n", (server:get("/partition")))
  end)

  it("wait for the name of a member, which a request does only briefly", function()
    assert.matches('^NODEEXISTS\n.*member /member: "new"', (server:get("/member")))
  end)

  it("follow an election for ever", function()
    assert.equal("ann\n", (server:get("/leader")))
  end)
end)
