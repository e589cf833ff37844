-- Functions that have gained an argument accept the extra values that earlier releases dropped.
local facades = require("zklua.facade")
local runtimes = require("zklua.runtime")

-- `api` is the ZKLUA_API that the programs of the earlier release need.
local CALLS = {
  ["c:group"] = { function(c, ...) assert(c:group("/g", ...):join("a")):close() end },
  ["c:tasks"] = { function(c, ...) assert(c:tasks("/t", ...):submit("job")) end },
  ["c:gate"] = { function(c, ...) assert(c:gate("/gate", ...):close()) end },
  ["c:multilock"] = { function(c, ...) assert(c:multilock({ "/a", "/b" }, ...):acquire()):release() end },
  ["lock:try"] = { api = "0.1", values = { false }, -- its first argument is no further result
    function(c, ...) assert(c:lock("/l"):try(...)):release() end },
  ["member:set"] = { api = "0.1", function(c, ...)
    local member = assert(c:member("/m/a", ""))
    assert(member:set("x", ...))
    member:close()
  end },
}

describe("an added argument", function()
  local zk, warnings

  local function connect(api)
    warnings = {}
    zk = facades.new(runtimes.new({ log = function(level, message)
      warnings[#warnings + 1] = level == "warning" and message:gsub("^%S+:%d+: ", "") or nil
    end }), api or "")
    return assert(zk.connect("memory:"))
  end

  after_each(function() zk.runtime:close(1) end)

  for name, case in pairs(CALLS) do
    it("of " .. name .. " may be the further results of a call", function()
      local c = connect(case.api)
      for _, value in ipairs(case.values or { 0, 2.5, "text", true, false, (assert(c:exists("/"))) }) do
        case[1](c, value)
        case[1](c, value, "more")
      end
      assert.same({}, warnings)
    end)

    it("of " .. name .. " warns of unknown options", function()
      case[1](connect(case.api), { "first", id = "web-1" })
      assert.same({ name .. " ignores these options; remove them: 1, id" }, warnings)
    end)
  end

  it("of c:group warns of an invalid value, and names the right type", function()
    assert.is_table(connect():group("/g", { container = "no" }))
    assert.same({ "c:group ignores the invalid option container: expected boolean, got string" }, warnings)
  end)

  it("of zk.acl.digest may be a count, a boolean or a stat, but not a mistaken algorithm", function()
    for _, value in ipairs({ 1, false, (assert(connect():exists("/"))) }) do
      assert.same(zk.acl.digest("u", "p", "r"), zk.acl.digest("u", "p", "r", value))
    end
    assert.has_error(function() zk.acl.digest("u", "p", "r", "SHA-257") end)
    assert.has_error(function() zk.acl.digest("u", "p", "r", { algorithm = "SHA-256" }) end)
  end)

  for _, api in ipairs({ "0.1", "0.3" }) do
    it("of zk.acl.digest may be anything with ZKLUA_API=" .. api, function()
      connect(api)
      local plain = zk.acl.digest("u", "p", "r")
      assert.same(plain, zk.acl.digest(("u:p:r:comment"):match("(.-):(.-):(.-):(.*)")))
      assert.same(plain, zk.acl.digest("u", "p", "r", {}))
      assert.are_not.same(plain, zk.acl.digest("u", "p", "r", "SHA-256"))
      assert.equal(2, #warnings)
    end)
  end
end)
