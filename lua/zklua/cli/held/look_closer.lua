--- What look.lua tells of a path, and of a place where tasks of ours are shared out also how these stand: `states`
--- counts them, and `tasks` has the first. Such a place is one without a worker, too.
local core = require "zklua.core"
local ledger = require "zklua.recipes.tasks.ledger"
local look = require "zklua.cli.held.look"
local oldest = require "zklua.cli.held.oldest"
local paths = require "zklua.base.path"

local SHOWN_MAX = 100 -- tasks of a place; all are counted

local STATES = { "failed", "running", "unknown", "waiting" } -- what a person has to see comes first

-- Sets `busy`, the number of workers that run a task, and `ready_since`, the creation of the first waiting task.
local function add_backlog(client, thing, list)
  local waiting, numbers, is_busy = {}, {}, {}
  thing.busy = 0
  for _, task in ipairs(list) do
    if task.state == "waiting" then
      waiting[#waiting + 1], numbers[task.name] = task.name, select(2, core.split_sequence(task.name)) or math.huge
    elseif task.state == "running" and not is_busy[task.worker] then
      thing.busy, is_busy[task.worker] = thing.busy + 1, true
    end
  end
  table.sort(waiting, function(a, b) return numbers[a] < numbers[b] end)
  local since, message, code = oldest(client, paths.child(thing.path, "Tasks"), waiting)
  thing.ready_since = since and waiting[1] and math.min(since, os.time()) or nil
  if not since and code ~= "NOAUTH" then
    return nil, message, code
  end
  return thing
end

-- How the tasks of a place stand, beside what `c:inspect` tells of its workers.
local function add_tasks(client, thing)
  local list, message, code = ledger.list(client, client:tasks(thing.path), client:limits(), true)
  if not list then
    return nil, message, code
  end
  thing.tasks, thing.states = {}, {}
  for _, state in ipairs(STATES) do
    thing.states[state] = 0
    for _, task in ipairs(list) do
      if task.state == state then
        thing.states[state] = thing.states[state] + 1
        thing.tasks[#thing.tasks + 1] = #thing.tasks < SHOWN_MAX and task or nil
      end
    end
  end
  return add_backlog(client, thing, list)
end

---@param client zklua.Client
---@param path string
---@param ephemerals table<string, string>|nil
---@param with_idle boolean|nil  also report a pool that has neither a worker nor a task in `Tasks`
---@return zklua.Finding[]|nil, string|nil, string|nil
return function(client, path, ephemerals, with_idle)
  local things, message, code = look(client, path, ephemerals)
  if not things then
    return nil, message, code
  end
  local is_ours = false
  for _, thing in ipairs(things) do
    if thing.kind == "tasks" and not thing.by then
      local ok
      ok, message, code = add_tasks(client, thing)
      if not ok then
        return nil, message, code
      end
      is_ours = true
    end
  end
  if is_ours then
    return things
  end
  local folder
  folder, message, code = client:exists(paths.child(path, "Tasks")) -- nobody works there now
  local is_idle = not folder or folder.children_count == 0
  if folder == false and with_idle then -- an empty container is deleted
    folder, message, code = client:exists(paths.child(path, "Status")) -- a failed task has a status too
    if folder then
      folder, message, code = client:exists(paths.child(path, "Failed"))
    end
  end
  if folder == nil and (code ~= "NOAUTH" or with_idle) then
    return nil, message, code
  elseif not folder or is_idle and not with_idle then
    return things
  end
  local thing = { kind = "tasks", path = path, holders = {}, waiting = {}, unread = 0 }
  thing, message, code = add_tasks(client, thing)
  if thing and things.unreadable then -- those nodes may be workers
    thing.busy = nil
  end
  things[#things + 1], things.search_below = thing, is_idle or nil -- the folder may be an application's
  return thing and things, message, code
end
