--- The line of an election's candidates, in which some are preferred, and one can be appointed.
---
--- Whoever is first in the line leads, as for everybody who stands there, in whatever program. So nobody is
--- passed by: others step back, to the end. Who comes to the front and sees somebody there of a smaller
--- priority, which is part of the names, gives up its place and takes a new one. An appointment is one
--- transaction: it takes away the places between the leader and the one who is meant, whose owners take
--- new ones when they see it; writes to the place that is meant, so that it steps back for nobody; and
--- asks the leader to go. It happens only if the leader is still there: so none of the others can lead
--- by then.
---
--- Nobody who leads loses that to another's priority. Among equals it is no longer the order of arrival once
--- some have stepped back. Costs: one write to confirm a term (see confirmation.lua);
--- who steps back asks for who is preferred, and joins once more; who is appointed reads its own node.
local confirmation = require "zklua.recipes.election.confirmation"
local dialects = require "zklua.contender.dialect"
local Line = require "zklua.contender.line"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"
local revocation = require "zklua.contender.revocation"
local seat = require "zklua.contender.seat"
local wrong = require "zklua.base.wrong"

local PRIORITY_MAX = 999

local M = { PRIORITY_MAX = PRIORITY_MAX }

-- Whether somebody of a smaller priority stands behind the one at the front. Who is older than it, and behind it all
-- the same, has a number that is not the server's: to step back for him would be for ever.
local function is_preferred(line, node, listing, deadline)
  local mine = dialects.priority(node.name)
  for _, name in ipairs((listing:lowest(listing:count(), dialects.maybe_preferred(mine)))) do
    if dialects.priority(name) < mine and select(2, dialects.contender(line._excludes, name)) ~= nil then
      local stat, message, code = line.client:exists(paths.child(line.path, name), { deadline = deadline })
      if stat == nil then
        return nil, message, code
      elseif stat and stat.czxid > node.czxid then
        return true
      end
    end
  end
  return false
end

-- The same for an observer, which has no listing.
local function is_outranked(line, node, deadline)
  local listing, message, code = line.client:listing(line.path, { deadline = deadline })
  local preferred
  if listing then
    preferred, message, code = is_preferred(line, node, listing, deadline)
    listing:release()
  end
  return preferred, message, code
end

-- Whether the one at the front is chosen: true; or nil, message, code: LOST and true, it steps back.
local function is_chosen(line, node, listing, deadline)
  local preferred, message, what = is_preferred(line, node, listing, deadline)
  if not preferred then
    return preferred == false or nil, message, what
  end
  local data, stat, code = line.client:get(node.path, { deadline = deadline })
  if not data then
    return nil, stat, code ~= "NONODE" and code or "LOST"
  elseif stat.version > 0 and not revocation.is_asked(data) then -- appointed
    return true
  end
  return nil, ("LOST: stepped down for a preferred candidate in election %s"):format(line.path), "LOST", true
end

-- The same, and confirms the term. The choice is final: observers may see a confirmation whose reply was lost.
local function may_lead(line, node, listing, deadline)
  if not node.is_chosen then
    local chosen, message, code, steps_back = is_chosen(line, node, listing, deadline)
    if not chosen then
      return nil, message, code, steps_back
    end
    node.is_chosen = true
  end
  return confirmation.confirm(line, node, deadline)
end

-- Whether to join again at once, after our node was deleted while other candidates remain. An appointment does that.
-- So does a recursive delete that takes one node at a time, but it then deletes the next node too.
local function was_passed(line)
  local before, now = line._passed_at, line.client.runtime:now()
  line._passed_at = now
  return not before or now - before > seat.REJOIN
end

-- One attempt: true when it is first, or next; nil to look again, or with message and code.
local function appoint(line, id, deadline)
  local list, message, code = line:contenders(deadline)
  local at
  for i, candidate in ipairs(list or {}) do
    if candidate.unreadable then
      return line.client.connection:failed("NOAUTH", nil, "appoint", candidate.path)
    end
    at = at or candidate.id == id and i
  end
  if not list or at == 1 then
    return list and true, message, code
  elseif not at then
    return nil, ("NONODE: %s is not a candidate in election %s"):format(id, line.path), "NONODE"
  end
  local leader, chosen = list[1].path, list[at].path
  local read
  read, message, code = line.client:read_many({ { "get", leader }, { "get", chosen } }, { deadline = deadline })
  if not read or read[1].op == "error" or read[2].op == "error" then
    return nil, message, code
  elseif read[1].stat.czxid ~= list[1].token or read[2].stat.czxid ~= list[at].token then
    return nil -- the names belong to other nodes by now
  end
  local asked = revocation.is_asked(read[1].data) and read[1].data or revocation.ask("", read[1].data)
  local transaction = line.client:transaction()
    :set(leader, asked, { version = read[1].stat.version })
    :set(chosen, read[2].data, { version = read[2].stat.version })
  for i = 2, at - 1 do
    transaction:delete(list[i].path)
  end
  local done
  done, message, code = transaction:commit({ deadline = deadline, repeatable = true })
  if code == "NONODE" or code == "BADVERSION" then
    return nil -- somebody has left, or appoints as well
  end
  return done and true, message, code
end

local function appoint_persistently(line, id, deadline)
  local client = line.client
  local ok, message, code = client.connection:settle("appoint", line.path, deadline)
  if not ok then
    return nil, message, code
  end
  return retry.persist(client, client:present_session(), "while appointing " .. id, appoint, line, id, deadline)
end

-- A LeaderLatch watches the node before it for one change. An appointment writes there, so that the latch
-- would not hear of the end.
local function refuse_to_appoint()
  wrong('appoint cannot be used with dialect = "curator-latch": a LeaderLatch in line would miss its turn')
end

---@param options { id: string|nil, dialect: zklua.Dialect|"curator-latch"|nil, priority: integer|nil }
function M.new(client, path, options)
  local latch = options.dialect == "curator-latch" -- Curator's LeaderLatch sees no others
  local line = Line.new(client, path, { what = "election", id = options.id,
    dialect = latch and "curator" or options.dialect, kind = latch and "latch" or "lock" })
  local priority = options.priority
  if priority and (priority < 0 or priority > PRIORITY_MAX) then
    wrong(("priority must be from 0 to %d, not %d"):format(PRIORITY_MAX, priority))
  elseif priority and line.words.prefix then
    wrong("priority cannot be used with a custom prefix: such node names have no field for it")
  end
  line.priority, line.may_lead, line.was_passed = priority, may_lead, was_passed
  line.promise, line.first, line.is_outranked = confirmation.promise, confirmation.leader, is_outranked
  line.appoint = latch and refuse_to_appoint or appoint_persistently
  return line
end

return M
