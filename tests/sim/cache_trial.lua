-- Caches while things go wrong: writers make, set and delete nodes of a small tree, which comes and
-- goes as a whole, too; readers hold it in memory.
--
-- Whoever only listens to the changes has the same at the end as the cache itself, and that is what
-- the server has; nothing is added that is there, nor changed or removed that is not. `stale` is
-- true whenever there is no connection.
local histories = require("sim.history")
local trials = require("sim.trials")

local ROOT = "/tree"

local function writer(trial)
  return function(zk, name)
    local world = trial.world
    local c = assert(zk.connect({ timeout = 1000 }))
    while not trial.healing do
      local path = ROOT .. "/" .. world:pick(name, 0, 3)
      if world:random(name) < 0.6 then
        path = path .. "/" .. world:pick(name, 0, 4)
      end
      local data, what = ("%s %.3f"):format(name, zk.now()), world:random(name)
      if what < 0.5 then
        c:set(path, data, { create = true, timeout = 2 })
      elseif what < 0.7 then
        c:delete(path, { recursive = true, timeout = 2 })
      elseif what < 0.75 then
        c:delete(ROOT, { recursive = true, timeout = 2 })
      else -- gone and back with one zxid
        c:transaction():delete(path):create(path, data):commit({ timeout = 2 })
      end
      zk.sleep(world:random(name) * 0.2)
    end
    return c
  end
end

-- Takes a change in; what is wrong with it.
local function apply(known, event)
  if event.type == "snapshot" then
    for path in pairs(known) do
      known[path] = nil
    end
    for _, node in ipairs(event.nodes) do
      known[node.path] = node.data
    end
  elseif (known[event.path] == nil) ~= (event.type == "added") then
    return ("%s was told to be %s"):format(event.path, event.type)
  else
    known[event.path] = event.type ~= "removed" and event.data or nil
  end
end

local function reader(trial)
  return function(zk, name)
    local c = assert(zk.connect({ timeout = 1000 }))
    local cache, known = c:cache(ROOT), {}
    trial.readers[name] = { cache = cache, known = known }
    zk.spawn(function()
      for event in cache:changes() do
        trial.fault = trial.fault or apply(known, event)
      end
    end)
    while not trial.healing do
      zk.sleep(0.05)
      if c:state() ~= "connected" and not cache.stale then
        trial.fault = trial.fault or "it is not stale while " .. c:state()
      end
    end
    return c, function()
      cache:close()
    end
  end
end

-- The tree at ROOT as the server has it: path -> data, as a cache has its paths.
local function tree_of(server)
  local tree = {}
  for path, node in pairs(histories.of(server).nodes) do
    if path == ROOT then
      tree["/"] = node.data
    elseif path:sub(1, #ROOT + 1) == ROOT .. "/" then
      tree[path:sub(#ROOT + 1)] = node.data
    end
  end
  return tree
end

local function names_of(tree, path)
  local names = {}
  for child in pairs(tree) do
    local above, name = child:match("^(.*)/([^/]+)$")
    if name and (above == "" and "/" or above) == path then
      names[#names + 1] = name
    end
  end
  table.sort(names)
  return table.concat(names, " ")
end

-- What a reader holds that is not there, or the other way round.
local function compare(tree, held)
  local cache, count = held.cache, 0
  for path, data in pairs(tree) do
    count = count + 1
    local names = table.concat(cache:children(path) or {}, " ")
    if cache:get(path) ~= data or held.known[path] ~= data then
      return ("%s is %s, cached is %s and told was %s"):format(path, data,
        tostring(cache:get(path)), tostring(held.known[path]))
    elseif names ~= names_of(tree, path) then
      return ("%s has the children %q, not %q"):format(path, names_of(tree, path), names)
    end
  end
  for path in pairs(held.known) do
    if not tree[path] then
      return path .. " is gone, and nobody told"
    end
  end
  return #cache:list() ~= count and "it holds too much" or cache.stale and "it is stale" or nil
end

local function judge(trial)
  local tree = tree_of(trial.server)
  for _, process in ipairs(trial.processes) do
    local held = process.status == nil and trial.readers[process.name]
    local message = held and compare(tree, held)
    if message then
      return nil, process.name .. ": " .. message
    end
  end
  return trial.fault == nil or nil, trial.fault
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = trials.new(seed, lines)
  trial.readers = {}
  for i = 1, trial.world:pick("cache", 1, 3) do
    trial:start("writer-" .. i, writer(trial), { replaced = true })
  end
  for i = 1, trial.world:pick("cache", 1, 3) do
    trial:start("reader-" .. i, reader(trial), { replaced = true })
  end
  return trial:run(judge)
end
