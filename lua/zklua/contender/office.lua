--- One node that whoever comes first creates: the static election's counterpart of line.lua.
---
--- The node has a fixed name, so it cannot prove whose it is; a second one with a unique name,
--- beside it, is made and goes in the same transaction. That one answers a lost reply. Fenced writes
--- check both: see office_nodes.lua.
---
--- Guarantees: one node at a time, made by one contender; no wake-up is missed. Does not guarantee
--- an order among those who wait: all watch the node and try when it goes, so a departure costs at
--- most two requests for each of them, spread over JITTER.
--- Errors: FOREIGN, where the node is not ephemeral: a folder, or a line's.
--- Connection loss, cancellation, loss: as for line.lua.
local by_caller = require "zklua.base.by_caller"
local ephemeral = require "zklua.contender.ephemeral"
local errors = require "zklua.base.errors"
local parents = require "zklua.contender.parents"
local retry = require "zklua.contender.retry"
local readable = require "zklua.base.readable"
local roster = require "zklua.contender.roster"
local wrong = require "zklua.base.wrong"
local pair = require "zklua.contender.office_nodes"

local JITTER = 0.02 -- seconds
local ROUND_TRIPS = 3 -- that the creation of one missing parent takes, at most

local Office = {}
Office.__index = Office
local Place = {}
Place.__index = Place

--- With `is_patient`, each request of an attempt has at least the client's timeout, even after the wait's deadline.
---@param options { what: string, id: string|nil, is_patient: boolean|nil }
function Office.new(client, path, options)
  if path == "/" then
    wrong("path must not be \"/\"")
  end
  return setmetatable({ path = path, what = options.what, _client = client,
    id = options.id or client.id, _is_patient = options.is_patient }, Office)
end

--- Who holds the office, false when nobody does. `watch` is set when that may have changed.
---@return zklua.Contender|false|nil, string|nil, string|nil
function Office:first(deadline, watch)
  local client, path = self._client, self.path
  local read = { deadline = deadline, watch = watch }
  while true do
    local data, stat, code = client:get(path, read)
    if data and not stat.ephemeral_owner then
      return false -- no candidate has created it
    elseif data then
      return readable.contender({ id = data, path = path, since = stat.ctime / 1000, token = stat.czxid })
    elseif code ~= "NONODE" then
      return nil, stat, code
    elseif not watch then
      return false
    end
    local known, message, what = client:exists(path, read)
    if known == false then
      return false
    elseif not known then
      return nil, message, what
    end
    client:unwatch(path, "data", watch)
  end
end

--- A list of who holds it: of one, or of none.
---@return zklua.Contender[]|nil, string|nil, string|nil
function Office:contenders(deadline)
  local first, message, code = self:first(deadline)
  if first == nil then
    return nil, message, code
  end
  return { first or nil }
end

function Office:busy()
  return roster.busy(self._client, self.what .. " " .. self.path, self.path, "an unknown client",
    "a holder that has just released it")
end

--- Waits until the node changes or goes: nil then. false: the time is over.
function Office:wait_change(event, deadline)
  local client, path = self._client, self.path
  local data, stat, code = client:get(path, { watch = event, deadline = deadline })
  if not data then
    return nil, stat, code ~= "NONODE" and code or nil
  elseif not stat.ephemeral_owner then
    client:unwatch(path, "data", event)
    return nil, ("FOREIGN: %s is not an ephemeral node, so it does not belong to a leader and would never be released; "
      .. "delete it or use another path"):format(path),
      "FOREIGN"
  end
  local woken, why, what = event:wait_until(deadline)
  if not woken then
    client:unwatch(path, "data", event)
    return woken, why, what
  end
  return nil, select(2, client.runtime:sleep(retry.jitter(JITTER)))
end

--- Prepares to contend; nothing is asked of the server yet.
function Office:join()
  return setmetatable({ node = pair.new(self._client, self.path, self.id), _office = self, _client = self._client },
    Place)
end

-- Whether the pair is ours: settles what happened to a transaction.
function Place:_taken(due)
  local taken, message, code = pair.confirm(self._client, self.node, due)
  self.node.unsure = not taken
  return taken, message, code
end

-- One attempt. true: ours. false: another's. nil: again, or a failure with message and code.
---@param due fun(): number  returns the deadline of the next request
function Place:_try(due)
  local client, node = self._client, self.node
  if node.unsure then
    local deadline = due()
    local taken, message, code = client:sync(node.path, { deadline = deadline })
    if taken then
      taken, message, code = self:_taken(due)
    end
    if taken ~= false then
      return taken, message, code
    end
  end
  if not node.session.alive then -- nothing is ever done on a later session
    return retry.ended(node.session, "waiting for " .. node.reusable)
  end
  local mine, sent = { ephemeral = true }, client.runtime:now()
  local results, message, code, index = client:transaction():without_stats()
    :create(node.reusable, node.data, mine):create(node.path, node.data, mine)
    :commit({ deadline = due(), repeatable = by_caller })
  if results then
    node.unsure = true -- until we have seen it under our own session
    return self:_taken(due)
  elseif code == "NODEEXISTS" and index == 1 then
    return false
  elseif code == "NONODE" then
    local deadline = due()
    if self._office._is_patient then -- `ensure` has one deadline, so it gets the time for its round trips in addition
      local levels, timeout = select(2, client:resolve(node.path):gsub("/", "")), client.connection.timeout
      local now = client.runtime:now()
      deadline = math.max(deadline, now + timeout + ROUND_TRIPS * levels * math.min(now - sent, timeout))
    end
    local ok, why, what = parents.ensure(client, node.parent, deadline)
    return nil, not ok and why or nil, what
  end
  node.unsure = node.unsure or errors.is_outcome_unknown(code)
  return nil, message, code
end

local function step(place, event, deadline, stay, answered)
  local limit = not place.was_blocked and answered or deadline
  local taken, message, code = place:_try(function()
    return place._office._is_patient and place._client:answered(limit) or limit
  end)
  if taken == false and stay then
    place.was_blocked = true
    return place._office:wait_change(event, deadline)
  end
  return taken, message, code
end

--- As for a place in line: true, false (not in time), or nil, message, code.
function Place:wait(deadline, stay, answered)
  local client = self._client
  ephemeral.tie(client, self.node)
  local taken, message, code = retry.persist(client, self.node.session,
    "waiting for " .. self._office.path, step, self, client.runtime:event(), deadline, stay, answered)
  if not taken and self.node.unsure then
    ephemeral.sweep(client, self.node)
  elseif not taken then
    ephemeral.untie(self.node)
  end
  return taken, message, code
end

return Office
