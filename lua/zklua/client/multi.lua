--- Sends operations as one multi, and gives its results the same form on every server.
---
--- A create in a multi is sent as a plain create, whose reply has no stat. Apache ZooKeeper before 3.7.2 and 3.8.2
--- drops a transaction from its first create2 on, if a later release has logged it (ZOOKEEPER-4026), and a client
--- cannot know the versions of all members. Only `local:` and `memory:` get create2.
local create_stat = require "zklua.client.create_stat"

local multi = {}

local PLAIN = { [0] = true, [1] = true } -- modes of create whose path is known in advance, and whose reply has no stat
local PLAIN_SEQUENTIAL = { [2] = true, [3] = true }

--- As `core:multi` takes them.
---@class zklua.Operations
---@field [integer] table
---@field omits_stats boolean|nil  the caller does not use the stats of new nodes
---@field on_submit (fun(): table|nil)|nil

-- Returns the index of the create whose node is to be read for the transaction's time: if possible one with the
-- client's default ACL, since another may forbid the read, and then one whose path is known. Returns nil if a result
-- will have the time, or if no new node remains.
---@param operations zklua.Operations
---@param default_acl string|nil
---@return integer|nil
local function node_to_read(operations, default_acl)
  local deleted, best, best_rank = {}, nil, math.huge
  for i = #operations, 1, -1 do
    local kind, path, mode = operations[i][1], operations[i][2], operations[i][5] or 0
    if kind == "delete" then
      deleted[path] = true
    elseif kind == "create" and (PLAIN[mode] or PLAIN_SEQUENTIAL[mode]) then
      local rank = (operations[i][4] == default_acl and 0 or 2) + (PLAIN[mode] and 0 or 1)
      if rank < best_rank and not (PLAIN[mode] and deleted[path]) then
        best, best_rank = i, rank
      end
    elseif kind ~= "check" then
      return nil
    end
  end
  return best
end

-- Returns the zxid and the time of the transaction, if one of its results has a stat.
---@param results table[]
---@return number|nil zxid, number|nil time
local function from_stat(results)
  for _, result in ipairs(results) do
    if result.stat then
      return result.stat.mzxid, result.stat.mtime
    end
  end
end

-- The core has checked the number of results.
---@param operations zklua.Operations
---@param results table[]
---@return boolean
local function are_results_of(operations, results)
  for i = 1, #operations do
    if results[i].op ~= operations[i][1] then
      return false
    end
  end
  return true
end

--- Returns what `session:await` returns: a code and perhaps a message; or nil, the results, and the index of the
--- operation that has failed, if any. Each new node has its stat, for at most one further read.
---@param session zklua.Session
---@param task zklua.Task
---@param operations zklua.Operations
---@param deadline number
---@param fail_fast boolean|nil
---@param resolves_loss boolean|table|nil  true or base/by_caller.lua: the caller finds out the outcome of a lost reply
---@return string|nil code, any results, integer|nil failed_at
function multi.send(session, task, operations, deadline, fail_fast, resolves_loss)
  local wants_stats = not operations.omits_stats
  local create2 = wants_stats and session.connection.is_local
  local xid, refusal = session.core:multi(operations, deadline, fail_fast, false, create2)
  if not xid then
    return refusal
  elseif resolves_loss then
    session.core:repeatable(xid)
  end
  local index, pending = wants_stats and not create2 and node_to_read(operations, session.connection.acl), nil
  if index and PLAIN[operations[index][5] or 0] then -- pipelined, so it costs no round trip
    pending = create_stat.begin_read(session, task, operations[index][2], deadline, fail_fast)
  end
  local last = operations.on_submit and operations.on_submit()
  local code, results, failed_at
  if last then
    code, results, failed_at = session:settle(task, session:begin(task, xid, last), xid)
  else
    code, results, failed_at = session:await(task, xid)
  end
  if not code and not failed_at and not are_results_of(operations, results) then
    code, results = "MARSHALLINGERROR", nil
  end
  local is_applied, zxid, time = not code and not failed_at, nil, nil
  if is_applied and index and results[index].zxid then
    local result = results[index]
    zxid, time = create_stat.read(session, task, result.path, result.zxid, deadline, fail_fast, pending)
  elseif pending then
    session:abandon(pending.xid)
  end
  if is_applied and wants_stats then
    if not zxid then
      zxid, time = from_stat(results)
    end
    for i, result in ipairs(results) do
      if result.zxid then -- of a plain create
        result.stat, result.zxid = create_stat.stat(operations[i], session.id, zxid or result.zxid, time), nil
      end
    end
  end
  return code, results, failed_at
end

return multi
