--- The members of a simulated ensemble, for a trial that knows one server (zklua/sim/trial.lua): what is
--- done to that is done to one of them, or to all.
local members = require("zklua.sim.member")

local Cluster = {}
Cluster.__index = Cluster

local M = {}

---@class sim.ensemble.Options
---@field voters integer, observers integer|nil
---@field lines table[]|nil  the member list; default: that many voters and observers, without groups
---@field member table|nil  options of each, see sim/member.lua
---@field modules table|nil  by id, the zklua.core of each member that runs another release

---@param options sim.ensemble.Options
function M.new(world, options)
  local self = setmetatable({
    world = world,
    voters = options.voters,
    members = {},
    member_options = options.member or {},
    modules = options.modules or {},
    sync_max = 0.002,
    running = true, -- all of them
    expired = {}, -- sessions that were ended on purpose
  }, Cluster)
  local lines = options.lines or members.lines(options.voters, options.observers)
  for _ = 1, #lines do
    self:add(lines)
  end
  self.core = {
    info = function()
      local watches = 0
      for _, member in ipairs(self.members) do
        watches = watches + (member.running and member.core:info().watches or 0)
      end
      return { watches = watches }
    end,
  }
  return self
end

--- Starts a server with the next id, configured with these lines, and returns it.
function Cluster:add(lines)
  local own = { id = #self.members + 1, ensemble = lines }
  own.module = self.modules[own.id]
  for name, value in pairs(self.member_options) do
    own[name] = value
  end
  self.members[own.id] = members.new(self.world, own)
  return self.members[own.id]
end

--- Where clients find them.
function Cluster:endpoints()
  local list = {}
  for id = 1, #self.members do
    list[id] = members.address(id) .. ":2181"
  end
  return list
end

--- The member that leads, by its own word; of several the one in the last epoch.
function Cluster:leader()
  local leader, epoch
  for _, member in ipairs(self.members) do
    local status = member:status()
    if status and status.state == "leading" and (not leader or status.epoch > epoch) then
      leader, epoch = member, status.epoch
    end
  end
  return leader
end

function Cluster:crash(member)
  self.running = false
  member:crash()
end

--- All run, and their disks are as fast as they were.
function Cluster:start()
  for _, member in ipairs(self.members) do
    member.sync_max = member.usual_sync_max
    if not member.running then
      member:start()
    end
  end
  self.running = true
end

--- Ends a session as its expiry would, where somebody leads.
function Cluster:expire(id)
  local leader = self:leader()
  self.expired[id] = true
  if leader then
    leader:expire(id)
  end
end

return M
