local files = require("support.file")
local program = require("support.program")
local uv = require("luv")
local zkserver = require("support.zkserver")

-- The module of this build, with src/host/portable.c and src/process compiled as for macOS and BSD.
describe("the POSIX fallbacks #once", function()
  local place

  local function sh(script)
    local result = program.run({ "sh", "-euc", script }, { env = { place = place, build = program.build() } })
    assert(result.code == 0, result.stdout .. result.stderr)
    return result.stdout
  end

  local function lua(arguments, preload)
    local result = program.run({ "lua5.4", (table.unpack or unpack)(arguments) }, {
      env = { LUA_PATH_5_4 = "lua/?.lua;lua/?/init.lua;;", LUA_CPATH_5_4 = place .. "/?.so;;", LD_PRELOAD = preload },
    })
    assert.equal(0, result.code, result.stderr)
    return result.stdout
  end

  local function evaluate(code, preload)
    return lua({ "-e", ("local core, place = require 'zklua.core', %q; %s"):format(place, code) }, preload)
  end

  setup(function()
    place = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-portable-XXXXXX"))
    sh([[
      mkdir "$place/zklua"
      for source in $(find $(sed -nE 's/^(platform|binding) +//p' src/module_folders.txt) -name '*.c'); do
        [ $source = src/host/portable.c ] || [ ${source%/*} = src/process ] ||
          find "$build/CMakeFiles/zklua_binding.dir" "$build/CMakeFiles/zklua_platform.dir" -path "*/$source.o"
      done >"$place/objects"
      cc -std=c23 -Wall -Wextra -Wpedantic -Wconversion -Werror -DZKLUA_PORTABLE -Isrc -Isrc/include -fPIC -shared \
        src/host/portable.c src/process/*.c @"$place/objects" "$build/libzklua_core.a" -o "$place/zklua/core.so" \
        $(sed -nE 's/^ZKLUA_LIBRARY_(crypto|deflate):FILEPATH=//p' "$build/CMakeCache.txt") \
        -Wl,-z,nodelete -Wl,--exclude-libs,ALL]])
  end)

  teardown(function()
    program.run({ "rm", "-rf", place })
  end)

  it("leave no call in the module that only Linux has", function()
    local symbols = sh([[nm -D -u "$place/zklua/core.so"]])
    assert.matches("clock_gettime", symbols)
    for name in ([[getrandom statfs explicit_bzero xattr fallocate dup3 pipe2 accept4 epoll eventfd timerfd prctl
      syscall close_range getaddrinfo_a]]):gmatch("%S+") do
      assert.not_matches(name, symbols, 1, true)
    end
  end)

  it("let two processes share a lock and a queue", function()
    local port = zkserver.shared().connect_string:match(":(%d+)$")
    assert.equal("two processes shared a lock and a queue\n", lua({ "tools/share_check.lua", "localhost:" .. port }))
  end)

  it("run a child, and stop it without waiting for its pipes", function()
    assert.equal("a\tTIMEOUT\n", evaluate([[local zk = require "zklua"
      local _, _, code = zk.run({ "sh", "-c", "while echo; do sleep 0.1; done & wait" }, { timeout = 0.1 })
      print(zk.run({ "cat" }, { stdin = "a" }).stdout, code)]]))
  end)

  it("read the monotonic clock", function()
    local before = uv.hrtime() / 1e9
    local now = tonumber(evaluate("print(core.now())"))
    assert.is_true(before <= now and now <= uv.hrtime() / 1e9)
  end)

  it("return random bytes", function()
    local first, second = evaluate("print(core.random_hex(1024), core.random_hex(1024))"):match("^(%x+)\t(%x+)\n$")
    assert.equal(2048, #first)
    assert.not_equal(first:sub(1, 32), second:sub(1, 32))
    assert.not_equal(first:sub(-32), second:sub(-32))
  end)

  it("overwrite a file in place, because they cannot copy its ACL", function()
    local name = files.write(place .. "/output", "old")
    local inode = uv.fs_stat(name).ino
    evaluate([[local file = assert(core.output_file(place .. "/output"))
      assert(file:write(("new"):rep(5000)))
      assert(file:commit())]])
    assert.equal(("new"):rep(5000), files.read(name))
    assert.equal(inode, uv.fs_stat(name).ino)
  end)

  it("reject a secret that every user can read", function()
    local name = files.write(place .. "/jaas.conf", "")
    uv.fs_chmod(name, tonumber("644", 8))
    assert.matches("run chmod o-r", evaluate([[print(core.sasl { jaas = place .. "/jaas.conf" })]]), 1, true)
  end)

  it("find OpenSSL, GNU SASL and Kerberos", function()
    assert.equal("loaded\n", evaluate([[
      assert(core.tls {})
      assert(core.sasl { mechanism = "DIGEST-MD5", user = "user", password = "password" })
      assert(core.sasl { mechanism = "GSSAPI", host = "localhost" })
      print("loaded")]]))
  end)

  it("refuse TLS if the host program has loaded a different OpenSSL", function()
    sh([[echo 'unsigned long OpenSSL_version_num(void) { return 0x1010100f; }' |
      cc -x c -shared -fPIC -o "$place/other.so" -]])
    assert.matches("has loaded a different OpenSSL", evaluate("print(core.tls {})", place .. "/other.so"), 1, true)
    for _, library in ipairs({ "libssl.so.3", "libssl.so.4" }) do -- the loader skips one that is not installed
      assert.equal("true\n", evaluate("print(core.tls {} ~= nil)", library))
    end
  end)
end)
