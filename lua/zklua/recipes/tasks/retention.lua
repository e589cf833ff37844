--- Deletes the oldest results of a pool of tasks.
---
--- A cleanup reads the stat of every result. By default, the next one is therefore due only when the pool has started
--- half as many tasks as it has kept, and only one worker does it: a task then costs about three reads, whatever the
--- number of results and workers. The workers agree through the data of Status, "cleanup=N": a cleanup is due when N
--- children have been created there. A worker that may not write it, or finds other data, keeps its own schedule.
--- Each write of a restricted status creates a child, so those reads are then for each write, not for each task.
local by_caller = require "zklua.base.by_caller"
local core = require "zklua.core"
local ledger = require "zklua.recipes.tasks.ledger"
local paths = require "zklua.base.path"
local sequence = require "zklua.base.sequence"
local sorted_keys = require "zklua.base.sorted_keys"
local stats = require "zklua.contender.stats"

local unpack = require("zklua.base.compat").unpack
local READ_AT_ONCE = 10 -- results; each can have a megabyte, and Apache ZooKeeper builds a reply on its heap
local DELETE_AT_ONCE = 100
local SMALL = 4096 -- bytes of an average result

-- The default limits. With half as much again, a listing of Status still fits the 1 MB that Java clients accept.
local KEPT_MIN, KEPT_MAX = 1000, 20000 -- results
local DATA_MAX, NAMES_MAX = 16 * 1024 * 1024, 512 * 1024 -- bytes
local PER_NAME = 4 -- bytes that a listing adds
local GROWTH = 0.5 -- between two cleanups, as a share of what is kept
local CHECK_EVERY = 50 -- tasks of a worker, between two reads of Status

---@class zklua.TaskRetention
---@field client zklua.Client
---@field places { Tasks: string, Failed: string, Status: string }
---@field limit integer|nil  the option `results`
---@field calls integer  of `tidy`
---@field due integer  this worker's copy of N
---@field added integer  results that this worker has stored since the last cleanup
---@field share number  how much of the default limits those take
local Retention = {}
Retention.__index = Retention

local retention = {}

---@param client zklua.Client
---@param places { Tasks: string, Failed: string, Status: string }  paths
---@param limit integer|nil  the option `results`
---@return zklua.TaskRetention
function retention.new(client, places, limit)
  return setmetatable({ client = client, places = places, limit = limit, calls = 0, due = 0, added = 0, share = 0 },
    Retention)
end

-- The paths of these results, the last completed first. A completion changes a node that exists, so an unchanged node
-- is a copy. Copies count as the oldest, in the order of their submission. A node that the client may not read keeps
-- its place in the order of all submissions.
-- A multi-read saves requests but carries the data, so large results get one `exists` each.
---@param client zklua.Client
---@param places { Status: string }
---@param names string[]
---@return string[]|nil list, table<string, table|false>|nil stats  by path
local function by_completion(client, places, names)
  local known, bytes, list, order = {}, 0, {}, {}
  local function add(path, data, stat)
    known[path], bytes = stat, bytes + #data
  end
  for i, name in ipairs(names) do
    list[i] = paths.child(places.Status, name)
    if i % READ_AT_ONCE == 1 and bytes <= i * SMALL then
      local batch = { unpack(names, i, math.min(i + READ_AT_ONCE - 1, #names)) }
      bytes = client:read_children(places.Status, batch, {}, add) and bytes or math.huge
    end
  end
  if not stats.read(client, list, known, client:limits().deadline) then
    return nil
  end
  local numbers, readable = {}, {}
  for _, path in ipairs(list) do
    local stat = known[path] or {}
    numbers[path] = select(2, core.split_sequence(path))
    order[path] = stat.version and (stat.version > 0 and stat.mzxid or numbers[path] - 2 ^ 32)
    readable[#readable + 1] = order[path] and path
  end
  table.sort(readable, function(a, b) return order[a] < order[b] end)
  table.sort(list, function(a, b) return numbers[a] > numbers[b] end)
  for i, path in ipairs(list) do
    list[i] = order[path] and table.remove(readable) or path
  end
  return list, known
end

-- How many of these results, from the first on, the default limits allow.
---@param results string[]  paths
---@param known table<string, table|false>  their stats
---@return integer
local function count_fitting(results, known)
  local data, names = 0, 0
  for i, path in ipairs(results) do
    data, names = data + ((known[path] or {}).data_length or 0), names + #paths.name(path) + PER_NAME
    if i > KEPT_MIN and (i > KEPT_MAX or data > DATA_MAX or names > NAMES_MAX) then
      return i - 1
    end
  end
  return #results
end

-- Deletes all results but those that were completed last.
---@param self zklua.TaskRetention
---@return integer kept  0 if the results were not read
local function clean(self)
  local client, places = self.client, self.places
  local sets, names = ledger.names_in(client, places, { "Tasks", "Failed", "Status" }), {}
  if not sets then
    return 0
  end
  for _, name in ipairs(sorted_keys(sets.Status)) do
    if core.split_sequence(name) and not sets.Tasks[name] and not sets.Failed[name] then
      names[#names + 1] = name
    end
  end
  local results, known
  if #names > (self.limit or KEPT_MIN) then
    results, known = by_completion(client, places, names)
  end
  if not (results and known) then
    return 0
  end
  local keep = self.limit or count_fitting(results, known)
  for first = keep + 1, #results, DELETE_AT_ONCE do
    local transaction, last = client:transaction():without_stats(), math.min(first + DELETE_AT_ONCE - 1, #results)
    for i = first, last do
      transaction:delete(results[i])
    end
    if not transaction:commit({ repeatable = by_caller }) then -- such as when another worker has deleted some
      for i = first, last do
        client:delete(results[i], { missing_ok = true, repeatable = by_caller })
      end
    end
  end
  return keep
end

-- Records when the next cleanup is due. Returns false if another worker has done so since `version`.
---@param self zklua.TaskRetention
---@param due integer
---@param version integer|nil  of Status; nil: its data are not ours
---@return boolean
local function schedule(self, due, version)
  self.due, self.added, self.share = due, 0, 0
  return not version or select(3, self.client:set(self.places.Status, ("cleanup=%d"):format(due),
    { version = version, repeatable = by_caller })) ~= "BADVERSION"
end

---@param self zklua.TaskRetention
local function clean_if_due(self)
  local data, stat = self.client:get(self.places.Status)
  ---@cast stat zklua.Stat
  if not data or stat.children_count <= KEPT_MIN then
    return
  end
  local created, shared = sequence.next(stat), tonumber(data:match("^cleanup=(%d+)$"))
  local function is_ahead(due) -- a number that is too far ahead is from a copy of the pool
    return due > created and due <= created + KEPT_MAX * GROWTH
  end
  if shared and shared ~= self.due and is_ahead(shared) then
    self.due, self.added, self.share = shared, 0, 0
  end
  if is_ahead(self.due) and (self.added < KEPT_MIN or self.share < GROWTH) then -- else the results have become larger
    return
  end
  local version = (shared or data == "") and stat.version or nil
  if schedule(self, created + KEPT_MIN, version) then -- this stands if the cleanup is interrupted
    schedule(self, created + math.max(KEPT_MIN, math.floor(clean(self) * GROWTH)), version and version + 1)
  end
end

--- Cleans up if that is due. Call it when the worker starts, and before each task. It ignores failures.
function Retention:tidy()
  local calls = self.calls
  self.calls = calls + 1
  if self.limit and calls % math.max(self.limit, 1) == 0 then
    clean(self)
  elseif not self.limit and calls % CHECK_EVERY == 0 then
    clean_if_due(self)
  end
end

--- Counts a result that this worker has stored. It does not wait.
---@param name string  the task's
---@param result string
function Retention:add(name, result)
  self.added = self.added + 1
  self.share = self.share + math.max(1 / KEPT_MAX, #result / DATA_MAX, (#name + PER_NAME) / NAMES_MAX)
end

return retention
