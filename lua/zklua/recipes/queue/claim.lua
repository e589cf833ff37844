--- Who works on which item of a queue, and the item itself while it is worked on.
---
--- A claim is an ephemeral node with the name of the item. The name is not unique in time: when a
--- claim has gone another may make one like it. So each carries a proof of its own as its data,
--- which answers a lost reply; and each worker has a unique ephemeral beside the claims, which
--- lives exactly as long as its claims can, and which guarded writes check together with the claim.
local core = require "zklua.core"
local Held = require "zklua.contender.held"
local ephemeral = require "zklua.contender.ephemeral"
local handed_out = require "zklua.recipes.queue.item"
local items = require "zklua.recipes.queue.items"
local retry = require "zklua.contender.retry"
local sequence = require "zklua.base.sequence"
local stored = require "zklua.base.stored"
local paths = require "zklua.base.path"
local uuid = require "zklua.base.uuid"

local TRIES_MAX = 2 ^ 31 -- whatever somebody has written

local Claims = {}
Claims.__index = Claims

local M = {}
local item_meta, Taken = handed_out.meta, handed_out.Taken

---@param place zklua.QueuePlace
---@param lease boolean
---@param id string|nil  who we are to others
function M.new(client, place, lease, id)
  return setmetatable({
    _client = client,
    _items = place.items,
    _claims = place.claims,
    _failed = place.failed,
    _tries = place.path .. "-tries",
    _layout = place.layout,
    _lease = lease,
    _id = id or client.id,
    _count = 0,
  }, Claims)
end

-- Taking ------------------------------------------------------------------------------------------

-- Our node among the claims, on the present session.
local function worker_of(self, deadline)
  local worker = self._worker
  if worker and worker.session == self._client:present_session() and worker.session.alive then
    return worker
  end
  local node, message, code = ephemeral.make(self._client, { parent = self._claims,
    id = "_c_" .. uuid(true) .. "-worker", suffix = "", sequential = false,
    data = self._id, shared = true }, deadline)
  self._worker = node
  return node, message, code
end

local function new_claim(self, worker, name)
  self._count = self._count + 1
  local claim = { parent = self._claims, id = name, name = name,
    path = paths.child(self._claims, name), session = worker.session, unsure = false,
    proof = ("%s %d"):format(worker.name, self._count) }
  ephemeral.tie(self._client, claim)
  return claim
end

-- Whether `claim` is there and the one that we made; nil, message, code: not known. A claim that was made in advance
-- counts only once it has been written to: see `take_for_good`.
local function is_ours(self, claim, limit)
  local data, stat, code = self._client:get(claim.path,
    { fresh = true, deadline = limit.deadline, fail_fast = limit.fail_fast })
  if data and claim.in_advance and stat.version == 0 then
    return false
  elseif data then
    return data == claim.proof and stat.ephemeral_owner == claim.session.id
  elseif code == "NONODE" then
    return false
  end
  return nil, stat, code
end

-- How often an item was tried. Its czxid stands behind the number: a queue that was deleted and
-- begun anew has the same names again.
local function tries_of(item, noted)
  local count, czxid = stored.text(noted or ""):match("^(%d+)%s+(%S+)$")
  return czxid == core.format_zxid(item.czxid) and math.min(tonumber(count), TRIES_MAX) or 0
end

-- The item under our claim: an Item; nil when it was done before we claimed it.
local function open_lease(self, worker, claim, deadline)
  local path, tries = paths.child(self._items, claim.name), paths.child(self._tries, claim.name)
  local results, message, code = self._client:read_parts(
    { { "get", path }, { "get", claim.path }, { "get", tries } }, { deadline = deadline })
  local read, mine = results and results[1], results and results[2]
  if not results or read.op == "error" or mine.op == "error" then
    ephemeral.sweep(self._client, claim)
    if read and read.op == "error" and read.code ~= "NONODE" then
      return nil, ("%s: cannot read item %s"):format(read.code, path), read.code
    end
    return nil, message, code
  end
  claim.czxid = mine.stat.czxid
  local item = Held.new(self._client, claim, { what = "item", path = path, id = self._id }, {
    meta = item_meta, guards = { worker.path, claim.path }, unwatched = true })
  item.data, item.path = read.data, path -- the program's, which may put something else there
  item.tries, item._czxid = tries_of(read.stat, results[3].data), read.stat.czxid
  item._counted = results[3].data and tries
  item._data, item._path, item._claims = read.data, path, self
  return item
end

-- Nothing is ever done on a later session: what we made there would not be ours to take away.
local function session_gone(self)
  self._worker = nil
  return nil, "SESSIONEXPIRED: the session ended while taking an item", "SESSIONEXPIRED"
end

-- Makes the claim if the item still exists: true, false (another was faster), or nil, message, code. Asks again for as
-- long as it is known that it did not happen.
local function make_claim(self, worker, claim, deadline)
  local limit, path = { deadline = deadline }, paths.child(self._items, claim.name)
  while true do
    if not claim.session.alive then
      return session_gone(self)
    end
    local done, message, code, index = self._client:transaction():check(worker.path)
      :create(claim.path, claim.proof, { ephemeral = true }):check(path):commit(limit)
    if done then
      return true
    elseif code == "NODEEXISTS" or code == "NONODE" and index ~= 1 then
      return false
    elseif code == "NOAUTH" and index == 3 then
      return nil, ("NOAUTH: cannot read item %s"):format(path), code
    elseif code == "NONODE" then
      return session_gone(self)
    elseif retry.MAYBE[code] then
      if retry.PASSING[code] then
        done, message, code = is_ours(self, claim, limit)
      end
      if done then
        return true
      elseif done == nil then
        ephemeral.sweep(self._client, claim)
        return nil, message, code
      end
    else
      return nil, message, code
    end
    done, message, code = retry.pause(self._client)
    if not done then
      return nil, message, code
    end
  end
end

local function take_lease(self, worker, name, deadline)
  local claim = new_claim(self, worker, name)
  local done, message, code = make_claim(self, worker, claim, deadline)
  if done then
    local item
    item, message, code = open_lease(self, worker, claim, deadline)
    if item then
      return item:_unpack()
    end
    return nil, message, code
  end
  ephemeral.untie(claim)
  return nil, message, code
end

-- Whether the item is there although the session has ended while our transaction was on its way.
-- That can take it no more once our worker has gone. nil: there is no session to ask with.
local function is_left(self, worker, path, czxid, limit)
  local client = self._client
  while client:present_session().alive do
    local ok, _, code = client:delete(worker.path,
      { missing_ok = true, deadline = limit.deadline, fail_fast = false })
    local stat
    if ok then
      stat, _, code = client:exists(path, limit)
    end
    if stat ~= nil then
      return stat and stat.czxid == czxid
    elseif not retry.PASSING[code] and code ~= "SESSIONEXPIRED" then
      return nil
    end
    retry.pause(client)
  end
end

-- Deletes the item and makes the claim; true, false (another was faster) or nil, message, code, and
-- true if the item may be lost. Once it is on its way the answer is waited for, whatever the
-- caller's deadline.
local function delete_and_claim(self, worker, path, czxid, claim)
  local client = self._client
  local limit = { deadline = client:never(), fail_fast = false }
  local sent = false -- and not known to have failed
  while claim.session.alive do
    local done, message, code, index
    if sent then
      done, message, code = is_ours(self, claim, limit)
      sent = done == nil
    end
    if not done and not sent then
      local transaction = client:transaction():check(worker.path):delete(path)
      if claim.in_advance then
        transaction:set(claim.path, claim.proof)
      else
        transaction:create(claim.path, claim.proof, { ephemeral = true })
      end
      done, message, code, index = transaction:commit(limit)
      sent = retry.MAYBE[code] or code == "SESSIONEXPIRED"
    end
    if done then
      return true
    elseif code == "NODEEXISTS" or code == "NONODE" and (index == 2 or claim.in_advance and index == 3) then
      return false
    elseif code == "NONODE" then
      return session_gone(self)
    elseif not retry.PASSING[code] and claim.session.alive then
      return nil, message, code
    end
    retry.pause(client)
  end
  if not sent or is_left(self, worker, path, czxid, limit) then
    return session_gone(self)
  end
  local code = claim.session.ended_code
  return nil, ("%s: the session ended while taking item %s; the item may be lost"):format(code, path),
    code, true
end

-- Reads the item and deletes it: a Taken; false if it does not hold exactly one value; else as `Claims:take`.
local function read_and_delete(self, worker, claim, deadline)
  local client, path = self._client, paths.child(self._items, claim.name)
  local data, stat, code = client:get(path, { deadline = deadline })
  if not data then
    return nil, stat, code ~= "NONODE" and code or nil
  end
  local list = items.unpack(self._layout, data)
  if not list or #list ~= 1 then
    return false
  end
  local _, done, why, what, lost = client.runtime:shield(delete_and_claim, self, worker, path, stat.czxid, claim)
  if not done then
    return nil, why, what, lost
  end
  return setmetatable({ data = list[1], path = path, tries = 0, _data = data, _path = path,
    _claims = self, _client = client }, Taken)
end

-- Below an exhausted counter, another consumer could take the item between our read and our delete, and a new item
-- get its name. There the claim is made in advance, which keeps other consumers away.
local function take_for_good(self, worker, name, deadline)
  local claim = new_claim(self, worker, name)
  if sequence.is_exhausted(select(2, items.split(self._layout, name))) then
    local made, message, code = make_claim(self, worker, claim, deadline)
    if not made then
      ephemeral.untie(claim)
      return nil, message, code
    end
    claim.in_advance = true
  end
  local taken, message, code, lost = read_and_delete(self, worker, claim, deadline)
  if taken then
    ephemeral.sweep(self._client, claim)
  elseif claim.in_advance then
    ephemeral.remove(self._client, claim)
  else
    ephemeral.untie(claim)
  end
  if taken == false then
    return take_lease(self, worker, name, deadline) -- which sets it right
  end
  return taken, message, code, lost
end

--- Takes the item `name`; nil without a code when another was faster. A fourth result `true`: the
--- item may have gone with our session, and nobody has it.
function Claims:take(name, deadline)
  local worker, message, code = worker_of(self, deadline)
  if not worker then
    return nil, message, code
  end
  return (self._lease and take_lease or take_for_good)(self, worker, name, deadline)
end

return M
