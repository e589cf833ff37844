-- A naming service: unique order IDs, and addresses that are registered and looked up by name.
--
-- `zklua scripts/names.lua` generates IDs. Run it in several terminals at once: no ID appears twice.
-- `zklua scripts/names.lua printer 10.0.0.9:631` registers that address as `printer`; a second attempt
-- to register the name fails. `zklua scripts/names.lua printer` looks it up.
local zk = require "zklua"

local name, address = arg and arg[1], arg and arg[2]
local c = assert(zk.connect())

local function number_orders()
  local ids = c:ids("/demo/ids", { block = 100 }) -- asks the server once for a hundred
  repeat
    local id, message = ids:next()
    print(id and ("order %06d"):format(id) or message)
  until not id or not zk.sleep(0.2)
end

if not name then
  number_orders()
elseif address then
  -- Of all who try at the same moment, the server lets one create the node.
  local path, message, code = c:create("/demo/names/" .. name, address, { parents = true })
  print(path and name .. " is " .. address or code == "NODEEXISTS" and name .. " is taken" or message)
else
  print((c:get("/demo/names/" .. name)) or "name not registered")
end
c:close()
