local nginx = require("support.nginx")
local program = require("support.program")

describe("the library's messages in nginx's log #once", function()
  it("have their control characters escaped", function()
    local server = nginx.start({
      env = { LD_PRELOAD = false },
      http = [[init_worker_by_lua_block {
        local zk = require "resty.zklua"
        zk.runtime:log("warning", "a\nb\27")
        zk.spawn(error, "c\nd\27")
      }]],
    })
    finally(function() server:stop() end)
    program.turn_until(function() return server:log():find("stack traceback") end)
    assert.matches("zklua: a\\nb\\x1B", server:log(), 1, true)
    assert.matches("c\n\td\\x1B\nstack traceback:\n", server:log(), 1, true)
  end)
end)
