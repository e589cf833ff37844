--- Programs that call zk.run, and their processes, for the child specs in tests/lua/task.
local assert = require("luassert")
local busted = require("busted")
local child = require("support.child")
local proc = require("support.proc")
local program = require("support.program")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

-- Prints the ids of the guard, of the shell, and of descendants that are hard to find or to stop.
local TREE = [[
  sleep 300 & plain=$!
  escaped=$(setsid sh -c 'echo $$; exec sleep 300 >&-' &)
  stopped=$(sh -c 'echo $$; exec >&-; kill -STOP $$' &)
  echo "guard $PPID tree $$ $plain $escaped $stopped." >&2
]]
local STUBBORN = "trap '' TERM\n" .. TREE .. "wait"

local PRELUDE = [[
  io.stdout:setvbuf("no")
  local zk = require "zklua"
  local function run(options)
    local result, _, code = zk.run({ "sh", "-c", os.getenv("SCRIPT"), check = false }, options)
    print("result " .. (code or result.code))
  end
  local function run_in_loop(options) -- in lua5.4, a SIGINT outside the event loop raises an error
    zk.spawn(function() zk.sleep(0.05) print("looping") end)
    run(options)
  end
  local function beside(fn, options) -- runs the script, and calls fn(task) when the spec says so
    zk.group(function(group)
      local task = group:spawn(run, options)
      zk.pause()
      io.read()
      fn(task)
    end)
  end
  local c
  local function lock(options)
    c = assert(zk.connect(os.getenv("SERVERS"), options))
    return c:lock(os.getenv("LOCK"))
  end
]]

local function descriptors(pid)
  local count = 0
  for _ in uv.fs_scandir_next, assert(uv.fs_scandir(("/proc/%d/fd"):format(pid))) do
    count = count + 1
  end
  return count
end

local function living(pids)
  local list = {}
  for _, pid in ipairs(pids) do
    list[#list + 1] = proc.lives(pid) and pid or nil
  end
  return list
end

local function eventually(condition)
  require("support.patience").eventually(zk, condition)
end

local function wait_until_gone(pids)
  eventually(function() return not living(pids)[1] end)
end

local function sh(script, options)
  return assert(zk.run({ "sh", "-c", script, check = false }, options))
end

---@type { server: table, dir: string, started: table[] }
local fixture

--- Adds its hooks to the enclosing `describe`.
---@return { server: table, dir: string, started: table[] }
local function prepare()
  fixture = { server = {}, dir = "", started = {} }
  busted.setup(function()
    fixture.server = zkserver.shared()
    fixture.dir = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-child-XXXXXX"))
    uv.fs_chmod(fixture.dir, tonumber("755", 8))
  end)

  busted.teardown(function()
    program.run({ "rm", "-rf", fixture.dir })
  end)

  busted.before_each(function()
    fixture.started = {}
  end)

  busted.after_each(function()
    for _, one in ipairs(fixture.started) do
      one:kill("sigkill")
      for _, pid in ipairs(living(one.tree or {})) do
        uv.kill(pid, "sigkill")
      end
      one:finish()
    end
  end)
  return fixture
end

-- Starts a program that leads a process group, and waits for the ids that its script prints.
local function start(code, script, how)
  how = how or {}
  local argv = { "setsid", (table.unpack or unpack)(how.host or { child.INTERPRETER }) }
  argv[#argv + 1] = "-e"
  argv[#argv + 1] = PRELUDE .. code
  local one = program.start(argv, { stdin = true, env = { LUA_PATH = package.path, LUA_CPATH = package.cpath,
    SCRIPT = script, SERVERS = how.servers or fixture.server.connect_string, LOCK = zkserver.fresh_path("child"),
    DIR = fixture.dir, XDG_CONFIG_HOME = fixture.dir, ZKLUA = program.zklua() } })
  fixture.started[#fixture.started + 1] = one
  local guard, tree = one:says("guard (%d+) tree ([%d ]+)%.", "stderr")
  one.guard, one.tree = tonumber(guard), {}
  for pid in tree:gmatch("%d+") do
    table.insert(one.tree, tonumber(pid))
  end
  return one
end

local function tell(one)
  uv.write(one.input, "\n")
end

local function returns(one, result, left)
  assert.equal(result, one:says("result (%w+)\n"))
  assert.same(left or {}, living(one.tree))
end

return {
  STUBBORN = STUBBORN,
  TREE = TREE,
  descriptors = descriptors,
  eventually = eventually,
  living = living,
  prepare = prepare,
  returns = returns,
  sh = sh,
  start = start,
  tell = tell,
  wait_until_gone = wait_until_gone,
}
