-- Failure detection: reports which workers are alive, gone or hung, without connecting to them.
--
-- `zklua scripts/heartbeat.lua` is the monitor. In other terminals, start workers with
-- `zklua scripts/heartbeat.lua ann`, then bob, and so on. Press Ctrl-C in one and Ctrl-Z in another:
-- ZooKeeper detects both. `zklua scripts/heartbeat.lua eve 3` works for 3 seconds and then hangs. Its
-- session stays alive, so only the heartbeat counter in its node's data reveals the hang.
local zk = require "zklua"

local BASE, EVERY = "/demo/heartbeat", 1 -- seconds
local name, works = arg and arg[1], tonumber(arg and arg[2])
local c = assert(zk.connect({ session_timeout = 4 }))

local function work()
  -- Our own of before a crash may still be there, and is waited for.
  local me = assert(c:member(BASE .. "/" .. name, "beat 0"))
  print(name .. " is working")
  for beat = 1, works or math.huge do
    if not zk.sleep(EVERY) then
      return
    end
    me:set("beat " .. beat)
  end
  print(name .. " hangs")
  zk.sleep(math.huge)
end

local function watch()
  local cache, known = c:cache(BASE), {} -- always the newest, in memory: asking costs nothing
  repeat
    local now = zk.now() -- our own clock: those of other machines may be wrong
    for _, one in pairs(known) do
      one.next = "is gone"
    end
    for _, node in ipairs(cache:list()) do
      local one = known[node.name] or {}
      if one.beat ~= node.data then
        one.beat, one.at = node.data, now
      end
      one.next = now - one.at > 3 * EVERY and "hangs" or "lives"
      known[node.name] = node.path ~= "/" and one or nil
    end
    for who, one in pairs(known) do
      if one.state ~= one.next and not cache.stale then -- stale: it is we who are cut off
        one.state = one.next
        print(os.date("%H:%M:%S"), who .. " " .. one.state)
      end
    end
  until not zk.sleep(EVERY / 4)
end

if name then work() else watch() end
c:close()
