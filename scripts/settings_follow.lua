-- Shared configuration, reader side: always uses the latest settings from settings_publish.lua.
--
-- Run `zklua scripts/settings_follow.lua` in a few terminals, and in another one
-- `zklua scripts/settings_publish.lua 5 "a sale begins"`. All readers update immediately. With a file
-- argument, as in `zklua scripts/settings_follow.lua /tmp/limit`, the reader saves the latest value there
-- and starts with it if ZooKeeper is unreachable: stop it, then try `ZKLUA_SERVER=localhost:1 zklua ...`.
local zk = require "zklua"

local file = arg and arg[1]
local c = assert(zk.connect({ session_timeout = 4, wait = not file }))
local limit = c:settings("/demo/limit", { check = tonumber, file = file })

print("waiting for a limit")
limit:each(function(value, stat) -- the present one, and each that follows
  print(("at most %g orders a second, %s"):format(value,
    stat and "version " .. stat.version or "from the saved file"))
end)
c:close()
