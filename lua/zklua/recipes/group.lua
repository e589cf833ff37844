--- Who is there: an ephemeral node for each member. Layout: Curator's GroupMember; and kazoo's Party,
--- where a name has `__party__` in it.
---
--- Guarantees: a member is there for as long as its program wants (see member.lua), and goes with it;
--- who follows the group sees every member that stays, and the last state always. Does not guarantee
--- that those who are listed still live: a session ends some time after its program. What is no
--- ephemeral node is no member.
---
--- Errors: NODEEXISTS (`join`: another has the name), TIMEOUT (`wait`), NOAUTH. Connection loss and loss
--- of the session: goes on. Costs two requests for a list. Who follows reads each node that has changed;
--- the list itself is read anew only after a lost connection.
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local members = require "zklua.recipes.member"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local retry = require "zklua.contender.retry"
local sorted_set = require "zklua.base.sorted_set"
local states = require "zklua.contender.states"
local trackers = require "zklua.client.cache.changed_paths"

local OPTIONS = { container = "boolean" }

local MemberGroup = {}
MemberGroup.__index = MemberGroup

local function new(client, path, options)
  paths.check(path, "path")
  client = parents.client_for(client, check.options(options, OPTIONS).container)
  return setmetatable({ _client = client, _path = path }, MemberGroup)
end

local function describe(path, data, stat)
  return stat.ephemeral_owner
    and { name = paths.name(path), data = data, path = path, since = stat.ctime / 1000 }
end

local function unreadable(path)
  return { name = paths.name(path), path = path, unreadable = true }
end

--- Becomes a member, for as long as what it returns is not closed: see member.lua.
---@return zklua.Member|nil, string|nil message, string|nil code
function MemberGroup:join(name, data, options)
  return members.new(self._client, paths.named(self._path, name), data or "", options)
end

--- Who is there, by name.
---@return zklua.GroupMember[]|nil, string|nil message, string|nil code
function MemberGroup:members(options)
  local client = self._client
  local list, message, code = retry.on_each(client, client.read_children, client, self._path, nil,
    client:limits(options), describe, unreadable)
  return list and readable.record(list), message, code
end

-- Following ------------------------------------------------------------------

-- A known member is an array, which is quicker to copy from than a record.
-- Its elements are name, data, path, since and mzxid.
local NAME, DATA, SINCE, MZXID = 1, 2, 4, 5

local function by_name(a, b)
  return a[NAME] < b[NAME]
end

-- Each list has records of its own, which the program may keep or modify. Literal indexes save an
-- instruction for each field.
local function copy(sorted)
  local list, count = {}, 0
  for _, run in ipairs(sorted:runs()) do
    for i = 1, #run do
      local member = run[i]
      list[count + i] = { name = member[1], data = member[2], path = member[3], since = member[4] }
    end
    count = count + #run
  end
  return list
end

-- A rebuilt server repeats zxids, so they do not settle it.
local function is_same(a, b)
  return a == b or a and b and a[MZXID] == b[MZXID] and a[SINCE] == b[SINCE] and a[DATA] == b[DATA]
end

-- Brings one member in `view` up to date with the cache. Returns whether it has changed.
local function update(self, view, name)
  local data, stat = view.cache:get("/" .. name)
  local member = data and describe(paths.child(self._path, name), data, stat)
  local old, now = view.known[name], member and { name, data, member.path, member.since, stat.mzxid } or nil
  if is_same(old, now) then
    return false
  end
  view.known[name] = now
  if old then
    view.sorted:remove(old)
  end
  if now then
    view.sorted:add(now)
  end
  return true
end

-- A stream of the lists of members. While there are fewer than `least`, it gives their number instead.
local function follow(self, least)
  local cache, state = self._client:cache(self._path), nil
  local tracker, view = trackers.new(cache), { cache = cache, known = {}, sorted = sorted_set.new(by_name) }
  return states.new(self, cache, function()
    local changed = not state
    for _, name in ipairs(trackers.children(cache, tracker:take(), "/", view.known)) do
      changed = update(self, view, name) or changed
    end
    if changed then
      state = view.sorted.count < least and view.sorted.count or readable.record(copy(view.sorted))
    end
    return state
  end)
end

--- A stream of lists: who is there, and then whenever somebody has come or gone, or has set his data.
function MemberGroup:changes()
  return follow(self, 0)
end

--- Waits until at least `count` are there, at most `wait` seconds: the list of them.
---@return zklua.GroupMember[]|nil, string|nil message, string|nil code
function MemberGroup:wait(count, options)
  check.value(count, "count", "count")
  local client = self._client
  local runtime, deadline = client.runtime, client:deadline(options)
  local until_known = client:answered(deadline)
  local changes, there = follow(self, count), nil
  local list, message, code = changes:next(until_known - runtime:now())
  while type(list) == "number" do
    there = list
    list, message, code = changes:next(deadline - runtime:now())
  end
  changes:close()
  if code == "TIMEOUT" and there then
    message = ("TIMEOUT: only %d of %d members of group %s are present"):format(there, count, self._path)
  end
  return list, message, code
end

function MemberGroup:__tostring()
  return "group " .. self._path
end

colon(MemberGroup, "group")

return { new = new }
