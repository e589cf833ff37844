--- Weighted consistent hashing. A key hashes to one of a fixed number of slots, and a slot belongs to one instance.
---
--- Each instance has an endless sequence of pseudo-random slots, which depends only on its address and port. It claims
--- them one after another, at a rate in proportion to its weight, and the earliest claim on a slot wins. So every
--- process computes the same owners, and an instance that joins or leaves changes only the slots that it wins or held.
---
--- A hash ring would have to be sorted as a whole after each change. Slots come in independent blocks instead, and a
--- block is computed when a key first needs it.
---
--- Hosts with different releases must agree: changing a constant or a formula here moves every key.
local core = require "zklua.core"

local BLOCKS, SLOTS = 256, 256 -- blocks, and slots in each
local CLAIMS = 8 * SLOTS -- in a first attempt at a block; that leaves no slot free in nine blocks of ten
local MODULUS, MULTIPLIER = 2147483647, 48271 -- the "minimal standard" generator, whose products fit a double

local floor, unpack = math.floor, require("zklua.base.compat").unpack

---@class zklua.discovery.Hashed
---@field private entries zklua.discovery.Entry[]
---@field private total number  the sum of the weights
---@field private blocks table<integer, integer[]|string>  for each slot, the index of its owner
local Hashed = {}
Hashed.__index = Hashed

local M = {}

local function hash(text, limit, seed)
  return floor(core.mix(seed or 0, text, 0) % limit)
end

---@param entries zklua.discovery.Entry[]  at least one; their weights are positive
---@return zklua.discovery.Hashed
function M.new(entries)
  local total = 0
  for _, entry in ipairs(entries) do
    entry.seed = entry.seed or hash(entry.endpoint, MODULUS)
    entry.stride = entry.stride or hash(entry.endpoint .. "/", MODULUS)
    total = total + entry.weight
  end
  return setmetatable({ entries = entries, total = total, blocks = {} }, Hashed)
end

-- The owners of a block's slots, or nil if the claims before the time `horizon` leave a slot free. As a string, they
-- take an eighth of the memory or less.
local function claim(entries, block, horizon)
  local owners, times = {}, {}
  for slot = 1, SLOTS do
    owners[slot], times[slot] = false, horizon
  end
  for i = 1, #entries do
    local entry = entries[i]
    local random, weight = (entry.seed + entry.stride * block) % (MODULUS - 1) + 1, entry.weight
    local count = random / MODULUS -- of its claims so far; the fraction keeps instances of one weight from tying
    while count / weight < horizon do
      random = random * MULTIPLIER % MODULUS
      local slot = random % SLOTS + 1
      if count / weight < times[slot] then
        owners[slot], times[slot] = i, count / weight
      end
      count = count + 1
    end
  end
  for slot = 1, SLOTS do
    if not owners[slot] then
      return nil
    end
  end
  return #entries < 256 and string.char(unpack(owners)) or owners
end

--- The instance that owns a key.
---@param key string
---@param attempt integer  0 for its own instance; others give its substitutes
---@return zklua.discovery.Entry
function Hashed:find(key, attempt)
  local number = hash(key, BLOCKS * SLOTS, attempt)
  local block, claims = number % BLOCKS, CLAIMS
  while not self.blocks[block] do
    self.blocks[block], claims = claim(self.entries, block, claims / self.total), 2 * claims
  end
  local owners, slot = self.blocks[block], floor(number / BLOCKS) + 1
  return self.entries[type(owners) == "string" and owners:byte(slot) or owners[slot]]
end

return M
