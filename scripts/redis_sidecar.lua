-- Redis failover: a sidecar makes its Redis the primary while it leads, and a replica otherwise.
--
-- Run this for ports 7001 and 7002, then stop the primary's sidecar or its Redis:
--   redis-server --port 7001 --dbfilename 7001.rdb --replicaof 127.0.0.1 7001 &
--   tools/run scripts/redis_sidecar.lua 127.0.0.1:7001
-- Always start Redis like that: as a replica of itself, it is read-only until its sidecar promotes it.
-- A killed or paused sidecar cannot demote its Redis, which then stays writable beside the next primary:
-- have the service manager stop Redis when the sidecar exits. Nor can it demote a hung Redis in time.
-- Replication is asynchronous, so a failover can lose writes. Any Redis can be promoted, and an empty one
-- then erases its replicas: turn on persistence, and let a new Redis replicate before a failover.
local zk = require "zklua"

local ADDRESS = "^(.+):(%d+)$"
local host, port = (arg[1] or ""):match(ADDRESS)
assert(host, "usage: redis_sidecar.lua HOST:PORT")
local c = assert(zk.connect({ session_timeout = 6, wait = false }))
local election = c:election("/demo/redis", { id = arg[1], grace = 3 }) -- 3 s to step down

---@type fun(...: string): string|nil, string
local function redis(...) -- without -e, redis-cli exits with status 0 after an error reply
  local r, why = zk.run({ "redis-cli", "-e", "-h", host, "-p", port, ... }, { stderr = "capture" })
  return r and r.code == 0 and r.stdout or nil, r and r.stderr or why or ""
end

local function demote() -- keeps trying, and so keeps the leadership, until Redis is read-only or down
  repeat
    redis("CLIENT", "KILL", "TYPE", "normal") -- an interrupted promotion may still be in a connection
    local ok, why = redis("REPLICAOF", host, port)
    if ok or why:find("Connection refused") then return end
    print("cannot demote Redis: " .. why:match("[^\n]*"))
  until not zk.sleep(0.2)
end

local function follow()
  repeat -- also when the leader is unchanged, because Redis may have restarted
    local leader = election:leader()
    if leader then redis("REPLICAOF", leader.id:match(ADDRESS)) end
  until not zk.sleep(0.5)
end

zk.shield(demote) -- a killed sidecar may have left a primary
local follower = zk.spawn(follow)
repeat -- in the main task, whose cleanup after SIGTERM has no time limit
  assert(election:campaign(function(term)
    local _, why = pcall(function()
      follower:cancel()
      follower:wait()
      assert(redis("REPLICAOF", "NO", "ONE"))
      print("primary")
      while assert(redis("ROLE")):find("^master") do
        assert(term:sleep(0.5))
      end
      return "Redis is no longer the primary" -- it has restarted, perhaps empty: let a replica take over
    end)
    zk.shield(demote) -- without the shield, zk.run starts nothing after LOST or SIGTERM
    print("stepped down: " .. why:match("[^\n]*"))
    follower = zk.spawn(follow)
  end))
until not zk.sleep(1)
