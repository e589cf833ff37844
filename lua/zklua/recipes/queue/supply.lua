--- The items of a queue that are due and were free at the last reading, in order.
---
--- One reading serves many takes. A name in it may be stale, which the claim finds out. A reading is used for a moment
--- only, because a more urgent item may have come; that of a long queue for longer, since it costs more.
--- An item that this client has given back in this round lets the others go first, so that an item which always
--- fails blocks no other. A round ends when every item had its turn, or after ROUND items.
local exhausted = require "zklua.contender.exhausted"
local items = require "zklua.recipes.queue.items"
local reading = require "zklua.recipes.queue.reading"
local sequence = require "zklua.base.sequence"

local ROUND = 128 -- items
local KEPT_MIN, KEPT_MAX = 128, 16384 -- items kept from one reading; doubled while they do not last
local FRESH = 0.1 -- seconds for which a reading is used at least
local FRESH_EACH = 1e-4 -- and for so many for each name that was read
local MISS = 1000 -- names that cost about as much to list as one claim that fails
local EFFORT_MAX = 6 -- see the field `effort`
local ATTEMPTS_MAX, CLAIMS_MAX = 256, 1024 -- attempts that are sent together, and claims in all of them

---@class zklua.QueueSupply
---@field source zklua.QueueSource
---@field private kept table[]  as in zklua.QueueReading; `is_used` marks those that are no longer offered
---@field private next integer  the first of them that may not be used
---@field private claimed table<string, boolean>  the names of the claims at the reading
---@field private had table<string, number|true>  the items that were given back in this round, with their czxids
---@field private had_count integer  items handed out in this round
---@field covered integer  how many of the first items were claimed at the reading
---@field private misses integer  items that other consumers had taken, since the last claim or reading
---@field private is_behind boolean|nil  other consumers were ahead at the last claim
---@field private free integer|nil  how many items the last attempt found free, before one that was taken
---@field private effort number  claims to try at once, as recent races have needed; each lost race doubles it
---@field losses integer  races lost in a row
local Supply = {}
Supply.__index = Supply

local M = {}

---@param source zklua.QueueSource
---@return zklua.QueueSupply
function M.new(source)
  return setmetatable({ source = source, kept = {}, next = 1, keeps = KEPT_MIN, size = 0, stale_at = 0, misses = 0,
    losses = 0, effort = 1, covered = 0, claimed = {}, had = {}, had_count = 0 }, Supply)
end

-- Those of `found` that were not given back in this round; all of them, when that begins a new one. Below an exhausted
-- counter a new item can have the name of an earlier one.
local function in_turn(self, found)
  local waiting = {}
  for _, item in ipairs(self.had_count < ROUND and next(self.had) and found or {}) do
    local czxid = self.had[item.name]
    waiting[#waiting + 1] = (not czxid or item.czxid and czxid ~= true and item.czxid ~= czxid) and item or nil
  end
  if waiting[1] then
    return waiting
  end
  self:reset()
  return found
end

--- Discards the reading and begins a new round.
function Supply:reset()
  self.stale_at, self.had, self.had_count = 0, {}, 0
end

--- Lets the other items go before this one, in this round.
---@param name string
---@param czxid number|nil
function Supply:put_last(name, czxid)
  self.had[name] = czxid or true
end

--- Begins at the front of the queue again, if an item was put last.
function Supply:rewind()
  if next(self.had) then
    self:reset()
  end
end

--- Reads the queue. Returns whether it has an item and, if not, when the next delayed one is due.
---@param watch table|nil  an event that is set when the items or the claims change
---@return boolean|nil found, number|string|nil next_at_or_message, string|nil code
function Supply:refill(watch)
  local client = self.source.client
  local ran_out = client.runtime:now() < self.stale_at and #self.kept == self.keeps
  self.keeps = math.max(KEPT_MIN, math.min(KEPT_MAX, ran_out and 2 * self.keeps or math.floor(self.keeps / 2)))
  self.stale_at = 0
  -- Some of the first items may have had their turn.
  local result, message, code =
    reading.read(self.source, self.keeps + (next(self.had) and ROUND or 0), client:never(), watch)
  if not result then
    return nil, message, code
  end
  local found = in_turn(self, result.found)
  if not result.is_sorted then
    table.sort(found, items.before)
  end
  for i = #found, self.keeps + 1, -1 do
    found[i] = nil
  end
  self.kept, self.next, self.size, self.claimed, self.misses = found, 1, result.size, result.claimed, 0
  self.covered = result.covered or 0
  self.is_behind, self.free, self.losses = false, nil, found[1] and self.losses or 0
  self.stale_at = client.runtime:now() + math.max(FRESH, FRESH_EACH * result.size)
  return found[1] ~= nil, result.next_at
end

-- The first `count` items that are not used, as far as they have one priority; none if the reading is stale.
local function first_items(self, count)
  local kept, found = self.kept, {}
  while kept[self.next] and kept[self.next].is_used do
    self.next = self.next + 1
  end
  for i = self.next, self.source.client.runtime:now() < self.stale_at and #kept or 0 do
    if #found == count or kept[i].priority ~= kept[self.next].priority then
      break
    end
    found[#found + 1] = not kept[i].is_used and kept[i] or nil
  end
  return found
end

-- Other consumers take items in order too, so they have every item of a priority up to the last claim that is newer
-- than the reading. Passes over those; returns whether there were any.
local function pass_claimed(self, first, claims)
  for i = #claims, 1, -1 do
    local last = not self.claimed[claims[i]] and items.read(self.source.layout, claims[i])
    if last and last.priority == first.priority and not sequence.is_exhausted(last.sequence) then
      local kept, from = self.kept, self.next
      while kept[self.next] and kept[self.next].priority == last.priority
        and not exhausted.before(last, kept[self.next]) do
        self.next, self.misses = self.next + 1, 0
      end
      return self.next > from
    end
  end
  return false
end

--- Returns whether the reading still has an item to offer. While other consumers are ahead, it first lists the claims
--- to see how far they are, which is cheap however long the queue is.
---@return boolean|nil has_items, string|nil message, string|nil code
function Supply:catch_up()
  local source, first = self.source, first_items(self, 1)[1]
  if not (first and self.is_behind) then
    return first ~= nil
  end
  local claims, message, code = source.client:names_below(source.claims, { deadline = source.client:never() })
  if not claims then
    return nil, message, code
  end
  self.is_behind = pass_claimed(self, first, claims)
  return first_items(self, 1)[1] ~= nil
end

--- Offers a batch of at most `wanted` items. After lost races it adds later ones, one for each further attempt.
---@param wanted integer
---@param attempts_max number
---@return string[] names, integer batch_size
function Supply:offer(wanted, attempts_max)
  local attempts = math.max(1, math.floor(math.min(self.effort * 2 ^ self.losses / wanted, ATTEMPTS_MAX, attempts_max)))
  local size, names = math.min(wanted, self.free or wanted, math.floor(CLAIMS_MAX / attempts)), {}
  self.offered = first_items(self, size + attempts - 1)
  for i, item in ipairs(self.offered) do
    names[i] = item.name
  end
  return names, math.min(size, #names)
end

--- Notes what became of the last offer.
---@param outcome zklua.ClaimOutcome
function Supply:settle(outcome)
  local ours, free = {}, nil
  for _, claim in ipairs(outcome.claims) do
    ours[claim.name] = true
  end
  for i, item in ipairs(self.offered) do
    if ours[item.name] or i == 1 and outcome.unreadable == item.name and not outcome.claims[1] then
      item.is_used, self.had_count = true, self.had_count + 1
    elseif outcome.taken[item.name] then
      item.is_used, self.misses, free = true, self.misses + 1, free or i - 1
    elseif outcome.unreadable == item.name then
      free = free or i - 1
    end
  end
  self.free = free ~= 0 and free or nil
  if free then
    self.is_behind, self.losses = free == 0, self.losses + 1
  end
  if outcome.claims[1] then
    self.effort = math.max(1, math.min(EFFORT_MAX, self.effort * (self.losses > 0 and 2 or 0.8)))
    self.losses, self.misses = 0, 0
  elseif outcome.is_stale then
    self:reset()
  elseif self.misses > 1 and self.misses * MISS > self.size then -- a reading is cheaper than more attempts
    self.stale_at = 0
  end
end

--- This client has added an item: the next take reads again if it may have to go first.
---@param prefix string  its name without the number
function Supply:added(prefix)
  local last, item = self.kept[#self.kept], items.read(self.source.layout, prefix .. "0000000000")
  if last and item and item.priority < last.priority then
    self.stale_at = 0
  end
end

return M
