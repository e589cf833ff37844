-- The interpreter of --run=tsan must fail on a data race in any process below it.
local program = require("support.program")
local uv = require("luv")
local write = require("support.file").write

local INTERPRETER = "tests/support/threads/lua5.4"
local ADDR_NO_RANDOMIZE = 0x40000

-- Two threads write `shared`, and then the process is killed. With an argument, the first write precedes the thread.
local CHILD = [[
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
int shared;
static atomic_int turn; /* relaxed, so that it orders the writes without synchronizing them */
static void *second_writer(void *unused) {
    while (!atomic_load_explicit(&turn, memory_order_relaxed)) {}
    shared++;
    return unused;
}
int main(int argc, char **argv) {
    pthread_t thread;
    if (argc > 1) shared++;
    pthread_create(&thread, 0, second_writer, 0);
    if (argc == 1) shared++;
    atomic_store_explicit(&turn, 1, memory_order_relaxed);
    pthread_join(thread, 0);
    raise(SIGKILL);
}
]]

describe("the interpreter for ThreadSanitizer #once", function()
  local dir

  setup(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-race-XXXXXX"))
    local source = write(dir .. "/child.c", CHILD)
    local built = program.run({ "gcc", "-g", "-fsanitize=thread", "-o", dir .. "/child", source })
    assert.equal(0, built.code, built.stderr)
  end)

  teardown(function()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function run(script)
    return program.run({ INTERPRETER, "-e", script }, { env = { TSAN_OPTIONS = false } })
  end

  -- Lua code that ignores the output and the exit status of the child.
  local function start_child(argument)
    return ("os.execute('exec %s/child %s >/dev/null 2>&1')"):format(dir, argument or "")
  end

  it("fails and prints the report if a child has a data race and is killed", function()
    local result = run(start_child())
    assert.equal(66, result.code)
    assert.matches("WARNING: ThreadSanitizer: data race", result.stderr)
    assert.matches("#0 second_writer at child.c:8", result.stderr)
  end)

  it("also collects the reports below a second interpreter", function()
    local result = run(("os.execute([[lua5.4 %s >/dev/null 2>&1]])"):format(write(dir .. "/second.lua", start_child())))
    assert.equal(66, result.code)
    assert.matches("WARNING: ThreadSanitizer: data race", result.stderr)
  end)

  it("keeps the script's exit status if there is no race", function()
    for _, status in ipairs({ 0, 3 }) do
      local result = run(("%s os.exit(%d)"):format(start_child("ordered"), status))
      assert.same({ status, "" }, { result.code, result.stderr })
    end
  end)

  it("turns address space randomization off for children, where that is permitted", function()
    local persona = tonumber(run("os.execute('cat /proc/self/personality')").stdout, 16)
    local is_permitted = program.run({ "setarch", "-R", "true" }).code == 0
    assert.equal(is_permitted, math.floor(persona / ADDR_NO_RANDOMIZE) % 2 == 1)
  end)
end)
