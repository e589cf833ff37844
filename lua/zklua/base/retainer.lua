--- Bounds a cache whose keys may come from requests. The cache is a table with weak values, and a retainer holds the
--- values that are to stay in it.
---
--- It holds the newest values. An older one stays only while useful, so a flood of unknown names displaces nothing.
--- At the limit it replaces a random other one: evicting the least recently used would always miss on cyclic access.
local jitter = require "zklua.base.jitter"

local NEWEST_MAX = 1000
local RECHECKS = 2 -- older values for each new one, so that useless ones leave faster than others come
local WEAK = { __mode = "v" }

---@class zklua.Retainer
---@field count integer  of the values that were ever added
---@field private limit integer
---@field private is_useful fun(value: any): any
---@field private newest table[]  a ring
---@field private useful table[]
---@field private cursor integer  the index in `useful` that was checked last
local Retainer = {}
Retainer.__index = Retainer

local M = {}

---@return table
function M.weak_table()
  return setmetatable({}, WEAK)
end

---@param limit integer  of the useful values; as many of the newest are held besides, but at most NEWEST_MAX
---@param is_useful fun(value: any): any
---@return zklua.Retainer
function M.new(limit, is_useful)
  return setmetatable({ limit = limit, is_useful = is_useful, newest = {}, useful = {}, count = 0, cursor = 0 },
    Retainer)
end

---@param value table
function Retainer:add(value)
  local slot, useful = self.count % math.min(self.limit, NEWEST_MAX) + 1, self.useful
  local older = self.newest[slot]
  self.newest[slot], self.count = value, self.count + 1
  for _ = 1, math.min(RECHECKS, #useful) do
    self.cursor = self.cursor > 1 and self.cursor - 1 or #useful
    if not self.is_useful(useful[self.cursor]) then
      useful[self.cursor] = useful[#useful]
      useful[#useful] = nil
    end
  end
  if older and self.is_useful(older) then
    useful[#useful < self.limit and #useful + 1 or math.floor(jitter(self.limit)) + 1] = older
  end
end

return M
