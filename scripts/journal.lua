-- A shared log: many writers, one order, three days of retention, and readers that resume where they stopped.
--
-- Run `zklua scripts/journal.lua write` in two terminals: each appends a line every second. In a third,
-- `zklua scripts/journal.lua read ann` prints the existing entries and then follows new ones. Stop ann,
-- wait, and restart it: no entry is missed. A new reader, such as bob, starts at the oldest entry.
local zk = require "zklua"

local role, name = arg and arg[1] or "read", arg and arg[2] or "ann"
local c = assert(zk.connect({ session_timeout = 4 }))
local log = c:journal("/demo/journal", { keep = 3 * 86400 }) -- whoever writes takes away what is older

if role == "write" then
  local line = 0
  repeat
    line = line + 1
    local number, message = log:append(("%s, line %d"):format(arg[2] or c:session().id, line))
    print(number and "written as entry " .. number or message)
  until not zk.sleep(1)
else
  log:each(name, function(entry)
    print(entry.number, os.date("%a %H:%M:%S", math.floor(entry.time)), entry.data)
  end)
end
c:close()
