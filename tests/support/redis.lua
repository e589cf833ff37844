--- A real Redis on a reserved loopback port. It starts as a replica of itself, and saves no data by itself.
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")

local redis = { BIN = require("support.unpacked").root("redis") .. "/usr/bin" }

---@class tests.Redis
---@field address string
---@field directory string
---@field has_aof boolean|nil  it has an append-only file from its next start on
local Server = {}
Server.__index = Server

local function run(self)
  self.process = program.start({ "/usr/bin/setpriv", "--pdeathsig", "KILL", redis.BIN .. "/redis-server",
    "--bind", "127.0.0.1", "--port", self.port, "--replicaof", "127.0.0.1", self.port, "--dir", self.directory,
    "--save", "", "--repl-diskless-sync-delay", "0", "--appendonly", self.has_aof and "yes" or "no" })
  self.process:says("Ready to accept connections")
end

--- Returns when it accepts connections.
function Server:start()
  self.directory = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-redis-XXXXXX"))
  run(self)
end

--- Kills it, and starts it with the snapshot of the last SAVE.
function Server:restart()
  self.process:kill("sigkill")
  self.process:finish()
  run(self)
end

function Server:kill()
  self.process:kill("sigkill")
  self.process:finish()
  program.run({ "rm", "-rf", self.directory })
end

--- Sends a command with a short reply, on a new connection.
---@param command string
---@return string reply  in Redis's protocol; empty if the connection failed
function Server:ask(command)
  local socket, reply = uv.new_tcp(), nil
  socket:connect("127.0.0.1", self.port, function(failure)
    if failure then
      reply = ""
    else
      socket:write(command .. "\r\n")
      socket:read_start(function(_, bytes) reply = reply or bytes or "" end)
    end
  end)
  program.turn_until(function() return reply end)
  socket:close()
  return assert(reply, "Redis did not answer " .. command)
end

---@return tests.Redis
function redis.start()
  local port = ports.reserve(1)[1]
  local self = setmetatable({ port = port, address = "127.0.0.1:" .. port }, Server)
  self:start()
  return self
end

return redis
