local program = require("support.program")
local uv = require("luv")
local zkserver = require("support.zkserver")

-- tools/build_musl and tools/portability also build and run the executable.
describe("on musl #once", function()
  local root, place = uv.cwd(), nil

  -- Not program.run: compiling can exceed its time limit on a busy machine.
  local function sh(script)
    local pipe = io.popen(("cd '%s' && root='%s' && (%s) 2>&1; echo \"status $?\""):format(place, root, script))
    local output, status = pipe:read("*a"):match("^(.*)status (%d+)\n$")
    pipe:close()
    assert(status == "0", output)
    return output
  end

  setup(function()
    place = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-musl-XXXXXX"))
    sh(("\"$root/tests/package/musl/build.sh\" \"$root\" '%s'"):format(program.build()))
  end)

  teardown(function()
    program.run({ "rm", "-rf", place })
  end)

  it("two processes share a lock and a queue", function()
    assert.matches("ld-musl", sh("readelf -l lua"), 1, true)
    assert.not_matches("GLIBC", sh("readelf -V zklua/core.so"), 1, true)
    local port = zkserver.shared().connect_string:match(":(%d+)$")
    local result = program.run({ place .. "/lua", root .. "/tools/share_check.lua", "localhost:" .. port }, {
      env = { LUA_PATH_5_4 = "lua/?.lua;lua/?/init.lua", LUA_CPATH_5_4 = place .. "/?.so" },
    })
    assert.equal("two processes shared a lock and a queue\n", result.stdout, result.stderr)
  end)

  it("the files of the executable that ask for system interfaces compile", function()
    assert.equal("", sh([[
      files=$(grep -rlE '^#define _(GNU|DEFAULT)_SOURCE' "$root/src/main" "$root/src/store" "$root/src/uv") &&
      llhttp=$(grep -oE -- '-isystem [^ ]*llhttp[^ ]*' ']] .. program.build() .. [[/compile_commands.json' | head -1) &&
      { [ -n "$llhttp" ] || cp /usr/include/llhttp.h include; } &&
      REALGCC=cc musl-gcc -std=c23 -fsyntax-only -Wall -Werror -isystem include $llhttp -I"$root/src" \
        -I"$root/src/include" -DZKLUA_VERSION='""' -DZKLUA_BUILT='""' -DZKLUA_PACKAGES= $files]]))
  end)
end)
