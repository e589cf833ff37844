-- zklua in Tarantool, with and without scripts/tarantool.lua. tarantool_cases.lua has the cases that run inside it.
local capabilities = require("support.capabilities")
local chroot = require("support.chroot")
local program = require("support.program")
local unpacked = require("support.unpacked")
local uv = require("luv")

local it = capabilities.guard("tarantool")

describe("Tarantool", function()
  local dir, servers

  before_each(function()
    dir, servers = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-tarantool-XXXXXX")), chroot("tt")
    assert(uv.fs_mkdir(dir .. "/zklua", tonumber("700", 8)))
    assert(uv.fs_copyfile("scripts/tarantool.lua", dir .. "/zklua/tarantool.lua"))
  end)

  after_each(function()
    program.run({ "rm", "-rf", dir })
  end)

  local function start(...)
    return program.start({ unpacked.tarantool(), ... }, { cwd = dir, env = {
      ZKLUA_SERVER = servers,
      LUA_PATH = ("./?.lua;ROOT/lua/?.lua;ROOT/lua/?/init.lua;ROOT/tests/?.lua;;"):gsub("ROOT", uv.cwd()),
      LUA_CPATH = program.build() .. "/luajit/?.so;;",
    } })
  end

  for _, group in ipairs({ "contract", "recipes", "fibers" }) do
    it("passes the cases: " .. group, function()
      local result = start(uv.cwd() .. "/tests/interop/hosts/tarantool_cases.lua", group):finish()
      assert.equal("", (result.stdout:gsub("[^\n]*: ok\n", "")))
      assert.matches(": ok\ndone: ok\n$", result.stdout .. (result.code == 0 and "" or result.stderr))
    end)
  end

  it("runs the adapter's example without a warning", function()
    local example = require("support.file").read("scripts/tarantool.lua"):match("\n(%-%-   .-)\nlocal")
    local result = start("-e", (("\n" .. example):gsub("\n%-%-", "\n"))):finish()
    assert.same({ 0, "" }, { result.code, result.stderr })
  end)

  it("warns once without the adapter, and names it to a fiber", function()
    local result = start("-e", [[
      local c = assert(require("zklua").connect())
      assert(c:ensure("/a") and c:ensure("/b"))
      require("fiber").create(function() print(pcall(c.exists, c, "/")) end)
      os.exit(0)]]):finish()
    assert.matches("^zklua: [^\n]*blocks all of Tarantool's fibers[^\n]*scripts/tarantool.lua[^\n]*\n$", result.stderr)
    assert.matches("^false.*zklua.tarantool", result.stdout)
  end)

  it("prints a task's error at exit if on_error still waits for Tarantool", function()
    local result = start("-e", [[
      local zk = require "zklua.tarantool"
      local called = zk.flag()
      assert(zk.connect(nil, { on_error = function() called:set() require("fiber").sleep(600) end }))
      zk.spawn(error, "bug", 0)
      called:wait()
      os.exit(0)]]):finish()
    assert.matches("^zklua: task [^\n]*: bug\n", result.stderr)
    assert.equal(0, result.code)
  end)

  it("lets all fibers end when they are cancelled together, as newer versions do to shut down", function()
    local result = start("-e", [[
      local fiber, zk = require "fiber", require "zklua.tarantool"
      local c = assert(zk.connect())
      local fibers = {}
      for i = 1, 2 do
        fibers[i] = fiber.new(function() c:lock("/lock"):with(function() zk.sleep(600) end) end)
        fibers[i]:set_joinable(true)
      end
      repeat zk.sleep(0.01) until #assert(c:lock("/lock"):contenders()) == 2
      for id in pairs(fiber.info()) do
        if fiber.find(id):name() == "zklua" then fiber.kill(id) end
      end
      for _, one in ipairs(fibers) do
        one:cancel()
        print((one:join()))
      end
      os.exit(0)]]):finish()
    assert.same({ 0, "false\nfalse\n" }, { result.code, result.stdout })
  end)

  for name, case in pairs({ ["leaves its locks to expire"] = { "", 1 },
    ["can release its locks in on_shutdown"] = { "box.ctl.on_shutdown(function() c:close() end)", 0 } }) do
    it(name .. " at SIGTERM", function()
      local holder = start("-e", [[
        local c = assert(require("zklua.tarantool").connect())
        ]] .. case[1] .. [[
        assert(c:lock("/lock"):acquire())
        print("holds")
        io.stdout:flush()
        require("fiber").sleep(600)]])
      holder:says("holds")
      holder:kill("sigterm")
      local result, c = holder:finish(), assert(require("zklua").connect(servers))
      local contenders = assert(c:lock("/lock"):contenders())
      c:close()
      assert.same({ 0, 0, case[2] }, { result.code, result.signal, #contenders })
    end)
  end
end)
