--- Warnings about the parties of a barrier, and the names in the timeout of a barrier or countdown.
local name_list = require "zklua.base.name_list"
local sorted_keys = require "zklua.base.sorted_keys"
local uuid = require "zklua.base.uuid"

local MARK = "ba221e"
local DEFAULT_ID = "^[^/]+/%d+$" -- HOST/PID, which all clients of a process share
local READ_WAIT = 0.5 -- seconds by which the names may delay a timeout
local TIMEOUT_BYTES, WARNING_BYTES = 4000, 200 -- of names

---@alias zklua.Party { id: string, parties: integer, warnings: table<integer, string|false> }
---@alias zklua.Arrival { name: string, id: string, session: string }

local M = {
  NAMED_MAX = 100, -- more arrivals are only counted
  LEAD = 0.25, -- seconds before a barrier's timeout at which they are read, at most
}

--- Returns a name for a party's node. Other clients expect a UUID, and the id as data, so the UUID ends in `parties`.
---@param parties integer  below 2^20
---@return string
function M.node_name(parties)
  return ("%s%s%05x"):format(uuid(true):sub(1, 25), MARK, parties)
end

--- Warns of parties that expect another number, and of ids that count twice, unless the last check has done so.
---@param client zklua.Client
---@param path string
---@param party zklua.Party
---@param arrived zklua.Arrival[]
function M.check(client, path, party, arrived)
  local others, twice, sessions = {}, {}, {}
  for _, one in ipairs(arrived) do
    local parties = tonumber(one.name:match("%-%x" .. MARK .. "(%x%x%x%x%x)$") or "", 16)
    if parties then
      others[#others + 1] = parties ~= party.parties and ("%s has %d"):format(one.id, parties) or nil
      sessions[one.id] = sessions[one.id] or one.session
      twice[one.id] = twice[one.id] or sessions[one.id] ~= one.session and not one.id:find(DEFAULT_ID) or nil
    end
  end
  local before = party.warnings
  party.warnings = {
    #others > 0 and ("barrier %s: this party has `parties` = %d, but %s; set the same `parties` in every party")
      :format(path, party.parties, name_list(others, WARNING_BYTES)),
    next(twice) ~= nil and ("barrier %s counts an id more than once: %s; give each party a unique id, and use a "
      .. "countdown if parties can restart"):format(path, name_list(sorted_keys(twice), WARNING_BYTES)) }
  for i, warning in ipairs(party.warnings) do
    if warning and warning ~= before[i] then
      client.connection:log("warning", warning)
    end
  end
end

--- Waits briefly for the task that reads the arrivals, within the caller's time limit but unaffected by it.
---@param client zklua.Client
---@param reader zklua.Task  returns their number and, if it has read them, their names
---@return integer|nil count, string names  "" or a colon and the list
function M.await(client, reader)
  local runtime = client.runtime
  local left = (runtime:waiter("wait"):limit_of_scopes() or math.huge) - runtime:now()
  local seconds = client:present_session():is_responsive() and math.max(0, math.min(READ_WAIT, left / 2)) or 0
  local _, ok, count, names = runtime:shield(reader.wait, reader, seconds)
  reader:cancel()
  return ok and count or nil, ok and names and names[1] and ": " .. name_list(names, TIMEOUT_BYTES) or ""
end

return M
