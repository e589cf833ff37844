--- Records when each holder's function and processes run, and finds overlaps. README.md lists the excuses.
local histories = require "sim.history"
local overlaps = require "support.overlaps"

local Activity = {}
Activity.__index = Activity

local M = {}

---@class sim.Run  one call of a function under a hold
---@field process table
---@field held zklua.Held
---@field nodes table<table, zklua.Ephemeral>  the first node of each part of the hold
---@field shares tests.Share[]  one may have `ends`, the time at which the function gave it up
---@field from number
---@field to number|nil
---@field worked number  when a wait outside of zk.shield last succeeded
---@field children { from: number, to: number|nil }[]

function M.new(trial)
  local self = setmetatable({ trial = trial, runs = {}, lives = {}, closed = {} }, Activity)
  local expire = trial.server.expire
  function trial.server.expire(server, id)
    self.closed[id] = self.closed[id] or trial.world.time
    return expire(server, id)
  end
  return self
end

--- Records the pauses and the end of a process.
---@param grace number|nil  of its functions
function Activity:observe(process, grace)
  local world, life = process.world, { pauses = {} }
  local pause, finish = process.pause, process.finish
  self.lives[process] = life
  function process.pause(_, seconds)
    table.insert(life.pauses, overlaps.pause(world.time, world.time + seconds, self.trial.session_timeout, grace))
    pause(process, seconds)
  end
  function process.finish(_, status)
    life.ended = life.ended or world.time
    finish(process, status)
  end
end

--- Records the start of a function. The caller updates `worked`, `children` and `to`.
---@return sim.Run
function Activity:begin(process, held, shares)
  local now = process.world.time
  local run = { process = process, held = held, nodes = {}, shares = shares, from = now, worked = now, children = {} }
  for _, single in ipairs(held:_singles()) do
    run.nodes[single] = single._node
  end
  table.insert(self.runs, run)
  return run
end

-- When each ephemeral node was deleted by another client, by its path and czxid.
local function deletions(trial, is_excused)
  local times = {}
  local epoch = trial.processes[1]:wall() - trial.world.time
  for _, change in ipairs(histories.of(trial.server).changes) do
    local owner = change.type == "deleted" and change.before.owner
    if owner and owner ~= change.session and is_excused(change) then
      times[change.path .. " " .. change.before.czxid] = change.time / 1000 - epoch
    end
  end
  return times
end

-- When another client deleted a node of the run, or closed its session.
local function taken_at(self, run, deleted)
  local time = self.closed[run.held._node.session.id] or math.huge
  for single, first in pairs(run.nodes) do
    for _, node in ipairs({ first, single._node }) do -- a downgrade replaces the node
      for _, path in ipairs({ node.path, node.reusable }) do
        time = math.min(time, deleted[path .. " " .. node.czxid] or time)
      end
    end
  end
  return time
end

--- Describes the first overlap, if there is one.
---@param is_excused fun(change: table): boolean  whether the trial allows this deletion of another's node
---@return string|nil
function Activity:overlap(is_excused)
  local spans, deleted, now = {}, deletions(self.trial, is_excused), self.trial.world.time
  for _, run in ipairs(self.runs) do
    local life, taken = self.lives[run.process], taken_at(self, run, deleted)
    local function add(kind, from, to, excused)
      for _, share in ipairs(run.shares) do
        spans[#spans + 1] = { hold = run, name = kind .. " of " .. run.process.name, share = share, from = from,
          to = math.min(to or now, taken, share.ends or now), excused = excused }
      end
    end
    add("function", run.from, run.to or life.ended, life.pauses)
    add("work", run.from, run.worked)
    for _, child in ipairs(run.children) do
      add("process", child.from, child.to)
    end
  end
  return overlaps.find(spans)[1]
end

return M
