--- A minimal ZooKeeper client that shares no code with zklua, for raw.lua. It needs Lua 5.4.
---
---   raw_client.lua HOST:PORT read|create|set|delete|end_session ARGUMENT...
---
--- Each run is one connection. It prints its result as a Lua chunk.
local uv = require("luv")

local CREATE, DELETE, GET, SET, GET_ACL, CHILDREN, CREATE_CONTAINER, CLOSE = 1, 2, 4, 5, 6, 12, 19, -11
local STAT = { "czxid i8", "mzxid i8", "ctime i8", "mtime i8", "version i4", "cversion i4", "aversion i4", "owner i8",
  "data_length i4", "num_children i4", "pzxid i8" }
local TIMEOUT_MS = 60000

local socket, input, failure = uv.new_tcp(), "", nil

local function check(ok, message)
  if not ok then
    error(message, 0)
  end
end

local function wait_until(condition)
  while not condition() do
    check(not failure, failure)
    uv.run("once")
  end
end

local function connect(address)
  local host, port = address:match("^(.*):(%d+)$")
  local connected
  uv.new_timer():start(TIMEOUT_MS, 0, function() failure = "timed out" end)
  socket:connect(assert(uv.getaddrinfo(host, nil, { socktype = "stream" }))[1].addr, tonumber(port), function(problem)
    connected, failure = not problem, problem
  end)
  wait_until(function() return connected end)
  socket:read_start(function(problem, bytes)
    input, failure = input .. (bytes or ""), not bytes and (problem or "closed by the server") or failure
  end)
end

local function frame(format, ...)
  return (">s4"):pack((">" .. format):pack(...))
end

local Reader = {}
Reader.__index = Reader

local function receive()
  wait_until(function() return #input >= 4 and #input >= 4 + (">i4"):unpack(input) end)
  local body, after = (">s4"):unpack(input)
  input = input:sub(after)
  return setmetatable({ body = body, at = 1 }, Reader)
end

function Reader:take(format)
  local value
  value, self.at = (">" .. format):unpack(self.body, self.at)
  return value
end

function Reader:buffer()
  local length = self:take("i4")
  return length >= 0 and self:take("c" .. length) or nil
end

function Reader:vector(item)
  local list = {}
  for i = 1, self:take("i4") do
    list[i] = item(self)
  end
  return list
end

function Reader:stat()
  local stat = {}
  for _, field in ipairs(STAT) do
    local name, format = field:match("(%S+) (%S+)")
    stat[name] = self:take(format)
  end
  return stat
end

function Reader:acl()
  return { perms = self:take("i4"), scheme = self:buffer(), id = self:buffer() }
end

local function reply()
  local reader = receive()
  reader:take("c12") -- xid and zxid
  local code = reader:take("i4")
  check(code == 0, tostring(code))
  return reader
end

local function call(opcode, format, ...)
  socket:write(frame("i4 i4 " .. format, 1, opcode, ...))
  return reply()
end

--- Returns the granted timeout. `more` is sent in the same write as the handshake.
local function handshake(session, password, more)
  socket:write(frame("i4 i8 i4 i8 s4 B", 0, 0, TIMEOUT_MS, session, password, 0) .. more)
  local reader = receive()
  reader:take("i4")
  return reader:take("i4")
end

local commands = {}

function commands.read(path)
  local node = call(GET, "s4 B", path, 0)
  local result = { data = node:buffer(), stat = node:stat(), acl = call(GET_ACL, "s4", path):vector(Reader.acl),
    children = call(CHILDREN, "s4 B", path, 0):vector(Reader.buffer) }
  result.stat.owner = ("0x%x"):format(result.stat.owner) -- a session id does not fit LuaJIT's numbers
  table.sort(result.children)
  return result
end

function commands.create(path, data, flags)
  return call(flags == "4" and CREATE_CONTAINER or CREATE, "s4 s4 i4 i4 s4 s4 i4", path, data, 1, 31, "world", "anyone",
    tonumber(flags)):buffer()
end

function commands.set(path, data, version)
  return call(SET, "s4 s4 i4", path, data, tonumber(version)):stat()
end

function commands.delete(path, version)
  return call(DELETE, "s4 i4", path, tonumber(version)) ~= nil
end

local function run(address, command, ...)
  connect(address)
  if command == "end_session" then
    -- Takes the session over and closes it in one write, so that its owner has no time to take it back.
    local id, password = ...
    password = password:gsub("..", function(hex) return string.char(tonumber(hex, 16)) end)
    check(handshake(tonumber((id:gsub("^0x", "")), 16), password, frame("i4 i4", 1, CLOSE)) > 0, "-112")
    return reply() ~= nil
  end
  handshake(0, ("\0"):rep(16), "")
  local result = commands[command](...)
  call(CLOSE, "")
  return result
end

local function source(value)
  if type(value) ~= "table" then
    return ("%q"):format(value)
  end
  local fields = {}
  for key, item in pairs(value) do
    fields[#fields + 1] = ("[%q]=%s"):format(key, source(item))
  end
  return "{" .. table.concat(fields, ",") .. "}"
end

local ok, result = pcall(run, ...)
print("return " .. (ok and "" or "nil, ") .. source(result))
os.exit(0) -- without closing the state, which luv does not survive with open handles
