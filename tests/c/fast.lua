--- Assertions for hot loops. A call of luassert costs far more than the comparison, so these
--- compare first and call it only to report a difference.
local deepcompare = require("luassert.util").deepcompare
local luassert = require("luassert")

local fast = {}

-- The tail calls make a failure name the line of the spec.

function fast.equal(expected, actual, note)
  if expected ~= actual then
    return luassert.are.equal(expected, actual, note)
  end
end

function fast.same(expected, actual, note)
  if not deepcompare(expected, actual, true) then
    return luassert.are.same(expected, actual, note)
  end
end

function fast.is_true(value, note)
  if value ~= true then
    return luassert.is_true(value, note)
  end
end

return fast
