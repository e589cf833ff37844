-- The ACL of parents that a write creates.
local desks = require("support.shell")
local served = require("support.served")
local zk = require("zklua")

local function schemes(c, ...)
  local list = {}
  for i, path in ipairs({ ... }) do
    list[i] = assert(c:get_acl(path))[1].scheme
  end
  return table.concat(list, " ")
end

local function authenticated(fn)
  return served(function(server, ann)
    assert(ann:add_auth("digest", "ann:secret"))
    fn(ann, server)
  end)
end

local WRITES = {
  create = function(c, options)
    options.parents = true
    return c:create("/a/b/c", "x", options)
  end,
  set = function(c, options)
    options.create = true
    return c:set("/a/b/c", "x", options)
  end,
  update = function(c, options)
    options.create = true
    return c:update("/a/b/c", function() return "x" end, options)
  end,
  ["held:set"] = function(c, options)
    options.create = true
    return c:lock("/lock"):acquire():set("/a/b/c", "x", options)
  end,
  ["create in a view"] = function(c, options)
    options.parents = true
    return c:at("/a/b"):create("/c", "x", options)
  end,
}

describe("the ACL of new parents", function()
  for name, write in pairs(WRITES) do
    for _, case in ipairs({
      { "is open by default", { acl = "creator" }, "world world digest" },
      { "can be that of the node", { acl = "creator", parents_acl = true }, "digest digest digest" },
      { "can be another one", { parents_acl = "creator" }, "digest digest world" },
    }) do
      it(("%s: %s"):format(case[1], name), authenticated(function(c)
        assert(write(c, case[2]))
        assert.equal(case[3], schemes(c, "/a", "/a/b", "/a/b/c"))
      end))
    end
  end

  it("reaches a missing chroot, and leaves existing nodes alone", authenticated(function(c, server)
    assert(c:ensure("/a"))
    local inside = assert(zk.connect(server.connect_string .. "/a/b/c"))
    assert(inside:add_auth("digest", "ann:secret"))
    assert(inside:ensure("/d", { acl = "creator" }))
    inside:close()
    assert.equal("world digest digest digest", schemes(c, "/a", "/a/b", "/a/b/c", "/a/b/c/d"))
  end))

  it("is rejected where it would be ignored, or is invalid", authenticated(function(c)
    assert.error_matches(function() c:create("/a", "", { parents_acl = true }) end, "requires parents = true")
    assert.error_matches(function() c:set("/", "", { acl = "creator" }) end, "add create = true")
    assert.error_matches(function() c:create("/a", "", { parents = true, parents_acl = "mine" }) end, "acl")
    assert.is_false((c:exists("/a")))
  end))

  for line, expected in pairs({
    ["create -p /a/b/c x creator"] = "world world digest",
    ["create --parents-acl same /a/b/c x creator"] = "digest digest digest",
    ["create -p --parents-acl auth::cdrwa /a/b/c x"] = "digest digest world",
    ["set --create --acl creator --parents-acl same /a/b/c x"] = "digest digest digest",
    ["ensure --acl creator /a/b/c"] = "digest digest digest",
    ["cp --parents-acl creator /source /a/b/c"] = "digest digest world",
    ["mirror --parents-acl creator /source /a/b/c"] = "digest digest world",
  }) do
    it("follows the command " .. line, authenticated(function(c)
      assert(c:create("/source", "x"))
      assert(desks.new(nil, c):run(line))
      assert.equal(expected, schemes(c, "/a", "/a/b", "/a/b/c"))
    end))
  end

  for _, line in ipairs({ "create --parents-acl same /a/b x", "set --acl creator /a x", "ensure --acl nonsense /a" }) do
    it("is invalid in " .. line, authenticated(function(c)
      assert.equal("USAGE", select(3, desks.new(nil, c):run(line)))
      assert.is_false((c:exists("/a")))
    end))
  end
end)
