--- Lists a queue, and finds its first items. The listing is scanned in C, so only those become Lua strings.
---
--- A child that may be an item of another program's queue is FOREIGN: it would wait for ever, and the queue would seem
--- to be empty.
local clock = require "zklua.recipes.queue.clock"
local items = require "zklua.recipes.queue.items"
local retry = require "zklua.contender.retry"
local sequence_overflow = require "zklua.contender.parents.sequence_overflow"

local WITHOUT_WORKERS = { prefix = "_c_", containing = "-worker", others = true }

local listings = {}

---@alias zklua.QueueList { listing: zklua.core.Listing?, stat: zklua.Stat?, code: string? }

---@class zklua.QueueScan
---@field names string[]  the first items that are due, claimed or not, in order
---@field total integer  the number of all items
---@field czxids table<string, number>  of the items below an exhausted counter, where names repeat
---@field has_times boolean|nil  an item has a due time
---@field now number|nil  the server's time, if it was needed
---@field delayed (fun(): string?, number?)|nil  the items that become due within `ahead`; irregular ones are in `names`
---@field soonest number|nil  the next due time after those

--- The names of the claims and tickets in a listing of their parent.
---@param list zklua.QueueList
---@return string[]
function listings.claims(list)
  return list.listing and list.listing:names(WITHOUT_WORKERS) or {}
end

--- Lists the claims and then the items: if a claim is deleted in between, its watch fires. Missing parents are created
--- only for a watch.
---@param place zklua.QueuePlace
---@param limit zklua.GetOptions
---@return { claims: zklua.QueueList, items: zklua.QueueList }|nil, string|nil message, string|nil code
function listings.list(place, limit)
  local parents = { place.claims, place.items }
  local lists, message, code = place.client:listings(parents, limit, parents)
  for i, list in ipairs(lists or {}) do
    if list.code == "NONODE" and limit.watch then
      message, code = select(2, retry.ensure(place.client, parents[i], limit.deadline))
      if code then
        return nil, message, code
      end
      return listings.list(place, limit)
    elseif list.code and list.code ~= "NONODE" then
      return nil, ("%s: cannot read queue %s (children %s)"):format(list.code, place.items, parents[i]), list.code
    end
  end
  return lists and { claims = lists[1], items = lists[2] }, message, code
end

-- Adds the names that the scan in C cannot order.
---@param place zklua.QueuePlace
---@param scan zklua.QueueScan
---@param irregular string[]
---@param time number  items that are due later are left out
---@return table[]|nil due, string|nil message, string|nil code
local function read_irregular(place, scan, irregular, time)
  local due = {}
  for _, name in ipairs(irregular) do
    local item = items.read(place.layout, name)
    local theirs = not item and items.foreign(name)
    if theirs then
      return nil, ("FOREIGN: %s/%s is an item in another dialect; use dialect = %s"):format(
        place.items, name, theirs), "FOREIGN"
    elseif not item then
      scan.total = scan.total - 1
    elseif item.due and item.due > time then
      scan.soonest, scan.has_times = math.min(scan.soonest or math.huge, item.due), true
    else
      due[#due + 1] = item
    end
  end
  return due
end

--- Finds the first `count` items that are due, or will be within `ahead` milliseconds. With 0 it only counts.
---@param place zklua.QueuePlace
---@param listing zklua.core.Listing|nil
---@param count integer
---@param deadline number
---@param ahead number|nil
---@return zklua.QueueScan|nil, string|nil message, string|nil code
function listings.scan(place, listing, count, deadline, ahead)
  local scan, stems = { names = {}, total = 0, czxids = {} }, nil
  if not listing then
    return scan
  end
  stems, scan.has_times = listing:item_stems()
  local ranks, due, message, code = items.rank(place.layout, stems), nil, nil, nil
  repeat -- again if only an irregular name has a time
    if scan.has_times and count > 0 then
      scan.now, message, code = clock.now(place.client, deadline)
    end
    local time = scan.now and scan.now + (ahead or 0) or 0
    local irregular, names, _, soonest, delayed = listing:first_items(count, ranks, scan.now or 0, time)
    scan.names, scan.delayed, scan.soonest, scan.total = names, delayed, soonest, listing:count()
    if not code then
      due, message, code = read_irregular(place, scan, irregular, time)
    end
  until code or count == 0 or scan.now or not scan.has_times
  if not code and count > 0 and due and due[1] then
    message, code = select(2, sequence_overflow.read_ages(place.client, place.items, due, deadline))
    for _, name in ipairs(scan.names) do
      due[#due + 1] = items.read(place.layout, name)
    end
    table.sort(due, items.before)
    for i = 1, math.min(count, #due) do
      scan.names[i], scan.czxids[due[i].name] = due[i].name, due[i].czxid
    end
  end
  return not code and scan or nil, code and message --[[@as string]], code
end

return listings
