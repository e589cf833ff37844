--- What `journal:each` does: hands out the entries that a reader has not had, and notes its place.
---
--- The place is noted under the guard of the reader's lock, so that who was too slow to notice that another reads on
--- does not set it back: at the end of what there is, each SAVED seconds before that, and at the end of the reader.
local bookkeeping = require "zklua.contender.held.final_writes"
local closing = require "zklua.base.closing"
local core = require "zklua.core"
local is_nil = require "zklua.base.is_nil"
local pack = require "zklua.base.pack"
local retry = require "zklua.contender.retry"
local returned = require "zklua.base.callback_results"
local sequence = require "zklua.base.sequence"
local stored = require "zklua.base.node_text"

local unpack = require("zklua.base.compat").unpack
local SAVED = 0.2 -- seconds
local LAST = 5 -- seconds to note the place at the end
local FOREVER = { wait = math.huge }

--- Entries read by one request; each can have a megabyte.
local M = { AT_ONCE = 50 }

local Reader = {}
Reader.__index = Reader

function Reader:__tostring()
  return ("entry %d of reader %s"):format(self.number, self.path)
end

--- What a reader's node says; -1 where that is no number of an entry.
function M.parse(data)
  local text, journal = stored.text(data):match("^(-?%d+)%s+(%S+)$")
  local number = tonumber(text)
  return number and number >= 0 and number < 2 ^ 31 and number or -1, journal
end

-- Notes what was had last, if that is not noted.
function Reader:save()
  local number = self.number
  self.saved_at = core.now()
  if number == self.saved then
    return true
  end
  local noted, message, code = self.held:set(self.path, ("%d %s"):format(number, self.journal),
    { repeatable = true, deadline = self.client:never() })
  if noted then
    self.saved = number
  elseif retry.PASSING[code] then -- there will be another time
    return retry.pause(self.client)
  end
  return noted, message, code
end

-- fn with each of some entries; what ends the reader.
function Reader:take(entries)
  local task = self.client.runtime:current()
  for _, entry in ipairs(entries) do
    if task:interrupted() then
      return { nil, task:interrupted() }
    elseif self.number >= 0 and entry.number > self.number + 1 then
      self.client.connection:log("warning", ("journal: entries %d to %d were deleted before reader %s read them")
        :format(self.number + 1, entry.number - 1, self.path))
    end
    local number, results = entry.number, pack(self.fn(entry))
    local message, code = task:cut_short()
    if code then
      return { nil, message, code } -- fn may not have looked, and have done nothing with it
    end
    returned.raise_failure(unpack(results, 1, results.n))
    self.number = number
    if not is_nil(results[1]) then
      return results
    elseif core.now() >= self.saved_at + SAVED then
      local ok
      ok, message, code = self:save()
      if not ok then
        return { nil, message, code }
      end
    end
  end
end

-- Reads to the end, and waits for more, until fn ends it or it fails: a list of the results.
function Reader:run(journal, live)
  local limit, count, zxid = { deadline = self.client:never() }, M.AT_ONCE, 0 -- zxid: all up to it was had
  while true do
    local stat = live.stat
    local name = stat and core.format_zxid(stat.czxid)
    if stat and name ~= self.journal then
      if self.number >= 0 then
        self.client.connection:log("warning", ("journal: reader %s starts again at the first entry, because the "
          .. "journal was copied or created again"):format(self.path))
      end
      self.number, self.journal, self.saved, zxid = -1, name, nil, 0
    end
    if stat and stat.mzxid > zxid then
      local entries, message, code = journal:_read(self.number + 1, count, limit, stat.czxid)
      local results = entries and self:take(entries) or not entries and { nil, message, code }
      if results then
        return results
      end
      zxid, count = entries.zxid or stat.mzxid, math.min(2 * #entries + 1, M.AT_ONCE)
      if entries[1] and (stat.version == 0 or self.number + 1 < sequence.next(stat)) then
        zxid = 0 -- in a copy, the zxids do not show that more entries follow
      end
    else
      local ok, message, code = self:save()
      if ok then
        ok, message, code = live:wait(function(_, now) return now ~= stat end)
      end
      if ok == nil then
        return { nil, message, code }
      end
    end
  end
end

-- With the lock of the reader: as Reader:run.
local function follow(journal, path, fn, held)
  local client = journal._client
  local data, message, code = client:get(path, { deadline = client:never() })
  local live
  if data then
    live, message, code = client:live(journal._path, { deadline = client:never() })
  end
  if not live then
    return { nil, message, code }
  end
  local number, name = M.parse(data)
  local reader = setmetatable({ client = client, path = path, fn = fn, held = held, number = number, saved = number,
    journal = name, saved_at = core.now() }, Reader)
  local ok, results = pcall(closing, live, reader.run, reader, journal, live)
  bookkeeping(held, LAST, reader.save, reader)
  return ok and results or error(results, 0)
end

--- fn(entry) for each that the reader at `path` has not had, until it returns something other than nil.
function M.each(journal, path, fn, grace)
  local client = journal._client
  while true do
    local ended -- what fn has ended it with: that counts, even if the lock is lost by then
    local ok, message, code = client:ensure(path, { deadline = client:never() })
    if ok then
      ok, message, code = client:lock(path, { container = false, grace = grace }):with(FOREVER, function(held)
        local results = follow(journal, path, fn, held)
        ended = not is_nil(results[1]) and results
        return results[2], results[3]
      end)
    end
    if ended then
      return unpack(ended)
    elseif code == "LOST" or retry.passes(client, code) then -- the next who reads goes on from what is noted
      ok, message, code = retry.pause(client)
    end
    if not ok or code then
      return nil, message, code
    end
  end
end

return M
