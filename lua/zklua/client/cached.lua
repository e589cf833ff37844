--- A subtree in memory: its nodes, who listens to their changes, and what the user holds of it. What reads it,
--- from the server or from a neighbour, puts its nodes in.
---
--- Paths are relative to the cached node, which is "/".
local call_site = require("zklua.core").call_site
local colon = require "zklua.base.colon"
local deadlines = require "zklua.task.deadline"
local handlers = require "zklua.base.handlers"
local ignored = require "zklua.base.ignored"
local mirrors = require "zklua.client.mirror"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local same = require "zklua.client.same_stat"
local sorted_keys = require "zklua.base.sorted_keys"
local sorted_set = require "zklua.base.sorted_set"
local stream_class = require "zklua.base.stream_class"
local streams = require "zklua.client.stream"
local versions = require "zklua.client.mirror.versions"

local M = {}

--- Nodes in a cache; with more, reading it fails with LIMIT.
local NODES_MAX = 1000000
--- Changes a listener may be behind; then it gets a snapshot instead.
local BEHIND_MAX = 10000
--- Children that are sorted again after a change; the order of more is kept up to date.
local SORTED_ANEW_MAX = 16

-- The tree -------------------------------------------------------------------

-- All nodes sorted by path; the same table until something changes. The program gets only copies of it.
local function sorted_nodes(cache)
  if not cache.sorted then
    local nodes = cache.nodes
    cache.order = cache.order or sorted_set.new(nil, sorted_keys(nodes))
    cache.sorted = cache.order:list(function(path)
      local node = nodes[path]
      return { path = path, name = paths.name(path), data = node.data, stat = node.stat }
    end)
  end
  return cache.sorted
end

local function new_list(cache)
  return cache:iterable(table.move(sorted_nodes(cache), 1, cache.count, 1, {}))
end

local function new_names(node)
  if not node.order and node.count > SORTED_ANEW_MAX then
    node.order = sorted_set.new(nil, sorted_keys(node.children))
  end
  return node.order and node.order:list() or sorted_keys(node.children)
end

--- Like `cache:children`, with a table that the program never gets: in nginx, recipes read the program's caches.
---@param cache table  the state of a cache
---@param path string
---@return string[]|nil
function M.private_children(cache, path)
  local node = cache.nodes[path]
  if node then
    node.private_names = node.private_names or new_names(node)
  end
  return node and node.private_names
end

local function tell(cache, type, path, node, code)
  cache.touched, cache.sorted, cache.listed = true, nil, nil
  if cache.hook and cache.hook.changed then
    cache.hook.changed()
  end
  for tracker in pairs(cache.trackers) do
    tracker:note(path)
  end
  for queue in cache.listeners:each() do
    if queue:size() >= BEHIND_MAX then
      queue:clear()
      queue:push({ type = "snapshot", path = "/", nodes = new_list(cache) })
    else
      queue:push({ type = type, path = path, data = node.data, stat = node.stat, code = code })
    end
  end
end

-- A sorted set exists from the first time that its order is asked for.
local function keep_order(set, key, present)
  if set and present then
    set:add(key)
  elseif set then
    set:remove(key)
  end
end

local function link(cache, path, present)
  local parent = paths.parent(path)
  local above = parent and cache.nodes[parent]
  keep_order(cache.order, path, present)
  if above then
    local name = paths.name(path)
    above.children[name] = present
    keep_order(above.order, name, present)
    above.names, above.private_names = nil, nil
    above.count = above.count + (present and 1 or -1)
    cache.parents[parent] = above.count > 0 or nil
  end
end

local function is_full(cache)
  return cache.count + cache.skipped_count >= NODES_MAX
end

local function too_many(cache)
  return nil, ("LIMIT: the subtree has more than %d nodes (cache %s); cache a smaller subtree")
    :format(NODES_MAX, cache.path), "LIMIT"
end

--- Forgets that a node was skipped.
function M.unskip(cache, path)
  local skipped = cache.skipped[path]
  if skipped then
    skipped.parent.skipped_count = skipped.parent.skipped_count - 1
    cache.skipped[path], cache.skipped_count = nil, cache.skipped_count - 1
  end
end

--- Leaves out a node that exists but cannot be read, with its subtree. True, or nil, message, CODE.
function M.skip(cache, path, code)
  M.unskip(cache, path)
  M.remove(cache, path, code)
  local parent = cache.nodes[paths.parent(path)]
  if parent and is_full(cache) then
    return too_many(cache)
  elseif parent then
    parent.skipped_count = (parent.skipped_count or 0) + 1
    cache.skipped[path], cache.skipped_count = { parent = parent, code = code }, cache.skipped_count + 1
  end
  return true
end

--- Takes in a node, new or not. True, or nil, message, CODE.
---
--- A node whose parent is not known is passed over: the reading of that one was lost with the
--- connection, or it has come just now; so a gap or an event waits that brings both, in their order.
function M.put(cache, path, data, stat)
  local node, parent = cache.nodes[path], paths.parent(path)
  if cache.names_only then -- set by a recipe that needs neither data nor stats
    data, stat = "", { czxid = stat.czxid, mzxid = stat.mzxid, aversion = stat.aversion,
      children_count = stat.children_count }
  end
  if node then
    if same.reading(node, data, stat) then
      node.stat = stat -- only its children differ, and they speak for themselves
      return true
    end
    node.data, node.stat = data, stat
    tell(cache, "changed", path, node)
    return true
  elseif parent and not cache.nodes[parent] then
    return true
  elseif is_full(cache) then
    return too_many(cache)
  end
  node = { data = data, stat = stat, children = {}, count = 0 }
  cache.nodes[path] = node
  cache.count = cache.count + 1
  link(cache, path, true)
  tell(cache, "added", path, node)
  return true
end

--- Takes a node off, what is below it first. `code` says why, if it was not deleted.
function M.remove(cache, path, code)
  local node = cache.nodes[path]
  if not node then
    return
  end
  for _, name in ipairs(sorted_keys(node.children)) do
    M.remove(cache, paths.child(path, name), code)
  end
  cache.nodes[path] = nil
  cache.count = cache.count - 1
  link(cache, path, nil)
  tell(cache, "removed", path, node, code)
end

--- What has been put in and taken off meanwhile is one revision more, and so is the first reading.
function M.changed(cache)
  if cache.touched or not cache.loaded then
    cache.touched, cache.loaded = false, true
    cache:announce()
  end
end

-- The handle -----------------------------------------------------------------

local Cache = { age = mirrors.methods.age, close = mirrors.methods.close }

local function read_revision(cache)
  cache.refresh()
  return versions.read(cache.versions, cache.revision, true, false, call_site(3))
end

--- The program reads the contents, from the function at `level` of the caller's stack.
function M.note_read(cache, level)
  local own = cache.versions
  if own.site then
    versions.hold(own, cache.revision, call_site(level + 1))
  else
    versions.hold(own, cache.revision)
  end
end

local SHOWN = { stale = true, error = true, revision = read_revision }

-- Waits for the initial load, within the limits that the cache was opened with. True, or nil, message, CODE.
local function await_load(cache, handle, deadline)
  local limits = cache.ready_limits or {}
  deadline = deadlines.earlier(deadline, cache.runtime:deadline(limits.timeout))
  deadline = deadlines.earlier(deadline, limits.deadline)
  if cache.refusal and not cache.loaded then
    cache:retry_now()
  end
  while not cache.loaded do
    if limits.fail_fast and not cache.ended and not cache.connection.session.connected then
      return cache.connection:failed("NOTCONNECTED", nil, "cache", cache.path)
    end
    local ok, message, code = cache:wait_change(cache.revision, deadline, handle)
    if not ok then
      return nil, message, code
    end
  end
  return true
end

-- The same for a read, which has the time limit of any call, and fails where it cannot wait.
local function load_for_read(cache, handle)
  if not cache.ended and not (cache.connection and cache.runtime:can_wait()) then
    return nil, ("NOTCONNECTED: cache %s is not loaded yet, and this read cannot wait; call cache:ready first")
      :format(cache.path), "NOTCONNECTED"
  end
  return await_load(cache, handle, (cache.connection:limits(cache.ready_limits)))
end

-- The state for a read of its contents, or nil, message, CODE. `is_listing`: the program may iterate over the result.
local function contents(handle, is_listing)
  local cache = handle._state
  cache.refresh(is_listing)
  if not cache.loaded then
    local ok, message, code = load_for_read(cache, handle)
    if not ok then
      return nil, message, code
    end
  end
  M.note_read(cache, 3)
  return cache
end

local function absent(path, message, code)
  paths.check(path, "path")
  if code then
    return nil, message, code
  end
  return nil
end

--- Data and stat from memory; nil for an absent node.
function Cache:get(path, surplus)
  if surplus then -- checked here, which costs less than colon.lua
    ignored.argument(self, "cache:get", 2, surplus, path)
  end
  local cache, message, code = path and self._state or paths.check(path, "path"), nil, nil -- none: called with a dot
  cache.refresh()
  if cache.versions.held ~= cache.revision or cache.versions.site or not cache.loaded then -- else nothing is to be done
    cache, message, code = contents(self)
  end
  local node = cache and cache.nodes[path]
  if node then
    return node.data, node.stat
  end
  return absent(path, message, code)
end

--- Sorted names from memory; nil for an absent node. The same table until they change, or its length does.
function Cache:children(path, surplus)
  if surplus then
    ignored.argument(self, "cache:children", 2, surplus, path)
  end
  local cache, message, code = contents(path and self or paths.check(path, "path"), true)
  local node = cache and cache.nodes[path]
  if not node then
    return absent(path, message, code)
  elseif not node.names or #node.names ~= node.count or not node.names[1] and node.count > 0 then
    node.names = cache:iterable(readable.names(new_names(node)))
  end
  return node.names
end

--- All nodes sorted by path, { path, name, data, stat }: the same table until `revision` or its length changes.
function Cache:list()
  local cache, message, code = contents(self, true)
  if not cache then
    return nil, message, code
  elseif not cache.listed or #cache.listed ~= cache.count or not cache.listed[1] and cache.count > 0 then
    cache.listed = new_list(cache)
  end
  return cache.listed
end

--- The sorted paths of the nodes that are left out because they cannot be read.
function Cache:skipped()
  local cache, message, code = contents(self, true)
  if not cache then
    return nil, message, code
  end
  return cache:iterable(readable.names(sorted_keys(cache.skipped)))
end

--- for path, node in cache:pairs(): as it was when the loop began.
function Cache:pairs()
  local cache, message = contents(self, true)
  if not cache then
    error(message, 2) -- a `for` loop would drop a returned error
  end
  local all, i = sorted_nodes(cache), 0
  return cache:iterable(function()
    i = i + 1
    if all[i] then
      return all[i].path, all[i]
    end
  end)
end

--- Waits until the subtree has been read once.
function Cache:ready(timeout)
  local cache = self._state
  cache.refresh()
  return await_load(cache, self, cache.runtime:deadline(timeout))
end

local Changes = stream_class()

--- The next change; calling the stream does the same. A snapshot holds `nodes`, as list() does.
function Changes:next(timeout)
  local queue, cache = self._queue, self._cache
  cache.refresh()
  local change, message, code = queue:next(queue.runtime:deadline(timeout), "the changes of a cache", self)
  if not change then
    return nil, message, code
  end
  versions.hold(cache.versions, queue:size() == 0 and cache.revision or cache.versions.held)
  return change
end

function Changes:close()
  self._off()
  self._queue:close()
  return true
end

function Changes:__tostring()
  return ("changes of cache %s, %d waiting%s"):format(self._cache.path, self._queue:size(),
    self._queue.closed and ", closed" or "")
end

--- A stream: "snapshot", then "added", "changed", "removed", in order; never a gap.
function Cache:changes()
  local cache = self._state
  cache.refresh(true)
  local queue = streams.new_queue(cache.runtime)
  if cache.ended then
    queue.closed = true
  end
  queue:push({ type = "snapshot", path = "/", nodes = new_list(cache) })
  local stream = setmetatable({ _queue = queue, _cache = cache, _handle = self }, Changes)
  stream._off = cache.listeners:add(queue) -- one that has ended tells nobody
  stream._guard = cache.runtime:when_dropped(stream._off)
  return stream, nil, nil, stream
end

colon(Changes, "changes")
colon(Cache, "cache", { "age", "changes", "close", "list", "pairs", "ready", "skipped" })

-- Listeners hear of the end behind the last change.
local function end_listeners(cache)
  for queue in cache.listeners:each() do
    queue:push({ type = "closed", path = "/", code = cache.ended[2] })
    queue.closed = true
  end
  cache.listeners = handlers.new()
end

local function describe(cache)
  return cache.loaded and ("%d nodes"):format(cache.count) or "not loaded yet"
end

--- Makes a cache of a state of mirror.lua.
function M.begin(cache)
  cache.nodes, cache.count, cache.on_finish = {}, 0, end_listeners
  cache.parents, cache.skipped, cache.skipped_count = {}, {}, 0 -- by path: nodes with children, unreadable ones
  cache.describe = describe
  cache.listeners, cache.trackers = handlers.new(), setmetatable({}, { __mode = "k" })
end

--- What the user holds. For `find` see mirror.lua.
function M.handle(cache, find)
  return mirrors.handle(cache, Cache, SHOWN, find)
end

return M
