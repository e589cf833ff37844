-- A rate limiter for a fleet: each request reserves the next free time slot, and waits for it.
--
-- Run `zklua scripts/recipes/rate_limiter.lua` in three terminals: together they print 2 lines a second.
-- `... rate_limiter.lua 10 100` makes 100 requests, at 10 a second. Give all processes the same rate.
-- In any T seconds, at most RATE * (T + SLACK) + 1 requests start. Slots are times on the server's clock, so
-- the hosts' clocks need not agree; but if that clock jumps forward, the slots that it skips are used twice.
-- A request costs two writes: for a high rate, reserve slots in batches. A slot outlives its process.
local zk = require "zklua"

local SLACK = 1 -- seconds for which a slot can be used; it must exceed a few round trips

-- Returns the times on the zk.now() clock between which the reserved slot may be used.
---@type fun(c: zklua.Client, path: string, rate: number): { from: number, to: number }|nil, ...
local function reserve(c, path, rate)
  local asked = zk.now()
  local clock, message, code = c:set(path .. "/clock", "", { create = true }) -- mtime is the server's time
  if not clock then return nil, message, code end
  local answered, wait = zk.now(), 0
  local stored, why, failure = c:update(path, function(data)
    local free, written = data:match("^(%S+) (%S+)$") -- the next free slot, and when it was stored, in ms
    -- If the server's clock was set back since then, move the slots back with it.
    local setback = math.max(0, (tonumber(written) or 0) - (clock.mtime + 1 + (zk.now() - asked) * 1000))
    local slot = math.max(clock.mtime, (tonumber(free) or 0) - setback)
    wait = (slot - clock.mtime) / 1000
    return ("%.3f %d"):format(slot + 1000 / rate, clock.mtime)
  end)
  return stored and { from = answered + wait, to = asked + wait + SLACK }, why, failure
end

-- Returns true when a request may start.
---@type fun(c: zklua.Client, path: string, rate: number): true|nil, ...
local function admit(c, path, rate)
  repeat -- after a pause or an outage, late slots would be used all at once
    local slot, message, code = c:retry(math.huge, reserve, c, path, rate) -- a repeat only wastes a slot
    if not slot then return nil, message, code end
    local slept, why, failure = zk.sleep(slot.from - zk.now())
    if not slept then return nil, why, failure end
  until zk.now() <= slot.to
  return true
end

local rate, count = tonumber(arg[1] or 2), tonumber(arg[2] or 10)
assert(rate and rate > 0 and count, "usage: rate_limiter.lua [REQUESTS_PER_SECOND [COUNT]]")
local c = assert(zk.connect({ session_timeout = 6, timeout = 60 }))
for i = 1, count do
  assert(admit(c, "/recipes/rate", rate))
  print("request " .. i)
end
c:close()
