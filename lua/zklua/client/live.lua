--- A live value: what a node holds; mirror/fields.lua has its fields. A persistent watch says that
--- something changed, a read says what it is now; several changes in a row cost one read.
local call_site = require("zklua.core").call_site
local colon = require "zklua.base.colon"
local fields = require "zklua.client.mirror.fields"
local is_nil = require "zklua.base.is_nil"
local mirrors = require "zklua.client.mirror"
local check = require "zklua.base.check"
local readable = require "zklua.base.readable"
local returned = require "zklua.base.callback_results"
local same = require "zklua.client.same_stat"
local streams = require "zklua.client.stream"

local unpack = require("zklua.base.compat").unpack
local hand_out = fields.hand_out

local M = {}

local OPTIONS = check.kinds({ default = "string" })
local SHOWN = { exists = fields.read, data = fields.read, stat = fields.read, revision = fields.read, stale = true,
  error = true }

-- Whether a reading differs from what is known. After a gap it often does not.
local function is_new(value, data, stat)
  local known = value.stat
  if value.revision == 0 or not known or not stat then
    return value.revision == 0 or known ~= stat
  end
  return not same.reading(value, data, stat)
end

--- Takes in what there is now, nil for no node. Whether that is news.
function M.put(value, data, stat)
  local new = is_new(value, data, data and stat or nil)
  if data then
    value.exists, value.data, value.stat = true, data, stat
  else
    value.exists, value.data, value.stat = false, value.default, nil
  end
  local revision = value.revision + (new and 1 or 0) -- the caller announces it
  value.newest = { exists = value.exists, data = value.data, stat = value.stat, revision = revision }
  return new
end

-- Reads the node, by a request whose reply may be too large without costing the connection. Returns true, or nil,
-- message, CODE.
local function read(value, call)
  local results, message, code = value.client:read_parts({ { "get", value.path } }, call)
  local result = results and results[1]
  if not result then
    return nil, message, code
  elseif result.code and result.code ~= "NONODE" then
    return value.connection:failed(result.code, nil, "get", value.path)
  elseif not value.ended then -- else it was closed while it was read: what is known stays
    local new = M.put(value, result.data, result.stat)
    value:refreshed()
    if new then
      value:announce()
    end
  end
  return true
end

local function update(value)
  return read(value, value:patient())
end

local function sample(value)
  return { value.path }
end

local function compare(value, path, stat)
  if stat == nil or (stat and stat.mzxid) ~= (value.exists and value.stat.mzxid) then
    value:read_again(path)
  end
end

local Live = { age = mirrors.methods.age, close = mirrors.methods.close }

--- Returns the data and the stat of the newest known revision.
function Live:get()
  local value = self._state
  value.refresh()
  if value.versions.site then
    return hand_out(value, call_site(2))
  end
  return hand_out(value)
end

--- Waits until predicate(data, stat) is true; without one, for the next change. Data is false
--- where there is none, since nil is a failure.
function Live:wait(predicate, timeout)
  local value = self._state
  if predicate ~= nil then
    check.value(predicate, "function", "predicate")
  end
  local deadline = value.runtime:deadline(timeout)
  value.refresh()
  local seen = (value.is_unseen or value.is_version_old) and not predicate and value.revision - 1 or value.revision
  while not predicate or not predicate(hand_out(value)) do
    local ok, message, code = value:wait_change(seen, deadline, self)
    if not ok then
      return nil, message, code
    elseif not predicate then
      break
    end
    seen = value.revision
  end
  local data, stat = hand_out(value)
  value.is_version_old = false
  return data or false, stat
end

--- Calls fn(data, stat) now and after each change until it returns something other than nil.
function Live:each(fn)
  check.value(fn, "function", "fn")
  local value = self._state
  value.refresh()
  fn = value.runtime:with_rollback(fn)
  while true do
    local seen = value.revision
    local results = { returned.of_each(self, fn(hand_out(value))) }
    if not is_nil(results[1]) then
      return unpack(results)
    end
    local ok, message, code = value:wait_change(seen, nil, self)
    local task = ok and value.runtime:current()
    if task then -- there was no wait to cancel if the value has changed during `fn`
      message, code = task:interrupted()
    end
    if not ok or code then
      return nil, message, code
    end
  end
end

colon(Live, "live", { "age", "close", "each", "get", "wait" })

local function describe(value)
  return value.exists and readable.data(value.data) or "absent"
end

--- Makes a live value of a state of mirror.lua.
function M.begin(value, default)
  value.exists, value.data, value.default = false, default, default
  value.describe, value.newest = describe, { exists = false, data = default, revision = 0 }
  fields.begin(value)
end

--- What the user holds. For `find` see mirror.lua.
function M.handle(value, find)
  return mirrors.handle(value, Live, SHOWN, find)
end

--- c:live(path, options).
function M.open(client, path, options)
  local call = client:limits(options, OPTIONS)
  local default = options and options.default
  local value = mirrors.new(client, path, false, "live value")
  M.begin(value, default)
  local off = value.runtime:if_gone(value.finish, value, "CLOSED: the request has ended", "CLOSED")
  local ok, message, code = streams.listen(value.queue, client, path, call)
  if ok then
    ok, message, code = read(value, call)
  end
  if off then
    off()
  end
  if not ok then
    value:finish(message, code)
    return nil, message, code
  end
  value.sample, value.compare = sample, compare
  value:start(update)
  return M.handle(value)
end

return M
