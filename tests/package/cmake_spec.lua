local files = require("support.file")
local program = require("support.program")
local uv = require("luv")

-- The CMake project as other people configure it. Only libzklua is compiled, without optimization.
describe("CMake #once", function()
  local root, folder = uv.cwd(), nil

  local function sh(script, ...)
    return program.run({ "sh", "-euc", "exec 2>&1\n" .. script, "sh", ... }, {
      cwd = folder, env = { LD_PRELOAD = false, CFLAGS = false, CMAKE_GENERATOR = "Ninja" },
    })
  end

  local function succeeds(script, ...)
    local result = sh(script, ...)
    assert.equal(0, result.code, result.stdout)
    return result.stdout
  end

  before_each(function()
    folder = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-cmake-XXXXXX"))
  end)

  after_each(function()
    os.execute("rm -rf '" .. folder .. "'")
  end)

  it("fails ctest in the source directory, and names the right command", function()
    local result = sh('cp "$1/CTestTestfile.cmake" .; ctest', root)
    assert.are_not.equal(0, result.code)
    assert.matches("ctest --test-dir build", result.stdout, 1, true)
  end)

  it("fails ctest in a build without the executable, and says why", function()
    local result = sh('cmake -S "$1" -B build -DZKLUA_C_LIBRARY_ONLY=ON; ctest --test-dir build', root)
    assert.are_not.equal(0, result.code)
    assert.matches("the tests need the zklua executable", result.stdout, 1, true)
  end)

  it("refuses a GCC older than 16, and so does the rock's build", function()
    files.write(folder .. "/cc", '#!/bin/sh\nexec cc -U__GNUC__ -D__GNUC__=15 "$@"\n')
    for _, command in ipairs({ 'cmake -S "$1" -B build', 'sh "$1/luarocks/build.sh" 0' }) do
      local result = sh("chmod +x cc; CC=$PWD/cc " .. command, root)
      assert.equal(1, result.code)
      assert.matches("zklua needs GCC 16 or later", result.stdout, 1, true)
    end
  end)

  it("gives tools/run a target without -Werror and test code, and keeps -Werror for developers", function()
    local function commands(options)
      return succeeds('cmake -S "$1" -B "$PWD/build" $2; ninja -C build -t commands zklua_product; rm -r build',
        root, options)
    end
    local text = commands("--preset release")
    assert.matches(" -o zklua ", text, 1, true)
    assert.is_nil(text:find("-Werror", 1, true))
    assert.is_nil(text:find("tests/binding", 1, true))
    assert.matches("-Werror", commands("-DZKLUA_DEVELOPER=ON"), 1, true)
  end)

  it("gives libzklua through FetchContent, looks for no library, and leaves the parent project alone", function()
    succeeds([[
      cmake -S "$1/tests/package/portability/consumer" -B build -DZKLUA_SOURCE="$1"
      cmake --build build
      cmake --install build --prefix prefix]], root)
    assert.equal("lock: unknown host, or out of memory\n", sh("prefix/bin/lock 0 127.0.0.1 no-such-port").stdout)
    assert.equal("prefix/bin/lock\n", succeeds("find prefix ! -type d"))
    assert.equal("", succeeds("find build -name 'CPack*' -o -name compile_commands.json -o -name 'libzklua.so*'"))
    local cache = files.read(folder .. "/build/CMakeCache.txt")
    for _, name in ipairs({ "PKG_CONFIG", "ZKLUA_LIBRARY_", "\nCPACK_" }) do
      assert.is_nil(cache:find(name, 1, true), name)
    end
    assert.matches("\nCMAKE_BUILD_TYPE:STRING=\n", cache, 1, true)
    local command = succeeds("ninja -C build -t commands CMakeFiles/lock.dir" .. root .. "/scripts/c/lock.c.o")
    assert.matches("/src/include ", command, 1, true)
    assert.is_nil(command:match(" %-W%a+") or command:match(" %-std=%w+"))
  end)

  it("plans only the module for the Lua that ZKLUA_MODULE_FOR names", function()
    local plan = succeeds([[
      cmake -S "$1" -B build -DZKLUA_MODULE_FOR=/usr/include/lua5.3 -DZKLUA_MODULE_FOLDER=modules >/dev/null
      ninja -C build -t commands]], root)
    assert.matches("%-isystem /usr/include/lua5%.3 [^\n]*/src/lua/module%.c\n", plan)
    assert.matches("-o module/zklua/core.so", plan, 1, true)
    assert.is_nil(plan:match("/src/main/") or plan:match("/src/uv/"))
    assert.matches('/modules/zklua" TYPE MODULE', files.read(folder .. "/build/cmake_install.cmake"), 1, true)
  end)

  it("adapts to CMAKE_PREFIX_PATH, other layouts and another linker, and reports what it leaves out", function()
    files.write(folder .. "/cc", [[#!/bin/sh
      case "$*" in *--exclude-libs*) echo 'ld: unknown option' >&2 && exit 1 ;; esac
      exec cc "$@"]])
    local output = succeeds([[
      chmod +x cc
      export CC=$PWD/cc
      mkdir -p prefix/include prefix/lib/pkgconfig prefix/lib/lua/5.4 prefix/share/lua/5.4 prefix/include/lua
      for pair in libdeflate.so:libdeflate.so liblua5.4.so:liblua.so liblua5.4-luv.so:lua/5.4/luv.so; do
        cp "$(cc -print-file-name="${pair%:*}")" "prefix/lib/${pair#*:}"
      done
      cp /usr/include/libdeflate.h prefix/include
      cp /usr/share/lua/5.4/argparse.lua prefix/share/lua/5.4
      printf '%s\n' 'Name: Lua' 'Description: Lua' 'Version: 5.4.8' "Libs: -L$PWD/prefix/lib -llua -lm" \
        "Cflags: -I$PWD/prefix/include/lua" >prefix/lib/pkgconfig/lua.pc
      cmake -S "$1" -B build -DCMAKE_PREFIX_PATH="$PWD/prefix" -DZKLUA_LUAJIT=not-installed -DZKLUA_PLOTS=OFF]], root)
    assert.matches('the LuaJIT module is not built, because pkg-config did not find "not-installed"', output, 1, true)
    assert.matches("the web UI is built without plots", output, 1, true)
    assert.matches("needs them at run time:[^\n]*/prefix/lib/libdeflate%.so", output)
    assert.matches("^//[^\n]*\n$", files.read(folder .. "/build/foreign/page/dygraph.js"))

    local commands = succeeds("ninja -C build -t commands zklua binding_lua")
    for path in ("lib/libdeflate.so lib/liblua.so lib/lua/5.4/luv.so share/lua/5.4/argparse.lua"):gmatch("%S+") do
      assert.truthy(commands:find(folder .. "/prefix/" .. path, 1, true), path)
    end
    assert.matches("/libuv%.so", commands) -- the one that the shared luv loads
    assert.matches("-z,nodelete", commands, 1, true)
    assert.is_nil(commands:find("--exclude-libs", 1, true))
    local binding = commands:match("[^\n]*%-c [^\n]*src/lua/show%.c\n")
    assert.matches("-isystem " .. folder .. "/prefix/include/lua ", binding, 1, true)
    assert.matches("-isystem " .. folder .. "/prefix/include ", binding, 1, true)
    assert.matches(" -O2 ", binding, 1, true)
  end)

  it("searches again when ZKLUA_STATIC or CMAKE_PREFIX_PATH changes, and keeps the user's entries", function()
    local function configure(options)
      succeeds('cmake -S "$1" -B build ' .. options, root)
      local cache = files.read(folder .. "/build/CMakeCache.txt")
      return function(name) return cache:match("\n" .. name .. ":%u+=([^\n]*)") end
    end
    local entry = configure('-DZKLUA_LIBRARY_zlib="$(cc -print-file-name=libz.a)"')
    local crypto = entry("ZKLUA_LIBRARY_crypto")
    assert.matches("%.a$", entry("ZKLUA_LIBRARY_deflate"))
    entry = configure("-DZKLUA_STATIC=OFF -DZKLUA_LIBRARY_crypto=" .. crypto)
    assert.matches("%.so$", entry("ZKLUA_LIBRARY_deflate"))

    succeeds([[
      mkdir -p prefix/include prefix/lib/pkgconfig
      cp "$(cc -print-file-name=libdeflate.so)" "$(cc -print-file-name=libcrypto.so)" prefix/lib
      cp /usr/include/libdeflate.h prefix/include
      printf '%s\n' 'Name: LuaJIT' 'Description: LuaJIT' 'Version: 2.1.99' >prefix/lib/pkgconfig/luajit.pc]])
    entry = configure('-DCMAKE_PREFIX_PATH="$PWD/prefix"')
    assert.equal(folder .. "/prefix/lib/libdeflate.so", entry("ZKLUA_LIBRARY_deflate"))
    assert.equal(folder .. "/prefix/include", entry("ZKLUA_INCLUDE_deflate"))
    assert.equal("2.1.99", entry("LUAJIT_VERSION"))
    assert.equal(crypto, entry("ZKLUA_LIBRARY_crypto"))
    assert.matches("/libz%.a$", entry("ZKLUA_LIBRARY_zlib"))

    local result = sh("cmake build -DZKLUA_DYGRAPHS=/nonexistent")
    assert.equal(1, result.code)
    assert.matches("ZKLUA_DYGRAPHS is /nonexistent", result.stdout, 1, true)
  end)

  it("uses the user's release flags, and reports the flags and options that it leaves out", function()
    local function configure(options)
      return (succeeds('cmake -S "$1" -B build ' .. options .. "; ninja -C build -t commands", root):gsub("%s+", " "))
    end
    local text = configure("-DZKLUA_C_LIBRARY_ONLY=ON -DCMAKE_C_FLAGS_RELEASE='-O3 -DNDEBUG'")
    assert.matches(" %-O3 %-DNDEBUG .*%-fstack%-protector%-strong", text)
    assert.is_nil(text:match("%-O2") or text:match("is ignored") or text:match("no hardening"))
    assert.matches(" -O3 -DNDEBUG ", configure(""), 1, true)

    text = configure("-DCMAKE_C_FLAGS=-g -DZKLUA_EXECUTABLE=ON -DZKLUA_TESTS=ON -DZKLUA_MODULE_FOR=/lua")
    assert.matches("no hardening", text, 1, true)
    for _, setting in ipairs({ "ZKLUA_EXECUTABLE=ON", "ZKLUA_TESTS=ON", "ZKLUA_MODULE_FOR=/lua" }) do
      assert.matches(setting .. " is ignored, because ZKLUA_C_LIBRARY_ONLY is on", text, 1, true)
    end
  end)

  it("names all missing libraries at once", function()
    local result = sh([[
      PKG_CONFIG_LIBDIR=$PWD cmake -S "$1" -B build -DCMAKE_FIND_ROOT_PATH="$PWD" \
        -DCMAKE_FIND_ROOT_PATH_MODE_LIBRARY=ONLY]], root)
    assert.equal(1, result.code)
    local text = result.stdout:gsub("%s+", " ")
    for _, package in ipairs({ "libssl-dev", "libdeflate-dev", "liblua5.4-dev", "lua-luv-dev", "libuv1-dev",
      "libutf8proc-dev" }) do
      assert.matches("was not found. Install it (on Debian: " .. package, text, 1, true)
    end
  end)

  it("gives the packages the rockspec's address and maintainer, and invents none", function()
    local function fields(edit, options)
      return succeeds([[
        mkdir -p source && cp -sRf "$1"/CMakeLists.txt "$1"/LICENSE "$1"/cmake "$1"/packaging "$1"/src source
        for file in "$1"/*.rockspec; do sed "$2" "$file" >"source/${file##*/}"; done
        cmake -S source -B build -DZKLUA_C_LIBRARY_ONLY=ON $3 >log
        sed -n 's/^set(CPACK_\(PACKAGE_CONTACT\|DEBIAN_PACKAGE_HOMEPAGE\) "\(.*\)")$/\2/p' build/CPackConfig.cmake
      ]], root, edit, options or "")
    end
    assert.equal("not specified\n", fields("/^  homepage = /d; /^  maintainer = /d"))
    local edit = 's|^  homepage = .*|  homepage = "https://a.test",|;'
      .. 's|^  maintainer = .*|  maintainer = "M <m@a.test>",|'
    assert.equal("https://a.test\nM <m@a.test>\n", fields(edit))
    assert.equal("https://a.test\npackager\n", fields(edit, "-DZKLUA_MAINTAINER=packager"))
  end)

  it("names the packages after the architecture that the compiler builds for", function()
    local settings = succeeds([[
      cmake -S "$1" -B build -DZKLUA_C_LIBRARY_ONLY=ON -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_C_COMPILER=clang-22 \
        -DCMAKE_C_COMPILER_TARGET=aarch64-linux-gnu -DCMAKE_TRY_COMPILE_TARGET_TYPE=STATIC_LIBRARY
      cat build/CPackConfig.cmake]], root)
    assert.matches('CPACK_DEBIAN_PACKAGE_ARCHITECTURE "arm64"', settings, 1, true)
    assert.matches('CPACK_PACKAGE_FILE_NAME "zklua%-[%d.]+%-aarch64%-', settings)
  end)
end)
