--- The sequence counter of a parent node, and what happens at its end.
---
--- The counter is a signed 32-bit number that every create below the parent increments. It stops at MAX: each later
--- sequential child gets that number again. Apache ZooKeeper gives negative numbers, from -2147483648 up, to creates
--- that follow one such create in the same multi or before it is committed. None of these numbers gives an order.
local sequence = {}

sequence.MAX = 2147483647

--- The negative numbers that a server gives have ten digits: their magnitude is at least this.
sequence.NEGATIVE_FROM = 1000000000

--- Returns the number that the next sequential child gets. A stat's `cversion` is twice the counter minus the number
--- of children, in 32 bits, so it is negative in the second half of the counter's range. On ClickHouse Keeper it also
--- counts the writes to the children, so the result is only an upper bound there.
---@param stat { cversion: number, children_count: number }
---@return integer
function sequence.next(stat)
  return math.floor((stat.cversion + stat.children_count) % 2 ^ 32 / 2)
end

--- Whether a child's number comes from an exhausted counter.
---@param number number
---@return boolean
function sequence.is_exhausted(number)
  return number < 0 or number >= sequence.MAX
end

--- Returns the number that the server appended to `prefix` to form `name`; nil if `name` is not of that form. Unlike
--- `split_sequence`, it never takes a minus sign for the end of the prefix.
---@param prefix string
---@param name string
---@return integer|nil
function sequence.after(prefix, name)
  local text = name:sub(1, #prefix) == prefix and name:sub(#prefix + 1) or ""
  return (#text == 10 and text:find("^%-?%d+$") or #text == 11 and text:find("^%-[12]%d+$")) and tonumber(text) or nil
end

return sequence
