--- `host:port` -- a server anywhere. Its name is looked up for every attempt, which begins with the
--- address that `assign_address` picks (server_list.lua) and tries the others if that fails. What a transport has to
--- offer stands in driver.lua.
---
--- `tls:host:port` is the same through TLS. The keepalive thread has its own copy of these rules, and of login.lua's:
--- src/lua/keepalive_link.c.
local connect_string = require "zklua.session.connect_string"
local logins = require "zklua.session.login"
local servers = require "zklua.session.servers"
local tls = require "zklua.session.tls"

-- Seconds to connect to a remembered address, which may be silent because the server has moved. After that an attempt
-- checks its lookup again if that was slow, and otherwise fails.
local REMEMBERED_DIAL = 0.5

local Tcp = {}
Tcp.__index = Tcp

local M = {}

--- `owner.options.tls` is what is asked of TLS; who has no options has what the user's files say.
function M.transport(runtime, endpoint, owner)
  local host, port = connect_string.split(endpoint)
  local self = setmetatable({
    runtime = runtime, scheduler = runtime.scheduler, endpoint = endpoint, host = host, port = port,
    sasl = owner.options and owner.options.sasl, logger = owner.log and owner or runtime,
  }, Tcp)
  if connect_string.is_secure(endpoint) then
    self.tls = owner.options and owner.options.tls or servers.options("tls", runtime.scheduler.machine) or {}
  end
  return self
end

-- A stream through TLS, or nil and why there is none.
local function secure(self, context, stream, deadline)
  local connection = context:connection(self.tls.server_name or self.host, self.earlier)
  local secured, message = tls.open(connection, stream, deadline)
  self.earlier = secured and connection or self.earlier
  return secured, message
end

--- Spreads a crowd over time.
function Tcp:pause(not_before)
  local seconds = not_before - self.scheduler.now()
  if seconds > 0 then
    self.scheduler.sleep(seconds)
  end
end

-- Logs that a lookup has failed. A slow one is followed for as long as the link exists.
---@param self table
---@param addresses zklua.Addresses|nil
---@param address string  the one in use
---@param link table
local function report(self, addresses, address, link)
  while addresses and addresses.poll and not link.dropped do
    self.scheduler.sleep(REMEMBERED_DIAL)
    addresses = addresses.poll()
  end
  if addresses and addresses.should_warn then
    local message = ("cannot resolve host name %s; using its last known address %s"):format(self.host, address)
    self.logger:log("warning", message)
  end
end

-- Tries each address once.
---@param self table
---@param addresses zklua.Addresses
---@param context table|nil  of TLS
---@param deadline number
---@param link table
---@return table|nil stream
---@return string|nil message
---@return boolean|nil is_silent  an address has not accepted the connection in time
local function dial(self, addresses, context, deadline, link)
  local first = self.assign_address and self.assign_address(addresses) or 0
  local dial_until = addresses.is_remembered and math.min(deadline, self.scheduler.now() + REMEMBERED_DIAL) or deadline
  if addresses.should_warn then
    report(self, addresses, addresses[first % #addresses + 1], link)
  end
  local stream, message, code
  for i = first, first + #addresses - 1 do
    local address = { host = addresses[i % #addresses + 1], port = self.port }
    stream, message, code = self.scheduler.connect(address, dial_until)
    if stream and context then
      stream, message = secure(self, context, stream, deadline)
    end
    if stream and self.claim and not (link.dropped or link.is_probe) then
      self.claim(address.host)
    end
    if stream and addresses.poll then
      self.scheduler.daemon(report, self, addresses, address.host, link)
    end
    -- A probe must not fall back to the server that it is to replace.
    if stream or code == "TIMEOUT" and addresses.is_remembered or link.dropped or link.is_probe then
      break
    end
  end
  return stream, message, code == "TIMEOUT"
end

function Tcp:connect(deadline, link)
  local context, addresses, stream, message, is_silent
  if self.tls then -- before anybody is asked: without its files there is no use in that
    context, message = tls.context(self.runtime, self.tls)
    if not context then
      return nil, message, "HOPELESS"
    end
  end
  addresses, message = self.scheduler.resolve(self.host, deadline, link.session)
  while addresses and addresses[1] do
    stream, message, is_silent = dial(self, addresses, context, deadline, link)
    local is_wanted = is_silent and not link.dropped and self.scheduler.now() < deadline
    addresses = is_wanted and addresses.poll and addresses.poll() or nil
  end
  return stream, message
end

function Tcp:login()
  return logins.new(self.scheduler, self.sasl, self.host)
end

function Tcp.stopped() end

return M
