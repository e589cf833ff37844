-- Programs that forbid undeclared globals. Penlight comes with busted.
local file = require("support.file")
local program = require("support.program")
local uv = require("luv")

local LUA = rawget(_G, "jit") and "luajit" or "lua5.4"

-- Runs strict_program.lua with all modules that need no other host.
local function check(interpreter, mode)
  local argv = { interpreter, "tests/lua/strict_program.lua", mode }
  for path in program.run({ "find", "lua/zklua", "-name", "*.lua" }).stdout:gmatch("lua/(%S+)%.lua\n") do
    if not (path:find("/ngi?n?x") or path:find("cqueues") or interpreter == LUA and path:find("/cli/")) then
      argv[#argv + 1] = path:gsub("/init$", ""):gsub("/", ".")
    end
  end
  local result = program.run(argv, { env = { LUA_PATH = package.path, LUA_CPATH = package.cpath } })
  assert.equal("done\n", result.stdout, result.stderr)
end

describe("with strict globals,", function()
  it("the modules, recipes and simulator work", function()
    check(LUA, "before")
  end)

  it("luv loads, although it reads an undefined global from C", function()
    assert.same({ "true\tnil\n", 0 }, { require("support.child").run([[
      setmetatable(_G, { __index = function(_, name) error(name) end, __newindex = error })
      print(require("zklua").connect():lock("/l"):with(function() end), rawget(_G, "_THREAD"))]], "memory:", 60) })
  end)

  it("globals that _G inherits are found", function()
    check(LUA, "inherited")
  end)

  it("the executable's modules work #once", function()
    check(program.zklua(), "after")
  end)

  it("rc.lua and the console's lines work #once", function()
    local folder = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-strict-XXXXXX"))
    finally(function() program.run({ "rm", "-r", folder }) end)
    assert(uv.fs_mkdir(folder .. "/zklua", 448))
    file.write(folder .. "/zklua/rc.lua", 'verbs = { strict = function() require "pl.strict" end }')
    local result = program.run({ program.zklua(), "-s", "memory:" }, {
      env = { XDG_CONFIG_HOME = folder, LUA_PATH = package.path },
      stdin = "strict\ncreate /a\nx = 1\nlocal y\nprint(x, y)\ngte /a\nprint(z)\n",
    })
    assert.equal("/a\n1\tnil\n", result.stdout, result.stderr)
    assert.matches("line 6: unknown command 'gte'.*line 7: variable 'z' is not declared", result.stderr)
  end)
end)
