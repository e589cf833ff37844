--- Nodes that go with one session of ours: made once, found again after a lost reply, taken away
--- for certain.
---
--- A write whose reply is lost may have happened. So every node carries an id that nobody else
--- has, and the question is settled by asking: `sync` (the server we come back to may be behind
--- the one that we left), then look for the id. What is found counts only if its owner is the
--- session that asked for it: a node of an older session is about to vanish.
---
--- A node that the caller no longer wants is deleted on behalf of the session, not of the caller:
--- the caller's deadline and cancellation do not reach it, it is tried again after every
--- reconnection, and it ends with the session, because the node does too. Nothing is ever done
--- on a later session.
local by_caller = require "zklua.base.by_caller"
local deadlines = require "zklua.task.deadline"
local errors = require "zklua.base.errors"
local nodes = require "zklua.client.nodes"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"
local revocation = require "zklua.contender.revocation"

local ephemeral = {}

local FOREVER = deadlines.FOREVER
local PATIENCE = 0.5 -- seconds that a caller waits for a clean-up before it goes on without him
local DELETE = { missing_ok = true, timeout = PATIENCE, repeatable = by_caller } -- spares each release a table

-- After these a clean-up, which nobody waits for any more, is tried again as well: its time was up
-- before it had a connection, or an answer.
local function tried_again(code)
  return retry.PASSING[code] or code == "TIMEOUT" or code == "NOTCONNECTED"
end

-- The stat of a node; false when it is not there, or has other data than `proof`.
local function stat_of(client, path, proof, limit)
  if not proof then
    return client:exists(path, limit)
  end
  local data, stat, code = client:get(path, limit)
  if data and revocation.plain(data) == proof then
    return stat
  elseif data or code == "NONODE" then
    return false
  end
  return nil, stat, code
end

--- The nodes that were made for `node`: one, or more where a reply was lost.
---@param node zklua.Ephemeral
---@return { name: string, path: string, stat: table }[]|nil, string|nil, string|nil
function ephemeral.find(client, node, deadline)
  local parent, id, limit = node.parent, node.id, { deadline = deadline }
  local ok, message, code = client:sync(parent, limit)
  if not ok then
    return nil, message, code
  end
  local names
  names, message, code = client:names_below(parent, limit)
  if not names then
    return nil, message, code
  end
  local found = {}
  for _, name in ipairs(names) do
    if name:sub(1, #id) == id then
      local path = paths.child(parent, name)
      local stat, why, what = stat_of(client, path, node.proof, limit)
      if stat == nil then
        return nil, why, what
      elseif stat and stat.ephemeral_owner == node.session.id then
        found[#found + 1] = { name = name, path = path, stat = stat }
      end
    end
  end
  return found
end

---@class zklua.Ephemeral  a node of ours, or one that may be there (path nil)
---@field parent string
---@field id string         its name begins with this, and no other name does unless it has a proof
---@field session table        the session it goes with
---@field name string|nil
---@field path string|nil
---@field czxid number|nil
---@field unsure boolean    a reply was lost: there may be one more
---@field token number|nil   the fencing token, if that is not `czxid`
---@field reusable string|nil  the path, of this node or of one created with it, that another node can have later
---@field data string|nil     of a pair: see office_nodes.lua
---@field delete function|nil  of a pair: deletes it in place of `delete_all`
---@field is_chosen boolean|nil  of a candidate: it no longer steps back for a preferred one
---@field acl_reply zklua.AclReply|nil  of a claim's item: see recipes/queue/claim.lua
---@field untie function|nil  see ephemeral.tie
---@field visitor table|nil  of the request that it is tied to
---@field request zklua.RequestHolds|nil  see nginx/earlier_holds.lua
---@field held zklua.Held|nil  its hold, if it is tied
---@field is_orphan boolean|nil  its request has ended without releasing it
---@field proof string|nil   its data, where others may make a node of the same name once it is gone
---@field parent_version integer|nil  another client may delete it when it changes this data version of the parent

local function orphan(client, node)
  node.is_orphan = true
  if node.held then
    node.held:_orphan()
  else
    ephemeral.sweep(client, node)
  end
end

--- Deletes the node, and ends its hold, when the host ends the coroutine that runs here, which cannot do that itself.
function ephemeral.tie(client, node)
  local untie = client.runtime:if_gone(orphan, client, node)
  if untie then
    node.untie, node.visitor = untie, client.runtime:current().visitor
  end
end

--- It was handed on, or has gone.
function ephemeral.untie(node)
  if node.untie then
    node.untie()
    node.untie = nil
  end
end

--- A node that is about to be made by other means than `make`: until it is `settled` there may be one.
function ephemeral.expect(client, parent, id)
  local node = { parent = parent, id = id, session = client:present_session(), unsure = true }
  parents.used(client)
  ephemeral.tie(client, node)
  return node
end

local function settle(node, name, path, stat)
  node.name, node.path, node.czxid = name, path, stat.czxid
  node.reusable = node.proof and path
  return node
end

--- Whether `stat` is of this node, and not of a later one with the same path.
---@param node zklua.Ephemeral
---@param stat zklua.Stat
---@return boolean
function ephemeral.is_same(node, stat)
  return stat.czxid == node.czxid and stat.ephemeral_owner == node.session.id
end

--- It is there, and there is no other.
---@param stat { czxid: number }
function ephemeral.settled(node, path, stat)
  node.unsure = false
  return settle(node, paths.name(path), path, stat)
end

-- Needs no proof: what is lost is found by its id, or is known to be gone.
local function create(client, node, want, deadline)
  return nodes.create_ephemeral(client, paths.child(node.parent, node.id .. want.suffix), want.data, want.sequential,
    deadline, want.siblings)
end

-- The node, or nil, message, code. Sets `unsure` as soon as a node may exist that we do not know.
local function try(client, node, want, deadline)
  while true do
    if node.unsure then
      local found, message, code = ephemeral.find(client, node, deadline)
      if not found then
        return nil, message, code
      elseif found[1] then
        client.connection:note_created(client:resolve(found[1].path), false)
        return settle(node, found[1].name, found[1].path, found[1].stat)
      end
    end
    -- Nothing is ever done on a later session; a closed client has none, and its calls say so.
    if not node.session.alive and not client:is_closed() then
      return retry.ended(node.session, "while joining " .. node.parent)
    end
    local path, stat, code = create(client, node, want, deadline)
    if path then
      -- paths.name would cost a pattern match.
      return settle(node, path:sub(node.parent == "/" and 2 or #node.parent + 2), path, stat), code
    elseif code == "NONODE" then
      local ok, message, what = parents.ensure(client, node.parent, deadline)
      if not ok then
        return nil, message, what
      end
    else
      node.unsure = node.unsure or errors.is_outcome_unknown(code)
      return nil, stat, code
    end
  end
end

--- Makes an ephemeral node `id .. suffix` below `parent` and its parents, exactly one.
---
--- On failure none is left behind: what may exist is swept up in the background.
---@param want { parent: string, id: string, suffix: string, data: string, sequential: boolean,
---  proof: string|nil, siblings: string|nil }
---  siblings: as create in client/nodes.lua, a second result for Client:siblings
---@return zklua.Ephemeral|nil, string|nil, string|nil
function ephemeral.make(client, want, deadline)
  local node = { parent = want.parent, id = want.id, session = client.connection.session, unsure = false,
    proof = want.proof, name = nil, path = nil, czxid = nil } -- with places for these
  parents.used(client)
  ephemeral.tie(client, node)
  while true do
    local made, message, code = try(client, node, want, deadline)
    if made then
      return made, message
    end
    local ok = retry.PASSING[code]
    if ok then
      ok, message, code = retry.pause(client, deadline)
    end
    if not ok then
      if node.unsure or node.path then
        ephemeral.sweep(client, node) -- the caller's time is up
      end
      ephemeral.untie(node)
      -- No node is left, and empty parents delete themselves.
      return nil, errors.without_uncertainty(message), code
    end
  end
end

--- If `session` deletes its own node `name`, `event` is set as the delete is sent, not when the watch reports it. The
--- server answers a session in order, so what the woken task reads next shows the result, one round trip sooner.
---@param session table
---@param name string  unique
---@param event table|nil  nil cancels this
function ephemeral.wake_early(session, name, event)
  session.successors = session.successors or setmetatable({}, { __mode = "v" })
  session.successors[name] = event
end

-- Deletes a node; true when it is gone.
local function delete(client, node, path, timeout)
  if node.proof then
    -- An attempt before may have succeeded, and what is there now be another's.
    local data, stat, code = client:get(path, { fresh = true, timeout = timeout })
    if data and (stat.ephemeral_owner ~= node.session.id or revocation.plain(data) ~= node.proof) then
      return true
    elseif not data then
      return code == "NONODE" and true or nil, stat, code
    end
  end
  if node.parent_version then
    local ok, message, code = client:transaction():check(node.parent, { version = node.parent_version }):delete(path)
      :commit({ timeout = timeout, repeatable = by_caller })
    if code ~= "BADVERSION" then
      return (ok or code == "NONODE") and true or nil, message, code
    end
    node.parent_version = nil
    return delete(client, node, path, timeout)
  end
  local successor = node.session.successors and node.session.successors[node.name]
  if successor then
    successor:set() -- it runs once the delete is sent: see ephemeral.wake_early
  end
  local options = timeout == PATIENCE and DELETE or { missing_ok = true, timeout = timeout, repeatable = by_caller }
  return client:delete(path, options)
end

-- Deletes what is known of the node, or what carries its id. true when there is nothing left.
local function delete_all(client, node, timeout)
  if node.delete then
    return node.delete(client, node, timeout)
  elseif node.path and not node.unsure then
    return delete(client, node, node.path, timeout)
  end
  local deadline = client.runtime:now() + timeout
  local found, message, code = ephemeral.find(client, node, deadline)
  for _, entry in ipairs(found or {}) do
    found, message, code = delete(client, node, entry.path, math.max(0, deadline - client.runtime:now()))
    if not found then
      break
    end
  end
  return found and true, message, code
end

local function sweep(client, node)
  while node.session.alive and not client:is_closed() do
    local ok, message, code = delete_all(client, node, FOREVER)
    if ok or not tried_again(code) then
      if code == "NOAUTH" and node.path then -- no caller gets this error
        client.connection:log("warning", ("%s stays until the session ends: %s"):format(node.path, message))
      end
      return parents.child_deleted(client, node.parent)
    end
    retry.pause(client)
  end
end

--- Takes the node away in the background, for as long as its session lives.
---@param node zklua.Ephemeral
function ephemeral.sweep(client, node)
  ephemeral.untie(node)
  client.runtime:updater(sweep, client, node)
end

--- Deletes the node. If the server is slow or the caller cannot wait, the deletion continues in the background.
---@param node zklua.Ephemeral
---@return true|nil, string|nil, string|nil  nil: it cannot be deleted at all (NOAUTH)
function ephemeral.remove(client, node)
  ephemeral.untie(node)
  local session = node.session
  if client:is_closed() then
    return true
  elseif session:is_responsive() and client.runtime:can_wait() then
    local _, ok, message, code = client.runtime:shield(delete_all, client, node, PATIENCE)
    if ok or not session.alive then
      parents.child_deleted(client, node.parent)
      return true
    elseif not tried_again(code) then
      return nil, message, code
    end
  end
  if session.alive then
    ephemeral.sweep(client, node)
  end
  return true
end

return ephemeral
