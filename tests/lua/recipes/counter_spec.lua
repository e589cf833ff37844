-- Numbers that many change. tests/interop/numbers_spec.lua shares them with kazoo and Curator.
local zk = require("zklua")

local function it_waits(name, fn)
  it(name, zk.test(fn, { timeout = 60 }))
end

describe("a counter", function()
  local server, c

  local function begin()
    server = zk.server()
    c = assert(server:client())
    return c
  end

  it_waits("counts from 0, and makes its node with the first number", function()
    local counter = begin():counter("/some/where")
    assert.equal(0, counter:get())
    assert.is_false((c:exists("/some")))
    assert.equal(1, counter:add())
    assert.equal(-4, counter:add(-5))
    assert.equal(2.5, counter:add(6.5))
    assert.equal(7, counter:set(7))
    assert.same({ 8, 17 }, { counter:reserve(10) })
    assert.equal(17, counter:get({ fresh = true }))
    assert.equal("17", (c:get("/some/where")))
  end)

  for _, case in ipairs({
    { "text", 0, "0" }, { "text", -12, "-12" }, { "text", 0.1, "0.1" },
    { "text", 2 ^ 53 - 1, "9007199254740991" },
    { "int32", 258, "\0\0\1\2" }, { "int32", -2, "\255\255\255\254" },
    { "int32", 2 ^ 31 - 1, "\127\255\255\255" }, { "int32", -2 ^ 31, "\128\0\0\0" },
    { "int64", 258, "\0\0\0\0\0\0\1\2" }, { "int64", -1, ("\255"):rep(8) },
    { "int64", 1 - 2 ^ 53, "\255\224\0\0\0\0\0\1" },
  }) do
    it_waits(("keeps %.17g as %s, exactly"):format(case[2], case[1]), function()
      local counter = begin():counter("/n", { encoding = case[1] })
      assert(counter:set(case[2]))
      assert.equal(case[3], (c:get("/n")))
      assert.equal(case[2], counter:get())
    end)
  end

  for _, case in ipairs({
    { "text", "hello" }, { "text", "1,0" }, { "text", "0x10" }, { "text", "1 2" }, { "text", "nan" },
    { "text", "9007199254740993" }, { "text", "1e300" }, { "text", "\0\0\0\1" },
    { "int32", "1" }, { "int32", "\0\0\0\0\0\0\0\1" }, { "int64", "\0\0\0\1" },
    { "int64", "\127" .. ("\255"):rep(7) }, { "int64", "\128\0\0\0\0\0\0\0" },
  }) do
    it_waits(("refuses %q as %s, and leaves it alone"):format(case[2], case[1]), function()
      local counter = begin():counter("/n", { encoding = case[1] })
      assert(c:create("/n", case[2]))
      for _, call in ipairs({ "get", "add", "set", "reserve" }) do
        local value, message, code = counter[call](counter, call ~= "get" and 1 or nil)
        assert.same({ nil, "BADDATA" }, { value, code })
        assert.matches("^BADDATA: counter /n contains ", message)
      end
      assert.equal(0, assert(c:exists("/n")).version)
    end)
  end

  it_waits("says when a number does not fit, and stays what it was", function()
    begin()
    for encoding, most in pairs({ text = 2 ^ 53 - 1, int32 = 2 ^ 31 - 1, int64 = 2 ^ 53 - 1 }) do
      local counter = c:counter("/" .. encoding, { encoding = encoding })
      assert(counter:set(most - 1))
      assert.equal("LIMIT", select(3, counter:reserve(2)))
      assert.equal("LIMIT", select(3, counter:set(-2 ^ 60)))
      assert.equal(most, counter:add())
    end
  end)

  it_waits("adds once although its request or its reply was lost", function()
    local counter, sum = begin():counter("/n"), 0
    for _, drop in ipairs({ "drop_reply", "drop_request" }) do
      for lost = 1, 4 do
        server[drop](server, c, lost)
        for _ = 1, 3 do
          sum = sum + 1
          assert.equal(sum, assert(counter:add()))
        end
      end
    end
  end)

  it_waits("gives nobody's numbers twice where many reserve, and none overwrites another", function()
    begin()
    local seen, sum = {}, 0
    zk.group(function(group)
      for i = 1, 8 do
        local counter = assert(server:client()):counter("/n")
        group:spawn(function()
          for _ = 1, 10 do
            local first, last = assert(counter:reserve(i))
            for number = first, last do
              assert.is_nil(seen[number])
              seen[number] = true
            end
            sum = sum + i
          end
        end)
      end
    end)
    assert.equal(sum, c:counter("/n"):get())
    assert.equal(sum, #seen)
  end)

  it_waits("goes on with the next session, but where it is not known what has happened", function()
    local counter = begin():counter("/n")
    server:expire(c)
    assert.equal(1, assert(counter:add()))
    server:expire(c)
    assert.equal(1, assert(counter:get()))
    server:expire(c)
    assert.same({ 2, 3 }, { assert(counter:reserve(2)) })
  end)

  it_waits("blames the line that uses it wrongly", function()
    begin()
    for message, wrong in pairs({
      ['encoding must be "text", "int32" or "int64", not "float"'] = function()
        c:counter("/n", { encoding = "float" })
      end,
      ["by must be an integer in the range of the int32 encoding, not 0.5"] = function()
        c:counter("/n", { encoding = "int32" }):add(0.5)
      end,
      ["value must be a number, not nil"] = function() c:counter("/n"):set() end,
      ["count must be at least 1"] = function() c:counter("/n"):reserve(0) end,
      ["add is a method: call it with a colon, as in counter:add()"] = function() c:counter("/n").add() end,
    }) do
      local ok, raised = pcall(wrong)
      assert.is_false(ok)
      assert.matches("counter_spec.lua:%d+: ", raised)
      assert.truthy(raised:find(message, 1, true), raised)
    end
  end)
end)
