--- Imitates Apache ZooKeeper 3.4, 3.5 or ClickHouse Keeper with a proxy in front of a zklua server, and starts the
--- real 3.4. The proxy (old_proxy.lua) runs in its own process, so a spec may block while clients use it.
local apache = require("support.apache")
local files = require("support.file")
local java = require("support.java")
local zkserver = require("support.zkserver")

local old_server = { KINDS = { "3.5", "3.4", "keeper" } }

---@class tests.OldServer
---@field kind string
---@field port integer
---@field connect_string string
---@field backend tests.ApacheServer  the current server behind the proxy, to look at the nodes
local OldServer = {}
OldServer.__index = OldServer
OldServer.four_letter = apache.four_letter

-- Sends one order to the proxy, and waits until it has been carried out.
local function order(self, name)
  os.remove(self._log .. ".done")
  assert(self._pipe:write(name .. "\n"))
  assert(apache.wait_for(60, function()
    return os.remove(self._log .. ".done")
  end), "the proxy does not answer")
end

--- Starts an imitation. It ends with `stop`, or with this process.
---@param kind "3.4"|"3.5"|"keeper"
---@param backend tests.ApacheServer|nil  default: the shared zklua server
---@return tests.OldServer
function old_server.start(kind, backend)
  backend = backend or zkserver.shared()
  local port, log = apache.unused_port(), os.tmpname()
  local program = ('require("support.old_proxy").serve(%q, %d, %d, %q)'):format(kind, port, backend.port, log)
  local pipe = assert(io.popen(("LUA_PATH='%s' LUA_CPATH='%s' exec %s -e '%s'"):format(
    package.path, package.cpath, require("support.child").INTERPRETER, program), "w"))
  pipe:setvbuf("no")
  local self = setmetatable({ kind = kind, port = port, connect_string = "127.0.0.1:" .. port, backend = backend,
    _pipe = pipe, _log = log, _taken = 0 }, OldServer)
  order(self, "start")
  return self
end

--- Returns the requests that the imitated server did not know, since the last call: "22" for an operation,
--- "multi 15" for one inside a multi, "flags 4" for the flags of a create.
---@return string[]
function OldServer:take_unknown()
  local text, list = files.read(self._log), {}
  for line in text:sub(self._taken + 1):gmatch("[^\n]+") do
    list[#list + 1] = line
  end
  self._taken = #text
  return list
end

--- Breaks all connections. On Keeper their sessions cannot be resumed, but stay on `backend` until they time out.
function OldServer:cut()
  order(self, "cut")
end

--- Sets whether Keeper has a leader. Without one, it refuses new connections in the handshake.
---@param has_leader boolean
function OldServer:set_leader(has_leader)
  order(self, has_leader and "leader" or "no leader")
end

function OldServer:stop()
  self._pipe:write("stop\n") -- a child process may have inherited the pipe
  self._pipe:close()
  os.remove(self._log)
end

--- Starts the real Apache ZooKeeper 3.4.13, which `tools/setup apache` unpacks.
---@param flags string|nil  more flags for Java
---@return tests.ApacheServer
function old_server.start_real_3_4(flags)
  return apache.start({ tick_time = 200, session_min = 400, command = function(dir)
    return ("java -cp '%s' -Xmx96m -XX:+UseSerialGC -XX:-UsePerfData -XX:TieredStopAtLevel=1 -Dzookeeper.forceSync=no"
      .. " -Djava.net.preferIPv4Stack=true -Dorg.slf4j.simpleLogger.defaultLogLevel=warn"
      .. " -Dzookeeper.jmx.log4j.disable=true %s org.apache.zookeeper.server.ZooKeeperServerMain '%s/zoo.cfg'"):format(
      java.class_path("slf4j-api slf4j-simple", java.V3_4), flags or "", dir)
  end })
end

return old_server
