--- Where shares.lua gets its items from.
---
--- A source of items is a function that brings the set `wanted` up to date, and adds the names that it has changed to
--- the set `dirty`, as "replaced" if another node has taken the name. A value of `wanted` is the item's sequence
--- number, or -1.
local core = require "zklua.core"
local trackers = require "zklua.client.cache.changed_paths"

---@alias zklua.ItemSource fun(wanted: table<string, integer>, dirty: table<string, true|"replaced">)

local M = {}

--- The children of a folder.
---@param cache table  a zklua.Cache
---@return zklua.ItemSource
function M.children(cache)
  local tracker, czxids = trackers.new(cache), {}
  return function(wanted, dirty)
    for _, name in ipairs(trackers.children(cache, tracker:take(), "/", wanted)) do
      local _, stat = cache:get("/" .. name)
      wanted[name] = stat and (select(2, core.split_sequence(name)) or -1)
      dirty[name] = stat and czxids[name] and czxids[name] ~= stat.czxid and "replaced" or true
      czxids[name] = stat and stat.czxid
    end
  end
end

--- What `items` returns, which is the same table until it changes.
---@param items fun(): string[]
---@return zklua.ItemSource
function M.list(items)
  local last
  return function(wanted, dirty)
    local list, listed = items(), {}
    if list ~= last then
      last = list
      for _, name in ipairs(list) do
        dirty[name] = dirty[name] or not wanted[name] or nil
        listed[name], wanted[name] = true, -1
      end
      for name in pairs(wanted) do
        if not listed[name] then
          wanted[name], dirty[name] = nil, true
        end
      end
    end
  end
end

return M
