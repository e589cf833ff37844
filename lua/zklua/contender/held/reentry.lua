--- The inner holds of a lock that a task acquires again.
---
--- An inner hold shows the state of the first one and compares equal to it, but counts its own release only once.
local colon = require "zklua.base.colon"

local reentry = {}

local Inner = {}

---@return true|nil, string|nil message, string|nil code
function Inner:release()
  local outer = self._outer
  local client = outer._client ---@type zklua.Client
  if client.runtime:postpones(self.release, self) then
    return true
  elseif self._released then
    if not (outer._over or outer._has_warned) then
      outer._has_warned = true
      client.connection:log("warning", ("%s %s is still held: an inner hold was released twice, which counts "
        .. "once. Release each result of acquire"):format(outer._of.what, outer._of.path))
    end
    return true
  end
  self._released = true
  if rawget(self, "_plain_lease") then
    self._plain_lease:close()
  end
  local inners = outer._inners
  for i = #inners, 1, -1 do
    if rawequal(inners[i], self) then
      table.remove(inners, i)
      break
    end
  end
  return outer:_drop()
end

colon(Inner, "held")

--- Releases a hold at the end of its scope, unless the program has released it: that would count for another hold.
---@param held table
---@return true|nil, string|nil message, string|nil code
function reentry.release_once(held)
  local client = held._client ---@type zklua.Client
  if client.runtime:postpones(reentry.release_once, held) or held._released then
    return true
  end
  return held:release()
end

--- The `__eq` of all holds.
---@param a table
---@param b table
---@return boolean
function reentry.is_equal(a, b)
  return rawequal(rawget(a, "_outer") or a, rawget(b, "_outer") or b)
end

local meta = {
  __index = function(inner, key)
    return Inner[key] or inner._outer[key]
  end,
  __newindex = function(inner, key, value)
    inner._outer[key] = value
  end,
  __tostring = function(inner)
    return tostring(inner._outer)
  end,
  __close = reentry.release_once,
  __eq = reentry.is_equal,
}

--- Returns one more hold of `held`.
---@param held table  the first hold
---@return zklua.Held
function reentry.enter(held)
  held._depth = held._depth + 1
  local inner = setmetatable({ _outer = held, _released = false, _scoped = false }, meta)
  held._inners = held._inners or {}
  table.insert(held._inners, inner)
  return inner
end

--- A further release of the first hold stands for that of an inner one, since a program may keep only the first
--- result of `acquire`. It leaves alone those that `with` or a multilock will release.
---@param held table  the first hold
---@return true|nil, string|nil message, string|nil code
function reentry.release_again(held)
  local inners = held._inners or {}
  for i = #inners, 1, -1 do
    if not inners[i]._scoped then
      return inners[i]:release()
    end
  end
  return true
end

return reentry
