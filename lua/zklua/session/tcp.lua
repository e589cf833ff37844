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

-- Seconds to connect to a remembered address. It may be silent because the server has moved, and a slow lookup may have
-- the new one by the next attempt. The time doubles with each timeout in a row, in case the network is slow too.
local REMEMBERED_DIAL = 1.0

local Tcp = {}
Tcp.__index = Tcp

local M = {}

--- `owner.options.tls` is what is asked of TLS; who has no options has what the user's files say.
function M.transport(runtime, endpoint, owner)
  local host, port = connect_string.split(endpoint)
  local self = setmetatable({
    runtime = runtime, scheduler = runtime.scheduler, endpoint = endpoint, host = host, port = port,
    sasl = owner.options and owner.options.sasl, dial_seconds = REMEMBERED_DIAL,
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

function Tcp:connect(deadline, link)
  local context, addresses, message
  if self.tls then -- before anybody is asked: without its files there is no use in that
    context, message = tls.context(self.runtime, self.tls)
    if not context then
      return nil, message, "HOPELESS"
    end
  end
  addresses, message = self.scheduler.resolve(self.host, deadline)
  if not addresses then
    return nil, message
  end
  local first, stream = self.assign_address and self.assign_address(addresses) or 0, nil
  local dial_until, code = deadline, nil
  if addresses.is_remembered then
    dial_until = math.min(deadline, self.scheduler.now() + self.dial_seconds)
  end
  for i = first, first + #addresses - 1 do
    local address = { host = addresses[i % #addresses + 1], port = self.port }
    stream, message, code = self.scheduler.connect(address, dial_until)
    if stream and context then
      stream, message = secure(self, context, stream, deadline)
    end
    if stream and self.claim and not (link.dropped or link.is_probe) then
      self.claim(address.host)
    end
    if stream or link.dropped or link.is_probe then -- a probe must not fall back to the server that it is to replace
      break
    end
  end
  self.dial_seconds = code == "TIMEOUT" and 2 * self.dial_seconds or REMEMBERED_DIAL
  return stream, message
end

function Tcp:login()
  return logins.new(self.scheduler, self.sasl, self.host)
end

function Tcp.stopped() end

return M
