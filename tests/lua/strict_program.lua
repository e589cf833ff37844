--- Uses zklua under Penlight's strict globals, for strict_spec.lua. Arguments: MODE MODULE...
require("luassert") -- for the recipes' cases
local mode = ...
if mode == "after" then
  require("zklua")
elseif mode == "inherited" then
  local globals, inherited = _G, {}
  setmetatable(globals, { __index = inherited })
  for name, value in pairs(globals) do
    inherited[name], globals[name] = value, nil
  end
end
require("pl.strict")

local zk = require("zklua")
for _, name in ipairs({ select(2, ...) }) do
  require(name)
end

local server = zk.server()
for i, case in ipairs(dofile("tests/interop/old_servers/recipe_cases.lua")) do
  local ann, bob = server:client({ id = "ann" }), server:client({ id = "bob" })
  local root = assert(ann:create("/" .. i))
  case.run(ann:at(root), bob:at(root))
end

local is_collected = false
require("zklua.base.finalizer")(function() is_collected = true end)
collectgarbage()
assert(is_collected)

assert(require("zklua.sim").run({ seeds = 1, processes = { "ann" }, main = function(simulated)
  assert(assert(simulated.connect()):lock("/l"):acquire())
end }))
io.write("done\n")
