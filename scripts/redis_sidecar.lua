-- Redis failover: a sidecar makes its Redis the primary while it leads, and a replica otherwise.
--
-- Run this for ports 7001 and 7002. Always start Redis as a replica of itself, so that it is read-only:
--   redis-server --port 7001 --dbfilename 7001.rdb --replicaof 127.0.0.1 7001 &
--   zklua scripts/redis_sidecar.lua 127.0.0.1:7001
-- For the rules and limits, see "Fail over Redis" in docs/developing/leader-election.md.
local zk = require "zklua"

local STATE, PEERS, ADDRESS, me = "/demo/redis-state", "/demo/redis-peers", "^(.+):(%d+)$", arg[1] or ""
local RUN = { stderr = "capture", timeout = 10 } -- a Redis that takes longer is hung
assert(me:find(ADDRESS), "usage: redis_sidecar.lua HOST:PORT")
assert(zk.run({ "redis-cli", "--version" }), "cannot run redis-cli: install it, or check PATH")
local c = assert(zk.connect({ session_timeout = 6, wait = false }))
local election = c:election("/demo/redis", { id = me, grace = 3 }) -- 3 s to step down
local promoted -- Redis's run_id, from its promotion to its demotion

local function parse(text, fields) -- the output of INFO, or a record
  for name, value in text:gmatch("([%w_]+)[:=](%S+)") do fields[name] = tonumber(value) or value end
  for count in text:gmatch("\ndb%d+:keys=(%d+)") do fields.keys = fields.keys + tonumber(count) end
  return fields
end

---@type fun(address: string, ...: string): any, any  the reply's fields, or nil and a message
local function redis(address, ...) -- without -e, redis-cli exits with status 0 after an error reply
  local host, port = address:match(ADDRESS)
  local result, why = zk.run({ "redis-cli", "-e", "-h", host, "-p", port, ... }, RUN)
  return result and parse(result.stdout, { keys = 0 }), why
end

local function demote() -- keeps trying, and so keeps the leadership, until Redis is read-only, down or hung
  repeat
    local ok, why = redis(me, "REPLICAOF", me:match(ADDRESS)) -- a hung Redis finds this when it resumes
    if ok then return redis(me, "CLIENT", "KILL", "TYPE", "normal") end
    print("cannot demote Redis: " .. why)
  until why:find("Connection refused") or why:find("LOADING") or why:find("^TIMEOUT") or not zk.sleep(0.2)
end

local function record(term, info) -- a primary that is alone can get ahead of its record unseen
  local ok, why = term:set(STATE, ("primary=%s alone=%s backlog=%s replid=%s offset=%d keys=%d"):format(me,
    info.role == "master" and info.connected_slaves == 0, info.repl_backlog_active, info.master_replid,
    info.master_repl_offset, info.keys), { create = true })
  if not ok then print("cannot record the state: " .. why) end
end

local function rank(address, last) -- infinity if a Redis has all of the record; else its offset, or -1
  local info, why = redis(address, "INFO")
  if why or info.loading == 1 then return nil, ("%s: %s"):format(address, why or "loading") end
  local offset, has_half = info.master_repl_offset, info.keys >= last.keys / 2
  local is_last = last.primary == address and has_half
  local silence = info.master_link_down_since_seconds or info.master_last_io_seconds_ago or -1
  local has_synced_since = silence >= 0 and silence <= last.age + 1 and info.keys >= last.keys
  -- Without a backlog or with AOF, a restart loses the id. The first replica creates a backlog and a new id.
  local is_current = info.master_replid == last.replid and (is_last or last.alone ~= "true")
  is_current = (is_current or last.alone == "true" and has_synced_since) and offset >= last.offset
  if is_current or is_last and (info.aof_enabled == 1 or last.backlog == 0) then return math.huge end
  if is_last and offset == 0 and info.keys > 0 then return nil, address .. " has data but no offset" end
  return has_half and offset or -1
end

local function obstacle() -- returns why Redis must not be promoted, or nil
  local text, stat, code = c:get(STATE)
  if not (text and stat) then return code ~= "NONODE" and stat or nil end
  local last = parse(text, { keys = math.huge, age = os.time() - stat.mtime // 1000 })
  local own, why = rank(me, last)
  for _, peer in ipairs(own and own < math.huge and assert(c:children(PEERS)) or {}) do
    local other, failure = rank(peer, last)
    why = why or failure or other > own and peer .. " has more" or own < 0 and "too few keys" or nil
  end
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
