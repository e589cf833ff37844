-- Two-phase commit: all participants commit, or all abort, even if they crash and restart.
--
-- Run `zklua scripts/recipes/two_phase_commit.lua order-1 bank` in one terminal, and the same for `stock`
-- and `shipping` in others. Add `no` to refuse. Without a participant, one process plays all three.
-- There is no coordinator to wait for: any participant may store the decision, and the first one counts.
-- After a crash, run the participant again. Delete a transaction's nodes only when all have finished it.
local zk = require "zklua"

local PARTICIPANTS, VOTE_SECONDS = { "bank", "stock", "shipping" }, 30
local c = assert(zk.connect({ session_timeout = 6, timeout = 60 }))

-- Stores `value` unless the node exists, and returns what the node holds. So it is safe to repeat.
---@type fun(path: string, value: string): string|nil, ...
local function store_once(path, value)
  local created, message, code = c:create(path, value, { parents = true })
  if not created and code ~= "NODEEXISTS" then return nil, message, code end
  return c:get(path, { fresh = true })
end

---@type fun(read: zklua.WaitReader, path: string): string|false
local function count_votes(read, path)
  local is_complete = true
  for _, name in ipairs(PARTICIPANTS) do
    local vote = read:get(path .. "/votes/" .. name)
    if vote and vote ~= "yes" then return "abort" end
    is_complete = is_complete and vote ~= nil
  end
  return is_complete and "commit"
end

-- Returns "commit" or "abort". `prepare` saves the work durably, and returns whether it can be committed.
-- It must be idempotent, and so must the commit or abort that follows.
---@type fun(path: string, name: string, prepare: fun(): boolean): string
local function participate(path, name, prepare)
  local vote = path .. "/votes/" .. name
  local voted, message, code = c:retry(math.huge, c.exists, c, vote, { fresh = true })
  assert(voted ~= nil, message)
  if not voted then assert(c:retry(math.huge, store_once, vote, prepare() and "yes" or "no")) end
  local proposal
  proposal, message, code = c:wait_until(VOTE_SECONDS, function(read)
    return read:get(path .. "/decision") or count_votes(read, path)
  end)
  assert(proposal or code == "TIMEOUT", message)
  return (assert(c:retry(math.huge, store_once, path .. "/decision", proposal or "abort")))
end

local path, names = "/recipes/transactions/" .. (arg[1] or c:session().id), {}
for _, name in ipairs(PARTICIPANTS) do
  names[#names + 1] = (arg[2] or name) == name and name or nil
end
assert(names[1], "the participant must be one of: " .. table.concat(PARTICIPANTS, ", "))
assert((arg[3] or "no") == "no" or arg[3] == "yes", "the vote must be yes or no")
assert(zk.group(function(group)
  for _, name in ipairs(names) do
    group:spawn(function()
      print(name .. ": " .. participate(path, name, function()
        print(name .. " prepares")
        return arg[3] ~= "no"
      end))
    end)
  end
end))
c:close()
