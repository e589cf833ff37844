--- Runs a function under a hold. held.lua adds these methods.
local check = require "zklua.base.check"
local errors = require "zklua.base.errors"
local reentry = require "zklua.contender.reentry"

local unpack = table.unpack or unpack

local Held = {}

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

return Held
