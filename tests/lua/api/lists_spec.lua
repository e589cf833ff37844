-- List arguments that are empty or have holes.
local facades = require("zklua.facade")
local runtimes = require("zklua.runtime")

describe("a list", function()
  local zk = facades.new(runtimes.new({ log = function() end }))

  local function connect()
    return assert(zk.connect(zk.server().connect_string))
  end

  it("with a hole is refused by put_all, before any write", zk.test(function()
    local c = connect()
    local x = "data"
    for _, list in ipairs({ { nil, x }, { x, nil, x }, { x, nil, x, nil }, { x, nil, nil, x }, { x, [9] = x } }) do
      assert.error_matches(function() c:queue("/q"):put_all(list) end, "^list%[%d%] is nil")
    end
    assert.is_false(c:exists("/q"))
    assert.same({}, c:queue("/q"):put_all({}))
    assert.equal(2, #c:queue("/q"):put_all({ "a", "b", nil, n = 3, [0] = "x", [7.5] = "x" }))
  end))

  it("of servers with a hole is reported", zk.test(function()
    local server = zk.server().connect_string
    assert.error_matches(function() zk.connect({ server, nil, server }) end, "servers%[2%] is nil")
    assert.error_matches(function() zk.connect({ servers = { nil, server } }) end, "servers%[1%] is nil")
  end))

  for name, case in pairs({
    read_many = { { "get", "/" }, function(c, list) assert(c:read_many(list)) end },
    multilock = { "/l", function(c, list) c:multilock(list) end },
    partition = { "a", function(c, list) c:partition("/p", list) end },
    connect = { "127.0.0.1:1", function(_, list) assert(zk.connect(list, { wait = false })):close(0) end },
    run = { "true", function(_, list) assert(zk.run(list)) end },
    ["run with check"] = { "true", function(_, list)
      list.check = true
      assert(zk.run(list))
    end },
  }) do
    it("with a hole is rejected by " .. name, zk.test(function()
      case[2](connect(), { case[1], nil })
      assert.error_matches(function() case[2](connect(), { case[1], [4] = case[1] }) end, "%[2%] is nil")
    end))
  end
end)
