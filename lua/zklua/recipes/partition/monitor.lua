--- Warns when the members of a partition seem to have different items. It sends no requests.
---
--- There are two symptoms: another member does not take a free item that is assigned to it, or it holds an item that
--- this member does not list. A dead member can show both until its session expires. So a symptom must outlast a
--- session, unless the member has shown that it is alive by taking an item.
local name_list = require "zklua.base.name_list"

local DELAY, DELAY_EACH = 2, 0.002 -- seconds that a live member has to catch up: at least, and more per moving item
local EXPIRY = 1.5 -- session timeouts until a dead member has left
local INTERVAL = 60 -- seconds between warnings
local NAME_BYTES = 200

---@class zklua.PartitionMonitor
---@field client zklua.Client
---@field path string
---@field id string
---@field muted_until number
---@field look integer  the number of the current look, which orders the changes
---@field locks table<string, number>  by item: the czxid of the lock that it had while it was listed
---@field freed table<string, integer>  by item without an owner: `look` when it became so
---@field unlisted table<string, string>  by item: its owner
---@field took table<string, { czxid: number, look: integer, time: number }>  by member: its latest lock
---@field began table<string, number>  by the text of a symptom
local Monitor = {}
Monitor.__index = Monitor

local M = {}

---@param client zklua.Client
---@param path string
---@param id string
---@return zklua.PartitionMonitor
function M.new(client, path, id)
  return setmetatable({ client = client, path = path, id = id, muted_until = -math.huge }, Monitor)
end

--- Precedes the calls of `item` in one look.
---@param is_complete boolean  they will cover every item and lock
function Monitor:begin(is_complete)
  if is_complete then
    self.look, self.locks, self.freed, self.unlisted, self.took, self.began = 0, {}, {}, {}, {}, {}
  end
  self.look = self.look + 1
end

--- Records an item that may have changed. An item that was removed from the list may be released slowly.
---@param name string
---@param is_listed boolean
---@param owner string|nil
---@param czxid number  of the owner's lock
function Monitor:item(name, is_listed, owner, czxid)
  self.locks[name] = owner and (is_listed or self.locks[name] == czxid) and czxid or nil
  self.freed[name] = is_listed and not owner and self.look or nil
  self.unlisted[name] = not self.locks[name] and owner or nil
  if owner and not (self.took[owner] and self.took[owner].czxid >= czxid) then
    self.took[owner] = { czxid = czxid, look = self.look, time = self.client.runtime:now() }
  end
end

--- Follows the calls of `item`, and warns of the symptoms that have lasted.
---@param moves zklua.Move[]
---@param members { name: string }[]
---@param steady_at number  the last change of the members, plus `settle`
---@return number|nil seconds  until it must be called again, if nothing changes
function Monitor:check(moves, members, steady_at)
  local now, session = self.client.runtime:now(), self.client:present_session()
  local took, began, lasting, next_at = {}, {}, {}, math.huge
  for _, member in ipairs(members) do
    took[member.name] = self.took[member.name] or { czxid = -1, look = -1, time = now }
  end
  local function note(text, member, look, earliest)
    began[text] = session:is_responsive() and self.began[text] or now
    local due = math.max(began[text], steady_at, earliest) + DELAY + DELAY_EACH * #moves
      + (took[member].look > look and 0 or EXPIRY * (session.timeout or 0))
    lasting[#lasting + 1] = due <= now and text or nil
    next_at = math.min(next_at, due)
  end
  for _, move in ipairs(moves) do
    if move.to ~= self.id and self.freed[move.name] then
      note(("%s has not taken %s"):format(move.to, move.name), move.to, self.freed[move.name], took[move.to].time)
    end
  end
  for name, owner in pairs(self.unlisted) do
    if owner ~= self.id and took[owner] then
      note(("%s holds unlisted %s"):format(owner, name), owner, 1, steady_at)
    end
  end
  self.took, self.began = took, began
  if lasting[1] and now >= self.muted_until then
    self.muted_until = now + INTERVAL
    self.client.connection:log("warning", ("partition %s: %s; unless that member is slow to release or to settle, the "
      .. 'members have different items, and some may have no owner: see "Change the list of items" in the manual')
      :format(self.path, name_list(lasting, NAME_BYTES)))
  end
  return next(began) and math.max(next_at, self.muted_until) - now
end

return M
