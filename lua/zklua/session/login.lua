--- Logging in by SASL, on each connection before anything else: the mechanisms are in src/sasl, and the core
--- carries their tokens.
---
--- Options are those of zk.connect's `sasl`. Files that they name are read for each connection, so that a
--- password or a keytab may change meanwhile; what is in them never becomes a string here.
local check = require "zklua.base.check"
local core = require "zklua.core"
local sorted_keys = require "zklua.base.sorted_keys"
local wrong = require "zklua.base.wrong"

local M = {}

local KINDS = {
  mechanism = "string", user = "string", password = "string", keytab = "string", principal = "string",
  tickets = "string", service = "string", jaas = "string", section = "string", required = "boolean",
}

--- Their names, sorted.
M.NAMES = sorted_keys(KINDS)

local DIGEST, KERBEROS = "DIGEST-MD5", "GSSAPI"
local FIPS = ". For DIGEST-MD5, Apache ZooKeeper 3.9.6 and later need fips-mode=false in zoo.cfg"

--- What a mechanism takes; a JAAS file says it all.
local TAKES = {
  [DIGEST] = { user = true, password = true },
  [KERBEROS] = { keytab = true, principal = true, tickets = true },
  jaas = { jaas = true, section = true },
}
local ANY = { mechanism = true, service = true, required = true }

--- The options as a table; raises for what is none of them.
---@param options true|table
function M.options(options)
  if options == true then
    return {}
  end
  check.value(options, "boolean|table", "sasl")
  check.options(options, KINDS)
  local mechanism = options.mechanism
  if mechanism and not (mechanism == DIGEST or mechanism == KERBEROS) then
    wrong(('sasl.mechanism must be "%s" or "%s", not %q'):format(DIGEST, KERBEROS, mechanism))
  end
  local way = options.jaas and "jaas" or mechanism or (options.user or options.password) and DIGEST or KERBEROS
  for _, name in ipairs(M.NAMES) do
    if options[name] ~= nil and not (TAKES[way][name] or ANY[name]) then
      wrong(("sasl.%s cannot be used with %s")
        :format(name, way == "jaas" and "sasl.jaas; set it in the JAAS file" or way))
    end
  end
  if way == DIGEST and not (options.user and options.password) then
    wrong("sasl requires user and password for " .. DIGEST)
  end
  return options
end

--- Returns the argument of core.sasl.
---@param options table  from M.options
---@param host string|nil  the server's name, as Kerberos knows it
---@return table
function M.exchange_options(options, host)
  return {
    mechanism = options.mechanism or not options.user and KERBEROS or nil,
    user = options.user, password = options.password, keytab = options.keytab, principal = options.principal,
    tickets = options.tickets, service = options.service, jaas = options.jaas, section = options.section,
    host = host,
  }
end

-- One login -----------------------------------------------------------------------

local Login = {}
Login.__index = Login

--- For one connection.
---@param scheduler table
---@param options table  from M.options
---@param host string  the server's name, as Kerberos knows it
function M.new(scheduler, options, host)
  return setmetatable({ scheduler = scheduler, options = options, host = host, exchange = nil, over = false }, Login)
end

-- Parks while a thread asks a KDC, unless nobody wants the connection any more.
local function step(self, token, link)
  local pause = 0.001
  self.exchange:begin(token)
  while self.exchange:busy() do
    link.failure = "SASL authentication is waiting for a KDC that does not respond: check /etc/krb5.conf"
    self.scheduler.sleep(pause)
    pause = math.min(pause * 2, 0.03)
    if link.dropped then
      self.exchange:close() -- the thread tidies up when it is done
      return "dropped"
    end
  end
  return self.exchange:result()
end

--- What becomes of the server's `token`, nil for none, which answers token number `round`: "more" and the next
--- one; "done"; "failed" and why; "unreachable" and why, if it may be different soon. Parks.
---@param link table  `dropped`: nobody wants this any more; its `failure` says what it waits for
function Login:answer(round, token, link)
  if round == 1 and not token then
    if self.options.required == false then
      return "done"
    end
    return "failed", "the server does not support SASL; set required = false to connect without authentication"
      .. (self.awaits_challenge and FIPS or "") -- such a server replies so with allowSaslFailedClients
  elseif self.over then
    return "done" -- Kerberos is content, and a server says so once more
  elseif round == 0 then
    local message
    self.exchange, message = core.sasl(M.exchange_options(self.options, self.host))
    if not self.exchange then
      return "failed", message
    end
  end
  local state, answer = step(self, token, link)
  self.awaits_challenge = round == 0 and (answer or "") == "" -- only DIGEST-MD5 starts with an empty token
  if state == "done" and answer then
    self.over = true
    return "more", answer
  end
  return state, answer
end

--- Why a server may have refused, as what it does.
function Login:refusal()
  local options = self.options
  if self.awaits_challenge then
    return "the server rejected DIGEST-MD5 before it asked for the password: check whether it requires Kerberos" .. FIPS
  elseif options.user then
    return ("the server rejected user %s: wrong password or unknown user"):format(options.user)
  elseif options.jaas then
    return ("the server rejected the credentials in %s: check the password and the server log"):format(options.jaas)
  end
  return ("the server rejected the credentials%s; check the server log")
    :format(options.principal and " of " .. options.principal or "")
end

return M
