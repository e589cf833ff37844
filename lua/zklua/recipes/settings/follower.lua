--- What `settings:each` does: hands out the versions of a node's data, and keeps the last good one in a file.
---
--- The file is for a start without an answer: no server is reached, the node is absent or not fit. What was
--- begun with is not given again when it turns out to be the present version.
local closing = require "zklua.base.closing"
local file = require "zklua.base.file"
local is_nil = require "zklua.base.is_nil"
local retry = require "zklua.contender.retry"
local returned = require "zklua.base.callback_results"

local unpack = require("zklua.base.compat").unpack
local PATIENCE = 1 -- seconds that a server has for an answer before the file is taken
local AWAY = { CONNECTIONLOSS = true, NOTCONNECTED = true, SESSIONEXPIRED = true, TIMEOUT = true }

local M = {}

local Follower = {}
Follower.__index = Follower

function Follower:warn(text, ...)
  self.settings._client.connection:log("warning", text:format(...))
end

-- The value of a version, or of the file without a `stat`; nil when it is not fit.
function Follower:value_of(data, stat)
  local value, why = self.settings:_judge(data)
  if is_nil(value) then
    self:warn("BADDATA: ignoring %s of settings %s: %s",
      stat and "version " .. stat.version or "the file", self.settings._path, why)
  end
  return value
end

-- What fn has borne is kept. Passes on what it returned.
function Follower:keep(data, ...)
  local name = self.settings._file
  if name and data ~= self.kept and not returned.message(...) then
    local done, problem = file.write(name, data)
    self.kept = done and data
    if not done then
      self:warn("cannot save settings %s to %s: %s", self.settings._path, name, problem)
    elseif problem then
      self:warn("settings %s: %s", self.settings._path, problem)
    end
  end
  return returned.of_each(self.settings, ...)
end

-- What there is now, nil for nothing: then, and as long as nothing else was fit, it is the file's.
function Follower:take(data, stat)
  local value
  if stat and data ~= self.from_file then
    value = self:value_of(data, stat)
  end
  if is_nil(value) and self.kept and not self.begun then
    data, stat, self.from_file = self.kept, nil, self.kept
    value = self:value_of(data)
    self.kept = not is_nil(value) and data or nil
  elseif not is_nil(value) then
    self.from_file = nil
  end
  if not is_nil(value) then
    self.begun = true
    return self:keep(data, self.fn(value, stat))
  end
end

--- fn(value, stat) with each version of `settings`, until it returns something other than nil.
function M.follow(settings, fn)
  local client, limit = settings._client, { deadline = settings._client:never() }
  local follower = setmetatable({ settings = settings, fn = client.runtime:with_rollback(fn),
    kept = settings._file and file.read(settings._file) }, Follower)
  if follower.kept then
    local stat, _, code = client:exists(settings._path, { timeout = PATIENCE })
    if stat == nil and AWAY[code] and not client.runtime:current():interrupted() then
      local results = { follower:take() }
      if not is_nil(results[1]) then
        return unpack(results)
      end
    end
  end
  local live, message, code = retry.on_each(client, client.live, client, settings._path, limit)
  if not live then
    return nil, message, code
  end
  return closing(live, live.each, live, function(data, stat)
    if not client.runtime:current():interrupted() then
      return follower:take(data, stat)
    end
  end)
end

return M
