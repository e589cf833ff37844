--- Finds what a help topic such as "c:lock", "zk.connect", "LockOptions" or "mine:with" stands for.
local suggestions = require "zklua.cli.api.suggestions"

local M = {}

---@class zklua.api.Topic
---@field class zklua.api.Class
---@field member zklua.api.Member|nil  nil for the class itself

-- The class of the longest beginning of `path`, and the rest of `path`. A variable of the console counts first.
---@param catalog zklua.api.Catalog
---@param path string
---@param variables table|nil
---@return zklua.api.Class|nil, string
local function beginning(catalog, path, variables)
  local class, rest = nil, path
  local value = variables ---@type any
  for key, after in path:gmatch("([%w_]+)()") do
    value = type(value) == "table" and (rawget(value, key) or value == variables and rawget(_G, key))
    local found = catalog:class_of(value) or catalog:find(path:sub(1, after - 1))
    if found then
      class, rest = found, path:sub(after)
    end
  end
  return class, rest
end

-- The functions of that name, on any object.
---@param catalog zklua.api.Catalog
---@param word string
---@return string[]
local function functions_named(catalog, word)
  local labels = {}
  for _, class in ipairs(catalog.list) do
    for _, member in ipairs(class.members) do
      labels[#labels + 1] = member.parameters and member.name == word and member.label or nil
    end
  end
  return labels
end

-- What a path with an unknown object may stand for: the member of a misspelled object, any function of that name,
-- or a method of the client.
---@param catalog zklua.api.Catalog
---@param path string
---@return string[]
local function without_class(catalog, path)
  local first, rest = path:match("^([%w_]+)(.*)$")
  local variables, near = {}, {}
  for i, class in ipairs(catalog.list) do
    variables[i] = class.variable
  end
  for _, variable in ipairs(rest ~= "" and suggestions.nearest(first, variables) or {}) do
    local _, by_name = catalog:members(assert(catalog:find(variable)))
    near[#near + 1] = by_name[rest:sub(2)] and by_name[rest:sub(2)].label
  end
  local name = path:match("[%w_]*$")
  near = near[1] and near or functions_named(catalog, name)
  return near[1] and near or suggestions.of(catalog, catalog.classes["zklua.Client"], name)
end

--- Returns the topic; or nil, what may have been meant, and the class that lacks the member.
---@param catalog zklua.api.Catalog
---@param typed string  may have arguments and chained calls, as in `c:lock("/a"):with`
---@param variables table|nil  of the console
---@return zklua.api.Topic|nil topic
---@return string[] near
---@return zklua.api.Class|nil class
function M.find(catalog, typed, variables)
  local path = typed:gsub("%b()", ""):gsub("[.:(]$", "")
  if not path:find("^[%a_][%w_.:]*$") then
    return nil, {}
  end
  local class, rest = beginning(catalog, path, variables)
  if not class then
    return nil, without_class(catalog, path)
  end
  local member ---@type zklua.api.Member|nil
  for name in rest:gmatch("[%w_]+") do
    if member then
      local result = member.parameters and member.comment["return"][1]
      class = catalog:of_type(result and result.type or member.type or "")
      if not class then
        return nil, {}
      end
    end
    member = select(2, catalog:members(class))[name]
    -- The manual uses these names for two classes each.
    local other = catalog.classes[({ zklua = "resty.zklua", ["zklua.Group"] = "zklua.MemberGroup" })[class.name]]
    member = member or other and select(2, catalog:members(other))[name]
    if not member then
      return nil, suggestions.of(catalog, class, name), class
    end
  end
  return { class = class, member = member }, {}
end

--- Returns the topics of all functions, for completion.
---@param catalog zklua.api.Catalog
---@return string[]
function M.all(catalog)
  local labels = {}
  for _, class in ipairs(catalog.list) do
    for _, member in ipairs(class.members) do
      labels[#labels + 1] = member.parameters and member.label
    end
  end
  return labels
end

return M
