--- Keeps a version (`live.stat`, `live.revision`, `cache.revision`) from being newer than the data that the program
--- last read. Otherwise a conditional write could lose an update, and a loop could record old data as up to date.
---
--- The exception is a line that *polls* the version, which must see changes. It polls:
---
--- * if it first ran before the program had read any data;
--- * once it has run twice in a row with a wait in between, or POLLS times, with no read of the data in between.
---
--- Until the next read of data, the task that has polled gets that version on its other lines too.
---
--- A program that reads the data, records the revision and then checks it would miss its first change. So a task's
--- second read of the revision polls if a wait lies between, unless another line has come before the data. That moves
--- no stat.
---
--- Each caller of a function counts separately, until that function polls and then reads the data itself. If one line
--- does both, its next version may be the one that it records. So it pauses until it has read that one and waited.

local running = coroutine.running

local POLLS = 4 -- one line may read the version up to three times, as in `live.stat and live.stat.version`
local PAUSED = -1

---@class zklua.Versions
---@field held any  the version of the last read of data; false before any data is read
---@field polled any  the version of a later poll, or false
---@field poller thread|nil  that has polled
---@field moves_stat boolean|nil  that poll also counts for the stat
---@field site integer|false  of the last read, if that was of the version. A line without its callers is negative
---@field runtime zklua.Runtime
---@field polling table<integer, boolean|integer>  by site; in a pause PAUSED, and then the `wait_count` of its read
---@field counts table<integer, integer>  by site, the reads of the version since the last one of data
---@field counted table<integer, integer>  by site, the `epoch` of that count
---@field epoch integer  increases when data is read after the version
---@field wait_count integer  of the runtime, at the last read of the version
---@field reader thread|nil  that has made it
---@field callers integer|nil  of the function that has made it
---@field first_line integer|nil  of its first read since a wait
---@field first_polls boolean|nil  that read has polled
---@field lead integer|false|nil  the `first_line` that came before the data; false if in another function
---@field is_recorded boolean|nil  its last line has read the revision twice

local M = {}

---@param runtime zklua.Runtime
---@return zklua.Versions
function M.new(runtime)
  return { runtime = runtime, held = false, polled = false, site = false, polling = {}, counts = {}, counted = {},
    epoch = 0, wait_count = 0 }
end

--- The program reads data. The last four arguments are from core.call_site, and matter only if `self.site` is set.
---@param self zklua.Versions
---@param version any  of that data
---@param site integer|nil
---@param line integer|nil
---@param callers integer|nil
---@param outer integer|nil
function M.hold(self, version, site, line, callers, outer)
  self.held = version
  if self.site then
    local polling = self.polling
    self.lead = (self.callers == callers or self.callers == outer) and self.first_line
    if self.lead and self.first_polls then
      polling[-self.lead] = true
    end
    if site and line and (site == self.site or -line == self.site) and not self.is_recorded then
      site = polling[-line] and -line or site
      polling[site] = polling[site] and PAUSED
    end
    self.site, self.polled, self.epoch = false, false, self.epoch + 1
  end
end

--- The program reads the version. Returns the one to show. The last three arguments are from core.call_site.
---@generic T
---@param self zklua.Versions
---@param newest T
---@param is_revision boolean
---@param is_poll boolean  the caller knows that this read polls
---@param site integer
---@param line integer
---@param callers integer
---@return T
function M.read(self, newest, is_revision, is_poll, site, line, callers)
  local polling, wait_count, last_site = self.polling, self.runtime.wait_count, self.site
  local has_waited, reader = wait_count ~= self.wait_count, running()
  site = polling[-line] and -line or site
  local state = polling[site]
  if state ~= true then
    local count = self.counted[site] == self.epoch and self.counts[site] + 1 or 1
    self.counts[site], self.counted[site] = count, self.epoch
    state = not self.held or count >= POLLS or site == last_site and has_waited
      or state == PAUSED and wait_count or state and (state ~= wait_count or state)
    polling[site] = state
  end
  local moves_stat = is_poll or state == true
  local is_second = has_waited and last_site ~= false and reader == self.reader
  is_poll = moves_stat or is_revision and is_second and (self.lead == nil or self.lead == line)
  if has_waited or not last_site or callers ~= self.callers then
    self.callers, self.first_line, self.first_polls = callers, line, is_poll
  end
  self.is_recorded = is_revision and site == last_site and not has_waited
  self.site, self.wait_count, self.reader = site, wait_count, reader
  if is_poll then
    self.polled, self.poller, self.moves_stat = newest, reader, moves_stat
    return newest
  end
  return self.poller == reader and (is_revision or self.moves_stat) and self.polled or self.held
end

return M
