local capabilities = require("support.capabilities")
local places = require("support.local")
local program = require("support.program")
local unpacked = require("support.unpacked")
local uv = require("luv")

-- An ordinary user installs the rock from a copy of the source tree. The copy is deleted before the library is used.
describe("the rock #once", function()
  local ROCKSPEC = io.popen("ls *.rockspec"):read("*a"):match("^(%S+)\n$")
  local USER = capabilities.ORDINARY
  local it = capabilities.guard("ordinary_user")
  local home

  -- Not program.run, whose time limit is too short for a build on a busy machine.
  local function run(script)
    local file = assert(io.open(home .. "/script", "w"))
    file:write([[
      install_for() { # LUA_VERSION COMMAND ARGUMENT...
        version=$1; shift
        luarocks --lua-version=$version --local "$@" CC="$HOME/programs/caching_cc.sh" CFLAGS=-O0
      }
      use() { eval "$(luarocks --lua-version=$1 path)"; }
    ]], script, "\n")
    file:close()
    local output = io.popen(([[cd '%s' && chmod a+r script && %s env -i HOME="$PWD" USER=user OBJECTS="$PWD/objects" \
      PATH="$PWD/programs:/usr/bin:/bin" sh -eu script 2>&1; echo "status $?"]]):format(home, USER.prefix))
    local text, status = output:read("*a"):match("^(.*)status (%d+)\n$")
    output:close()
    return text, tonumber(status)
  end

  local function succeed(script)
    local text, status = run(script)
    assert.equal(0, status, text)
    return text
  end

  local function assert_shares(version, interpreter)
    local place = places.new()
    finally(function() place:remove() end)
    assert(os.execute(("chown %s '%s'"):format(USER.owner, place.root)))
    local text = succeed(("use %s; %s share_check.lua '%s'"):format(version, interpreter, place.servers))
    assert.matches("two processes shared a lock and a queue\n", text, 1, true)
  end

  lazy_setup(function()
    home = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-rock-XXXXXX"))
    local result = program.run({ "sh", "-euc", [[
      mkdir -p "$1/programs" "$1/source/tools"
      cp -R --parents LICENSE README.md lua luarocks scripts/nginx src *.rockspec "$1/source"
      cp tools/source_rock tools/git_rockspec "$1/source/tools"
      cp tools/share_check.lua "$1"
      cp "$2" tests/support/caching_cc.sh "$1/programs"
      cp "$3" "$1/programs/luajit"
      ln -s "$(command -v cc)" "$(command -v gcc)" "$1/programs"
      cp -R "$4/usr/include/luajit-2.1" "$1"
      chown -hR "$5" "$1"]], "sh", home, program.zklua(), unpacked.luajit(), unpacked.root("luajit"), USER.owner })
    assert.equal(0, result.code, result.stderr)
  end)

  lazy_teardown(function()
    os.execute("rm -rf '" .. home .. "'")
  end)

  it("has this version", function()
    local version = program.run({ program.zklua(), "--version" }).stdout:match("%d+%.%d+%.%d+")
    assert.equal(("zklua-%s-1.rockspec"):format(version), ROCKSPEC)
  end)

  it("installs for Lua 5.4 from a source rock, and names what a host lacks", function()
    succeed([[
      cp -R source clone
      rock=$(clone/tools/source_rock out)
      rm -r clone
      luarocks --lua-version=5.4 unpack "$rock"
      diff -r source/scripts/nginx/apisix zklua-*-1/zklua/scripts/nginx/apisix
      rm -r zklua-*-1
      install_for 5.4 install "$rock"
      rm -r out
      test ! -e .luarocks/share/lua/5.4/zklua/cli
      test ! -e .luarocks/share/lua/5.4/apisix]])
    assert_shares("5.4", "lua5.4")
    local text = run([[use 5.4; LUA_CPATH="$HOME/.luarocks/lib/lua/5.4/?.so" lua5.4 -l zklua -e '']])
    assert.matches("install it with `luarocks --lua-version=5.4 install luv`", text, 1, true)
    text = run([[use 5.4; PATH=/nowhere /usr/bin/lua5.4 -e 'print(require("zklua").connect("local:state"))']])
    assert.matches("cannot find the zklua executable", text, 1, true)
  end)

  it("installs for Lua 5.3 from a git URL", function()
    succeed([[
      git init -q zklua-1.x
      cp -R source/. zklua-1.x
      git -C zklua-1.x add .
      git -C zklua-1.x -c user.name=test -c user.email=test@localhost commit -qm test
      git -C zklua-1.x tag tested
      install_for 5.3 install "$(source/tools/git_rockspec out "file://$HOME/zklua-1.x" tested)"
      rm -rf zklua-1.x out]])
    assert_shares("5.3", "lua5.3")
    assert.equal("integer\t0x7fffffffffffffff\n", succeed([[use 5.3; lua5.3 -e '
      local zk = require "zklua"
      local c = assert(zk.connect("memory:"))
      assert(c:create("/a", "x"))
      print(math.type(select(2, c:get("/a")).czxid), zk.format_zxid(math.maxinteger))
      c:close()']]))
  end)

  it("installs for LuaJIT with `luarocks make`, with DEFLATE_DIR and LDFLAGS", function()
    succeed([[
      mkdir -p deflate/include deflate/lib
      cp /usr/include/libdeflate.h deflate/include
      cp "$(cc -print-file-name=libdeflate.so.0)" deflate/lib
      ln -s libdeflate.so.0 deflate/lib/libdeflate.so
      cp -R source clone
      (cd clone && install_for 5.1 make LUA_INCDIR="$HOME/luajit-2.1" DEFLATE_DIR="$HOME/deflate" \
        LDFLAGS=-Wl,-soname,from-ldflags)
      rm -r clone
      test -e .luarocks/share/lua/5.1/resty/zklua.lua
      diff -r source/scripts/nginx/apisix .luarocks/share/lua/5.1/apisix]])
    assert.matches(home .. "/deflate/lib/libdeflate.so.0", succeed("ldd .luarocks/lib/lua/5.1/zklua/core.so"), 1, true)
    assert.matches("[from-ldflags]", succeed("readelf -d .luarocks/lib/lua/5.1/zklua/core.so"), 1, true)
    assert_shares("5.1", "luajit")
    assert.matches("zklua does not support stock Lua 5.1", run("use 5.1; lua5.1 -l zklua -e ''"), 1, true)
  end)

  it("takes OpenSSL from the OPENSSL_ or CRYPTO_ variables", function()
    succeed([[
      mkdir -p ssl/include/openssl ssl/lib
      touch ssl/include/openssl/sha.h ssl/lib/libcrypto.so]])
    -- The unknown option ends the build at the first compilation.
    local function build(variables)
      return (run("cd source; luarocks --lua-version=5.4 --tree=../unused make CFLAGS=--stop " .. variables))
    end
    local chosen = ("Using OpenSSL from %s/ssl/include and %s/ssl/lib\n"):format(home, home)
    assert.matches(chosen, build("OPENSSL_DIR=$HOME/ssl/"), 1, true)
    assert.matches(chosen, build("OPENSSL_INCDIR=$HOME/ssl/include OPENSSL_LIBDIR=$HOME/ssl/lib"), 1, true)
    local text = build("CRYPTO_DIR=$HOME/ssl OPENSSL_DIR=/usr")
    assert.matches(chosen, text, 1, true)
    assert.matches("overrides OPENSSL_DIR", text, 1, true)
    assert.matches("there is no openssl/sha.h in /nonexistent/include", build("OPENSSL_DIR=/nonexistent"), 1, true)
  end)

  it("is not built for stock Lua 5.1", function()
    local text, status = run(("cd source; luarocks --lua-version=5.1 --tree=../stock build %s "
      .. "LUA_INCDIR=/usr/include/lua5.1"):format(ROCKSPEC))
    assert.equal(1, status)
    assert.matches("zklua does not support stock Lua 5.1", text, 1, true)
  end)

  it("gets a rockspec for each form of clone URL", function()
    for url, expected in pairs({
      ["https://example.org/a/zk.git"] = "git+https://example.org/a/zk.git",
      ["git@example.org:a/zk.git"] = "git+ssh://git@example.org:a/zk.git",
      ["git://example.org/zk/"] = "git://example.org/zk",
      ["/srv/zk"] = "git+file:///srv/zk",
    }) do
      local rockspec = {}
      assert(loadfile(succeed("source/tools/git_rockspec urls " .. url):match("[^\n]+"), "t", rockspec))()
      assert.same({ url = expected, dir = "zk" }, rockspec.source)
    end
    local text, status = run("source/tools/git_rockspec urls ../zk")
    assert.equal(2, status)
    assert.matches("../zk is not a clone URL", text, 1, true)
  end)
end)
