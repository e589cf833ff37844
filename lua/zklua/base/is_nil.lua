--- `value == nil` for a value of the program's. LuaJIT calls the `__eq` of a cdata for any comparison, and that of
--- Tarantool's decimal raises an error. A NULL pointer, such as `box.NULL`, still equals nil.
--- Compare such a value with other constants through `rawequal`.

---@param value any
---@return boolean
local function equals_nil(value)
  return value == nil
end

---@param value any
---@return boolean
return function(value)
  if type(value) ~= "cdata" then
    return value == nil
  end
  return select(2, pcall(equals_nil, value)) == true
end
