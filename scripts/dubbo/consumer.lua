-- A Dubbo service consumer: calls the providers in turn and skips those that do not respond.
--
-- Start some providers (see provider.lua), then run `zklua scripts/dubbo/consumer.lua ann`.
local zk = require "zklua"
local http = dofile(arg[0]:gsub("[^/]*$", "../http.lua", 1))

local name = arg[1] or "ann"
local c = assert(zk.connect({ session_timeout = 4 }))
local services = c:discovery("/dubbo", { dialect = "dubbo" })
assert(services:register("demo.Clock", {
  scheme = "consumer", consumer = true, payload = { application = name }, -- for monitors to see
}))

repeat
  local provider, message = services:pick("demo.Clock") -- from memory
  if provider then
    local address = provider.address .. ":" .. provider.port
    local answer = http.ask(address, name, 0.5)
    if answer then
      provider:done()
    else
      provider:fail() -- left out for a while, and longer if it fails again
    end
    message = address .. " says: " .. (answer or "nothing")
  end
  print(message)
until not zk.sleep(1)
c:close()
