--- Admits many readers of one client in one transaction, beside a reader that is at the front.
---
--- Their nodes get that reader's number and token, as after `downgrade`. So they precede every waiting writer, and need
--- no listing. The transaction fails if that reader's node is gone.
local dialects = require "zklua.contender.dialect"
local ephemeral = require "zklua.contender.ephemeral"
local paths = require "zklua.base.path"

local M = { BYTES_MAX = 2 ^ 18 } -- of one transaction: a quarter of the usual limit of a request

--- Returns an upper estimate of the bytes that a reader adds to the transaction.
---@param line zklua.Line
---@return integer
function M.size(line)
  local connection = line.client.connection
  return #(connection.options.chroot or "") + #line.full + #line.id + #(connection.acl or "") + 128
end

--- Returns a place at the front for each call, or none on failure; and whether `first` is still known to be there.
--- After a reconnection it is not, because the nodes may have been deleted while the reply was lost.
---@param first zklua.Ephemeral  the node of the reader at the front
---@param calls zklua.QueuedCall[]
---@return { node: zklua.Ephemeral, id: string }[] places, boolean is_at_front
function M.admit(first, calls)
  local line, places, ids = calls[1].seats --[[@as zklua.Line]], {}, {}
  local client, number = line.client, first.name:sub(#select(3, dialects.shape(first.name)) + 1)
  local transaction = client:transaction():check(first.path)
  for i, call in ipairs(calls) do
    local id, suffix = dialects.new_name(line.words, "read")
    ids[i] = id
    transaction:create(paths.child(first.parent, id .. suffix .. number), call.seats.id, { ephemeral = true })
  end
  if not first.session.alive then
    return places, false
  end
  local connected_at = client.connection.connected_at
  local results, _, _, index = transaction:commit({ deadline = client:never(), repeatable = true })
  local is_at_front = first.session.connected and client.connection.connected_at == connected_at and index ~= 1
  if not results then
    return places, is_at_front
  end
  for i, call in ipairs(calls) do
    local node = ephemeral.settled(ephemeral.expect(client, first.parent, ids[i]), results[1 + i].path,
      results[1 + i].stat)
    node.token = first.czxid
    if is_at_front then
      places[i] = { node = node, id = call.seats.id }
    else
      ephemeral.sweep(client, node)
    end
  end
  return places, is_at_front
end

return M
