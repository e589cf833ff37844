--- Lists of children for a browser, a page at a time. A list of a million is read once, and kept while somebody turns
--- its pages and nothing in it has changed.
local compat = require "zklua.base.compat"
local each = require "zklua.task.each"
local json = require "zklua.cli.display.json"
local paths = require "zklua.base.path"

local COUNT, COUNT_MAX = 200, 1000 -- names of a page: unless told, and at most
local LISTS_MAX = 4 -- that are kept
local KEPT = 60 -- seconds without anybody who asks
local AT_ONCE = 20000 -- names that are compared before others have their turn

local Children = {}
Children.__index = Children

local M = {}

---@param page zklua.Page
function M.new(page)
  return setmetatable({ page = page, lists = {} }, Children)
end

local function drop(self, list)
  for i, one in ipairs(self.lists) do
    if one == list then
      table.remove(self.lists, i)
      self.page.client:unwatch(list.path, "child", list.changed)
      return
    end
  end
end

-- Forgets what nobody has asked for lately.
local function tidy(self)
  while self.lists[1] do
    local oldest = self.lists[1]
    local left = oldest.asked + KEPT - self.page.runtime:now()
    if left <= 0 then
      drop(self, oldest)
    elseif not self.page.runtime:sleep(left) then
      break
    end
  end
  self.is_tidying = false
end

-- The list of a node, the last that was asked for at the end of all; or nil, message, CODE.
local function list_of(self, path)
  for i, list in ipairs(self.lists) do
    if list.path == path then
      list.asked = self.page.runtime:now()
      self.lists[#self.lists + 1] = table.remove(self.lists, i)
      return list
    end
  end
  local list = { path = path, asked = self.page.runtime:now() }
  function list.changed()
    drop(self, list)
  end
  local names, stat, code = self.page.client:children(path, { watch = list.changed })
  if not names then
    return nil, stat, code
  end
  list.names, list.cversion = names, stat.cversion
  self.lists[#self.lists + 1] = list
  if self.lists[LISTS_MAX + 1] then
    drop(self, self.lists[1])
  end
  if not self.is_tidying then
    self.is_tidying = true
    self.page.runtime:daemon(tidy, self)
  end
  return list
end

-- A text in which small letters are as good as capitals, as a pattern: it makes no second list of a million names.
local function pattern_of(text)
  return (text:gsub("%W", "%%%0"):gsub("%a", function(letter)
    return ("[%s%s]"):format(letter:lower(), letter:upper())
  end))
end

-- Those with a text in their names. What was found last is kept with the list, and searched where somebody types on.
local function filtered(self, list, text)
  if text == "" then
    return list.names
  elseif list.filter ~= text then
    local found, wanted = {}, pattern_of(text)
    for i, name in ipairs(list.filter and text:find(list.filter, 1, true) and list.found or list.names) do
      if name:find(wanted) then
        found[#found + 1] = name
      end
      if i % AT_ONCE == 0 and not self.page.runtime:pause() then
        return {}
      end
    end
    list.filter, list.found = text, found
  end
  return list.found
end

-- The place of a name in a sorted list, from 0 on; nil: it is not there.
local function place_of(names, wanted)
  local low, high = 1, #names
  while low < high do
    local middle = math.floor((low + high) / 2)
    if names[middle] < wanted then
      low = middle + 1
    else
      high = middle
    end
  end
  return names[low] == wanted and low - 1 or nil
end

-- [children, bytes, time of the last change in ms, 1 if ephemeral] of each; null for one that was deleted, and for
-- one whose stat cannot be read, which has its error code at the same index of `codes`.
local function stats_of(self, path, names, codes)
  return each(self.page.runtime, names, function(name, i)
    local stat, _, code = self.page.client:exists(paths.child(path, name))
    codes[i] = stat == nil and code or json.null
    return stat and { stat.children_count, stat.data_length, stat.mtime, stat.ephemeral_owner and 1 or 0 } or json.null
  end)
end

--- GET ./api/children?path=/a&from=0&count=200&filter=x&at=NAME&stats=1
---@param query table<string, string>
---@return table|nil, string|nil, string|nil
function Children:answer(query)
  local path = query.path or "/"
  local from, count = tonumber(query.from or 0), tonumber(query.count or COUNT)
  if not from or not count or from < 0 or count < 1 or from % 1 ~= 0 or count % 1 ~= 0 then
    return nil, "invalid from or count: expected integers, from >= 0 and count >= 1", "USAGE"
  elseif paths.problem(path) then
    return nil, ("the path %q %s"):format(path, paths.problem(path)), "USAGE"
  end
  local list, message, code = list_of(self, path)
  if not list then
    return nil, message, code
  end
  local found = filtered(self, list, query.filter or "")
  local index = query.at and place_of(found, query.at)
  count = math.min(count, COUNT_MAX)
  from = index and index - index % count or math.min(from, #found)
  local names = { compat.unpack(found, from + 1, math.min(from + count, #found)) }
  local answer = { total = #list.names, matched = #found, from = from, names = names, cversion = list.cversion,
    index = index }
  if query.stats then
    answer.codes = {}
    answer.stats, message, code = stats_of(self, path, names, answer.codes)
    if not answer.stats then
      return nil, message, code
    end
  end
  return answer
end

return M
