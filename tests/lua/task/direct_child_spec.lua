-- With ZKLUA_API=0.5, a child of zk.run that no lease binds is the program's own child.
local child = require("support.child")
local guarded = require("support.guarded")
local program = require("support.program")
local uv = require("luv")

local TREE = guarded.TREE
local eventually = guarded.eventually
local living = guarded.living
local proc = guarded.proc
local returns = guarded.returns
local tell = guarded.tell
local wait_until_gone = guarded.wait_until_gone

local CANCEL = "beside(function(task) task:cancel() end)"

-- `guard` in the result is the script's $PPID.
local function start(code, script, host)
  return guarded.start(code, script, { api = "0.5", host = { host or child.INTERPRETER } })
end

-- `launcher` is the shell text before the interpreter's name.
local function output_of(code, launcher)
  local result = program.run({ "bash", "-c", (launcher or "exec") .. ' "$0" -e "$1"', child.INTERPRETER,
    'local zk = require "zklua" ' .. code },
    { env = { ZKLUA_API = "0.5", LUA_PATH = package.path, LUA_CPATH = package.cpath } })
  assert.same({ 0, 0 }, { result.code, result.signal }, result.stderr)
  return result.stdout .. result.stderr
end

local function guard_of(one)
  for pid in proc(one.pid, ("task/%d/children"):format(one.pid)):gmatch("%d+") do
    if proc(pid, "comm") == "zk-guard\n" then
      return tonumber(pid)
    end
  end
end

describe("zk.run with ZKLUA_API=0.5", function()
  guarded.prepare()

  it("makes the program the parent of an unbound child only #heavy", function()
    local script = 'echo "guard $PPID tree $$." >&2; exit 3'
    for _, case in ipairs({ { "run()", true }, { "run()", true, host = { program.zklua() } },
      { "run()", true, api = "0.1" }, { "lock():acquire() run()", true },
      { "lock():with(function() zk.shield(run) end)", true },
      { "lock():with(function() run() end)", false }, { "run()", false, api = "0.6" } }) do
      local one = guarded.start(case[1], script, { api = case.api or "0.5", host = case.host })
      assert.equal(case[2], one.guard == one.pid, case[1])
      returns(one, "3")
    end
  end)

  it("passes input, environment and directory on, and returns outputs, signals and error codes", function()
    assert.equal("137\t9\ta b /\n\terr\n\nENOENT\nENOENT\nEACCES\n", output_of([[
      local r = zk.run({ "sh", "-c", "echo $(cat) $B $PWD; echo err >&2; kill -9 $$" },
        { stdin = "a", env = { B = "b" }, cwd = "/", stderr = "capture" })
      print(r.code, r.signal, r.stdout, r.stderr)
      print((select(3, zk.run({ "zklua-no-such-program" }))))
      print((select(3, zk.run({ "true" }, { cwd = "/no/such/directory" }))))
      print((select(3, zk.run({ "/" }))))]]))
  end)

  it("returns the status of each of many children, also in a host that ignores or blocks SIGCHLD #heavy", function()
    for _, launcher in ipairs({ "exec", "trap '' CHLD; exec", "exec env --block-signal=CHLD" }) do
      assert.equal("210\n", output_of([[
        local sum = 0
        zk.group(function(group)
          for i = 1, 20 do
            group:spawn(function()
              local code = zk.run({ "sh", "-c", "sleep 0.1; exit " .. i }).code
              sum = sum + code
            end)
          end
        end)
        print(sum)]], launcher))
    end
  end)

  if pcall(require, "ffi") then
    it("warns if the host has reaped the child", function()
      assert.matches("^137\n.*exit status is unknown", output_of([[
        local ffi = require "ffi"
        ffi.cdef "int waitpid(int, int *, int);"
        local path = os.tmpname()
        zk.spawn(function()
          local pid
          repeat
            zk.sleep(0.01)
            pid = io.open(path):read("*n")
          until pid
          os.remove(path)
          assert(ffi.C.waitpid(pid, nil, 0) == pid)
        end)
        print(zk.run({ "sh", "-c", 'echo $$ >"$0"; while [ -e "$0" ]; do sleep 0.01; done', path }).code)]]))
    end)
  end

  it("returns EMFILE wherever the descriptors run out #heavy", function()
    assert.matches("^[EMFIL ]+ [0 ]+$", output_of([[
      zk.run({ "true" })
      local files = {}
      for file in function() return (io.open("/dev/null")) end do
        files[#files + 1] = file
      end
      for _ = 1, 16 do
        table.remove(files):close()
        local result, _, code = zk.run({ "true" })
        io.write(code or result.code, " ")
      end]], "ulimit -n 64; exec"))
  end)

  it("leaves no descriptor or zombie #heavy", function()
    assert.equal("true\t\n", output_of([[
      local uv = require "luv"
      local function descriptors()
        local count = 0
        for _ in uv.fs_scandir_next, uv.fs_scandir("/proc/self/fd") do count = count + 1 end
        return count
      end
      zk.run({ "true" })
      local before = descriptors()
      zk.run({ "cat" }, { stdin = "x", stderr = "capture" })
      zk.run({ "zklua-no-such-program" }, { stdin = "x" })
      zk.run({ "sleep", "300" }, { timeout = 0.01, stdin = ("x"):rep(1e6) })
      print(before == descriptors(), io.open(("/proc/self/task/%d/children"):format(uv.os_getpid())):read("*a"))]]))
  end)

  it("stops all descendants, also after the child has exited", function()
    for _, last in ipairs({ "wait", "exit" }) do
      local one = start(CANCEL, TREE .. last)
      wait_until_gone({ last == "exit" and one.tree[1] or nil })
      tell(one)
      returns(one, "CANCELLED")
    end
  end)

  it("kills a descendant that ignores SIGTERM and has lost its parent #slow #once", function()
    local one = start(CANCEL, [[sh -c 'trap "" TERM; echo "guard $0 tree $$." >&2; exec sleep 300' $PPID; true]])
    tell(one)
    returns(one, "CANCELLED")
  end)

  it("seldom searches for processes that ignore SIGTERM #slow #once", function()
    local stubborn = [[sh -c 'trap "" TERM; echo "guard $0 tree $$." >&2; exec sleep 300' $PPID]]
    for _, script in ipairs({ "exec " .. stubborn, stubborn .. "; true" }) do
      local one = start(CANCEL, script)
      local guard = guard_of(one)
      local function wakeups()
        return tonumber(proc(guard, "status"):match("\nvoluntary_ctxt_switches:%s*(%d+)")) or 0
      end
      local before = wakeups()
      tell(one)
      uv.sleep(2000)
      local count = wakeups() - before
      assert(count < 60, count .. " wakeups")
      uv.kill(one.tree[1], "sigkill")
      returns(one, "CANCELLED")
    end
  end)

  it("spares the daemon of an earlier command, and a child that outlives the program #heavy", function()
    local one = start("run() zk.run({ 'sleep', '300' }, { timeout = 0.05 })",
      'sleep 300 >&- 2>&- & echo "guard $PPID tree $!." >&2; exit 1')
    one:finish()
    returns(one, "1", one.tree)
    one = start("run()", TREE .. "wait")
    local children = proc(one.pid, ("task/%d/children"):format(one.pid))
    one:kill("sigkill")
    for pid in children:gmatch("%d+") do
      wait_until_gone({ tonumber(pid) ~= one.tree[1] and tonumber(pid) or nil })
    end
    assert.same(one.tree, living(one.tree))
  end)

  it("stops background processes at Ctrl-C, but lets a SIGINT handler finish #heavy", function()
    local one = start("run_in_loop()", [[sh -c 'trap "echo got TERM. >&2; exit" TERM
      trap "sleep 0.3; echo got INT. >&2; exit" INT
      sleep 300 & echo "guard $0 tree $$ $!." >&2; wait' $PPID; true]], program.zklua())
    one:says("looping")
    eventually(function() return proc(one.tree[2], "comm") == "sleep\n" end)
    uv.kill(-one.pid, "sigint")
    assert.equal("INT", one:says("got (%w+)%.", "stderr"))
    returns(one, "CANCELLED")
  end)

  it("kills the child if the guard is killed", function()
    local one = start("run()", 'echo "guard $PPID tree $$." >&2; exec sleep 300')
    uv.kill(guard_of(one), "sigkill")
    returns(one, "137")
    one:says("its guard process was killed", "stderr")
  end)
end)
