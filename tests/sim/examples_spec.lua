-- The example recipes are safe under faults, and their checks find planted bugs.
local examples = require("sim.examples")
local seeds = require("support.seeds")
local sorted_keys = require("zklua.base.sorted_keys")

local SEARCH = 150 -- seeds; a change of the library moves those that find a bug

for _, name in ipairs(sorted_keys(examples.EXAMPLES)) do
  it(("scripts/%s.lua passes its checks"):format(name), function()
    local first, last = seeds(15, 1 / 3)
    for seed = first, last do
      local ok, message = examples.run(name, seed)
      assert(ok, ("%s: tools/sim examples %d"):format(tostring(message), seed))
    end
  end)
end

for _, bug in ipairs(require("sim.examples_bugs")) do
  local name, old, new, expected, first = bug[1], bug[2], bug[3], bug[4], bug[5]
  it(("scripts/%s.lua fails its check with a bug in `%s` #once #slow"):format(name, old), function()
    local text = examples.read(name)
    local from, to = assert(text:find(old, 1, true))
    for seed = first, first + SEARCH - 1 do
      local ok, message = examples.run(name, seed, false, text:sub(1, from - 1) .. new .. text:sub(to + 1))
      if not ok then
        return assert.matches(expected, message, 1, true)
      end
    end
    error(("not found in %d seeds"):format(SEARCH))
  end)
end
