--- Does what a page of the documentation says, as a reader would: its `sh` blocks one after the other,
--- in a new directory with a home and a server of its own.
---
---   sh               runs to its end, with status 0
---   sh clone         the same at the root of this repository
---   sh terminal 1    is started there, and goes on; `fg` continues what was stopped
---   sh clone terminal 1       the same at the root of this repository
---   sh zk1, sh WORD  on a machine of an ensemble: interop/how_to_spec.lua has those
---   lua NAME.lua     is saved under that name
---   crontab          each of its commands is run once
---   nginx            is what /etc/nginx/conf.d holds, with those before it: nginx serves it from then on
---   python, java     programs for other clients: a whole one; statements
---   text output      what the block above printed last; in a terminal, what it will have said
---   text like        the same, with other numbers
---   text output terminal 1    what that terminal says now, whatever was typed last
---
--- "Press Ctrl-C in terminal 1", or Ctrl-Z, in the text between them is done as well, and so is its Chinese.
--- "Type 3 and Enter in terminal 1" is, too.
--- `tls:zk1:2281` leads to the server that the page has started.
--- A server that the page starts has another port, and `localhost` and `zk1:2181,...` lead there where clients
--- connect.
local apache = require("support.apache")
local check = dofile("tools/check_docs.lua")
local java = require("support.java")
local nginx = require("support.nginx")
local places = require("support.local")
local program = require("support.program")
local uv = require("luv")

local JAVA = "java -Xmx96m -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=off -cp "
  .. java.class_path("curator-recipes curator-framework curator-client guava slf4j-api slf4j-simple netty-all "
    .. "snappy-java metrics-core")
local JAVA_HEAD = [[
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.cache.*;
import org.apache.curator.framework.recipes.leader.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.retry.*;
public class Example { public static void main(String[] words) throws Exception {
]]

local CLONE = assert(uv.cwd())

local PATIENCE = 60 -- seconds

local KEYS = { C = "sigint", Z = "sigstop" }

local Page = {}
Page.__index = Page

-- What is exact in `text` as a Lua pattern; numbers, and a HOST/PID, may be others in text "like" it.
local function pattern(text, like)
  text = text:gsub("[%^%$%(%)%%%.%[%]%*%+%-%?]", "%%%0")
  return like and text:gsub("%f[%w][%w%%-]+/%d+", "%%S+/0"):gsub("%d+", "%%d+") or text
end

-- What the page has us type or save, led to the servers of this test.
function Page:lead(code)
  code = code:gsub("zklua server %-%-data[^\n]*", function(server)
    self.serves = true
    -- Its own host: who may come depends on that.
    local led, number = server:gsub("(%-%-listen %S-:)%d+", "%1" .. self.address:match("%d+$"))
    return number > 0 and led or server .. " --listen " .. self.address
  end)
  code = code:gsub("zklua server %-%-ensemble[^\n]*", function(server)
    self.first = require("support.ports").reserve_playground(tonumber(server:match("%-%-ensemble (%d+)")))
    return server .. " --port " .. self.first
  end)
  code = self.first and code:gsub("127%.0%.0%.1:218(%d)", function(digit)
    return "127.0.0.1:" .. self.first + digit - 1
  end) or code
  code = code:gsub("%-s localhost", "-s " .. self.address):gsub('"localhost:2181"', '"' .. self.address .. '"')
  code = code:gsub("tls:zk1:2281", "tls:localhost:" .. self.address:match("%d+$"))
  for _, before in ipairs({ "%-s ", "%-server ", "ZKLUA_SERVER=", '"' }) do
    code = code:gsub("(" .. before .. ")zk1:2181[%w:,]*", function(option)
      if not self.serves then
        self.serves = true
        self:type("0", "zklua server --memory --listen " .. self.address)
        self.terminals["0"]:says("serving")
      end
      return option .. self.address
    end)
  end
  return (code:gsub("(localhost:)(80%d%d)%f[%D]", self.ports):gsub("(listen )(80%d%d)%f[%D]", self.ports)
    :gsub("(http%.server )(80%d%d)%f[%D]", self.ports))
end

-- Until `done(output)` is true: a reader takes longer than what was begun in a terminal before.
function Page:run(command, done)
  local result
  apache.wait_for(next(self.terminals) and PATIENCE or 0, function()
    result = program.run({ "bash", "-e", "-c", command }, self.options)
    return result.code == 0 and (not done or done(result.stdout))
  end)
  assert(result.code == 0, ("status %d of: %s%s"):format(result.code, command, result.stderr))
  return result.stdout
end

-- Keys that the text before a block tells to press.
function Page:press_keys(text)
  text = text:gsub("在终端 (%d) 按 Ctrl%-(%u)", "Press Ctrl-%2 in terminal %1")
  for key, name in text:gmatch("Press%s+Ctrl%-(%u)%s+in%s+terminal%s+(%d)") do
    self.terminals[name]:kill(KEYS[key])
    if KEYS[key] == "sigint" then
      self.terminals[name]:finish()
    end
  end
  for line, name in text:gmatch("Type%s+(%w+)%s+and%s+Enter%s+in%s+terminal%s+(%d)") do
    uv.write(self.terminals[name].input, line .. "\n")
  end
end

function Page:type(name, command, cwd)
  if command == "fg\n" then
    self.terminals[name]:kill("sigcont")
    return
  elseif self.terminals[name] then
    self.terminals[name]:finish()
  end
  self.terminals[name] = program.start({ "bash", "-c", "exec 2>&1; exec " .. command },
    { cwd = cwd or self.options.cwd, env = self.options.env, stdin = command:find("--ensemble", 1, true) and true })
end

local BLOCKS = {}

function BLOCKS.sh(self, name, code, _, fence)
  if not name then
    self.command = fence == "sh clone" and "cd " .. CLONE .. "\n" .. code or code
    self.output = self:run(self.command)
  else
    self:type(name, code, fence:find("^sh clone") and CLONE)
    if code:find("zklua server", 1, true) then
      self.terminals[name]:says(self.first and "is the leader" or "serving")
    end
  end
end

function BLOCKS.crontab(self, _, code)
  local environment = ""
  for line in code:gmatch("[^\n]+") do
    if line:find("^[%u_]+=") then
      -- The test's own PATH leads to the build.
      environment = line:find("^PATH=") and environment or environment .. "export " .. line .. "\n"
    elseif not line:find("^#") then
      self.output = self:run(environment .. line:match("^%S+%s+%S+%s+%S+%s+%S+%s+%S+%s+(.*)$"))
    end
  end
end

function BLOCKS.lua(self, _, code, name)
  self.output, self.command = nil, nil -- docs_spec.lua runs what has no name
  if name then
    local file = assert(io.open(self.options.cwd .. "/" .. name, "wb"))
    assert(file:write(code))
    file:close()
  end
end

function BLOCKS.nginx(self, _, code)
  self.configuration = (self.configuration or "") .. code
  if self.nginx then
    self.nginx:stop()
  end
  self.nginx = nginx.start({ http = self.configuration })
end

function BLOCKS.python(self, _, code)
  BLOCKS.lua(self, nil, code, "example.py")
  self.output = self:run("/usr/bin/python3 example.py")
end

function BLOCKS.java(self, _, code)
  BLOCKS.lua(self, nil, JAVA_HEAD .. code .. "}}\n", "Example.java")
  self.output = self:run(JAVA .. " Example.java")
end

function BLOCKS.text(self, name, code, _, fence)
  local wanted, terminal = pattern(code, fence == "text like"), name or self.last
  if terminal then
    self.terminals[terminal]:says(wanted)
  elseif fence ~= "text" and self.output then
    local function is_wanted(output)
      return ("\n" .. output):find("\n" .. wanted .. "$") ~= nil
    end
    if not is_wanted(self.output) and self.command and next(self.terminals) then
      self.output = self:run(self.command, is_wanted)
    end
    assert(is_wanted(self.output), ("wanted:\n%sprinted:\n%s"):format(code, self.output))
  end
end

--- Does all that the page says; raises at the first thing that goes another way.
---@param name string  of the page
---@param change (fun(code: string): string)|nil  for what takes a reader's time
return function(name, change)
  local place = places.new()
  local home = place.root .. "/home"
  os.execute(("mkdir -p %s %s/bin && ln -s %s %s/bin/zkCli.sh"):format(home, place.root, program.zklua(), place.root))
  local ports = {} -- those of the page's own servers
  local self = setmetatable({
    ports = function(before, port)
      ports[port] = ports[port] or apache.unused_port()
      return before .. ports[port]
    end,
    terminals = {}, output = "", address = "127.0.0.1:" .. apache.unused_port(),
    options = { cwd = home, env = {
      HOME = home, XDG_STATE_HOME = place.root, XDG_CONFIG_HOME = false, ZKLUA_SERVER = place.servers,
      PATH = table.concat({ place.root .. "/bin", program.build(), os.getenv("PATH") }, ":"),
    } },
  }, Page)
  local ok, message = pcall(function()
    for _, block in ipairs(check.fences(check.read_file(name))) do
      self:press_keys(block.before)
      local kind, terminal = block.fence:match("^(%l*)"), block.fence:match("terminal (%d)")
      if BLOCKS[kind] and not block.fence:find("^sh %l+%d?$") or block.fence == "sh clone" then
        local code = kind == "text" and block.code or self:lead(change and change(block.code) or block.code)
        local done, problem = pcall(BLOCKS[kind], self, terminal, code, block.fence:match("%S+%.lua$"),
          block.fence)
        if not done then
          error(("%s:%d: %s"):format(name, block.line, problem), 0)
        end
      end
      if kind ~= "text" then
        self.last = terminal
      end
    end
  end)
  if self.nginx then
    self.nginx:stop()
  end
  for _, terminal in pairs(self.terminals) do
    terminal:kill("sigkill")
    terminal:finish()
  end
  place:remove()
  if not ok then
    error(message, 0)
  end
end
