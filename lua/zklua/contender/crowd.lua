--- The contenders of one session in one wait queue.
---
--- A listing of the queue costs as much as the queue is long. So a contender that arrives in a crowd is a *follower*.
--- It creates its node like any other, which keeps the order of arrival, and then:
---
--- * waits without a request while a contender of its own session blocks it;
--- * shares its listings with the other followers, one request at a time;
--- * gets LAST_CHANCE when the last of those blockers has left. In an overloaded queue with equal timeouts, every
---   contender reaches the front just as its time runs out, so otherwise none would get the lock.
---
--- Only a listing ever admits a contender, so it is always safe to consider a member gone.
local flags = require "zklua.task.flag"

local SIZE = 4 -- contenders that make a crowd
local FRESH = 0.1 -- seconds for which one follower's listing shows the first contender, or FOREIGN, for all
local UNWATCHED = 1 -- seconds of waiting for a member, before a watch checks that nobody deletes its node
local LAST_CHANCE = 0.1 -- seconds

---@class zklua.Crowd
---@field count integer  members that have not left
---@field last zklua.CrowdMember|nil  the latest to get its node
---@field first string|nil  name of the queue's first contender, as last seen
---@field listed number  when a follower last asked for a listing
---@field round zklua.ListingRound|nil  the next listing, which has not been requested yet
---@field is_listing boolean

---@class zklua.ListingRound
---@field done zklua.Flag
---@field users integer
---@field listing zklua.core.Listing|nil
---@field stat any  or the message of the failure
---@field code string|nil

---@class zklua.CrowdMember
---@field crowd zklua.Crowd
---@field follows boolean
---@field chance number|nil  when its LAST_CHANCE ends
---@field node zklua.Ephemeral|false
---@field _line zklua.Line
---@field _crowds table<string, zklua.Crowd>
---@field _before zklua.CrowdMember|false|nil  the previous member
---@field _writer zklua.CrowdMember|false|nil  the previous one that is not a reader
---@field _has_left boolean
---@field _left zklua.Flag|nil
---@field _is_watched boolean|nil
local Member = {}
Member.__index = Member

local M = {}

--- Adds a contender that is about to create its node.
---@param line zklua.Line
---@return zklua.CrowdMember
function M.enter(line)
  local crowds = line.client.connection.session.crowds
  local crowd = crowds[line.key] or { count = 0, listed = -math.huge, is_listing = false }
  crowds[line.key], crowd.count = crowd, crowd.count + 1
  return setmetatable({ crowd = crowd, follows = crowd.count > SIZE, node = false, _line = line, _crowds = crowds,
    _before = false, _writer = false, _has_left = false }, Member)
end

-- Follows the links of `field`, from `member` on, to one that has not left and is older than `czxid`. Replies can come
-- out of order after a retry.
---@param member zklua.CrowdMember|false|nil
---@param field "_before"|"_writer"
---@param czxid number
---@return zklua.CrowdMember|false|nil
local function present(member, field, czxid)
  while member and (member._has_left or member.node.czxid >= czxid) do
    member = member[field]
  end
  return member
end

---@param node zklua.Ephemeral
function Member:created(node)
  local crowd = self.crowd
  local last = present(crowd.last, "_before", math.huge)
  crowd.last, self.node, self._before = self, node, last
  self._writer = last and (last._line.kind == "read" and last._writer or last._line.kind ~= "read" and last)
end

--- Takes it out of the crowd, and wakes those who wait for it.
function Member:leave()
  if self._has_left then
    return
  end
  local crowd = self.crowd
  self._has_left, crowd.count = true, crowd.count - 1
  if crowd.count == 0 then
    self._crowds[self._line.key] = nil
  end
  -- Or a chain of members that have left would stay in memory.
  self._before, self._writer = present(self._before, "_before", math.huge), present(self._writer, "_writer", math.huge)
  if self._left then
    self._left:set()
  end
end
Member.set = Member.leave -- as the watcher of its node

--- Returns the nearest member that blocks this follower. A node that may have a duplicate needs a listing to find it.
---@return zklua.CrowdMember|false|nil
function Member:blocker()
  local field = self._line.kind == "read" and "_writer" or "_before"
  self[field] = present(self[field], field, self.node.czxid)
  return not self.node.unsure and self[field]
end

--- Whether another follower has just listed the queue.
---@return boolean
function Member:is_informed()
  return self._line.client.runtime:now() < self.crowd.listed + FRESH
end

--- Returns `deadline`, or the end of the last chance, which begins with the first call.
---@param deadline number
---@return number
function Member:extend(deadline)
  self.chance = self.chance or self._line.client.runtime:now() + LAST_CHANCE
  return math.max(deadline, self.chance)
end

---@param member zklua.CrowdMember
local function watch(member)
  local client, node = member._line.client, member.node
  local data, stat = client:get(node.path, { watch = member, deadline = client:never() })
  if not (data and stat.czxid == node.czxid) then
    member:leave()
  end
end

--- Waits until this member has left: true, false at `deadline`, or nil, message, code.
---@param deadline number
---@return boolean|nil, string|nil message, string|nil code
function Member:wait(deadline)
  local runtime = self._line.client.runtime
  self._left = self._left or flags.new(runtime)
  local has_left, message, code = self._left:wait(math.min(deadline - runtime:now(), UNWATCHED))
  if has_left ~= false or runtime:now() >= deadline then
    return has_left, message, code
  elseif not self._is_watched then
    self._is_watched = true
    runtime:daemon(watch, self)
  end
  return self._left:wait(deadline - runtime:now())
end

-- A task of its own, since any follower may be cancelled.
---@param crowd zklua.Crowd
---@param line zklua.Line
local function list_in_rounds(crowd, line)
  while crowd.round do
    local round = crowd.round
    crowd.round = nil
    round.listing, round.stat, round.code = line.client:listing(line.path, { deadline = line.client:never() })
    round.done:set()
  end
  crowd.is_listing = false
end

--- As `client:listing`, with a request that is sent after this call began. The third result of a success tells whether
--- others use the listing too, so that it must not be released.
---@param deadline number
---@return zklua.core.Listing|nil, any stat, any code
function Member:listing(deadline)
  local crowd, line = self.crowd, self._line
  local runtime = line.client.runtime
  local round = crowd.round or { done = flags.new(runtime), users = 0 }
  crowd.round, crowd.listed, round.users = round, runtime:now(), round.users + 1
  if not crowd.is_listing then
    crowd.is_listing = true
    runtime:daemon(list_in_rounds, crowd, line)
  end
  local is_done, message, code = round.done:wait(deadline - runtime:now())
  if is_done then
    return round.listing, round.stat, round.code or round.users > 1
  elseif is_done == false then
    return line.client.connection:failed("TIMEOUT", nil, "children", line.path)
  end
  return nil, message, code
end

return M
