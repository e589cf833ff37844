--- Option tables and single values are checked where they come in, so that a typing mistake is
--- found at the line that made it.
local by_caller = require "zklua.base.by_caller"
local sorted_keys = require "zklua.base.sorted_keys"
local wrong = require "zklua.base.wrong"

local check = {}

local function is_whole(value, least, most)
  return type(value) == "number" and value % 1 == 0 and value >= least and value <= most
end

--- Kinds of values beside Lua's types: what a person calls them, and who they are.
local KINDS = {
  any = { "anything", function()
    return true
  end },
  seconds = { "a number of seconds", function(value) -- below 0 is 0, math.huge is never
    return type(value) == "number" and value == value
  end },
  grace = { "a non-negative number of seconds, or false", function(value)
    return value == false or type(value) == "number" and value >= 0
  end },
  version = { "an integer", function(value)
    return is_whole(value, -2 ^ 31, 2 ^ 31 - 1)
  end },
  count = { "a non-negative integer", function(value)
    return is_whole(value, 0, 2 ^ 53)
  end },
  limit = { "a non-negative integer", function(value)
    return value == math.huge or is_whole(value, 0, 2 ^ 53)
  end },
}

--- Whether `check.value` accepts a value.
---@param value any
---@param kind string
---@return boolean
function check.accepts(value, kind)
  local known = KINDS[kind]
  if known then
    return known[2](value)
  end
  return kind:find(type(value), 1, true) ~= nil
end

--- Raises for a value that is not of this kind: one of the above, or "string", "string|table" ...
function check.value(value, kind, name)
  if type(value) == kind then
    return
  end
  local known, given = KINDS[kind], value == nil and "nil" or "a " .. type(value)
  if not known and not kind:find(type(value), 1, true) then
    wrong(("%s must be a %s, not %s"):format(name, kind:gsub("|", " or a "), given))
  elseif known and not known[2](value) then
    if type(value) == "number" then
      given = value == value and tostring(value) or "nan"
    end
    wrong(("%s must be %s, not %s"):format(name, known[1], given))
  end
end

--- Returns the index of the first nil in a list, if an item follows it.
---@param list table
---@return integer|nil
function check.find_hole(list)
  local after = 1
  for i in ipairs(list) do
    after = i + 1
  end
  for key in next, list do
    if type(key) == "number" and key > after and key % 1 == 0 then
      return after
    end
  end
end

--- Raises unless `list` is a table without a hole within its length.
---@param list any
---@param name string
---@param is_strict boolean|nil  also reject items beyond the length
function check.list(list, name, is_strict)
  check.value(list, "table", name)
  local hole = check.find_hole(list)
  if hole and (is_strict or hole <= math.max(1, #list)) then
    wrong(("%s[%d] is nil, but more items follow: remove the hole from the list"):format(name, hole))
  end
end

--- Raises for a hole, and for options that were written inside a list, as in `zk.run{ "ls", timeout = 5 }`.
---@param list any
---@param name string
function check.only_items(list, name)
  if type(list) == "table" and not getmetatable(list) then
    check.list(list, name, true)
    for key in pairs(list) do
      if type(key) == "string" and key ~= "n" then -- `n` is that of table.pack
        wrong(("%s must be a plain list: pass %s among the options, or remove it"):format(name, key))
      end
    end
  end
end

--- The kinds of a call's options by name: `kinds`, and what every call has.
function check.kinds(kinds)
  kinds.timeout, kinds.deadline, kinds.fail_fast = "seconds", "seconds", "boolean"
  return kinds
end

--- The options of a call that waits for other clients.
check.WAIT = { wait = "seconds", timeout = "seconds", deadline = "seconds" }

-- A mistyped name is seen at once beside the right one.
local function names_of(kinds)
  local names = sorted_keys(kinds)
  return names[1] and table.concat(names, ", ") or "none"
end

--- The options, {} for none. Raises for what is not a table, not an option, or of another kind.
function check.options(given, kinds)
  if given == nil then
    return {}
  elseif type(given) ~= "table" then
    wrong(("options must be a table%s, not a %s"):format(
      kinds.timeout and ", such as { timeout = 5 }"
      or next(kinds) and (" such as { %s }"):format((names_of(kinds):gsub("[%w_]+", "%0 = ..."))) or "", type(given)))
  elseif given.repeatable == by_caller then -- the library's own
    return given
  end
  for name, value in pairs(given) do
    local kind = kinds[name]
    if not kind and given.czxid then -- c:set(path, c:get(other))
      wrong("options must not be a stat: a call such as c:get(path) returns the stat after the data; put the call in "
        .. "parentheses, (c:get(path)), to pass only the data")
    elseif not kind then
      wrong(("unknown option %q; valid options: %s"):format(tostring(name), names_of(kinds)))
    elseif type(value) ~= kind then
      check.value(value, kind, name)
    end
  end
  return given
end

return check
