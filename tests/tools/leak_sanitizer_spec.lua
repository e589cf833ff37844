-- The interpreter of --run=asan must report leaks, and nothing else, at a program's exit.
local program = require("support.program")
local uv = require("luv")
local write = require("support.file").write

-- `use_tls` makes glibc allocate the library's thread-local block 16 bytes into a page.
local LIBRARY = [[
#include <stdint.h>
#include <stdlib.h>
static _Thread_local void *local[2];
static void *kept[1024];
static __attribute__((noinline)) void use(void) { local[0] = malloc(100); }
int use_tls(void *L) {
    for (int i = 0; i < 1024; i++)
        if ((uintptr_t)(kept[i] = malloc(16)) % 4096 == 4096 - 16) break;
    use();
    return 0;
}
int leak(void *L) {
    for (int i = 0; i < 10; i++) kept[0] = malloc(100);
    return 0;
}
]]

describe("the interpreter for LeakSanitizer #once", function()
  local dir

  setup(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-leak-XXXXXX"))
    local built = program.run({ "gcc", "-shared", "-fPIC", "-o", dir .. "/test.so", write(dir .. "/test.c", LIBRARY) })
    assert.equal(0, built.code, built.stderr)
  end)

  teardown(function()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  -- `os.exit` keeps the library loaded during the leak check.
  local function call(name)
    local script = ("package.loadlib(%q, %q)() os.exit(0)"):format(dir .. "/test.so", name)
    return program.run({ "tests/support/sanitized/lua5.4", "-e", script }, { env = { LSAN_OPTIONS = false } })
  end

  it("passes a library with thread-local data at any address", function()
    local result = call("use_tls")
    assert.same({ 0, "" }, { result.code, result.stderr })
  end)

  it("reports a leak", function()
    local result = call("leak")
    assert.matches("LeakSanitizer: detected memory leaks", result.stderr)
    assert.not_equal(0, result.code)
  end)
end)
