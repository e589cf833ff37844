--- What is noted of all tasks at once, to be looked at.
---
--- `places` has the paths of the folders: Tasks, Workers, Status and Failed.
local core = require "zklua.core"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local sorted_keys = require "zklua.base.sorted_keys"
local status = require "zklua.recipes.tasks.status"

local ledger = {}

--- "crawl" of "crawl-0000000007" and of "crawl"
function ledger.kind_of(name)
  return ((core.split_sequence(name) or name):gsub("%-$", ""))
end

--- Whether a worker can list this kind in its node.
---@param kind any
---@return boolean
function ledger.is_kind(kind)
  return type(kind) == "string" and not kind:find("[%s,/]")
end

-- Sets of the names in the folders, by folder; each {} where there is none.
function ledger.names_in(client, places, folders, call)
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

-- A task for people to see. `data` is its status, last written at `mzxid`, and `czxid` that of its node, if they exist.
local function describe_task(name, sets, data, mzxid, czxid)
  local noted = data and status.read(data)
  if not noted or czxid and noted.of ~= core.format_zxid(czxid) then -- or of an earlier task with this name
    noted = { state = "waiting", tries = 0, reason = "", text = "" }
  end
  if not sets.Tasks[name] and (noted.state == "running" or noted.state == "waiting") then
    return nil -- removed
  elseif noted.state == "running" and (sets.Workers[noted.worker] or math.huge) > mzxid then -- or its next run
    noted.state = "waiting"
  end
  return { name = name, kind = ledger.kind_of(name), state = noted.state, tries = noted.tries,
    worker = noted.state ~= "waiting" and noted.worker or nil,
    reason = noted.reason ~= "" and noted.reason or nil, text = noted.text }
end

--- All tasks by name: those that wait, run, have failed too often, and the last that are done.
---@param without_results boolean|nil  do not read those that are done
---@return zklua.TaskState[]|nil, string|nil message, string|nil code
function ledger.list(client, places, call, without_results)
  local folders = { "Tasks", "Workers", "Status", without_results and "Failed" or nil }
  local sets, message, code = ledger.names_in(client, places, folders, call)
  if not sets then
    return nil, message, code
  end
  for name in pairs(without_results and sets.Status or {}) do
    sets.Status[name] = sets.Tasks[name] or sets.Failed[name]
  end
  local all, noted, written, started, czxids, list = {}, {}, {}, {}, {}, {}
  for _, set in ipairs({ sets.Tasks, sets.Status }) do
    for name in pairs(set) do
      all[name] = true
    end
  end
  local denied, ok = {}, nil
  ok, message, code = client:read_children(places.Status, sorted_keys(sets.Status), call, function(path, data, stat)
    local name = paths.name(path)
    noted[name], written[name], started[name] = data, stat.mzxid, sets.Tasks[name]
  end, function(path)
    denied[paths.name(path)] = true
  end)
  if ok and next(denied) and not sets.Failed then
    ok, message, code = ledger.names_in(client, places, { "Failed" }, call)
    sets.Failed = ok and ok.Failed
  end
  local workers = sorted_keys(sets.Workers)
  for _, name in ipairs(workers) do
    sets.Workers[name] = 0 -- its czxid, if it may be read
  end
  if ok then
    ok, message, code = client:read_children(places.Workers, workers, call, function(path, _, stat)
      sets.Workers[paths.name(path)] = stat.czxid
    end, function() end)
  end
  if ok then
    ok, message, code = client:read_children(places.Tasks, sorted_keys(started), call, function(path, _, stat)
      czxids[paths.name(path)] = stat.czxid
    end)
  end
  if not ok then
    return nil, message, code
  end
  for _, name in ipairs(sorted_keys(all)) do
    list[#list + 1] = denied[name] and { name = name, kind = ledger.kind_of(name), unreadable = true,
      state = sets.Tasks[name] and "unknown" or sets.Failed[name] and "failed" or "done" }
      or describe_task(name, sets, noted[name], written[name], czxids[name])
  end
  return readable.record(list)
end

return ledger
