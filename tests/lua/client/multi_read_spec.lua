-- Apache ZooKeeper 3.9.7 rejects a multiRead of more than 1,000 operations, or with a reply above 64 MiB.
local company = require("support.company")

local BADARGUMENTS = -8

describe("a multiRead", function()
  local us = company.for_each(before_each, after_each)

  -- Returns a list that gets the number of operations of each multiRead that passes the proxy.
  local function record_sizes(proxy)
    local sizes = {}
    local function record(frame)
      sizes[#sizes + 1] = select(2, frame:gsub("%z\255\255\255\255", "")) - 1 -- in each header, and the end mark
      proxy:change("request", "multi_read", record)
      return frame
    end
    proxy:change("request", "multi_read", record)
    return sizes
  end

  local function reads(count)
    local list = {}
    for i = 1, count do
      list[i] = { "get", "/" .. i }
    end
    return list
  end

  it("of the library has at most 1,000 operations", function()
    local c, proxy = us:proxied()
    assert(c:create("/1001", "data"))
    local sizes = record_sizes(proxy)
    local results = assert(c:read_parts(reads(2001), { deadline = c:never() }))
    assert.same({ 1000, 1000, 1 }, sizes)
    assert.same({ 2001, "data" }, { #results, results[1001].data })
  end)

  it("of the library is split if the server rejects its size", function()
    local c, proxy = us:proxied()
    assert(c:group("/g"):join("a", "1") and c:group("/g"):join("b", "2"))
    proxy:fail_reply("multi_read", BADARGUMENTS)
    assert.equal(2, #assert(c:group("/g"):members()))
    assert(c:queue("/q"):put("job"))
    proxy:fail_reply("multi_read", BADARGUMENTS)
    assert.equal("job", assert(c:queue("/q"):take(25)).data)
    assert.equal(2, proxy.hits)
  end)

  it("of the program is never split, and its error names the limits", function()
    local c, proxy = us:proxied()
    local sizes = record_sizes(proxy)
    proxy:fail_reply("multi_read", BADARGUMENTS)
    local _, message, code = c:read_many(reads(1001))
    assert.same({ 1001 }, sizes)
    assert.equal("BADARGUMENTS", code)
    assert.matches("1,000 reads (multiRead.maxOps) and 64 MiB (multiRead.maxResponseBytes)", message, 1, true)
  end)
end)
