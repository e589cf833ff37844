-- Redis failover: a sidecar makes its Redis the primary while it leads, and a replica otherwise.
--
-- Run this for ports 7001 and 7002, then stop the primary's sidecar or its Redis:
--   redis-server --port 7001 --dbfilename 7001.rdb --replicaof 127.0.0.1 7001 &
--   zklua scripts/redis_sidecar.lua 127.0.0.1:7001
-- Always start Redis like that: as a replica of itself, it is read-only until its sidecar promotes it.
-- If one Redis already has data, start its sidecar first. Stop a sidecar before its Redis.
-- For the rules and limits, see "Fail over Redis" in docs/developing/leader-election.md.
local zk = require "zklua"

local STATE, PEERS, ADDRESS, me = "/demo/redis-state", "/demo/redis-peers", "^(.+):(%d+)$", arg[1] or ""
local RUN = { stderr = "capture", timeout = 10 } -- a Redis that does not answer in that time is hung
assert(me:find(ADDRESS), "usage: redis_sidecar.lua HOST:PORT")
assert(zk.run({ "redis-cli", "--version" }), "cannot run redis-cli: install it, or check PATH")
local c = assert(zk.connect({ session_timeout = 6, wait = false }))
local election = c:election("/demo/redis", { id = me, grace = 3 }) -- 3 s to step down
local promoted -- Redis's run_id, from its promotion to its demotion

---@type fun(address: string, ...: string): any, any  the fields of INFO, or nil and a message
local function redis(address, ...) -- without -e, redis-cli exits with status 0 after an error reply
  local info, host, port = { keys = 0 }, address:match(ADDRESS)
  local result, why = zk.run({ "redis-cli", "-e", "-h", host, "-p", port, ... }, RUN)
  for name, value in (result and result.stdout or ""):gmatch("([%w_]+):(%C+)") do
    info[name], info.keys = value, info.keys + tonumber(value:match("^keys=(%d+)") or 0)
  end
  return result and info, why
end

local function demote() -- keeps trying, and so keeps the leadership, until Redis is read-only, down or hung
  repeat
    local ok, why = redis(me, "REPLICAOF", me:match(ADDRESS)) -- a hung Redis finds this when it resumes
    if ok then return redis(me, "CLIENT", "KILL", "TYPE", "normal") end
    print("cannot demote Redis: " .. why)
  until why:find("Connection refused") or why:find("LOADING") or why:find("^TIMEOUT") or not zk.sleep(0.2)
end

local function record(term, info) -- a fenced write
  local ok, why = term:set(STATE, ("primary=%s backlog=%s replid=%s offset=%s keys=%d"):format(me,
    info.repl_backlog_active, info.master_replid, info.master_repl_offset, info.keys), { create = true })
  if not ok then print("cannot record the state: " .. why) end
end

local function rank(address, last) -- infinity if a Redis has all of the record; else its offset, or -1
  local info, why = redis(address, "INFO")
  if why or info.loading == "1" then return nil, ("%s: %s"):format(address, why or "loading") end
  local offset, has_half = tonumber(info.master_repl_offset), info.keys >= last.keys / 2
  local silence = tonumber(info.master_link_down_since_seconds or info.master_last_io_seconds_ago or -1)
  -- Without a backlog or with AOF, a restart loses the id. The first replica creates a backlog and a new id.
  local is_current = info.master_replid == last.replid and offset >= tonumber(last.offset)
    or last.primary == address and has_half and (info.aof_enabled == "1" or last.backlog == "0")
    or last.backlog == "0" and silence >= 0 and silence <= last.age + 1
  return is_current and math.huge or has_half and offset or -1
end

local function obstacle() -- returns why Redis must not be promoted, or nil
  local text, stat, code = c:get(STATE)
  if not text then return code ~= "NONODE" and stat or nil end
  local last = { keys = math.huge, age = os.time() - stat.mtime // 1000 }
  for name, value in text:gmatch("(%w+)=(%S+)") do last[name] = value end
  local own, why = rank(me, last)
  for _, peer in ipairs(own and own < math.huge and assert(c:children(PEERS)) or {}) do
    local other, failure = rank(peer, last)
    why = why or failure or other > own and peer .. " has more"
  end
  why = why or own < 0 and "too few keys"
  return why and ("Redis is behind %s (%s); to accept the loss, stop the other sidecars and delete %s")
    :format(text, why, STATE)
end

local function lead(term)
  local info, why = redis(me, "INFO")
  why = why or obstacle() or select(2, redis(me, "REPLICAOF", me:match(ADDRESS))) -- it must be demotable
  promoted = not why and info.run_id
  why = why or select(2, redis(me, "REPLICAOF", "NO", "ONE"))
  if why then return print("not promoted: " .. why) end
  print("primary")
  repeat
    info, why = redis(me, "INFO")
    why = info and info.role ~= "master" and "Redis is a replica" or why
    if why and not why:find("BUSY") then return print("stepping down: " .. why) end
    if info then record(term, info) end
  until not term:sleep(0.5)
end

local function step_down(term)
  local info = promoted and demote() and redis(me, "INFO")
  if info and info.run_id == promoted then record(term, info) end -- unless it has restarted, perhaps empty
  promoted = nil
end

zk.shield(demote) -- a killed sidecar may have left a primary
assert(c:retry(math.huge, c.ensure, c, PEERS .. "/" .. me))
zk.spawn(function()
  repeat -- also when the leader is unchanged, because Redis may have restarted
    local leader = election:leader()
    local why = leader and leader.id ~= me and select(2, redis(me, "REPLICAOF", leader.id:match(ADDRESS)))
    if why and not why:find("^CANCELLED") then print("cannot follow the leader: " .. why) end
  until not zk.sleep(0.5)
end)
repeat assert(election:campaign(lead, { step_down = step_down })) until not zk.sleep(1)
