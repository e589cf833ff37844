--- What many need and one computes.
---
--- The result is the data of PATH. Whoever computes it holds the office `PATH-computing`: an ephemeral node that
--- all others watch. When it goes, the result is there, or one of them computes.
---
--- Guarantees: one computes at a time, as the server sees it; the result is written under the guard of the
--- office, once, and all have the same. Does not guarantee that a function runs once: if its session ends, or it
--- fails, another's does, or its own again.
--- Errors: BUSY (`wait` is over), what the function returned, a call's. Connection loss, loss of the session:
--- goes on. Cancelled: the office is given up. Costs: one request where the result is there; else three for each
--- that waits, and one when it is there, spread over some time.
local check = require "zklua.base.check"
local fresh_lease = require "zklua.contender.held.fresh_lease"
local graces = require "zklua.client.grace"
local Held = require "zklua.contender.held"
local is_nil = require "zklua.base.is_nil"
local Office = require "zklua.contender.office"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"
local running = require "zklua.contender.held.running"

-- After these the next round finds out whether the result is there.
local OPEN = { LOST = true, CONNECTIONLOSS = true, SESSIONEXPIRED = true }

local OPTIONS = { wait = "seconds", timeout = "seconds", deadline = "seconds", container = "boolean", grace = "grace" }

local M = {}

-- As the one who computes; as `try`, but false, message, code if fn has failed.
-- What fn has done while the office was lost does not count.
local function compute(client, path, held, deadline, fn)
  local data, stat, code = client:get(path, { deadline = client:answered(deadline) }) -- it may have come just before
  if data or code ~= "NONODE" then
    return data, not data and stat, code
  end
  local result, message, why = fn(held)
  if held.lost:is_set() then
    return nil
  elseif is_nil(result) then
    return false, message or ("the function returned no value for %s"):format(path), why
  end
  check.value(result, "string", "the result of fn")
  -- Neither the caller's time limit nor fail_fast may discard finished work. The loss of the hold ends this wait.
  data, message, code = held:create(path, result, { repeatable = true, deadline = client:never(), fail_fast = false })
  if data then
    return result, true
  end
  return nil, message, not OPEN[code] and code or nil
end

-- One round: the result, and whether it is ours. A table: fn has failed, which is final whatever its code is. nil:
-- again, or a failure with message and code.
local function try(client, path, office, deadline, start_by, grace, fn)
  local data, message, code = client:get(path, { deadline = client:answered(deadline) })
  if data or code ~= "NONODE" then
    return data, not data and message, code
  end
  local place, taken = office:join(), nil
  taken, message, code = place:wait(deadline, false)
  if taken then
    local results, lost = running.run(Held.new(client, place.node, office), grace, function(held)
      return compute(client, path, held, deadline, client.runtime:with_rollback(fn))
    end, start_by)
    if lost and results[4] == "LOST" then
      return nil
    elseif results[2] == false then
      return { message = results[3], code = results[4] }
    end
    return results[2], results[3], results[4]
  elseif code == "LOST" then -- its node was deleted at once, or this task is cancelled
    return nil, select(2, retry.pause(client))
  elseif taken == nil then
    return nil, message, code
  end
  taken, message, code = office:wait_change(client.runtime:event(), deadline)
  if taken == false or code == "TIMEOUT" and client.runtime:now() >= deadline then
    return nil, office:busy(), "BUSY"
  end
  return nil, message, code
end

---@param options zklua.ShareOptions|number|nil
function M.new(client, path, options, fn)
  if fn == nil then
    options, fn = nil, options
  end
  paths.check_below_root(path, "path")
  check.value(fn, "function", "the last argument, fn,")
  local grace = graces.of_function(client, (graces.split(options)))
  if type(options) == "table" then
    client = parents.client_for(client, check.options(options, OPTIONS).container)
    options = { wait = options.wait, timeout = options.timeout, deadline = options.deadline }
  end
  local deadline = client:deadline(options)
  local office = Office.new(client, path .. "-computing", { what = "share", is_patient = true })
  local data, message, code = retry.insist(client, "sharing " .. path, try, client, path, office, deadline,
    fresh_lease.deadline(client, options), grace, fn)
  if type(data) == "table" then
    return nil, data.message, data.code
  end
  return data, message, code
end

return M
