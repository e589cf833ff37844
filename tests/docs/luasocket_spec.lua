-- The LuaSocket server of the embedding guide.
local check = dofile("tools/check_docs.lua")
local ports = require("support.ports")
local program = require("support.program")
local socket = require("socket")
local zk = require("zklua")
local zkserver = require("support.zkserver")

describe("the guide's LuaSocket server #once", function()
  local code = check.read_file("docs/developing/embedding.md"):match("```lua service.lua\n(.-)```")

  for name, host in pairs({ zklua = program.zklua(), ["lua5.4"] = "lua5.4" }) do
    it("registers again without a request, and sees changes, in " .. name, function()
      local server, port = zkserver.start({ tick_time = 100, session_max = 2000 }), ports.reserve(1)[1]
      local c = assert(zk.connect(server.connect_string, { log = function() end }))
      local service = program.start({ host, "-e", (code:gsub("8001", port)) },
        { env = { ZKLUA_SERVER = server.connect_string, LUA_PATH = package.path, LUA_CPATH = package.cpath } })
      finally(function()
        service:kill("sigkill")
        service:finish()
        c:close()
        server:stop()
      end)
      local changes = c:discovery("/services"):changes("greeter")
      local function await_instances(count)
        repeat until #assert(changes:next(60)) == count
      end

      await_instances(1)
      service:kill("sigstop")
      await_instances(0)
      assert(c:create("/greeting", "welcome", { repeatable = true }))
      service:kill("sigcont")
      await_instances(1)
      assert(zkserver.wait_for(60, function()
        local peer = assert(socket.connect("127.0.0.1", port))
        local answer = peer:receive()
        peer:close()
        return answer == "welcome"
      end))
      assert.not_matches("out of date", service.stderr)
    end)
  end
end)
