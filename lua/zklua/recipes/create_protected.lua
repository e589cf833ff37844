--- The public building blocks of recipes: a protected ephemeral sequential node, its predecessors, and holding it.
---
--- "Protected" is Curator's term: the name contains a UUID, by which the node is found after a lost reply. A node
--- belongs to one session, and nothing here continues on the next. lua/library/zklua.lua has the contract.
local by_caller = require "zklua.base.by_caller"
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local dialects = require "zklua.contender.dialect"
local ephemeral = require "zklua.contender.ephemeral"
local Held = require "zklua.contender.held"
local node_watch = require "zklua.contender.held.node_watch"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local acquire_grace = require "zklua.contender.held.acquire_grace"
local retry = require "zklua.contender.retry"
local sequence_overflow = require "zklua.contender.parents.sequence_overflow"
local sequences = require "zklua.base.sequence"
local wrong = require "zklua.base.wrong"

local CURATOR = assert(dialects.words("curator", "lock"))
local OPTIONS = check.kinds({ container = "boolean" })

---@class zklua.protected.Node: zklua.ProtectedNode
---@field _client zklua.Client
---@field _node zklua.Ephemeral
---@field _sequence integer
---@field _held zklua.Held|nil
---@field _is_listed boolean|nil  a listing has shown the node, and the event loop has not run since
local Node = {}
Node.__index = Node

local M = {}

--- `c:create_protected`.
---@param client zklua.Client
---@param path string  the parent, and the start of the name
---@param data string|table|nil  a table is `options`
---@param options zklua.ProtectedOptions|nil
---@return zklua.ProtectedNode|nil node, string|nil message, string|nil code
function M.new(client, path, data, options)
  if type(data) == "table" and getmetatable(data) == nil and options == nil then
    data, options = nil, data
  end
  paths.check(path, "path", true)
  data = data == nil and client.id or data
  check.value(data, "string", "data")
  local call, message, code = retry.begin(client, "create_protected", path, options, OPTIONS)
  if call then
    message, code = select(2, client.connection:settle("create_protected", path, call.deadline))
  end
  if not call or code then
    return nil, message, code
  end
  client = parents.client_for(client, options and options.container)
  local parent, prefix = path:match("^(.*)/(.*)$")
  local id = dialects.new_name(CURATOR, "lock")
  local node
  node, message, code = ephemeral.make(client, { parent = parent == "" and "/" or parent, id = id, suffix = prefix,
    data = data --[[@as string]], sequential = true }, call.deadline)
  if not node then
    return nil, message, code
  end
  local sequence = sequences.after(id .. prefix, node.name)
  if not sequence or sequences.is_exhausted(sequence) then
    ephemeral.remove(client, node)
    return sequence_overflow.failure(node.parent)
  end
  client.connection:note_created(client:resolve(node.path), true)
  local self = { path = node.path, name = node.name, _client = client, _node = node, _sequence = sequence }
  return (setmetatable(self, Node))
end

---@param self zklua.protected.Node
---@return nil, string message, string code
local function lost(self)
  return nil, ("LOST: protected node %s was deleted"):format(self._node.path), "LOST"
end

-- Whether this program has deleted the node. The server may not have been told yet.
---@param self zklua.protected.Node
---@return boolean
local function is_deleted(self)
  return self._deleted or self._held ~= nil and self._held._over == "released"
end

-- Runs `step` until it has a result, on the node's session only.
---@param self zklua.protected.Node
---@param step function
---@param ... any  arguments of `step`, after `self`
---@return any result, string|nil message, string|nil code
local function persist(self, step, ...)
  local node = self._node
  if is_deleted(self) then
    return lost(self)
  elseif not node.session.alive and not self._client:is_closed() then
    return retry.ended(node.session, "that created " .. node.path)
  end
  return retry.persist(self._client, node.session, "that created " .. node.path, step, self, ...)
end

---@param self zklua.protected.Node
local function forget_listing(self)
  self._is_listed = false
end

-- Lists the siblings once. Returns nothing if they have to be listed again.
---@param self zklua.protected.Node
---@param limits { deadline: number, fail_fast: boolean|nil }
---@return string[]|nil names, string|nil message, string|nil code
local function read_predecessors(self, limits)
  local client, node = self._client, self._node
  local listing, message, code = client:listing(node.parent, limits)
  if not listing and code ~= "NONODE" then
    return nil, message --[[@as string]], code
  elseif not (listing and listing:contains(node.name)) then
    return lost(self)
  end
  for _, name in ipairs(listing:names({ prefix = node.id })) do
    if name ~= node.name then
      -- An attempt that seemed lost has arrived after all. Waiting for it would be a deadlock.
      local deleted
      deleted, message, code = client:delete(paths.child(node.parent, name),
        { missing_ok = true, deadline = limits.deadline, fail_fast = limits.fail_fast, repeatable = by_caller })
      return nil, not deleted and message or nil, code
    end
  end
  self._is_listed = true
  client.runtime.scheduler.daemon(forget_listing, self) -- runs at the task's next wait, even one such as ngx.sleep
  local before = { from = 0, below = self._sequence }
  return (listing:lowest(listing:count(before), before))
end

---@param options zklua.CallOptions|nil
---@return string[]|nil names, string|nil message, string|nil code
function Node:predecessors(options)
  return persist(self, read_predecessors, self._client:limits(options))
end

-- Waits once. Returns nothing if the node has to be read again.
---@param self zklua.protected.Node
---@param path string
---@param event zklua.Event
---@param deadline number
---@return true|nil gone, string|nil message, string|nil code
local function watch(self, path, event, deadline)
  local client, woken = self._client, nil
  -- Unlike `exists`, `get` sets no watch on a missing node.
  local data, message, code = client:get(path, { watch = event, deadline = client:answered(deadline) })
  if code == "NONODE" then
    return true
  elseif data then
    local stat = message --[[@as zklua.Stat]]
    -- A younger node has the predecessor's name if the parent was deleted, with our node, and created again.
    local is_replaced = stat.czxid > self._node.czxid
      and client:exists(self._node.path, { deadline = client:answered(deadline) }) == false
    woken, message, code = event:wait_until(is_replaced and 0 or deadline)
    client:unwatch(path, "data", event)
    if is_replaced then
      return true
    end
  end
  if woken == false then
    return nil, ("TIMEOUT: predecessor %s was not deleted before the timeout"):format(path), "TIMEOUT"
  end
  return nil, message --[[@as string|nil]], code
end

---@param name string
---@param options zklua.WaitOptions|number|nil
---@return true|nil gone, string|nil message, string|nil code
function Node:wait_for(name, options)
  check.value(name, "string", "name")
  local _, sequence = paths.split_sequence(name)
  if name:find("/", 1, true) or not sequence or sequence >= self._sequence then
    wrong(("%q is not a predecessor of %s: pass a name from node:predecessors()"):format(name, self._node.name))
  end
  local client = self._client
  return persist(self, watch, paths.child(self._node.parent, name), client.runtime:event(), client:deadline(options))
end

-- Returns a hold even if the node cannot be read in time, or the caller cannot wait: `held:with` then waits.
---@param self zklua.protected.Node
---@return zklua.Held
local function held_of(self)
  local client, node = self._client, self._node
  if not self._held then
    self._held = Held.new(client, node, { what = "lock", path = node.parent, id = client.id },
      { unwatched = not self._is_listed })
    if not self._is_listed then
      node_watch.follow_now(self._held)
    end
  end
  local runtime, deadline, fail_fast = client.runtime, client.connection:limits()
  if runtime:can_wait() and (node.session.connected or not fail_fast) then
    node_watch.await_first_read(self._held, deadline)
  end
  return self._held
end

local hold = acquire_grace(held_of, function() end) -- the node is the program's to delete

---@param options { grace: zklua.Grace|nil }|nil
---@return zklua.Held
function Node:hold(options)
  if is_deleted(self) then
    wrong(("hold: protected node %s was already deleted; create a new one"):format(self._node.path))
  end
  return hold(self, check.options(options, { grace = "any" }))
end

---@return true|nil ok, string|nil message, string|nil code
function Node:delete()
  if self._client.runtime:postpones(self.delete, self) or is_deleted(self) then
    return true
  end
  self._deleted = true
  if self._held then
    return self._held:release()
  end
  return ephemeral.remove(self._client, self._node)
end

Node.__close = Node.delete

---@return string
function Node:__tostring()
  return ("protected node %s%s"):format(self._node.path, is_deleted(self) and ", deleted" or "")
end

colon(Node, "node")

return M
