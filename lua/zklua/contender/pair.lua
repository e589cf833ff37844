--- The two nodes of an office (see office.lua): the leader node, whose name is fixed, and its guard `NAME-_c_UUID`.
---
--- ZooKeeper checks and deletes a node by name and version, never by identity. An operator can delete the leader node
--- alone, and a successor then creates it again while the old guard remains. Three rules keep the old leader out:
---
--- * Each fenced write and the release check the guard, and the version of the leader node.
--- * A successor deletes the old guards in the transaction that creates its pair.
--- * That transaction also raises the leader node to version 1, so it differs from a node that zklua 0.4 or another
---   library has just created. Those leave the old guard in place.
---
--- A `node` here is the zklua.Ephemeral of the guard, with the leader node's path in `reusable`.
local ephemeral = require "zklua.contender.ephemeral"
local layouts = require "zklua.layouts.layouts"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local uuid = require "zklua.base.uuid"

local STEM = "-_c_"
local GUARD = layouts.pattern(layouts.GUARD)
local EPHEMERAL = { ephemeral = true }

-- After these the parent has no guards that this client could find.
local UNLISTED = { NONODE = true, NOAUTH = true, TOOLARGE = true }

local pair = {}

--- Returns the paths of the other guards of the same leader node.
---@param client table
---@param node zklua.Ephemeral
---@param deadline number
---@return string[]|nil, string|nil message, string|nil code
local function other_guards(client, node, deadline)
  local listing, message, code = client:listing(node.parent, { deadline = deadline })
  if not listing then
    return UNLISTED[code] and {} or nil, message, code
  end
  local leader, guards = paths.name(node.reusable), {}
  for _, name in ipairs(listing:names({ prefix = leader .. STEM })) do
    if name ~= node.id and name:sub(#leader + 1):find(GUARD) then
      guards[#guards + 1] = paths.child(node.parent, name)
    end
  end
  listing:release()
  return guards
end

--- Sends the transaction that creates the pair, and returns its results. Operation 1 creates the leader node. With
--- `plain`, it needs no permission except to create.
---@param client table
---@param node zklua.Ephemeral
---@param plain boolean|nil
---@param deadline number
---@return table|nil results, string|nil message, string|nil code, integer|nil index
function pair.create(client, node, plain, deadline)
  local transaction = client:transaction():create(node.reusable, node.data, EPHEMERAL)
    :create(node.path, node.data, EPHEMERAL)
  if not plain then
    local guards = {} ---@type string[]|nil
    local taken, message, code = client:exists(node.reusable, { deadline = deadline })
    if not taken then -- otherwise the transaction is about to fail, and a listing can be long
      guards, message, code = other_guards(client, node, deadline)
    end
    if not guards then
      return nil, message, code
    end
    transaction:set(node.reusable, node.data)
    for _, path in ipairs(guards) do
      transaction:delete(path)
    end
  end
  if not node.session.alive then
    return nil -- nothing is created on a later session
  end
  return transaction:commit({ deadline = deadline })
end

--- Returns the stat of the leader node if it was created with this guard, or false. Sets `node.czxid` if it can.
---@param client table
---@param node zklua.Ephemeral
---@param deadline number
---@return zklua.Stat|false|nil, string|nil message, string|nil code
local function own_leader(client, node, deadline)
  local limit = { deadline = deadline }
  if not node.czxid then
    local guard, message, code = client:exists(node.path, limit)
    if guard == nil then
      return nil, message, code
    end
    node.czxid = guard and guard.czxid or nil
  end
  local data, stat, code = client:get(node.reusable, limit)
  if not data and code ~= "NONODE" then
    return nil, stat, code
  elseif data and not node.czxid and stat.ephemeral_owner == node.session.id and data == node.data then
    -- Our guard was deleted before we saw it, unless the node belongs to another candidate of this session.
    local guards, message, why = other_guards(client, node, deadline)
    if not guards then
      return nil, message, why
    end
    node.czxid = not guards[1] and stat.czxid or nil
  end
  return data and ephemeral.is_same(node, stat) and stat or false
end

--- Finds out what a transaction of `pair.create` has left. Returns true if the pair exists and no older guard does,
--- false if it was not created, and nothing if the call has to be repeated. LOST: one of its nodes was deleted.
---@param client table
---@param node zklua.Ephemeral
---@param deadline number
---@return boolean|nil, string|nil message, string|nil code
function pair.confirm(client, node, deadline)
  local limit = { deadline = deadline }
  -- Listed first: if the leader node is ours afterwards, none of these is a successor's.
  local guards, message, code = other_guards(client, node, deadline)
  local ours, guarded
  if guards then
    ours, message, code = own_leader(client, node, deadline)
  end
  if ours then
    guarded, message, code = client:exists(node.path, limit)
  end
  if not guards or ours == nil or ours and guarded == nil then
    return nil, message, code
  elseif not node.czxid then
    return false
  elseif not guarded then
    return nil, ("LOST: this client's node %s was deleted"):format(ours and node.path or node.reusable), "LOST"
  elseif not guards[1] then
    return true
  end
  local deleted
  deleted, message, code = client:delete(guards[1], { missing_ok = true, deadline = deadline })
  if code == "NOAUTH" then
    return true
  end
  return nil, not deleted and message or nil, code
end

--- Deletes the guard, and the leader node if it is still ours.
---@param client table
---@param node zklua.Ephemeral
---@param timeout number
---@return true|nil, string|nil message, string|nil code
local function delete(client, node, timeout)
  local deadline = client.runtime:now() + timeout
  local done, message, code, index, stat
  if node.unsure then
    done, message, code = client:sync(node.path, { deadline = deadline })
  end
  while not code or code == "NONODE" or code == "BADVERSION" or code == "NODEEXISTS" do
    stat, message, code = own_leader(client, node, deadline)
    if stat == nil then
      break
    elseif not stat then
      return client:delete(node.path, { missing_ok = true, deadline = deadline })
    end
    done, message, code, index = client:transaction():delete(node.path)
      :delete(node.reusable, { version = stat.version }):commit({ deadline = deadline })
    if done or not node.session.alive then
      return true
    elseif code == "NONODE" and index == 1 then -- without a guard, the delete could hit a successor's node
      message, code = select(2, client:create(node.path, node.data,
        { ephemeral = true, deadline = deadline, repeatable = false }))
    end
  end
  return nil, message, code
end

--- Returns a pair that has not been created yet.
---@param client table
---@param path string  of the leader node
---@param data string
---@return zklua.Ephemeral
function pair.new(client, path, data)
  local suffix = STEM .. uuid(true)
  parents.used(client)
  return { parent = paths.parent(path) --[[@as string]], id = paths.name(path) .. suffix, path = path .. suffix,
    reusable = path, data = data, delete = delete, session = client:present_session(), unsure = false }
end

return pair
