-- Redis failover: a sidecar makes its Redis the primary while it leads, and a replica otherwise.
--
-- Run this for ports 7001 and 7002, then stop the primary's sidecar or its Redis:
--   redis-server --port 7001 --dbfilename 7001.rdb --replicaof 127.0.0.1 7001 &
--   zklua scripts/redis_sidecar.lua 127.0.0.1:7001
-- Always start Redis like that: as a replica of itself, it is read-only until its sidecar promotes it.
-- If one Redis already has data, start its sidecar first.
-- The primary records its replication offset in the node STATE, and a Redis that is behind it is not promoted.
-- Replication is asynchronous, so a crash can lose the writes since the last record: those of half a second.
-- A killed or paused sidecar cannot demote its Redis: have the service manager stop Redis when the sidecar exits.
-- A hung Redis is replaced. If it resumes, it may execute waiting writes before its demotion.
local zk = require "zklua"

local STATE, ADDRESS, me = "/demo/redis-state", "^(.+):(%d+)$", arg[1] or ""
local HUNG = 10 -- seconds without an answer
local host, port = me:match(ADDRESS)
assert(host, "usage: redis_sidecar.lua HOST:PORT")
assert(zk.run({ "redis-cli", "--version" }), "cannot run redis-cli: install it, or check PATH")
local c = assert(zk.connect({ session_timeout = 6, wait = false }))
local election = c:election("/demo/redis", { id = me, grace = 3 }) -- 3 s to step down
local promoted -- Redis's run_id, from its promotion to its demotion

local function redis(...) -- returns the fields of INFO; without -e, redis-cli succeeds after an error reply
  local info, deadline, result, why = { keys = 0 }, zk.now() + HUNG, nil, nil
  repeat
    result, why = zk.run({ "redis-cli", "-e", "-h", host, "-p", port, ... }, { stderr = "capture", timeout = HUNG })
  until result or not why:find("BUSY") or zk.now() > deadline or not zk.sleep(0.2)
  for name, value in (result and result.stdout or ""):gmatch("([%w_]+):(%C+)") do
    info[name], info.keys = value, info.keys + tonumber(value:match("^keys=(%d+)") or 0)
  end
  return result and info, why
end

local function demote() -- keeps trying, and so keeps the leadership, until Redis is read-only, down or hung
  repeat
    local ok, why = redis("REPLICAOF", host, port) -- a hung Redis finds this request when it resumes
    if ok then return redis("CLIENT", "KILL", "TYPE", "normal") end
    print("cannot demote Redis: " .. why)
  until why:find("Connection refused") or why:find("^TIMEOUT") or why:find("BUSY") or not zk.sleep(0.2)
end

local function record(term, info)
  local ok, why = term:set(STATE, ("primary=%s backlog=%s replid=%s offset=%s keys=%d"):format(me, -- a fenced write
    info.repl_backlog_active, info.master_replid, info.master_repl_offset, info.keys), { create = true })
  if not ok then print("cannot record the state: " .. why) end
end

local function is_current(info, text, age) -- whether Redis has the writes of a record that is `age` seconds old
  local last = {}
  for name, value in text:gmatch("(%w+)=(%S+)") do last[name] = value end
  if info.master_replid == last.replid then return info.master_repl_offset - last.offset >= 0 end
  if info.master_replid2 == last.replid then return info.second_repl_offset - last.offset > 0 end -- promoted since
  -- A restart keeps the id only with a backlog and without AOF. The first replica creates a backlog, and a new id.
  if last.primary == me then return (info.aof_enabled == "1" or last.backlog == "0") and info.keys >= last.keys / 2 end
  local silence = tonumber(info.master_link_down_since_seconds or info.master_last_io_seconds_ago or -1)
  return last.backlog == "0" and silence >= 0 and silence <= age + 1
end

local function lead(term)
  local text, stat, code = c:get(STATE)
  local info, why = redis("INFO")
  if info and code ~= "NONODE" and not (text and is_current(info, text, os.time() - stat.mtime // 1000)) then
    why = text and ("Redis is behind (%s); to accept the loss, delete %s"):format(text, STATE) or stat
  end
  why = why or select(2, redis("REPLICAOF", host, port)) -- a Redis that refuses this could not be demoted
  promoted = not why and info.run_id
  why = why or select(2, redis("REPLICAOF", "NO", "ONE"))
  if why then return print("not promoted: " .. why) end
  print("primary")
  repeat
    info, why = redis("INFO")
    if why or info.role ~= "master" then return print("stepping down: " .. (why or "Redis is a replica")) end
    record(term, info)
  until not term:sleep(0.5)
end

local function step_down(term)
  local info = promoted and demote() and redis("INFO")
  if info and info.run_id == promoted then record(term, info) end -- unless Redis has restarted, perhaps empty
  promoted = nil
end

zk.shield(demote) -- a killed sidecar may have left a primary
zk.spawn(function()
  repeat -- also when the leader is unchanged, because Redis may have restarted
    local leader = election:leader()
    local why = leader and leader.id ~= me and select(2, redis("REPLICAOF", leader.id:match(ADDRESS)))
    if why and not why:find("^CANCELLED") then print("cannot follow the leader: " .. why) end
  until not zk.sleep(0.5)
end)
repeat assert(election:campaign(lead, { step_down = step_down })) until not zk.sleep(1)
