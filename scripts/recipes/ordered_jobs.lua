-- Jobs in order for each key: one job of a key runs at a time, and different keys run in parallel.
--
-- Run `zklua scripts/recipes/ordered_jobs.lua work` in two terminals, and `... put KEY DATA` in a third.
-- Without arguments, the script puts six jobs, and works until none is free for 2 seconds.
-- A job that fails or is interrupted runs again before the next of its key, so jobs must be idempotent.
-- Each idle worker lists all jobs at each change, which suits a backlog of up to a few thousand.
local zk = require "zklua"

local JOBS, CLAIMS = "/recipes/ordered/jobs", "/recipes/ordered/claims"
local c = assert(zk.connect({ session_timeout = 6, timeout = 60 }))

---@type fun(key: string, data: string): string|nil, ...
local function put(key, data) -- with `repeatable`, a lost reply neither loses nor duplicates the job
  assert(key:find("^[%w_-]+$"), "a key consists of letters, digits, _ and -")
  return c:create(JOBS .. "/" .. key .. "-", data, { sequential = true, parents = true, repeatable = true })
end

---@type fun(read: zklua.WaitReader): string|nil, string|nil
local function free_job(read) -- returns the name and key of the oldest job of an unclaimed key
  local oldest, keys = {}, {}
  for _, name in ipairs(read:children(JOBS) or {}) do -- sorted, so each key's oldest job is first
    local key = name:match("^(.+)%-%d+$")
    if key and not oldest[key] then -- in random order, so that a failing job blocks only its own key
      oldest[key] = name
      table.insert(keys, math.random(#keys + 1), key)
    end
  end
  for _, key in ipairs(keys) do
    if #(read:children(CLAIMS .. "/" .. key) or {}) == 0 then return oldest[key], key end
  end
end

---@type fun(held: zklua.Held, path: string, key: string)
local function run(held, path, key)
  local data, message, code = c:get(path)
  if code == "NONODE" then return end -- another worker has finished it
  print(("start %s: %s"):format(key, assert(data, message)))
  assert(zk.sleep(0.5)) -- the work, such as assert(zk.run({ "./deliver", data }))
  assert(c:retry(held.delete, held, path, { missing_ok = true })) -- fenced
end

local function attempt(name, key) -- raises an error if the job fails
  local node = assert(c:create_protected(CLAIMS .. "/" .. key .. "/claim-"))
  local before, message = node:predecessors()
  if not before or #before > 0 then -- another worker was faster
    node:delete()
    return assert(before, message)
  end
  assert(node:hold():with(function(held) run(held, JOBS .. "/" .. name, key) end))
end

local role = arg[1]
assert(not role or role == "work" or role == "put" and arg[3], "the arguments are: work, or put KEY DATA")
if role == "put" then print("put " .. assert(put(arg[2], arg[3]))) end
for i = 1, role and 0 or 6 do
  print("put " .. assert(put(i % 2 == 0 and "even" or "odd", "job " .. i)))
end
while role ~= "put" do
  local name, key, code = c:wait_until(role and math.huge or 2, free_job)
  if code == "TIMEOUT" then name, key, code = c:wait_until(0, free_job) end -- the server may have been slow
  if code == "TIMEOUT" then break end
  assert(name, key)
  local ok, message = pcall(attempt, name, key)
  if not ok then
    print(("%s failed: %s"):format(name, message))
    assert(zk.sleep(1))
  end
end
c:close()
