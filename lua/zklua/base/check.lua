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

--- Raises unless `list` is a table without a hole.
---@param list any
---@param name string
function check.list(list, name)
  check.value(list, "table", name)
  local after = 1
  for i in ipairs(list) do
    after = i + 1
  end
  for key in next, list do
    if type(key) == "number" and key > after and key % 1 == 0 then
      wrong(("%s[%d] is nil, but more items follow: remove the hole from the list"):format(name, after))
    end
  end
end

--- Raises for a hole, and for a named key in a list, as in `zk.run{ "ls", timeout = 5 }`.
---@param list any  only a table is checked, and its keys only if it has no metatable
---@param name string
---@param advice string|nil  default: to move the key to the options
---@param allowed string|nil  a key that the list may have
function check.only_items(list, name, advice, allowed)
  if type(list) == "table" then
    check.list(list, name)
    for key in pairs(getmetatable(list) and {} or list) do
      if type(key) == "string" and key ~= "n" and key ~= allowed then -- `n` is that of table.pack
        wrong(("%s must be a list, but has the key %q: %s"):format(name, key,
          advice or "pass options in a table after the list"))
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

--- The options, {} for none. Raises for what is not a table, not an option, or of another kind, and for two time
--- limits of a call to the server.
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
  if given.deadline and given.timeout and kinds.fail_fast then -- a wait for other clients ends at the earlier one
    wrong("timeout has no effect beside deadline: remove one of them")
  end
  return given
end

return check
