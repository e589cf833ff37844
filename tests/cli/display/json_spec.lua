local base64 = require "zklua.cli.display.base64"
local json = require "zklua.cli.display.json"
local utf8 = require "zklua.base.utf8"

describe("a record as JSON", function()
  for text, value in pairs({
    ['{"a":1,"b":"x/y","c":[1,2]}'] = { c = { 1, 2 }, a = 1, b = "x/y" },
    ['{"zxid":9007199254740991}'] = { zxid = 2 ^ 53 - 1 },
    ['{"id":1152921504606846977}'] = { id = 1152921504606846977 },
    ['{"seconds":0.5}'] = { seconds = 0.5 },
    ['{"names":[]}'] = { names = {} },
    ['{"data":"größe\\n"}'] = { data = "größe\n" },
    ['{"data_base64":"/wA="}'] = { data = "\255\0" },
  }) do
    it("is " .. text, function()
      assert.equal(text, json.encode(value))
    end)
  end
end)

describe("text", function()
  it("is UTF-8, and nothing that only looks like it", function()
    for _, text in ipairs({ "", "a\0\n", "größe", "\226\130\172", "\240\159\152\128", "\244\143\191\191" }) do
      assert.is_true(utf8.is_valid(text), text)
    end
    for _, bytes in ipairs({ "\128", "\192\128", "\193\191", "\195", "\195a", "\224\159\191",
      "\237\160\128", "\226\130", "\240\143\191\191", "\244\144\128\128", "\245\128\128\128",
      "a\255" }) do
      assert.is_false(utf8.is_valid(bytes), bytes)
    end
  end)
end)

describe("base64", function()
  for bytes, text in pairs({ [""] = "", f = "Zg==", fo = "Zm8=", foo = "Zm9v", ["\0\255\254"] = "AP/+" }) do
    it("is " .. text, function()
      assert.equal(text, base64.encode(bytes))
      assert.equal(bytes, base64.decode(text))
    end)
  end

  it("is nothing else", function()
    for _, text in ipairs({ "Zg=", "Z===", "Zm9v!", "Zg==Zg==", "Zg=v", "====", "Zm9\0", "Zm9\255" }) do
      assert.is_nil(base64.decode(text))
    end
  end)

  it("ignores white space", function()
    assert.equal("foofo", base64.decode(" Zm\r\n9v\tZm8\n=\n"))
  end)

  it("converts a large node without blocking long enough to expire a session #heavy", function()
    local bytes = {}
    for i = 0, 255 do
      bytes[i + 1] = string.char(i)
    end
    local data, began = table.concat(bytes):rep(64 * 1024), os.clock()
    assert.is_true(data == base64.decode(base64.encode(data)))
    assert.is_true(os.clock() - began < 4, "more than 4 s of CPU time for 16 MiB")
  end)
end)
