-- Rolls a setting out to one host, the canary, and to the others only after the canary has applied it.
--
-- Create PATH with the current value. On every host, run `zklua scripts/canary.lua agent PATH HOST -- CMD`.
-- CMD reads a value from its standard input, applies it, and exits with status 0 if the service works.
-- Then run `zklua scripts/canary.lua set PATH VALUE`. See docs/developing/shared-configuration.md.
local zk = require "zklua"

local role, path, argument, separator = ...
local command = { select(5, ...) }
local timeout = tonumber(os.getenv("CANARY_TIMEOUT") or 60) or 0 -- seconds for CMD, and for the canary
local is_agent = role == "agent" and separator == "--" and command[1] and argument:find("^%w[%w._-]*$")
if not (is_agent or role == "set" and argument and not separator) or timeout <= 0 then
  io.stderr:write("usage: [CANARY_TIMEOUT=SECONDS] canary.lua (agent PATH HOST -- CMD... | set PATH VALUE)\n")
  os.exit(64)
end
-- A rollout must not continue in a second session, when the trial node may be another rollout's.
local c = assert(zk.connect({ repeatable = true, on_expire = not is_agent and "stop" or nil }))
local hosts, trial = path .. "-hosts", path .. "-trial" -- each agent's report; "CANARY\nVALUE"
local function name_of_trial(stat) return "trial " .. zk.format_zxid(stat.czxid) end -- never repeats

local function agent(host)
  local member = assert(c:member(hosts .. "/" .. host, "starting"))
  local seen, applied -- the mzxid of the last value, and the value that the service is known to have
  local function next_value(read)
    local data, stat = read:get(trial) -- before PATH, or the end of a trial could show the old value
    local canary, value = (data or ""):match("^(.-)\n(.*)$")
    if canary ~= host then value, stat = read:get(path) end
    if not value or stat.mzxid == seen then return false end
    return value, stat.mzxid, canary == host and name_of_trial(stat) or "version " .. stat.version
  end
  while true do
    local value, mzxid, name = assert(c:wait_until(next_value))
    local ok, problem = value == applied, nil ---@type any, any
    if not ok then ok, problem = zk.run(command, { stdin = value, stdout = "inherit", timeout = timeout }) end
    seen, applied = mzxid, ok and value -- a failed CMD may have applied a part, so the next value always runs
    assert(c:retry(math.huge, member.set, member, name .. (ok and " applied" or " failed: " .. problem)))
    if not ok then io.stderr:write(("%s of %s failed: %s\n"):format(name, path, problem)) end
    if not ok and not c:wait_until(10, next_value) then seen = nil end -- try again after 10 s
  end
end

-- The trial node is ephemeral, so it is both the lock and the rollback: whenever this session ends without
-- the commit, the canary returns to the value of PATH. Returns the commit's results, or nil and the reason.
local function roll_out(value)
  local before, why = c:exists(path)
  if not before then return nil, before == nil and why or "create it with the current value" end
  local canary = (c:children(hosts) or {})[1]
  if not canary then return nil, "found no agent in " .. hosts end
  local created, stat, code = c:create(trial, canary .. "\n" .. value, { ephemeral = true })
  if not created then return nil, code == "NODEEXISTS" and "another rollout is in progress" or stat end
  local name = name_of_trial(stat)
  local report, problem = c:wait_until(timeout, function(read)
    local data = read:get(hosts .. "/" .. canary)
    if not data then return "its agent has stopped" end
    return data:find("^" .. name .. " ") and data
  end)
  if report ~= name .. " applied" then return nil, canary .. " must roll back: " .. (report or problem) end
  return c:transaction():set(path, value, { version = before.version }):delete(trial):commit()
end

if is_agent then return agent(argument) end
local results, problem = roll_out(argument)
c:close()
if not results then
  io.stderr:write(("rollout of %s failed: %s\n"):format(path, problem))
  os.exit(1)
end
print(("the canary has applied the value; published as version %d"):format(results[1].stat.version))
