local apache = require("support.apache")
local files = require("support.file")
local program = require("support.program")
local zkserver = require("support.zkserver")

-- libzklua as a program in C finds it: installed, and with nothing of the source tree beside it.
describe("libzklua #once", function()
  local place, running

  local function sh(script, ...)
    local result = program.run({ "sh", "-euc", script, "sh", ... }, {
      cwd = place, env = { PKG_CONFIG_PATH = place .. "/it/lib/pkgconfig" },
    })
    assert(result.code == 0, result.stdout .. result.stderr)
    return result.stdout
  end

  -- Starts what was built there.
  local function start(...)
    local one = program.start({ ... }, { cwd = place, env = { LD_LIBRARY_PATH = place .. "/it/lib" } })
    running[#running + 1] = one
    return one
  end

  setup(function()
    place = io.popen("mktemp -d"):read("*l")
    for _, component in ipairs({ "library", "development" }) do
      sh('cmake --install "$1" --prefix "$2" --component "$3"', program.build(), place .. "/it", component)
    end
    sh([[
      cp it/share/zklua/scripts/c/lock.c .
      cc -Wall -Wextra -Werror lock.c -o lock $(pkg-config --cflags --libs zklua)]])
  end)

  teardown(function()
    os.execute("rm -rf '" .. place .. "'")
  end)

  before_each(function()
    running = {}
  end)

  after_each(function()
    for _, one in ipairs(running) do
      one:kill("sigkill")
      if one.open > 0 then
        one:finish()
      end
    end
  end)

  it("has the functions of its headers, and no others", function()
    local declared = {}
    for _, header in ipairs({ "base", "wire", "client" }) do
      local text = files.read(place .. "/it/include/zklua/" .. header .. ".h")
        :gsub("/%*.-%*/", ""):gsub("static inline[^{]*", "")
      for name in text:gmatch("\n[%a_][^\n;{#]-(zkl_[%w_]+)%(") do
        declared[#declared + 1] = name .. "@@ZKLUA_0\n"
      end
    end
    table.sort(declared)
    assert.equal(table.concat(declared),
      sh("nm -D --defined-only it/lib/libzklua.so | sed -n 's/.* T //p' | LC_ALL=C sort"))
  end)

  it("needs libc alone", function()
    local dynamic = sh("readelf -d it/lib/libzklua.so")
    assert.same({ "libc.so.6" }, { dynamic:match("%(NEEDED%)[^\n]*%[(.-)%].*"), dynamic:match("NEEDED.*NEEDED") })
    assert.matches("%(SONAME%)[^\n]*%[libzklua%.so%.0%]", dynamic)
  end)

  it("serves C of 1999 and C++, and is linked into a program as well", function()
    files.write(place .. "/program.c", [[
      #include <zklua/client.h>
      int main(void) { return zkl_path_check(zkl_text("/a"), false) != NULL; }
]])
    sh([[
      cp program.c program.cc
      for how in '-std=c99 program.c' '-std=c++11 program.cc'; do
        clang-22 -Wall -Wextra -pedantic -Werror $how -o program $(pkg-config --cflags --libs zklua)
        LD_LIBRARY_PATH=it/lib ./program
      done
      cc program.c -static -o program $(pkg-config --static --cflags --libs zklua)
      ./program]])
  end)

  it("tells a program's own function of a mistake, or ends the program", function()
    local wrong = [[
      #include <stdio.h>
      #include <stdlib.h>
      #include <zklua/client.h>
      #ifdef OWN
      void zkl_assert_failed(const char *what, const char *file, int line)
      {
          exit(what && file && line ? 3 : 4);
      }
      #endif
      int main(void)
      {
          const struct zkl_slice endpoint = zkl_text("here");
          const struct zkl_client_options options = { .allocator = { zkl_realloc, NULL },
              .endpoints = &endpoint, .endpoint_count = 1, .session_timeout_ms = 1000 };
          struct zkl_client *client = zkl_client_new(&options, 0);
          uint32_t link = zkl_client_peek_event(client)->link;
          zkl_client_connected(client, link, 0);
          zkl_client_sent(client, link, 1000, 0); /* more than there was */
          return 0;
      }]]
    files.write(place .. "/wrong.c", wrong)
    sh([[
      cc wrong.c -o wrong $(pkg-config --cflags --libs zklua)
      for how in '' -static; do
        cc -DOWN wrong.c $how -o own$how $(pkg-config --cflags --libs zklua)
      done]])
    assert.equal(3, start("./own"):finish().code)
    assert.equal(3, start("./own-static"):finish().code)
    assert.matches("^zklua: .- assertion failed: size ", start("./wrong"):finish().stderr)
  end)

  -- lock.c, at a server whose sessions last 4 seconds at most.
  local function lock(seconds)
    return start("./lock", seconds, "127.0.0.1", zkserver.shared().connect_string:match(":(%d+)$"))
  end

  it("lets programs take turns", function()
    local port = zkserver.shared().connect_string:match(":(%d+)$")
    local result = start("sh", "-c", "for one in 1 2 3; do ./lock 1 127.0.0.1 $0 & done; wait", port):finish()
    assert.equal(("inside\noutside\n"):rep(3), result.stdout, result.stderr)
  end)

  it("lets the next one in when the one inside is killed", function()
    local first = lock("600")
    first:says("inside\n")
    local second = lock("0")
    assert(apache.wait_for(20, function()
      local line = program.run({ program.zklua(), "-s", zkserver.shared().connect_string, "ls", "/demo-lock" })
      return select(2, line.stdout:gsub("c%-lock%-", "")) == 2
    end))
    assert.equal("", second.stdout)
    first:kill("sigkill")
    second:says("inside\noutside\n")
    assert.equal(0, second:finish().code)
  end)

  it("does not let a waiter in whose node was deleted", function()
    local function zklua(...)
      return program.run({ program.zklua(), "-s", zkserver.shared().connect_string, ... }).stdout
    end
    zklua("ensure", "/demo-lock")
    zklua("create", "-s", "/demo-lock/holder-")
    local waiter, own = lock("0"), nil
    assert(apache.wait_for(20, function()
      own = zklua("ls", "/demo-lock"):match("c%-lock%-%d+")
      return own
    end))
    zklua("delete", "/demo-lock/" .. own)
    zklua("delete", "/demo-lock/" .. zklua("ls", "/demo-lock"):match("holder%-%d+"))
    local result = waiter:finish()
    assert.same({ 1, "" }, { result.code, result.stdout })
  end)
end)
