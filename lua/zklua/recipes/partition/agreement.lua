--- Warns when the members of a partition have different items.
---
--- Each member publishes a fingerprint: LIST and a hash of its items, or FOLDER and a hash of their parent's czxid.
--- Earlier releases accept only a number as a member's data, and list any other ephemeral node as a member.
--- So the fingerprint follows the weight, as decimal places that are too small to change it.
local checksum = require "zklua.base.checksum"
local name_list = require "zklua.base.name_list"

local ZEROS, LIST, FOLDER = ("0"):rep(20), "1", "2"
local FINGERPRINT = ZEROS .. "([12]" .. ("%d"):rep(10) .. ")%f[%D]"
local SIGHTINGS = 4 -- comparisons in a row that must differ, since members do not see a change at the same moment

---@class zklua.Agreement
---@field client zklua.Client
---@field path string
---@field id string
---@field weight number
---@field sightings integer
---@field list string[]|nil  the items that `hash` is of
---@field hash string|nil
---@field logged string|nil
local Agreement = {}
Agreement.__index = Agreement

local M = {}

---@param client zklua.Client
---@param path string
---@param id string
---@param weight number
---@return zklua.Agreement
function M.new(client, path, id, weight)
  return setmetatable({ client = client, path = path, id = id, weight = weight, sightings = 0 }, Agreement)
end

---@param list string[]  is not changed later
---@return string
function Agreement:of_list(list)
  if list ~= self.list then
    local sorted = {}
    for i, name in ipairs(list) do
      sorted[i] = name
    end
    table.sort(sorted)
    self.list, self.hash = list, ("%s%010d"):format(LIST, checksum(table.concat(sorted, "/")))
  end
  return self.hash
end

--- Returns the data of this member's node, and the fingerprint in it.
---@param list string[]|nil  the items, or else
---@param folder zklua.Cache|nil  the cache of their parent
---@return string data, string fingerprint
function Agreement:data(list, folder)
  local stat = folder and select(2, folder:get("/"))
  local own = list and self:of_list(list)
    or ("%s%010d"):format(FOLDER, checksum(("%d"):format(type(stat) == "table" and stat.czxid or 0)))
  local whole, decimals, exponent = ("%g"):format(self.weight):match("^(%d+)%p?(%d*)(.*)$")
  return ("%s.%s%s%s%s"):format(whole, decimals, ZEROS, own, exponent), own
end

--- Compares this member's items with those of the others.
---@param members { name: string, data: string }[]
---@param list string[]|nil
---@param folder zklua.Cache|nil
---@return boolean is_undecided  it must be called again, although nothing changes
function Agreement:compare(members, list, folder)
  local _, own = self:data(list, folder)
  local others, prints, contents = {}, { own }, nil
  for _, member in ipairs(members) do
    local theirs, expected = member.name ~= self.id and member.data:match(FINGERPRINT), own
    if theirs and theirs:sub(1, 1) ~= own:sub(1, 1) then -- only the member with the folder can compare the two kinds
      contents = contents or folder and self:of_list(folder:children("/") or {})
      expected = contents or theirs
    end
    if theirs and theirs ~= expected then
      others[#others + 1], prints[#prints + 1] = member.name, member.name .. theirs
    end
  end
  self.sightings = others[1] and self.client:present_session().connected and self.sightings + 1 or 0
  local change = others[1] and table.concat(prints, "/")
  if self.sightings >= SIGHTINGS and change ~= self.logged then
    self.logged = change
    self.client.connection:log("warning", ("partition %s: member %s has different items than %s, so some items may "
      .. "have no owner; give all members the same list, or the same path of items"):format(self.path,
      name_list({ self.id }), name_list(others)))
  end
  self.logged = change and self.logged
  return change ~= self.logged
end

return M
