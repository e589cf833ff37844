--- A proxy that lists the writes of its clients, and makes the server refuse a chosen one with NOAUTH.
---
--- It replaces that operation by a write to a read-only node. So nothing is applied, and the reply is the server's own,
--- also for a transaction. A write is named by its kind and path, such as "delete /a". It runs on the loop of the spec.
local frames = require("support.frames")
local uv = require("luv")

local M = {}

local READ_ONLY = "/zookeeper/config"
local SET, CHECK, MULTI, RECONFIG = 5, 13, 14, 16
local REFUSED_RECORD = frames.string(READ_ONLY) .. frames.string("") .. frames.i32(-1)

-- The kind of each operation, and the fields of its record: s is a string, a an ACL, and a digit that many bytes.
local OPERATIONS = {
  [1] = { "create", "ssa4" }, [15] = { "create", "ssa4" }, [19] = { "create", "ssa4" }, [21] = { "create", "ssa48" },
  [2] = { "delete", "s4" }, [SET] = { "set", "ss4" }, [7] = { "set_acl", "sa4" }, [CHECK] = { "check", "s4" },
  [RECONFIG] = { "reconfig", "sss8" },
}

-- Returns the position after a record.
local function skip(body, at, fields)
  for field in fields:gmatch(".") do
    if field == "a" then
      at = skip(body, at + 4, ("4ss"):rep(frames.read_i32(body, at)))
    else
      at = field == "s" and select(2, frames.read_string(body, at)) or at + tonumber(field)
    end
  end
  return at
end

local Proxy = {}
Proxy.__index = Proxy

--- Starts a new list of writes. From now on, `refused` is refused from its nth occurrence on, as a changed ACL would.
---@param name_of fun(kind: string, path: string): string  names a write in the same way in each run
---@param refused { name: string, nth: integer }|nil
function Proxy:begin(name_of, refused)
  self._name_of, self._refused, self._seen = name_of, refused, {}
  self.applied, self.refusals = {}, 0
end

-- Returns the operation and record to send instead, and the position after the original. Adds the write to `writes`.
function Proxy:_filter(op, body, at, writes)
  local kind, after = OPERATIONS[op][1], skip(body, at, OPERATIONS[op][2])
  if op ~= CHECK then
    local name = self._name_of(kind, op == RECONFIG and READ_ONLY or frames.read_string(body, at))
    self._seen[name] = (self._seen[name] or 0) + 1
    writes[#writes + 1] = { name = name, nth = self._seen[name] }
    if self._refused and self._refused.name == name and self._seen[name] >= self._refused.nth then
      self.refusals = self.refusals + 1
      return SET, REFUSED_RECORD, after
    end
  end
  return op, body:sub(at, after - 1), after
end

-- Returns the request to send instead, and its writes.
function Proxy:_request(body)
  local op, writes = frames.read_i32(body, 5), {}
  if op == MULTI then
    local parts, at = { body:sub(1, 8) }, 9
    while body:byte(at + 4) == 0 do
      local part, record
      part, record, at = self:_filter(frames.read_i32(body, at), body, at + 9, writes)
      parts[#parts + 1] = frames.i32(part) .. "\0" .. frames.i32(-1) .. record
    end
    return table.concat(parts) .. frames.multi_end, writes
  elseif OPERATIONS[op] then
    local new_op, record = self:_filter(op, body, 9, writes)
    return body:sub(1, 4) .. frames.i32(new_op) .. record, writes
  end
  return body, writes
end

-- Passes each frame after the handshake through `filter`. A four-letter command and its answer pass unchanged.
local function pump(link, from, to, filter)
  local kept, is_first = "", true
  from:nodelay(true)
  from:read_start(function(_, bytes)
    if not bytes then
      from:read_stop()
      return to:shutdown()
    end
    link.is_text = link.is_text or is_first and kept == "" and bytes:find("^%l")
    if link.is_text then
      return to:write(bytes)
    end
    local bodies
    bodies, kept = frames.split(kept .. bytes)
    for _, body in ipairs(bodies) do
      to:write(frames.frame(is_first and body or filter(body)))
      is_first = false
    end
  end)
end

function Proxy:_accept(port)
  local client, server, link, pending = uv.new_tcp(), uv.new_tcp(), {}, {}
  self._handles[#self._handles + 1], self._handles[#self._handles + 2] = client, server
  self._handles[1]:accept(client)
  server:connect("127.0.0.1", port, function(failure)
    if failure then
      return
    end
    pump(link, client, server, function(body)
      local request, writes = self:_request(body)
      pending[body:sub(1, 4)] = writes[1] and { writes = writes, is_multi = frames.read_i32(body, 5) == MULTI }
      return request
    end)
    pump(link, server, client, function(body)
      local request = pending[body:sub(1, 4)]
      if request and frames.read_i32(body, 13) == 0 and not (request.is_multi and frames.read_i32(body, 17) == -1) then
        self.applied[#self.applied + 1] = request.writes
      end
      return body
    end)
  end)
end

function Proxy:stop()
  for _, handle in ipairs(self._handles) do
    handle:close()
  end
end

--- Starts a proxy for `server`. Its field `applied` has a list of { name, nth } for each request that has succeeded,
--- and `refusals` counts the refused operations.
---@param server { port: integer }
function M.start(server)
  local listener = uv.new_tcp()
  local self = setmetatable({ _handles = { listener } }, Proxy)
  assert(listener:bind("127.0.0.1", 0))
  assert(listener:listen(128, function() self:_accept(server.port) end))
  self.connect_string = "127.0.0.1:" .. listener:getsockname().port
  return self
end

return M
