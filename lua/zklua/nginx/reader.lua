--- The part of the one worker that reads for all of a machine: it follows the subtrees that are cached, and puts
--- what it sees on the shelf; and it holds the machine's members, which so are there once.
---
--- Who has it renews an entry of short life on the shelf. When that has run out, or names a process that is no more,
--- the next worker takes the part, with a session of its own; the members go over to that in one transaction each,
--- and others see no gap. The worker before keeps its session until then, if it still can.
local core = require "zklua.core"
local feeds = require "zklua.nginx.cache.feed"
local ffi = require "ffi"
local keepers = require "zklua.nginx.discovery.keep_last"
local savers = require "zklua.nginx.cache.file_saver"
local sorted_keys = require "zklua.base.sorted_keys"

local TERM = 3 -- seconds that the part is held without being renewed: by a worker that is busy, or stands still
local PAUSE = 1 -- seconds between attempts at what ZooKeeper or the shelf refuses
local PAUSE_MAX = 10 -- where the shelf is full: each attempt reads the whole subtree
local SESSIONS_MAX = 5 -- of this machine, which are remembered
local HOUR = 3600

ffi.cdef "int zklua_nginx_kill(int pid, int signal) __asm__(\"kill\");"

local Reader = {}
Reader.__index = Reader

local M = {}

---@param ensemble zklua.nginx.Ensemble
function M.new(ensemble)
  ensemble.shelf:delete("left/" .. core.pid()) -- who had this number before
  ensemble.shelf:set("newest", core.pid())
  return setmetatable({ ensemble = ensemble, shelf = ensemble.shelf, runtime = ensemble.runtime,
    name = tostring(core.pid()), client = nil, since = nil, leaving = false, followed = {}, revision = nil,
    told = {}, denied = {},
    keeper = ensemble.kept and keepers.new(ensemble.runtime, ensemble.kept),
    saver = ensemble.file and savers.new(ensemble.runtime, ensemble.shelf, ensemble.file, ensemble.kept) }, Reader)
end

-- What goes wrong is told once, and not at each attempt.
local function tell(self, about, message)
  if message and message ~= self.told[about] then
    self.told[about] = message
    self.runtime:log("error", message)
  end
end

-- Whether a process has this number.
local function is_there(pid)
  return ffi.C.zklua_nginx_kill(tonumber(pid), 0) == 0
end

-- The nodes ------------------------------------------------------------------

-- Whether the part is still ours. Who stood still has not noticed yet that it is not, and what he knows is old.
local function has_part(self, client)
  return self.client == client and self.shelf:get("reader") == self.name
end

-- The subtrees for the cache file; nil while one is incomplete. One that an ACL denies does not hold up the others.
local function complete_roots(self)
  local roots = {}
  for _, root in ipairs(self.ensemble.roots) do
    local feed = self.followed[root]
    if feed and (feed.full or feed.ended) or not feed and not self.denied[root] then
      return nil
    end
    local is_restored = self.shelf:get("restored" .. root) and self.shelf:get("source" .. root)
      and not self.shelf:other_source(root)
    roots[#roots + 1] = (feed and not self.shelf:other_source(root) or is_restored) and root or nil
  end
  return self.client and has_part(self, self.client) and next(self.followed) and roots or nil
end

local function save(self)
  if self.saver then
    self.saver:turn(complete_roots, self)
  end
end

local function note(self, path)
  self.revision = self.shelf:note(path)
  save(self)
end

local function mark_current(self, root)
  self.shelf:set("known" .. root, core.now())
  self.shelf:set("source" .. root, self.shelf.source)
  self.shelf:delete("restored" .. root)
end

local function mark_followed(self, feed, root)
  self.followed[root], self.told[root] = feed, nil
  if self.keeper and self.shelf:other_source(root) then
    self.ensemble.kept:clear(root)
  end
  if not feed.stale then
    mark_current(self, root)
    save(self)
  end
end

local function follow(self, client, root)
  local pause = PAUSE / 2
  local owner = {
    may_write = function() return has_part(self, client) end,
    note = function(path) note(self, path) end,
    changed = function(path) return self.keeper and self.keeper:changed(path) end,
    deleting = function(path, is_rewritten)
      return self.keeper and not self.shelf:other_source(root) and self.keeper:deleting(path, is_rewritten)
    end,
    too_long = function(path)
      tell(self, "long", ("LIMIT: a node under %s is not cached: its path of %d bytes is too long for an nginx shared "
        .. "dictionary"):format(root, #path))
    end,
  }
  while self.client == client do
    if has_part(self, client) then
      self.shelf:disown_others()
    end
    local feed = feeds.start(client, self.shelf, root, owner)
    local ok, message, code = feed:wait_change(0)
    self.denied[root] = code == "NOAUTH"
    if ok and has_part(self, client) then
      mark_followed(self, feed, root)
      message = select(2, feed:wait_change(feed.revision))
    end
    feed:finish(nil, "CLOSED")
    if self.client == client then
      local full = message and message:find("^LIMIT") and not self.followed[root]
      pause = full and math.min(2 * pause, PAUSE_MAX) or PAUSE
      self.followed[root] = nil
      local is_unsaved = self.saver and message and message:find("^LIMIT")
      tell(self, root, is_unsaved and message .. "; cache_file is not updated meanwhile" or message)
      self.runtime:sleep(pause)
    end
  end
end

-- Members --------------------------------------------------------------------

-- A string is a member of a group, and its name; a table is an instance of a service.
local function enlist(self, client, path, what, options)
  while self.client == client do
    local member, message
    if type(what) == "string" then
      member, message = client:group(path):join(what, what, options)
    else
      local folder, service = path:match("^(.*)/([^/]+)$")
      member, message = client:discovery(folder == "" and "/" or folder):register(service, what, options)
    end
    if member or self.client ~= client then
      return
    end
    tell(self, path, message)
    self.runtime:sleep(PAUSE)
  end
end

local function enlist_all(self, client, sessions)
  local members, options = self.ensemble.members, { wait = 2 * client.connection.session_timeout, replaces = sessions }
  assert(self.runtime:group(function(group)
    for _, path in ipairs(sorted_keys(members)) do
      group:spawn(enlist, self, client, path, members[path], options)
    end
  end))
  if self.client == client then
    self.shelf:set("members", self.since)
  end
end

-- The sessions that this machine has had, the last one first.
local function sessions_of(self)
  local list = {}
  for id in (self.shelf:get("sessions") or ""):gmatch("%S+") do
    list[#list + 1] = id
  end
  return list
end

local function sign(self, client)
  local id, list = client:present_session().id, sessions_of(self)
  if id and list[1] ~= id then
    table.insert(list, 1, id)
    self.shelf:set("sessions", table.concat(list, " ", 1, math.min(#list, SESSIONS_MAX)))
  end
end

-- The part -------------------------------------------------------------------

-- Behind what the last reader has seen nothing is read.
local function begin(self, client)
  local ok, message
  repeat
    ok, message = client:sync("/", { deadline = client:never() })
    if not ok then
      self.runtime:sleep(PAUSE)
    end
  until ok or self.client ~= client or not client:present_session().alive
  if self.client ~= client then
    return
  elseif not ok then
    return tell(self, "session", message)
  end
  function client.connection.has_successor() -- which replaces the members
    return not has_part(self, client)
  end
  local before = sessions_of(self)
  sign(self, client)
  client:on("state", function()
    sign(self, client)
  end)
  for _, root in ipairs(self.ensemble.roots) do
    self.runtime:daemon(follow, self, client, root)
  end
  enlist_all(self, client, before)
end

-- Whether another worker can become the reader: true at a reload, false when nginx exits. Only ngx.worker.pids knows
-- the workers that have not started yet. Before lua-nginx-module 0.10.23 it is missing, and later versions cut its list
-- at four processes for each worker; then those workers get PAUSE to start.
local function has_successor(self, waited)
  local pids = ngx.worker.pids and ngx.worker.pids() or {} -- luacheck: ignore 143
  local is_complete = pids[1] and #pids < 4 * ngx.worker.count()
  pids[#pids + 1] = self.shelf:get("newest")
  for _, pid in ipairs(pids) do -- some have exited
    if not self.shelf:get("left/" .. pid) and is_there(pid) then
      return true
    end
  end
  return not is_complete and waited < PAUSE
end

-- Ends the session, once somebody who had the part later has the members, if there is a successor. Who was about to
-- take them over waits as well: he may have some.
local function retire(self, client)
  local runtime, since, start = self.runtime, self.since, self.runtime:now()
  local deadline = start + client.connection.session_timeout
  while (self.shelf:get("members") or 0) <= since and runtime:now() < deadline
    and has_successor(self, runtime:now() - start) do
    runtime:sleep(0.02)
  end
  client:close()
end

--- Gives the part to whoever takes it. Returns when the session has ended.
function Reader:give_up()
  local client, runtime = self.client, self.runtime
  if self.shelf:get("reader") == self.name then
    self.shelf:delete("reader")
  end
  if client then
    self.client, self.followed, self.leaving = nil, {}, true
    retire(self, client)
    self.leaving = false
  end
  while self.leaving do
    runtime:sleep(0.02)
  end
end

--- The same, and this worker never takes it again: it is to end.
function Reader:leave()
  self.shelf:set("left/" .. self.name, true, HOUR)
  local roots = self.saver and complete_roots(self)
  if roots then
    self.saver:finish(function() -- a successor writes the file itself, and may read another ensemble
      for _, root in ipairs(roots) do
        if self.shelf:other_source(root) then
          return nil
        end
      end
      return (self.shelf:get("reader") or self.name) == self.name and roots or nil
    end)
  end
  self:give_up()
  if self.saver then
    self.saver:wait()
  end
end

-- Who has the part. One who is no more is struck off, by one of us.
local function holder(self)
  local name = self.shelf:get("reader")
  if name and not is_there(name) and self.shelf:add("gone/" .. name, true, TERM) then
    self.shelf:delete("reader")
    return nil
  end
  return name
end

--- Takes the part if it is free, and renews it. Wants to be called several times in each TERM, and does not wait.
function Reader:turn()
  local reader, shelf = holder(self), self.shelf
  if reader == self.name then
    shelf:set("reader", self.name, TERM)
  elseif reader then
    if self.client then -- this worker stood still for too long
      self.runtime:daemon(self.give_up, self)
    end
    return
  else
    local taken, problem = shelf:add("reader", self.name, TERM)
    if not taken then
      return problem and tell(self, "reader", problem)
    end
  end
  if self.client and not self.client:present_session().alive and core.now() > self.since + TERM then
    -- The session has ended for good: by on_expire = "stop", or a refused credential.
    self.runtime:daemon(self.client.close, self.client)
    self.client, self.followed = nil, {}
  end
  if not self.client then
    self.client, self.since = self.ensemble:connect(), core.now()
    self.runtime:daemon(begin, self, self.client)
  end
  local revision = shelf:revision()
  local is_foreign = revision ~= self.revision -- a worker that still took itself for the reader has written, too
  if self.keeper then
    self.keeper:turn(is_foreign)
  end
  self.revision = self.keeper and shelf:revision() or revision
  for root, feed in pairs(self.followed) do
    if is_foreign then
      feeds.mend(feed)
    end
    if not feed.stale then
      mark_current(self, root)
    end
  end
  save(self)
end

return M
