--- The servers of a session. Each address of a host name counts as one.
---
--- The core gets a name once for each of its addresses. Every attempt looks the name up again. An entry keeps its
--- address while the name has it, and otherwise takes one that no other entry has. So only a name that gains addresses
--- changes the core's list. That never shrinks: an entry that is left over shares an address.
local connect_string = require "zklua.session.connect_string"
local core = require "zklua.core"

---@class zklua.ServerList
---@field transports table[]  one for each entry; see driver.lua
---@field entries string[]  the core's endpoints
---@field _connection zklua.Connection
---@field _known table<string, table[]>  the transports of each endpoint
---@field _on_growth fun()
---@field _rotation integer|nil
local List = {}
List.__index = List

local M = {}

---@param connection zklua.Connection
---@param endpoints string[]
---@param on_growth fun()  called when a lookup has added entries
---@return zklua.ServerList
function M.new(connection, endpoints, on_growth)
  local self = setmetatable({ _connection = connection, _known = {}, _on_growth = on_growth }, List)
  self:replace(endpoints)
  return self
end

--- Returns a random number that spreads clients over the addresses of a name.
---@return integer
function List:rotation()
  self._rotation = self._rotation or tonumber(core.random_hex(3), 16)
  return self._rotation
end

---@param address string
---@return boolean
local function is_ipv6(address)
  return address:find(":", 1, true) ~= nil
end

-- Returns the position, from 0, of the address for an entry's next attempt. The family that the system prefers comes
-- first, as in src/lua/lookup.c.
---@param self zklua.ServerList
---@param transport table
---@param ordinal integer  of the entry among those of its name, from 0
---@param addresses string[]
---@return integer
local function choose(self, transport, ordinal, addresses)
  local count, owners = #addresses, {}
  local first, preferred_count = ordinal % count, 1
  while preferred_count < count and is_ipv6(addresses[preferred_count + 1]) == is_ipv6(addresses[1]) do
    preferred_count = preferred_count + 1
  end
  if preferred_count > 1 and first < preferred_count then
    first = (first + self:rotation()) % preferred_count
  end
  for _, other in ipairs(self._known[transport.endpoint] or {}) do
    if other.address then
      owners[other.address] = other
    end
  end
  local free
  for i = first, first + count - 1 do
    local owner = owners[addresses[i % count + 1]]
    if owner == transport then
      return i % count
    end
    free = free or not owner and i % count
  end
  transport.address = free and addresses[free + 1]
  return free or first
end

-- The session's link has connected to `address`, which may have been another entry's.
---@param self zklua.ServerList
---@param transport table
---@param address string
local function claim(self, transport, address)
  for _, other in ipairs(self._known[transport.endpoint] or {}) do
    other.address = other.address ~= address and other.address
  end
  transport.address = address
end

-- Looks up the names without known addresses in the background: the name server may be down when they are needed.
---@param self zklua.ServerList
local function prefetch(self)
  local scheduler = self._connection.runtime.scheduler
  for _, transport in ipairs(scheduler.prefetch and self.transports[2] and self.transports or {}) do
    if transport.host then
      scheduler.prefetch(transport.host)
    end
  end
end

local grow

---@param self zklua.ServerList
---@param endpoint string
---@param earlier table[]|nil  transports of the endpoint that may be used again
local function append(self, endpoint, earlier)
  local known, connection = self._known[endpoint] or {}, self._connection
  local kind, ordinal = connect_string.kind(endpoint), #known
  local transport = earlier and earlier[ordinal + 1]
    or require("zklua.session." .. kind).transport(connection.runtime, endpoint, connection)
  if kind == "tcp" then
    function transport.assign_address(addresses)
      grow(self, endpoint, #addresses)
      return choose(self, transport, ordinal, addresses)
    end
    function transport.claim(address)
      claim(self, transport, address)
      prefetch(self)
    end
  end
  self._known[endpoint], known[ordinal + 1] = known, transport
  self.entries[#self.entries + 1], self.transports[#self.transports + 1] = endpoint, transport
end

-- Gives an endpoint at least `count` entries, as far as the list has room. Returns whether it has added any.
---@param self zklua.ServerList
---@param endpoint string
---@param count integer
---@param earlier table[]|nil
---@return boolean
local function fill(self, endpoint, count, earlier)
  local known, before = self._known[endpoint], #self.entries
  while known and #known < count and #self.entries < connect_string.ENDPOINTS_MAX do
    append(self, endpoint, earlier)
  end
  return #self.entries > before
end

---@param self zklua.ServerList
---@param endpoint string
---@param count integer
function grow(self, endpoint, count)
  if fill(self, endpoint, count) then
    self._on_growth()
  end
end

--- Replaces the endpoints. One that stays keeps its entries.
---@param endpoints string[]
function List:replace(endpoints)
  local before = self._known
  self._known, self.entries, self.transports = {}, {}, {}
  for _, endpoint in ipairs(endpoints) do
    append(self, endpoint, before[endpoint])
  end
  for _, endpoint in ipairs(endpoints) do
    fill(self, endpoint, #(before[endpoint] or {}), before[endpoint])
  end
  prefetch(self)
end

return M
