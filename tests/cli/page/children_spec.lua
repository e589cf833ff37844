-- Long lists of children, a page at a time.
local visitors = require("support.visitor")
local zk = require("zklua")
local zkserver = require("support.zkserver")

describe("children in a browser #once", function()
  local server, client, visitor

  setup(function()
    server = zkserver.start()
    client = assert(zk.connect(server.connect_string))
    visitor = visitors.start({ "-s", server.connect_string })
    assert(client:create("/many"))
    for from = 1, 5000, 1000 do
      local all = client:transaction()
      for i = from, from + 999 do
        all:create(("/many/Node-%05d"):format(i), "12345")
      end
      assert(all:commit())
    end
  end)

  teardown(function()
    visitor:stop()
    client:close()
    server:stop()
  end)

  it("are read once and come page by page", function()
    local answer = visitor:json("children?path=/many&from=4998&count=10")
    assert.same({ 5000, 5000, 4998, { "Node-04999", "Node-05000" } },
      { answer.total, answer.matched, answer.from, answer.names })
    local sent = tonumber(server:four_letter("srvr"):match("Sent: (%d+)"))
    for from = 0, 4999, 500 do
      assert.equal(500, #visitor:json("children?count=500&path=%2fmany&from=" .. from).names)
    end
    assert.is_true(tonumber(server:four_letter("srvr"):match("Sent: (%d+)")) - sent < 10)
  end)

  it("are found by a part of their names, and by one", function()
    local answer = visitor:json("children?path=/many&filter=nODE-0123")
    assert.same({ 5000, 10, "Node-01230" }, { answer.total, answer.matched, answer.names[1] })
    for filter, count in pairs({ nODE = 5000, ["node-0123"] = 10, ["node-01234"] = 1, ["node-0432"] = 10,
      ["node%2d04"] = 1000, ["node.04"] = 0, ["%25a"] = 0, ["%5b"] = 0 }) do
      assert.equal(count, visitor:json("children?path=/many&filter=" .. filter).matched, filter)
    end
    answer = visitor:json("children?path=/many&count=100&at=Node-01234")
    assert.same({ 1233, 1200 }, { answer.index, answer.from })
    assert.is_nil(visitor:json("children?path=/many&at=gone").index)
  end)

  it("tell what each is, where that is asked", function()
    local answer = visitor:json("children?path=/many&count=2&stats=1")
    assert.same({ 0, 5, 0 }, { answer.stats[1][1], answer.stats[1][2], answer.stats[1][4] })
    assert.equal(2, #answer.stats)
  end)

  it("distinguish one that may not be read from one that was deleted", function()
    assert(client:create("/mixed/open", "", { parents = true }))
    assert(client:create("/mixed/shut", "", { acl = { { scheme = "digest", id = "x:y", perms = "r" } } }))
    local codes = visitor:json("children?path=/mixed&stats=1").codes
    assert.same({ false, "NOAUTH" }, { type(codes[1]) == "string", codes[2] })
  end)

  it("are read anew when one has come", function()
    assert(client:create("/many/zzz"))
    assert(zkserver.wait_for(30, function()
      return visitor:json("children?path=/many").total == 5001
    end))
  end)

  it("are not made up", function()
    for query, status in pairs({ ["path=/many&from=1e308"] = 200,
      ["path=/nothing"] = 404, ["path=many"] = 400, ["path=/many&from=-1"] = 400,
      ["path=/many&count=x"] = 400, ["path=/many&from=1e400"] = 400, ["path=/many&count=0.5"] = 400,
      ["path=%zz"] = 400 }) do
      assert.equal(status, select(2, visitor:json("children?" .. query)), query)
    end
  end)
end)
