--- Keeps a subtree in the shared dictionary equal to ZooKeeper's. It does the job of client/cache.lua, but keeps no
--- node in the Lua heap: LuaJIT's collector, tables and string table cause pauses in proportion to their size.
---
--- A scan first reads the children that the dictionary has, which finds the deleted ones. If the parent has more, it is
--- listed and the rest are read. So no set of names is needed: memory is one batch and one listing per level.
local core = require "zklua.core"
local mirrors = require "zklua.client.mirror"
local pace = require "zklua.base.pace"
local paths = require "zklua.base.path"
local shelves = require "zklua.nginx.shelf"
local unreadable = require "zklua.client.cache.unreadable"

local BATCH_MAX = 100 -- nodes read by one request
local NAMES_MAX = 2000 -- children listed by one request, unless one node has more
local READ_COST = 1 -- of requesting a node and decoding the reply, in nodes
local NAME_COST = 0.1 -- of looking at a name that is at hand, in nodes
local SAMPLE_MAX = 10 -- nodes with children, and nodes of any kind, in one recheck
local SEARCHED_MAX = 10000 -- nodes that one recheck passes in search of those with children
local SKIPPED_MAX = 1000000 -- unreadable nodes

---@class zklua.nginx.FeedOwner
---@field may_write fun(): boolean  whether this worker is still the reader
---@field changed fun(path: string)  follows each write, also during the first load
---@field note fun(path: string|nil)  logs a change for the workers
---@field deleting fun(path: string, is_rewritten: true|nil)  precedes the removal of a node that ZooKeeper has deleted
---@field too_long fun(path: string)  reports a node that nginx has no key for

local M = {}

-- The functions below return false if the update cannot go on; `failure` then says why, unless the feed has ended.
local function fail(feed, message, code)
  feed.failure = { message, code }
  return false
end

-- Writing ----------------------------------------------------------------------

local function may_write(feed)
  if not feed.owner.may_write() then
    feed:finish(nil, "CLOSED")
  end
  return not feed.ended
end

local function note(feed, path)
  feed.writes = feed.writes + 1
  feed.owner.changed(path)
  if feed.is_shared then
    feed.owner.note(path)
  end
end

-- Removes a subtree, children first. `page`: where the index lists it, if known.
local function remove(feed, path, page, is_deleted)
  for child, number in feed.shelf:each_child(path) do
    if not remove(feed, child, number, is_deleted) then
      return false
    end
  end
  if not may_write(feed) then
    return false
  elseif is_deleted then
    feed.owner.deleting(path, feed.rewritten[path])
  end
  if feed.shelf:remove(path, page) then
    note(feed, path)
  end
  feed.listed_at[path] = nil
  feed.pace()
  return true
end

-- Whether the node was stored, and the page that listed it before. One without its parent is passed over, as in
-- cached.lua.
local function put(feed, path, data, stat)
  local shelf = feed.shelf
  if not shelf:has_room_for(path) then
    feed.owner.too_long(path)
    return false
  elseif feed.full or path ~= feed.path and not shelf:has(paths.parent(path)) or not may_write(feed) then
    return false
  end
  local ok, problem, is_changed, page = shelf:put(path, data, stat)
  if is_changed or not ok then
    note(feed, path)
  end
  feed.full = problem
  return ok, page
end

local function unskip(feed, path)
  local parent = feed.skipped[path] and paths.parent(path)
  if parent then
    feed.skipped[path], feed.skipped_count = nil, feed.skipped_count - 1
    feed.skipped_below[parent] = feed.skipped_below[parent] > 1 and feed.skipped_below[parent] - 1 or nil
  end
end

-- Handles a node that the server has answered with `code`.
local function leave_out(feed, path, code, page)
  local connection = feed.connection ---@type zklua.Connection
  local _, message = connection:failed(code, nil, "cache", path)
  local parent, is_new = paths.parent(path), not feed.skipped[path]
  if code ~= "NONODE" and (path == feed.path or not unreadable.UNREADABLE[code]) then
    return fail(feed, message, code)
  end
  unskip(feed, path)
  if code ~= "NONODE" and parent and feed.shelf:has(parent) then
    if feed.skipped_count >= SKIPPED_MAX then
      return fail(feed, ("LIMIT: more than %d nodes cannot be read (cache %s)"):format(SKIPPED_MAX, feed.path), "LIMIT")
    end
    feed.skipped[path], feed.skipped_count = { code = code }, feed.skipped_count + 1
    feed.skipped_below[parent] = (feed.skipped_below[parent] or 0) + 1
    unreadable.schedule(feed, feed.skipped[path], is_new, message)
  end
  return not feed.shelf:has_room_for(path) or remove(feed, path, page, code == "NONODE")
end

-- Reading ----------------------------------------------------------------------

local scan_children

-- Reads the nodes of a batch and empties it. With `batch.deep`, their subtrees too.
local function flush(feed, batch)
  local wanted, pages, parents = batch.wanted, batch.pages, {}
  if not wanted[1] then
    return not feed.ended
  end
  batch.wanted, batch.pages = {}, {}
  local client = feed.client ---@type zklua.Client
  local results, message, code = client:read_parts(wanted, feed:patient(), true)
  if not results then
    return fail(feed, message, code)
  end
  for i, result in ipairs(results) do
    local path = wanted[i][2]
    if feed.ended or result.code and not leave_out(feed, path, result.code, pages[i]) then
      return false
    elseif not result.code then
      local is_stored, page = put(feed, path, result.data, result.stat)
      local count, above = is_stored and result.stat.children_count or 0, batch.parents[paths.parent(path)]
      if above and page and page == pages[i] and result.stat.czxid <= above.pzxid then
        above.found = above.found + 1 -- one of those that `above.count` has counted
      end
      if batch.deep and (count > 0 or feed.shelf:names(path, 1)) then
        parents[#parents + 1] = { path = path, count = count, pzxid = result.stat.pzxid, found = 0 }
      end
      if not batch.deep or count == 0 then -- else its listing may still be too large
        unskip(feed, path)
      end
    end
    results[i] = nil
    feed.pace(READ_COST + pace.cost(result.data))
  end
  return not parents[1] and not feed.ended or scan_children(feed, parents)
end

local function new_batch(deep)
  return { wanted = {}, pages = {}, parents = {}, deep = deep }
end

local function add(feed, batch, path, page)
  local count = #batch.wanted + 1
  batch.wanted[count], batch.pages[count] = { "get", path }, page
  return count < BATCH_MAX or flush(feed, batch)
end

-- Adds to the batch the children of these parents that the dictionary lacks.
local function add_new_children(feed, batch, parents)
  local client = feed.client ---@type zklua.Client
  local results, message, code = client:listings(parents, feed:patient())
  if code == "TOOLARGE" and parents[2] then
    for _, parent in ipairs(parents) do
      if not add_new_children(feed, batch, { parent }) then
        return false
      end
    end
    return true
  elseif code == "TOOLARGE" then
    return leave_out(feed, parents[1], code)
  elseif not results then
    return fail(feed, message, code)
  end
  for i, result in ipairs(results) do
    if result.listing then
      unskip(feed, parents[i])
    elseif not leave_out(feed, parents[i], result.code) then
      return false
    end
    for position = 1, result.listing and result.listing:count() or 0 do
      local path = paths.child(parents[i], result.listing:name(position))
      if not feed.full and not feed.shelf:is_listed(path) and not add(feed, batch, path) then
        return false
      end
      feed.pace()
    end
  end
  return true
end

-- Reads everything below `parents`. Once the dictionary is full it only removes nodes, to make room for the next try.
function scan_children(feed, parents)
  local batch, group, names = new_batch(true), {}, 0
  for _, parent in ipairs(parents) do
    batch.parents[parent.path] = parent
    for path, page in feed.shelf:each_child(parent.path) do
      if not add(feed, batch, path, page) then
        return false
      end
    end
  end
  if not flush(feed, batch) then
    return false
  end
  for i, parent in ipairs(parents) do
    if parent.found < parent.count then
      group[#group + 1], names = parent.path, names + parent.count
    end
    if group[1] and not feed.full and (i == #parents or names + parents[i + 1].count > NAMES_MAX) then
      if not add_new_children(feed, batch, group) then
        return false
      end
      group, names = {}, 0
    end
  end
  return flush(feed, batch)
end

local function read_changed(feed, dirty)
  local list = pace.parents_first(dirty)
  for _, deep in ipairs({ false, true }) do
    local batch = new_batch(deep)
    for _, path in ipairs(list) do
      dirty[path] = feed.skipped[path] and "subtree" or dirty[path] -- also for a retry of this update
      if (dirty[path] == "subtree") == deep and not add(feed, batch, path) then
        return false
      end
      feed.pace(NAME_COST)
    end
    if not flush(feed, batch) then
      return false
    end
  end
  return true
end

-- A subtree that was cached on its own before a reload may have no parent in the dictionary, so no scan reaches it.
local function remove_former_roots(feed)
  local shelf, root = feed.shelf, feed.path
  for other in shelf:each_root() do
    if other ~= root and shelves.covers(root, other) and not shelf:has(paths.parent(other))
      and not remove(feed, other) then
      return false
    end
  end
  shelf:add_root(root)
  return true
end

local function read_all(feed)
  feed.is_shared = feed.loaded or feed.shelf:get("known" .. feed.path) ~= nil -- else the workers scan afterwards
  return read_changed(feed, { [feed.path] = "subtree" }) and remove_former_roots(feed)
end

local function update(feed, dirty)
  local is_foreign = feed.is_foreign -- another worker has written, and may not have logged all of it
  feed.is_foreign, feed.failure = false, {}
  local ok
  if dirty and not is_foreign then
    ok = read_changed(feed, dirty)
  else
    ok = read_all(feed)
  end
  if feed.full then
    feed:finish(feed.full, "LIMIT")
  end
  if not ok or not may_write(feed) then
    feed.is_foreign = feed.is_foreign or is_foreign
    return feed.ended and true, feed.failure[1], feed.failure[2]
  end
  if is_foreign then
    feed.owner.note()
  end
  feed.rewritten = next(feed.rewritten) and {} or feed.rewritten
  feed:refreshed()
  if not feed.loaded then
    feed.loaded, feed.is_shared = true, true
    feed:announce()
  end
  return true
end

-- Changes that fire no watch: see client/mirror/recheck.lua ---------------------------

local function poll(feed)
  local now = core.now()
  if not feed.retries[1] then
    feed.retries = pace.keys(feed.skipped)
  end
  for _ = 1, math.min(BATCH_MAX, #feed.retries) do
    local path = table.remove(feed.retries)
    if feed.skipped[path] and feed.skipped[path].not_before <= now then
      feed:read_again(path)
    end
  end
  unreadable.poll_again(feed)
end

local function sample(feed)
  local set = { [feed.path] = true }
  for _, walk in ipairs(feed.walks) do
    local count = 0
    for _ = 1, SEARCHED_MAX do
      local path, is_parent = feed.shelf:walk(feed.path, walk)
      if path and (is_parent or not walk.parents_only) then
        set[path], count = true, count + 1
      end
      if not path or count == SAMPLE_MAX then
        break
      end
      feed.pace()
    end
  end
  return pace.keys(set)
end

local function compare(feed, path, stat)
  local _, known = feed.shelf:node(path)
  if not known or not stat then
    return (known or stat ~= false) and feed:read_again(path, "subtree")
  end
  local writes = feed.writes
  local count = feed.shelf.index:count(path, feed.pace) + (feed.skipped_below[path] or 0)
  if writes ~= feed.writes or not feed:is_idle() then
    return
  elseif stat.children_count ~= count and stat.pzxid ~= feed.listed_at[path] then
    feed.listed_at[path] = stat.pzxid
    feed:read_again(path, "subtree")
  elseif stat.mzxid ~= known.mzxid then
    feed:read_again(path)
  end
end

--- Has everything read again, because another worker has written to the dictionary.
---@param feed table
function M.mend(feed)
  feed.is_foreign = true
  feed.queue:push({ type = "gap", path = feed.path })
end

--- Starts to follow `root`. Returns a state of client/mirror.lua, whose first revision is the complete subtree. It ends
--- with LIMIT if the dictionary is full, and without a message if this worker is no longer the reader.
---@param client zklua.Client
---@param shelf table
---@param root string
---@param owner zklua.nginx.FeedOwner
---@return table
function M.start(client, shelf, root, owner)
  local feed = mirrors.new(client, root, true, "cache")
  feed.shelf, feed.owner, feed.pace = shelf, owner, pace.new(feed.runtime)
  feed.skipped, feed.skipped_count, feed.skipped_below, feed.retries = {}, 0, {}, {}
  feed.writes, feed.is_foreign, feed.listed_at, feed.walks = 0, true, {}, { { parents_only = true }, {} }
  feed.rewritten = {} -- paths whose data has changed since the last update
  feed.poll, feed.sample, feed.compare = poll, sample, compare
  feed:start(update, true)
  return feed
end

return M
