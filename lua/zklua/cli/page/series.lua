--- How the servers were in the last hour, for plots: a sample every SECONDS, also while nobody looks. It costs each
--- server two or three four-letter words a sample, and here 360 small tables, whatever happens.
---
--- A sample has its place by the clock, so that a machine that slept leaves a gap and moves nothing.
local json = require "zklua.cli.display.json"
local servers = require "zklua.cli.admin.servers"
local vitals = require "zklua.cli.admin.vitals"

local SECONDS = 10 -- from one sample to the next
local SOONEST = 2 -- seconds to an extra sample
local COUNT = 360 -- samples

local FIELDS = { "requests", "read_ms", "write_ms", "ping_ms", "connections", "behind" }

local Series = {}
Series.__index = Series

local M = {}

---@param page zklua.Page
function M.new(page)
  return setmetatable({
    page = page, samples = {},
    last = 0, -- the number of the last sample, counted since 1970
    endpoints = nil, look = nil, -- of that one
  }, Series)
end

local function number_at(time)
  return math.floor(time / SECONDS)
end

--- Takes a sample, now; nil, message, CODE where there is none to take.
---@return true|nil, string|nil, string|nil
function Series:take()
  local message, code, look
  if not self.endpoints then
    self.endpoints, message, code = servers.find(self.page.sh)
    if not self.endpoints then
      return nil, message, code
    end
  end
  look, message, code = vitals.look(self.page.runtime, self.endpoints, self.look)
  if not look then
    return nil, message, code
  end
  local number, sample = number_at(os.time()), {}
  for _, record in ipairs(look.records) do
    local values = {}
    for i, field in ipairs(FIELDS) do
      values[i] = record[field] or false
    end
    sample[record.server] = values
  end
  self.samples[number % COUNT + 1] = { number = number, of = sample }
  self.look, self.last, self.page.latest = look, number, look
  return true
end

--- Samples until its task is cancelled. A session that is lost or back causes an extra sample, so that the health in
--- the header does not contradict the view below it.
function Series:run()
  local runtime = self.page.runtime
  local turned = runtime:event()
  self.page.changed:add(function() turned:set() end)
  repeat
    turned = runtime:event()
    self:take()
    local now = os.time()
    local rest = (number_at(now) + 1) * SECONDS - now
    local slept = runtime:sleep(math.min(rest, SOONEST)) and turned:wait(math.max(0, rest - SOONEST)) ~= nil
  until not slept
end

--- What GET ./api/series answers.
---@return { every: number, ends: number, servers: table<string, table<string, (number|userdata)[]>> }
function Series:answer()
  local all = {}
  for i = 1, COUNT do
    local number = self.last - COUNT + i
    local sample = self.samples[number % COUNT + 1]
    for server, values in pairs(sample and sample.number == number and sample.of or {}) do
      local lists = all[server] or {}
      for place, field in ipairs(FIELDS) do
        local list = lists[field] or {}
        for k = #list + 1, i - 1 do
          list[k] = json.null
        end
        list[i], lists[field] = values[place] or json.null, list
      end
      all[server] = lists
    end
  end
  for _, lists in pairs(all) do
    for _, list in pairs(lists) do
      for i = #list + 1, COUNT do
        list[i] = json.null
      end
    end
  end
  return { every = SECONDS, ends = self.last * SECONDS, servers = all }
end

return M
