--- TTL nodes on a server whose settings do not enable them, as when Apache ZooKeeper had JVM flags for that.
local prep = require("zklua_testing").prep
local prepared = require("c.server.prepared")

local CREATE_TTL, CREATE_SESSION, CLOSE_SESSION, DELETE_CONTAINER, UNIMPLEMENTED = 21, -10, -11, 20, -6
local NEWS_TTL, NEWS_TTL_353 = 16, 17
local ONE_SECOND, ONE_SECOND_353 = "0xff000000000003e8", "0x80000000000003e8"

local function new(options)
  options = options or {}
  options.seed, options.now, options.wall = 3, 1000, 100000
  return prep.new(options)
end

local function with_node(owner, options, sessions)
  local core = new(options)
  assert.are.equal("OK", core:restore({ zxid = "0x5", sessions = sessions or {}, acls = {}, nodes = {
    { path = "", acl = -1, stat = {} },
    { path = "/t", acl = -1, stat = { ephemeral_owner = owner } },
  } }))
  return core
end

local function replay(core, ...)
  for _, payload in ipairs({ ... }) do
    assert.are.same({ "OK", false }, { core:replay(payload) })
  end
  return core
end

local function ttl_entry(path, zxid, ttl_ms)
  return prepared.create_entry(path, zxid, { type = CREATE_TTL, ttl_ms = ttl_ms or 1000 })
end

--- Lets five minutes pass. Returns the types of the transactions that the server made in them.
local function run(core)
  local types = {}
  for now = 1000, 300000, 1000 do
    core:set_time(now, now + 99000)
    core:tick()
    for _, payload in core.next, core do
      types[#types + 1] = prepared.decode(payload).type
    end
    core:commit()
  end
  return types
end

local function count_news(core, kind)
  local count = 0
  for _, each in ipairs(core:news()) do
    count = count + (each == kind and 1 or 0)
  end
  return count
end

describe("a TTL node without extendedTypesEnabled", function()
  for source, make in pairs({
    snapshot = function(options) return with_node(ONE_SECOND, options) end,
    log = function(options) return replay(new(options), ttl_entry("/t", "0x1")) end,
  }) do
    it("from a " .. source .. " is kept, and is reported once", function()
      local core = make()
      core:start()
      assert.are.same({}, run(core))
      assert.are.equal(1, count_news(core, NEWS_TTL))
    end)

    it("from a " .. source .. " takes children, while new TTL nodes are refused", function()
      local world = prepared.around(make()):made(prepared.create("/t/child"))
      assert.are.equal(UNIMPLEMENTED, (world:ask(prepared.create("/u", { op = CREATE_TTL, flags = 5, ttl_ms = 1 }))))
    end)

    it("from a " .. source .. " expires once the setting is on", function()
      local core = make({ ttl_nodes = true })
      core:start()
      assert.are.same({ DELETE_CONTAINER }, run(core))
      assert.are.equal(0, count_news(core, NEWS_TTL))
    end)
  end

  it("is reported when a leader sends the first one", function()
    local core = new()
    core:start()
    assert.are.equal("OK", (core:learn(ttl_entry("/t", "0x1"))))
    core:next()
    core:commit()
    core:tick()
    assert.are.equal(1, count_news(core, NEWS_TTL))
  end)

  it("stays deleted where release 0.3 has logged its end, named or not", function()
    local core = replay(new(), ttl_entry("/named", "0x1"), ttl_entry("/unnamed", "0x2"), ttl_entry("/other", "0x3", 7),
      prepared.entry({ type = CLOSE_SESSION, zxid = "0x4", session_id = ONE_SECOND, paths = { "/named" } }))
    local tree = core:tree()
    assert.are.same({ false, false, true }, { tree["/named"] ~= nil, tree["/unnamed"] ~= nil, tree["/other"] ~= nil })
  end)
end)

describe("a TTL node of Apache 3.5.3", function()
  it("is kept and reported without emulate353TTLNodes", function()
    local core = with_node(ONE_SECOND_353, { ttl_nodes = true })
    core:start()
    assert.are.same({}, run(core))
    assert.are.equal(1, count_news(core, NEWS_TTL_353))
  end)

  it("expires with it", function()
    local core = with_node(ONE_SECOND_353, { ttl_nodes = true, ttl_353 = true })
    core:start()
    assert.are.same({ DELETE_CONTAINER }, run(core))
  end)
end)

describe("an ephemeral node whose session ID looks like a TTL", function()
  for _, id in ipairs({ ONE_SECOND, ONE_SECOND_353, "0xff4d000000000001" }) do
    it("ends with session " .. id .. ", from a snapshot and from a log", function()
      for _, core in ipairs({
        with_node(id, nil, { [id] = 4000 }),
        replay(new(), prepared.entry({ type = CREATE_SESSION, session_id = id, timeout_ms = 4000 }),
          prepared.create_entry("/t", "0x2", { ephemeral = true, session_id = id })),
      }) do
        core:start()
        assert.are.same({ CLOSE_SESSION }, run(core))
        assert.is_nil(core:tree()["/t"])
      end
    end)
  end
end)
