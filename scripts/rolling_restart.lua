-- A rolling restart of a service: one host at a time, and no further host after the first failure.
--
-- On every host, run `zklua scripts/rolling_restart.lua RELEASE -- COMMAND...`. COMMAND restarts the service
-- and checks it. To try it on one machine, give each terminal a ROLLOUT_HOST, and use `sleep 5` or `false`.
-- The children of /rollouts/RELEASE are the hosts that have succeeded. Its data, if any, is the failure;
-- `zklua set /rollouts/RELEASE ""` clears it. See docs/developing/rolling-restart.md.
local zk = require "zklua"

local host = os.getenv("ROLLOUT_HOST") or zk.hostname()
local timeout = tonumber(os.getenv("ROLLOUT_TIMEOUT") or 300) or 0 -- seconds for COMMAND
local command = { ... }
local release = table.remove(command, 1) or ""
if command[1] == "--" then table.remove(command, 1) end
local NAME = "^%w[%w._+-]*$"
if not (release:find(NAME) and host:find(NAME) and timeout > 0 and command[1]) then
  io.stderr:write("usage: [ROLLOUT_HOST=NAME] [ROLLOUT_TIMEOUT=SECONDS] rolling_restart.lua RELEASE -- ",
    "COMMAND...\nNAME and RELEASE start with a letter or digit, and may also contain . _ + -\n")
  os.exit(64)
end

local c = assert(zk.connect({ id = host, repeatable = true }))
local rollout = "/rollouts/" .. release
assert(c:ensure(rollout))

-- Runs under the lock. Returns the failure that stops the rollout, or nil if this host has the release.
local function restart(held)
  local done, problem = c:exists(rollout .. "/" .. host)
  assert(done ~= nil, problem)
  if done then
    io.stderr:write(("%s was already restarted for %s; to roll back, use a new name\n"):format(host, release))
    return nil
  end
  local failure = assert(c:get(rollout))
  if failure ~= "" then return failure end

  -- Record a failure first: a host that dies cannot report it, and its lock passes to the next host.
  assert(held:set(rollout, host .. " began its restart and has not finished (killed, or session lost?)"))
  local result, message = zk.run(command, { timeout = timeout, stdout = "inherit" })
  if result then
    assert(held:transaction():create(rollout .. "/" .. host):set(rollout, ""):commit())
    return nil
  end
  failure = ("%s failed: %s"):format(host, message)
  zk.shield(held.set, held, rollout, failure) -- also after Ctrl-C; without the lock, the first record stays
  return failure
end

-- One lock for all releases, so that two rollouts never restart two hosts at once.
local ok, failure = c:lock("/locks/rollouts"):with(restart)
c:close()
if not ok or failure then
  io.stderr:write(("rollout of %s stopped: %s\n"):format(release, failure))
  os.exit(1)
end
print(("%s has release %s"):format(host, release))
