-- Shared configuration, writer side: publishes and rolls back the settings that settings_follow.lua reads.
--
-- `zklua scripts/settings_publish.lua 5 "a sale begins"` sets the limit to 5 and records the author and
-- the reason. Without a value, it prints the history; `back 0` rolls back to version 0. Try `plenty`: it
-- fails validation and is not published. `zklua set /demo/limit 7` also reaches the readers.
local zk = require "zklua"

local value, note = arg and arg[1], arg and arg[2]
local c = assert(zk.connect({ id = os.getenv("USER") }))
local limit = c:settings("/demo/limit", { check = tonumber }) -- the same check as the followers'

local version, message
if value == "back" then
  version, message = limit:roll_back(tonumber(note) or 0)
elseif value then
  version, message = limit:publish(value, { note = note })
end
print(version and "published as version " .. version or message or "")

for _, one in ipairs(limit:history() or {}) do
  print(one.unreadable and ("%3d  (no permission)"):format(one.version)
    or ("%3d  %s  %-8s %-10s %s"):format(one.version, os.date("%H:%M:%S", math.floor(one.time)),
      one.data, one.author or "by hand", one.note or ""))
end
c:close()
