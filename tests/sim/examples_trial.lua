--- Each example of examples.lua with one seed. Returns the first that fails, or else the last.
local examples = require "sim.examples"
local sorted_keys = require "zklua.base.sorted_keys"

return function(seed, lines)
  local ok, message, trial
  for _, name in ipairs(sorted_keys(examples.EXAMPLES)) do
    ok, message, trial = examples.run(name, seed, lines)
    if not ok then
      return nil, ("scripts/%s.lua: %s"):format(name, message), trial
    end
  end
  return ok, message, trial
end
