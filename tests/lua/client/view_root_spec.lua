-- Operations on "/" of a view and of a chroot stay below that root, and return paths relative to it.
local zk = require("zklua")

local ROOTS = {
  view = function(server)
    return assert(server:client()):at("/app/jobs")
  end,
  ["view of a view"] = function(server)
    return assert(server:client()):at("/app"):at("/jobs"):at("/")
  end,
  chroot = function(server)
    return assert(zk.connect(server.connect_string .. "/app/jobs"))
  end,
  ["view in a chroot"] = function(server)
    return assert(zk.connect(server.connect_string .. "/app")):at("/jobs")
  end,
}

local SEQUENTIAL = { sequential = true }

-- Each creates the first sequential child of "/" and returns its path.
local CREATES = {
  create = function(c)
    return c:create("/", "x", SEQUENTIAL)
  end,
  ["ephemeral create"] = function(c)
    local path = c:create("/", "x", { sequential = true, ephemeral = true })
    assert.same({ path }, c:ephemerals("/"))
    return path
  end,
  ["repeatable create"] = function(c)
    return c:create("/", "x", { sequential = true, repeatable = true })
  end,
  ["repeatable create whose reply is lost"] = function(c, server)
    server:drop_reply(c)
    return c:create("/", "x", { sequential = true, repeatable = true })
  end,
  ["create with parents"] = function(c, _, outside)
    assert(outside:delete("/app", { recursive = true }))
    return c:create("/", "x", { sequential = true, parents = true })
  end,
  transaction = function(c)
    return assert(c:transaction():check("/"):create("/", "x", SEQUENTIAL):commit())[2].path
  end,
  ["watched create"] = function(c)
    local stream = assert(c:watch("/", { recursive = true }))
    local path = c:create("/", "x", SEQUENTIAL)
    local event
    repeat
      event = assert(stream:next(30))
    until event.type == "created"
    assert.equal(path, event.path)
    return path
  end,
}

for root, open in pairs(ROOTS) do
  describe("the root of a " .. root, function()
    local function with_root(fn)
      return zk.test(function()
        local server = assert(zk.server())
        local outside = assert(server:client())
        assert(outside:ensure("/app/jobs"))
        local c = open(server)
        fn(c, server, outside)
        assert.same({ "jobs" }, (outside:children("/app")))
        c:close()
      end, { timeout = 60 })
    end

    for name, create in pairs(CREATES) do
      it("is the parent of a sequential node from a " .. name, with_root(function(c, server, outside)
        assert.equal("/0000000000", (create(c, server, outside)))
        assert.equal("x", (outside:get("/app/jobs/0000000000")))
      end))
    end

    it("has no ephemerals of a sibling whose name begins like its own", with_root(function(c)
      local all = c:root()
      local sibling = c.prefix and assert(all:create(c.prefix .. "-old", "", { ephemeral = true }))
      assert(c:create("/mine", "", { ephemeral = true }))
      assert.same({ "/mine" }, c:ephemerals())
      assert(not sibling or all:delete(sibling))
    end))

    it("has the ephemerals at or below a path, not those that only begin like it", with_root(function(c)
      for _, path in ipairs({ "/1/owner", "/10/owner", "/1-old", "/2", "/20" }) do
        assert(c:create(path, "", { ephemeral = true, parents = true }))
      end
      assert.same({ "/1/owner" }, c:ephemerals("/1"))
      assert.same({ "/2" }, c:ephemerals("/2"))
      assert.same({}, c:ephemerals("/1/own"))
      assert.equal(5, #c:ephemerals("/"))
    end))

    it("is the parent of a sequential node that a lock holder creates", with_root(function(c, _, outside)
      local held = assert(c:lock("/"):acquire())
      assert.equal("/0000000001", (held:create("/", "x", SEQUENTIAL)))
      assert.equal("x", (outside:get("/app/jobs/0000000001")))
      assert(held:set("/", "top"))
      assert.equal("top", (outside:get("/app/jobs")))
    end))
  end)
end
