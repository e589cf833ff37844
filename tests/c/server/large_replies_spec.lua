--- Requests and replies above the default sizes, with a raised jute.maxbuffer, in virtual time.
local host = require("c.server.host")

local MIB = 1024 * 1024
local PART, END = 9 + 4 + 68, 9 -- bytes of a multiRead reply: around the data of each node, and at its end

describe("with a raised jute.maxbuffer #bulk", function()
  local h, new = host.for_each(after_each)

  -- The codec of the other specs holds less than these frames. Returns the reply's code.
  local function ask(c, op, record)
    local frame = (">s4"):pack((">i4i4"):pack(7, op) .. record)
    c.bytes = ""
    for at = 1, #frame, 65536 do
      c:feed(frame:sub(at, at + 65535))
    end
    h:settle()
    local size, _, _, code = (">i4i4i8i4"):unpack(c.bytes)
    assert.equal(4 + size, #c.bytes)
    return ({ [0] = "OK", [-5] = "MARSHALLINGERROR" })[code]
  end

  local function create(c, path, size)
    local record = (">s4s4i4i4s4s4i4"):pack(path, ("x"):rep(size), 1, 31, "world", "anyone", 0)
    assert.equal("OK", ask(c, host.op.create, record))
  end

  local function multi_read(c, op, paths)
    local record = ""
    for _, path in ipairs(paths) do
      record = record .. (">i4Bi4s4B"):pack(op, 0, -1, path, 0)
    end
    return ask(c, host.op.multi_read, record .. (">i4Bi4"):pack(-1, 1, -1))
  end

  local function read(c, ...)
    return multi_read(c, host.op.get, { ... })
  end

  it("a multiRead reply may have that size, and not a byte more", function()
    local c = new({ frame_size_max = 6 * MIB }):attach()
    create(c, "/a", 3 * MIB)
    create(c, "/fits", 3 * MIB - 2 * PART - END)
    create(c, "/over", 3 * MIB - 2 * PART - END + 1)
    assert.equal("OK", read(c, "/a", "/fits"))
    assert.equal("MARSHALLINGERROR", read(c, "/a", "/over"))
    assert.is_nil(c.gone)
  end)

  it("a multiRead reply with one node has no limit", function()
    local c = new({ frame_size_max = 5 * MIB }):attach()
    create(c, "/a", 5 * MIB - 60)
    assert.equal("OK", read(c, "/a"))
    assert.equal("OK", read(c, "/missing", "/a", "/missing"))
    assert.equal("MARSHALLINGERROR", read(c, "/a", "/"))
  end)

  it("a multiRead of one list of children has no limit #heavy", function()
    local c = new():attach()
    for i = 1, 6 do
      create(c, "/" .. ("n"):rep(900000) .. i, 0)
    end
    assert.equal("OK", multi_read(c, host.op.get_children, { "/" }))
  end)

  it("a rejected multiRead is reported once a minute, with its client, size and limit", function()
    local c = new({ frame_size_max = 5 * MIB, timeout_max = 600000 })
      :attach({ timeout_ms = 600000 }, { address = "\10\0\0\1", port = 4711 })
    create(c, "/a", 2 * MIB)
    h:news()
    assert.equal("MARSHALLINGERROR", read(c, "/a", "/a", "/a", "/a"))
    local event = h.server:event()
    assert.same({ "multiread", c.session, 4711, 4 * (2 * MIB + PART) + END, 5 * MIB },
      { event.kind, event.session, event.port, event.number, event.limit })
    h:after(59999)
    read(c, "/a", "/a", "/a")
    assert.same({}, h:news())
    h:after(1)
    read(c, "/a", "/a", "/a")
    assert.same({ "multiread" }, h:news())
  end)

  it("a watch event behind a large reply does not close the connection #heavy", function()
    new({ frame_size_max = 20 * MIB })
    local c, writer = h:attach(), h:attach()
    create(writer, "/a", 18 * MIB)
    c.stuck = true
    c:get("/a", true)
    h:after(6000)
    writer:set("/a", "")
    h:settle()
    assert.is_nil(c.gone)
    c:take_output()
    assert.equal((">i4i4s4"):pack(3, 3, "/a"), c.bytes:sub(-14)) -- NodeDataChanged
  end)

  it("a large reply that was read does not raise the limit on unread events #heavy", function()
    new({ frame_size_max = 6 * MIB })
    local c, writer, path = h:attach(), h:attach(), "/" .. ("p"):rep(100000)
    create(writer, "/a", 5 * MIB)
    assert.equal("OK", read(c, "/a"))
    c:send("add_watch", { path = path, kind = 1 })
    c.stuck = true
    writer:create(path)
    for i = 1, 180 do -- 18 MB of events
      writer:set(path, "")
      h:settle()
      h:after(i == 100 and 5000 or 0)
    end
    assert.equal("at once", c.gone)
  end)

  it("a session lives while its client takes a large reply, and expires when it stops #heavy", function()
    local c = new({ frame_size_max = 10 * MIB }):attach({ timeout_ms = 4000 })
    create(c, "/a", 9 * MIB)
    c.stuck = true
    c:get("/a")
    for _ = 1, 20 do
      h:after(1000)
      assert.is_nil(c.gone)
      h.server:sent(c.number, 100000)
    end
    assert.equal(1, h.server:count().sessions)
    h:after(8000)
    assert.equal(0, h.server:count().sessions)
  end)

  it("memoryLimitInMb leaves room for a request and a reply of that size", function()
    local c = new({ frame_size_max = 6 * MIB + 100, memory_max = 32 * MIB }):attach()
    create(c, "/a", 6 * MIB)
    assert.equal("OK", read(c, "/a"))
  end)

  it("the smallest memoryLimitInMb leaves room for a multiRead reply of 4 MiB", function()
    local c = new({ memory_max = 16 * MIB }):attach()
    create(c, "/a", MIB - 100)
    assert.equal("OK", read(c, "/a", "/a", "/a", "/a"))
  end)
end)
