--- Several that are held as one: it is lost as soon as one of them is, and guarded by all of them.
local colon = require "zklua.base.colon"
local Held = require "zklua.contender.held"
local reentry = require "zklua.contender.held.reentry"

local Together = {}
local together_meta = Held.extend(Together)

local M = {}

---@param parts zklua.Held[]  all of one session, the last one taken last
---@param of { what: string, path: string, id: string }
---@return zklua.HeldTogether
function M.new(client, parts, of)
  local last = parts[#parts]
  local held = Held.new(client, { session = last._node.session, token = last.token, visitor = last._node.visitor },
    of, { meta = together_meta, unwatched = true })
  held._parts, held.parts = parts, table.move(parts, 1, #parts, 1, {}) -- the program may modify its list
  for _, part in ipairs(parts) do
    part._scoped = true -- see held/reentry.lua
    part.lost:on(function(message)
      if part._over then
        held:_lose(message)
      else
        Held._lapse(held)
      end
    end)
    part.asked:on(function()
      held.asked:set()
    end)
  end
  return held
end

function Together:_lapse()
  Held._lapse(self)
  for _, part in ipairs(self._parts) do
    if part._depth == 1 then
      part:_lapse()
    end
  end
end

function Together:_singles()
  local singles = {}
  for _, part in ipairs(self._parts) do
    for _, single in ipairs(part:_singles()) do
      singles[#singles + 1] = single
    end
  end
  return singles
end

function Together:_guarding()
  local paths = {}
  for i, single in ipairs(self:_singles()) do
    paths[i] = single._node.path
  end
  return paths
end

--- Those that are still held go, too, when one was lost.
function Together:release()
  if self._client.runtime:postpones(self.release, self) or self._given_back then
    return true
  elseif not self._over then
    self:_end()
  end
  self._given_back = true
  return M.release(self._parts)
end

---@param parts zklua.Held[]
---@return true|nil, string|nil message, string|nil code
function M.release(parts)
  local ok, message, code = true, nil, nil
  for i = #parts, 1, -1 do
    local gone, why, what = reentry.release_once(parts[i])
    if not gone then
      ok, message, code = nil, why, what
    end
  end
  return ok, message, code
end

colon(Together, "held")

return M
