--- The numbers of sequential children, which come from how many children their parent has had. In a copy
--- that would begin anew: the next to join a line would stand before those who wait in it.
---
--- A counter moves only when a child is made, so children are made and deleted until it is where it has to
--- be.
local paths = require "zklua.base.path"
local pipelines = require "zklua.client.pipeline"
local progress = require "zklua.cli.display.progress"
local records = require "zklua.recipes.once.records"
local sequences = require "zklua.base.sequence"

local M = {}

local MOST = 1000000 -- steps
local BATCH = 250 -- of which each is two operations
local PARENTS_MAX = 10000 -- whose counters wait
local CHILD = "zklua-counter"
local OPEN = { acl = "open" } -- needs no authentication, unlike the default ACL
local FEW = 1000 -- steps that cost little
local STARTS_SUFFIX = records.starts_path("/")

function M.new()
  return { next = {}, parents = {}, above = {} }
end

-- Drops those that a path is not below; the last that is left.
local function below(above, path)
  while above[1] do
    local last = above[#above]
    if last.path == "/" or path:sub(1, #last.path + 1) == last.path .. "/" then
      return last
    end
    above[#above] = nil
  end
end

--- Takes notice of a node that is copied. `sequence` is the counter for its own children, where that is
--- known.
---@param path string
---@param sequence number|nil
function M.note(counters, path, sequence)
  if path:find("/Status/", 1, true) or path:find("/Failed/", 1, true) then
    counters.tasks = path:match("^(.*)/Status/[^/]+$") or path:match("^(.*)/Failed/[^/]+$") or counters.tasks
  end
  if sequence and sequence > 0 then
    below(counters.above, path)
    table.insert(counters.above, { path = path, sequence = sequence })
    -- The results and dead letters of c:tasks, which come first, keep the names of the past children of Tasks.
    if path:sub(-6) == "/Tasks" and counters.tasks == path:sub(1, -7) then
      counters.parents[#counters.parents + 1], counters.next[path] = path, sequence
    end
  end
  if not path:find("^%d%d%d%d%d%d%d%d%d%d$", -10) or path:find("^%d", -11) then
    return -- as most: that costs little
  end
  local parent, digits = paths.parent(path), path:sub(-10)
  if not counters.next[parent] then
    local above = below(counters.above, path)
    counters.parents[#counters.parents + 1] = parent
    counters.next[parent] = above and above.path == parent and above.sequence or 0
  end
  counters.next[parent] = math.max(counters.next[parent], tonumber(digits) + 1)
end

--- Leaves the counter of a `once` job's runs as it is, if `path` and `data` are the job's stored starts, which are
--- copied after the runs. They keep the runs in order, provided that they include the run with the highest number.
---@param path string
---@param data string
function M.skip_for_once(counters, path, data)
  local runs = path:sub(-#STARTS_SUFFIX) == STARTS_SUFFIX and path:sub(1, -#STARTS_SUFFIX) .. "runs"
  local number = counters.next[runs]
  if number and number > FEW and records.has_start(data, number - 1) then
    counters.next[runs] = 0
  end
end

-- Makes and deletes as many children of each as it takes; { path, steps, at } each.
local function step(client, list, meter)
  local transaction, some = client:transaction():without_stats(), 0
  local function commit()
    local ok, message, code = transaction:commit()
    meter:add(some)
    transaction, some = client:transaction():without_stats(), 0
    return ok, message, code
  end
  for _, one in ipairs(list) do
    local child = paths.child(one[1], CHILD)
    for _ = 1, one[2] do
      transaction:create(child, "", OPEN):delete(child)
      some = some + 1
      if some == BATCH then
        local ok, message, code = commit()
        if not ok then
          return nil, message, code
        end
      end
    end
  end
  return commit()
end

-- On ClickHouse Keeper a stat gives only bounds of the counter. This uses up a number, and returns the next.
local function measure(client, parent)
  local prefix = paths.child(parent, CHILD)
  local path, message, code = client:create(prefix, "", { sequential = true, ephemeral = true, acl = "open" })
  local ok = path
  if path then
    ok, message, code = client:delete(path, { missing_ok = true })
  end
  return ok and (sequences.after(prefix, path) or 0) + 1, message, code
end

-- Those whose counter is behind, and by how much: a list of { path, steps, at }.
local function behind(client, counters)
  local pipeline, list, unsure = pipelines.new(client), {}, {}
  local function compare(parent, at)
    if counters.next[parent] > at then
      list[#list + 1] = { parent, counters.next[parent] - at, at }
    end
  end
  local function answered(parent, code, _, stat)
    if code or stat.children_count >= counters.next[parent] then -- each child has used a number
      return
    elseif client.connection.server.keeper and stat.cversion ~= stat.children_count then
      unsure[#unsure + 1] = parent
    else
      compare(parent, sequences.next(stat))
    end
  end
  for _, parent in ipairs(counters.parents) do
    local ok, message, code = pipeline:room()
    if not ok then
      return nil, message, code
    end
    pipeline:ask("get_acl", pipeline:resolve(parent), nil, answered, parent) -- late_acls.lua may not allow `exists`
  end
  local ok, message, code = pipeline:finish()
  for _, parent in ipairs(ok and unsure or {}) do
    local at
    at, message, code = measure(client, parent)
    if not at then
      return nil, message, code
    end
    compare(parent, at)
  end
  return ok and list, message, code
end

--- Whether so many were noticed that it is time to `raise` them.
function M.are_many(counters)
  return counters.parents[PARENTS_MAX] ~= nil
end

--- Brings all that were noticed to where they have to be, and forgets them: true, or nil, message, CODE.
---@param sh zklua.Shell
---@param client zklua.Client
function M.raise(sh, client, counters)
  local list, message, code = behind(client, counters)
  if not list then
    return nil, message, code
  end
  counters.parents, counters.next = {}, {}
  local meter, able = progress.new(sh, "sequence counter increments"), {}
  for _, one in ipairs(list) do
    if one[2] > MOST then
      sh:note(("cannot restore the sequence counter of %s: its next sequential child gets number %.0f, and will "
        .. "sort before older children"):format(client:resolve(one[1]), one[3]))
    else
      able[#able + 1] = one
    end
  end
  local ok
  ok, message, code = step(client, able, meter)
  if not ok then
    return nil, message, code
  end
  meter:finish()
  return true
end

return M
