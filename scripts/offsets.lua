-- Consumer offsets: stores the read position of a message queue where every consumer can see it.
--
-- The messages are the lines of a file, as in a broker's log. `zklua scripts/offsets.lua` reads its own
-- source, two lines per second. Run it in two or three terminals: only one consumer reads. Kill it: another
-- resumes at the same line. `zklua get /demo/offsets` shows the current offset, and
-- `zklua set /demo/offsets 0` makes the consumers start again from the beginning.
local zk = require "zklua"

local file = arg and arg[1] or arg[0]
local pace = tonumber(arg and arg[2]) or 0.5 -- seconds for a line
local c = assert(zk.connect({ session_timeout = 4 }))
local offsets = "/demo/offsets"
assert(c:ensure(offsets))

local function consume(held)
  local messages = assert(io.open(file))
  while true do
    local offset, stat = assert(c:get(offsets)) -- in bytes
    offset = tonumber(offset:match("^%d+$")) or 0
    messages:seek("set", offset)
    local line = messages:read("L")
    if line then
      print(offset, (line:gsub("\n", "")))
    end
    assert(held:sleep(pace)) -- the work, or a wait for more
    if line then
      -- Only by who holds the lock, and not over what somebody has set meanwhile.
      held:set(offsets, tostring(messages:seek()), { version = stat.version })
    end
  end
end

repeat
  print("waiting for the lock")
  local _, message, code = c:lock("/demo/offsets-lock"):with(consume)
  print(message)
until code ~= "LOST"
c:close()
