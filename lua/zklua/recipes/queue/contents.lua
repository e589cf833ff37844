--- Looks into a queue without taking from it: `size` and `peek`. Neither creates the queue or leaves a watch.
local items = require "zklua.recipes.queue.items"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local listings = require "zklua.recipes.queue.view.listing"

local ALL = 0x7fffffff
local OLDEST = 1024 -- names of ready items that `count` asks for

local contents = {}

-- The first `count` items that are due and not claimed, and the number of all items and of the leased ones.
---@param place zklua.QueuePlace
---@param count integer
---@param deadline number
---@return { free: string[], total: integer, leased: integer }|nil, string|nil, string|nil
local function read(place, count, deadline)
  local lists, message, code = listings.list(place, { deadline = deadline })
  if not lists then
    return nil, message, code
  end
  local listing, claimed, leased, free, scan = lists.items.listing, {}, 0, {}, nil
  for _, name in ipairs(listings.claims(lists.claims)) do
    if listing and items.read(place.layout, name) and listing:contains(name) then
      claimed[name], leased = true, leased + 1
    end
  end
  scan, message, code = listings.scan(place, listing, count > 0 and count + leased or 0, deadline)
  for _, name in ipairs(scan and scan.names or {}) do
    free[#free + 1] = not claimed[name] and name or nil
  end
  return scan and { free = free, total = scan.total, leased = leased }, message, code
end

--- Counts the items that are in `state`, or all.
---@param place zklua.QueuePlace
---@param state "ready"|"delayed"|"leased"|nil
---@param deadline number
---@return integer|nil count, string|nil message, string|nil code
function contents.size(place, state, deadline)
  local found, message, code = read(place, (state == "ready" or state == "delayed") and ALL or 0, deadline)
  if not found then
    return nil, message, code
  end
  local ready, leased = #found.free, found.leased
  return ({ ready = ready, leased = leased, delayed = found.total - leased - ready })[state] or found.total
end

---@class zklua.QueueCounts
---@field ready integer
---@field leased integer
---@field delayed integer
---@field next_due number|nil  of the delayed items, in milliseconds since 1970
---@field first_due number|nil  the same of the ready items that have a due time
---@field oldest string[]  the first of the other ready items, by sequence number

--- Counts the items by state and names the oldest, from their names alone. Unlike `size`, it never writes: the caller
--- supplies the time.
---@param place zklua.QueuePlace
---@param now number  milliseconds since 1970
---@param deadline number
---@return zklua.QueueCounts|nil, string|nil, string|nil
function contents.count(place, now, deadline)
  local lists, message, code = listings.list(place, { deadline = deadline })
  local listing = lists and lists.items.listing
  if not (lists and listing) then
    return lists and { ready = 0, leased = 0, delayed = 0, oldest = {} }, message, code
  end
  local stems, has_times = listing:item_stems()
  local ranks, claims, is_claimed = items.rank(place.layout, stems), listings.claims(lists.claims), {}
  for stem in pairs(ranks) do
    ranks[stem] = 0 -- by age, whatever the priority
  end
  local irregular, due, _, next_due = listing:first_items(has_times and ALL or #claims + OLDEST, ranks, now)
  local regular = listing:count() - #irregular
  local ready = has_times and #due or regular
  local counts = { ready = ready, leased = 0, delayed = regular - ready, next_due = next_due, oldest = {} }
  local function add(item, amount)
    local state = item.due and item.due > now and "delayed" or "ready"
    counts[state] = counts[state] + amount
    return state
  end
  for _, name in ipairs(irregular) do
    local item = items.read(place.layout, name)
    if item and add(item, 1) == "delayed" then
      counts.next_due = math.min(counts.next_due or math.huge, item.due)
    elseif item then
      due[#due + 1] = name
    end
  end
  for _, name in ipairs(claims) do
    local item = items.read(place.layout, name)
    if item and listing:contains(name) then
      add(item, -1)
      counts.leased, is_claimed[name] = counts.leased + 1, true
    end
  end
  for _, name in ipairs(due) do
    local time = name:find("|", 1, true) and (items.read(place.layout, name) or {}).due
    if not is_claimed[name] then
      counts.first_due = time and math.min(time, counts.first_due or time) or counts.first_due
      counts.oldest[#counts.oldest + 1] = not time and name or nil
    end
  end
  return counts
end

-- Returns what `take` would get from the first `count` of `found`; false if that depends on later items. `take` skips
-- a node that cannot be parsed, and requeues the items of a batch behind the others of their priority.
---@param place zklua.QueuePlace
---@param found string[]  in order
---@param count integer
---@param deadline number
---@return zklua.PeekedItem|false|nil item, string|nil message, string|nil code
local function first_of(place, found, count, deadline)
  local batched, priority
  for i = 1, math.min(#found, count) do
    local item = items.read(place.layout, found[i])
    if batched and item.priority ~= priority then
      return batched
    end
    local path = paths.child(place.items, item.name)
    local data, message, code = place.client:get(path, { deadline = deadline })
    if not data and code ~= "NONODE" then
      return nil, message --[[@as string]], code
    end
    local values = data and items.unpack(place.layout, data) or {}
    if #values == 1 then
      return { data = values[1], path = path }
    elseif values[1] and not batched then
      batched, priority = { data = values[1], path = path }, item.priority
    end
  end
  if #found >= count then
    return false
  elseif batched then
    return batched
  end
  return nil, ("EMPTY: queue %s has no item that is due and not leased"):format(place.items), "EMPTY"
end

--- Returns the item that a new consumer would take next.
---@param place zklua.QueuePlace
---@param deadline number
---@return zklua.PeekedItem|nil item, string|nil message, string|nil code
function contents.peek(place, deadline)
  local count = 16 -- other consumers may take the first items before they are read
  while true do
    local result, message, code = read(place, count, deadline)
    if not result then
      return nil, message, code
    end
    local item
    item, message, code = first_of(place, result.free, count, deadline)
    if item then
      return readable.record(item)
    elseif item == nil then
      return nil, message, code
    end
    count = 4 * count
  end
end

return contents
