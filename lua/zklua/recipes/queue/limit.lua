--- The `limit` of a queue. A put reads the number of items first, which may or may not include this client's other puts
--- in flight. It continues if its items fit even with all of those, fails if they do not fit without them, and
--- otherwise reads again.
local closing = require "zklua.base.closing"
local retry = require "zklua.contender.retry"

---@class zklua.QueuePuts  counts the items that one client has sent to one queue
---@field started integer
---@field ended integer

local M = {}

--- Returns the counts that all handles of a queue share. They exist as long as a handle with a limit refers to them.
---@param place zklua.QueuePlace
---@param has_limit boolean
---@return zklua.QueuePuts|nil
function M.puts(place, has_limit)
  local connection = place.client.connection
  if not (has_limit or connection.queue_puts) then
    return nil
  end
  local all, key = connection.queue_puts or setmetatable({}, { __mode = "v" }), place.client:resolve(place.items)
  local puts = all[key] or has_limit and { started = 0, ended = 0 } or nil
  all[key], connection.queue_puts = puts, all
  return puts
end

--- Whether `count` more items fit. If so, the caller must call `commit` without waiting first.
---@param place zklua.QueuePlace
---@param puts zklua.QueuePuts
---@param count integer
---@param limit number
---@param call { deadline: number }
---@return boolean|nil fits, string|nil message, string|nil code
function M.fits(place, puts, count, limit, call)
  local client = place.client
  while true do
    local started, ended = puts.started, puts.ended
    local stat, message, code = client:exists(place.items, call)
    local room = limit - count - (stat and stat.children_count or 0)
    if code == "NOAUTH" then -- a producer that may not read the queue has no limit
      return true
    elseif stat == nil and not retry.passes(client, code) then
      return nil, message --[[@as string]], code
    elseif stat ~= nil and (room < 0 or room >= puts.started - ended) then
      return room >= 0
    elseif stat == nil or puts.ended < started then -- a put outlasts a later read only while it resolves a lost reply
      retry.pause(client, call.deadline)
    end
  end
end

---@param put { puts: zklua.QueuePuts, count: integer, off: function? }
local function close(put)
  put.puts.ended, put.count = put.puts.ended + put.count, 0
  if put.off then
    put.off()
  end
end

--- Commits a put of `count` items, and counts them while it is in flight.
---@param place zklua.QueuePlace
---@param count integer
---@param transaction zklua.Transaction
---@param options zklua.WriteOptions
---@return zklua.TransactionResult[]|nil results, string|nil message, string|nil code, integer|nil index
function M.commit(place, count, transaction, options)
  local puts = M.puts(place, false)
  if not puts then
    return transaction:commit(options)
  end
  local put = { puts = puts, count = count, close = close }
  puts.started, put.off = puts.started + count, place.client.runtime:if_gone(close, put)
  return closing(put, transaction.commit, transaction, options)
end

return M
