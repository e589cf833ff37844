-- Redis failover: a sidecar makes its Redis the primary while it leads, and a replica otherwise.
--
-- Run this for ports 7001 and 7002, then stop the primary's sidecar or its Redis:
--   redis-server --port 7001 --dbfilename 7001.rdb --replicaof 127.0.0.1 7001 &
--   zklua scripts/redis_sidecar.lua 127.0.0.1:7001
-- Always start Redis like that: as a replica of itself, it is read-only until its sidecar promotes it.
-- A killed or paused sidecar cannot demote its Redis, which then stays writable beside the next primary:
-- have the service manager stop Redis when the sidecar exits. Nor can it demote a hung Redis in time.
-- Replication is asynchronous, so a failover can lose writes: many, if the replica was far behind.
-- An empty primary would erase its replicas. So the primary records its replication offset and key count in
-- the node STATE. A Redis that is behind that offset is promoted only if it has at least half as many keys.
-- If one Redis already has data, start its sidecar first.
local zk = require "zklua"

local STATE, ADDRESS, RECORD = "/demo/redis-state", "^(.+):(%d+)$", "^replid=(%x+) offset=(%d+) keys=(%d+)$"
local host, port = (arg[1] or ""):match(ADDRESS)
assert(host, "usage: redis_sidecar.lua HOST:PORT")
assert(zk.run({ "redis-cli", "--version" }), "cannot run redis-cli: install it, or check PATH")
local c = assert(zk.connect({ session_timeout = 6, wait = false }))
local election = c:election("/demo/redis", { id = arg[1], grace = 3 }) -- 3 s to step down

---@type fun(...: string): string|nil, string
local function redis(...) -- without -e, redis-cli exits with status 0 after an error reply
  local result, why = zk.run({ "redis-cli", "-e", "-h", host, "-p", port, ... },
    { stderr = "capture", timeout = 2 })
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

---@type fun(info: string): string
local function record_of(info)
  local keys = 0
  for count in info:gmatch("\ndb%d+:keys=(%d+)") do keys = keys + tonumber(count) end
  return ("replid=%s offset=%s keys=%d"):format(info:match("\nmaster_replid:(%x+)"),
    info:match("\nmaster_repl_offset:(%d+)"), keys)
end

---@return string|nil reason  why Redis must not be promoted
local function obstacle()
  local ok, why = redis("REPLICAOF", host, port) -- a Redis that refuses this could not be demoted
  if not ok then return why end
  local info, failure = redis("INFO")
  if not info then return failure end
  local last, message, code = c:get(STATE)
  if not last then return code ~= "NONODE" and tostring(message) or nil end
  local id, offset, keys = record_of(info):match(RECORD)
  local last_id, last_offset, total = last:match(RECORD)
  if not last_id then return ("%s is not a valid record; delete it"):format(STATE) end
  local is_current = id == last_id and tonumber(offset) >= tonumber(last_offset)
  if is_current or 2 * tonumber(keys) >= tonumber(total) then return nil end
  return ("Redis has %s of the last primary's %s keys; to accept that, delete %s"):format(keys, total, STATE)
end

---@type fun(term: zklua.Held): string
local function supervise(term) -- returns why it has ended
  local recorded
  while true do
    local info, why = redis("INFO")
    if not info then
      assert(why:find("^TIMEOUT") or why:find("stderr: BUSY"), why) -- no failover for a slow command
      print("Redis is slow or hung: " .. why)
    elseif not info:find("\nrole:master") then
      return "Redis is no longer the primary" -- it has restarted, perhaps empty: let a replica take over
    elseif record_of(info) ~= recorded then -- after a failure, such as a lost connection, it is written again
      local stat, message = term:set(STATE, record_of(info), { create = true }) -- fenced
      if stat then recorded = record_of(info) else print("cannot record the state: " .. message) end
    end
    assert(term:sleep(0.5))
  end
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
      print("primary")
      return supervise(term)
    end)
    zk.shield(demote) -- without the shield, zk.run starts nothing after LOST or SIGTERM
    print("stepped down: " .. why:match("[^\n]*"))
    follower = zk.spawn(follow)
  end))
until not zk.sleep(1)
