--- A worker's caches and live values. No session feeds them: they are updated from the shared dictionary when they are
--- read, so they work in phases that cannot wait.
---
--- Each cached path that a program asks for has its own copy (cache/worker_copy.lua). A read does one step of updating
--- it. If that is not enough, a background task does the rest, and meanwhile `get` and `children` read the dictionary
--- itself.
local cached = require "zklua.client.cached"
local core = require "zklua.core"
local first_loads = require "zklua.nginx.cache.first_load"
local ignored = require "zklua.base.ignored"
local live = require "zklua.client.live"
local mirrors = require "zklua.client.mirror"
local new_copy = require("zklua.nginx.cache.worker_copy").new
local pace = require "zklua.base.pace"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local retainers = require "zklua.base.retainer"
local shelves = require "zklua.nginx.shelf"
local wrong = require "zklua.base.wrong"

--- Seconds without news of the reader after which what it has put on the shelf may be old.
local FRESH = 1

--- Handles of existing nodes that are kept for the next call with the same path.
local HANDLES_MAX = 1000

--- The fields of a live value that have no answer before the first load.
local NEEDS_LOAD = { data = true, exists = true, stat = true }

local Copies = {}
Copies.__index = Copies

local M = {}

---@param roots string[]  the subtrees that are followed
---@param kept zklua.nginx.KeepLastStore|nil  what replicas have besides the cached nodes
function M.new(runtime, shelf, roots, kept)
  local firsts = {}
  for _, root in ipairs(roots) do
    firsts[root] = first_loads.new(runtime, shelf, root)
  end
  return setmetatable({ runtime = runtime, shelf = shelf, roots = roots,
    caches = retainers.weak_table(), values = retainers.weak_table(),
    handles = retainers.new(HANDLES_MAX, function(kept_handle)
      return shelf:has(kept_handle.path)
    end),
    firsts = firsts, overlay = kept and kept.seconds > 0 and kept:overlay(),
    copies = retainers.weak_table(), -- by path, for as long as there is a handle
    unloaded = retainers.weak_table(), -- those of them that are new, or wait for ZooKeeper
    finders = setmetatable({}, { __mode = "k" }), -- of live values
    queue = {}, queued = {}, -- the copies that the background task updates in turn: a list, and a set
    steps = 0, steps_seen = 0 }, Copies)
end

-- Updating ---------------------------------------------------------------------

-- One step, which copies with little to do share.
local function step_next(self)
  local left = pace.STEP
  self.steps = self.steps + 1
  while left >= pace.STEP / 2 and self.queue[1] do
    local copy = table.remove(self.queue, 1)
    self.queued[copy] = nil
    left = copy:step(left) - 1
    if copy.behind and not copy:is_suspended() then
      self.queue[#self.queue + 1], self.queued[copy] = copy, true
    end
  end
end

-- Pauses, and does a step unless another task has done one meanwhile.
local function take_turn(self)
  local steps = self.steps
  self.runtime.scheduler.sleep(0)
  if self.steps == steps and self.queue[1] then
    step_next(self)
  end
end

local function work(self)
  while self.queue[1] do
    take_turn(self)
  end
  self.is_working = false
end

local function enqueue(self, copy)
  if not self.queued[copy] then
    self.queue[#self.queue + 1], self.queued[copy] = copy, true
  end
  if not self.is_working then
    self.runtime:daemon(work, self)
    self.is_working = true
  end
end

-- Whether the copy is up to date, after at most one step.
local function catch_up(self, copy)
  if not copy.behind and not copy:is_current() then
    copy:step(pace.STEP)
    if copy.behind then
      enqueue(self, copy)
    end
  end
  return not copy.behind
end

-- The same for a program that needs the copy itself.
local function demand(self, copy)
  if not copy.is_wanted then
    copy.is_wanted = true
    if copy.behind then
      enqueue(self, copy)
    end
  end
  return catch_up(self, copy)
end

-- For calls that need all nodes. Where they cannot wait, they have to do the rest of the first load themselves.
local function load(self, copy)
  demand(self, copy)
  while copy.behind and not copy.state.loaded and copy:is_available() do
    if self.runtime.scheduler.waiting() then
      take_turn(self)
    else
      copy:step(pace.STEP)
    end
  end
end

-- The cached subtree that has `path`, or nil.
local function covering(self, path)
  paths.check(path, "path")
  for _, root in ipairs(self.roots) do
    if shelves.covers(root, path) then
      return root
    end
  end
end

function Copies:covers(path)
  return covering(self, path) ~= nil
end

--- For a discovery, whose calls wait for the first load themselves, but would be content with restored data.
function Copies:await_newer(path)
  local first = self.firsts[covering(self, path)]
  if not first.is_over then
    first:await_newer()
  end
end

-- When it was last known to be the newest.
local function freshen(self, state, root, behind_since)
  local known = self.shelf:known(root)
  known = known and math.min(known, behind_since or known)
  state.stale_since = known or state.stale_since
  state.stale = core.now() - state.stale_since > FRESH or not known
end

-- Handles --------------------------------------------------------------------

local function keep(self, kind, path, handle)
  if kind ~= "replicas" then
    self[kind][path] = handle
    self.handles:add({ path = path, handle = handle })
  end
  rawset(handle, "close", function(_, ...)
    ignored.surplus(self, kind == "values" and "live:close" or "cache:close", 0, ...)
    return true -- it is there for all requests
  end)
  return handle
end

-- Has these methods wait for the first load. Without it they fail, unless `is_optional`.
local function guard(first, path, handle, names, is_optional)
  for _, name in ipairs(names) do
    local method = handle[name]
    rawset(handle, name, function(this, argument, surplus)
      if not first.is_over and this == handle then
        local ok, message, code = first:await(path)
        if not ok and name == "pairs" then
          error(message, 2)
        elseif not ok and not is_optional then
          return nil, message, code
        end
      end
      return method(this, argument, surplus)
    end)
  end
end

-- The same for a field, which cannot return a failure: `error` has the message.
local function guard_field(first, state, key)
  if key ~= "_state" and (not first.is_over or state.error) then
    state.error = select(2, first:await(state.path))
    if state.error and NEEDS_LOAD[key] then
      wrong(state.error .. "; to handle that without an error, call live:get")
    end
  end
end

-- The methods that never wait for the copy. `as_is` is a handle of the copy as it is.
local function add_reads(self, copy, handle, as_is)
  local state, shelf, get, children = copy.state, self.shelf, as_is.get, as_is.children
  rawset(handle, "get", function(_, path, surplus)
    if surplus then
      ignored.argument(self, "cache:get", 2, surplus, path)
    end
    if not path or catch_up(self, copy) then
      return get(as_is, path)
    end
    cached.note_read(state, 2)
    return shelf:node(shelves.outside(state.path, paths.check(path, "path")))
  end)
  rawset(handle, "children", function(_, path, surplus)
    if surplus then
      ignored.argument(self, "cache:children", 2, surplus, path)
    end
    if not path or demand(self, copy) then
      return children(as_is, path)
    end
    cached.note_read(state, 2)
    local names = shelf:children(shelves.outside(state.path, paths.check(path, "path")))
    return names and readable.names(names)
  end)
end

local function add_ready(self, copy, handle, as_is)
  rawset(handle, "ready", function(this, ...)
    ignored.surplus(self, "cache:ready", 1, ...)
    local ok, message, code = nil, nil, "NOTCONNECTED"
    if this ~= handle then
      return as_is.ready(this, ...) -- raises
    elseif copy:is_available() then
      catch_up(self, copy)
      return true
    elseif self.runtime.scheduler.waiting() then
      demand(self, copy)
      ok, message, code = as_is:ready(...)
    end
    if code == "TIMEOUT" and copy:is_available() then
      return true
    elseif code == "TIMEOUT" or code == "NOTCONNECTED" then
      message = first_loads.message(code, copy.state.path)
    end
    return ok, message, code
  end)
end

local function new_cache(self, kind, path)
  local root = covering(self, path)
  if not root then
    return nil
  end
  local overlay = kind == "replicas" and self.overlay
  local name = overlay and "kept " .. path or path
  local copy = self.copies[name] or new_copy(self.runtime, overlay or self.shelf, root, path)
  local state, first = copy.state, self.firsts[root]
  self.copies[name], self.unloaded[name] = copy, copy
  local function find(key)
    if key == "_state" then
      load(self, copy)
    elseif key == "stale" then
      freshen(self, state, root, state.loaded and copy.behind)
    else
      demand(self, copy)
    end
    return state
  end
  local handle = cached.handle(state, kind == "replicas" and find or function(key)
    guard_field(first, state, key)
    return find(key)
  end)
  local as_is = cached.handle(state, function(key)
    return key == "stale" and find(key) or state
  end)
  rawset(as_is, "_state", state)
  rawset(handle, "age", function(this, surplus)
    return as_is.age(this == handle and as_is or this, surplus)
  end)
  if kind == "caches" then
    add_reads(self, copy, handle, as_is)
    guard(first, path, handle, { "children", "get", "list", "pairs", "skipped" })
    guard(first, path, handle, { "age", "changes" }, not self.shelf.is_strict)
  end
  add_ready(self, copy, handle, as_is)
  return keep(self, kind, path, handle)
end

-- Before a live value's function is called, the load is awaited for as long as the call may take.
local function add_waits(first, value, handle)
  local wait, each = handle.wait, handle.each
  local function await(deadline)
    local ok, message, code = first:await(value.path, deadline)
    if not ok and code == "NOTCONNECTED" and value.runtime.scheduler.waiting() then
      return value:wait_change(0, deadline, handle)
    end
    return ok, message, code
  end
  rawset(handle, "wait", function(this, predicate, timeout, surplus)
    if not first.is_over and this == handle and type(predicate) == "function" then
      local deadline = value.runtime:deadline(timeout)
      local ok, message, code = await(deadline)
      if not ok then
        return nil, message, code
      end
      timeout = deadline and deadline - value.runtime:now()
    end
    return wait(this, predicate, timeout, surplus)
  end)
  rawset(handle, "each", function(this, fn, surplus)
    if not first.is_over and this == handle and type(fn) == "function" then
      local ok, message, code = await()
      if not ok then
        return nil, message, code
      end
    end
    return each(this, fn, surplus)
  end)
end

local function new_live(self, path)
  local root = covering(self, path)
  if not root then
    return nil
  end
  local value, shelf, seen = mirrors.state(self.runtime, path, "live value"), self.shelf, nil
  live.begin(value)
  local function find(key)
    local revision = shelf:revision()
    if revision ~= seen and (seen or shelf:known(root)) then
      seen = revision
      if live.put(value, shelf:node(path)) then
        value:announce()
      end
    end
    if key == "stale" then
      freshen(self, value, root)
    end
    return value
  end
  self.finders[find] = value
  local first = self.firsts[root]
  local handle = live.handle(value, function(key)
    guard_field(first, value, key)
    return find(key)
  end)
  guard(first, path, handle, { "get" })
  guard(first, path, handle, { "age" }, not shelf.is_strict)
  add_waits(first, value, handle)
  return keep(self, "values", path, handle)
end

-- What each request calls has no closure in it: LuaJIT would not compile it.

--- The cache of a subtree that is followed, or of a part of one; nil where it is not.
function Copies:cache(path)
  return self.caches[path] or new_cache(self, "caches", path)
end

--- A new handle for a recipe that follows the changes of the copy: it reads only that, and waits for its first load.
function Copies:replica(path)
  return new_cache(self, "replicas", path)
end

--- The live value of a node in a subtree that is followed; nil where it is not.
function Copies:live(path)
  return self.values[path] or new_live(self, path)
end

local function end_first_second(self)
  local deadline = 0
  for _, first in pairs(self.firsts) do
    first:begin()
    deadline = math.max(deadline, first.deadline)
  end
  if core.now() >= deadline then
    self.has_waited = true
    first_loads.warn(self.runtime, self.shelf, self.roots)
  end
end

-- The paths that have changed between two revisions, and their ancestors; nil if the log does not have them.
local function changed_subtrees(shelf, from, to)
  local changes, set = from and shelf:changes(from, to), {}
  for _, changed in ipairs(changes or {}) do
    local path = changed ---@type string|nil
    while path and not set[path] do
      set[path], path = true, paths.parent(path)
    end
  end
  return changes and set
end

-- Reads the log once for all copies, so that a change costs a step only in those that contain it.
local function enqueue_outdated(self)
  local from, to = self.revision, self.shelf:revision()
  local changed = from ~= to and changed_subtrees(self.shelf, from, to)
  for name, copy in pairs(from == to and self.unloaded or self.copies) do
    if changed and copy.seen and copy.seen >= from and not changed[copy.state.path] then
      copy.seen = to
    end
    if copy:is_available() then
      self.unloaded[name] = nil
      if not copy:is_current(to) and not copy:is_suspended() then
        enqueue(self, copy)
      end
    end
  end
  self.revision = to
end

--- Has those copies updated that no request has looked at, and wakes the tasks that wait for a change.
function Copies:refresh()
  if not self.has_waited then
    end_first_second(self)
  end
  if self.queue[1] and self.steps == self.steps_seen then -- a worker that exits may have ended the background task
    step_next(self)
  end
  self.steps_seen = self.steps
  enqueue_outdated(self)
  for find, value in pairs(self.finders) do
    if next(value.waiters) then
      find()
    end
  end
end

return M
