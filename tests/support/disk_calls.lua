--- Records and controls the disk calls, TCP sends and new threads of a program that is started with `env`.
---
--- A preloaded library reports each call to this process and waits for the answer, so the loop must be turning. The
--- disk is as slow as it can be: a sync returns only when every thread of the program is asleep. Whatever the program
--- fails to postpone until after a sync therefore happens before it, in every run. Nothing is really synced.
---
--- The library crashes a program that is built with ThreadSanitizer, so its specs cannot run in the job `threads`.
local preload = require("support.preload")
local uv = require("luv")

local SOURCE = [[
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>
/* Through a sanitizer's wrapper, if there is one. */
#define REAL(name) ({ static __typeof__(&name) real; real ? real : (real = dlsym(RTLD_NEXT, #name)); })
/* Returns 0, or -1 with errno. Makes raw system calls, because this library replaces write and writev. */
static int report(const char *call, const char *path, const char *other, long long number, const void *bytes,
                  size_t size) {
    static __thread long line = -1;
    const char *root = getenv("DISK_CALLS_ROOT");
    char head[8400];
    unsigned char answer;
    bool is_inside = strncmp(path, root, strlen(root)) == 0 && strchr("/", path[strlen(root)]) != NULL;
    if (!is_inside && strcmp(call, "send") != 0) return 0;
    if (line < 0) {
        struct sockaddr_un address = { AF_UNIX };
        snprintf(address.sun_path, sizeof address.sun_path, "%s", getenv("DISK_CALLS_SOCKET"));
        line = syscall(SYS_socket, AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (syscall(SYS_connect, line, &address, sizeof address) != 0) abort();
    }
    size_t length = snprintf(head, sizeof head, "%d %s %lld %zu\n%s\n%s\n", getpid(), call, number, size, path, other);
    struct iovec parts[] = { { head, length }, { (void *)bytes, size } };
    if (syscall(SYS_writev, line, parts, 2) != (long)(length + size)) abort();
    long count;
    do count = syscall(SYS_read, line, &answer, 1); while (count < 0 && errno == EINTR);
    if (count != 1) _exit(99);
    return answer == 0 ? 0 : (errno = answer, -1);
}
static char *name_of(int file, char path[4096]) {
    char link[64];
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    ssize_t size = readlink(link, path, 4095);
    path[size > 0 ? size : 0] = 0;
    return path;
}
/* The store reaches its files through /proc/self/fd. */
static const char *resolve(const char *name, char path[4096]) {
    char parent[4096];
    const char *slash = strrchr(name, '/');
    snprintf(parent, sizeof parent, "%.*s", slash ? (int)(slash - name + 1) : 1, slash ? name : ".");
    return realpath(parent, path) ? strcat(strcat(path, "/"), slash ? slash + 1 : name) : "";
}
static int on_file(const char *call, int file, long long number, const void *bytes, size_t size) {
    char path[4096];
    return report(call, name_of(file, path), "", number, bytes, size);
}
static int on_name(const char *call, const char *name, const char *other) {
    char path[4096], other_path[4096];
    return report(call, resolve(name, path), other ? resolve(other, other_path) : "", 0, NULL, 0);
}
int fsync(int file) { return on_file("sync", file, 0, NULL, 0); }
int fdatasync(int file) { return fsync(file); }
int rename(const char *from, const char *to) { return on_name("rename", from, to) ?: REAL(rename)(from, to); }
int link(const char *from, const char *to) { return on_name("link", from, to) ?: REAL(link)(from, to); }
int unlink(const char *name) { return on_name("unlink", name, NULL) ?: REAL(unlink)(name); }
int mkdir(const char *name, mode_t mode) { return on_name("mkdir", name, NULL) ?: REAL(mkdir)(name, mode); }
int pthread_create(pthread_t *thread, const pthread_attr_t *options, void *(*run)(void *), void *argument) {
    if (report("thread", getenv("DISK_CALLS_ROOT"), "", 0, NULL, 0) != 0) return errno;
    return REAL(pthread_create)(thread, options, run, argument);
}
#define WITH_OFFSETS(bits) \
    int open##bits(const char *name, int flags, ...) { \
        va_list more; \
        va_start(more, flags); \
        mode_t mode = va_arg(more, mode_t); \
        va_end(more); \
        return flags & O_CREAT && on_name("create", name, NULL) ? -1 : REAL(open##bits)(name, flags, mode); \
    } \
    ssize_t pwrite##bits(int file, const void *bytes, size_t size, off##bits##_t at) { \
        return on_file("write", file, at, bytes, size) ?: REAL(pwrite##bits)(file, bytes, size, at); \
    } \
    int ftruncate##bits(int file, off##bits##_t size) { \
        return on_file("truncate", file, size, NULL, 0) ?: REAL(ftruncate##bits)(file, size); \
    } \
    int fallocate##bits(int file, int mode, off##bits##_t at, off##bits##_t size) { \
        return on_file("allocate", file, at + size, NULL, 0) ?: REAL(ftruncate##bits)(file, at + size); \
    }
WITH_OFFSETS()
WITH_OFFSETS(64)
static int on_write(int file, const void *bytes, size_t size) {
    struct sockaddr_in own = { 0 }, peer = { 0 };
    socklen_t length = sizeof own;
    char ports[32];
    if (getsockname(file, &own, &length) != 0) {
        off_t at = lseek(file, 0, SEEK_CUR);
        return at < 0 ? 0 : on_file("write", file, at, bytes, size);
    }
    if (own.sin_family != AF_INET || getpeername(file, &peer, &length) != 0) return 0;
    snprintf(ports, sizeof ports, "%d>%d", ntohs(own.sin_port), ntohs(peer.sin_port));
    return report("send", ports, "", 0, bytes, size);
}
ssize_t write(int file, const void *bytes, size_t size) {
    return on_write(file, bytes, size) ?: REAL(write)(file, bytes, size);
}
ssize_t writev(int file, const struct iovec *parts, int count) {
    for (int i = 0; i < count; i++) {
        if (on_write(file, parts[i].iov_base, parts[i].iov_len) != 0) return -1;
    }
    return REAL(writev)(file, parts, count);
}
]]

---@class tests.DiskCall
---@field name "create"|"write"|"truncate"|"allocate"|"sync"|"rename"|"link"|"unlink"|"mkdir"|"send"|"thread"
---@field path string  relative to the root, which is "."; for a send, "OWN_PORT>PEER_PORT"
---@field other string  the new name of a rename or link
---@field number integer  the offset of a write, or the new size
---@field bytes string
---@field previous tests.DiskCall|nil  the same thread's disk call before it
---@field fault integer|nil  set by `began`: the call waits like a sync, and then fails with this errno

---@class tests.DiskObserver
---@field began fun(self, call: tests.DiskCall)
---@field ended fun(self, call: tests.DiskCall)  just before the call takes effect or fails

---@class tests.DiskCalls
---@field env table<string, string>  changes for program.start
---@field held string[]  patterns: syncs of these paths do not return
---@field waiting tests.DiskCall[]
---@field errors string[]  what the observer has raised
local DiskCalls = {}
DiskCalls.__index = DiskCalls

local function notify(self, event, call)
  local ok, failure = pcall(self.observer[event], self.observer, call)
  self.errors[#self.errors + 1] = not ok and failure or nil
end

local function finish(self, call)
  notify(self, "ended", call)
  call.line:try_write(string.char(call.fault or 0))
end

local function close_threads(self)
  for _, descriptor in ipairs(self.threads) do
    uv.fs_close(descriptor)
  end
  self.threads = {}
end

local function count_threads(self)
  return (uv.fs_stat(("/proc/%d/task"):format(self.pid)) or { nlink = 2 }).nlink - 2
end

--- If all threads are asleep: a text that changes whenever one of them has run.
local function sample(self)
  if count_threads(self) ~= #self.threads then
    local tasks = ("/proc/%d/task/"):format(self.pid)
    local ids = uv.fs_scandir(tasks)
    close_threads(self)
    for id in function() return ids and uv.fs_scandir_next(ids) end do
      self.threads[#self.threads + 1] = uv.fs_open(tasks .. id .. "/status", "r", 0)
    end
  end
  local switches = ""
  for _, descriptor in ipairs(self.threads) do
    local status = uv.fs_read(descriptor, 16384, 0)
    if not status then
      return close_threads(self)
    elseif not status:find("\nState:\tS", 1, true) then
      return nil
    end
    switches = switches .. status:sub((status:find("\nvoluntary_ctxt_switches", 1, true)) or 1)
  end
  return switches
end

--- The oldest call that may return. A transaction log is slowest, so that snapshots can overtake it.
local function next_call(self)
  local found
  for i, call in ipairs(self.waiting) do
    local is_held = false
    for _, pattern in ipairs(self.held) do
      is_held = is_held or call.name == "sync" and call.path:find(pattern)
    end
    if not is_held then
      if not call.path:find("log%.%x+$") then
        return i
      end
      found = found or i
    end
  end
  return found
end

--- Two equal samples with a poll of this loop between them show that neither process has anything to do.
local function tick(self)
  local before = self.sample
  self.sample = sample(self)
  if self.sample and self.sample == before then
    local i = next_call(self)
    self.sample, self.is_idle = nil, self.is_idle or not i
    if i then
      finish(self, table.remove(self.waiting, i))
    end
  end
end

--- Ticks, each time just after a poll, until no call is left that may return.
local function wake(self, pause_ms)
  self.sample = pause_ms and self.sample
  self.timer:start(pause_ms or 1, 0, function()
    self.no_wait:start(function() end)
    self.after_poll:start(function()
      self.no_wait:stop()
      self.after_poll:stop()
      tick(self)
      if not self.is_idle or next_call(self) then
        wake(self, self.sample and 1 or math.min(2 * (pause_ms or 1), 16))
      end
    end)
  end)
end

local function accept(self)
  local line, input, previous = uv.new_pipe(false), "", nil
  self.listener:accept(line)
  self.sample = nil -- the call is read only in the next turn
  line:read_start(function(_, chunk)
    if not chunk then
      for i = #self.waiting, 1, -1 do
        if self.waiting[i].line == line then
          table.remove(self.waiting, i)
        end
      end
      return line:close()
    end
    input = input .. chunk
    local pid, name, number, size, path, other, at = input:match("^(%d+) (%l+) (%d+) (%d+)\n([^\n]*)\n([^\n]*)\n()")
    if not pid or #input - at + 1 < tonumber(size) or self.timer:is_closing() then
      return
    end
    local call = { name = name, number = tonumber(number), bytes = input:sub(at), line = line, previous = previous,
      path = name == "send" and path or "." .. path:sub(#self.root + 1), other = "." .. other:sub(#self.root + 1) }
    self.pid, input, previous = tonumber(pid), "", name == "send" and previous or call
    notify(self, "began", call)
    if (name == "sync" or call.fault) and (self.held[1] or count_threads(self) > 1) then
      self.waiting[#self.waiting + 1] = call
      wake(self)
    else
      finish(self, call)
    end
  end)
end

--- Replaces `held`; without a pattern, every sync may return again.
---@param ... string
function DiskCalls:hold(...)
  self.held = { ... }
  wake(self)
end

--- Returns a condition that becomes true when the program waits only for input, a timer or a held sync.
---@return fun(): boolean
function DiskCalls:idle()
  self.is_idle = false
  wake(self)
  return function() return self.is_idle end
end

function DiskCalls:close()
  close_threads(self)
  for _, handle in ipairs({ self.listener, self.timer, self.no_wait, self.after_poll }) do
    handle:close()
  end
  uv.run("nowait")
end

---@param dir string  of the spec, which removes it; the library is compiled once for each
---@param root string  by its real path: calls on files outside it are not reported
---@param observer tests.DiskObserver
---@return tests.DiskCalls
return function(dir, root, observer)
  local self = setmetatable({
    root = root, observer = observer, held = {}, waiting = {}, threads = {}, errors = {}, is_idle = true, pid = 0,
    listener = uv.new_pipe(false), timer = uv.new_timer(), no_wait = uv.new_idle(), after_poll = uv.new_check(),
    env = preload(dir .. "/disk_calls", SOURCE),
  }, DiskCalls)
  self.env.DISK_CALLS_ROOT, self.env.DISK_CALLS_SOCKET = root, dir .. "/calls"
  os.remove(self.env.DISK_CALLS_SOCKET)
  assert(self.listener:bind(self.env.DISK_CALLS_SOCKET))
  assert(self.listener:listen(16, function() accept(self) end))
  return self
end
