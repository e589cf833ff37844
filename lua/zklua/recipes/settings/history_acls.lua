--- The ACLs of a settings history. A record is a copy of the value (client/acl_copy.lua). A client that can create and
--- delete records decides what `roll_back` publishes, so their parent allows that only to the value's writers.
local acl_copy = require "zklua.client.acl_copy"
local acl_text = require "zklua.client.acl_text"
local errors = require "zklua.base.errors"

---@class zklua.HistoryAcls  nil is the client's default
---@field record zklua.AclEntry[]|nil
---@field parent zklua.AclEntry[]|nil
---@field is_changed boolean|nil  the existing parent has just got that ACL

local M = {}

-- Returns the ACLs for records that get the client's default ACL.
---@param client zklua.Client
---@return zklua.HistoryAcls
local function default(client)
  local connection = client.connection
  return { parent = connection.acl_setting and acl_copy.children_for_writers(acl_text.decode(connection.acl)) }
end

-- Whether a record was created with a restricted ACL. If not, an operator has restricted only the history.
---@param client zklua.Client
---@param path string|nil
---@param limit zklua.CallOptions
---@return boolean|nil
local function began_restricted(client, path, limit)
  local record = path and acl_copy.request(client, path, limit)()
  return record and record.stat and record.stat.aversion == 0 and not acl_copy.is_open(record.acl)
end

--- Requests the ACLs of a value and of its history. The function that it returns waits for them, and gives
--- the history's parent the value's current ACL, if the client may.
---@param client zklua.Client
---@param places { value: string|nil, history: string, last: string|nil }  paths; `last` is the newest record's, and a
---  new value has none
---@param limit zklua.CallOptions
---@return fun(): zklua.HistoryAcls|nil, string|nil, string|nil
function M.request(client, places, limit)
  if not places.value then
    return function() return default(client) end
  end
  local value_reply = acl_copy.request_original(client, places.value, limit)
  local history_reply = acl_copy.request_original(client, places.history, limit)
  return function()
    local value, message, code = value_reply()
    local history
    if value then
      history, message, code = history_reply()
    end
    if not (value and history) then
      return nil, message, code
    end
    local acl = acl_copy.choose(client, value)
    if not acl then
      return default(client)
    end
    local found = { record = acl, parent = acl_copy.children_for_writers(acl) }
    if not history.acl or acl_text.format(history.acl) == acl_text.format(found.parent)
      or acl_copy.is_open(acl) and not began_restricted(client, places.last, limit) then
      return found
    end
    repeat -- BADVERSION: an earlier attempt or another client has set it
      message, code = select(2, client:set_acl(places.history, found.parent,
        { version = history.stat.aversion, deadline = limit.deadline, fail_fast = limit.fail_fast }))
    until code ~= "CONNECTIONLOSS" or limit.fail_fast
    found.is_changed = not code or code == "BADVERSION"
    if errors.is_outcome_unknown(code) then
      return nil, (errors.without_uncertainty(message --[[@as string]])), code -- the value was not written
    end
    return found
  end
end

return M
