--- Relates the servers that were queried to the current member list. A named address is a member, a second address of
--- one, or not a member; it gets the last label only if no member can be behind it.
local conflicts = require "zklua.cli.admin.conflicts"
local member_lists = require "zklua.cli.admin.member_list"

local M = {}

--- The mode of a named address outside the list, unless its server follows the leader without a vote.
M.OUTSIDE = "not a member"

local LEARNERS = { follower = true, observer = true }

---@class zklua.admin.Review
---@field roster zklua.admin.Roster
---@field seen zklua.admin.Observation[]
---@field found table<table, zklua.admin.Observation>  member -> the answer at its address in the list
---@field unnamed table[]  the members that no named address is known or taken to be
---@field is_direct boolean  see Roster:match
---@field is_reachable boolean  a member responds at its address in the list
---@field seconds number  for each answer

--- Whether two servers that serve are one process. The result is kept until the role or epoch of either changes.
---@param review zklua.admin.Review
---@param one zklua.admin.Observation
---@param other zklua.admin.Observation
---@return boolean
local function is_same_server(review, one, other)
  if not (one.srvr and other.srvr) or one.srvr.mode ~= other.srvr.mode or one.id and other.id and one.id ~= other.id
    or not (one.id or other.id) and one.member and other.member and one.member ~= other.member then
    return false
  end
  local probes, key = review.roster.probes, one.record.server .. " " .. other.record.server
  local terms = ("%s %s"):format(tostring(one.term), tostring(other.term))
  if not probes[key] or probes[key].terms ~= terms then
    local is_same = conflicts.is_same_server(review.roster.runtime, one, other, review.seconds)
    probes[key] = is_same ~= nil and { terms = terms, is_same = is_same } or nil
  end
  return probes[key] ~= nil and probes[key].is_same
end

---@param one zklua.admin.Observation
---@return boolean
local function is_running(one)
  return one.srvr ~= nil or one.is_leaderless == true or one.record.mode == "silent"
end

--- Sets `alias_of` where a named address leads to the same server as an earlier one. A discovered address that does so
--- is left out instead.
---@param review zklua.admin.Review
local function mark_aliases(review)
  local named = #review.roster.named
  for i, one in ipairs(review.seen) do
    for k = 1, math.min(i - 1, named) do
      local first = review.seen[k]
      local is_comparable = review.roster.members[1] or one.id
      if not first.record.alias_of and (is_comparable and is_same_server(review, first, one)
        or one.member and one.member == first.member and not is_running(one) and not is_running(first)) then
        first.member = first.member or one.member
        one.record.alias_of, one.is_redundant = first.record.server, i > named
        break
      end
    end
  end
end

--- Sets `alias_of` where a named address that gave no answer is another port of a server that did: its TLS port named
--- without tls:, or the reverse.
---@param review zklua.admin.Review
local function mark_other_ports(review)
  for i = 1, #review.roster.named do
    local one = review.seen[i]
    local endpoint = one.record.server
    local port = tonumber(endpoint:match(":(%d+)$"))
    for _, other in ipairs(port and not one.member and not is_running(one) and review.seen or {}) do
      if other.member and other.ports and (other.ports[true] == port or other.ports[false] == port)
        and not other.is_redundant and review.roster:is_same_host(endpoint, other.record.server) then
        one.record.alias_of = one.record.alias_of or other.record.server
      end
    end
  end
end

--- Whether the named address `one`, which reports no ID, can lead to `member`.
---@param review zklua.admin.Review
---@param one zklua.admin.Observation
---@param member table
---@return boolean
local function may_lead_to(review, one, member)
  local there = review.found[member]
  if there and (there.is_redundant or one.srvr and review.is_reachable and not review.is_direct) then
    return false
  elseif there and is_running(there) then
    return not there.srvr and there.record.mode == one.record.mode
  elseif not review.is_direct or one.srvr or one.record.mode == "silent" then
    return true
  end
  local place, is_guess = review.roster:place(member)
  return not place or is_guess and review.roster:is_same_host(one.record.server, place)
end

--- Takes the named address `one` for a member that it may lead to, so that this member is not counted twice. Returns
--- whether there is such a member.
---@param review zklua.admin.Review
---@param one zklua.admin.Observation
---@return boolean
local function stand_in(review, one)
  for i, member in ipairs(review.unnamed) do
    if may_lead_to(review, one, member) then
      local there = review.found[member]
      if there and review.is_direct and not is_running(there) and is_running(one) then
        there.record.mode = "unknown"
        there.record.problem = ("%s; it may be the server at %s"):format(there.record.problem, one.record.server)
      elseif there then
        there.is_redundant = true
        if not is_running(one) and member.client then
          one.record.problem = ("%s; server.%s does not respond at its listed address %s either"):format(
            one.record.problem, member.id, there.record.server)
        end
      end
      table.remove(review.unnamed, i)
      return true
    end
  end
  return false
end

---@param one zklua.admin.Observation
local function mark_outside(one)
  local record = one.record
  record.member = false
  if not (one.srvr and LEARNERS[one.srvr.mode]) then
    local state = one.srvr and "; it serves reads in read-only mode, from data that may be stale"
      or one.is_leaderless and "; a server is running there but not serving" or ""
    record.mode, record.problem = M.OUTSIDE, "this address is not in the ensemble's member list" .. state
    one.srvr, one.is_leaderless = nil, nil
  end
end

--- Whether a server is evidence of a split brain, which conflicts.lua reports and no member list excuses.
---@param one zklua.admin.Observation
---@param roster zklua.admin.Roster
---@return boolean
local function is_rival(one, roster)
  local mode = one.srvr and one.srvr.mode
  return mode == "leader" or mode == "standalone" or member_lists.are_disjoint(roster.members, one.members)
end

---@param review zklua.admin.Review
---@param one zklua.admin.Observation  of a named address
---@return boolean
local function is_outside(review, one)
  if one.member or one.record.alias_of or one.record.member == false then
    return false
  elseif one.id then
    return not review.roster.ids[one.id] and not is_rival(one, review.roster)
  end
  -- A load balancer passes each connection to another member, so it is the same server as none of them.
  -- A proxy or a TLS port may close the connection at once.
  return not stand_in(review, one) and not is_rival(one, review.roster) and not one.is_full
    and (review.is_direct and one.record.mode ~= "silent" or not is_running(one))
end

--- Sets `member` to false, or `alias_of`, in the records of named addresses. Returns the servers to report, and the
--- number of members that were not queried.
---@param seen zklua.admin.Observation[]  in the order of `endpoints`
---@param endpoints zklua.admin.Endpoints
---@param seconds number  for each answer
---@return zklua.admin.Observation[], integer
function M.review(seen, endpoints, seconds)
  local roster = endpoints.roster
  if not roster then
    return seen, 0
  end
  local unnamed, is_direct = roster:match(seen)
  local review = { roster = roster, seen = seen, found = {}, unnamed = unnamed, is_direct = is_direct,
    is_reachable = is_direct, seconds = seconds }
  for i = #roster.named + 1, #seen do
    local id = endpoints.listed[endpoints[i]] or endpoints.guessed[endpoints[i]]
    for _, member in ipairs(unnamed) do
      if member.id == id then
        seen[i].member, review.found[member] = member, seen[i]
        review.is_reachable = review.is_reachable or seen[i].srvr ~= nil
      end
    end
  end
  mark_aliases(review)
  mark_other_ports(review)
  -- Running servers come first: a member that is behind one of them is not behind a silent address.
  for _, wanted in ipairs(roster.members[1] and { true, false } or {}) do
    for i = 1, #roster.named do
      local one = seen[i]
      if is_running(one) == wanted and is_outside(review, one) then
        mark_outside(one)
      end
    end
  end
  local kept, unasked = {}, 0
  for _, one in ipairs(seen) do
    kept[#kept + 1] = not one.is_redundant and one or nil
  end
  for _, member in ipairs(unnamed) do
    unasked = unasked + (review.found[member] and 0 or 1)
  end
  return kept, unasked
end

--- Returns the records that count for or against the quorum: one for each member.
---@param records zklua.admin.Vitals[]
---@return zklua.admin.Vitals[]
function M.counted(records)
  local list = {}
  for _, record in ipairs(records) do
    list[#list + 1] = record.member ~= false and not record.alias_of and record or nil
  end
  return list
end

--- Returns the records that do not count: addresses outside the member list, and second addresses of a server.
---@param records zklua.admin.Vitals[]
---@return zklua.admin.Vitals[]
function M.uncounted(records)
  local list = {}
  for _, record in ipairs(records) do
    list[#list + 1] = (record.member == false or record.alias_of) and record or nil
  end
  return list
end

--- Returns a sentence about a server that does not count, if its mode does not show that.
---@param record zklua.admin.Vitals
---@return string|nil
function M.remark(record)
  return record.alias_of and ("%s is the same server as %s"):format(record.server, record.alias_of)
    or record.member == false and record.mode ~= M.OUTSIDE
    and ("%s is not a member: it follows the leader without a vote"):format(record.server) or nil
end

return M
