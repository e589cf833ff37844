-- JSON of the library's own, against what others write and what they would not.
local json = require("zklua.base.json")
local cjson = require("cjson")

describe("JSON", function()
  for text, value in pairs({
    ['{"a":1,"b":[true,false,"x"],"c":{}}'] = { a = 1, b = { true, false, "x" }, c = {} },
    [' { "a" : null , "b" : [ ] } '] = { b = {} },
    ["-12.5e1"] = -125,
    ['"\\u00e4\\ud83d\\ude00\\\\u0041\\n\\/\\""'] = "ä😀\\u0041\n/\"",
    ['"\\\\"'] = "\\",
    ['""'] = "",
  }) do
    it("reads " .. text, function()
      assert.same({ value }, { json.decode(text) })
    end)
  end

  for _, text in ipairs({ "", " ", "{", "[", '"', '"\\', '"\\u12"', '{"a"}', '{"a":}', '{"a":1,}', "{a:1}", "[1,]",
    "[1 2]", "1 2", "0x10", "nan", "inf", "-", "nil", "{}x", ("["):rep(200), ('{"a":'):rep(200) }) do
    it("does not read " .. text:sub(1, 20), function()
      local value, problem = json.decode(text)
      assert.is_nil(value)
      assert.is_string(problem)
    end)
  end

  it("writes what others read, fields in order", function()
    local value = { name = "ä\"\n\1", port = 80, time = 1700000000123, part = 0.1, on = true, off = false,
      list = { 1, { a = "b" } }, [5] = "five" }
    value[5] = nil
    local text = assert(json.encode(value))
    assert.same(value, cjson.decode(text))
    assert.same(value, json.decode(text))
    assert.equal('{"a":{},"b":1}', json.encode({ b = 1, a = {} }))
  end)

  it("keeps every digit of an integer", function()
    local has_integers = not require("zklua.base.compat").jit
    local digits = has_integers and "1152921504606846977" or "1152921504606846976"
    assert.equal(("[%s,-%s]"):format(digits, digits), json.encode(json.decode(("[%s,-%s]"):format(digits, digits))))
  end)

  it("does not write what has none", function()
    local circle = {}
    circle.circle = circle
    for _, value in ipairs({ print, 0 / 0, math.huge, "\255", circle, { [{}] = 1 } }) do
      local text, problem = json.encode(value)
      assert.is_nil(text)
      assert.is_string(problem)
    end
  end)

  it("survives any bytes", function()
    local good = '{"name":"mail","port":25,"payload":{"@class":"a.B","list":[1,2,"\\u0041"]},"x":null}'
    for at = 1, #good do
      for _, byte in ipairs({ "", '"', "\\", "{", "]", "\0", "9" }) do
        local value, problem = json.decode(good:sub(1, at - 1) .. byte .. good:sub(at + 1))
        assert.is_true(value ~= nil or type(problem) == "string")
      end
    end
  end)
end)
