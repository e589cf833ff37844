-- busted as a contributor runs it, in a tree that has the real configuration and a few spec files.
local new_tree = require("support.test_runner")
local uv = require("luv")

describe("busted", function()
  local tree

  local function sh(line)
    local result = tree:run([[bash -ec 'cd "$ZKLUA_SPECS_DIR"; eval "$LINE" 2>&1']],
      { LINE = line, SOURCE = uv.cwd(), ZKLUA_SPECS_BUILD = false, ZKLUA_SPECS_BUILT = false })
    return result.stdout, result.code
  end

  local function succeeds(line)
    local output, code = sh(line)
    assert.equal(0, code, output)
    return output
  end

  before_each(function()
    tree = new_tree()
    tree:write("CMakeLists.txt", [[
      cmake_minimum_required(VERSION 4.4)
      project(small NONE)
      add_custom_target(product ALL touch zklua)
      add_custom_target(testing mkdir -p lua5.4 COMMAND touch lua5.4/zklua_testing.so)]])
    tree:write("tests/jobs.lua", [[return { { name = "core", without = "more" }, { name = "other" } },
      { { "a", "*", "core" }, { "b", "*", "other" } }]])
    tree:write("tests/allowed_skips.txt", "")
    tree:write("tests/a/one_spec.lua", [[
      it("two words", function() print(_VERSION, package.cpath:match("[^;]*"), os.getenv("ZKLUA_SPECS_SERVER")) end)
      it("a client's \"quoted\" name; & more", function() end)
      describe("a block", function()
        setup(function() error("no such package") end)
        it("two", function() end)
      end)]])
    tree:write("tests/a/two_spec.lua", 'it("two words #more", function() error("no such package") end)')
    tree:write("tests/b/three_spec.lua", 'require "no such module"')
    succeeds([[ln -s "$SOURCE"/{.busted,tools} . && ln -s "$SOURCE/tests/support" tests
      cmake -B build && cmake --build build]])
  end)

  after_each(function()
    tree:remove()
  end)

  it("uses the newer build, completes it, and does without Apache ZooKeeper", function()
    local line = "busted --filter 'two words' tests/a/one_spec.lua"
    assert.matches("Lua 5.4\t./build/lua5.4/?.so\tzklua\n", succeeds(line), 1, true)
    assert(uv.fs_stat(tree.path .. "/build/lua5.4/zklua_testing.so"))
    succeeds("cmake -B build/release && cmake --build build/release && touch -d yesterday build/zklua")
    assert.matches("\t./build/release/lua5.4/?.so\t", succeeds(line), 1, true)
  end)

  it("completes the build that ZKLUA_SPECS_BUILD names", function()
    assert.matches("\tother/lua5.4/?.so\t", succeeds([[cmake -B other && cmake --build other
      ZKLUA_SPECS_BUILD=other busted --filter 'two words'; test -e other/lua5.4/zklua_testing.so]]), 1, true)
  end)

  it("keeps the paths that LuaRocks' wrapper sets", function()
    assert.matches("\n1 success", succeeds([[LUA_PATH=/none lua5.4 \
      -e 'package.path = "/usr/share/lua/5.4/?.lua;/usr/share/lua/5.4/?/init.lua"' \
      /usr/bin/busted --filter 'two words']]))
  end)

  it("takes --pattern as a choice of files", function()
    assert.matches("\n0 successes / 0 failures / 1 error.*no such module", (sh("busted -p three")))
  end)

  it("says how to build if there is no build", function()
    local output, code = sh("rm -r build; busted tests/a/one_spec.lua")
    assert.equal(1, code)
    assert.matches("has no build of zklua; run tools/build", output, 1, true)
  end)

  for _, command in ipairs({ "busted", "lua5.1 /usr/bin/busted", "busted --run=luajit" }) do
    it("keeps each argument whole, and the exit status, as " .. command, function()
      assert.matches("\n1 success / 0 failures / 0 errors",
        succeeds(command .. [[ tests/a/one_spec.lua --filter "client's \"quoted\" name; & more"]]))
      assert.equal(1, select(2, sh(command .. " tests/a/two_spec.lua")))
    end)
  end

  it("runs the core job's cases if no file is named", function()
    assert.matches("\n1 success / 0 failures / 0 errors", succeeds("busted --filter 'two words'"))
  end)
end)
