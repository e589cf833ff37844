-- Elections whose nodes an operator deletes.
local new_world = require("support.world")

describe("a leader whose node is deleted", function()
  local WAYS = {
    campaign = function(election, lead) election:campaign(lead) end,
    latch = function(election, lead)
      while true do
        lead(assert(election:latch()))
      end
    end,
  }

  for _, mode in ipairs({ "dynamic", "static" }) do
    for way, stand in pairs(WAYS) do
      local tag = (mode == "dynamic") == (way == "campaign") and "" or " #heavy"
      it(("is followed by a standby each time: %s, %s%s"):format(mode, way, tag), function()
        for seed = 1, 5 do
          local world, _, start = new_world({ seed = seed })
          local leaders = {}
          for i = 1, 3 do
            start("candidate" .. i, function(zk)
              stand(assert(zk.connect()):election("/top/e", { mode = mode }), function(term)
                leaders[#leaders + 1] = i
                term:sleep(1000)
              end)
            end, 10)
          end
          start("operator", function(zk)
            local c = assert(zk.connect())
            for _ = 1, 6 do
              zk.sleep(10)
              local parent, all = mode == "static" and "/top" or "/top/e", c:transaction()
              for _, name in ipairs(assert(c:children(parent))) do
                all:delete(parent .. "/" .. name)
              end
              assert(all:delete(parent):commit())
            end
          end, 10)
          world:run(69)
          assert.equal(7, #leaders)
          for i = 2, #leaders do
            assert.are_not.equal(leaders[i - 1], leaders[i])
          end
        end
      end)
    end
  end
end)
