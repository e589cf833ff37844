-- resty.zklua on a server without create2, multiRead and persistent watches.
local old_server = require("support.old_server")
local workers = require("interop.resty.workers")
local zk = require("zklua")

describe("nginx on ZooKeeper 3.4 #once", function()
  it("follows a node and takes a lock", function()
    local old = old_server.start("3.4")
    local root = "/old-" .. require("zklua.core").random_hex(6)
    local client = assert(zk.connect("127.0.0.1:" .. old.backend.port .. root))
    assert(client:create("/flags/a", "1", { parents = true }))
    local start = ('servers = %q, cache = { "/flags" }'):format(old.connect_string .. root)
    local server = workers({ workers = 1, start = start, locations = {
      flag = [[ ngx.say((zk.live("/flags/a"):wait(function(data) return data == ngx.var.arg_is end, 30))) ]],
      lock = [[ assert(zk.client():lock("/l"):with(30, function(held) ngx.say(tostring(held:valid())) end)) ]],
    } })
    finally(function()
      server:stop()
      client:close()
      old:stop()
    end)
    assert.equal("1\n", (server:get("/flag?is=1")))
    assert(client:set("/flags/a", "2"))
    assert.equal("2\n", (server:get("/flag?is=2")))
    assert.equal("true\n", (server:get("/lock")))
  end)
end)
