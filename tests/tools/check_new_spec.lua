local file = require("support.file")
local program = require("support.program")
local uv = require("luv")

local HAS_LUALS = uv.fs_stat("build/luals") ~= nil
local WRONG_LUA = "---@param n integer\n---@return string\nreturn function(n)\n  return n\nend\n"
local WRONG_JS = "/** @type {string} */\nexport const name = 1;\n"
local WRONG_PYTHON = 'count: int = "one"\n'
local WRONG_SHELL = "echo $1\n"
local WRONG_C = "int same(int n);\nint same(int n) { return n == n; }\n"
local UNTYPED = "missing-local-export-doc"

-- The checker, a file, its text, and a part of the report.
local MISTAKES = {
  { "lua-language-server", "lua/wrong.lua", WRONG_LUA, "return-type-mismatch" },
  { "lua-language-server", "tools/lua_script", "#!/usr/bin/env lua5.4\nprnt(1)\n", "undefined-global" },
  { "lua-language-server", "lua/partial.lua", "---@param a string\nreturn function(a, b)\n  print(a, b)\nend\n",
    "incomplete-signature-doc" },
  { "lua-language-server", "lua/data.lua", "--- A comment.\nreturn { 1 }\n", "no annotation" },
  { "lua-language-server", "lua/returned.lua", "return function(a) print(a) end\n", "parameter `a`" },
  { "lua-language-server", "lua/local.lua", "local function f(a) print(a) end\nreturn { f = f }\n", "parameter `a`" },
  { "lua-language-server", "lua/nested.lua", "---@type table\nreturn { { f = function(a) print(a) end } }\n", UNTYPED },
  { "lua-language-server", "lua/field.lua", "---@class A\nlocal M = {}\nfunction M.f(a) print(a) end\nreturn M\n",
    UNTYPED },
  { "lua-language-server", "lua/assigned.lua", "local M = {}\nM.f = function(...) print(...) end\nreturn M\n",
    "parameter `...`" },
  { "lua-language-server", "lua/method.lua", "local C = {}\nfunction C:f(a) self.a = a end\n"
    .. "---@return table\nreturn function() return setmetatable({}, { __index = C }) end\n", UNTYPED },
  { "lua-language-server", "lua/callable.lua", "return setmetatable({}, { __call = function(_, a) print(a) end })\n",
    "parameter `a`" },
  { "luacheck", "tools/lua_tool", "#!/usr/bin/lua5.4\nlocal unused\n", "W211" },
  { "shellcheck", "tests/a/b/c/make", "#!/bin/sh -e\n" .. WRONG_SHELL, "SC2086" },
  { "shellcheck", "tests/support/lua5.4", "#!/usr/bin/env bash\n" .. WRONG_SHELL, "SC2086" },
  { "shellcheck", "docs/sourced.sh", "# shellcheck shell=sh\n" .. WRONG_SHELL, "SC2086" },
  { "shellcheck", "packaging/sourced.bash", WRONG_SHELL, "SC2086" },
  { "eslint", "page/unused.js", "const unused = 1;\nexport {};\n", "no-unused-vars" },
  { "eslint", "tests/undefined.js", "missing();\n", "no-undef" },
  { "tsc", "page/wrong.js", WRONG_JS, "TS2322" },
  { "tsc", "page/untyped.js", "export const same = (value) => value;\n", "TS7006" },
  { "pyflakes", "tests/unused.py", "import os\n", "imported but unused" },
  { "pyflakes", "tests/script", "#!/usr/bin/env python3\nmissing()\n", "undefined name" },
  { "mypy", "tools/wrong.py", WRONG_PYTHON, "[assignment]" },
  { "mypy", "tools/untyped", "#!/usr/bin/python3\ndef same(value):\n    return value\n", "[no-untyped-def]" },
}

describe("tools/check_new #once", function()
  local root

  local function write(name, text)
    assert(os.execute(("mkdir -p '%s/%s'"):format(root, name:match("^(.*)/"))))
    file.write(root .. "/" .. name, text)
  end

  local function check(command, required)
    return program.run({ command, root }, { env = { LD_PRELOAD = false, ZKLUA_REQUIRE_LUALS = required or false } })
  end

  -- Writes every mistake, and returns the paths.
  local function plant()
    local names = {}
    for i, mistake in ipairs(MISTAKES) do
      write(mistake[2], mistake[3])
      names[i] = mistake[2]
    end
    return names
  end

  before_each(function()
    root = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-check-XXXXXX"))
    write("tools/checks/exempt.txt", "")
  end)

  after_each(function()
    os.execute("rm -rf '" .. root .. "'")
  end)

  describe("in new files", function()
    local result

    for _, mistake in ipairs(MISTAKES) do
      local checker, name, report = mistake[1], mistake[2], mistake[4]
      it(("has %s report %s in %s"):format(checker, report, name), function()
        if checker == "lua-language-server" and not HAS_LUALS then
          pending("lua-language-server is not installed")
        end
        if not result then -- one run serves all cases
          plant()
          result = check("tools/check_new")
        end
        assert.equal(1, result.code, result.stderr)
        local current, path, found
        for line in result.stdout:gmatch("[^\n]+") do
          current = line:match("^(%S+) failed:$") or current
          path = line:match("^[^%s:(]+") or path -- eslint prints the path on a line of its own
          found = found or current == checker and path:sub(-#name) == name and line:find(report, 1, true)
        end
        assert.truthy(found, result.stdout)
      end)
    end
  end)

  describe("--clang-tidy", function()
    local function tidy()
      return program.run({ "tools/check_new", "--clang-tidy", root }, { env = { LD_PRELOAD = false } })
    end

    before_each(function()
      file.write(root .. "/.clang-tidy", file.read(".clang-tidy"))
      write("src/include/api.h", "int api(void);\n")
      write("src/built.c", "int own = OWN_FLAG;\n")
      write("build/release/compile_commands.json", (([=[[
        { "directory": "ROOT", "file": "ROOT/src/other.c", "command": "cc -IROOT/src/include -c ROOT/src/other.c" },
        { "directory": "ROOT", "file": "ROOT/src/built.c", "command": "cc -DOWN_FLAG=1 -c ROOT/src/built.c" }
      ]]=]):gsub("ROOT", root)))
    end)

    it("reports on every new C file, whether the release build compiles it or not", function()
      local names = { "src/other.c", "tests/fuzz/new_fuzz.c", "bench/new.c", "scripts/c/new.c" }
      for _, name in ipairs(names) do
        write(name, WRONG_C)
      end
      local result = tidy()
      assert.equal(1, result.code, result.stderr)
      for _, name in ipairs(names) do
        assert.matches(name .. ":2:%d+: error: [^\n]*misc%-redundant%-expression", result.stdout)
      end
    end)

    it("passes exempt files, and finds the headers of a file that the release build does not compile", function()
      write("tools/checks/exempt.txt", "bench/old.c\n")
      write("bench/old.c", WRONG_C)
      write("bench/shared/measure.h", "int measure(void);\n")
      write("bench/server/new.c", '#include "api.h"\n#include "measure.h"\n')
      local result = tidy()
      assert.equal(0, result.code, result.stdout .. result.stderr)
    end)

    it("fails without a release build", function()
      assert(os.remove(root .. "/build/release/compile_commands.json"))
      local result = tidy()
      assert.equal(1, result.code)
      assert.matches("compile_commands.json is missing: run tools/build", result.stdout, 1, true)
    end)
  end)

  it("passes the same mistakes in exempt files, also where new files import them, and types in tests", function()
    write("tools/checks/exempt.txt", "# a comment\n" .. table.concat(plant(), "  # split from another\n") .. "\n")
    write("lua/new.lua", '---@type string\nreturn require("wrong")(1):upper()\n')
    write("page/new.js", 'import { name } from "./wrong.js";\ndocument.title = name;\n')
    write("tools/new.py", "import wrong\n\nprint(wrong.count + 1)\n")
    write("tests/types.lua", WRONG_LUA)
    write("tests/types.js", WRONG_JS)
    write("tests/types.py", WRONG_PYTHON)
    local result = check("tools/check_new")
    assert.equal(0, result.code, result.stdout .. result.stderr)
  end)

  it("passes annotated modules, their private functions, and scripts", function()
    if not HAS_LUALS then
      pending("lua-language-server is not installed")
    end
    write("lua/data.lua", "---@type integer[]\nreturn { 1 }\n")
    write("lua/typed.lua", "---@type { f: fun(a: string) }\nreturn { f = function(a) print(a) end }\n")
    write("scripts/script.lua", "local function show(a) print(a) end\nshow(1)\n")
    write("tools/testing/timer.lua", [[
local uv = require("luv")
local M = {}
local function private(a) return a end
---@param delay integer
---@return uv.uv_timer_t
function M.start(delay)
  local timer = assert(uv.new_timer())
  timer:start(private(delay), 0, function() timer:close() end)
  return timer
end
return M
]])
    local result = check("tools/check_new")
    assert.equal(0, result.code, result.stdout .. result.stderr)
  end)

  it("has luacheck report on a *.lua file in any folder, even an exempt one", function()
    write("tools/checks/exempt.txt", "cmake/old.lua\n")
    write("cmake/old.lua", "local unused\n")
    local result = check("tools/check_new")
    assert.equal(1, result.code)
    assert.matches("cmake/old.lua:1:7: (W211)", result.stdout, 1, true)
  end)

  it("rejects a global that some Lua version or host lacks", function()
    write("./.luacheckrc", file.read(".luacheckrc"))
    for _, folder in ipairs({ "lua/zklua/cli/console", "lua/resty", "scripts" }) do
      write(folder .. "/a.lua", "return jit, newproxy, setfenv, unpack, utf8, warn, ngx, _G.jit\n")
    end
    local report = program.run({ "tools/check_new", "--only", "luacheck", root }).stdout
    assert.equal(3 * 8, select(2, report:gsub("accessing undefined", "")), report)
  end)

  it("runs one part, of which luacheck has every Lua file", function()
    write("lua/long.lua", "--" .. ("x"):rep(119) .. "\n")
    write("lua/unused.lua", "local unused\n")
    write("tools/wrong.sh", WRONG_SHELL)
    for part, report in pairs({
      ["long-lines"] = "^long%-lines failed:\nlua/long.lua:1:121: %(W631%)[^\n]*\n$",
      luacheck = "^luacheck failed:\nlua/long.lua:1:121: %(W631%)[^\n]*\nlua/unused.lua:1:7: %(W211%)[^\n]*\n$",
    }) do
      local result = program.run({ "tools/check_new", "--only", part, root })
      assert.equal(1, result.code, result.stderr)
      assert.matches(report, result.stdout)
    end
    assert.not_matches("long%-lines", program.run({ "tools/check_new", root }).stdout)
    assert.equal(0, program.run({ "tools/check_new", "--only", "pyflakes", root }).code)
    assert.equal(2, program.run({ "tools/check_new", "--only", "luachek", root }).code)
  end)

  it("ignores build directories", function()
    write("build/wrong.bash", WRONG_SHELL)
    write("build.luarocks/wrong.bash", WRONG_SHELL)
    local result = check("tools/check_new")
    assert.equal(0, result.code, result.stdout .. result.stderr)
  end)

  it("fails on an exemption of a file that does not exist", function()
    write("tools/checks/exempt.txt", "lua/moved.lua\n")
    local result = check("tools/check_new")
    assert.equal(1, result.code)
    assert.matches("lua/moved.lua does not exist", result.stdout, 1, true)
  end)

  it("prints one line without lua-language-server, and fails only where it is required", function()
    local copy = root .. "/tools/check_new"
    assert(uv.fs_copyfile("tools/check_new", copy))
    write("tools/checks/exempt.txt", "tools/check_new\n")
    write("lua/wrong.lua", WRONG_LUA)
    local result = check(copy)
    assert.equal(0, result.code, result.stderr)
    assert.matches("^skipped: lua%-language%-server is not installed[^\n]*\n$", result.stdout)
    result = check(copy, "1")
    assert.equal(1, result.code)
    assert.matches("^error: lua%-language%-server is not installed", result.stdout)
  end)
end)
