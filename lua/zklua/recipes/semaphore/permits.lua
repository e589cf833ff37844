--- The permits of a semaphore, in the layouts of Curator and kazoo: a line, and a node for each permit that
--- somebody has.
---
--- Whoever is first in the line looks how many are free, waits until they are enough, and then has them in
--- place of its place, in one transaction: so it happens once however often it is sent, and never when the
--- place has gone. All others sleep in the line (see turn.lua). Requests: two to join, one to look, one to have
--- them, one to leave, and two (in kazoo's dialect one) to check for the other dialect; see survey.lua. A hand-off
--- costs six (five), whatever the number of those who wait.
---
--- Guarantees: with one number in all programs, never more permits than that; no wake-up is missed; on
--- every way out but success neither place nor permit is left. Connection loss, end of the session,
--- cancellation: as line.lua.
local dialects = require "zklua.contender.dialect"
local ephemeral = require "zklua.contender.ephemeral"
local exhausted = require "zklua.contender.parents.sequence_overflow"
local Held = require "zklua.contender.held"
local layouts = require "zklua.layouts.layouts"
local Line = require "zklua.contender.line"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"
local roster = require "zklua.contender.roster"
local sizes = require "zklua.recipes.semaphore.sizes"
local survey = require "zklua.recipes.semaphore.survey"
local together = require "zklua.contender.together"
local turn = require "zklua.recipes.semaphore.turn"
local versions = require "zklua.client.versions"
local wrong = require "zklua.base.wrong"

-- What the names of permits end with before the number. kazoo gives none a number, and counts whatever is there.
local SUFFIXES = { curator = "lease-", kazoo = "" }

local PATIENCE = 0.5 -- seconds for a name that only a message needs

local Permits = {}
Permits.__index = Permits
local Place = {}
Place.__index = Place

local M = {}

-- The permits that somebody has, as a line for roster.lua; their order is not told by their names.
local function read_held(held, deadline)
  local listing, message, code = held.client:listing(held.path, { deadline = deadline })
  if not listing then
    return nil, message, code
  end
  local others
  others, message, code = survey.not_permits(held, listing, deadline)
  local entries = others and {}
  for _, name in ipairs(others and listing:names() or {}) do
    entries[#entries + 1] = not others[name] and { name = name, sequence = 0 } or nil
  end
  return entries, message, code
end

---@param options { permits: integer|nil, id: string|nil, dialect: string|nil }  permits nil: `path` has
---  the number
function M.new(client, path, options)
  local dialect = options.dialect or "curator"
  local layout = survey.LAYOUTS[dialect]
  if not layout then
    wrong(("dialect %q has no semaphore; use curator or kazoo"):format(tostring(dialect)))
  elseif path == "/" then
    wrong("path must not be \"/\"")
  end
  local self
  if not options.permits then
    client = parents.only_if(client, function(deadline)
      return self:number(deadline)
    end)
  end
  local line = Line.new(client, path .. layout.waiting, { what = "semaphore", id = options.id, dialect = dialect })
  self = setmetatable({
    path = path,
    what = "semaphore",
    id = line.id,
    key = line.key,
    client = client,
    layout = layout,
    _line = line,
    _number = options.permits,
    _held = { path = path .. layout.holders, client = client, layout = layout, read = read_held },
    _suffix = SUFFIXES[dialect],
  }, Permits)
  return self
end

--- How many there are.
---@return integer|nil number
---@return { data: string, stat: zklua.Stat }|string|nil stored  the node that says so; or a message
---@return string|nil code
function Permits:number(deadline, watch)
  if self._number then
    return self._number
  end
  local data, stat, code = self.client:get(self.path, { deadline = deadline, watch = watch })
  local number = data and layouts.number(data)
  if data and not (number and number >= 0) or code == "NONODE" then
    return nil, ("BADDATA: %s does not contain a valid number of permits"):format(
      self.path), "BADDATA"
  end
  return number, number and { data = data, stat = stat } or stat, code
end

--- Returns how many permits are free, for the result of `wanting`. Children that are not permits are only looked for
--- if they could keep it waiting.
---@param deadline number
---@param watch table|nil  an event that is set when the result may have changed
---@return { number: integer, free: integer, stored: table|nil, has_folder: boolean|nil }|nil
---@return string|nil message, string|nil code
function Permits:supply(deadline, watch)
  local number, stored, code = self:number(deadline, watch)
  if not number then
    return nil, stored, code
  end
  local supply = { number = number, free = number, stored = stored }
  local listing, message
  listing, message, code = self.client:listing(self._held.path, { deadline = deadline, watch = watch })
  if code == "NONODE" then
    return supply
  elseif not listing then
    return nil, message, code
  end
  supply.free, supply.has_folder = number - listing:count(), survey.has_folder(listing)
  sizes.compare(self, number, stored ~= nil, listing, deadline)
  local others = {}
  if supply.free < self.count then
    others, message, code = survey.not_permits(self._held, listing, deadline)
  end
  listing:release()
  if not others then
    return nil, message, code
  end
  for _ in pairs(others) do
    supply.free = supply.free + 1
  end
  -- A stored number may have been lowered. The first waiter, if it is Curator's, creates its permit before its turn.
  if self._number and supply.free < (self.is_first and 0 or -1) then
    sizes.warn(self, number, ("%d are held"):format(number - supply.free))
  end
  return supply
end

-- kazoo stores the number of permits in the node, and refuses a client that names another one. Here a smaller one is
-- accepted, since it admits nobody in excess.
---@return true|nil, string|nil message, string|nil code
function Permits:_check_number(deadline)
  if not (self._number and self.layout.counted) then
    return true
  end
  local data, message, code = self.client:get(self.path, { deadline = deadline })
  local stored = data and layouts.number(data)
  if not data and code ~= "NONODE" then
    return nil, message, code
  elseif stored and stored < self._number then
    return nil, ("FOREIGN: %s stores %d as the number of permits, and this client was given %d; use the same number "
      .. "in all clients"):format(self.path, stored, self._number), "FOREIGN"
  elseif stored and stored > self._number then
    sizes.warn(self, self._number, ("the node stores %d"):format(stored))
  end
  return true
end

--- Who has permits, and who waits, each in order.
---@return zklua.Contender[]|nil, zklua.Contender[]|string, string|nil
function Permits:contenders(deadline)
  local held, message, code = roster.contenders(self._held, deadline)
  if not held then
    return nil, message, code
  end
  table.sort(held, function(a, b)
    return (a.token or math.huge) < (b.token or math.huge)
  end)
  local waiting
  waiting, message, code = self._line:contenders(deadline)
  return waiting and held, waiting or message, code
end

--- Returns the message of BUSY.
---@param ahead string|nil  name of the first contender, if that is the cause
---@return string
function Permits:busy(ahead)
  local holder = (self._held:read(self.client.runtime:now() + PATIENCE) or {})[1]
  local cause = ahead and ("%s is ahead in the wait queue"):format(paths.child(self._line.path, ahead))
  if cause and not holder then
    return ("BUSY: semaphore %s has free permits, but %s"):format(self.path, cause)
  end
  return roster.busy(self.client, "semaphore " .. self.path,
    paths.child(self._held.path, holder and holder.name or "none"), "others") .. (cause and ", and " .. cause or "")
end

--- What wants `count` permits, for seat.lua.
function Permits:wanting(count)
  return setmetatable({ count = count }, { __index = self })
end

function Permits:join(deadline)
  local place, message, code = self._line:join(deadline, false, turn.mark(self.count))
  if not place then
    return nil, message, code
  end
  return setmetatable({ _place = place, _permits = self, _client = self.client }, Place)
end

--- As for a line.
---@return string
function Permits:group()
  return ("%s %d %s"):format(self._line:group(), self.count, self._number or "stored")
end

--- Whether a call that has waited for `seconds` behind this place is to give up, by the rules of turn.lua.
---@param seconds number
---@return boolean
function Place:has_rival(seconds)
  return self._lacks_permits or seconds >= turn.STALL and self._place.was_blocked
end

-- Has the permits in place of the place in line. nil: again, or a failure with message and code.
---@param stored { data: string, stat: zklua.Stat }|nil  the node that has the number
function Place:_have(deadline, number, stored)
  local client, permits, place = self._client, self._permits, self._place.node
  local parent = permits._held.path
  self._expected = self._expected or ephemeral.expect(client, parent,
    sizes.mark((dialects.new_name(permits._line.words, "lock")), number, stored ~= nil))
  local transaction, id = client:transaction():delete(place.path), self._expected.id
  local path = paths.child(parent, id .. permits._suffix)
  for _ = 1, permits.count do
    transaction:create(path, permits.id, { ephemeral = true, sequential = true })
  end
  if stored then
    versions.add_check(transaction, permits.path, stored.data, stored.stat.version)
  end
  local results, message, code, index = transaction:commit({ deadline = deadline, repeatable = true })
  if code == "BADVERSION" then
    return nil -- there are more by now, or fewer
  elseif code == "NONODE" and index == 1 then
    return nil, ("LOST: this client's node in the wait queue, %s, was deleted"):format(place.path), "LOST"
  elseif code == "NONODE" then
    local ok, why, what = parents.ensure(client, parent, deadline)
    return nil, not ok and why or nil, what
  elseif not results then
    return exhausted.explain(client, parent, deadline, message, code)
  elseif stored and permits.layout.counted then
    -- In kazoo's layout the place is not below the node that has the number. That node can therefore have been
    -- deleted, and created again with another number and the same version.
    local stat = client:exists(permits.path, { deadline = deadline })
    if not (stat and stat.czxid == stored.stat.czxid) then
      return nil, ("LOST: could not confirm the number of permits in %s"):format(permits.path), "LOST"
    end
  end
  self.nodes = {}
  for i = 1, permits.count do
    local made = results[1 + i]
    if made.path == path then -- no number: the answer was lost, and one of them has gone since
      return nil, ("LOST: one of this client's permit nodes under %s was deleted"):format(parent), "LOST"
    end
    self.nodes[i] = ephemeral.settled(ephemeral.expect(client, parent, id), made.path, made.stat)
  end
  ephemeral.untie(self._expected)
  ephemeral.untie(place)
  parents.child_deleted(client, place.parent)
  return true
end

function Place:_take_off_watches(event)
  if event then
    self._client:unwatch(self._permits.path, "data", event)
    self._client:unwatch(self._permits._held.path, "child", event)
  end
end

-- Looks once and waits once, as in line.lua. `answered`: when the server has to have answered.
function Place:_step(event, deadline, answered)
  local permits = self._permits
  self:_take_off_watches(event) -- one of them has woken us, or neither
  local supply, message, code = permits:supply(answered, event)
  if not supply then
    return nil, message, code
  elseif supply.free >= permits.count then
    local ok
    ok, message, code = permits:_check_number(answered)
    if ok then
      ok, message, code = survey.check(permits, supply.has_folder, answered)
    end
    if not ok then
      return nil, message, code
    end
    return self:_have(answered, supply.number, supply.stored)
  elseif not event then
    return false
  end
  self.was_blocked, self._lacks_permits = true, true
  local woken, why, what = event:wait_until(deadline)
  self._lacks_permits = false
  if woken == false then
    return false
  end
  return nil, why, what
end

--- As for a place in line: true, false (not in time), or nil, message, code.
function Place:wait(deadline, stay, answered)
  local client, permits = self._client, self._permits
  answered = answered or deadline
  local ours, message, code = turn.wait(permits, self._place, stay and deadline or nil, answered)
  self.was_blocked, permits.is_first = self._place.was_blocked, ours
  if ours then
    local event = stay and client.runtime:event() or nil
    ours, message, code = retry.persist(client, self._place.node.session, "waiting for " .. permits.path,
      self._step, self, event, deadline, answered)
    self:_take_off_watches(event)
  end
  if ours ~= true then
    self._place:leave()
    if code == "FOREIGN" then
      survey.remove_folders(permits, answered)
    end
    if self._expected then
      ephemeral.sweep(client, self._expected) -- behind the place: without that there will be none
    end
  end
  return ours, message, code
end

--- What the program gets: of several permits each is watched, and all go with the first that is lost.
function Place:hand_out(permits)
  local held = {}
  for i, node in ipairs(self.nodes) do
    held[i] = Held.new(self._client, node, permits)
  end
  return held[2] and together.new(self._client, held, permits) or held[1]
end

return M
