-- The adapter that lua/README.md shows meets the contract, as it stands there.
local check = dofile("tools/check_docs.lua")
local contract = require("lua.scheduler.contract")
local listen = require("lua.scheduler.listen")
local run = require("lua.scheduler.run")
local socket = require("socket")

local schedulers
for _, block in ipairs(check.fences(check.read_file("lua/README.md"))) do
  if block.fence == "lua luasocket.lua" then
    schedulers = assert((loadstring or load)(block.code, "=luasocket.lua"))() -- luacheck: ignore
  end
end

contract(describe, it, assert, {
  name = "of lua/README.md", make = schedulers.new, run = run, listen = listen,
})

describe("the scheduler of lua/README.md", function()
  it("is enough for the recipes", function()
    local zk = require("zklua.facade").new(require("zklua.runtime").new({ schedulers = schedulers }))
    zk.runtime.log_hook = function() end
    require("interop.hosts.play")(zk, "memory:", function(line)
      assert.matches(": ok$", line)
    end)
  end)

  it("serves the program's own sockets beside tasks", function()
    local server, readers, came = assert(socket.bind("127.0.0.1", 0)), {}, false
    local scheduler = schedulers.new({}, readers)
    readers[server] = function()
      came = server:accept() ~= nil
      readers[server] = nil
    end
    local _, port = server:getsockname()
    scheduler.spawn(function()
      assert(scheduler.connect({ host = "127.0.0.1", port = tonumber(port) })):close()
    end)
    local limit = scheduler.now() + 10
    while not came and scheduler.now() < limit do
      scheduler.turn() -- the program's own loop
    end
    assert.is_true(came)
    server:close()
  end)
end)
