-- A node that is deleted and created again has the versions of the old one. An update must not take it for that.
local served = require("support.served")
local zk = require("zklua")

local function replace(c, data)
  assert(c:delete("/n") and c:create("/n", data))
end

describe("when its node is replaced,", function()
  for _, once in ipairs({ false, true }) do
    it("an update whose function has waited starts again; repeatable = " .. tostring(once), served(function(server, c)
      local other = assert(server:client())
      assert(c:create("/n", "old"))
      assert.equal("new+", (c:update("/n", function(data)
        if data == "old" then
          replace(other, "new")
        end
        return data .. "+"
      end, { repeatable = once })))
    end))
  end

  local CALLS = {
    ["a repeatable update"] = function(c)
      return tonumber((assert(c:update("/n", function(data)
        return ("%d"):format(data + 1)
      end, { repeatable = true }))))
    end,
    ["an add"] = function(c) return assert(c:counter("/n"):add()) end,
  }
  for name, call in pairs(CALLS) do
    it(name .. " does not send a lost write again", served(function(server, c)
      local other = assert(server:client())
      assert(c:create("/n", "100"))
      local off
      off = c:on("state", function()
        off()
        replace(other, "5")
      end)
      server:delay(c, 0.05)
      server:drop_request(c, 2)
      assert.equal(6, call(c))
      assert.equal("6", (c:get("/n")))
    end))

    it(name .. " happens once if the reply to its revocation is lost too", served(function(server, c)
      assert(c:create("/n", "0"))
      for sum = 1, 2 do -- with a new proof, and with a used one
        local off
        off = c:on("state", function()
          off()
          server:drop_reply(c, 1)
        end)
        server:drop_request(c, 2)
        assert.equal(sum, call(c))
      end
      assert.equal("2", (c:get("/n")))
    end))

    it(name .. " logs a warning if that happens while its write is on the way", served(function(server, other)
      local warning
      local c = assert(server:client({ log = function(level, message)
        warning = level == "warning" and message or warning
      end }))
      assert(c:create("/n", "100"))
      server:delay(c, 0.2)
      local sent, task = c:metrics().frames_out, zk.spawn(call, c)
      repeat
        assert(zk.sleep(0.02))
      until c:metrics().frames_out > sent
      replace(other, "5")
      assert(task:wait() and c:sync())
      assert.matches("/n was deleted and created again", warning, 1, true)
    end))
  end
end)
