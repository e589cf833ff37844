--- Finds the functions that a wrong name may stand for: another library's name, or a misspelled one.
local compat = require "zklua.base.compat"
local distance = require "zklua.cli.display.distance"
local FOREIGN = require "zklua.cli.api.foreign_names"

local M = {}

local SHOWN_MAX = 3
local NAME_MAX = 60 -- characters; a longer name resembles nothing

---@param name string
---@return string
local function fold(name)
  return (name:lower():gsub("_", ""))
end

-- "getACLs" is also looked up as "getacl", "acls" and "acl".
---@param name string
---@return string[]
local function spellings(name)
  local whole = fold(name):gsub("async$", "")
  local stem = whole:match("^get(.+)") or whole:match("^is(.+)") or whole
  return { whole, stem, (whole:gsub("s$", "")), (stem:gsub("s$", "")) }
end

---@param words string
---@param word string
---@return boolean
local function has(words, word)
  return (" " .. words .. " "):find(" " .. word .. " ", 1, true) ~= nil
end

-- The labels of the members that are called `spelling` here or in another library.
---@param class zklua.api.Class
---@param folded table<string, zklua.api.Member>
---@param spelling string
---@return string[]|nil
local function translate(class, folded, spelling)
  if folded[spelling] then
    return { folded[spelling].label }
  end
  for _, row in ipairs(FOREIGN) do
    if has(row[1], spelling) and (not row.on or has(row.on, class.name:match("[%w_]+$"))) then
      local labels = {}
      for ours in row[2]:gmatch("%S+") do
        local member = folded[fold(ours)]
        if member then
          return { member.label }
        end
        labels[#labels + 1] = row.on and ours
      end
      if labels[1] then
        return labels
      end
    end
  end
end

--- Returns up to three of `names` that `name` may be a misspelling or the beginning of, the nearest first.
---@param name string
---@param names string[]
---@return string[]
function M.nearest(name, names)
  local typed, steps, near = fold(name), {}, {}
  for _, one in ipairs(#name <= NAME_MAX and names or {}) do
    steps[one] = distance(typed, fold(one))
    if steps[one] <= math.max(1, math.floor(#typed / 4)) or #typed > 2 and fold(one):sub(1, #typed) == typed then
      near[#near + 1] = one
    end
  end
  table.sort(near, function(a, b)
    return steps[a] < steps[b] or steps[a] == steps[b] and a < b
  end)
  return { compat.unpack(near, 1, math.min(#near, SHOWN_MAX)) }
end

--- Returns what `name` may stand for on an object of `class`, such as { "c:children" }.
---@param catalog zklua.api.Catalog
---@param class zklua.api.Class
---@param name string
---@return string[]
function M.of(catalog, class, name)
  local members, by_name = catalog:members(class)
  local folded, names = {}, {}
  for i, member in ipairs(members) do
    folded[fold(member.name)], names[i] = member, member.name
  end
  for _, spelling in ipairs(spellings(name)) do
    local labels = translate(class, folded, spelling)
    if labels then
      return labels
    end
  end
  local near = M.nearest(name, names)
  for i, one in ipairs(near) do
    near[i] = by_name[one].label
  end
  if not near[1] and class.name == "zklua" then -- in kazoo and Java, `zk` is the client
    return M.of(catalog, catalog.classes["zklua.Client"], name)
  end
  return near
end

return M
