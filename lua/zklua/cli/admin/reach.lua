--- Decides whether a member that does not answer is really down. Its address may be a guess, or one that only the
--- servers can reach, while the leader knows how many members are connected to it.
local connect_string = require "zklua.session.connect_string"
local member_lists = require "zklua.cli.admin.member_list"

local SILENT = { down = true, hangs = true }
local LEARNERS = { follower = true, observer = true }

local NAME_THEM = "List all servers with -s, or add ;PORT to the server.N entries"

local M = {}

-- Whether the answer at a guessed address is from another server than the member that was expected there.
local function is_stranger(one, id, members)
  return one.srvr.mode == "standalone" or one.id ~= nil and one.id ~= id
    or member_lists.are_disjoint(members, one.members)
end

-- Whether a named server has answered where a guess would have looked for it.
local function is_at_guess(one, roster)
  if not (one.member and one.has_answered) or one.record.alias_of then
    return false
  end
  local place, is_guess = roster:place(one.member)
  return is_guess and place ~= nil and place:match("%d+$") == one.record.server:match("%d+$")
    and roster:is_same_host(place, one.record.server)
end

-- Forgets the answers of strangers. Returns whether some guess was right, or would have been for a second named member,
-- which makes the others likely.
local function check_guesses(seen, endpoints)
  local is_confirmed, sharing = false, 0
  for _, one in ipairs(seen) do
    local id = endpoints.guessed[one.record.server]
    if id and one.srvr and is_stranger(one, id, endpoints.members) then
      one.srvr, one.mntr, one.members, one.has_answered = nil, {}, nil, false
      one.record = { server = one.record.server, mode = "unknown", problem = ("the client port of server.%s is not "
        .. "known, and a different server responds on this port. %s"):format(id, NAME_THEM) }
    end
    is_confirmed = is_confirmed or id ~= nil and one.has_answered
    sharing = sharing + (next(endpoints.guessed) and endpoints.roster and is_at_guess(one, endpoints.roster) and 1 or 0)
  end
  return is_confirmed or sharing > 1
end

-- Returns how many members are not connected to the leader and how many connected ones did not answer us; nothing
-- if no single leader tells. The leader's count includes followers that are not members.
local function ask_leader(seen, members)
  local leader, answered, outsiders = nil, 0, 0
  for _, one in ipairs(seen) do
    local mode = not one.record.alias_of and one.srvr and one.srvr.mode
    if mode == "leader" and leader then
      return
    elseif LEARNERS[mode] and one.record.member == false then
      outsiders = outsiders + 1
    elseif LEARNERS[mode] then
      answered = answered + 1
    end
    leader = mode == "leader" and one or leader
  end
  local learners = leader and (leader.mntr.learners or leader.mntr.followers)
  members = leader and leader.members or members
  if learners and members and members[1] then
    learners = learners - math.max(outsiders, leader.mntr.synced_non_voting_followers or 0)
    return #members - 1 - learners, learners - answered
  end
end

local function is_leader_elsewhere(seen)
  local has_learner = false
  for _, one in ipairs(seen) do
    local mode = one.srvr and one.srvr.mode
    if mode == "leader" then
      return false
    end
    has_learner = has_learner or LEARNERS[mode] or false
  end
  return has_learner
end

local function rename(one, mode, why)
  one.record.mode, one.record.problem = mode, one.record.problem .. "; " .. why
end

--- Changes the mode of each server that did not answer to "unreachable" if it is known to serve, or to "unknown" if
--- there is no reason to think that it is down.
---@param seen table[]  as vitals.lua has examined them
---@param endpoints zklua.admin.Endpoints
function M.review(seen, endpoints)
  local guessed, listed = endpoints.guessed or {}, endpoints.listed or {}
  local is_confirmed = endpoints.guessed and check_guesses(seen, endpoints)
  local missing, hidden = ask_leader(seen, endpoints.members)
  local is_all_up = missing and missing <= 0 and hidden > 0
  local may_be_up = missing and hidden > 0 or is_leader_elsewhere(seen)
  local connected = is_all_up and "The leader reports that all members are connected. " or ""
  for _, one in ipairs(seen) do
    local server, mode = one.record.server, one.record.mode
    if SILENT[mode] and guessed[server] and not one.has_answered
      and (may_be_up or not missing and not is_confirmed) then
      rename(one, "unknown", ("this port is a guess, because server.%s has no %s port. %s%s"):format(
        guessed[server], connect_string.is_secure(server) and "TLS" or "client", connected, NAME_THEM))
      one.is_full = nil -- it may be another program that closed the connection
    elseif (mode == "down" or mode == "hangs" and listed[server] and not one.has_answered) and is_all_up then
      rename(one, "unreachable", "the leader reports that all members are connected")
    elseif one.is_full and may_be_up then
      rename(one, "unknown", "it may be serving: the other servers are connected to a member that did not respond")
    elseif SILENT[mode] and listed[server] and not one.has_answered and may_be_up then
      rename(one, "unknown",
        "some members are serving but are unreachable from this host. List their addresses with -s")
    end
  end
end

return M
