--- The two nodes of an office (see office.lua): the leader node, whose name is fixed, and its guard `NAME-_c_UUID`.
---
--- ZooKeeper checks and deletes a node by name and version, never by identity. An operator can delete the leader node
--- alone, and a successor then creates it again while the old guard remains. Three rules keep the old leader out:
---
--- * Each fenced write and the release check the guard, and the version of the leader node.
--- * A leader node is created at version 0, also by other libraries, but no term has that version.
--- * A successor deletes the old guards, and only then raises the version and starts its term.
---
--- Each write follows a read. In between, the node can be deleted and created again with the version that was read:
---
--- * For a leader, that version is 1 or more. So the gap matters only if another library creates and writes the node,
---   if the ACL forbids writing it, or if the successor cannot list the parent or delete from it.
--- * For a candidate that does not lead yet, it is 0. The candidate can then overwrite or delete the new node, whose
---   owner recovers from both before its term starts.
---
--- A `node` here is the zklua.Ephemeral of the guard, with the leader node's path in `reusable`.
local by_caller = require "zklua.base.by_caller"
local ephemeral = require "zklua.contender.ephemeral"
local layouts = require "zklua.layouts.layouts"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local uuid = require "zklua.base.uuid"

local STEM = "-_c_"
local GUARD = layouts.pattern(layouts.GUARD)

-- After these the parent has no guards that this client could find.
local UNLISTED = { NONODE = true, NOAUTH = true, TOOLARGE = true }

local office_nodes = {}

--- Returns the paths of the other guards of the same leader node.
---@param client zklua.Client
---@param node zklua.Ephemeral
---@param deadline number
---@return string[]|nil, string|nil message, string|nil code
local function other_guards(client, node, deadline)
  local listing, message, code = client:listing(node.parent, { deadline = deadline })
  if not listing then
    return UNLISTED[code] and {} or nil, message --[[@as string]], code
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

--- Returns the stat of the leader node if it was created with this guard, or false. Sets `node.czxid` if it can.
---@param client zklua.Client
---@param node zklua.Ephemeral
---@param due fun(): number  returns the deadline of the next request
---@return zklua.Stat|false|nil, string|nil message, string|nil code
local function own_leader(client, node, due)
  if not node.czxid then
    local guard, message, code = client:exists(node.path, { deadline = due() })
    if guard == nil then
      return nil, message, code
    end
    node.czxid = guard and guard.czxid or nil
  end
  local data, stat, code = client:get(node.reusable, { deadline = due() })
  if not data and code ~= "NONODE" then
    return nil, stat --[[@as string]], code
  end
  ---@cast stat zklua.Stat
  if data and not node.czxid and stat.ephemeral_owner == node.session.id and data == node.data then
    -- Our guard was deleted before we saw it, unless the node belongs to another candidate of this session.
    local guards, message, why = other_guards(client, node, due())
    if not guards then
      return nil, message, why
    end
    node.czxid = not guards[1] and stat.czxid or nil
  end
  return data and ephemeral.is_same(node, stat) and stat or false
end

---@param path string|nil
---@return nil, string message, string code
local function lost(path)
  return nil, ("LOST: this client's node %s was deleted"):format(path), "LOST"
end

--- Starts the term, after a transaction that may have created the pair. Returns true, false if the pair was not
--- created, or nothing if the call has to be repeated. LOST: one of its nodes was deleted.
---@param client zklua.Client
---@param node zklua.Ephemeral
---@param due fun(): number  returns the deadline of the next request
---@return boolean|nil, string|nil message, string|nil code
function office_nodes.confirm(client, node, due)
  -- Listed first: if the leader node is ours afterwards, none of these is a successor's.
  local guards, message, code = other_guards(client, node, due())
  if not guards then
    return nil, message, code
  end
  local stat, done, index
  stat, message, code = own_leader(client, node, due)
  if stat == false and node.czxid then
    return lost(node.reusable)
  elseif not stat then
    return stat, message, code
  end
  for _, path in ipairs(guards) do
    done, message, code = client:delete(path, { missing_ok = true, deadline = due(), repeatable = by_caller })
    if not done and code ~= "NOAUTH" then
      return nil, message, code
    end
  end
  done, message, code, index = client:transaction():check(node.path)
    :set(node.reusable, node.data, { version = stat.version }):commit({ deadline = due(), repeatable = by_caller })
  if code == "NONODE" or done and not ephemeral.is_same(node, done[2].stat) then
    return lost(index == 1 and node.path or node.reusable)
  elseif done or code == "NOAUTH" then -- a node that its owner may not write stays at version 0
    return true
  end
  return nil, message, code ~= "BADVERSION" and code or nil
end

--- Deletes the guard, and the leader node if it is still ours.
---@param client zklua.Client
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
    stat, message, code = own_leader(client, node, function() return deadline end)
    if stat == nil then
      break
    elseif not stat then
      return client:delete(node.path, { missing_ok = true, deadline = deadline, repeatable = by_caller })
    end
    done, message, code, index = client:transaction():delete(node.path)
      :delete(node.reusable, { version = stat.version }):commit({ deadline = deadline, repeatable = by_caller })
    if done or not node.session.alive then
      return true
    elseif code == "NONODE" and index == 1 then -- without a guard, the delete could hit a successor's node
      message, code = select(2, client:create(node.path, node.data,
        { ephemeral = true, deadline = deadline, repeatable = by_caller }))
    end
  end
  return nil, message, code
end

--- Returns a pair that has not been created yet.
---@param client zklua.Client
---@param path string  of the leader node
---@param data string
---@return zklua.Ephemeral
function office_nodes.new(client, path, data)
  local suffix = STEM .. uuid(true)
  parents.used(client)
  return { parent = paths.parent(path) --[[@as string]], id = paths.name(path) .. suffix, path = path .. suffix,
    reusable = path, data = data, delete = delete, session = client:present_session(), unsure = false }
end

return office_nodes
