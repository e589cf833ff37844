-- The handshake of a member in read-only mode, in virtual time. tests/sim/read_only_spec.lua has whole clients.
local core = require("zklua.core")
local frames = require("support.frames")
local host = require("c.ensemble.host")
local leaders = require("support.leader")
local talk = require("support.talk")

local CREATE, EXISTS, CLOSE, EPHEMERAL = 1, 3, -11, 1
local ROOT = frames.string("/") .. "\0"
local REJECTED = { timeout = 0, id = frames.i64(0), password = ("\0"):rep(16), ended = true }

local function connect_request(id, password, fields)
  fields = fields or {}
  return frames.frame(frames.i32(0) .. frames.i64(fields.zxid or 0) .. frames.i32(fields.timeout or 10000)
    .. (id or frames.i64(0)) .. frames.string(password) .. (fields.read_only or "\1"))
end

describe("a handshake in read-only mode", function()
  local h, plain, holder, closed

  --- Returns the connection, with the fields of the response.
  local function connect(id, password, fields)
    local c = { number = assert(h.server:accept()), input = "" }
    function c.take(_, bytes)
      c.input = c.input .. bytes
    end
    h.clients[c.number] = c
    h.server:feed(c.number, connect_request(id, password, fields))
    h:settle()
    if c.input ~= "" then
      c.timeout, c.id, c.password = (">i4c8s4"):unpack(c.input, 9)
    end
    return c
  end

  local function outcome(c)
    return { timeout = c.timeout, id = c.id, password = c.password, ended = c.ended and true }
  end

  local function is_served(c)
    c.input = ""
    h.server:feed(c.number, frames.frame(frames.i32(1) .. frames.i32(EXISTS) .. ROOT))
    h:settle()
    return frames.read_i32(c.input, 17) == 0
  end

  -- The member starts from the snapshot of a standalone server, and finds no leader.
  before_each(function()
    local origin = core.simulate({ seed = 1, hostname = "origin" })
      .server({ id = 200, log = true, secret = ("s"):rep(20) }) -- its session ids are negative
    origin:start()
    local function session(op, record)
      local number = assert(origin:accept())
      origin:feed(number, connect_request() .. frames.frame(frames.i32(1) .. frames.i32(op) .. record))
      for _ = 1, 2 do -- the handshake, and the request
        for zxid in function() return origin:next_txn() end do
          origin:committed(zxid)
        end
        repeat until not origin:changed()
      end
      local id, password = (">c8s4"):unpack(origin:output(number), 13)
      return { session = id, password = password }
    end
    plain, closed = session(EXISTS, ROOT), session(CLOSE, "")
    holder = session(CREATE, talk.create_record("/lock", "", EPHEMERAL))
    local zxid, pieces = origin:tree()
    h = host.new({ leader = leaders.new({ mute = true }), read_only = true, disk = {
      base = { zxid = zxid, tree = table.concat(pieces) }, entries = {}, accepted_epoch = 0, current_epoch = 0,
    } })
    h:after(5)
    assert.equal("looking", h:told("read_only"))
  end)

  it("resumes a session only with its whole password, whether it began with a quorum or here", function()
    local new = connect()
    for id, right in pairs({ [plain.session] = plain.password, [new.id] = new.password }) do
      local owner = connect(id, right)
      local changed = right:sub(1, 15) .. string.char(255 - right:byte(16))
      for _, password in ipairs({ false, "", ("\0"):rep(16), right:sub(1, 15), changed, holder.password }) do
        assert.same(REJECTED, outcome(connect(id, password or nil)))
      end
      assert.is_true(is_served(owner))
      local moved = connect(id, right, { timeout = 20000 })
      assert.same({ timeout = 20000, id = id, password = right }, outcome(moved))
      assert.truthy(owner.ended)
      assert.is_true(is_served(moved))
    end
  end)

  it("rejects a wrong password for a session that has not resumed here yet", function()
    assert.same(REJECTED, outcome(connect(plain.session, holder.password)))
    assert.same(REJECTED, outcome(connect(holder.session, plain.password)))
  end)

  it("does not revive a session that was closed, or has expired here", function()
    assert.same(REJECTED, outcome(connect(closed.session, closed.password)))
    local new = connect()
    h:after(15)
    h.server:tick()
    assert.same(REJECTED, outcome(connect(new.id, new.password)))
  end)

  it("neither resumes a session with an ephemeral node nor reports it as expired", function()
    assert.same({ ended = true }, outcome(connect(holder.session, holder.password)))
  end)

  it("gives each new client its own session, with a timeout within the limits", function()
    local short, long = connect(nil, nil, { timeout = 1 }), connect(nil, nil, { timeout = 1000000 })
    assert.same({ 4000, 40000 }, { short.timeout, long.timeout })
    assert.not_equal(short.id, long.id)
    assert.same({ 2, 2 }, { short.id:byte(), (long.id:byte()) }) -- this server's id, so no other member gives them
    assert.is_true(is_served(short) and is_served(long))
  end)

  it("is closed without a response if the client wants to write, or has seen newer data", function()
    for _, fields in ipairs({ { read_only = "\0" }, { read_only = "" }, { zxid = h.server:digest() + 1 } }) do
      local new, resumed = connect(nil, nil, fields), connect(plain.session, plain.password, fields)
      h:after(2)
      h.server:tick()
      h:settle()
      assert.same({ { ended = true }, { ended = true } }, { outcome(new), outcome(resumed) })
    end
  end)
end)
