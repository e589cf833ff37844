--- A disk that hangs, for a program that is started with `env`: between `hold` and `release` its
--- syncs wait, and `reached` says whether one does. Not for files of this process.
local uv = require("luv")
local write = require("support.file").write

local SOURCE = [[
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
static int is_held(const char *hold, const char *name) {
    char text[256] = "";
    int file = open(hold, O_RDONLY);
    if (file < 0) return 0;
    ssize_t size = read(file, text, sizeof text - 1);
    close(file);
    if (name[0] != '/' && text[0] == '*') return strstr(name, text + 1) != NULL;
    if (name[0] != '/') return strcmp(text, name) == 0;
    return size >= 0 && strstr(name, text) != NULL;
}
static void wait_for_it(const char *name) {
    const char *hold = getenv("SLOW_DISK");
    char reached[4096], step[4096];
    snprintf(step, sizeof step, "%s.step", hold);
    snprintf(reached, sizeof reached, "%s.reached", hold);
    while (is_held(hold, name)) {
        if (unlink(step) == 0) return;
        close(open(reached, O_CREAT | O_WRONLY, 0600));
        usleep(1000);
    }
}
static char *name_of(int file, char name[4096]) {
    char link[64];
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    ssize_t size = readlink(link, name, 4095);
    return size > 0 ? name[size] = 0, name : "/";
}
int fsync(int file) {
    char name[4096];
    wait_for_it(name_of(file, name));
    return 0;
}
int fdatasync(int file) { return fsync(file); }
ssize_t write(int file, const void *bytes, size_t size) {
    char name[4096], *last = strrchr(name_of(file, name), '/');
    if (last != NULL && last[1] != 0) wait_for_it(last + 1);
    return syscall(SYS_write, file, bytes, size);
}
ssize_t pwrite64(int file, const void *bytes, size_t size, off_t offset) {
    char name[4096], *last = strrchr(name_of(file, name), '/');
    if (last != NULL && strstr(last, "snapshot.") != NULL) wait_for_it(last + 1);
    return syscall(SYS_pwrite64, file, bytes, size, offset);
}
ssize_t pwrite(int file, const void *bytes, size_t size, off_t offset) { return pwrite64(file, bytes, size, offset); }
int stat(const char *name, struct stat *about) {
    wait_for_it("stat calls");
    return fstatat(AT_FDCWD, name, about, 0);
}
DIR *opendir(const char *name) {
    if (strstr(name, "version-2") != NULL) wait_for_it("listings");
    int file = open(name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return file < 0 ? NULL : fdopendir(file);
}
]]

---@class tests.SlowDisk
---@field env table<string, string>  changes for program.start
local SlowDisk = {}
SlowDisk.__index = SlowDisk

---@param part string|nil  only files whose path contains this. Instead of syncs: "listings" of version-2, or, with
---  the exact name of a file, its write() calls; with "*snapshot.", the writes of snapshots; or all "stat calls"
function SlowDisk:hold(part)
  assert(os.rename(write(self.file .. ".new", part or ""), self.file))
end

--- Lets one waiting call return.
function SlowDisk:step()
  write(self.file .. ".step", "")
end

function SlowDisk:release()
  os.remove(self.file)
end

---@return boolean
function SlowDisk:reached()
  return uv.fs_stat(self.file .. ".reached") ~= nil
end

---@param dir string  of the spec, which removes it
---@return tests.SlowDisk
return function(dir)
  local library = dir .. "/slow_disk"
  write(library .. ".c", SOURCE)
  assert(os.execute(("unset LD_PRELOAD; cc -shared -fPIC -o '%s.so' '%s.c'"):format(library,
    library)))
  return setmetatable({
    file = dir .. "/slow_disk.hold",
    env = {
      LD_PRELOAD = library .. ".so " .. (os.getenv("LD_PRELOAD") or ""),
      SLOW_DISK = dir .. "/slow_disk.hold",
      ASAN_OPTIONS = "verify_asan_link_order=0",
    },
  }, SlowDisk)
end
