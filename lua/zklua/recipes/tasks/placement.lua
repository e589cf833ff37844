--- Decides which worker of a pool gets a task. All workers must come to the same answer, so it depends only on the
--- workers' nodes, and on the marks beside the task's lock (see marks.lua).
local ledger = require "zklua.recipes.tasks.ledger"
local marks = require "zklua.recipes.tasks.marks"
local shares = require "zklua.contender.shares"
local sorted_keys = require "zklua.base.sorted_keys"

local READS_MARKS = " marks=yes"

---@class zklua.PoolWorker: zklua.ShareMember
---@field kinds table<string, true>
---@field most number  of tasks; 0: it takes none, and keeps those that it has
---@field reads_marks boolean

--- When a started task may move. "joins": only to a worker that has just joined.
---@alias zklua.Balance boolean|"members"|"joins"

local M = {}

--- The data of a worker's node, such as "weight=2 tasks=inf handlers=crawl,index marks=yes".
---@param weight number
---@param most number
---@param handlers table<string, any>
---@return string
function M.encode(weight, most, handlers)
  return ("weight=%g tasks=%.0f handlers=%s"):format(weight, most, table.concat(sorted_keys(handlers), ","))
    .. READS_MARKS
end

---@param data string
---@return zklua.PoolWorker  without the fields that shares.lua sets
function M.decode(data)
  local weight, kinds = tonumber(data:match("weight=(%S+)")), {}
  for kind in (data:match("handlers=(%S+)") or ""):gmatch("[^,]+") do
    kinds[kind] = true
  end
  return { weight = weight and weight > 0 and weight or 1, kinds = kinds,
    most = tonumber(data:match("tasks=(%d+)")) or math.huge, reads_marks = data:find(READS_MARKS, 1, true) ~= nil }
end

---@param workers zklua.PoolWorker[]
---@param accepts fun(worker: zklua.PoolWorker): any
---@return zklua.PoolWorker[]
local function only(workers, accepts)
  local list = {}
  for _, worker in ipairs(workers) do
    list[#list + 1] = accepts(worker) and worker or nil
  end
  return list
end

---@param worker zklua.PoolWorker
---@return boolean
local function has_room(worker)
  return worker.load < worker.most
end

--- Offers the task to the workers without a mark first. An owned task moves to no others.
---@param policy fun(task: zklua.Placed, workers: zklua.PoolWorker[]): string|nil
---@param task zklua.Placed
---@param workers zklua.PoolWorker[]  those that handle its kind
---@param notes table<string, string>
---@return string|nil
local function choose_by_marks(policy, task, workers, notes)
  local levels, waits = marks.levels(notes, workers)
  if waits and not marks.has_level_below(levels, waits) then -- such a worker is expected to return
    return nil
  end
  for level = 0, task.owner and 0 or marks.LEVEL_MAX do
    local offered = only(workers, function(worker) return levels[worker.name] <= level or worker.name == task.owner end)
    local free = only(offered, has_room)
    local name = free[1] and policy(task, free)
    if levels[name] then
      return name
    elseif waits and offered[1] and levels[policy(task, offered)] then
      return nil
    end
  end
end

--- Returns the option `place` of shares.lua.
---@param policy (fun(task: zklua.Placed, workers: zklua.PoolWorker[]): string|nil)|nil
---@param balance zklua.Balance
---@return fun(item: zklua.ShareItem, workers: zklua.PoolWorker[]): string|nil
function M.rule(policy, balance)
  return function(item, workers)
    local owner, notes, kind, capable = item.owner, item.notes, ledger.kind_of(item.name), {}
    if owner and balance == false then
      return owner
    end
    for _, worker in ipairs(workers) do
      if worker.name == owner and (worker.most == 0 or not policy and not has_room(worker)) then
        return owner
      elseif (worker.kinds[kind] or worker.kinds["*"]) and not marks.is_denied(item.notes, worker) then
        local may_get = balance ~= "joins" or not owner or worker.is_new or worker.name == owner
        capable[#capable + 1] = may_get and worker or nil
        notes = worker.reads_marks and notes or nil -- or that worker and this one could each wait for the other
      end
    end
    local task = { name = item.name, kind = kind, owner = owner }
    if notes then
      return choose_by_marks(policy or shares.fewest, task, capable, notes)
    end
    return (policy or shares.fewest)(task, only(capable, has_room))
  end
end

return M
