--- The nodes that have arrived at a barrier or a countdown, for warnings and for the message of a timeout.
---
--- Other clients expect a node's data to be its id, and its name to be a UUID. So the name carries what is compared,
--- and one listing shows whether any node is worth reading. RRRRRRRR-RRRR-TTTT-HHHH-HMMMMMMPPPPP has random digits, a
--- tag, a hash of the id, MARK, and the number of parties. Nodes with the same tag may share an id.
local checksum = require "zklua.base.checksum"
local name_list = require "zklua.base.name_list"
local paths = require "zklua.base.path"
local sorted_keys = require "zklua.base.sorted_keys"
local uuid = require "zklua.base.uuid"

local MARK = "ba221e"
local FIELDS = "^%x+%-%x+%-(%x+)%-(%x+%-%x)" .. MARK .. "(%x%x%x%x%x)$"
local READ_MAX = 100 -- nodes for one message
local PATIENCE = 0.5 -- seconds

---@class zklua.Arrival  one party or reporter
---@field client zklua.Client
---@field parent string  of its node
---@field id string
---@field parties integer  below 2^20
---@field shares_id boolean|nil  other nodes of this program may have the same id
---@field what string  such as "barrier /stage"
---@field advice string  for an id that counts twice
---@field logged (string|false)[]|nil  the warnings of the last check

---@alias zklua.Counts fun(name: string, stat: zklua.Stat|nil): any  `stat` is nil for a node that may not be read

local M = {}

--- Returns a unique name for a node.
---@param own zklua.Arrival
---@return string
function M.name(own)
  local runtime, hash = own.client.runtime, ("%05x"):format(checksum(own.id) % 0x100000)
  local random, tag = uuid(true):match("^(%x+%-%x+)%-(%x+)")
  runtime.arrival_tag = runtime.arrival_tag or tag
  return ("%s-%s-%s-%s%s%05x"):format(random, own.shares_id and runtime.arrival_tag or tag, hash:sub(1, 4), hash:sub(5),
    MARK, own.parties)
end

--- Returns the limit of reads that only a message needs, or nil if the server is not answering.
---@param client zklua.Client
---@param deadline number|nil
---@return zklua.CallOptions|nil
function M.patience(client, deadline)
  return client:present_session():is_responsive()
    and { deadline = math.min(client.runtime:now() + PATIENCE, deadline or math.huge) } or nil
end

--- Reads the ids of the first of these nodes, except those that are gone or that `counts` rejects.
---@param own zklua.Arrival
---@param names string[]
---@param counts zklua.Counts|nil
---@param limit zklua.CallOptions
---@return string[]|nil ids, string[] names, integer count  the count includes the nodes that were not read
function M.read(own, names, counts, limit)
  local wanted, ids, found = {}, {}, {}
  for i = 1, math.min(#names, READ_MAX) do
    wanted[i] = { "get", paths.child(own.parent, names[i]) }
  end
  local results = own.client:read_parts(wanted, limit)
  for i, result in ipairs(results or {}) do
    if result.code ~= "NONODE" and (not counts or counts(names[i], result.stat)) then
      ids[#ids + 1], found[#found + 1] = result.data ~= "" and result.data or names[i], names[i]
    end
  end
  return results and ids, found, #ids + #names - #wanted
end

--- Warns of nodes that expect another number of parties, and of ids that count more than once. It sends no request
--- if the names show neither, and does not repeat a warning.
---@param own zklua.Arrival
---@param names string[]
---@param counts zklua.Counts|nil
---@param limit zklua.CallOptions
function M.check(own, names, counts, limit)
  local suspects, tags, is_repeated = {}, {}, {}
  for _, name in ipairs(names) do
    local tag, hash = name:match(FIELDS)
    if tag then
      tags[hash] = tags[hash] or tag
      is_repeated[hash] = is_repeated[hash] or tags[hash] ~= tag
    end
  end
  for _, name in ipairs(names) do
    local tag, hash, parties = name:match(FIELDS)
    suspects[#suspects + 1] = tag and (is_repeated[hash] or tonumber(parties, 16) ~= own.parties) and name or nil
  end
  local ids, found = M.read(own, suspects, counts, limit)
  local others, twice, tag_of, before = {}, {}, {}, own.logged or {}
  for i, id in ipairs(ids or {}) do
    local tag, _, digits = found[i]:match(FIELDS)
    local parties = tonumber(digits, 16)
    others[#others + 1] = parties ~= own.parties and ("%s has %d"):format(id, parties) or nil
    tag_of[id] = tag_of[id] or tag
    twice[id] = twice[id] or tag_of[id] ~= tag or nil
  end
  own.logged = {
    #others > 0 and ("%s: the parties disagree about `parties`: %s has %d, but %s; give all the same number")
      :format(own.what, name_list({ own.id }), own.parties, name_list(others)),
    next(twice) ~= nil and ("%s counts an id more than once: %s; %s")
      :format(own.what, name_list(sorted_keys(twice)), own.advice) }
  for i, warning in ipairs(own.logged) do
    if warning and warning ~= before[i] then
      own.client.connection:log("warning", warning)
    end
  end
end

return M
