--- `deliver` and `begin_call` of the core: the short path of a request and its reply.
local core = require("zklua.core")
local frames = require("support.frames")
local peer = require("support.peer")

local DATA = frames.string("data") .. frames.stat({ version = 7 })

describe("deliver", function()
  local client, attached, pending, xids

  local function ask(count)
    for i = 1, count do
      xids[i] = assert(client:get("/a"))
      pending[xids[i]] = { code = "pending" }
    end
    while attached:request() do end
  end

  before_each(function()
    client = core.client({ endpoints = { "one:2181" }, session_timeout = 30 })
    attached, pending, xids = peer.attach(client), {}, {}
  end)

  it("moves replies into their takers in order, and counts them", function()
    ask(2)
    local first, second, takers = pending[xids[1]], pending[xids[2]], {}
    attached:reply(xids[1], 0, DATA)
    attached:reply(xids[2], 0, DATA)
    assert.equal(2, client:deliver(pending, takers))
    assert.equal(first, takers[1])
    assert.equal(second, takers[2])
    assert.same({ false, "data", 7 }, { second.code, second.a, second.b.version })
    assert.same({}, pending)
    assert.equal(2, client:metrics().operations.get.count)
    assert.is_nil(client:event())
  end)

  it("stops at a failure, at a taker that is not marked, and where there is none", function()
    ask(4)
    pending[xids[2]].code, pending[xids[3]] = nil, nil
    attached:reply(xids[1], -101)
    for i = 2, 4 do
      attached:reply(xids[i], 0, DATA)
    end
    for i = 1, 3 do
      assert.equal(0, client:deliver(pending, {}))
      assert.equal(xids[i], (select(2, client:event())))
    end
    assert.equal(1, client:deliver(pending, {}))
  end)

  it("takes at most 256 replies in a call", function()
    ask(300)
    for _, xid in ipairs(xids) do
      attached:reply(xid, 0, DATA)
    end
    assert.equal(256, client:deliver(pending, {}))
    assert.equal(44, client:deliver(pending, {}))
  end)
end)

describe("begin_call", function()
  it("finds the task only where it can yield and the path is a string", function()
    local tasks, found = {}, {}
    local co = coroutine.create(function()
      found.plain, found.time = core.begin_call(tasks, "/a")
      found.number = core.begin_call(tasks, 1)
      string.gsub("x", ".", function()
        found.inside_c = core.begin_call(tasks, "/a")
      end)
    end)
    tasks[co] = "task"
    assert(coroutine.resume(co))
    assert.is_true(found.time <= core.now())
    assert.same({ plain = "task", time = found.time }, found)
  end)
end)
