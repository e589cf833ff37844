--- Numbers that are given once: tickets in the order of asking, blocks of numbers to use up without
--- asking again, and small numbers that machines have while they live.
local zk = require "zklua"

local names = {}

--- The next ticket of a series, from 0 on; a number is never given twice. The node says who has it,
--- and goes with its session; the series goes on.
function names.ticket(c, series)
  local path, message, code = c:create("/tickets/" .. series .. "/n-", "", {
    sequential = true, ephemeral = true, parents = true, repeatable = true,
  })
  if not path then
    return nil, message, code
  end
  return (select(2, zk.path.split_sequence(zk.path.name(path))))
end

--- `size` numbers at once: the first and the last.
function names.block(c, series, size)
  assert(type(size) == "number" and size >= 1 and size % 1 == 0, "size must be whole")
  local next_one, message, code = c:update("/blocks/" .. series, function(text)
    return tostring((tonumber(text) or 0) + size)
  end, { create = true, repeatable = true })
  if not next_one then
    return nil, message, code
  end
  return tonumber(next_one) - size, tonumber(next_one) - 1
end

--- The smallest number from 1 to `most` that no machine has; it is this client's until it ends.
function names.claim(c, series, most)
  for number = 1, most do
    local made, message, code = c:create(("/machines/%s/%d"):format(series, number), c.id, {
      ephemeral = true, parents = true, repeatable = true,
    })
    if made then
      return number
    elseif code ~= "NODEEXISTS" then
      return nil, message, code
    end
  end
  return nil, ("all %d numbers of %s are taken"):format(most, series), "FULL"
end

return names
