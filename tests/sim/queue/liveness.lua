--- Checks that no due item stays unclaimed for more than 2 s, plus round trips, while one take waits and its process,
--- its connection and the server are healthy. The state of all other consumers is no excuse.
local deadlines = require("sim.deadlines")
local trials = require("sim.trials")

local LIMIT = 2 -- seconds
local ROUND_TRIPS = 8
local SAMPLE = 0.05 -- seconds; only a late packet can be a shorter fault

local Liveness = {}
Liveness.__index = Liveness

local function flows(trial, pipe)
  return not pipe.lost and not pipe.held and pipe.last <= trial.world.time + trial.network.delay_max
end

-- The number of the newest link of each process, or false if any of its links has a fault.
local function healthy_links(trial)
  local links, server = {}, trial.server
  for link in pairs(server.running and trial.world.time > server.still_until + SAMPLE and trial.network.links or {}) do
    local name = link.from.owner
    if not link.from.closed and links[name] ~= false then
      links[name] = flows(trial, link.from.pipe) and flows(trial, link.to.pipe)
        and math.max(links[name] or 0, link.number)
    end
  end
  return links
end

local function sample(self)
  local world, links = self.trial.world, healthy_links(self.trial)
  for take in pairs(self.takes) do
    local process = take.process
    local link = world.time > process.paused_until and take.connection.session.connected and links[process.name]
    if not link or link ~= take.link then
      take.link, take.from, take.span = link, world.time, nil
    elseif take.span then
      take.span.to = world.time
    elseif world.time > take.from + LIMIT then
      take.span = { name = process.name, from = take.from, to = world.time }
      table.insert(self.spans, take.span)
    end
  end
  if not self.trial.is_drained then
    world:at(world.time + SAMPLE, sample, self)
  end
end

function Liveness.new(trial)
  local self = setmetatable({ trial = trial, takes = {}, spans = {} }, Liveness)
  sample(self)
  return self
end

--- Records the takes of a handle, including those of `each`.
function Liveness:observe(process, queue)
  for _, name in ipairs({ "take", "_take" }) do
    local method = queue[name]
    queue[name] = function(...)
      local take = { process = process, connection = queue._client.connection }
      self.takes[take] = true
      local item, message, code = method(...)
      self.takes[take] = nil
      return item, message, code
    end
  end
  return queue
end

-- A consumer cannot claim without its worker node, so its wait begins again when the operator deletes that.
local function split_spans(self, history)
  local trial, spans = self.trial, self.spans
  local epoch = trial.processes[1]:wall() - trial.world.time
  for _, change in ipairs(history.changes) do
    local name = trials.by_operator(trial, change) and change.path:find("/_c_") and trial.sessions[change.before.owner]
    for i = 1, name and #spans or 0 do
      local span, time = spans[i], change.time / 1000 - epoch
      if span.name == name and span.from < time and time < span.to then
        spans[#spans + 1], span.to = { name = name, from = time, to = span.to }, time
      end
    end
  end
end

--- Describes the first item that was free for too long, if any.
---@param items table[]  from audit.read_items
function Liveness:problem(history, items)
  local limit = LIMIT + ROUND_TRIPS * deadlines.round_trip(self.trial)
  split_spans(self, history)
  table.sort(self.spans, function(a, b) return a.from < b.from or a.from == b.from and a.name < b.name end)
  for _, item in ipairs(items) do
    for _, free in ipairs(item.free) do
      for _, span in ipairs(free.to - free.from > limit and self.spans or {}) do
        local from, to = math.max(free.from, span.from), math.min(free.to, span.to)
        if to - from > limit then
          return ("%s was free from %.2f to %.2f while %s waited; the limit is %.2f s"):format(item.path, from, to,
            span.name, limit)
        end
      end
    end
  end
end

return Liveness
