--- Limits the calls of one host that wait for a `once` job. Each has a connection, and a server accepts only so many
--- from one address, so a scheduler's calls behind a hung run would block all other jobs of the host.
---
--- A call gives up only if others of its host are ahead of it, which can take over. Calls that came together all wait.

local REVIEW = 1 -- seconds that a call waits before it reads the wait queue, so that a short wait costs no request
local FEW, FEW_AGE = 3, 60 -- calls that are enough if the first came so many seconds, or a period, before this one
local MANY = 20 -- calls that are enough without a period, or from any hosts: containers can share an address

local M = {}

---@param id string
---@return string
local function host_of(id)
  return id:match("^(.*)/%d+$") or id
end

-- Returns the number of other sessions of this host that wait ahead of `path`, and how much earlier the first came.
---@param contenders zklua.Contender[]  the holder first
---@param path string
---@param any_host boolean|nil
---@return integer count, number seconds
local function ahead_of(contenders, path, any_host)
  for position, own in ipairs(contenders) do
    if own.path == path then
      local seen, count, since = { [own.session] = true }, 0, own.since
      for i = 2, position - 1 do
        local other = contenders[i]
        if other.session and not seen[other.session] and (any_host or host_of(other.id) == host_of(own.id)) then
          seen[other.session], count, since = true, count + 1, math.min(since, other.since)
        end
      end
      return count, own.since - since
    end
  end
  return 0, 0
end

--- Makes a waiter for `lock` fail with BUSY if enough calls of its host are waiting. Returns `lock`.
---@param client zklua.Client
---@param lock table  the job's lock
---@param path string  of the job
---@param every number|nil
---@return table lock
function M.limit(client, lock, path, every)
  local runtime = client.runtime
  function lock._line.wait_turn(place, event, deadline)
    place.review_at = place.review_at or runtime:now() + REVIEW
    while place.review_at < deadline do
      local woken, message, code = event:wait_until(place.review_at)
      if woken ~= false then
        return woken, message, code
      end
      local contenders = lock:contenders({ timeout = 10 * REVIEW }) or {}
      local count, age = ahead_of(contenders, place.node.path)
      local all, oldest = ahead_of(contenders, place.node.path, true)
      local is_full = count >= (every and FEW or MANY) and age >= math.min(every or FEW_AGE, FEW_AGE)
      if is_full or every and all >= MANY and oldest >= every then
        return nil, ("BUSY: %s is held by %s, and %d calls%s are already waiting for it, so this "
          .. "one gives up; if the run hangs, stop it and give the job a timeout"):format(path,
          tostring(contenders[1]), is_full and count or all, is_full and " from this host" or ""), "BUSY"
      end
      place.review_at = contenders[1] and math.huge or runtime:now() + REVIEW
    end
    return event:wait_until(deadline)
  end
  return lock
end

return M
