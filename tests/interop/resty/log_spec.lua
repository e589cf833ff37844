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

  it("go to the log and on_error of start, even before the client's first use", function()
    local server = nginx.start({
      env = { LD_PRELOAD = false },
      http = ([[lua_shared_dict zklua 1m;
      init_worker_by_lua_block {
        local zk = require "resty.zklua"
        zk.start({ servers = "%s", cache = { "/zookeeper" }, cache_file = "/nonexistent/cache",
          log = function(level, message) ngx.log(ngx.WARN, "log: ", level, ": ", message) end,
          on_error = function(message) ngx.log(ngx.WARN, "on_error: ", message) end })
        zk.spawn(error, "bug", 0)
      }]]):format(require("support.zkserver").shared().connect_string),
    })
    finally(function() server:stop() end)
    server:logs("on_error: bug")
    server:logs("log: warning: cannot write cache_file")
    server:logs("zklua: bug")
    server:logs("zklua: cannot write cache_file")
  end)

  it("include a client's warning if its log function waits", function()
    local server = nginx.start({
      env = { LD_PRELOAD = false },
      http = ([[init_worker_by_lua_block {
        local zk = require "resty.zklua"
        zk.spawn(function()
          local function log(_, message) return message == "slow" and ngx.sleep(0.01) end
          local connection = assert(zk.connect("%s", { log = log, timeout = 25 })).connection
          connection:log("warning", "fast")
          connection:log("warning", "slow")
        end)
      }]]):format(require("support.zkserver").shared().connect_string),
    })
    finally(function() server:stop() end)
    server:logs("zklua: slow")
    assert.not_matches("zklua: fast", server:log(), 1, true)
  end)
end)
