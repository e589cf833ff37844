--- A disk that fails one call, for a program that is started with `env`. It lists the calls that write to, truncate,
--- sync, close or rename anything below one directory, and fails the chosen one with EIO.
---
--- Unlike support/disk_calls.lua, it also fails close and fflush, and needs no turning loop in the spec. It neither
--- delays calls nor records what they write.
local files = require("support.file")
local preload = require("support.preload")

local SOURCE = [[
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#define REAL(name) ((long (*)(long, ...))dlsym(RTLD_NEXT, #name))
static int fails(const char *call, const char *name) {
    static int count;
    const char *below = getenv("FAILING_DISK"), *nth = getenv("FAILING_DISK_CALL");
    char line[8192];
    if (strncmp(name, below, strlen(below)) != 0) return 0;
    snprintf(line, sizeof line, "%s.calls", below);
    int list = open(line, O_WRONLY | O_CREAT | O_APPEND, 0600);
    REAL(write)(list, line, (long)snprintf(line, sizeof line, "%s .%s\n", call, name + strlen(below)));
    REAL(close)(list);
    if (++count != atoi(nth)) return 0;
    errno = EIO;
    return 1;
}
static int fails_on(const char *call, int file) {
    char link[64], name[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    int reason = errno, is_open = REAL(readlink)((long)link, name, sizeof name - 1) > 0;
    errno = reason;
    return is_open && fails(call, name);
}
static int is_written(int file) { return (fcntl(file, F_GETFL) & O_ACCMODE) != O_RDONLY; }
#define FAILING(type, name, call) type name(int file, long a, long b, long c, long d, long e) { \
    return fails_on(call, file) ? -1 : REAL(name)(file, a, b, c, d, e); }
FAILING(long, write, "write") FAILING(long, pwrite, "write") FAILING(long, pwrite64, "write")
FAILING(int, ftruncate, "truncate") FAILING(int, ftruncate64, "truncate")
int fsync(int file) { return -fails_on("sync", file); }
int fdatasync(int file) { return fsync(file); }
int fflush(FILE *file) { return file && fails_on("write", fileno(file)) ? EOF : (int)REAL(fflush)((long)file); }
int rename(const char *from, const char *to) { return fails("rename", to) ? -1 : (int)REAL(rename)((long)from, to); }
int close(int file) {
    int failed = is_written(file) && fails_on("close", file), status = REAL(close)(file);
    return failed ? errno = EIO, -1 : status;
}
long syscall(long number, long a, long b, long c, long d, long e, long f) { /* libuv closes files in this way */
    return number == SYS_close ? close(a) : REAL(syscall)(number, a, b, c, d, e, f);
}
]]

---@class tests.FailingDisk
---@field path string  the directory
local FailingDisk = {}
FailingDisk.__index = FailingDisk

--- Starts a new list of calls, and returns the changes of the environment for program.start.
---@param nth integer|nil  the call that fails
function FailingDisk:env(nth)
  files.write(self.path .. ".calls", "")
  local env = preload(self.path, SOURCE)
  env.FAILING_DISK, env.FAILING_DISK_CALL = self.path, tostring(nth or 0)
  return env
end

--- Returns the calls so far, such as "sync ./file".
---@return string[]
function FailingDisk:calls()
  local list = {}
  for line in io.lines(self.path .. ".calls") do
    list[#list + 1] = line
  end
  return list
end

---@param path string  absolute, without symbolic links; the helper's own files are written beside it
---@return tests.FailingDisk
return function(path)
  return setmetatable({ path = path }, FailingDisk)
end
