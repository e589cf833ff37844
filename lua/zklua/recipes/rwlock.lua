--- Many readers or one writer, in order of arrival: two locks that know each other.
---
--- Guarantees: as the server sees it, nobody is inside with a writer; who comes after a writer that
--- waits, waits behind it, so none of them starves. Does not guarantee: as lock.lua.
---
--- Errors, connection loss, cancellation, loss: as lock.lua. A departure wakes the next writer, or all
--- readers up to it, spread over a hundredth of a second; each asks once. `downgrade` costs two
--- requests.
local colon = require "zklua.base.colon"
local dialects = require "zklua.contender.dialect"
local ephemeral = require "zklua.contender.ephemeral"
local Held = require "zklua.contender.held"
local locks = require "zklua.recipes.lock"
local paths = require "zklua.base.path"

local RWLock = {}
RWLock.__index = RWLock
local WriteHeld = {} -- what a writer holds
local write_meta = Held.extend(WriteHeld)

local M = {}

---@param options zklua.LockOptions|nil
function M.new(client, path, options)
  local self = setmetatable({ _read = locks.of_kind(client, path, options, "read"),
    _write = locks.of_kind(client, path, options, "write") }, RWLock)
  local writers = self._write._line
  writers.held_options, writers.readers = { meta = write_meta }, self._read._line
  return self
end

function RWLock:read()
  return self._read
end

function RWLock:write()
  return self._write
end

function RWLock:__tostring()
  return "rwlock " .. self._read._line.path
end

--- Lets other readers in, and goes on as one of them. Its node has the writer's number, as that of a
--- reader inside its own writer has with Curator: so it stands before all who wait. Its token is the
--- writer's, too: theirs would be smaller than one of now.
---@return true|nil, string|nil message, string|nil code
function WriteHeld:downgrade()
  local client, old, readers = self._client, self._node, self._of.readers
  if not readers then
    return true -- it reads already
  end
  client.runtime:must_wait("held:downgrade")
  local id, suffix = dialects.new_name(readers.words, "read")
  local _, _, prefix = dialects.shape(old.name)
  local number = old.name:sub(#prefix + 1)
  local node = ephemeral.expect(client, old.parent, id)
  local path, stat, code = self:create(paths.child(old.parent, id .. suffix .. number), readers.id,
    { ephemeral = true, repeatable = true })
  if not path then
    ephemeral.sweep(client, node)
    return nil, stat, code
  end
  node.token = self.token
  return self:_move(ephemeral.settled(node, path, stat), readers)
end

colon(RWLock, "rwlock")
colon(WriteHeld, "held")

return M
