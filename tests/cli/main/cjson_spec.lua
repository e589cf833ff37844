-- The executable's cjson keeps every digit of an integer.
local program = require("support.program")

-- Runs `code` with each way to get the module, as `cjson`.
local function run(code)
  local result = program.run({ program.zklua(), "-e", [[
    local function same(expected, actual)
      assert(expected == actual and math.type(expected) == math.type(actual), ("%s is not %s"):format(actual, expected))
    end
    local plain, safe = require "cjson", require "cjson.safe"
    for i, cjson in ipairs({ plain, plain.new(), safe, safe.new().new() }) do
      local function fails(pattern, fn, value)
        local ok, result, message = pcall(fn, value)
        assert(ok == (i > 2) and (ok and message or result):find(pattern), message or result)
      end
    ]] .. code .. "\nend" })
  assert.equal(0, result.code, result.stderr)
end

describe("the executable's cjson", function()
  it("writes integers exactly, as values and as keys", function()
    run([=[
      for _, id in ipairs({ 99999999999999, 100000000000001, -1099511627776123, math.maxinteger, math.mininteger }) do
        same(tostring(id), cjson.encode(id))
        local value = { a = { 1, { id }, "x" } }
        same(('{"a":[1,[%d],"x"]}'):format(id), cjson.encode(value))
        same(id, value.a[2][1])
        same(('{"%d":%d}'):format(id, id), cjson.encode({ [id] = id }))
        for small = 1, 8 do
          local both = cjson.decode(cjson.encode({ [id] = "long", [small] = "short" }))
          assert(both[tostring(id)] == "long" and both[tostring(small)] == "short")
        end
      end
      same("[1099511627776123]", cjson.encode({ 1099511627776123.0 }))
      cjson.encode_number_precision(1)
      same("[0.3,12345,3,4,5,6,7,8,9,10,11]", cjson.encode({ 1 / 3, 12345, 3, 4, 5, 6, 7, 8, 9, 10, 11 }))
      assert(cjson.decode(cjson.encode({ [12345] = true, name = "" }))["12345"])]=])
  end)

  it("reads long integers exactly, and leaves strings and floats alone", function()
    run([=[
      local text = [[["\\",9007199254740993,"\"1234567890123456789",{"id":-9223372036854775808},0.1,1e+300,7,null]]
        .. "]"
      local value = cjson.decode(text)
      same(9007199254740993, value[2])
      same('"1234567890123456789', value[3])
      same(text, cjson.encode(value))
      same(2.0 ^ 64, cjson.decode('{"limit":18446744073709551615}').limit)
      same(100000000000001, cjson.decode("100000000000001"))
      same(1234567890123456.5, cjson.decode("[1234567890123456.5]")[1])
      same(0.1234567890123456789, cjson.decode("[0.1234567890123456789,1e15]")[1])
      same("[0.3,0.33333333333333]", cjson.encode({ 0.1 + 0.2, 1 / 3 }))]=])
  end)

  it("runs no Lua code for each entry of a value without long integers", function()
    run([=[
      local function steps(size)
        local value, count = {}, 0
        for n = 1, size do
          value[n] = { id = n, name = "item", share = n / 7 }
        end
        debug.sethook(function() count = count + 1 end, "", 1)
        cjson.decode(cjson.encode(value))
        debug.sethook()
        return count
      end
      same(steps(1), steps(100))]=])
  end)

  it("finds a long integer at the greatest depth", function()
    run([=[
      local text = ("["):rep(1000) .. "1099511627776123" .. ("]"):rep(1000)
      same(text, cjson.encode(cjson.decode(text)))]=])
  end)

  it("fails for what lua-cjson rejects", function()
    run([=[
      fails("Expected", cjson.decode, "[1099511627776123")
      fails("bad argument #1 to 'decode' %(string expected", cjson.decode, nil)
      local circle = { 1099511627776123 }
      circle[2], circle[3] = circle, circle
      fails("excessive nesting", cjson.encode, circle)
      assert(select(2, pcall(cjson.decode, "1", {})):find("expected 1 argument"))]=])
  end)
end)
