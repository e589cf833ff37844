--- A Redis stream with a consumer group, for client.lua on plain Lua with luv. It needs Redis 7.
local uv = require("luv")

local socket, input = assert(uv.new_tcp()), ""

--- Reads one RESP reply. No value in this benchmark contains a line break.
---@return any
local function receive()
  while not input:find("\r\n", 1, true) do
    uv.run("once")
  end
  local line, rest = input:match("^(.-)\r\n()")
  input = input:sub(rest)
  local mark, number = line:sub(1, 1), tonumber(line:sub(2))
  assert(mark ~= "-" or line:find("^%-BUSYGROUP"), line) -- every client tries to create the group
  if mark == "$" then
    return number >= 0 and receive()
  elseif mark == "*" then
    local list = {}
    for i = 1, assert(number) do
      list[i] = receive()
    end
    return list
  end
  return mark == ":" and number or line
end

---@param ... string
---@return string
local function encode(...)
  local words = { ... }
  for i, word in ipairs(words) do
    words[i] = ("$%d\r\n%s\r\n"):format(#word, word)
  end
  return ("*%d\r\n%s"):format(#words, table.concat(words))
end

---@param ... string
local function send(...)
  assert(socket:write(encode(...)))
end

---@param ... string
---@return any
local function call(...)
  send(...)
  return receive()
end

---@param list string[]
local function put_all(list)
  for _, data in ipairs(list) do
    send("XADD", "queue", "*", "data", data)
  end
  for _ = 1, #list do
    receive()
  end
end

--- An item's acknowledgement and the next read go in one packet, so they share a round trip and an fsync.
---@param handler fun(data: string): boolean
local function each(handler)
  local name = ("%d"):format(uv.os_getpid())
  local read = encode("XREADGROUP", "GROUP", "fleet", name, "COUNT", "1", "BLOCK", "0", "STREAMS", "queue", ">")
  assert(socket:write(read))
  repeat
    local entry = receive()[1][2][1]
    local continues = handler(entry[2][2])
    assert(socket:write(encode("XACK", "queue", "fleet", entry[1]) .. (continues and read or "")))
    assert(receive() == 1)
  until not continues
end

---@return integer
local function size()
  local list, group = call("XINFO", "GROUPS", "queue")[1], {}
  for i = 1, #list, 2 do
    group[list[i]] = list[i + 1]
  end
  return group.pending + group.lag
end

---@param port integer
---@return bench.FleetQueue
return function(port)
  socket:connect("127.0.0.1", port, function(failure) assert(not failure, failure) end)
  uv.run()
  socket:nodelay(true)
  socket:read_start(function(failure, data) input = input .. assert(data, failure or "Redis closed the connection") end)
  call("XGROUP", "CREATE", "queue", "fleet", "0", "MKSTREAM")
  return { put = function(data) put_all({ data }) end, put_all = put_all, each = each, size = size,
    sleep = function(seconds) uv.sleep(math.ceil(seconds * 1000)) end }
end
