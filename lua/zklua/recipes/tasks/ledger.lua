--- What is noted of all tasks at once: to be looked at, and to be thrown away when it is old.
---
--- `places` has the paths of the folders: Tasks, Workers, Status and Failed.
local by_caller = require "zklua.base.by_caller"
local core = require "zklua.core"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local sorted_keys = require "zklua.base.sorted_keys"
local stats = require "zklua.contender.stats"
local status = require "zklua.recipes.tasks.status"

local unpack = require("zklua.base.compat").unpack
local READ_AT_ONCE = 10 -- results; each can have a megabyte, and Apache ZooKeeper builds a reply on its heap
local DELETE_AT_ONCE = 100
local SMALL = 4096 -- bytes of an average result

local ledger = {}

--- "crawl" of "crawl-0000000007" and of "crawl"
function ledger.kind_of(name)
  return ((core.split_sequence(name) or name):gsub("%-$", ""))
end

-- Sets of the names in the folders, by folder; each {} where there is none.
local function names_in(client, places, folders, call)
  local wanted, sets = {}, {}
  for i, folder in ipairs(folders) do
    wanted[i] = { "children", places[folder] }
  end
  local results, message, code = client:read_parts(wanted, call)
  for i, result in ipairs(results or {}) do
    local set = {}
    if result.op == "error" and result.code ~= "NONODE" then
      return nil, ("%s: cannot read %s"):format(result.code, wanted[i][2]), result.code
    end
    for _, name in ipairs(result.children or {}) do
      set[name] = true
    end
    sets[folders[i]] = set
  end
  return results and sets, message, code
end

-- A task for people to see. `data` is its status and `czxid` that of its node, if they exist.
local function describe_task(name, sets, data, czxid)
  local noted = data and status.read(data)
  if not noted or czxid and noted.of ~= core.format_zxid(czxid) then -- or of an earlier task with this name
    noted = { state = "waiting", tries = 0, reason = "", text = "" }
  end
  if not sets.Tasks[name] and (noted.state == "running" or noted.state == "waiting") then
    return nil -- removed
  elseif noted.state == "running" and not sets.Workers[noted.worker] then
    noted.state = "waiting"
  end
  return { name = name, kind = ledger.kind_of(name), state = noted.state, tries = noted.tries,
    worker = noted.state ~= "waiting" and noted.worker or nil,
    reason = noted.reason ~= "" and noted.reason or nil, text = noted.text }
end

--- All tasks by name: those that wait, run, have failed too often, and the last that are done.
---@return zklua.TaskState[]|nil, string|nil message, string|nil code
function ledger.list(client, places, call)
  local sets, message, code = names_in(client, places, { "Tasks", "Workers", "Status" }, call)
  if not sets then
    return nil, message, code
  end
  local all, noted, started, czxids, list = {}, {}, {}, {}, {}
  for _, set in ipairs({ sets.Tasks, sets.Status }) do
    for name in pairs(set) do
      all[name] = true
    end
  end
  local ok
  ok, message, code = client:read_children(places.Status, sorted_keys(sets.Status), call, function(path, data)
    noted[paths.name(path)], started[paths.name(path)] = data, sets.Tasks[paths.name(path)]
  end)
  if ok then
    ok, message, code = client:read_children(places.Tasks, sorted_keys(started), call, function(path, _, stat)
      czxids[paths.name(path)] = stat.czxid
    end)
  end
  if not ok then
    return nil, message, code
  end
  for _, name in ipairs(sorted_keys(all)) do
    list[#list + 1] = describe_task(name, sets, noted[name], czxids[name])
  end
  return readable.record(list)
end

-- The paths of these results, the last completed first. A completion changes a node that exists, so an unchanged node
-- is a copy. Copies, and nodes that the client may not read, count as the oldest, in the order of their submission.
-- A multi-read saves requests but carries the data, so large results get one `exists` each.
---@param names string[]
---@return string[]|nil
local function by_completion(client, places, names)
  local known, bytes, list, order = {}, 0, {}, {}
  local function add(path, data, stat)
    known[path], bytes = stat, bytes + #data
  end
  for i, name in ipairs(names) do
    list[i] = paths.child(places.Status, name)
    if i % READ_AT_ONCE == 1 and bytes <= i * SMALL then
      local batch = { unpack(names, i, math.min(i + READ_AT_ONCE - 1, #names)) }
      bytes = client:read_children(places.Status, batch, nil, add) and bytes or math.huge
    end
  end
  if not stats.read(client, list, known, client:limits().deadline) then
    return nil
  end
  for _, path in ipairs(list) do
    local stat = known[path] or {}
    order[path] = (stat.version or 0) > 0 and stat.mzxid or select(2, core.split_sequence(path)) - 2 ^ 32
  end
  table.sort(list, function(a, b) return order[a] > order[b] end)
  return list
end

--- Deletes all results but the `keep` that were completed last.
function ledger.tidy(client, places, keep)
  local sets, names = names_in(client, places, { "Tasks", "Failed", "Status" }), {}
  for _, name in ipairs(sorted_keys(sets and sets.Status or {})) do
    if core.split_sequence(name) and not sets.Tasks[name] and not sets.Failed[name] then
      names[#names + 1] = name
    end
  end
  local results = #names > keep and by_completion(client, places, names) or {}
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
end

return ledger
