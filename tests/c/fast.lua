--- Assertions for hot loops. A call of luassert costs far more than the comparison, so these
--- compare first and call it only to report a difference.
local luassert = require("luassert")

local fast = {}

local function is_same(a, b)
  if a == b then
    return true
  elseif type(a) ~= "table" or type(b) ~= "table" then
    return false
  end
  for key, value in pairs(a) do
    if not is_same(value, b[key]) then
      return false
    end
  end
  for key in pairs(b) do
    if a[key] == nil then
      return false
    end
  end
  return true
end

-- The tail calls make a failure name the line of the spec.

function fast.equal(expected, actual, note)
  if expected ~= actual then
    return luassert.are.equal(expected, actual, note)
  end
end

--- For tables without cycles.
function fast.same(expected, actual, note)
  if not is_same(expected, actual) then
    return luassert.are.same(expected, actual, note)
  end
end

function fast.is_true(value, note)
  if value ~= true then
    return luassert.is_true(value, note)
  end
end

return fast
