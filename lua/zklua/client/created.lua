--- The stat of a new node whose create was answered without one: in a multi, or by a server that lacks create2.
---
--- Only two values are not known from the request. The zxid is in the reply's header. The time is in any stat that
--- the same transaction has written, and otherwise costs one read.
local core = require "zklua.core"
local errors = require "zklua.base.errors"

local created = {}

local EPHEMERAL = { [1] = true, [3] = true } -- modes of create
local RETRY_TIME = 1 -- seconds for which a write that has succeeded waits for a new connection, to read its time

--- Returns the stat that a node had directly after its creation.
---@param operation table  { "create", path, data, acl, mode }
---@param owner string|nil  the id of the session
---@param zxid number
---@param time number  milliseconds
---@return zklua.Stat
function created.stat(operation, owner, zxid, time)
  return setmetatable({
    czxid = zxid, mzxid = zxid, pzxid = zxid, ctime = time, mtime = time, version = 0, cversion = 0, aversion = 0,
    data_length = #(operation[3] or ""), children_count = 0,
    ephemeral_owner = EPHEMERAL[operation[5]] and owner or nil,
  }, core.stat)
end

--- Returns the zxid and the time of a node's creation. It never fails: if the node is gone or cannot be read, they are
--- the zxid of the reply and the local time.
---@param session zklua.Session
---@param task zklua.Task
---@param path string  as the server has returned it
---@param zxid number  of the reply to the create; 0 if it had none
---@param deadline number
---@param pending table|nil  from `session:begin`, if the `exists` has been sent already
---@return number zxid, number time
function created.read(session, task, path, zxid, deadline, pending)
  local code, stat
  if pending then
    code, stat = session:settle(task, pending, pending.xid)
  else
    code, stat = session:await(task, session.core:exists(path, false, deadline, true))
  end
  if errors.PASSING[code] or code == "NOTCONNECTED" then
    deadline = math.min(deadline, core.now() + RETRY_TIME)
    code, stat = session:await(task, session.core:exists(path, false, deadline, false))
  end
  if not code and (zxid == 0 or stat.czxid <= zxid) then
    return stat.czxid, stat.ctime
  end
  return zxid, os.time() * 1000
end

return created
