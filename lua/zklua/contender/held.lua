--- What a lock, a permit, a term of office or a lease hands out: `zklua.Held`.
---
--- It stands for one ephemeral node of ours. It is lost, for good, when the session ends (told by
--- the server or by our own clock, whichever is first) or when the node is gone; a watch on the
--- node brings that news. What it cannot know is how long this program stood still between a look
--- at `valid()` and what follows, so writes that matter go through the guarded calls, where the
--- server checks our node and writes in one transaction, or carry `token`.
local colon = require "zklua.base.colon"
local containers = require "zklua.contender.containers"
local core = require "zklua.core"
local errors = require "zklua.base.errors"
local flags = require "zklua.task.flag"
local check = require "zklua.base.check"
local nodes = require "zklua.client.nodes"
local paths = require "zklua.base.path"
local ephemeral = require "zklua.contender.ephemeral"
local reentry = require "zklua.contender.reentry"
local retry = require "zklua.contender.retry"
local revocation = require "zklua.contender.revocation"
local times = require "zklua.contender.times"
local wrong = require "zklua.base.wrong"

local unpack = table.unpack or unpack
local SESSION_ENDED = "the session has ended"
local VALID = { strict = "boolean" }
local COMMIT = check.kinds({ repeatable = "boolean" })
local SHORT = 0.01 -- seconds; what is released before is not worth a watch

-- Held --------------------------------------------------------------------------------------------

local Held = { _depth = 1 } -- how often it was acquired, and not yet released

local function methods_of(class)
  return function(held, key)
    if key == "doubt" then
      return not held._node.session.connected
    elseif key == "token" then
      return held._node.token or held._node.czxid
    elseif key == "token_text" then
      return core.format_zxid(held.token)
    end
    return class[key]
  end
end

-- A field of the program's own would hide what is looked up each time.
local function assign(held, key, value)
  if key == "doubt" then
    wrong("doubt is read-only: it reflects the state of the connection")
  end
  rawset(held, key, value)
end

-- "lock /nightly"
function Held:_name()
  return self._of.what .. " " .. self._of.path
end

-- "lock /nightly, held by web-3/812 for 4 s"
local function describe(held)
  if held._over then
    return ("%s, %s"):format(held:_name(), held._over == "lost" and "lost" or "no longer held")
  end
  return ("%s, held by %s for %.0f s%s"):format(held:_name(), held._of.id,
    held._client.runtime:now() - held._since, held.doubt and ", in doubt" or "")
end

local function metatable_of(class)
  return {
    __index = methods_of(class), __newindex = assign, __tostring = describe, __close = reentry.release_once,
    __eq = reentry.is_equal,
  }
end

local meta = metatable_of(Held)

--- A class with all of Held's methods and its own; `extend` gives its metatable.
function Held.extend(class)
  setmetatable(class, { __index = Held })
  return metatable_of(class)
end

--- It is lost, for the reason in `message`.
function Held:_lose(message)
  if self._over then
    return
  end
  self._over, self._lost_at = "lost", self._client.runtime:now()
  times.ended(self)
  if self._off then
    self._off()
  end
  ephemeral.untie(self._node)
  if self._node.delete and self._node.session.alive then -- half of a pair may be left
    ephemeral.sweep(self._client, self._node)
  end
  self.lost:set(message)
  if self._wake then
    self._wake:set()
  end
end

function Held:_lose_because(reason)
  self:_lose(("LOST: %s is no longer held: %s"):format(self:_name(), reason))
end

-- Loses it unless `stat`, which is false for a missing node, shows our node at `path`.
function Held:_verify(path, stat)
  if stat and stat.ephemeral_owner ~= self._node.session.id then
    self:_lose_because("its node " .. path .. " belongs to another session")
  elseif not (stat and ephemeral.is_same(self._node, stat)) then
    self:_lose_because("its node " .. path .. " was deleted")
  end
end

-- The paths of a node of ours: one, or both of a pair.
function Held:_paths()
  local node = self._node
  return { node.path, node.reusable ~= node.path and node.reusable or nil }
end

-- Reads our nodes, and sets watches on them. Returns true if it has to wait for those now.
local function watch(held, read)
  local node = held._node
  for _, path in ipairs(held:_paths()) do
    local data, stat, code = held._client:get(path, read)
    if not data and code ~= "NONODE" then
      return nil, stat, code
    elseif node == held._node then -- `_move` may have replaced it
      held:_verify(path, data and stat)
    end
    if held._over or node ~= held._node then
      return false
    elseif data and revocation.is_asked(data) then
      held.asked:set()
    end
  end
  return true
end

-- Follows our node until it is gone, and hears what is written into it. Looks again after each event
-- instead of believing it.
local function follow(held)
  local client, wake = held._client, held._client.runtime:event()
  local read = { watch = wake, deadline = client:never() }
  held._wake = wake
  while not held._over do
    local watching, message, code = watch(held, read)
    if watching then
      wake:wait()
    end
    for _, path in ipairs(held._node.reusable and held:_paths() or {}) do
      client:unwatch(path, "data", wake) -- it has not fired, or it is on a successor's node
    end
    if code and not held._over and not (retry.PASSING[code] and retry.pause(client)) then
      return nil, message, code -- the end of the session is told by `on_end`
    end
  end
end

-- What was handed out on one session and is not followed yet: one task looks after all of it, since
-- most is released before it is SHORT old.
local function look_after(runtime, session)
  repeat
    local young = session.young
    session.young = {}
    runtime:sleep(SHORT)
    for _, held in ipairs(young) do
      if not held._over then
        runtime:daemon(follow, held)
      end
    end
  until not session.young[1]
  session.young = nil
end

local function follow_soon(held)
  local runtime, session = held._client.runtime, held._node.session
  if not session.young then
    session.young = {}
    runtime:daemon(look_after, runtime, session)
  end
  table.insert(session.young, held)
end

---@class zklua.HeldOptions
---@field meta table|nil     from Held.extend
---@field guards string[]|nil  paths that exist as long as it is ours; default: its nodes
---@field unwatched boolean|nil  spare the watch: that the node is gone is found out by the guard

---@param client table
---@param node zklua.Ephemeral  the node whose existence is the holding
---@param of { what: string, path: string, id: string }  "lock", "/nightly", and who we are to others
---@param options zklua.HeldOptions|nil
---@return zklua.Held
function Held.new(client, node, of, options)
  local held = setmetatable({
    lost = flags.new(client.runtime),
    asked = flags.new(client.runtime),
    _client = client,
    _node = node,
    _of = of,
    _since = client.runtime:now(),
    _guards = options and options.guards, -- nil: the paths of the node
    _over = nil, -- "released" or "lost"
    _off = nil, -- takes off what `on_end` of the session tells
  }, options and options.meta or meta)
  held._off = node.session:on_end(function()
    held:_lose_because(SESSION_ENDED)
  end)
  if not node.session.alive then
    held:_lose_because(SESSION_ENDED)
  elseif not (options and options.unwatched) then
    follow_soon(held)
  end
  return held
end

function Held:valid(options)
  local session = self._node.session
  if options ~= nil then
    check.options(options, VALID)
  end
  return not self._over and session.alive and session:valid()
    and not (options and options.strict and not session.connected)
end

function Held:valid_until()
  local session = self._node.session
  return self._over and 0 or session:valid_until(), session.timeout
end

function Held:sleep(seconds)
  check.value(seconds, "seconds", "seconds")
  if not self._over then
    local lost, message, code = self.lost:wait(seconds)
    if lost == nil then
      return nil, message, code
    elseif not lost and not self._over then
      return true
    end
  end
  return false, select(2, self:_gone())
end

--- Stands for another node of the same session from now on, and takes the old one away.
---@param node zklua.Ephemeral
---@param of table  as of `Held.new`
function Held:_move(node, of)
  local old = self._node
  self._node, self._of = node, of
  return ephemeral.remove(self._client, old)
end

-- No longer ours by our own will: what follows it stops.
function Held:_end()
  self._over = "released"
  times.ended(self)
  ephemeral.untie(self._node)
  self._off()
  if self._wake then
    self._wake:set()
  end
end

-- Counts one release, and deletes the node after the last.
function Held:_drop()
  if self._over then
    return true -- lost, or released before; with the session its node is gone too
  end
  self._depth = self._depth - 1
  if self._depth > 0 then
    return true
  end
  self:_end()
  return ephemeral.remove(self._client, self._node)
end

function Held:release()
  if self._released then
    return reentry.release_again(self)
  end
  self._released = not self._is_shared -- see reentry.enter
  return self:_drop()
end

-- Guarded writes ----------------------------------------------------------------------------------

--- What is no longer ours, lost or released: nil, message, "LOST".
function Held:_gone()
  if self._over == "released" then
    return nil, "LOST: " .. self:_name() .. " was released", "LOST"
  end
  return nil, self.lost.reason, "LOST"
end

--- The paths that exist as long as it is ours.
function Held:_guarding()
  return self._guards or self:_paths()
end

--- The holds of one node each that this one consists of.
function Held:_singles()
  return { self }
end

local Guarded = {}

--- The builder of a transaction whose first operation is the check of our node.
for _, name in ipairs({ "create", "set", "delete", "check" }) do
  Guarded[name] = function(self, ...)
    self._inner[name](self._inner, ...)
    return self
  end
end

-- Whether one of the program's operations writes the data of `path`.
local function sets(inner, path)
  for i = inner.guards + 1, #inner.operations do
    if inner.paths[i] == path and inner.operations[i][1] == "set" then
      return true
    end
  end
  return false
end

-- The server checks a guard by name and version only. So a node whose name can be reused is read first, and the
-- transaction then requires the version that was read. Returns message and code if the read fails.
local function pin(held, inner, limits)
  local path = held._node.reusable
  local stat, message, code = held._client:exists(path, limits)
  if stat == nil then
    return message, code
  end
  held:_verify(path, stat)
  for i = 1, stat and inner.guards or 0 do
    if inner.paths[i] == path then
      inner.operations[i][3] = stat.version
    end
  end
end

-- Does the reads that a few transactions need first. Returns the options for the commit, or nil, message, code.
local function prepare(self, options)
  for _, held in ipairs(self._held:_singles()) do
    local node = held._node
    local sets_parent = node.name and sets(self._inner, node.parent)
    if (node.reusable or sets_parent) and not held._over and node.session.alive then
      local deadline, fail_fast, once = held._client.connection:limits(options, COMMIT)
      local limits, message, code = { deadline = deadline, fail_fast = fail_fast }, nil, nil
      options = { deadline = deadline, fail_fast = fail_fast, repeatable = once }
      if sets_parent then
        containers.before_write(held._client, node, limits)
      end
      if node.reusable then
        message, code = pin(held, self._inner, limits)
      end
      if code and not held._over then
        return nil, message, code
      end
    end
  end
  return options
end

function Guarded:commit(given)
  local held, guards = self._held, self._held:_guarding()
  local options, failure, why = prepare(self, given)
  if why then
    return nil, failure, why
  end
  if not held._node.session.alive then
    held:_lose_because("the session has ended") -- nothing of ours may be written on a later session
  end
  if held._over then
    return held:_gone()
  end
  local results, message, code, index = self._inner:commit(options)
  if results then
    for _ = 1, #guards do
      table.remove(results, 1)
    end
    return results
  elseif code == "BADVERSION" and index and index <= #guards and options ~= given then
    self._inner.committed = false -- a node was written or replaced since `pin` read it
    return self:commit(options)
  elseif index and index <= #guards then
    held:_lose_because("its node " .. guards[index] .. " was deleted")
    return held:_gone()
  elseif held._over == "lost" then
    return held:_gone()
  end
  return nil, message, code, index and index - #guards
end

local guarded = {
  __index = Guarded,
  __tostring = function(self)
    return tostring(self._inner) .. ", fenced by " .. self._held:_name()
  end,
}

function Held:transaction()
  local inner, guards = self._client:transaction(), self:_guarding()
  inner.guards = #guards
  for _, path in ipairs(guards) do
    inner:check(path)
  end
  return setmetatable({ _held = self, _inner = inner }, guarded)
end

local CALL_OPTIONS = { timeout = true, deadline = true, fail_fast = true, repeatable = true }

-- One operation under the guard; its options are split into its own and those of the commit.
local function one(held, name, options, ...)
  local operation, call = {}, {}
  for key, value in pairs(options or {}) do
    (CALL_OPTIONS[key] and call or operation)[key] = value
  end
  local transaction = held:transaction()
  local arguments = { ... }
  arguments[#arguments + 1] = operation
  transaction[name](transaction, unpack(arguments))
  local results, message, code = transaction:commit(call)
  if not results then
    return nil, message, code
  end
  return results[1]
end

local SET_TRIES = 8 -- as of c:set

function Held:set(path, data, options)
  local client, wanted = self._client, options or {}
  local deadline, fail_fast, once = client.connection:limits(options, nodes.SET)
  nodes.check_creation_acls(options)
  local limits = { deadline = deadline, fail_fast = fail_fast }
  local function guarded_write(name, version, acl)
    return one(self, name, { version = version, acl = acl, deadline = deadline, fail_fast = fail_fast,
      repeatable = once }, path, data)
  end
  for try = 1, SET_TRIES do
    local result, message, code = guarded_write("set", wanted.version)
    if result then
      return result.stat
    elseif code ~= "NONODE" or not wanted.create or try == SET_TRIES then
      return nil, message, code
    end
    result, message, code = guarded_write("create", nil, wanted.acl)
    local stat = result and result.stat
    if result and not stat then -- Apache's server does not tell it
      stat, message, code = client:exists(path, limits)
    elseif code == "NONODE" then
      result, message, code = client:ensure(paths.parent(path) or "/",
        { deadline = deadline, fail_fast = fail_fast, acl = nodes.parents_acl(wanted) })
    end
    if stat then
      return stat
    elseif not result and code ~= "NODEEXISTS" then
      return nil, message, code
    end
  end
end

function Held:create(path, data, options)
  local result, message, code = one(self, "create", options, path, data or "")
  if not result then
    return nil, message, code
  end
  return result.path, result.stat
end

function Held:delete(path, options)
  local wanted = {}
  for key, value in pairs(options or {}) do
    wanted[key] = value
  end
  wanted.missing_ok = nil
  local result, message, code = one(self, "delete", wanted, path)
  if result or code == "NONODE" and options and options.missing_ok then
    return true
  end
  return nil, message, code
end

-- Running under it --------------------------------------------------------------------------------

local function pack(...)
  return { n = select("#", ...), ... }
end

local function run_out(held)
  return held.lost.reason or "LOST: " .. held:_name() .. " has expired"
end

--- Runs `fn(held)`; once it is lost, every wait inside returns LOST. What pcall says of it.
---@return table results
function Held:_attempt(fn)
  local runtime = self._client.runtime
  local off
  local results = pack(pcall(runtime.scope, runtime, function(scope)
    off = self.lost and self.lost:on(function(reason)
      scope:cancel(reason, "LOST")
    end)
    return fn(self)
  end))
  if off then
    off()
  end
  -- The end of the session ends a call under way before it ends this: an error that passes that on says no
  -- more than LOST does.
  if not results[1] and off and self._over ~= "released" and not self:valid()
    and errors.code_of(results[2]) == "SESSIONEXPIRED" then
    return pack(true, nil, run_out(self), "LOST")
  end
  return results
end

--- Runs `fn(held)` as `_attempt` does, then releases. Returns whether it was ours to the end, and
--- what `fn` returned; raises what `fn` raised.
---@return boolean kept, table results
function Held:run(fn)
  self._scoped = true -- see reentry.lua
  self._scopes = (self._scopes or 0) + 1
  local results = self:_attempt(fn)
  self._scopes = self._scopes - 1
  local kept = self._over == "released" or self:valid()
  -- A shared hold cannot tell whether `fn` has released it, so it keeps one count for each enclosing `with`.
  if not (self._is_shared and self._depth <= self._scopes) then
    reentry.release_once(self)
  end
  if not results[1] then
    error(results[2], 0)
  end
  return kept, results
end

--- `with` of everything that has `acquire`: takes it, runs, releases.
function Held.with(source, options, fn)
  if fn == nil then
    options, fn = nil, options
  end
  check.value(fn, "function", "the last argument, fn,")
  local held, message, code = source:acquire(options)
  if not held then
    return nil, message, code
  end
  local kept, results = held:run(fn)
  if not kept then
    return nil, run_out(held), "LOST"
  end
  return true, unpack(results, 2, results.n)
end

colon(Held, "held")

return Held
