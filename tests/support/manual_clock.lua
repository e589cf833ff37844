--- A clock that moves only when the test advances it, for a program that is started with `env`. So a lease or a time
--- limit ends at an exact point, without a wait, however busy the machine is. The time of day is not affected.
local preload = require("support.preload")
local uv = require("luv")
local write = require("support.file").write

-- The time is the size of a file, in milliseconds, because that changes atomically. It begins far in the future, so
-- that no timer of the kernel that is set to an absolute time fires.
local SOURCE = [[
#define _GNU_SOURCE
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec *now) {
    struct stat file;
    if (clock != CLOCK_BOOTTIME && clock != CLOCK_MONOTONIC && clock != CLOCK_MONOTONIC_COARSE)
        return (int)syscall(SYS_clock_gettime, clock, now);
    if (stat(CLOCK_FILE, &file) != 0) _exit(99);
    *now = (struct timespec) { 100000000 + file.st_size / 1000, file.st_size % 1000 * 1000000 };
    return 0;
}
]]

---@class tests.ManualClock
---@field env table<string, string>  changes for program.start
local Clock = {}
Clock.__index = Clock

--- A process that is asleep notices this only when something wakes it, such as SIGCONT.
---@param seconds number
function Clock:advance(seconds)
  local file = assert(uv.fs_open(self.file, "r+", 0))
  assert(uv.fs_ftruncate(file, uv.fs_fstat(file).size + math.floor(seconds * 1000 + 0.5)))
  uv.fs_close(file)
end

---@param dir string  of the spec, which removes it
---@return tests.ManualClock
return function(dir)
  local file = write(dir .. "/manual_clock", "")
  local env = preload(file, ("#define CLOCK_FILE %q\n"):format(file) .. SOURCE)
  return setmetatable({ file = file, env = env }, Clock)
end
