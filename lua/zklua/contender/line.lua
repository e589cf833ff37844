--- The queue of contenders that locks and elections stand in.
---
--- A contender is an ephemeral sequential node; the server's numbers give the order of arrival.
--- Whoever has none before it that excludes it is at the front. Each waits on the one node that
--- stands right before it, so one departure wakes one contender, however long the line. Requests:
--- to join two at the front and three behind it, one when the turn comes, one to leave. overflow.lua limits the
--- contenders of one client.
---
--- Guarantees: one node at most for each `join`, whatever replies are lost (see ephemeral.lua); on every
--- way out but success the node is taken away; no wake-up is missed, because the watch is set by a
--- read that finds the node or its absence, and the line is read again after each.
--- Does not guarantee that being at the front lasts: see held.lua.
--- Loss of the connection: the place is kept and waiting goes on. End of the session: the place is
--- gone, SESSIONEXPIRED, or CLOSED with its client. Another client deletes our node: LOST; seat.lua rejoins.
--- Cancellation: CANCELLED.
---
--- A child that contends in a dialect that ours does not count, or may do so in one that nobody
--- knows, would be overlooked, and would overlook us: FOREIGN (see line/siblings.lua). Joining fails with LIMIT when
--- the sequence counter is exhausted (see parents/sequence_overflow.lua).
local by_caller = require "zklua.base.by_caller"
local check = require "zklua.base.check"
local dialects = require "zklua.contender.dialect"
local ephemeral = require "zklua.contender.ephemeral"
local exhausted = require "zklua.contender.parents.sequence_overflow"
local layouts = require "zklua.layouts.layouts"
local nodes = require "zklua.client.nodes"
local retry = require "zklua.contender.retry"
local roster = require "zklua.contender.roster"
local sequences = require "zklua.base.sequence"
local siblings = require "zklua.contender.line.siblings"
local sorted_keys = require "zklua.base.sorted_keys"
local tries = require "zklua.contender.line.reader_tries"
local wrong = require "zklua.base.wrong"
local paths = require "zklua.base.path"

local WRAP, HALF = 2 ^ 32, 2 ^ 31
local JITTER = 0.01 -- seconds, for readers: a writer that goes wakes all of them
local ALONE = {} -- the neighbours of a contender that has none
local FAMILIES = { lock = "//lock", latch = "//latch", read = "//rwlock", write = "//rwlock" }

local Line = {}
Line.__index = Line
local Place = {}
Place.__index = Place

-- The line seen from outside.
Line.contenders, Line.first, Line.revoke = roster.contenders, roster.first, roster.revoke

---@param name string|nil  of the node that is first; nil: look it up
---@return string message, string|false name  false: that node has left
function Line:busy(name)
  name = name or roster.first_name(self)
  local path = paths.child(self.path, name or "none")
  local message, has_left = roster.busy(self.client, self.what .. " " .. self.path, path, name and path or "others",
    "others")
  return message, not has_left and name or false
end

--- Returns a text that is equal for the lines that can use each other's nodes: see overflow.lua.
---@return string
function Line:group()
  return ("%s %s %s %s %s %s %s"):format(self.path, self.kind, self.what, self._dialect,
    self._sees and table.concat(sorted_keys(self._excludes), ",") or "", self.client.keeps_parents or false,
    self.wait_turn ~= nil)
end

---@class zklua.LineOptions
---@field what string|nil     for messages: "lock", "election"
---@field id string|nil       the data of our nodes
---@field kind "lock"|"read"|"write"|"latch"|nil  default "lock"
---@field dialect zklua.Dialect|nil  default "curator"
---@field sees zklua.Dialect[]|nil   dialects whose contenders count as well

---@param options zklua.LineOptions
function Line.new(client, path, options)
  local kind, dialect = options.kind or "lock", options.dialect or "curator"
  local words = dialects.words(dialect, kind)
  if not words then
    wrong(('dialect %q has no %s; for nodes named like sub0000000007, use { prefix = "sub" }')
      :format(tostring(dialect), kind))
  end
  check.only_items(options.sees, "sees", 'list the dialects, as in { "kazoo" }')
  local excludes, unknown = dialects.exclusion(dialect, kind, options.sees)
  if not excludes then
    wrong(("unknown dialect %q in sees"):format(unknown))
  end
  local full = nodes.full_path(client, path)
  return setmetatable({
    path = path,
    full = full,
    what = options.what or "lock",
    client = client,
    words = words,
    kind = kind,
    -- For overflow.lua. With a custom prefix, a node's data identifies it, so it cannot pass to another call.
    key = not words.prefix and full .. FAMILIES[kind] or nil,
    _excludes = excludes,
    _dialect = dialect,
    _sees = options.sees,
    id = options.id or client.id,
  }, Line)
end

--- How far `sequence` comes after `origin` in order of creation; negative: before it. The server's
--- counter is a signed number of 32 bits, so the difference counts.
---@return number
function Line.distance(sequence, origin)
  return (sequence - origin + HALF) % WRAP - HALF
end

--- The contenders, in no order; other children are ignored.
---@param count integer|nil  those behind the first `count` may be left out
---@return { name: string, sequence: number, excludes: boolean }[]|nil, string|nil, string|nil
function Line:read(deadline, watch, count)
  local listing, stat, code = self.client:listing(self.path, { deadline = deadline, watch = watch })
  if not listing then
    return nil, stat, code
  end
  local names = count and siblings.front(self, listing, count) or listing:names()
  listing:release()
  return siblings.contenders(self, names, { stats = {}, counter = sequences.next(stat) }, deadline)
end

--- Takes a place at the end of the line.
---@param is_try boolean|nil  the caller will not wait
---@return table|nil place, string|nil message, string|nil code
---@param mark string|nil  added to the node's name
---@param is_unlisted boolean|nil  the caller will use `Place:follow`, and so needs no listing
function Line:join(deadline, is_try, mark, is_unlisted)
  local is_candidate = self.what == "election" and self.kind == "lock"
  local id, suffix = dialects.new_name(self.words, self.kind, self.priority, is_candidate)
  id = self.promise and self:promise(id) or id -- of candidates.lua
  id = is_try and self.kind == "write" and id .. tries.MARK or id .. (mark or "")
  -- Where the name is not unique the data are.
  local proof = self.words.prefix and roster.sign(self.id) .. (is_candidate and layouts.SIGNED_CANDIDATE or "") or nil
  local want = { parent = self.path, id = id, suffix = suffix, sequential = true, data = proof or self.id,
    proof = proof, siblings = not is_unlisted and self.path or nil }
  local node, list, code = ephemeral.make(self.client, want, deadline)
  while code == "NODEEXISTS" do -- with a custom prefix, another node can have the next name
    list, code = select(2, retry.pass_number(self.client, self.path, deadline))
    if not code or retry.PASSING[code] then
      node, list, code = ephemeral.make(self.client, want, deadline)
    elseif code == "NODEEXISTS" then
      break
    end
  end
  if not node then
    return nil, list, code
  end
  local sequence = tonumber(node.name:sub(#id + #suffix + 1)) -- cheaper than sequences.after
  if not sequence or sequences.is_exhausted(sequence) then
    ephemeral.remove(self.client, node)
    return exhausted.failure(self.path)
  end
  return setmetatable({ node = node, sequence = sequence, _line = self, _client = self.client,
    _list = list, _crowded = proof and node.unsure, was_blocked = false }, Place)
end

--- Waits for `other` first, without a listing, if that is the previous place and has the same session. Candidates have
--- no limit that keeps listings short, so for them any earlier place will do.
---@param other table|nil
function Place:follow(other)
  local node = self.node
  if other and other.node.session == node.session and other.node.czxid < node.czxid and not node.unsure
    and (self.sequence == other.sequence + 1 or self._line.what == "election") then
    self._near, self._first = other.node.name, other._first or other.node.name
  end
end

--- Whether the last listing has shown a rival before this place.
---@return boolean
function Place:has_rival()
  return self._first ~= nil
end

-- Returns the contenders that matter to this place, and the listing that they are from. The first call uses the
-- listing that came with the create, if that shows our node.
local function neighbours(self, deadline)
  local node, line, list = self.node, self._line, self._list
  self._list = nil
  local listing = list and not node.unsure and self._client:siblings(list)
  local is_listed = listing and listing:contains(node.name)
  if is_listed and listing:count() == 1 then
    return ALONE, listing
  end
  self._view = self._view or { stats = {}, counter = self.sequence, mine = self.sequence }
  self._alike = self._alike or {} -- names of others that begin as ours does
  local entries = is_listed
    and siblings.contenders(line, siblings.around(line, listing, node, self.sequence), self._view, deadline)
  if entries then
    return entries, listing
  end
  local stat, message, code
  listing, stat, code = self._client:listing(line.path, { deadline = deadline })
  if not listing then
    return nil, stat, code
  end
  if not self._client.connection.server.keeper then -- there it is only an upper bound
    self._view.counter = sequences.next(stat)
  end
  entries, message, code =
    siblings.contenders(line, siblings.around(line, listing, node, self.sequence), self._view, deadline)
  return entries, entries and listing or message, code
end

local function deleted(node)
  return nil, ("LOST: this client's node in the wait queue, %s, was deleted"):format(node.path), "LOST"
end

-- With a custom prefix, a name in a listing can be another's: numbers start again when the parent is created again.
-- Returns true if our node still exists, or nil, message, code.
function Place:_verify(deadline)
  local node = self.node
  if not node.reusable then
    return true
  end
  local stat, message, code = self._client:exists(node.path, { deadline = deadline })
  if stat == nil then
    return nil, message, code
  elseif not (stat and ephemeral.is_same(node, stat)) then
    return deleted(node)
  end
  return true
end

-- The name of the nearest before us that excludes us, and of the first of those. At the front: false and the
-- listing. nil: not known.
function Place:_look(deadline)
  local node, followed = self.node, self._near
  if followed then
    self._near = nil
    return followed, self._first
  end
  local entries, listing, code = neighbours(self, deadline)
  if entries == ALONE then
    return false, listing
  elseif not entries and code ~= "NONODE" then
    return nil, listing, code
  end
  local near, first, present
  for _, entry in ipairs(entries or {}) do
    entry.distance = Line.distance(entry.sequence, self.sequence)
    if entry.name == node.name then
      present = true
    elseif not node.proof and not self._alike[entry.name] and entry.name:sub(1, #node.id) == node.id then
      node.unsure = true -- a create of ours that we gave up for lost has arrived after all
      self._crowded = entry.name
    elseif entry.excludes and entry.distance < 0 then
      near = (not near or entry.distance > near.distance) and entry or near
      first = (not first or entry.distance < first.distance) and entry or first
    end
  end
  if not present then
    self.made_way = entries and entries[1] and self._line.was_passed and self._line:was_passed() -- of candidates.lua
    return deleted(node)
  end
  self._first, self.was_blocked = first and first.name, self.was_blocked or first ~= nil
  if not near then
    return false, listing
  end
  listing:release()
  return near.name, self._first
end

-- Deletes what is ours beside the node that we stand with. What only looks like it is another's.
function Place:_thin_out(deadline)
  local node = self.node
  local found, message, code = ephemeral.find(self._client, node, deadline)
  self._alike[self._crowded] = found and true
  for _, entry in ipairs(found or {}) do
    self._alike[entry.name] = nil
    if entry.name ~= node.name then
      self._client:delete(entry.path, { missing_ok = true, deadline = deadline, repeatable = by_caller })
    end
  end
  self._crowded = nil
  return found and true, message, code
end

-- Looks once and waits once. true: at the front. false, name: the time is over, and who is first.
-- nil: look again, or a failure with message and code. The first look has until `answered`, if that is given.
function Place:_step(deadline, stay, answered)
  local client, limit = self._client, not self.was_blocked and answered or deadline
  local near, first, code = self:_look(limit)
  if self._crowded and near then
    local ok, message, what = self:_thin_out(deadline)
    return nil, not ok and message or nil, what
  elseif near == false then
    local line, listing = self._line, first
    local front, message, what = self:_verify(limit)
    if front and line.may_lead then -- of candidates.lua
      front, message, what, self.made_way = line:may_lead(self.node, listing, limit)
    end
    listing:release()
    return front, message, what
  elseif near == nil then
    return nil, first, code
  elseif not stay then
    return tries.outlast(self, first, deadline)
  end
  local path = paths.child(self.node.parent, near)
  -- A get and not `exists`: if the node is gone already, no watch stays behind.
  local event = client.runtime:event() -- a new one: after an early wake-up the last watch has yet to fire
  local data, message, what = client:get(path, { watch = event, deadline = deadline })
  if not data then
    return nil, message, what ~= "NONODE" and what or nil
  end
  local woken, why, reason = true, nil, nil
  if message.czxid > self.node.czxid then -- a predecessor that is younger than our node
    woken, why, reason = self:_verify(deadline)
  end
  if woken then
    ephemeral.wake_early(self.node.session, near, self._line.kind ~= "read" and event or nil)
    if self._line.wait_turn then -- of recipes/once/waiters.lua
      woken, why, reason = self._line.wait_turn(self, event, deadline)
    else
      woken, why, reason = event:wait_until(deadline)
    end
    ephemeral.wake_early(self.node.session, near, nil)
  end
  if not woken then
    client:unwatch(path, "data", event)
  end
  if woken == false then
    return false, first
  elseif woken and self._line.kind == "read" then
    woken, why, reason = client.runtime:sleep(retry.jitter(JITTER))
  end
  return nil, why, reason
end

--- Waits until we are at the front; with `stay` false, only looks. `false, name`: not in time,
--- with the name of the first in line. Unless the answer is true the place has been given up.
---@param deadline number  of the whole wait
---@param stay boolean
---@param answered number|nil  the limit for finding out whether there is a predecessor; default: `deadline`
---@return boolean|nil front, string|nil message, string|nil code
function Place:wait(deadline, stay, answered)
  local runtime = self._client.runtime
  local front, message, code = retry.persist(self._client, self.node.session,
    "while waiting for " .. self._line.path, self._step, self, deadline, stay, answered)
  if code and retry.timed_out(self._client, code) and self._first and runtime:now() >= deadline then
    front, message, code = false, self._first, nil -- the time ran out between two waits
  end
  if front ~= true then
    self:leave()
  end
  return front, message, code
end

--- Gives the place up; see `ephemeral.remove`.
function Place:leave()
  return ephemeral.remove(self._client, self.node)
end

return Line
