--- Failures as people read them: `nil, message, CODE`, the message one sentence that names the
--- code, the path, the operation, and what to do where that helps.
local core = require "zklua.core"
local paths = require "zklua.base.path"
local reasons = require "zklua.base.reasons"
local wrong = require "zklua.base.wrong"

local M = {}

--- Codes that no server sends and the core does not know.
local OURS = {
  "TIMEOUT", "CANCELLED", "CLOSED", "NOTCONNECTED", "BUSY", "LOST", "EMPTY", "FULL", "FOREIGN",
  "BADDATA", "LIMIT", "EXHAUSTED", "COMMANDFAILED", "READONLY",
}

--- After these the connection comes back by itself, and the same can be asked again, here or of the
--- next server.
M.PASSING = { CONNECTIONLOSS = true, SESSIONMOVED = true, THROTTLEDOP = true,
  REQUESTTIMEOUT = true, NOTREADONLY = true }

local WRITES = {
  create = true, set = true, delete = true, set_acl = true, transaction = true, reconfig = true,
}

local UNCERTAINTY = "; the write may have been applied"

--- The advice for UNIMPLEMENTED from `reconfig`.
M.RECONFIG_SERVERS = "it requires an ensemble whose leader runs zklua, or Apache ZooKeeper 3.5 or later; "
  .. "see docs/operating/membership.md"

--- The advice for RECONFIGDISABLED.
M.ENABLE_RECONFIG = "set reconfigEnabled=true in every zoo.cfg, or change the server.N entries with a rolling restart; "
  .. "see docs/operating/membership.md"

--- The advice for AUTHFAILED with a scheme other than digest. cli/shell/advice.lua extends it.
M.CHECK_SCHEME = "check that the server supports the scheme"

-- {path}, {parent}, {op} and {detail} are filled in; a function chooses by operation and detail.
local SENTENCES = {
  NONODE = function(op)
    return op == "create" and "parent {parent} of {path} does not exist ({op})"
      or "{path} does not exist ({op})"
  end,
  NODEEXISTS = "{path} already exists ({op})",
  BADVERSION = function(op, version)
    return ("{path} does not have the expected %sversion%s ({op})"):format(
      op == "set_acl" and "ACL " or op == "reconfig" and "configuration " or "data ", version and " {detail}" or "")
  end,
  NOTEMPTY = "{path} has children ({op})",
  NOAUTH = "permission denied for {path} ({op})",
  INVALIDACL = function(_, fault)
    return "the server rejected the ACL for {path} ({op})" .. (fault and ": {detail}" or "")
  end,
  NOCHILDRENFOREPHEMERALS =
    "{parent}, the parent of {path}, is ephemeral and cannot have children ({op})",
  NOTREADONLY = "the server is read-only because it is partitioned from its ensemble ({op} {path}); retry later",
  QUOTAEXCEEDED = "a quota for {path} or the server's memory limit is exceeded ({op}); delete nodes or raise the limit",
  UNIMPLEMENTED = function(op, feature)
    if feature == "ttl" then
      return "TTL nodes are not enabled on the server ({op} {path}); set extendedTypesEnabled=true on every server"
    end
    return "the server does not support this operation ({op} {path})"
      .. (op == "reconfig" and "; " .. M.RECONFIG_SERVERS or "")
  end,
  CONNECTIONLOSS = "the connection was lost before the reply arrived ({op} {path})",
  TIMEOUT = reasons.NO_REPLY .. " ({op} {path})",
  CANCELLED = "the task was cancelled ({op} {path})",
  NOTCONNECTED = function(_, attempt)
    if attempt == "retry" then
      return "the connection was lost before the reply arrived, and the request could not be sent again ({op} {path})"
    end
    return "not connected; the request was not sent ({op} {path})"
  end,
  CLOSED = "the client was closed ({op} {path})",
  SESSIONEXPIRED = "the session has expired ({op} {path})",
  BADARGUMENTS = function(op)
    return op == "read_many" and "the server rejected the reads ({op} {path}): Apache ZooKeeper 3.9.7 and later allow "
      .. "1,000 reads (multiRead.maxOps) and 64 MiB (multiRead.maxResponseBytes) by default; read fewer nodes in one "
      .. "call, or raise those limits" or "the server rejected the path {path} or another argument as invalid ({op})"
  end,
  SESSIONMOVED = "the session moved to another server ({op} {path})",
  AUTHFAILED = function(_, scheme)
    return "authentication failed{scheme} ({op} {path})" .. (scheme == nil and "" or scheme == "digest"
      and "; check the user name and password" or "; " .. M.CHECK_SCHEME)
  end,
  SESSIONCLOSEDREQUIRESASLAUTH = "the server requires authentication ({op} {path})",
  MARSHALLINGERROR = "the request or its reply is malformed or too large ({op} {path}); "
    .. "check its size against the servers' jute.maxbuffer, and that their data is the same (zklua status)",
  LIMIT = "the request exceeds request_max, the client's jute.maxbuffer, or too many are pending ({op} {path})",
  TOOLARGE = function(_, limit)
    return "the reply is too large" .. (limit and ": the client's limit is {detail} bytes" or "")
      .. " ({op} {path}); raise reply_max of zk.connect, the equivalent of a Java client's jute.maxbuffer"
  end,
  READONLY = "--readonly does not allow writes ({op} {path})",
  NOMEM = "out of memory ({op} {path})",
  THROTTLEDOP = "the server is overloaded ({op} {path}); try again later",
  RECONFIGDISABLED = "dynamic reconfiguration is not available ({op} {path}); " .. M.ENABLE_RECONFIG,
}

--- Advice that names functions and options of the library, by code, or by code and operation. Advice for one operation
--- is omitted in a transaction, whose operations lack those options. cli/shell/advice.lua has the same keys.
---@type table<string, string>
M.ADVICE = {
  ["NONODE create"] = "use parents=true to create it",
  ["NONODE set"] = "use create=true to create it",
  ["NONODE delete"] = "use missing_ok=true to ignore missing nodes",
  ["NOTEMPTY delete"] = "use recursive=true to delete them too",
  BADVERSION = "read it again and retry, or use update",
  NOAUTH = "check the ACL with get_acl, or authenticate with add_auth",
  INVALIDACL = '"auth" and "creator" require authentication (add_auth, or auth or sasl of zk.connect); '
    .. "other schemes must be enabled on the server",
  SESSIONCLOSEDREQUIRESASLAUTH = "use the auth or sasl option of zk.connect",
}

-- The codes of a write that was never sent (the first line), or that the server refused.
local NOT_APPLIED = {
  NOTCONNECTED = true, LIMIT = true, NOMEM = true, READONLY = true,
  NONODE = true, NODEEXISTS = true, BADVERSION = true, NOTEMPTY = true, NOCHILDRENFOREPHEMERALS = true,
  NOAUTH = true, INVALIDACL = true, SESSIONCLOSEDREQUIRESASLAUTH = true, QUOTAEXCEEDED = true, BADARGUMENTS = true,
  UNIMPLEMENTED = true, EPHEMERALONLOCALSESSION = true, RUNTIMEINCONSISTENCY = true,
  SESSIONMOVED = true, THROTTLEDOP = true, NOTREADONLY = true,
  RECONFIGDISABLED = true, RECONFIGINPROGRESS = true, NEWCONFIGNOQUORUM = true,
}

--- Whether a write that failed with `code` may have been applied. That holds unless it was certainly refused or never
--- sent: an interrupted call can have any code, so those cannot be listed.
---@param code string|nil  nil for success
---@return boolean
function M.is_outcome_unknown(code)
  return code ~= nil and not NOT_APPLIED[code]
end

--- Returns the end of the message for a write whose outcome is unknown; otherwise an empty string.
---@param code string
---@param op string
---@return string
function M.uncertainty(code, op)
  return WRITES[op] and M.is_outcome_unknown(code) and UNCERTAINTY or ""
end

--- Returns a message without the warning of `uncertainty`, and whether it had that warning.
---@param message string
---@return string, boolean
function M.without_uncertainty(message)
  local rest, count = message:gsub(UNCERTAINTY, "")
  return rest, count > 0
end

--- Adds that warning to the failure of a call that has sent a write in an earlier step, unless it is there.
---@param message string
---@return string
function M.with_uncertainty(message)
  return message:find(UNCERTAINTY, 1, true) and message or message .. UNCERTAINTY
end

--- The sentence for a code.
---@param code string
---@param op string  the name of the method
---@param path string|nil
---@param detail string|number|table|nil  by code: the expected version, the scheme of AUTHFAILED, the limit of
---  TOOLARGE, "ttl" for UNIMPLEMENTED, "retry" for NOTCONNECTED, or what acl_rejection.explain returns
---@param inside boolean|nil  it is an operation of a transaction
function M.message(code, op, path, detail, inside)
  local fault = type(detail) == "table" and detail or nil
  detail = fault and fault.text or detail
  local sentence = SENTENCES[code] or "{op} {path} failed"
  if type(sentence) == "function" then
    sentence = sentence(op, detail)
  end
  local fields = {
    op = op,
    path = path or "",
    parent = path and paths.parent(path) or "",
    detail = tostring(detail),
    -- Who writes scheme:id where the scheme belongs has a password in it.
    scheme = detail and (" for scheme %s"):format(tostring(detail):match("^[^:]*")) or "",
  }
  local text = sentence:gsub("{(%a+)}", fields):gsub(" %)", ")"):gsub("  ", " ")
  local advice = not inside and M.ADVICE[code .. " " .. op] or not (fault and fault.is_certain) and M.ADVICE[code]
  return code .. ": " .. text .. M.uncertainty(code, op) .. (advice and "; " .. advice or "")
end

--- Every code as codes.NAME == "NAME"; a name that does not exist raises.
M.codes = {}
for name in pairs(core.codes) do
  M.codes[name] = name
end
for _, name in ipairs(OURS) do
  M.codes[name] = name
end
setmetatable(M.codes, {
  __index = function(_, name)
    wrong(("unknown error code %s"):format(tostring(name)))
  end,
  __newindex = function()
    wrong("zk.code is read-only")
  end,
})

--- The first CODE in the text of an error: at its beginning, or behind what others have put there.
function M.code_of(failure)
  for name in (": " .. tostring(failure)):gmatch(": (%u+)%f[:]") do
    if rawget(M.codes, name) then
      return name
    end
  end
  return nil
end

return M
