--- Skips the items that a worker cannot read, count or dead-letter, so that they neither end it nor delay other items.
--- They stay in the queue, where another worker may succeed, and this one tries them again in rounds.

local ROUND, ROUND_EACH = 10, 0.05 -- seconds of a round: at least, and for each skipped item
local SKIPPED_MAX = 10000 -- items; more are a fault of the whole queue

---@class zklua.QueueFaultyItems
---@field names table<string, true>  the items of this round
---@field count integer
---@field logged table<string, true>  those of the round before
---@field last { message: string, code: string }|nil
---@field timer zklua.Task|nil

--- A queue's handle, with the private members that a worker uses.
---@class zklua.WorkedQueue: zklua.Queue
---@field _client zklua.Client
---@field _path string
---@field _place zklua.QueuePlace
---@field _consumer zklua.QueueConsumer
---@field _closed zklua.Flag
---@field _faults zklua.QueueFaultyItems|nil
---@field _id string
---@field _take fun(self: zklua.WorkedQueue, wait: number, take: zklua.QueueTake?): zklua.QueueItem?, string?, string?
---@field _is_closed fun(self: zklua.WorkedQueue): boolean

local M = {}

--- The errors of a write that the item's size, ACL or children can cause.
M.OF_ITEM = { NOAUTH = true, LIMIT = true, QUOTAEXCEEDED = true, NOTEMPTY = true }

--- Ends the round, so that all items can be taken again.
---@param queue zklua.WorkedQueue
function M.clear(queue)
  local faults = queue._faults
  if faults and faults.timer then
    faults.timer:cancel()
    queue._faults = { names = {}, count = 0, logged = faults.names }
    queue._consumer:skip(nil)
  end
end

--- The error of an item that is skipped now. A worker that has run no item reports it, since the queue is not empty.
---@param queue zklua.WorkedQueue
---@return { message: string, code: string }|nil
function M.last(queue)
  return queue._faults and queue._faults.last
end

---@param queue zklua.WorkedQueue
---@param faults zklua.QueueFaultyItems
local function run_round(queue, faults)
  local runtime = queue._client.runtime
  local began = runtime:now()
  repeat
    local count = faults.count
    runtime:sleep(math.max(0, began + ROUND + ROUND_EACH * count - runtime:now()))
  until faults.count == count
  if queue._faults == faults then
    M.clear(queue)
  end
end

--- Skips an item. Returns false; or nil, message and code if there are too many.
---@param queue zklua.WorkedQueue
---@param name string
---@param action string  what has failed
---@param message string
---@param code string
---@return false|nil, string|nil message, string|nil code
function M.skip(queue, name, action, message, code)
  local faults = queue._faults or { names = {}, count = 0, logged = {} }
  queue._faults, faults.timer = faults, faults.timer or queue._client.runtime:daemon(run_round, queue, faults)
  if faults.names[name] then -- until now it was only put last, which saves a listing for each item
    for skipped in pairs(faults.names) do
      queue._consumer:skip(skipped)
    end
    return false
  elseif faults.count == SKIPPED_MAX then
    return nil, ("%s; %d other items have faults too"):format(message, SKIPPED_MAX), code
  elseif not faults.logged[name] then
    queue._client.connection:log("warning", ("item %s/%s is skipped, because it cannot be %s: %s; correct that, or "
      .. "remove the item"):format(queue._place.items, name, action, message))
  end
  faults.names[name], faults.count, faults.last = true, faults.count + 1, { message = message, code = code }
  return false
end

return M
