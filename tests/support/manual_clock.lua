--- A clock that moves only when the test advances it, for a program that is started with `env`. So a lease or a time
--- limit ends at an exact point, without a wait, however busy the machine is. The time of day is not affected.
---
--- With STOP_AT in its environment, zklua also stops itself once, as by SIGSTOP, shortly before it starts a command:
--- at "environment" when it sets ZKLUA_HOLDER, and at "started-file" when it records the start.
---
--- With OWN_GROUP, the program gets a process group of its own, and is killed when the test exits. The test's group
--- may be orphaned, as under setsid, and then the kernel can send it SIGHUP and SIGCONT if a member is stopped.
local uv = require("luv")
local write = require("support.file").write

-- The time is the size of a file, in milliseconds, because that changes atomically. It begins far in the future, so
-- that no timer of the kernel that is set to an absolute time fires.
local SOURCE = [[
#define _GNU_SOURCE
#include <dlfcn.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
__attribute__((constructor)) static void leave_group(void) {
    if (getenv("OWN_GROUP") == NULL) return;
    if (unsetenv("OWN_GROUP") != 0 || setpgid(0, 0) != 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) != 0) _exit(99);
}
int clock_gettime(clockid_t clock, struct timespec *now) {
    struct stat file;
    if (clock != CLOCK_BOOTTIME && clock != CLOCK_MONOTONIC && clock != CLOCK_MONOTONIC_COARSE)
        return (int)syscall(SYS_clock_gettime, clock, now);
    if (stat(CLOCK_FILE, &file) != 0) _exit(99);
    *now = (struct timespec) { 100000000 + file.st_size / 1000, file.st_size % 1000 * 1000000 };
    return 0;
}
static void reach(const char *step, int nth) {
    static int count;
    const char *wanted = getenv("STOP_AT");
    if (wanted != NULL && strcmp(wanted, step) == 0 && ++count == nth) raise(SIGSTOP);
}
int setenv(const char *name, const char *value, int replace) {
    if (strcmp(name, "ZKLUA_HOLDER") == 0) reach("environment", 1);
    return ((int (*)(const char *, const char *, int))dlsym(RTLD_NEXT, "setenv"))(name, value, replace);
}
ssize_t write(int file, const void *bytes, size_t size) { /* the first such line only tests for free space */
    if (size == 8 && memcmp(bytes, "started\n", 8) == 0) reach("started-file", 2);
    return syscall(SYS_write, file, bytes, size);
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
  write(file .. ".c", ("#define CLOCK_FILE %q\n"):format(file) .. SOURCE)
  assert(os.execute(("unset LD_PRELOAD; cc -shared -fPIC -o '%s.so' '%s.c' -ldl"):format(file, file)))
  return setmetatable({
    file = file,
    env = {
      LD_PRELOAD = file .. ".so " .. (os.getenv("LD_PRELOAD") or ""),
      ASAN_OPTIONS = "verify_asan_link_order=0",
    },
  }, Clock)
end
