-- The list that a reconfig request asks for. reconfig_requests_spec.lua has the cases that real servers can answer.
local list = require("zklua_testing").reconfig.list

local ACTIVE = "server.1=one:2888:3888:participant;one:2181\nserver.2=two:2888:3888:participant;0.0.0.0:2181\n"
local NOMEM, MARSHALLINGERROR, BADARGUMENTS = 1, -5, -8

describe("the list of a reconfig", function()
  it("gets no second server at the address of another, unless that one leaves or is replaced", function()
    for _, address in ipairs({ "one:2888:1;2", "ONE:1:2888;2", "one:3888:1;2", "one:2181:1;2", "x:1:2;two:3888" }) do
      assert.equal(BADARGUMENTS, list(ACTIVE, { joining = "server.3=" .. address }), address)
    end
    assert.equal(0, (list(ACTIVE, { joining = "server.3=one:2889:3889;2181" })))
    assert.equal(0, (list(ACTIVE, { joining = "server.3=one:2888:3888;one:2181", leaving = "1" })))
    assert.equal(0, (list(ACTIVE, { joining = "server.1=one:3888:2888;one:2181" })))
  end)

  it("takes an empty client host for loopback, and a missing one for every address", function()
    local _, text = list(ACTIVE, { joining = "server.3=[::1]:1:2;:3,server.0=x:1:2;3" })
    assert.equal("server.0=x:1:2:participant;0.0.0.0:3\n" .. ACTIVE
      .. "server.3=[::1]:1:2:participant;localhost:3\nversion=2a", text)
  end)

  it("keeps a TLS port, with or without a plaintext port", function()
    local _, text = list(ACTIVE, { joining = "server.3=x:1:2;3;[::1]:4,server.4=y:1:2;;5,server.5=z:1:2;6;" })
    assert.equal(ACTIVE .. "server.3=x:1:2:participant;0.0.0.0:3;[::1]:4\nserver.4=y:1:2:participant;;0.0.0.0:5\n"
      .. "server.5=z:1:2:participant;0.0.0.0:6\nversion=2a", text)
    assert.equal(text, (select(2, list(text, { joining = "server.5=z:1:2;6" }))))
    for _, clients in ipairs({ ";;", ";3;0", ";3;tls", ";3;4;5", ";3;a;b:4", ";3;::1:4", ";3;one:2181", ";3;3",
      ";x:3;3", ";x:3;X:3" }) do
      assert.equal(BADARGUMENTS, list(ACTIVE, { joining = "server.3=x:1:2" .. clients }), clients)
    end
  end)

  it("keeps a member's several addresses, whatever separators end them", function()
    for written, kept in pairs({
      ["a:1:2|b:1:2||"] = "a:1:2|b:1:2",
      ["a:1:2|b:1:2:|"] = "a:1:2|b:1:2:",
      ["a:1:2|b:1:2|:"] = "a:1:2|b:1:2|:",
      ["a:1:2|:|:|:|"] = "a:1:2|:|:|:",
      ["a:1:2::|b:1:2"] = "a:1:2::|b:1:2",
      ["a:1:2:|"] = "a:1:2:participant",
    }) do
      local text = ACTIVE .. "server.3=" .. written
      for _ = 1, 2 do
        text = select(2, list(text, { leaving = "4" }))
        assert.equal(ACTIVE .. "server.3=" .. kept .. "\nversion=2a", text)
      end
    end
  end)

  it("may have one voter only with standaloneEnabled=false, and never none", function()
    assert.equal(BADARGUMENTS, list(ACTIVE, { leaving = "2" }))
    assert.equal(0, (list(ACTIVE, { leaving = "2" }, true)))
    assert.equal(0, (list(ACTIVE, { members = "server.1=a:1:2,server.2=b:1:2:observer" }, true)))
    assert.equal(BADARGUMENTS, list(ACTIVE, { leaving = "1,2" }, true))
    assert.equal(MARSHALLINGERROR, list(ACTIVE, { members = "" }, true))
  end)

  it("gets no further entry through a host name or an escape", function()
    assert.equal(BADARGUMENTS, list(ACTIVE, { joining = "server.3=a\nb:1:2;3" }))
    assert.equal(BADARGUMENTS, list(ACTIVE, { members = ACTIVE .. "server.3=a\\nversion:1:2" }))
    assert.equal(MARSHALLINGERROR, list(ACTIVE, { members = ACTIVE .. "group.1=1:2\\nserver.3=a:1:2" }))
  end)

  it("has at most 254 servers, and host names of at most 253 bytes", function()
    local lines = {}
    for id = 3, 255 do
      lines[#lines + 1] = ("server.%d=host%d:1:2;3"):format(id, id)
    end
    local most, too_many = table.concat(lines, ",", 1, 252), table.concat(lines, ",")
    assert.equal(0, (list(ACTIVE, { joining = most })))
    assert.equal(0, (list(ACTIVE, { members = ACTIVE .. most })))
    assert.equal(BADARGUMENTS, list(ACTIVE, { joining = too_many }))
    assert.equal(BADARGUMENTS, list(ACTIVE, { members = ACTIVE .. too_many }))
    assert.equal(0, (list(ACTIVE, { joining = "3=" .. ("x"):rep(253) .. ":1:2;3" })))
    assert.equal(BADARGUMENTS, list(ACTIVE, { joining = "3=" .. ("x"):rep(254) .. ":1:2;3" }))
  end)

  it("reports each failed allocation, and leaks nothing", function()
    for failing = 1, 4 do
      assert.equal(NOMEM, list(ACTIVE, { members = ACTIVE .. "group.1=1:2" }, false, failing))
    end
    assert.equal(0, (list(ACTIVE, { members = ACTIVE .. "group.1=1:2" }, false, 5)))
  end)
end)
