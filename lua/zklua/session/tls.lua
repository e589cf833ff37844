--- TLS over the streams of a scheduler, whichever: OpenSSL between two pieces of memory (src/tls).
---
--- Options are those of zk.connect's `tls`. What they name is read when a server is reached, so that a
--- file which is missing now may be there for the next attempt.
local check = require "zklua.base.check"
local core = require "zklua.core"
local reasons = require "zklua.base.reasons"
local sorted_keys = require "zklua.base.sorted_keys"
local wrong = require "zklua.base.wrong"

local M = {}

local KINDS = {
  ca = "string", ca_password = "string", cert = "string", key = "string", password = "string",
  server_name = "string", verify = "boolean", ciphers = "string", min_version = "string|number",
}

--- Their names, sorted.
M.NAMES = sorted_keys(KINDS)

local VERSIONS = { ["1.0"] = 10, ["1.1"] = 11, ["1.2"] = 12, ["1.3"] = 13 }

local function version_of(value)
  return VERSIONS[type(value) == "number" and ("%.1f"):format(value) or value]
end

--- The options as a table; raises for what is none of them.
---@param options true|table
function M.options(options)
  if options == true then
    return {}
  end
  check.value(options, "boolean|table", "tls")
  check.options(options, KINDS)
  if options.min_version and not version_of(options.min_version) then
    wrong(('tls.min_version must be "1.2" or "1.3", or for old servers "1.0" or "1.1", not %q')
      :format(tostring(options.min_version)))
  elseif options.server_name == "" then
    wrong("tls.server_name must not be empty; to skip certificate verification, use verify = false")
  elseif options.key and not options.cert then
    wrong("tls.key requires tls.cert, the certificate for that key")
  end
  return options
end

--- Raises for a setting that has no effect. Only for a program's own table: the environment and rc.lua hold defaults.
---@param options table|boolean|nil
function M.check_effect(options)
  if type(options) ~= "table" then
    return
  elseif options.ca and options.verify == false then
    wrong("tls.ca has no effect with verify = false, which accepts any certificate: remove one of them")
  elseif (options.ca_password or "") ~= "" and not options.ca then
    wrong("tls.ca_password has no effect without tls.ca: add the trust store, or remove the password")
  elseif (options.password or "") ~= "" and not (options.cert or options.ca) then
    wrong("tls.password has no effect without tls.cert or tls.ca: add that file, or remove the password")
  end
end

--- Reads the files into a context that is not shared. Returns it, or nil and a message.
---@param options table  from M.options
---@return userdata|nil, string|nil
function M.new_context(options)
  return core.tls({
    ca = options.ca, ca_password = options.ca_password or options.password, cert = options.cert,
    key = options.key, password = options.password, ciphers = options.ciphers,
    min_version = options.min_version and version_of(options.min_version),
    verify = options.verify == false and "unchecked" or "required",
  })
end

--- What connections with the same options share: what is in the files. OpenSSL takes longer to read the system's
--- authorities than to shake hands. Nil, and what is wrong with a file, or that there is no OpenSSL.
---@param runtime table
---@param options table  from M.options
function M.context(runtime, options)
  local words = {}
  for i, name in ipairs(M.NAMES) do
    words[i] = tostring(options[name])
  end
  local key = table.concat(words, "\0")
  local context = runtime.tls_contexts[key]
  local ok, message
  if context then
    ok, message = context:refresh()
    if not ok then
      runtime:log("warning", ("tls: %s; continuing with the previously loaded files"):format(message))
    end
  else
    context, message = M.new_context(options)
    if not context then
      return nil, message
    end
    runtime.tls_contexts[key] = context
  end
  return context
end

-- What to do about a failed handshake, by the cause that tls:state() returns.
local ADVICE = {
  untrusted = "set tls.ca or ZKLUA_TLS_CA to that CA's certificate file",
  expired = "renew the server's certificate, or check this host's clock",
  self_signed = "to trust it, set tls.ca or ZKLUA_TLS_CA to its file",
  no_host = "with Java's keytool, add one with -ext san=dns:HOST",
  wrong_host = "connect to one of the certificate's names, or set tls.server_name or ZKLUA_TLS_SERVER_NAME to one",
  certificate_required = "set tls.cert and tls.key, or ZKLUA_TLS_CERT and ZKLUA_TLS_KEY",
}

local function advise(why, cause)
  return ADVICE[cause] and why .. "; " .. ADVICE[cause] or why
end

-- A stream -------------------------------------------------------------------

local Stream = {}
Stream.__index = Stream

-- The engine's words for the peer. A writer that is at it must not be cut in two, and takes them along.
local function answer(self)
  local records = not self.writing and self.tls:output()
  if records then
    self.inner:write_last(records)
  end
end

--- As a scheduler's.
function Stream:read(deadline)
  while true do
    if self.early ~= "" then
      local bytes = self.early
      self.early = ""
      return bytes
    end
    local state, why, cause = self.tls:state()
    if state == "failed" then
      answer(self)
      return nil, advise(why, cause), "REFUSED"
    elseif state == "ended" then
      return nil, reasons.PEER_CLOSED, "EOF"
    end
    local records, message, code = self.inner:read(deadline)
    if not records then
      return nil, message, code
    end
    self.early = self.tls:feed(records)
  end
end

function Stream:write(bytes)
  local taken = 0
  while taken < #bytes do
    local before = taken
    taken = self.tls:write(bytes, taken)
    local records = self.tls:output()
    if not records or taken == before then
      local _, why = self.tls:state()
      return nil, why or reasons.PEER_CLOSED, why and "REFUSED" or "IO"
    end
    self.writing = true
    local ok, message, code = self.inner:write(records)
    self.writing = false
    if not ok then
      return nil, message, code
    end
  end
  return true
end

function Stream:has_ended()
  return self.inner.has_ended ~= nil and self.inner:has_ended()
end

function Stream:write_last(bytes)
  self.tls:write(bytes)
  local records = self.tls:output()
  if records then
    self.inner:write_last(records)
  end
end

function Stream:drain(seconds)
  self.inner:drain(seconds)
end

function Stream:close()
  if not self.closed then
    self.closed = true
    self.tls:finish()
    answer(self)
    self.inner:close()
  end
end

-- The handshake ----------------------------------------------------------------

local NO_TLS = "; check that this is the server's TLS port"

-- What stands behind the name of a server that has not gone on with it.
local function unfinished(message, code)
  if code == "TIMEOUT" then
    return "no response during the TLS handshake" .. NO_TLS, code
  elseif code == "EOF" or message == reasons.PEER_RESET then
    return "closed the connection during the TLS handshake" .. NO_TLS, "CONNECT"
  end
  return message, code
end

local function shake_hands(stream, tls, deadline)
  local early = tls:feed()
  while true do
    local records = tls:output()
    local ok, message, code = true, nil, nil
    if records then
      ok, message, code = stream:write(records)
    end
    local state, why, cause = tls:state()
    if state == "failed" then
      return nil, advise(why, cause), "CONNECT"
    elseif not ok then
      return nil, unfinished(message, code)
    elseif state ~= "handshake" then
      return early
    end
    records, message, code = stream:read(deadline)
    if not records then
      return nil, unfinished(message, code)
    end
    early = tls:feed(records)
  end
end

--- A stream through TLS over `stream`, which is closed where there will be none: nil, message, CODE.
---@param tls userdata  a connection of a context
---@param stream table  a scheduler's
---@param deadline number
function M.open(tls, stream, deadline)
  local early, message, code = shake_hands(stream, tls, deadline)
  if not early then
    stream:close()
    return nil, message, code
  end
  return setmetatable({ inner = stream, tls = tls, early = early, writing = false, closed = false }, Stream)
end

return M
