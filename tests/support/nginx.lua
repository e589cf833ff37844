--- A real nginx for specs, on a free port of 127.0.0.1, with the library of this build. Its workers
--- run the Lua files of this clone, whichever Lua runs the spec.
---
---   nginx.with({ server = "location /x { content_by_lua_block { ngx.say(1) } }" }, function(server)
---     assert.equal("1\n", server:get("/x"))
---   end)
---
--- Three variables select another nginx than the one that `tools/setup nginx` unpacks:
---
---   ZKLUA_SPECS_NGINX          its executable
---   ZKLUA_SPECS_NGINX_MODULES  the directory of its dynamic modules, unless all are built in
---   ZKLUA_SPECS_NGINX_LUALIB   the directory with its resty/core.lua
local uv = require("luv")
local apache = require("support.apache")
local program = require("support.program")

local nginx = {}

-- The specs of earlier releases run a copy of this file in a directory whose `lua` is a link into this clone.
local ROOT = os.getenv("ZKLUA_SPECS_NGINX") and "" or dofile("lua/../tests/support/unpacked.lua").root("nginx")

local MODULES = os.getenv("ZKLUA_SPECS_NGINX_MODULES")
  or not os.getenv("ZKLUA_SPECS_NGINX") and ROOT .. "/usr/lib/nginx/modules"
local LUALIB = os.getenv("ZKLUA_SPECS_NGINX_LUALIB") or ROOT .. "/usr/share/lua/5.1"

nginx.EXECUTABLE = os.getenv("ZKLUA_SPECS_NGINX") or ROOT .. "/usr/sbin/nginx"

--- The end of a lua_package_path: lua-resty-core, and the system's modules.
nginx.SYSTEM_PATH = LUALIB .. "/?.lua;/usr/share/lua/5.1/?.lua;/usr/share/lua/5.1/?/init.lua;;"

local START_ATTEMPTS = 3 -- another program may take a chosen port first

-- nginx refuses a folder that it cannot write, and has five.
local FOLDERS = { "client_body", "proxy", "fastcgi", "uwsgi", "scgi" }

local SAYS = "\nnginx has logged:\n"

local CONFIGURATION = [[
%s
%s
daemon off;
worker_processes %d;
pid %s/pid;
error_log stderr %s;
events { worker_connections %d; }
http {
  access_log off;
  lua_http10_buffering off;
  lua_package_path "%s";
  lua_package_cpath "%s";
%s
%s
  server {
    listen 127.0.0.1:%d;
%s
  }
}
%s
]]

local STREAM = [[
stream {
  lua_package_path "%s";
  lua_package_cpath "%s";
%s
}
]]

local function module_file(name)
  local path = MODULES and ("%s/%s_module.so"):format(MODULES, name)
  return path and uv.fs_stat(path) and path or nil
end

local function load_modules(names)
  local lines = {}
  for _, name in ipairs(names) do
    lines[#lines + 1] = module_file(name) and ("load_module %s;\n"):format(module_file(name))
  end
  return table.concat(lines)
end

--- Whether this nginx has Lua in stream {}. Debian's does not.
---@return boolean
function nginx.has_stream_lua()
  return module_file("ngx_stream_lua") ~= nil
    or program.run({ nginx.EXECUTABLE, "-V" }, { env = { LD_PRELOAD = false } }).stderr:find("stream.lua") ~= nil
end

---@class tests.NginxOptions
---@field http string|nil    lines of http {}
---@field server string|nil  lines of its server {}: locations
---@field stream string|nil  lines of stream {}; see nginx.has_stream_lua
---@field main string|nil    lines before events {}
---@field level string|nil   of the log; default "notice"
---@field workers integer|nil  default 1
---@field connections integer|nil  of each worker; default 1024
---@field env table|nil      changes to the environment, as for program.start
---@field path string|nil    lua_package_path; default: this clone's library and tests
---@field cpath string|nil   lua_package_cpath; default: this build's module for LuaJIT
---@field wrapper string[]|nil  a command that ends by executing its further arguments, which start nginx

local function write_configuration(self)
  local root, options, folders = assert(uv.cwd()), self.options, {}
  for i, name in ipairs(FOLDERS) do
    folders[i] = ("  %s_temp_path %s/%s;"):format(name, self.dir, name)
  end
  local path = options.path or ("%s/lua/?.lua;%s/lua/?/init.lua;%s/tests/?.lua;%s"):format(root, root, root,
    nginx.SYSTEM_PATH)
  if options.path and ROOT ~= "" then -- the Lua module does not start without its own lua-resty-core
    path = LUALIB .. "/?.lua;" .. path
  end
  local cpath = options.cpath or ("%s/luajit/?.so;%s/?.so;;"):format(program.build(), LUALIB)
  local modules = load_modules({ "ndk_http", "ngx_http_lua" })
    .. load_modules(options.stream and { "ngx_stream", "ngx_stream_lua" } or {})
  local main = (uv.getuid() == 0 and "user root;\n" or "") .. (options.main or "")
  local file = assert(io.open(self.dir .. "/nginx.conf", "wb"))
  assert(file:write(CONFIGURATION:format(modules, main, options.workers or 1,
    self.dir, options.level or "notice", options.connections or 1024, path, cpath, table.concat(folders, "\n"),
    options.http or "", self.port,
    options.server or "", options.stream and STREAM:format(path, cpath, options.stream) or "")))
  assert(file:close())
end

---@class tests.Nginx
---@field port integer
---@field process tests.Program  the master; its `stderr` is the log
local Server = {}
Server.__index = Server

-- Turns the loop until `condition` holds.
local function wait_until(self, what, condition)
  if not program.turn_until(condition) then
    error(("%s: not in time%s%s"):format(what, SAYS, self:log()), 3)
  end
end

--- What nginx has logged so far.
function Server:log()
  return self.process.stderr
end

--- Waits until the log says `pattern`; returns its captures.
function Server:logs(pattern)
  wait_until(self, "waiting for " .. pattern, function()
    return self:log():find(pattern)
  end)
  return self:log():match(pattern)
end

---@class tests.NginxRequest
---@field status integer|nil  once it is answered
---@field body string|nil
local Request = {}
Request.__index = Request

--- Begins a request, and returns at once.
---@param on_end fun(request: tests.NginxRequest)|nil  called when its connection has ended
---@param port integer|nil  default: that of the server {} in http {}
---@return tests.NginxRequest
function Server:request(path, on_end, port)
  local self_ = setmetatable({ server = self, path = path, bytes = "", socket = uv.new_tcp(), on_end = on_end },
    Request)
  self_.socket:connect("127.0.0.1", port or self.port, function(err)
    if err then
      return self_:hang_up(err)
    end
    self_.socket:read_start(function(why, chunk)
      if chunk then
        self_.bytes = self_.bytes .. chunk
      else
        self_:hang_up(why or "the end")
      end
    end)
    self_.socket:write(("GET %s HTTP/1.0\r\nHost: localhost\r\n\r\n"):format(path))
  end)
  return self_
end

--- Ends the connection, answered or not.
function Request:hang_up(why)
  if not self.ended then
    self.ended = why or "hung up"
    self.socket:close()
    if self.on_end then
      self:on_end()
    end
  end
end

--- Waits until the answer says `pattern`, and more may come; returns its captures.
function Request:says(pattern)
  wait_until(self.server, ("waiting for %s from %s"):format(pattern, self.path), function()
    return self.ended or self.bytes:find(pattern)
  end)
  return self.bytes:match(pattern)
end

--- Waits for the whole answer: its body and its status; nil and why when there is none.
---@return string|nil body, integer|string status
function Request:finish()
  wait_until(self.server, "waiting for " .. self.path, function()
    return self.ended
  end)
  return self:answer()
end

--- What `finish` returns, of one that has ended.
function Request:answer()
  local status, body = self.bytes:match("^HTTP/%S+ (%d+).-\r\n\r\n(.*)$")
  if not status then
    return nil, self.ended
  end
  return body, tonumber(status)
end

--- The answer to a request: body and status.
---@return string|nil body, integer|string status
function Server:get(path)
  return self:request(path):finish()
end

--- The process ids of the workers, those that are shutting down among them; none when nginx has ended.
---@return integer[]
function Server:workers()
  local file = io.open(("/proc/%d/task/%d/children"):format(self.process.pid, self.process.pid))
  local list = {}
  if not file then
    return list
  end
  for pid in file:read("*a"):gmatch("%d+") do
    list[#list + 1] = tonumber(pid)
  end
  file:close()
  return list
end

-- So that the loop comes round.
local function soon()
  local timer = uv.new_timer()
  timer:start(5, 0, function() timer:close() end)
end

--- Stops `pid`, one of the workers, and waits until it stands still: one that is about to can still be woken for a
--- connection, which nobody takes then.
function Server:stop_worker(pid)
  uv.kill(pid, "sigstop")
  wait_until(self, ("worker %d is to stand still"):format(pid), function()
    soon()
    local file = assert(io.open(("/proc/%d/stat"):format(pid)))
    local text = file:read("*a")
    file:close()
    return text:find(") T ", 1, true)
  end)
end

--- Waits until `pid`, one of the workers, has ended.
function Server:worker_ends(pid)
  wait_until(self, ("worker %d is to end"):format(pid), function()
    soon()
    for _, other in ipairs(self:workers()) do
      if other == pid then
        return false
      end
    end
    return true
  end)
end

--- Makes nginx read its configuration again, after `changes` to the options if there are any;
--- returns when the new workers serve. The old ones may still be there.
---@param changes tests.NginxOptions|nil
---@param failure string|nil  text in the log that means that the reload has failed; default "[emerg]"
function Server:reload(changes, failure)
  for name, value in pairs(changes or {}) do
    self.options[name] = value
  end
  write_configuration(self)
  local from = #self:log()
  self.process:kill("sighup")
  wait_until(self, "reloading", function()
    local said = self:log():sub(from + 1)
    return said:find("gracefully shutting down", 1, true) or said:find(failure or "[emerg]", 1, true)
  end)
end

--- Ends it as `nginx -s quit` does: requests are answered first. Returns when it has ended.
function Server:quit()
  self.process:kill("sigquit")
  return self.process:finish()
end

--- Ends it at once, as `nginx -s stop` does, and removes its files. Any number of times.
function Server:stop()
  if self.process.code == nil then
    self.process:kill("sigterm")
  end
  if not self.stopped then
    self.stopped = true
    self.process:finish()
    os.execute("rm -rf '" .. self.dir .. "'")
  end
end

--- Starts one, and returns when it serves. Whoever starts it stops it.
---@param options tests.NginxOptions|nil
---@return tests.Nginx
function nginx.start(options)
  local self
  for attempt = 1, START_ATTEMPTS do
    self = setmetatable({
      options = options or {}, port = apache.unused_port(),
      dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-nginx-XXXXXX")),
    }, Server)
    write_configuration(self)
    -- Whatever becomes of this process, nginx ends with it.
    local argv = { "/usr/bin/setpriv", "--pdeathsig", "TERM", nginx.EXECUTABLE,
      "-p", self.dir, "-c", self.dir .. "/nginx.conf", "-e", "stderr" }
    for i, word in ipairs(self.options.wrapper or {}) do
      table.insert(argv, i, word)
    end
    self.process = program.start(argv, { env = self.options.env or { LD_PRELOAD = false } })
    wait_until(self, "nginx is to start", function()
      return self.process.open == 0 or self:log():find("start worker process %d")
    end)
    if self.process.open > 0 then
      return self
    end
    self:stop()
    if attempt == START_ATTEMPTS or not self:log():find("Address already in use", 1, true) then
      break
    end
  end
  error("nginx does not start:\n" .. self:log(), 2)
end

--- Calls fn(server) with a new one, and ends it. An error in fn is raised with what nginx has logged.
---@param options tests.NginxOptions
---@param fn fun(server: tests.Nginx)
function nginx.with(options, fn)
  local server = nginx.start(options)
  local ok, failure = xpcall(fn, function(message)
    if type(message) == "table" then -- luassert's
      message = message.message or tostring(message)
    end
    return debug.traceback(tostring(message), 2)
  end, server)
  server:stop()
  if not ok and not failure:find(SAYS, 1, true) then
    failure = failure .. SAYS .. server:log()
  end
  if not ok then
    error(failure, 0)
  end
end

return nginx
