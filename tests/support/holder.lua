--- Lock holders with `max_block`, each in a process of its own, for the specs of the keepalive thread.
local apache = require("support.apache")
local child = require("support.child")
local program = require("support.program")
local uv = require("luv")

local holder = {}

--- The session timeout in seconds, and a time in which a session without heartbeats expires.
holder.TIMEOUT, holder.LONG = 4, 6

local PRELUDE = [[
  io.stdout:setvbuf("no")
  local zk, path = require "zklua", %q
  local options = { session_timeout = %d, timeout = 40, max_block = 100, %s }
  local c = assert(zk.connect(%q, options))
  local held = assert(c:lock(path .. "/lock"):acquire())
  local function block() os.execute("sleep %d") end
  local function block_until_told() print("blocked") io.read() end
  local function block_until_taken()
    c.connection.session.core:check_in()
    local before, deadline = held:valid_until(), zk.now() + 30
    repeat
      assert(zk.now() < deadline, "no takeover")
      os.execute("sleep 0.05")
    until held:valid_until() > before
  end
  local function elsewhere(code) -- runs it in another process, with a client `c`
    local pipe = io.popen(%q .. " -s " .. c.connection.endpoints[1] .. " -e 'load(io.read(\"*a\"))()'", "w")
    pipe:write("local zk = require 'zklua' local c = assert(zk.connect({ log = function() end })) ", code)
    pipe:close()
  end
  local function unplug(change) -- the program's next connections hang, or are changed; the thread's work
    for _, transport in ipairs(c.connection.session.driver.transports) do
      local connect = transport.connect
      function transport.connect(...)
        return change and change(assert(connect(...))) or zk.runtime.scheduler.event():wait()
      end
    end
  end
  local function attaches() return c:metrics().attaches end
  local function report() -- without a wait between the block and the write
    print(held:valid() and "valid" or "invalid", select(3, held:create(path .. "/done-", "", { sequential = true }))
      or "written")
  end
]]

--- Starts a program that holds a lock and then runs `body`. Its field `path` is the parent of the lock.
--- how: options (more of zk.connect, as Lua text), env, executable (true: in zklua, not in the spec's interpreter)
function holder.start(servers, body, how)
  how = how or {}
  local path = apache.fresh_path("holder")
  local code = PRELUDE:format(path, holder.TIMEOUT, how.options or "", servers, holder.LONG,
    "'" .. program.zklua() .. "'")
    .. body
  local env = { LUA_PATH = package.path, LUA_CPATH = package.cpath }
  for name, value in pairs(how.env or {}) do
    env[name] = value
  end
  local started = program.start({ how.executable and program.zklua() or child.INTERPRETER, "-e", code },
    { stdin = true, env = env })
  started.path = path
  return started
end

--- Lets `seconds` pass, default LONG, and ends the block of `block_until_told` in each of the programs.
function holder.release(programs, seconds)
  uv.sleep((seconds or holder.LONG) * 1000)
  for _, one in ipairs(programs) do
    uv.write(one.input, "\n")
  end
end

--- Waits for the end of a program, which must succeed. Returns its output, followed by all of its warnings but those
--- of a slow connection.
function holder.output(started)
  local result = started:finish()
  local warnings = started.stderr:gsub("zklua: could not connect to any server yet[^\n]*\n", "")
  assert(result.code == 0 and result.signal == 0, result.stdout .. warnings)
  return result.stdout .. warnings
end

return holder
