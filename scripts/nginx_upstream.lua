-- Keeps an upstream block in step with a service, for an nginx without Lua.
--
-- Run `zklua -s SERVERS scripts/nginx_upstream.lua web /etc/nginx/conf.d/web.conf`, for `proxy_pass
-- http://web`. Further arguments replace the command `nginx`. Instances are read from /services.
local uv, zk = require "luv", require "zklua"
local service, file = arg[1], arg[2]
assert(file and service:find("^[%w_.-]+$"), "usage: nginx_upstream.lua SERVICE FILE [NGINX [OPTION...]]")
local CHECK = [[pid pid; error_log stderr; events {} http { access_log off; include new; scgi_temp_path t;
client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; }]]

-- Registrations are untrusted: only numbers and an address made of these characters reach the file.
local function render(instances)
  local lines = {}
  for _, one in ipairs(instances) do
    local address, port, weight = one.address or "", one.port or 0, math.min(math.ceil(one.weight or 1), 1e6)
    local ipv6 = address:match("^%[?([%x.]*:[%x.]*:[%x:.]*)%]?$")
    local host = ipv6 and "[" .. ipv6 .. "]" or address:lower() ~= "unix" and address:match("^%w[%w_.-]*$")
    if not host or port % 1 ~= 0 or port < 1 or port > 65535 or not (ipv6 or uv.getaddrinfo(host)) then
      io.stderr:write(("ignored %q: invalid address or port, or unknown host\n"):format(one.path))
    elseif one.enabled and weight > 0 then
      lines[#lines + 1] = ("  server %s:%d weight=%d;\n"):format(host, port, weight)
    end
  end
  lines[1] = lines[1] or "  server 127.0.0.1:1 down;\n" -- nginx rejects an empty upstream; this gives 502
  return ("upstream %s {\n%s}\n"):format(service, table.concat(lines))
end

local function nginx(...)
  local command = { arg[3] or "nginx", table.unpack(arg, 4) }
  for _, word in ipairs({ ... }) do command[#command + 1] = word end
  local result = assert(zk.run(command))
  return result.code == 0 and result.signal == 0
end

local function write(name, text)
  local output = assert(io.open(name, "wb"))
  return assert(output:write(text)) and assert(output:close())
end

-- Validates the text alone, renames it into place, validates the whole configuration, and reloads.
local function install(text)
  local folder = assert(uv.fs_mkdtemp(file:match("^(.-)[^/]*$") .. ".upstream-XXXXXX"))
  local has_old = uv.fs_link(file, folder .. "/old")
  local is_valid = write(folder .. "/new", text) and write(folder .. "/check", CHECK)
    and nginx("-tq", "-p", folder, "-c", "check") and assert(os.rename(folder .. "/new", file))
    and (nginx("-tq") or not assert(has_old and os.rename(folder .. "/old", file) or os.remove(file)))
  assert(zk.run({ "rm", "-r", "--", folder }))
  local is_done = is_valid and nginx("-s", "reload")
  io.stderr:write(is_done and "updated " or is_valid and "cannot reload " or "kept the old ", file, "\n")
  return is_done
end

local changes = assert(zk.connect({ wait = false })):discovery("/services"):changes(service)
local wanted, installed
while true do
  local instances, message, code = changes:next(wanted ~= installed and 10 or nil) -- retries after 10 s
  wanted = instances and render(instances) or assert(code == "TIMEOUT" and wanted, message)
  installed = (wanted == installed or install(wanted)) and wanted or nil
end
