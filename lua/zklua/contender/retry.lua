--- How a wait goes on where a call has failed: which failures pass, how long to leave it, and what a
--- new session means to whoever waits for others.
local by_caller = require "zklua.base.by_caller"
local containers = require "zklua.contender.parents.container_data"
local errors = require "zklua.base.errors"
local exhausted = require "zklua.contender.parents.sequence_overflow"
local jitter = require "zklua.base.jitter"
local paths = require "zklua.base.path"
local several = require "zklua.client.several"

local retry = {}

local PAUSE = 0.05 -- seconds, at most, before asking again after a lost connection

retry.PASSING = errors.PASSING
retry.jitter = jitter

--- The limits of a call that is made of others, from its options: nil, message, code where it is not to wait
--- for a connection, and there is none.
function retry.begin(client, op, path, options, kinds)
  local call, connection = client:limits(options, kinds), client.connection
  if call.fail_fast and not connection.closed and not connection.session.connected then
    return connection:failed("NOTCONNECTED", nil, op, path)
  end
  return call
end

--- Waits a moment before asking again, so that a server that answers every request with a
--- failure is not asked in a tight loop. nil, message, code when the task is cancelled.
---@param deadline number|nil  ends the pause early, unless it has passed already
function retry.pause(client, deadline)
  local seconds, left = PAUSE * 0.2 + retry.jitter(PAUSE * 0.8), deadline and deadline - client.runtime:now() or 0
  return client.runtime:sleep(left > 0 and math.min(seconds, left) or seconds)
end

--- step(...), a step of a wait that makes sense on `session` alone, until it has an answer or a
--- failure that no new connection mends.
---@param where string  for the message when the session ends
---@return any answer, string|nil message, string|nil code
function retry.persist(client, session, where, step, ...)
  local answer, message, code
  repeat
    answer, message, code = step(...)
    if not session.alive then
      return retry.ended(session, where)
    elseif retry.PASSING[code] then
      message, code = select(2, retry.pause(client))
    end
  until answer ~= nil or code
  return answer, message, code
end

--- Creates `path` and its missing parents: as containers if the server supports them, and as persistent nodes for a
--- client that keeps its parents (see parents.lua). A later write of data to such a container is refused.
---@param acl zklua.AclEntry[]|nil
---@return true|nil, string|nil, string|nil
function retry.ensure(client, path, deadline, acl)
  local session = client:present_session()
  local after, missing = session.core:info().last_zxid, {}
  local ok, message, code = retry.persist(client, session, "while creating " .. path, several.ensure,
    client, path, { container = not client.keeps_parents, deadline = deadline, acl = acl }, missing)
  if ok then
    containers.created(client, path, { after = after, upto = session.core:info().last_zxid }, missing)
  end
  return ok, message, code
end

--- Passes over the number that the server would give to the next sequential child. Where somebody has made a node of
--- that name himself, it is refused with NODEEXISTS, each time. LIMIT: the counter is exhausted.
---@return table|nil, string|nil message, string|nil code
function retry.pass_number(client, parent, deadline)
  local _, message, code = exhausted.explain(client, parent, deadline, nil, "NODEEXISTS")
  if code == "LIMIT" then
    return nil, message, code
  end
  local child = paths.child(parent, "passed")
  local results
  repeat -- passing over one number more does no harm
    results, message, code = client:transaction():create(child):delete(child)
      :commit({ deadline = deadline, repeatable = by_caller })
  until code ~= "CONNECTIONLOSS"
  return results, message, code
end

--- Whether a request has failed because its time ran out, also just before a connected client could send it.
---@param client zklua.Client
---@param code string|nil
---@return boolean
function retry.timed_out(client, code)
  return code == "TIMEOUT" or code == "NOTCONNECTED" and client.connection.session.connected
end

--- Whether what an expiry has ended can go on: the client has a new session.
function retry.renewed(client, code)
  return code == "SESSIONEXPIRED" and client:present_session().alive
end

--- Whether it makes sense to ask again after a failure, on the next session if need be.
function retry.passes(client, code)
  return retry.PASSING[code] or retry.renewed(client, code)
end

--- fn(...), a wait that goes with one session, and once more for each session that follows.
---@return any, string|nil message, string|nil code  its results
function retry.on_each(client, fn, ...)
  while true do
    local result, message, code = fn(...)
    if not retry.renewed(client, code) then
      return result, message, code
    end
    local ok
    ok, message, code = retry.pause(client)
    if not ok then
      return nil, message, code
    end
  end
end

--- As `persist`, for a step that makes sense on any session.
---@param where string  for the message when there is none any more
---@return any answer, string|nil message, string|nil code
function retry.insist(client, where, step, ...)
  return retry.on_each(client, function(...)
    return retry.persist(client, client:present_session(), where, step, ...)
  end, ...)
end

--- The failure of whoever waited on a session that has ended.
function retry.ended(session, where)
  local code = session.ended_code or "SESSIONEXPIRED"
  return nil, ("%s: the session ended %s"):format(code, where), code
end

return retry
