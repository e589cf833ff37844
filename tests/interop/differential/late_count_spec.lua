-- Apache ZooKeeper counts a reply as sent after the socket write, so a client can see the reply before the count.
local apache = require("support.apache")
local compare = require("interop.differential.compare")
local duel = require("interop.differential.duel")
local file = require("support.file")
local uv = require("luv")
local zkserver = require("support.zkserver")

-- Suspends the thread that has written a ping reply, as a busy machine can, once for each file DELAY_ONCE.
local DELAY_SOURCE = [[
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
ssize_t write(int file, const void *bytes, size_t size) {
    ssize_t written = syscall(SYS_write, file, bytes, size);
    int is_ping = written == 20 && memcmp(bytes, "\0\0\0\x10\xff\xff\xff\xfe", 8) == 0;
    if (is_ping && unlink(getenv("DELAY_ONCE")) == 0) usleep(200000);
    return written;
}
]]

local function with_delay(_, dir)
  local source = file.write(dir .. "/delay.c", DELAY_SOURCE)
  assert(os.execute(("unset LD_PRELOAD; cc -shared -fPIC -o '%s/delay.so' '%s'"):format(dir, source)))
  return ("env 'LD_PRELOAD=%s/delay.so' 'DELAY_ONCE=%s/delay'"):format(dir, dir)
end

describe("the comparison with a server that counts replies late #once", function()
  local theirs, ours, pair

  lazy_setup(function()
    theirs = apache.start({ around = with_delay })
    ours = zkserver.start()
    pair = duel.new(theirs, ours)
  end)

  lazy_teardown(function()
    pair:finish()
    theirs:stop()
    ours:stop()
  end)

  for _, case in ipairs({
    { words = { "cons" }, sent = "2" }, -- the handshake and one ping
    { words = { "stat" }, sent = "2" },
    { words = { "crst", "cons" }, sent = "1" }, -- one ping after the reset
    { words = { "crst", "stat" }, sent = "1" },
  }) do
    it("sees the final count in " .. table.concat(case.words, ", then "), function()
      local steps = { { kind = "connect", connection = 1, session = 1, timeout_ms = 25000 } }
      for _, word in ipairs(case.words) do
        steps[#steps + 1] = { kind = "barrier" } -- a ping on each connection
        steps[#steps + 1] = { kind = "word", words = { word } }
      end
      local delay = file.write(theirs.dir .. "/delay", "")

      local verdict = pair:play({ root = "/late", steps = steps })

      assert.is_nil(uv.fs_stat(delay), "no reply was delayed")
      local last
      for _, frame in ipairs(verdict.frames) do
        last = frame.kind == "word" and frame or last
      end
      assert.are.equal(case.sent, last.left.values["connection 1 sent"])
      assert.are.equal(case.sent, last.right.values["connection 1 sent"])
      assert.are.equal(0, #verdict.failures, compare.text(verdict.failures))
    end)
  end
end)
