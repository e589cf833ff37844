--- Keeps a version (`live.stat`, `live.revision`, `cache.revision`) from being newer than the data that the program
--- last read. Otherwise a conditional write could lose an update, and a loop could record old data as up to date.
---
--- The exception is a line that *polls* the version, which must see changes. A line is known by its call site, so each
--- caller of a helper function counts separately. It polls:
---
--- * if it first ran before the program had read any data;
--- * once it has run twice in a row with a wait in between, or POLLS times, with no read of the data in between.
---
--- It stops polling if it goes on to read the data too, because its reads cannot be told apart. Until the next read of
--- data, the task that has polled gets that version on its other lines too.

local running = coroutine.running

local POLLS = 4 -- one line may read the version up to three times, as in `live.stat and live.stat.version`

---@class zklua.Versions
---@field held any  the version of the last read of data; false before any data is read
---@field polled any  the version of a later poll, or false
---@field poller thread|nil  that has polled
---@field site integer|false  of the last read, if that was of the version
---@field runtime zklua.Runtime
---@field polling table<integer, boolean>  by call site
---@field counts table<integer, integer>  by call site, the reads of the version since the last one of data
---@field counted table<integer, integer>  by call site, the `epoch` of that count
---@field epoch integer  increases when data is read after the version
---@field wait_count integer  of the runtime, at the last read of the version

local M = {}

---@param runtime zklua.Runtime
---@return zklua.Versions
function M.new(runtime)
  return { runtime = runtime, held = false, polled = false, site = false, polling = {}, counts = {}, counted = {},
    epoch = 0, wait_count = 0 }
end

--- The program reads data.
---@param self zklua.Versions
---@param version any  of that data
---@param site integer|false|nil  of this read; it is used only if `self.site` is set
function M.hold(self, version, site)
  self.held = version
  if self.site then
    if site and site == self.site then
      self.polling[site] = false
    end
    self.site, self.polled, self.epoch = false, false, self.epoch + 1
  end
end

--- The program reads the version. Returns the one to show.
---@generic T
---@param self zklua.Versions
---@param newest T
---@param site integer
---@param is_poll boolean|nil  the caller knows that this read polls
---@return T
function M.read(self, newest, site, is_poll)
  local wait_count = self.runtime.wait_count
  if not self.polling[site] then
    local count = self.counted[site] == self.epoch and self.counts[site] + 1 or 1
    self.counts[site], self.counted[site] = count, self.epoch
    self.polling[site] = not self.held or count >= POLLS or site == self.site and wait_count ~= self.wait_count
  end
  self.site, self.wait_count = site, wait_count
  if is_poll or self.polling[site] then
    self.polled, self.poller = newest, running()
    return newest
  end
  return self.poller == running() and self.polled or self.held
end

return M
