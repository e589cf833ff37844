--- How an observer knows that the first candidate leads, and is not about to step back for a preferred one.
---
--- A candidate confirms its term before it leads: it sets the ACL that its node already has, which raises `aversion`.
--- A write of the data would wake the next candidate, and make a LeaderLatch miss its turn. An ACL change fires no
--- watch, so an observer that comes too early polls. The UUID in a candidate's name ends in PROMISE if it will confirm.
---
--- Other candidates never confirm: those of other libraries, and those that cannot be sure of the admin permission.
--- Such a one counts as the leader if no preferred candidate waits, or if it stays first for GRACE.
---
--- The confirmation is only for observers. A candidate never reads it, and leads even if the server refuses it.
local acl_text = require "zklua.client.acl_text"
local acls = require "zklua.client.acl"
local nodes = require "zklua.client.nodes"
local paths = require "zklua.base.path"
local repeatable = require "zklua.client.repeatable"
local roster = require "zklua.contender.roster"

local PROMISE = "1ead1ead1ead" -- 80 random bits remain
local GRACE = 0.5 -- seconds that an observer waits for the first candidate to confirm or step back
local POLL = 0.002 -- seconds until the first poll; doubled each time

-- BADVERSION: the ACL was set before, by an operator or by an attempt whose reply was lost.
local REFUSED = { BADVERSION = true, NOAUTH = true, INVALIDACL = true, UNIMPLEMENTED = true, QUOTAEXCEEDED = true }

local M = {}

---@param name string
---@return boolean
local function promises(name)
  return name:find(PROMISE, 1, true) ~= nil
end

--- Returns the ACL of this client's nodes, or nil unless it is sure to let this client change it.
---@param client zklua.Client
---@return zklua.AclArgument|nil
local function own_acl(client)
  local encoded = client.connection.acl
  if not encoded then
    return "open"
  end
  local list = acl_text.decode(encoded)
  for _, entry in ipairs(list) do
    if entry.perms:find("a") and (entry.scheme == "world" or entry.scheme == "auth") then
      return list
    end
  end
  return nil
end

--- Returns the unique part of a new candidate's name, with the promise if the candidate can keep it.
---@param line zklua.Line
---@param id string  from dialect.new_name
---@return string
function M.promise(line, id)
  local words = line.words
  if words.prefix or not own_acl(line.client) then
    return id
  end
  local last = #words.head + (words.dashes and 36 or 32)
  return id:sub(1, last - #PROMISE) .. PROMISE .. id:sub(last + 1)
end

--- Confirms the term of our `node`.
---@param line zklua.Line
---@param node zklua.Ephemeral
---@param deadline number
---@return true|nil, string|nil message, string|nil code
function M.confirm(line, node, deadline)
  if not promises(node.name) then
    return true
  end
  local client = line.client
  local path, acl = client:resolve(node.path), acls.encode(own_acl(client))
  local stat, message, code = nodes.ask(client, "set_acl", node.path, { deadline = deadline }, nil, false,
    function(link, limit, fail_fast)
      ---@cast link zklua.core.Client
      return repeatable.mark(link, link:set_acl(path, acl, 0, limit, fail_fast))
    end)
  if stat or REFUSED[code] then
    return true
  end
  return nil, message, code == "NONODE" and "LOST" or code
end

--- Waits for the first candidate to confirm or leave. Returns "leads", "left", "stays" after GRACE, or "early" if the
--- deadline comes before that.
---@param line zklua.Line
---@param first zklua.Contender
---@param deadline number
---@return string|nil outcome, string|nil message, string|nil code
local function await(line, first, deadline)
  local runtime, pause = line.client.runtime, POLL
  local doubt = line._doubt
  if not (doubt and doubt.path == first.path and doubt.token == first.token) then
    doubt = { path = first.path, token = first.token, ends = runtime:now() + GRACE }
    line._doubt = doubt -- so that only one call waits for the same candidate
  end
  while runtime:now() < doubt.ends do
    pause = math.min(pause, doubt.ends - runtime:now())
    if runtime:now() + 2 * pause >= deadline then
      return "early"
    end
    local ok, message, code = runtime:sleep(pause)
    local stat
    if ok then
      stat, message, code = line.client:exists(first.path, { deadline = deadline })
    end
    if stat == nil then
      return nil, message, code
    elseif not stat or stat.czxid ~= first.token then
      return "left"
    elseif stat.aversion ~= 0 then
      return "leads"
    end
    pause = 2 * pause
  end
  return "stays"
end

--- Returns the outcome for the first candidate, as `await` does.
---@param line zklua.Line
---@param first zklua.Contender
---@param stat zklua.Stat  of its node
---@param deadline number
---@return string|nil outcome, string|nil message, string|nil code
local function judge(line, first, stat, deadline)
  local name = paths.name(first.path)
  if stat.aversion ~= 0 or line.words.prefix then -- a custom prefix has no priorities
    return "leads"
  elseif promises(name) then
    local outcome, message, code = await(line, first, deadline)
    if outcome ~= "stays" then
      return outcome, message, code
    end
  end
  local outranked, message, code = line:is_outranked({ name = name, czxid = first.token }, deadline)
  if not outranked then
    return outranked == false and "leads" or code == "NONODE" and "left" or nil, message, code
  elseif promises(name) then
    return "stays"
  end
  local outcome
  outcome, message, code = await(line, first, deadline)
  return outcome == "stays" and "leads" or outcome, message, code
end

--- Returns the leader, or false. `watch` is set when that may have changed, unless the second result is true: then
--- the first candidate has not confirmed, and the caller has to ask again later.
---@param line zklua.Line
---@param deadline number
---@param watch zklua.Event|nil
---@return zklua.Contender|false|nil leader, string|true|nil message, string|nil code
function M.leader(line, deadline, watch)
  while true do
    local first, stat, code = roster.first(line, deadline, watch)
    if not first then
      return first, stat --[[@as string|nil]], code
    end
    local outcome, message, why = judge(line, first, stat --[[@as zklua.Stat]], deadline)
    if outcome == "leads" then
      return first
    elseif watch then
      line.client:unwatch(first.path, "data", watch)
    end
    if not outcome then
      return nil, message, why
    elseif outcome == "stays" then
      return false, watch and true
    elseif outcome == "early" and watch then
      return nil, "TIMEOUT: the leader did not change before the timeout", "TIMEOUT"
    elseif outcome == "early" then
      return not promises(paths.name(first.path)) and first
    end
  end
end

return M
