--- The process behind old_server.lua: a proxy that makes a current server behave like an older one.
---
--- * An unknown operation: Apache answers UNIMPLEMENTED and closes the connection. Keeper closes it without an answer.
--- * An unknown operation inside a multi: Apache answers MARSHALLINGERROR. Keeper closes the connection.
--- * Create flags above 3: 3.4 answers BADARGUMENTS. Keeper ignores the higher bits.
--- * 3.4 closes the connection without an answer when it rejects a SASL token.
--- * 3.4 has no /zookeeper/config. Keeper has /keeper/api_version, and no /zookeeper.
--- * Keeper gives a new session to a client that asks for its old one. The old one keeps its nodes until it times out.
--- * Keeper without a leader answers the handshake with protocol version 42 and session ID -1, and closes.
--- * old_keeper.lua has the differences in Keeper's replies.
local frames = require("support.frames")
local old_keeper = require("support.old_keeper")
local replies = require("support.old_four_letter")
local uv = require("luv")

local i32, read_i32, read_string = frames.i32, frames.read_i32, frames.read_string

local CREATE, DELETE, EXISTS, GET, SET, GET_ACL, CHILDREN, CHILDREN2, CHECK, MULTI = 1, 2, 3, 4, 5, 6, 8, 12, 13, 14
local CREATE_TTL, MULTI_READ, SASL = 21, 22, 102
local MARSHALLING_ERROR, UNIMPLEMENTED, BAD_ARGUMENTS, NO_NODE = -5, -6, -8, -101

local function set_of(list)
  local set = {}
  for word in list:gmatch("%S+") do
    set[tonumber(word)] = true
  end
  return set
end

local BASE = "1 2 3 4 5 6 7 8 9 11 12 13 14 100 -11 "
local KNOWN = {
  ["3.4"] = set_of(BASE .. "101 102"),
  ["3.5"] = set_of(BASE .. "101 102 15 16 17 18 19 21"),
  keeper = set_of(BASE .. "16 22"),
}
local CREATES, READS, HAS_PATH = set_of("1 15 19 21"), set_of("3 4 6 8 12"), set_of("1 2 3 4 5 6 7 8 12 13")
local NO_LEADER = frames.frame(i32(42) .. i32(10000) .. ("\255"):rep(8) .. frames.string(("\0"):rep(16)))
local KEEPER_NODES = {
  ["/keeper"] = { data = "", children = { "api_version" } },
  ["/keeper/api_version"] = { data = "2", children = {} },
}

local function skip_string(body, at)
  return (select(2, read_string(body, at)))
end

-- Returns the position of the flags in the create record at `at`.
local function flags_position(body, at)
  at = skip_string(body, skip_string(body, at))
  local entries = read_i32(body, at)
  at = at + 4
  for _ = 1, entries do
    at = skip_string(body, skip_string(body, at + 4))
  end
  return at
end

-- Describes the operation whose record is at `at`, and returns the position after that record if a multi can have it.
local function operation_at(op, body, at)
  local operation = { op = op, at = at, path = HAS_PATH[op] and read_string(body, at) or nil }
  if CREATES[op] then
    operation.flags = flags_position(body, at)
    operation.is_sequential = read_i32(body, operation.flags) % 4 >= 2
    return operation, operation.flags + (op == CREATE_TTL and 12 or 4)
  elseif op == SET then
    return operation, skip_string(body, skip_string(body, at)) + 4
  elseif op == DELETE or op == CHECK then
    return operation, skip_string(body, at) + 4
  end
  return operation, READS[op] and skip_string(body, at) + 1
end

-- Lists the operations of a request, as { op, at, path, is_sequential, flags = the position of a create's flags }.
local function operations(op, body)
  if op ~= MULTI and op ~= MULTI_READ then
    return { (operation_at(op, body, 9)) }
  end
  local list, at = {}, 9
  while at and body:byte(at + 4) == 0 do
    list[#list + 1], at = operation_at(read_i32(body, at), body, at + 9)
  end
  return list
end

-- Returns the code and record of the reply to a read of a system node in which the servers differ.
local function system_reply(kind, op, path)
  local node = kind == "keeper" and KEEPER_NODES[path]
  if node then
    local stat = frames.stat({ data_length = #node.data, children_count = #node.children })
    return 0, ({
      [EXISTS] = stat, [GET] = frames.string(node.data) .. stat,
      [GET_ACL] = frames.acl({ { perms = 31, scheme = "world", id = "anyone" } }) .. stat,
      [CHILDREN] = frames.strings(node.children), [CHILDREN2] = frames.strings(node.children) .. stat,
    })[op]
  elseif kind == "keeper" and (path .. "/"):find("^/zookeeper/") or kind == "3.4" and path == "/zookeeper/config" then
    return NO_NODE
  end
end

-- Returns a function that replaces the name `old` in a reply that lists children, or removes it.
local function renaming(old, new)
  return function(body)
    if read_i32(body, 13) ~= 0 then
      return body
    end
    local names, at = {}, 21
    for _ = 1, read_i32(body, 17) do
      local name
      name, at = read_string(body, at)
      names[#names + 1] = name ~= old and name or new
    end
    return body:sub(1, 16) .. frames.strings(names) .. body:sub(at)
  end
end

local function finish(handle)
  if not handle:is_closing() and not handle:shutdown(function()
    if not handle:is_closing() then
      handle:close()
    end
  end) then
    handle:read_stop()
  end
end

local Connection = {}
Connection.__index = Connection

function Connection:close()
  if self.proxy.connections[self] then
    self.proxy.connections[self] = nil
    finish(self.server)
    finish(self.client)
  end
end

-- Answers a request without applying it. A harmless read takes its place, to keep the order of replies.
function Connection:answer(xid, code, record)
  self.edits[xid] = function(body)
    return body:sub(1, 12) .. i32(code) .. (record or "")
  end
  self.server:write(frames.frame(i32(xid) .. i32(EXISTS) .. frames.string("/") .. "\0"))
end

function Connection:request(body)
  local kind, xid, op = self.proxy.kind, read_i32(body, 1), read_i32(body, 5)
  local list = operations(op, body)
  for _, each in ipairs(op == MULTI_READ and { { op = op } } or list) do
    if not KNOWN[kind][each.op] then
      self.proxy.log:write(op == MULTI and "multi " or "", ("%d\n"):format(each.op))
      if kind ~= "keeper" and op == MULTI then
        return self:answer(xid, MARSHALLING_ERROR)
      elseif kind ~= "keeper" then
        self.client:write(frames.reply(xid, -1, UNIMPLEMENTED))
      end
      return self:close()
    end
    local flags = each.flags and read_i32(body, each.flags) or 0
    if flags > 3 and each.op == CREATE and kind ~= "3.5" then
      self.proxy.log:write(("flags %d\n"):format(flags))
      if kind == "3.4" then
        return self:answer(xid, BAD_ARGUMENTS)
      end
      body = body:sub(1, each.flags - 1) .. i32(flags % 4) .. body:sub(each.flags + 4)
    end
    if kind == "keeper" and each.op == CREATE and each.path:find("^/zookeeper/") then -- give it a missing parent
      body = body:sub(1, each.at + 4) .. "_" .. body:sub(each.at + 6)
    end
  end
  if op == SASL and kind == "3.4" then
    self.edits[xid] = function(reply)
      return read_i32(reply, 13) == 0 and reply or self:close()
    end
  elseif READS[op] then
    local path = read_string(body, 9)
    local code, record = system_reply(kind, op, path)
    if code then
      return self:answer(xid, code, record)
    elseif op == CHILDREN or op == CHILDREN2 then
      self.edits[xid] = kind == "keeper" and path == "/" and renaming("zookeeper", "keeper")
        or kind == "3.4" and path == "/zookeeper" and renaming("config", nil) or nil
    end
  end
  if self.proxy.keeper then
    self.proxy.keeper:request(self, body, list)
  end
  self.server:write(frames.frame(body))
end

function Connection:from_client(bytes)
  self.requests = self.requests .. bytes
  if not self.has_session and self.requests:find("^%l%l%l%l") then
    if not self.word then
      self.word = self.requests:sub(1, 4)
      self.server:write(self.word)
    end
    return
  end
  local bodies
  bodies, self.requests = frames.split(self.requests)
  for _, body in ipairs(bodies) do
    if not self.proxy.connections[self] then
      return
    elseif self.has_session then
      self:request(body)
    elseif self.proxy.is_leaderless then
      self.client:write(NO_LEADER)
      self:close()
    else
      self.has_session = true
      self.server:write(frames.frame(self.proxy.keeper and self.proxy.keeper:connect_request(body) or body))
    end
  end
end

function Connection:from_server(bytes)
  self.replies = self.replies .. bytes
  if self.word or not self.proxy.connections[self] then
    return
  end
  local bodies
  bodies, self.replies = frames.split(self.replies)
  for _, body in ipairs(bodies) do
    local xid = read_i32(body, 1)
    local edit = self.edits[xid]
    self.edits[xid] = nil
    if self.proxy.keeper then
      body = self.proxy.keeper:reply(self, body)
    end
    if edit then
      body = edit(body)
    end
    if body then
      self.client:write(frames.frame(body))
    end
  end
end

function Connection:start()
  self.server:nodelay(true)
  self.client:nodelay(true)
  self.client:read_start(function(_, bytes)
    if bytes then
      self:from_client(bytes)
    elseif not self.word then
      self:close()
    end
  end)
  self.server:read_start(function(_, bytes)
    if bytes then
      return self:from_server(bytes)
    elseif self.word then
      self.client:write(replies.convert(self.proxy.kind, self.word, self.replies))
    end
    self:close()
  end)
end

local old_proxy = {}

--- Runs the proxy at `port` and obeys the lines of standard input. Appends unknown requests to the file `log`.
---@param kind string
---@param port integer
---@param target integer
---@param log string
function old_proxy.serve(kind, port, target, log)
  require("zklua.core").survive_broken_pipes()
  assert(KNOWN[kind], "no such kind of server")
  local proxy = { kind = kind, connections = {}, log = assert(io.open(log, "a")) }
  proxy.keeper = kind == "keeper" and old_keeper.new(proxy.connections) or nil
  proxy.log:setvbuf("line")
  local listener, input = uv.new_tcp(), uv.new_pipe(false)
  assert(listener:bind("127.0.0.1", port))
  assert(listener:listen(128, function()
    local connection = setmetatable({ proxy = proxy, client = uv.new_tcp(), server = uv.new_tcp(), requests = "",
      replies = "", edits = {}, asked = {}, watched = {} }, Connection)
    listener:accept(connection.client)
    connection.server:connect("127.0.0.1", target, function(failure)
      if failure then
        connection.client:close()
        connection.server:close()
      else
        proxy.connections[connection] = true
        connection:start()
      end
    end)
  end))
  assert(input:open(0))
  input:read_start(function(_, order)
    if not order or order == "stop\n" then
      os.exit(0)
    elseif order == "cut\n" then
      for connection in pairs(proxy.connections) do
        connection:close()
      end
    elseif order == "leader\n" or order == "no leader\n" then
      proxy.is_leaderless = order == "no leader\n"
    end
    assert(io.open(log .. ".done", "w")):close()
  end)
  uv.run()
end

return old_proxy
