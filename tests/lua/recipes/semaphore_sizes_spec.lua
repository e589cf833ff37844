-- Users of one semaphore that disagree about its number of permits are warned.
local facades = require("zklua.facade")
local runtimes = require("zklua.runtime")

for _, dialect in ipairs({ "curator", "kazoo" }) do
  describe("the number of permits in the dialect " .. dialect, function()
    local zk, c, warnings

    local function try(permits)
      return c:semaphore("/s", { permits = permits, dialect = dialect }):try()
    end

    local function assert_warned(evidence)
      assert.equal(1, #warnings)
      assert.matches("semaphore /s: this client's number of permits is " .. evidence, warnings[1], 1, true)
    end

    before_each(function()
      warnings = {}
      zk = facades.new(runtimes.new({ log = function(level, message)
        warnings[#warnings + 1] = level == "warning" and message or nil
      end }), "")
      c = assert(zk.connect("memory:"))
    end)

    after_each(function() zk.runtime:close(1) end)

    it("is reported once if a holder has a smaller one", function()
      assert(try(2) and try(5) and try(5))
      assert_warned("5, but another holder uses 2")
    end)

    it("is reported to a client that gets no permit", function()
      assert(try(300))
      assert.is_false((try(1)))
      assert_warned("1, but another holder uses 300")
    end)

    it("is reported if more permits are held, by programs that do not show theirs", function()
      for i = 1, 3 do
        local name = dialect == "curator" and "/s/leases/_c_x-lease-" or "/s/" .. tostring(i):rep(32)
        assert(c:create(name, "", { ephemeral = true, sequential = dialect == "curator", parents = true }))
      end
      assert.is_false((try(3)))
      assert.same({}, warnings)
      assert.is_false((try(2)))
      assert_warned("2, but 3 are held")
    end)

    it("is reported if a holder uses another one from the node", function()
      assert(c:create("/s", "4") and try(nil) and try(4))
      assert.same({}, warnings)
      assert(try(3))
      assert.matches("is 3, but ", warnings[1])
    end)

    it("is reported if a holder ignores the one in the node", function()
      assert(c:create("/s", "4") and try(4) and c:set("/s", "3") and try(nil))
      assert_warned("3, but another holder uses 4")
    end)

    it("is not reported after all holders have moved to another", function()
      assert(try(2)):release()
      assert(try(3) and try(3) and try(3))
      assert.same({}, warnings)
    end)

    it("is not reported after a change in the node", function()
      assert(c:create("/s", "3") and try(nil) and try(nil) and try(nil) and c:set("/s", "1"))
      assert.is_false((try(nil)))
      assert(c:set("/s", "5") and try(nil) and try(5))
      assert.same({}, warnings)
    end)

    it("is compared with a number that the node stores only as kazoo does", function()
      assert(c:create("/s", "4") and try(2))
      assert.same(dialect == "kazoo" and { "semaphore /s: this client's number of permits is 2, but the node stores 4; "
        .. "use the same number in all clients" } or {}, warnings)
    end)
  end)
end
