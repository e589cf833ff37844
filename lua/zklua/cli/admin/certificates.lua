--- When the certificate of a server expires. It is asked by the beginning of a handshake: so it does not matter who has
--- signed it, whether clients have to show one, or whether its file is ours to read and for Java alone.
--- The other TLS dates come from a zklua server's reply to `srvr`.
local connect_string = require "zklua.session.connect_string"
local reasons = require "zklua.base.reasons"
local reports = require "zklua.cli.admin.reports"
local servers = require "zklua.session.servers"
local small_file = require "zklua.cli.admin.small_file"
local tls = require "zklua.session.tls"
local words = require "zklua.cli.admin.words"
local zoo_cfg = require "zklua.cli.admin.zoo_cfg"

local M = {}

local SECONDS = 2 -- for one handshake

-- Goes on with a handshake until a certificate is there.
local function listen(connection, stream, deadline)
  connection:feed()
  while true do
    local records, expires = connection:output(), connection:about().expires
    if expires or connection:state() ~= "handshake" or records and not stream:write(records) then
      return expires
    end
    records = stream:read(deadline)
    if not records then
      return nil
    end
    connection:feed(records)
  end
end

--- In seconds since 1970; nil: it shows none, or there is no OpenSSL here.
---@param runtime table
---@param host string
---@param port integer
---@return number|nil
---@return boolean|nil is_expiring
function M.shown(runtime, host, port)
  local deadline, scheduler = runtime:now() + SECONDS, runtime.scheduler
  local context = tls.context(runtime, { verify = false })
  local addresses = context and scheduler.resolve(host, deadline)
  local stream = addresses and scheduler.connect({ host = addresses[1], port = port }, deadline)
  if not stream then
    return nil
  end
  local connection = context:connection(host)
  local expires = listen(connection, stream, deadline)
  local is_expiring = connection:about().is_expiring
  connection:close()
  stream:close()
  return expires, is_expiring
end

-- Of a zoo.cfg, or of what a server says of it; false: there is none.
local function port_of(value)
  local port = tonumber(value) or 0
  return port >= 1 and port <= 65535 and math.floor(port)
end

--- The same of a server that is reached at `endpoint`, with or without TLS; false: it speaks none.
---@param runtime table
---@param endpoint string  as connect_string.parse writes them
---@param conf table|nil  what it says to `conf`
---@return number|false|nil
---@return boolean|nil is_expiring
function M.of_server(runtime, endpoint, conf)
  if connect_string.kind(endpoint) ~= "tcp" then
    return false
  end
  local host, port = connect_string.split(endpoint)
  if not connect_string.is_secure(endpoint) then
    port = conf and port_of(conf.secureClientPort)
  end
  if not port then
    return port
  end
  return M.shown(runtime, host, port)
end

-- The command line of the `zklua server` of a directory, or "".
local function command_line(directory)
  local pid = (small_file(directory .. "/version-2/zklua.lock") or ""):match("^%S+ (%d+)")
  return pid and small_file("/proc/" .. pid .. "/cmdline") or ""
end

local ANY = { ["*"] = true, ["0.0.0.0"] = true, ["::"] = true, ["[::]"] = true }

-- Returns where this host reaches the TLS port of a directory's server. The port is false if there is none.
local function secure_address(directory)
  local config, host, port = directory.config, nil, nil
  if config then
    host, port = config.secureClientPortAddress, config.secureClientPort
  else
    host, port = command_line(directory.where):match("%z%-%-listen%z[^%z]-tls:([^%z,]+):(%d+)")
  end
  return ANY[host or "*"] and "127.0.0.1" or host:gsub("[%[%]]", ""), port_of(port)
end

--- The same of the server that runs on a directory of this machine.
---@param directory zklua.admin.Files
---@return number|false|nil
---@return boolean|nil is_expiring
function M.of_directory(runtime, directory)
  local host, port = secure_address(directory)
  if port then
    return M.shown(runtime, host, port)
  elseif directory.config ~= nil then
    return false
  end
  return nil -- nobody knows what it runs with
end

local function requires_certificate(directory)
  if directory.config then
    return (directory.config["ssl.clientAuth"] or "need"):lower() == "need"
  end
  return command_line(directory.where):find("%z%-%-ca%z") ~= nil
end

--- Asks the zklua server that runs on a directory for its near TLS dates. Returns false if it has no TLS port, and nil
--- if it does not answer or serve, or requires a client certificate and there is none.
---@param runtime table
---@param directory zklua.admin.Files
---@return zklua.admin.TlsDate[]|{ is_rejected: true }|false|nil
function M.expiring(runtime, directory)
  local host, port = secure_address(directory)
  if not (directory.runs_zklua or port and not directory.config) then
    return false
  end
  local endpoint = directory.config and zoo_cfg.client_endpoint(directory.config)
    or port and (host:find(":") and "tls:[%s]:%d" or "tls:%s:%d"):format(host, port)
  local own = servers.options("tls", runtime.scheduler.machine) or {}
  if not endpoint or connect_string.is_secure(endpoint) and not own.cert and requires_certificate(directory) then
    return nil
  end
  local text, message = words.ask(runtime, endpoint, "srvr", SECONDS,
    { cert = own.cert, key = own.key, password = own.password, verify = false }) -- a certificate rarely names 127.0.0.1
  local srvr = reports.srvr(text or "")
  if (message or ""):find(reasons.TLS_EXPIRED, 1, true) then
    return { is_rejected = true }
  elseif port or directory.config.sslQuorum == "true" then
    return srvr.mode and (srvr.expiring or {})
  end
  return srvr.expiring or false
end

return M
