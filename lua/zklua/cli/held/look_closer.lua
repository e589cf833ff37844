--- What look.lua tells of a path, and of a place where tasks of ours are shared out also how these stand: `states`
--- counts them, and `tasks` has the first. Such a place is one without a worker, too.
local ledger = require "zklua.recipes.tasks.ledger"
local look = require "zklua.cli.held.look"
local paths = require "zklua.base.path"

local SHOWN_MAX = 100 -- tasks of a place; all are counted

local STATES = { "failed", "running", "unknown", "waiting" } -- what a person has to see comes first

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
  return thing
end

---@param client zklua.Client
---@param path string
---@param ephemerals table<string, string>|nil
---@return zklua.Finding[]|nil, string|nil, string|nil
return function(client, path, ephemerals)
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
  if folder == nil and code ~= "NOAUTH" then
    return nil, message, code
  elseif not folder or folder.children_count == 0 then
    return things
  end
  local thing = { kind = "tasks", path = path, holders = {}, waiting = {}, unread = 0 }
  thing, message, code = add_tasks(client, thing)
  things[#things + 1] = thing
  return thing and things, message, code
end
