--- The contenders of one session in one wait queue.
---
--- A listing of the queue costs as much as the queue is long. So a contender that arrives in a crowd is a *follower*.
--- It creates its node like any other, which keeps the order of arrival, and then:
---
--- * waits without a request while another follower blocks it;
--- * shares its listings with the other followers, one request at a time, and also the message of BUSY;
--- * gets LAST_CHANCE when the last of those blockers has left. In an overloaded queue with equal timeouts, every
---   contender reaches the front just as its time runs out, so otherwise none would get the lock.
---
--- Followers with consecutive sequence numbers form a *run*: no other client has a node between them. Once a listing
--- has shown one of them first, the others need no listing for their turn, until another client joins.
local flags = require "zklua.task.flag"
local sequences = require "zklua.base.sequence"
local stats = require "zklua.contender.stats"

local SIZE = 4 -- contenders that make a crowd
local FRESH = 0.1 -- seconds for which what one follower has read about the first contender holds for all
local UNWATCHED = 1 -- seconds of waiting for a follower, before a watch checks that nobody deletes its node
local LAST_CHANCE = 0.1 -- seconds

---@class zklua.Crowd
---@field last zklua.Follower|nil  the latest to get its node
---@field run zklua.Run|nil  the one that the next follower may continue
---@field first string|nil  name of the queue's first contender, as last seen
---@field moves integer  how often that has changed
---@field listed number  when a follower last asked for a listing
---@field round zklua.ListingRound|nil  the next listing, which has not been requested yet
---@field is_listing boolean|nil
---@field busy zklua.Flag|nil  its reason is the message of BUSY
---@field busy_at number|nil  when that was asked for

---@class zklua.Run
---@field czxid number  of its first node
---@field next number  the sequence number that continues it
---@field leads boolean|nil  no contender is before it

---@class zklua.ListingRound
---@field done zklua.Flag
---@field users integer
---@field listing zklua.core.Listing|nil
---@field stat any  or the message of the failure
---@field code string|nil

---@class zklua.Follower
---@field node zklua.Ephemeral
---@field _crowd zklua.Crowd
---@field _run zklua.Run
---@field _line zklua.Line
---@field _before zklua.Follower|nil  the previous follower
---@field _writer zklua.Follower|nil  the previous one that is not a reader
---@field _left zklua.Flag  set when its node is, or is about to be, deleted
---@field _is_watched boolean|nil
---@field _moves integer|nil  of the crowd, when it was first blocked by a follower
---@field _chance number|nil  when its LAST_CHANCE ends
local Follower = {}
Follower.__index = Follower

local M = {}

--- Counts a contender that is about to create its node. Returns whether it is a follower.
---@param node zklua.Ephemeral
---@param key string  of its line
---@return boolean
function M.enter(node, key)
  local counts = node.session.contenders
  local count = (counts[key] or 0) + 1
  counts[key], node.queue = count, key
  return count > SIZE
end

--- Takes it off the count again, and wakes the followers that wait for it.
---@param node zklua.Ephemeral
function M.leave(node)
  local session, key = node.session, node.queue --[[@as string]]
  local count = session.contenders[key] - 1
  session.contenders[key], node.queue = count > 0 and count or nil, nil
  if count == 0 then
    session.crowds[key] = nil
  end
  if node.follower then
    node.follower:_leave()
  end
end

-- Follows the links of `field`, from `follower` on, to one that has not left and is older than `czxid`. Nodes can be
-- reported out of order after a retry.
---@param follower zklua.Follower|nil
---@param field "_before"|"_writer"
---@param czxid number
---@return zklua.Follower|nil
local function present(follower, field, czxid)
  while follower and (follower._left.reason or follower.node.czxid >= czxid) do
    follower = follower[field]
  end
  return follower
end

--- Makes a follower of a contender that has got its node.
---@param line zklua.Line
---@param node zklua.Ephemeral
---@param sequence number  of `node`
---@return zklua.Follower
function M.follow(line, node, sequence)
  local crowd = node.session.crowds[line.key] or { moves = 0, listed = -math.huge }
  local last = present(crowd.last, "_before", math.huge)
  local writer = last and last._line.kind ~= "read" and last or last and last._writer
  local run = crowd.run
  if not (run and run.next == sequence and run.czxid < node.czxid) or node.unsure then
    run = { czxid = node.czxid, next = sequence }
  end
  crowd.run, run.next = not node.unsure and run or nil, sequence + 1
  local self = setmetatable({ node = node, _crowd = crowd, _run = run, _line = line, _before = last, _writer = writer,
    _left = flags.new(line.client.runtime) }, Follower)
  node.session.crowds[line.key], crowd.last, node.follower = crowd, self, self
  return self
end

function Follower:_leave()
  -- Or a chain of followers that have left would stay in memory.
  self._before, self._writer = present(self._before, "_before", math.huge), present(self._writer, "_writer", math.huge)
  self._left:set()
end

--- Ends its run, since only a listing can tell whether its node is still there.
function Follower:doubt()
  self._crowd.run = self._crowd.run ~= self._run and self._crowd.run or nil
end

--- For the watch on its node.
function Follower:set()
  if self.node.queue then
    self:doubt()
  end
  self._left:set()
end

--- Returns the nearest follower that blocks this one. A node that may have a duplicate needs a listing to find that.
---@return zklua.Follower|nil
function Follower:blocker()
  local field = self._line.kind == "read" and "_writer" or "_before"
  self[field] = present(self[field], field, self.node.czxid)
  return not self.node.unsure and self[field] or nil
end

--- Whether another follower has just listed the queue.
---@return boolean
function Follower:is_informed()
  return self._line.client.runtime:now() < self._crowd.listed + FRESH
end

--- Notes the first contender that blocks this one, or else its own name.
---@param name string
function Follower:saw_first(name)
  local crowd = self._crowd
  self._run.leads = self._run.leads or name == self.node.name and self._line.kind ~= "read"
  crowd.moves, crowd.first = crowd.moves + (name == (crowd.first or name) and 0 or 1), name
end

--- Whether a follower without a blocker is at the front by its run. If not, it needs a listing.
---@param deadline number
---@return boolean
function Follower:is_next(deadline)
  local node, run, known = self.node, self._run, {}
  if not (run.leads and run == self._crowd.run and not (node.proof or node.unsure or self._line.may_lead)
    and stats.read(self._line.client, { node.path, node.parent }, known, deadline)) then
    return false
  end
  local own, parent = known[node.path], known[node.parent]
  if not (own and own.czxid == node.czxid and parent and parent.czxid and parent.czxid < run.czxid
    and sequences.next(parent) <= run.next) then
    self:doubt()
  end
  return run == self._crowd.run
end

--- Returns `deadline`, or the end of the last chance if its blockers have left. That begins with the first such call.
---@param deadline number
---@param if_moving boolean|nil  only if the queue has had another first contender since this one arrived
---@return number
function Follower:extend(deadline, if_moving)
  if not self._moves or self:blocker() or if_moving and self._moves == self._crowd.moves then
    return deadline
  end
  self._chance = self._chance or self._line.client.runtime:now() + LAST_CHANCE
  return math.max(deadline, self._chance)
end

---@param follower zklua.Follower
local function watch(follower)
  local client, node = follower._line.client, follower.node
  local data, stat = client:get(node.path, { watch = follower --[[@as zklua.Event]], deadline = client:never() })
  if not (data and stat and stat.czxid == node.czxid) then
    follower:set()
  end
end

--- Waits until `blocker` has left.
---@param blocker zklua.Follower
---@param deadline number
---@return false|nil  false at `deadline`, with the name of the first contender
---@return string|nil message, string|nil code
function Follower:wait_for(blocker, deadline)
  local runtime, crowd = self._line.client.runtime, self._crowd
  local has_left, message, code = false, nil, nil ---@type boolean|nil, string|nil, string|nil
  self._moves = self._moves or crowd.moves
  while has_left == false and runtime:now() < deadline do
    has_left, message, code = blocker._left:wait(math.min(deadline - runtime:now(), blocker._is_watched and math.huge
      or UNWATCHED))
    if has_left == false and not blocker._is_watched and runtime:now() < deadline then
      blocker._is_watched = true
      runtime:daemon(watch, blocker)
    end
  end
  if has_left == false then
    return false, crowd.first or blocker.node.name
  end
  return nil, message, code
end

-- A task of its own, since any follower may be cancelled.
---@param crowd zklua.Crowd
---@param line zklua.Line
local function list_in_rounds(crowd, line)
  while crowd.round do
    local round = crowd.round --[[@as zklua.ListingRound]]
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
function Follower:listing(deadline)
  local crowd, line = self._crowd, self._line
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

---@param flag zklua.Flag
---@param seats table  as of seat.lua
---@param first string|nil
local function describe(flag, seats, first)
  flag:set(seats:busy(first))
end

--- As `seats:busy`, whose requests the followers share.
---@param seats table  as of seat.lua
---@param first string|nil
---@return string
function Follower:busy(seats, first)
  local crowd, runtime = self._crowd, self._line.client.runtime
  local flag = crowd.busy
  if not flag or flag.reason and runtime:now() >= crowd.busy_at + FRESH then
    flag = flags.new(runtime)
    crowd.busy, crowd.busy_at = flag, runtime:now()
    runtime:daemon(describe, flag, seats, first)
  end
  if not flag.reason then
    runtime:shield(flag.wait, flag)
  end
  return flag.reason
end

return M
