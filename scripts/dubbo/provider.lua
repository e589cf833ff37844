-- A service provider that registers in Dubbo's format. consumer.lua calls it; monitor.lua shows both.
--
-- Run `zklua scripts/dubbo/provider.lua 127.0.0.1:7021`, and another on port 7022.
-- `zklua ls /dubbo/demo.Clock/providers` lists them: the node names are URLs, which Dubbo's own consumers
-- also read. Kill a provider: the consumers drop it immediately. Pause one with Ctrl-Z: the consumers
-- notice that it does not respond and skip it.
local zk = require "zklua"
local http = dofile(arg[0]:gsub("[^/]*$", "../http.lua", 1))

local address = arg[1] or "127.0.0.1:7021"
local host, port = address:match("^(.+):(%d+)$")
local c = assert(zk.connect({ session_timeout = 4 }))

http.serve(address, function(who)
  print(who .. " called")
  return ("%s, it is %s"):format(who, os.date("%H:%M:%S"))
end)

assert(c:discovery("/dubbo", { dialect = "dubbo" }):register("demo.Clock", {
  scheme = "http", address = host, port = tonumber(port),
  payload = { application = "clocks", version = "1.0" },
}))
print("provides demo.Clock")
zk.sleep(math.huge)
c:close()
