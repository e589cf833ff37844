--- All who hold or wait at these things, in their order.
---@param things zklua.Finding[]
---@return zklua.Found[]
return function(things)
  local all = {}
  for _, thing in ipairs(things) do
    for _, list in ipairs({ thing.holders, thing.waiting, thing.idle }) do
      for _, one in ipairs(list) do
        all[#all + 1] = one
      end
    end
  end
  return all
end
