--- For old_proxy.lua: turns the replies of a current server into those of ClickHouse Keeper.
---
--- * A failed part of a multiRead keeps its opcode, has the code in its header, and has no record. A part that the ACL
---   forbids fails the whole request.
--- * A sequential create fires the data watches of the requested prefix, not those of the new node.
--- * The ACL of a node that is open to all is empty.
--- * A write to a node's data raises the `cversion` of its parent.
--- * The session timeout is at least 10 s. The handshake has no readOnly byte, and closeSession gets no reply.
---
--- Only writes that pass through the proxy have these effects.
local frames = require("support.frames")

local i32, read_i32, read_string = frames.i32, frames.read_i32, frames.read_string

local CREATE, EXISTS, GET, SET, GET_ACL, SET_ACL, CHILDREN, CHILDREN2 = 1, 3, 4, 5, 6, 7, 8, 12
local MULTI, MULTI_READ, CLOSE = 14, 22, -11
local ERROR, NO_NODE, NO_AUTH = -1, -101, -102
local WATCH_XID, CREATED, DELETED, CHILDREN_CHANGED = -1, 1, 2, 4
local REPLY_SIZE, PART_SIZE, STAT_SIZE = 16, 9, 68 -- the first two are headers
local TIMEOUT_MIN = 10000
local OPEN = frames.acl({ { perms = 31, scheme = "world", id = "anyone" } })
local ENDS_WITH_STAT = { [EXISTS] = true, [GET] = true, [SET] = true, [GET_ACL] = true, [SET_ACL] = true,
  [CHILDREN2] = true }

local Keeper = {}
Keeper.__index = Keeper

local function read_zxid(bytes, at)
  return read_i32(bytes, at) * 2 ^ 32 + read_i32(bytes, at + 4) % 2 ^ 32
end

-- Adds the writes to the children of `path` to the stat at the end of `record`.
local function count_writes(self, path, record)
  local at, count = #record - STAT_SIZE + 1, 0
  for _, zxid in ipairs(self.writes[path] or {}) do
    count = count + (zxid >= read_zxid(record, at) and 1 or 0)
  end
  return record:sub(1, at + 35) .. i32(read_i32(record, at + 36) + count) .. record:sub(at + 40)
end

-- Applies the side effects of a successful operation. Returns its record.
local function convert(self, operation, record)
  local op, path = operation.op, operation.path
  if op == SET and path ~= "/" then
    local parent = path:match("^(.+)/") or "/"
    self.writes[parent] = self.writes[parent] or {}
    table.insert(self.writes[parent], read_zxid(record, 9))
  elseif op == GET_ACL and record:sub(1, -STAT_SIZE - 1) == OPEN then
    record = i32(0) .. record:sub(-STAT_SIZE)
  elseif operation.is_sequential then
    for connection in pairs(self.connections) do
      if connection.watched[path] then
        connection.watched[path] = nil
        connection.client:write(frames.watch_event(CREATED, path))
      end
    end
  end
  return ENDS_WITH_STAT[op] and count_writes(self, path, record) or record
end

-- Returns the position after the record at `at` of a part of a multi or multiRead.
local function skip_record(body, at, op)
  if op == ERROR then
    return at + 4
  elseif op == CREATE or op == GET then
    at = select(2, read_string(body, at))
  elseif op == CHILDREN then
    local count = read_i32(body, at)
    at = at + 4
    for _ = 1, count do
      at = select(2, read_string(body, at))
    end
  end
  return at + (ENDS_WITH_STAT[op] and STAT_SIZE or 0)
end

local function convert_parts(self, request, body)
  local parts, at = { body:sub(1, REPLY_SIZE) }, REPLY_SIZE + 1
  for i, operation in ipairs(request.operations) do
    local op, code = read_i32(body, at), read_i32(body, at + 5)
    local after = skip_record(body, at + PART_SIZE, op)
    if op ~= ERROR then
      parts[i + 1] = frames.multi_result(op, convert(self, operation, body:sub(at + PART_SIZE, after - 1)))
    elseif request.op == MULTI then
      return body
    elseif code == NO_AUTH then
      return body:sub(1, 12) .. i32(code)
    else
      parts[i + 1] = i32(operation.op) .. "\0" .. i32(code)
    end
    at = after
  end
  return table.concat(parts) .. frames.multi_end
end

-- Returns whether Keeper would send this event.
local function passes(self, connection, body)
  local kind, path = read_i32(body, REPLY_SIZE + 1), read_string(body, REPLY_SIZE + 9)
  if kind == CREATED and self.prefixes[path:match("^(.*)%d%d%d%d%d%d%d%d%d%d$") or ""] then
    return false
  elseif kind == CHILDREN_CHANGED then
    return true
  end
  local is_watched = connection.watched[path]
  connection.watched[path] = nil
  return is_watched or kind == DELETED -- a deletion fires child watches too
end

--- Returns the ConnectRequest for the current server: always for a new session.
---@param body string
---@return string
function Keeper.connect_request(_, body)
  return body:sub(1, 12) .. i32(math.max(read_i32(body, 13), TIMEOUT_MIN)) .. frames.i64(0) .. body:sub(25)
end

--- Notes a request that goes on to the current server.
---@param connection table
---@param body string
---@param operations { op: integer, path: string|nil, is_sequential: boolean|nil }[]
function Keeper:request(connection, body, operations)
  local op = read_i32(body, 5)
  connection.asked[read_i32(body, 1)] = { op = op, operations = operations,
    sets_watch = (op == EXISTS or op == GET) and body:byte(-1) == 1 }
  for _, operation in ipairs(operations) do
    if operation.is_sequential then
      self.prefixes[operation.path] = true -- the event may come before the reply
    end
  end
end

--- Returns what Keeper sends in place of a frame of the current server; nil for nothing.
---@param connection table
---@param body string
---@return string|nil
function Keeper:reply(connection, body)
  if not connection.is_granted then
    connection.is_granted = true
    return body:sub(1, 36)
  end
  local xid, code = read_i32(body, 1), read_i32(body, 13)
  local request = connection.asked[xid]
  connection.asked[xid] = nil
  if xid == WATCH_XID then
    return passes(self, connection, body) and body or nil
  elseif not request then
    return body
  elseif request.sets_watch and (code == 0 or code == NO_NODE and request.op == EXISTS) then
    connection.watched[request.operations[1].path] = true
  end
  if request.op == CLOSE then
    return nil
  elseif code ~= 0 then
    return body
  elseif request.op == MULTI or request.op == MULTI_READ then
    return convert_parts(self, request, body)
  end
  return body:sub(1, REPLY_SIZE) .. convert(self, request.operations[1], body:sub(REPLY_SIZE + 1))
end

local old_keeper = {}

--- `connections` is the proxy's set. Each has the socket `client`, and our tables `asked` and `watched`.
---@param connections table<table, boolean>
function old_keeper.new(connections)
  return setmetatable({ connections = connections, writes = {}, prefixes = {} }, Keeper)
end

return old_keeper
