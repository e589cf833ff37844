--- Finds the objects that the program's code can still use, to tell whether a hold or an event is shared.
---
--- The search is breadth-first through variables, upvalues and tables. It does not enter the library's own state, which
--- refers to everything.

local LIBRARY = debug.getinfo(1, "S").source:gsub("nginx/reachable%.lua$", "")
local OBJECTS_MAX = 1000 -- that are searched for each root, which bounds the time on a large heap

local function is_library(fn)
  return debug.getinfo(fn, "S").source:sub(1, #LIBRARY) == LIBRARY
end

-- Calls add(value) for each upvalue of a function, or each local at one `level` of a coroutine.
local function each_variable(add, get, owner, level)
  for i = 1, math.huge do
    local name, value = get(owner, level or i, i)
    if not name then
      return
    end
    add(value)
  end
end

--- Returns the set of tables and functions that the roots or the modules lead to. For a hold or a stream, it also has
--- the function that unties it from its task.
---@param runtime zklua.Runtime
---@param roots (thread|table)[]  suspended coroutines, and tables
---@return table<any, true>
return function(runtime, roots)
  local seen, queue = { [runtime] = true }, {}
  local function add(value)
    if (type(value) == "table" or type(value) == "function" and not is_library(value)) and not seen[value] then
      seen[value], queue[#queue + 1] = true, value
    end
  end
  for _, root in ipairs(roots) do
    add(root)
    local level = 0
    while type(root) == "thread" and debug.getinfo(root, level, "") do
      local fn = debug.getinfo(root, level, "f").func
      if not is_library(fn) then
        add(fn)
        each_variable(add, debug.getlocal, root, level)
      end
      level = level + 1
    end
  end
  add(_G)
  add(package.loaded)
  for i, object in ipairs(queue) do
    local is_recipe = type(object) == "table" and rawget(object, "_client") and getmetatable(object)
    local node = is_recipe and rawget(object, "_node")
    if is_recipe then
      seen[type(node) == "table" and rawget(node, "untie") or rawget(object, "_off") or object] = true
    end
    if i > OBJECTS_MAX * (#roots + 1) then
      break
    elseif type(object) == "function" then
      each_variable(add, debug.getupvalue, object)
    elseif rawget(object, "runtime") ~= runtime then
      for key, value in next, object do
        if not (is_recipe and type(key) == "string" and key:find("^_")) then
          add(key)
          add(value)
        end
      end
    end
  end
  return seen
end
