--- The functions that lua/library/zklua.lua declares, by name, such as "Lock:acquire" or "zk.connect".
---
--- Each has the kind of its time limit: "call" for `zklua.CallOptions`, "wait" for `zklua.WaitOptions` or a parameter
--- `timeout`, and false for none.
local file = assert(io.open("lua/library/zklua.lua"))
local source = file:read("*a")
file:close()

local parents = {}
for class, list in source:gmatch("\n%-%-%-@class ([%w.]+): ([^\n]+)") do
  parents[class] = list
end

local function limit_of(types)
  for class in types:gmatch("zklua%.%w+") do
    local limit = class == "zklua.CallOptions" and "call" or class == "zklua.WaitOptions" and "wait"
      or limit_of(parents[class] or "")
    if limit then
      return limit
    end
  end
  return false
end

local functions, limit = {}, false
for line in source:gmatch("[^\n]+") do
  local parameter, types = line:match("^%-%-%-@param (%S+) (%S+)")
  local name = line:match("^function ([%w_.:]+)") or line:match("^([%w_.]+) = function")
  if parameter then
    limit = limit or parameter == "timeout" and "wait" or limit_of(types)
  elseif name then
    functions[name], limit = limit, false
  end
end

return functions
