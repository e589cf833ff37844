--- One party's way through one round of a barrier.
---
--- Each party has an ephemeral node. Persistent children, those named as another recipe's, and unreadable ones that are
--- not named as a party's are ignored.
--- `ready` is created by the party that sees that all are there, and says up
--- to which zxid it has looked: whoever came later, even before `ready` itself, was not among those
--- that were counted. To them it is the `ready` of an earlier round, as to anybody one is whose
--- parties died before they could take it away: it is replaced, and nodes that old are not counted.
--- Whoever takes it away writes once more to the nodes that came in between: they may look when it
--- has gone, and know of nothing but its coming.
local arrivals = require "zklua.recipes.barrier.arrivals"
local by_caller = require "zklua.base.by_caller"
local ephemeral = require "zklua.contender.ephemeral"
local exhausted = require "zklua.contender.exhausted"
local layouts = require "zklua.layouts.layouts"
local name_list = require "zklua.base.name_list"
local retry = require "zklua.contender.retry"
local stored = require "zklua.base.stored"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local sequence = require "zklua.base.sequence"
local sorted_keys = require "zklua.base.sorted_keys"
local stats = require "zklua.contender.stats"

local CHECK_AFTER = 1 -- seconds until a waiting party checks the others: if they disagree, none may ever count
local DEFER, DEFER_EACH = 0.05, 0.005 -- seconds that the last to arrive has to count: at least, and at most per party

local GUARD_STEM = "-_c_" -- after the name of a static election's node, in that of its guard

local PARTY_NAMES, OTHER_NAMES = {}, { layouts.pattern("*" .. layouts.GUARD) }
for _, layout in ipairs(layouts.known) do
  for _, name in pairs(layout.names or {}) do
    table.insert(layout.kind == "barrier" and PARTY_NAMES or OTHER_NAMES, layouts.pattern(name))
  end
end

local function is_party_name(name)
  return layouts.matches_any(name, PARTY_NAMES)
end

-- A name of no known shape may be that of another program's party, unless a static election's guard is beside it.
local function may_be_party(name, listing)
  return is_party_name(name) or name ~= "ready" and not layouts.matches_any(name, OTHER_NAMES)
    and not listing:names({ prefix = name .. GUARD_STEM })[1]
end

local Round = {}
Round.__index = Round

local M = {}

function M.join(client, path, parties, own, deadline)
  local node, message, code = ephemeral.make(client, { parent = path, id = arrivals.name(own),
    suffix = "", sequential = false, data = own.id }, deadline)
  if not node then
    return nil, message, code
  end
  return setmetatable({ _client = client, _node = node, _path = path, _parties = parties,
    _ready = paths.child(path, "ready"), _event = client.runtime:event(),
    _own = own, _check_at = client.runtime:now() + CHECK_AFTER,
    _seen = nil, -- the zxid of a `ready` that we were told of and have not looked at
    _watching = false, -- whether the watch on `ready` is set and has not fired
    _deferred = false, -- whether we have left the count to a later party once
    _version = 0, -- of our node, when we last looked: it is another once a round was not for us
    _opened = nil, -- the zxid up to which nodes are of our round, when all were there
    _key = nil }, Round) -- the czxid of its `ready`
end

-- What `ready` says, which whoever made it had counted up to. Curator's and kazoo's say nothing.
local COUNTED = "counted to %d"
local COUNTED_PATTERN = "^counted to (%d+)$"

-- The zxid up to which nodes are of the round that `ready` has opened, and its own; nothing when it
-- has gone.
local function counted(self, deadline)
  local data, stat, code = self._client:get(self._ready, { deadline = deadline })
  if data then
    -- A greater number is from another server's history: the node was restored or copied.
    return math.min(tonumber(stored.text(data):match(COUNTED_PATTERN)) or stat.czxid, stat.czxid), stat.czxid
  elseif code ~= "NONODE" then
    return nil, stat, code
  end
end

-- Returns the names of the children that may be parties, and the stat of their parent.
local function list_parties(self, limit)
  local listing, parent, code = self._client:listing(self._path, limit)
  if not listing then
    return nil, parent, code
  end
  local names = {}
  for _, name in ipairs(listing:names()) do
    names[#names + 1] = may_be_party(name, listing) and name or nil
  end
  listing:release()
  return names, parent
end

-- Returns a test for the nodes of the parties that came after transaction `upto`, and not after `last`.
local function came_between(upto, last)
  return function(name, stat)
    local czxid = stat and stat.czxid -- nil for a node that may not be read
    return (not stat or stat.ephemeral_owner) and (czxid or is_party_name(name))
      and (not upto or (czxid or 0) > upto) and (not last or (czxid or 0) <= last)
  end
end

-- Logs the warnings about this round. Once `ready` has come, some of the names may be of the next.
local function check(self, names, upto, limit)
  self._check_at = math.huge
  if names and not self._seen then
    arrivals.check(self._own, names, came_between(upto), limit)
  end
end

-- Returns the number of parties that came after transaction `upto`, and the zxid since which that is so.
local function count_parties(self, upto, deadline)
  local names, parent, code = list_parties(self, { deadline = deadline })
  if not names then
    return nil, parent, code
  end
  local list, known, count, counts = {}, {}, 0, came_between(upto)
  for i, name in ipairs(names) do
    list[i] = paths.child(self._path, name)
  end
  local ok, message
  ok, message, code = stats.read(self._client, list, known, deadline)
  if not ok then
    return nil, message, code
  end
  for path, stat in pairs(known) do
    count = count + (stat and counts(paths.name(path), stat) and 1 or 0)
  end
  check(self, names, upto, { deadline = deadline })
  return count, parent.pzxid
end

-- `count` is what the last look has found, for the case that the server does not answer now.
local function not_entered(self, count, upto)
  local limit = arrivals.patience(self._client)
  local names = limit and list_parties(self, limit)
  local ids, _, present
  if names then
    ids, _, present = arrivals.read(self._own, names, came_between(upto), limit)
    check(self, names, upto, limit)
  end
  return nil, ("TIMEOUT: only %d of %d parties reached barrier %s before the timeout%s"):format(
    math.min(ids and present or count, self._parties - 1), self._parties, self._path,
    ids and ids[1] and ": " .. name_list(ids, present) or ""), "TIMEOUT"
end

local function deleted(self)
  self.was_deleted = true
  return nil, ("LOST: this party's node, %s, was deleted; the other parties may have left"):format(self._node.path),
    "LOST"
end

-- Makes `ready`, in place of `old` if there is one: with another version then, for whoever has read
-- the old one and is about to delete it. It fails if our node was deleted since the count.
local function open(self, old, zxid, deadline)
  local transaction = self._client:transaction():without_stats():check(self._node.path)
  if old then
    transaction:delete(self._ready, { version = old.version })
  end
  transaction:create(self._ready, COUNTED:format(zxid))
  if old and old.version == 0 then
    transaction:set(self._ready, COUNTED:format(zxid))
  end
  local ok, message, code, index = transaction:commit({ deadline = deadline, repeatable = by_caller })
  if code == "NONODE" and index == 1 then
    return deleted(self)
  elseif ok or code == "NODEEXISTS" or code == "NONODE" or code == "BADVERSION" then
    return nil -- somebody has; look again
  end
  return nil, message, code
end

-- Whether the `ready` that came and has gone was not for us; nil, message, code: not known.
local function was_passed_over(self, deadline)
  local stat, message, code = self._client:exists(self._node.path, { deadline = deadline })
  if not stat then
    return stat, message, code
  end
  local before = self._version
  self._version = stat.version
  return stat.version ~= before
end

-- Whether our round is open, and the `ready` of an earlier one if that is there: its stat, and the
-- zxid up to which nodes are of that round. nil: look again, or with message and code.
local function is_open(self, deadline)
  local watch = not self._watching and self._watch or nil
  self._watching = true
  local ready, message, code = self._client:exists(self._ready, { deadline = deadline, watch = watch })
  if ready == nil then
    self._watching = self._watching and not watch
    return nil, message, code
  elseif not ready then
    local passed_over
    if self._seen then
      passed_over, message, code = was_passed_over(self, deadline)
      if passed_over == nil then
        return nil, message, code
      end
    end
    -- Else an event of its coming is believed: the first that leaves may take it away again before
    -- we look (kazoo does), and then there is nothing left to see.
    self._seen = not passed_over and self._seen or nil
    self._opened, self._key = self._seen, self._seen
    return self._opened ~= nil
  end
  local upto, key, what = counted(self, deadline)
  if not upto then
    return nil, key, what
  elseif upto >= self._node.czxid then
    self._opened, self._key = upto, key
    return true
  end
  self._seen = nil
  return false, ready, upto
end

-- One look: true when open; nil to look again or with message and code. The parent's stat has an upper bound of
-- the number of parties, so the children are read only if that is high enough.
local function look(self, deadline)
  local client = self._client
  local opened, ready, upto = is_open(self, deadline)
  if opened ~= false then
    return opened, ready, upto
  end
  local parent, message, code = client:exists(self._path, { deadline = deadline })
  if parent == nil then
    return nil, message, code
  elseif parent and sequence.next(parent) == sequence.MAX then -- then creates no longer advance pzxid
    return exhausted.failure(self._path)
  end
  local count, wake = parent and parent.children_count - (upto and 1 or 0) or 0, deadline
  local zxid, ours
  if count >= self._parties and parent.pzxid ~= self._node.czxid and not self._deferred then
    -- If parties that arrive together all counted, the reads would grow with the square of their number.
    self._deferred = true
    wake = math.min(deadline, client.runtime:now() + DEFER + retry.jitter(DEFER_EACH * count))
  elseif count >= self._parties then
    count, zxid, code = count_parties(self, upto, deadline)
    if not count then
      return nil, zxid, code ~= "NONODE" and code or nil
    elseif count >= self._parties then
      return open(self, ready, zxid, deadline)
    end
  end
  client:unwatch(self._node.path, "data", self._event)
  ours, message, code = client:get(self._node.path, { deadline = deadline, watch = self._event })
  if code == "NONODE" then
    return deleted(self)
  elseif not ours then
    return nil, message, code
  end
  local woken, why, what = self._event:wait_until(math.min(wake, self._check_at))
  if woken == false and self._check_at < wake then
    check(self, list_parties(self, { deadline = wake }), upto, { deadline = wake })
    woken, why, what = self._event:wait_until(wake)
  end
  if woken == false and wake == deadline then
    return not_entered(self, count, upto)
  end
  return nil, why, what
end

-- Repeats `step` through lost connections until it answers; on failure our node goes. `session` is
-- the one without which this makes no sense.
local function persist(self, session, step, deadline)
  -- A read that was under way goes on with the next session, and nobody wakes us there.
  local off = session:on_end(function()
    self._event:set()
  end)
  local ok, message, code = retry.persist(self._client, session, "at barrier " .. self._path, step,
    self, deadline)
  off()
  if not ok then
    ephemeral.remove(self._client, self._node)
  end
  return ok, message, code
end

function Round:wait_open(deadline)
  self._watch = function(event)
    self._watching = false
    if event.type == "created" then
      self._seen = event.zxid or math.huge -- servers before 3.9 do not tell
    end
    self._event:set()
  end
  local ok, message, code = persist(self, self._node.session, look, deadline)
  self._client:unwatch(self._ready, nil, self._watch)
  self._client:unwatch(self._node.path, "data", self._event)
  return ok, message, code
end

local function not_left(self)
  local limit, inside = arrivals.patience(self._client), {}
  local names = limit and list_parties(self, limit)
  for _, name in ipairs(names or {}) do
    inside[#inside + 1] = name ~= self._node.name and self._known:contains(name) and name or nil
  end
  local ids, _, count = arrivals.read(self._own, inside, came_between(nil, self._opened), limit)
  return ("TIMEOUT: not all parties have left barrier %s%s"):format(self._path,
    ids and ids[1] and ("; %d still inside: %s"):format(count, name_list(ids, count)) or "")
end

-- Waits until the node `name` is gone, or something about it has changed; or strikes it off: made
-- after our round was opened it is of the next one, and waits for us. What goes with no session never does.
local function wait_for(self, name, deadline)
  local path = paths.child(self._path, name)
  local data, stat, code = self._client:get(path, { deadline = deadline, watch = self._event })
  if code == "NOAUTH" and not is_party_name(name) then
    self._ignored[name] = true
    return nil
  elseif not data then
    return nil, stat, code ~= "NONODE" and code or nil
  elseif stat.czxid > self._opened or not stat.ephemeral_owner then
    self._ignored[name] = true
    self._passed_over[name] = stat.czxid > self._opened and stat.czxid < self._key and data or nil
    self._client:unwatch(path, "data", self._event)
    return nil
  end
  local woken, why, what = self._event:wait_until(deadline)
  if not woken then
    self._client:unwatch(path, "data", self._event)
    return nil, why or not_left(self), what or "TIMEOUT"
  end
end

-- Takes our node away, and `ready` with it if we are the last in `listing`: in one, because to who has
-- come for the next round already we would be one of them once `ready` is gone. Where the next round
-- was opened while we stayed, `ready` is its own and stays.
local function go(self, last, listing, deadline)
  local client, path = self._client, self._node.path
  if last then
    local ready, message, code = client:exists(self._ready, { deadline = deadline })
    if ready == nil then
      return nil, message, code
    elseif ready and ready.czxid <= self._key then
      local transaction, ok, index = client:transaction(), nil, nil
      transaction:delete(self._ready, { version = ready.version }):delete(path)
      for _, name in ipairs(sorted_keys(self._passed_over)) do
        if listing:contains(name) then
          transaction:set(paths.child(self._path, name), self._passed_over[name])
        end
      end
      ok, message, code, index = transaction:commit({ deadline = deadline, repeatable = by_caller })
      if code == "NONODE" and index > 2 then
        return nil -- who came in between has gone; look again
      elseif code ~= "NONODE" and code ~= "BADVERSION" and code ~= "NOAUTH" then
        return ok, message, code
      end
    end
  end
  return client:delete(path, { missing_ok = true, deadline = deadline, repeatable = by_caller })
end

-- Returns the lowest and the highest name of the parties that we may have to wait for.
local function bounds(self, listing)
  while true do
    local lowest, highest = listing:bounds(self._known, self._ignored)
    if lowest and not may_be_party(lowest, listing) then
      self._ignored[lowest] = true
    elseif highest and not may_be_party(highest, listing) then
      self._ignored[highest] = true
    else
      return lowest, highest
    end
  end
end

-- The lowest stays until it is alone and waits for the highest; the others go and wait for the
-- lowest. Who comes after our first look is of the next round, and so may be who came before it, in
-- the place of one that has died.
local function step_out(self, deadline)
  local listing, message, code = self._client:listing(self._path, { deadline = deadline })
  if not self._known and (code == "NONODE" or listing and not listing:contains(self._node.name)) then
    return deleted(self)
  elseif code == "NONODE" then
    return true -- all have left, and the empty parent was deleted
  elseif not listing then
    return nil, message, code
  end
  self._known = self._known or listing
  local name, lowest, highest = self._node.name, bounds(self, listing)
  if not lowest then
    return true
  elseif lowest == name and highest ~= name then
    return wait_for(self, highest, deadline)
  elseif listing:contains(name) and not self._ignored[name] then
    local alone = lowest == highest
    local ok
    ok, message, code = go(self, alone, listing, deadline)
    parents.child_deleted(self._client, self._path)
    if alone or not ok then
      return ok and true, message, code
    end
  end
  return wait_for(self, lowest, deadline)
end

-- Our node is of no use any more to who is on his way out: he can wait for the others without it.
local function wait_out(self, deadline)
  local session = self._known and self._client:present_session() or self._node.session
  local ok, message, code = persist(self, session, step_out, deadline)
  if not self._known and retry.renewed(self._client, code) then
    return nil, ("LOST: the session ended inside barrier %s; the other parties may have left")
      :format(self._path), "LOST"
  end
  return ok, message, code
end

function Round:leave(deadline)
  self._ignored = { ready = true } -- names that we do not wait for
  self._passed_over = {} -- name -> data, of nodes that came between the count and `ready`
  self._event = self._client.runtime:event()
  return retry.on_each(self._client, wait_out, self, deadline)
end

return M
