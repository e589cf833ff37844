local child = require("support.child")
local full_pipe = require("support.full_pipe")
local log = require("zklua.base.log")
local program = require("support.program")

describe("the text of a log message", function()
  it("stays on one line, without control characters", function()
    assert.equal("a\\nzklua: b\\r\\x1B]0;c\\x07\\u{9B}\\xFF\\x00", log.escape("a\nzklua: b\r\27]0;c\7\194\155\255\0"))
  end)

  it("keeps valid UTF-8", function()
    assert.equal("Zoë 東京", log.escape("Zoë 東京"))
  end)

  it("keeps the lines of a traceback, and indents other lines", function()
    local trace = debug.traceback("failed")
    assert.equal(trace, log.escape(trace))
    assert.equal("a\\x1B\n\tzklua: b\nstack traceback:\n\tc", log.escape("a\27\nzklua: b\nstack traceback:\n\tc"))
  end)
end)

local ENV = { env = { LUA_PATH = package.path, LUA_CPATH = package.cpath } }
local PRELUDE = [[
  io.stdout:setvbuf("no")
  local zk = require "zklua"
  local function warn(text) zk.runtime:log("warning", text) end
]]

for name, host in pairs({ ["an interpreter"] = child.INTERPRETER, ["the executable"] = program.zklua() }) do
  describe("the log in " .. name, function()
    local pipe

    local function run(code)
      return program.run({ host, "-e", PRELUDE .. code }, ENV)
    end

    local function start_blocked(code)
      pipe = full_pipe()
      return pipe:start({ host, "-e", PRELUDE .. code }, ENV)
    end

    after_each(function()
      pipe = pipe and pipe:close()
    end)

    it("keeps its order with the program's own writes, also buffered ones", function()
      for _, mode in ipairs({ "no", "full" }) do
        local result = run(("io.stderr:setvbuf(%q)"):format(mode) .. [[
          for _ = 1, 10 do io.stderr:write("own\n") warn("ours") end
        ]])
        assert.equal(("own\nzklua: ours\n"):rep(10), result.stderr)
      end
    end)

    it("writes one message of any size #heavy", function()
      assert.equal(#"zklua: \n" + 2000000, #run('warn(("x"):rep(2000000))').stderr)
    end)

    it("follows a program that replaces io.stderr", function()
      assert.equal("zklua: ours\n", run('io.stderr = io.stdout warn("ours")').stdout)
    end)

    it("escapes a failure's reason, but not for a log function", function()
      local result = run([[
        for _, options in ipairs({ {}, { log = function(_, text) print(text) end } }) do
          local queue = assert(zk.connect("memory:", options)):queue("/q")
          assert(queue:put("a\n\27"))
          queue:each(function(item) return nil, item.data end, { tries = 1, wait = 0 })
        end
        zk.spawn(error, "b\nzklua: \27")
        zk.sleep(0.01)
      ]])
      assert.matches("has failed: a\\n\\x1B\n", result.stderr, 1, true)
      assert.matches("b\n\tzklua: \\x1B\nstack traceback:\n", result.stderr, 1, true)
      assert.matches("has failed: a\n\27\n", result.stdout, 1, true)
    end)

    for _, ending in ipairs({ "", "os.exit(3)", "os.exit(3, true)", "error('the end')" }) do
      it("does not wait for a full pipe, and is flushed after: " .. ending, function()
        start_blocked('warn("one") warn(("x"):rep(9000)) print("done") ' .. ending):says("done")
        assert.matches("zklua: one\n.*zklua: " .. ("x"):rep(9000) .. "\n", pipe:finish().stderr)
      end)
    end

    it("drops and counts the oldest messages beyond 1 MiB #heavy", function()
      start_blocked('for i = 1, 1100 do warn(("%04d"):format(i) .. ("x"):rep(1012)) end print("done")'):says("done")
      local text, count = pipe:finish().stderr:gsub("zklua: (%d+)x+\n", "%1 ")
      assert.equal(1 + 1024, count)
      assert.matches("^0001 zklua: standard error was blocked; messages dropped: 75\n0077 [%d ]+ 1100 $", text)
    end)

    it("lets SIGTERM end the flush", function()
      local process = start_blocked('warn("one") print("done")')
      process:says("done")
      process:kill("sigterm")
      assert.equal(15, process:finish().signal)
    end)

    it("stops a holder's child before the flush", function()
      start_blocked([[
        warn("one")
        local started = os.tmpname()
        zk.spawn(function()
          assert(zk.connect("memory:", { session_timeout = 600 })):lock("/l"):with(function()
            zk.run({ "sh", "-c", 'echo $$ started; rm "$0"; exec sleep 600', started }, { stdout = "inherit" })
          end)
        end)
        repeat zk.sleep(0.02) until not require("luv").fs_stat(started)
        os.exit(0)
      ]])
      local pid = pipe.process:says("(%d+) started")
      assert.equal(0, program.run({ "sh", "-c", "while kill -0 $0; do sleep 0.05; done", pid }).code)
      assert.matches("zklua: one\n", pipe:finish().stderr)
    end)

    if host == child.INTERPRETER then
      it("is not repeated by a forked child", function()
        start_blocked([[
          warn("parent")
          if require("zklua_testing").host.split() == 0 then warn("child") print("done") os.exit(0) end
        ]]):says("done")
        local lines = {}
        for line in pipe:finish().stderr:gmatch("zklua: [^\n]*") do -- LeakSanitizer writes there too
          lines[#lines + 1] = line
        end
        table.sort(lines)
        assert.same({ "zklua: child", "zklua: parent" }, lines)
      end)
    else
      it("keeps the final error when the buffer is full #heavy", function()
        start_blocked([[
          for _ = 1, 1100 do warn(("x"):rep(1016)) end
          zk.spawn(function() zk.sleep(60) warn("later") print("done") end)
          error("the cause" .. ("!"):rep(2000))
        ]]):says("done")
        assert.matches("the cause!+\nstack traceback:.*zklua: later\n$", pipe:finish().stderr:sub(-4000))
      end)

      it("escapes the main chunk's error, and keeps its lines as they are", function()
        local result = run([[error("usage: a\n  -b\tc\27[2J", 0)]])
        assert.matches("zklua: usage: a\n  -b\tc\\x1B[2J\nstack traceback:\n", result.stderr, 1, true)
      end)
    end
  end)
end
