-- Redis failover: a sidecar makes its Redis the primary while it leads, and a replica otherwise.
--
-- Run this for ports 7001 and 7002, then stop the primary's sidecar or its Redis:
--   redis-server --port 7001 --dbfilename 7001.rdb --replicaof 127.0.0.1 7001 &
--   tools/run scripts/redis_sidecar.lua 127.0.0.1:7001
-- Always start Redis like that: as a replica of itself, it is read-only until its sidecar promotes it.
-- A killed or paused sidecar cannot demote its Redis, which then stays writable beside the next primary:
-- have the service manager stop Redis when the sidecar exits. Nor can it demote a hung Redis in time.
-- Replication is asynchronous, so a failover can lose writes: many, if the replica was far behind.
-- An empty primary would erase its replicas. So after the first promotion, which creates the node STARTED,
-- only a Redis with the key MARKER is promoted. If one Redis already has data, start its sidecar first.
local zk = require "zklua"

local ADDRESS = "^(.+):(%d+)$"
local MARKER, STARTED = "sidecar:marker", "/demo/redis-started"
local host, port = (arg[1] or ""):match(ADDRESS)
assert(host, "usage: redis_sidecar.lua HOST:PORT")
local c = assert(zk.connect({ session_timeout = 6, wait = false }))
local election = c:election("/demo/redis", { id = arg[1], grace = 3 }) -- 3 s to step down

---@type fun(...: string): string|nil, string
local function redis(...) -- without -e, redis-cli exits with status 0 after an error reply
  local result, why = zk.run({ "redis-cli", "-e", "-h", host, "-p", port, ... },
    { check = true, stderr = "capture", timeout = 2 })
  return result and result.stdout, why or ""
end

local function demote() -- keeps trying, and so keeps the leadership, until Redis is read-only or down
  repeat
    redis("CLIENT", "KILL", "TYPE", "normal") -- an interrupted promotion may still be in a connection
    local ok, why = redis("REPLICAOF", host, port)
    if ok or why:find("Connection refused") then return end
    print("cannot demote Redis: " .. why)
  until not zk.sleep(0.2)
end

local function follow()
  repeat -- also when the leader is unchanged, because Redis may have restarted
    local leader = election:leader()
    if leader then
      local ok, why = redis("REPLICAOF", leader.id:match(ADDRESS))
      if not ok and not why:find("^CANCELLED") then print("cannot follow the leader: " .. why) end
    end
  until not zk.sleep(0.5)
end

---@return string|nil reason  why Redis must not be promoted
local function obstacle()
  local ok, why = redis("REPLICAOF", host, port) -- a Redis that refuses this could not be demoted
  if not ok then return why end
  local count, failure = redis("EXISTS", MARKER)
  if not count then return failure end
  if count == "1\n" or c:exists(STARTED) == false then return nil end
  return ("Redis has not replicated the key %s; if no Redis has it, delete %s"):format(MARKER, STARTED)
end

zk.shield(demote) -- a killed sidecar may have left a primary
local follower = zk.spawn(follow)
repeat -- in the main task, whose cleanup after SIGTERM has no time limit
  assert(election:campaign(function(term)
    local reason = obstacle()
    if reason then return print("not promoted: " .. reason) end
    local _, why = pcall(function()
      follower:cancel()
      follower:wait()
      assert(redis("REPLICAOF", "NO", "ONE"))
      local started = redis("SET", MARKER, "1") and assert(c:ensure(STARTED))
      print("primary")
      while assert(redis("ROLE")):find("^master") do
        assert(term:sleep(0.5))
        if redis("SET", MARKER, "1") then -- Redis may have refused, evicted or flushed the key
          started = started or assert(c:ensure(STARTED))
        end
      end
      return "Redis is no longer the primary" -- it has restarted, perhaps empty: let a replica take over
    end)
    zk.shield(demote) -- without the shield, zk.run starts nothing after LOST or SIGTERM
    print("stepped down: " .. why:match("[^\n]*"))
    follower = zk.spawn(follow)
  end))
until not zk.sleep(1)
