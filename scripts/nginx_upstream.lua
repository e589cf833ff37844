-- Keeps an upstream block in step with a service, for an nginx without Lua.
--
-- Run `zklua -s SERVERS scripts/nginx_upstream.lua web /etc/nginx/conf.d/web.conf`, for `proxy_pass
-- http://web`. Further arguments replace the command `nginx`. Instances are read from /services.
local zk = require "zklua"
local service, file = arg[1], arg[2]
if not file or not service:find("^[%w_.-]+$") then
  io.stderr:write("usage: nginx_upstream.lua SERVICE FILE [NGINX [OPTION...]]\n")
  os.exit(2)
end
local command = { arg[3] or "nginx", table.unpack(arg, 4) }
local nginx = dofile(arg[0]:gsub("[^/]*$", "nginx_file.lua", 1))(file, command)

local function block(lines)
  return ("upstream %s {\n%s}\n"):format(service, lines)
end

-- Registrations are untrusted: only numbers and an address made of these characters reach the file.
local function line_of(one)
  local address, weight = one.address or "", math.min(math.ceil(one.weight or 1), 1e6)
  local ipv6 = address:match("^%[?([%x.]*:[%x.]*:[%x:.]*)%]?$")
  local host = ipv6 and "[" .. ipv6 .. "]" or address:lower() ~= "unix" and address:match("^%w[%w_.-]*$")
  return host and ("  server %s:%g weight=%d;\n"):format(host, one.port or 0, weight)
end

-- Returns the text, and whether instances were left out. If all were, as in a DNS outage, there is no text.
local function render(instances)
  local lines, is_partial = {}, false
  for _, one in ipairs(instances) do
    if one.enabled and one.weight ~= 0 then
      local line = line_of(one)
      if line and nginx.validate(block(line)) then
        lines[#lines + 1] = line
      else
        is_partial = true
        io.stderr:write(("ignored %q: invalid address or port, or unknown host\n"):format(one.path))
      end
    end
  end
  if not lines[1] and not is_partial then
    lines[1] = "  server 127.0.0.1:1 down;\n" -- nginx rejects an empty upstream; this gives 502
  end
  return lines[1] and block(table.concat(lines)), is_partial
end

local changes = assert(zk.connect({ wait = false })):discovery("/services"):changes(service)
local instances, installed, is_retry_due
while true do
  local changed, message, code = changes:next(is_retry_due and 10 or nil)
  instances = changed or assert(code == "TIMEOUT" and instances, message)
  local text, is_partial = render(instances)
  if not text or text ~= installed then
    local outcome = text and select(2, zk.shield(nginx.install, text)) or "did not update"
    io.stderr:write(outcome, " ", file, "\n")
    installed = outcome == "updated" and text or nil
  end
  is_retry_due = is_partial or not installed
end
