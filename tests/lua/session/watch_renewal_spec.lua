-- Persistent watches on the session that follows an expired one, in virtual time.
local new_scene = require("support.lapse")

describe("a watch stream on a new session", function()
  for _, way in ipairs({ "there", "back" }) do
    it(("continues if the %s that sets its watch is lost"):format(way == "there" and "request" or "reply"), function()
      local scene, types, was_cut = new_scene(), {}, false
      scene:start("holder", function(c, zk)
        local stream = assert(c:watch("/w"))
        scene.server:expire(c.connection.session.id)
        c.connection:observe(function(state)
          if state == "connected" and not was_cut then
            local link = scene.network:links_of("holder")[1]
            was_cut = true
            link:lose(way)
            scene.world:at(scene.world.time + 0.1, link.cut, link)
          end
        end)
        zk.sleep(10)
        assert(c:create("/w"))
        repeat
          local event = stream:next(1)
          types[#types + 1] = event and event.type or nil
        until not event
      end)
      scene:run(20)
      assert.is_true(was_cut)
      assert.same({ "gap", "created" }, { types[#types - 1], types[#types] })
    end)
  end
end)
