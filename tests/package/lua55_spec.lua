-- Lua 5.5, from `tools/setup lua55`. No package has luv or busted's C modules for it, so this spec installs the rock
-- and runs whole programs in virtual time.
local files = require("support.file")
local program = require("support.program")
local uv = require("luv")

describe("Lua 5.5 #once", function()
  local BIN = uv.cwd() .. "/build/lua55/bin/"
  local HAS_LUA = uv.fs_stat(BIN .. "lua") ~= nil
  local folder

  local function test(name, body)
    it(name, function()
      if not HAS_LUA then
        pending("Lua 5.5 is not installed")
      end
      body()
    end)
  end

  -- Not program.run, whose time limit is too short for a build on a busy machine.
  local function succeed(script)
    local output = io.popen(("(set -e; %s) 2>&1; echo \"status $?\""):format(script))
    local text, status = output:read("*a"):match("^(.*)status (%d+)\n$")
    output:close()
    assert.equal("0", status, text)
    return text
  end

  -- Runs Lua 5.5, which finds zklua only in the installed rock.
  local function lua55(...)
    local share = folder .. "/tree/share/lua/5.5/"
    return program.run({ BIN .. "lua", ... }, { env = {
      LUA_PATH_5_5 = ("%s?.lua;%s?/init.lua;./tests/?.lua"):format(share, share),
      LUA_CPATH_5_5 = folder .. "/tree/lib/lua/5.5/?.so",
    } })
  end

  test("compiles every Lua file", function()
    local names = succeed("find bench cmake lua luarocks scripts tests tools -name '*.lua'")
    assert.matches("lua/zklua/init.lua", names, 1, true)
    local result = program.run({ BIN .. "lua", "-e",
      "for name in io.lines() do local _, problem = loadfile(name) io.write(problem and problem .. '\\n' or '') end" },
      { stdin = names })
    assert.equal("0", result.code .. result.stdout .. result.stderr)
  end)

  describe("with the rock", function()
    lazy_setup(function()
      folder = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-lua55-XXXXXX"))
      if HAS_LUA then
        succeed(([[cp -R lua luarocks src *.rockspec '%s'; cd '%s'
          env -i HOME="$PWD" PATH='%s':/usr/bin:/bin luarocks --lua-version=5.5 --tree=tree make CC="$(command -v cc)" \
            CFLAGS='-O0 -Werror=implicit-function-declaration']]):format(folder, folder, BIN))
      end
    end)

    lazy_teardown(function()
      program.run({ "rm", "-rf", folder })
    end)

    test("says how to install luv", function()
      assert.matches("`luarocks --lua-version=5.5 install luv`", lua55("-e", "require 'zklua'").stderr, 1, true)
    end)

    test("runs a program in zklua.sim", function()
      local result = lua55(files.write(folder .. "/simulate.lua", [[
        local ok, message, run = require("zklua.sim").run({
          file = "scripts/lock.lua", arguments = { "0.5", "2" }, faults = false })
        assert(ok, message)
        io.write(_VERSION, " ", (select(2, run:text("process-2"):gsub("lock acquired", ""))))]]))
      assert.equal("Lua 5.5 2", result.stdout, result.stderr)
    end)

    -- The trace covers every request, reply and fault. The omitted trials take seconds and run no further recipe,
    -- or load an earlier release's module for Lua 5.4.
    local OMITTED = { believer = true, failover = true, fairness = true, quorum = true, upgrade = true }
    for name in io.popen("ls tests/sim"):read("*a"):gmatch("([%w_]+)_trial%.lua") do
      if not OMITTED[name] then
        test(("passes the %s trial, with the same trace as Lua 5.4"):format(name), function()
          local result = lua55("tests/sim/main.lua", name, "1")
          assert.equal(0, result.code, result.stdout:sub(-2000) .. result.stderr)
          local expected = program.run({ "lua5.4", "tests/sim/main.lua", name, "1" },
            { env = { LUA_PATH_5_4 = package.path, LUA_CPATH_5_4 = package.cpath } })
          assert.equal(assert(expected.stdout:match("; trace (%d+)\n$")), result.stdout:match("; trace (%d+)\n$"))
        end)
      end
    end
  end)
end)
