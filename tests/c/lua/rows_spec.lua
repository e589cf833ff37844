--- `nodes` of the core: many children of a node for one call, and one reply for all.
local core = require("zklua.core")
local frames = require("support.frames")
local peer = require("support.peer")

local str = frames.string
local OPEN = { { perms = 31, scheme = "world", id = "anyone" } }
local GET, EXISTS, GET_ACL, NO = 4, 3, 6, "\0"
local WIDTH = 15

local function new_client(options)
  options = options or {}
  options.endpoints, options.session_timeout = { "one:2181" }, 30
  return core.client(options)
end

local function row(rows, number)
  local values = {}
  for i = 1, WIDTH do
    values[i] = rows[(number - 1) * WIDTH + i]
  end
  return values
end

describe("nodes", function()
  it("are asked for one by one, and answered together", function()
    local client = new_client()
    local attached = peer.attach(client)
    local first = assert(client:nodes("/a", { "w", "x", "y" }, 2, 3, true, true))
    local asked = {}
    for i = 1, 4 do
      local record, op, xid = attached:request()
      asked[i] = { op, record, xid - first }
    end
    assert.same({ { GET_ACL, str("/a/x"), 0 }, { GET, str("/a/x") .. NO, 1 },
      { GET_ACL, str("/a/y"), 2 }, { GET, str("/a/y") .. NO, 3 } }, asked)
    assert.is_nil((attached:request()))
    local stat = frames.stat({ version = 1, children_count = 2, cversion = 3, data_length = 4, mtime = 5,
      ctime = 6, czxid = 7, mzxid = 8, pzxid = 9, aversion = 10, ephemeral_owner = 11 })
    attached:reply(first, 0, frames.acl(OPEN) .. frames.stat({}))
    attached:reply(first + 1, 0, str("data") .. stat)
    attached:reply(first + 2, -102)
    assert.is_nil(client:event())
    attached:reply(first + 3, 0, str(nil) .. frames.stat({}))
    local event = { client:event() }
    assert.same({ "reply", first }, { event[1], event[2] })
    assert.is_nil(event[3])
    assert.same({ false, "data", false, core.acl(OPEN), "0xb", 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 },
      row(event[4], 1))
    assert.same({ false, "", true, false, false, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0 }, row(event[4], 2))
    assert.is_nil(client:event())
    assert.equal(0, client:info().pending)
    local operations = client:metrics().operations
    assert.same({ 2, 2 }, { operations.get.count, operations.get_acl.count })
  end)

  it("come with why they are not there, and others' replies are events as ever", function()
    local client = new_client({ chroot = "/app" })
    local attached = peer.attach(client)
    local first = assert(client:nodes("/", { "x", "y" }, 1, 2))
    local other = client:get("/z")
    assert.same({ str("/app/x") .. NO, EXISTS, first }, { attached:request() })
    attached:reply(first, -101)
    local lost = { attached:request() }
    attached:reply(lost[3], 0, frames.stat({ version = 7 }))
    local event = { client:event() }
    assert.same({ "NONODE", false, 7 }, { event[4][1], event[4][WIDTH + 1], event[4][WIDTH + 6] })
    attached:reply(other, -101)
    assert.same({ "reply", other, "NONODE" }, { client:event() })
  end)

  it("are fewer when not all can be asked for, and LIMIT when none can", function()
    local client = new_client({ pending_max = 3 })
    local attached = peer.attach(client)
    local first = assert(client:nodes("/", { "x", "y" }, 1, 2, true, true))
    attached:request()
    attached:reply(first, 0, frames.acl(OPEN) .. frames.stat({}))
    attached:reply(first + 1, 0, str("") .. frames.stat({}))
    local event = { client:event() }
    assert.same({ false, nil }, { event[4][1], event[4][WIDTH + 1] })
    attached:reply(first + 2, 0, frames.acl(OPEN) .. frames.stat({}))
    assert.equal(first + 2, (select(2, client:event())))
    client = new_client({ pending_max = 1 })
    assert(client:get("/a"))
    assert.same({ n = 2, nil, "LIMIT" }, { n = 2, client:nodes("/", { "x" }, 1, 1) })
    client = new_client()
    for _ = 1, 64 do
      assert(client:nodes("/", { "x" }, 1, 1))
    end
    assert.same({ n = 2, nil, "LIMIT" }, { n = 2, client:nodes("/", { "x" }, 1, 1) })
  end)

  it("end with their connection, and with their client", function()
    local client = new_client()
    local attached = peer.attach(client)
    assert(client:nodes("/", { "x", "y" }, 1, 2))
    attached:request()
    client:disconnected(attached.link)
    local event = peer.next_event(client, "reply")
    assert.same({ "CONNECTIONLOSS", "CONNECTIONLOSS" }, { event[4][1], event[4][WIDTH + 1] })
    assert(client:nodes("/", { "x", "y" }, 1, 2))
    client, attached, event = nil, nil, nil -- luacheck: ignore
    collectgarbage()
    collectgarbage()
  end)

  it("take what names a child, and nothing else", function()
    local client = new_client()
    for _, case in ipairs({
      { "/", { 7 }, 1, 1 }, { "/a", { "" }, 1, 1 }, { "/", { "a/" }, 1, 1 }, { "/", {}, 1, 1 },
      { "a", { "x" }, 1, 1 },
    }) do
      assert.same({ n = 2, nil, "ARGUMENT" },
        { n = 2, client:nodes(case[1], case[2], case[3], case[4]) })
    end
    assert.has_error(function() client:nodes("/", { "x" }, 0, 1) end)
    assert.has_error(function() client:nodes("/", { "x" }, 2, 1) end)
    assert.has_error(function() client:nodes("/", { "x" }, 1, 1001) end)
    assert.has_error(function() client:nodes("/", "x", 1, 1) end)
    assert.equal(0, client:info().pending)
    assert(client:nodes("/", { "" }, 1, 1)) -- the root itself
  end)
end)

describe("a quiet multi", function()
  it("tells only what has failed", function()
    local client = new_client()
    local attached = peer.attach(client)
    local result = frames.multi_result
    local xid = client:multi({ { "delete", "/a" }, { "delete", "/b" } }, nil, false, true)
    attached:request()
    attached:reply(xid, 0, result(2) .. result(2) .. frames.multi_end)
    assert.same({ "reply", xid }, { client:event() })
    xid = client:multi({ { "delete", "/a" }, { "delete", "/b" } }, nil, false, true)
    attached:request()
    attached:reply(xid, 0, frames.multi_error(0) .. frames.multi_error(-111) .. frames.multi_end)
    assert.same({ "reply", xid, nil, nil, 2 }, { client:event() })
  end)
end)

describe("quote", function()
  for text, quoted in pairs({
    [""] = '""', ["a/b"] = '"a/b"', ['say "x"\\'] = '"say \\"x\\"\\\\"', ["\n\r\t\b\f"] = '"\\n\\r\\t\\b\\f"',
    ["\0\31\127"] = '"\\u0000\\u001f\\u007f"', ["größe €"] = '"größe €"', ["\240\159\152\128"] = '"\240\159\152\128"',
  }) do
    it("writes " .. quoted, function()
      assert.equal(quoted, core.quote(text))
    end)
  end

  it("refuses what is no UTF-8", function()
    for _, text in ipairs({ "\255", "a\128", "\195", "\192\128", "\224\128\128", "\237\160\128",
      "\240\128\128\128", "\244\144\128\128", "\226\130", "\245\128\128\128", "x\195y" }) do
      assert.is_nil(core.quote(text))
    end
  end)
end)
