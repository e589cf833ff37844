-- What is read of many nodes at once, where their data are longer than the 4 MiB of one answer.
local zk = require("zklua")

local COUNT, DATA = 45, ("x"):rep(100000)

describe("more than one answer can have #heavy", function()
  for name, work in pairs({
    ["entries of a journal"] = function(c)
      local log, count = c:journal("/log"), 0
      for _ = 1, COUNT do
        assert(log:append(DATA))
      end
      assert(log:each("reader", function(entry)
        count = count + 1
        assert.equal(count - 1, entry.number)
        return count == COUNT or nil
      end))
      return assert(log:read())
    end,
    ["members of a group"] = function(c)
      local group = c:group("/group")
      for i = 1, COUNT do
        assert(group:join("member-" .. i, DATA))
      end
      assert.equal(COUNT, #assert(group:wait(COUNT, 5)))
      return assert(group:members())
    end,
    ["versions of settings"] = function(c)
      local settings = c:settings("/settings")
      for _ = 1, COUNT do
        assert(settings:publish(DATA))
      end
      return assert(settings:history())
    end,
    ["items that were put aside"] = function(c)
      local queue = c:queue("/queue")
      for _ = 1, COUNT do
        assert(queue:put(DATA))
        assert(assert(queue:take(25)):fail("no paper"))
      end
      return assert(queue:failed())
    end,
  }) do
    it("is read all the same: " .. name, zk.test(function()
      local list = work(assert(zk.server():client()))
      assert.equal(COUNT, #list)
      for _, one in ipairs(list) do
        assert.equal(#DATA, #one.data)
      end
    end, { timeout = 60 }))
  end

  it("is taken from all the same: a queue whose names are too long", zk.test(function()
    local queue, list = assert(zk.server():client()):queue("/queue", { dialect = { prefix = ("x"):rep(230) } }), {}
    for i = 1, 2000 do
      list[i] = tostring(i)
    end
    for _ = 1, 10 do
      assert(queue:put_all(list))
    end
    assert.equal("1", assert(queue:take(25)).data)
  end, { timeout = 60 }))

  it("is looked at all the same", zk.test(function()
    local c = assert(zk.server():client())
    for i = 1, 10 do
      assert(c:create("/lock/_c_" .. i .. "-lock-", DATA:rep(5),
        { sequential = true, ephemeral = true, parents = true }))
    end
    assert.equal(9, #assert(c:inspect("/lock"))[1].waiting)
  end, { timeout = 60 }))
end)
