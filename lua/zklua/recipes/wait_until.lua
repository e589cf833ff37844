--- `c:wait_until`: calls a program's condition again whenever a node that it has read changes.
---
--- Each call of the condition has its own reader and event. Its watches are removed after the next call has set new
--- ones, so the server sees no removal for a node that stays watched.
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local ignored = require "zklua.base.ignored"
local is_nil = require "zklua.base.is_nil"
local pack = require "zklua.base.pack"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"
local retrying = require "zklua.recipes.retry"
local tasks = require "zklua.task.task"
local wrong = require "zklua.base.wrong"

local unpack = require("zklua.base.compat").unpack

local OPTIONS = { fresh = "boolean" }

---@class zklua.wait.Reader: zklua.WaitReader
---@field _client zklua.Client
---@field _is_scoped boolean  its requests are limited only by the call's scope
---@field _changed zklua.Event
---@field _off fun()  stops setting `_changed` at the end of the session
---@field _paths string[]  one entry for each watch that it has asked for
---@field _failure table|nil  the results of the first read that has failed
---@field _is_over boolean|nil  the condition has returned
local Reader = {}
Reader.__index = Reader

---@alias zklua.wait.Readers { last: zklua.wait.Reader|nil, current: zklua.wait.Reader|nil }  they may have watches

local M = {}

---@param self zklua.wait.Reader|nil
local function unwatch(self)
  if self then
    self._off()
    while self._paths[1] do
      self._client:unwatch(table.remove(self._paths), self._changed)
    end
  end
end

---@param self zklua.wait.Reader
---@param op "get"|"exists"|"children"
---@param path string
---@param options table|nil
---@return any ...
local function read(self, op, path, options)
  local fresh = check.options(options, OPTIONS).fresh
  if self._is_over then
    wrong(("read:%s works only until the function of c:wait_until returns; use c:%s"):format(op, op))
  end
  local client = self._client
  options = { watch = self._changed, fresh = fresh }
  if self._is_scoped then
    options.deadline, options.fail_fast = client:never(), false
  end
  paths.check(path, "path")
  table.insert(self._paths, path)
  local results = pack(client[op](client, path, options))
  if self._is_over then -- in a task that has outlived the condition
    client:unwatch(path, self._changed)
  elseif results[1] == nil and results[3] ~= "NONODE" then
    self._failure = self._failure or results
  elseif results[1] == nil and read(self, "exists", path) then -- only `exists` watches a missing node
    self._changed:set()
  end
  return unpack(results, 1, results.n)
end

for _, op in ipairs({ "get", "exists", "children" }) do
  Reader[op] = function(self, path, options)
    return read(self, op, path, options)
  end
end

colon(Reader, "read")

-- Its closure must not be made in a function that waits: see `runtime:if_gone`.
---@param call zklua.Retrying
---@return zklua.wait.Reader
local function new_reader(call)
  local client, changed = call.client, call.client.runtime:event()
  return setmetatable({ _client = client, _changed = changed, _paths = {}, _is_scoped = call.scope.limit ~= nil,
    _off = client:present_session():on_end(function() changed:set() end) }, Reader)
end

-- Cleans up after the host has ended the caller. A read in flight sets its watch before a later request is answered.
---@param client zklua.Client
---@param readers zklua.wait.Readers
local function abandon(client, readers)
  client:exists("/", { deadline = client:never() })
  unwatch(readers.last)
  unwatch(readers.current)
end

-- Calls the condition until it returns a value or an error.
---@param call zklua.Retrying
---@param fn fun(read: zklua.WaitReader): ...
---@param readers zklua.wait.Readers
---@return any, any, any ...
local function wait(call, fn, readers)
  local client = call.client
  while true do
    local session, reader = client:present_session(), new_reader(call)
    readers.last, readers.current = readers.current, reader
    local results = pack(xpcall(fn, tasks.keep_trace(call.scope.task), reader))
    reader._is_over = true
    unwatch(readers.last)
    if reader._failure then -- so `not read:exists(path)` cannot turn a failure into a success
      return unpack(reader._failure, 1, 3)
    elseif not results[1] then
      error(results[2], 0)
    elseif results[2] or results[2] == nil and not (is_nil(results[3]) and is_nil(results[4])) then
      return unpack(results, 2, results.n)
    elseif not reader._paths[1] then
      ignored.warn_once(client, "wait_until", "the function of c:wait_until read nothing through its argument, so no "
        .. "change can end the wait: use read:get, read:exists or read:children")
    end
    local has_changed, message, code = reader._changed:wait_until(call.deadline)
    if not has_changed or client.runtime:now() >= call.deadline then
      return nil, message or call.timed_out, code or "TIMEOUT"
    elseif not session.alive then
      return retry.ended(session, "during c:wait_until")
    end
  end
end

--- `c:wait_until([limits,] fn)`.
---@param client zklua.Client
---@param limits any
---@param fn any
---@return any ...
function M.new(client, limits, fn)
  if fn == nil then
    limits, fn = nil, limits
  end
  local call, readers = retrying.begin(client, "wait_until", limits, fn), {}
  local off = client.runtime:if_gone(client.runtime.daemon, client.runtime, abandon, client, readers)
  local results = pack(pcall(retrying.run, call, wait, call, fn, readers))
  unwatch(readers.last)
  unwatch(readers.current)
  if off then
    off()
  end
  if not results[1] then
    error(results[2], 0)
  end
  return unpack(results, 2, results.n)
end

return M
