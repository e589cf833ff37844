/* Compiles src/store/posix.c a second time, with a hook before each system call. The hook is a
 * Lua function that gets a line such as "fsync <7>", and returns one of these:
 *
 *   nil       make the call
 *   a number  fail with this errno; close still releases the descriptor, as on Linux
 *   true      return 0 without making the call
 *   a table   make the call, and replace the values that the table names */
#define _GNU_SOURCE
#define zkl_posix_files zkl_testing_posix_files
#define zkl_posix_group_files zkl_testing_posix_group_files
#include "binding/system_calls.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "binding/records.h"

#define HOOK_KEY "zklua.testing.hook"
#define ANSWER_KEY "zklua.testing.answer"

static lua_State *state;
static int stale_errno; /* what errno holds when an operation starts */
static int hook_result; /* of a call that was not made */

/* Returns whether the hook has answered in place of the system. */
__attribute__((format(printf, 1, 2))) static bool is_answered(const char *format, ...)
{
    char line[3 * ZKL_DIRECTORY_SIZE_MAX];
    int error = errno;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    lua_getfield(state, LUA_REGISTRYINDEX, HOOK_KEY);
    if (!lua_isnil(state, -1)) {
        lua_pushstring(state, line);
        lua_call(state, 1, 1);
    }
    bool fails = lua_isnumber(state, -1), is_skipped = lua_isboolean(state, -1);
    if (fails) error = (int)lua_tointeger(state, -1);
    lua_setfield(state, LUA_REGISTRYINDEX, ANSWER_KEY);
    hook_result = fails ? -1 : 0;
    errno = error;
    return fails || is_skipped;
}

/* Returns the field `name` of the hook's last answer, or else `value`. */
static int64_t replaced(const char *name, int64_t value)
{
    int top = lua_gettop(state), error = errno;
    lua_getfield(state, LUA_REGISTRYINDEX, ANSWER_KEY);
    if (lua_istable(state, -1)) lua_getfield(state, -1, name);
    if (lua_isnumber(state, -1)) value = (int64_t)lua_tonumber(state, -1);
    lua_settop(state, top);
    errno = error;
    return value;
}

struct constant {
    const char *name;
    int value;
};
/* clang-format off */
#define NAMED(constant) { #constant, constant }
static const struct constant OPEN_FLAGS[] = {
    NAMED(O_WRONLY), NAMED(O_RDWR), NAMED(O_CREAT), NAMED(O_EXCL), NAMED(O_DIRECTORY),
    NAMED(O_NOFOLLOW), NAMED(O_NONBLOCK), NAMED(O_CLOEXEC), { NULL, 0 },
};
static const struct constant LOCK_FLAGS[] = {
    NAMED(LOCK_SH), NAMED(LOCK_EX), NAMED(LOCK_NB), { NULL, 0 },
};
static const struct constant ERRORS[] = {
    NAMED(EACCES), NAMED(EAGAIN), NAMED(EBADF), NAMED(EDQUOT), NAMED(EEXIST), NAMED(EFBIG),
    NAMED(EINTR), NAMED(EINVAL), NAMED(EIO), NAMED(EMEDIUMTYPE), NAMED(EMFILE), NAMED(ENAMETOOLONG),
    NAMED(ENOENT), NAMED(ENOLCK), NAMED(ENOMEM), NAMED(ENOSPC), NAMED(ENOSYS), NAMED(ENOTDIR),
    NAMED(EOPNOTSUPP), NAMED(EPERM), NAMED(EROFS), NAMED(ESTALE), NAMED(EXDEV), { NULL, 0 },
};
/* clang-format on */

/* Returns the names of the flags, each after a space. Unknown flags appear as a number. */
static const char *flag_names(const struct constant *known, int flags)
{
    static char text[128];
    char *at = text;
    for (*at = 0; known->name != NULL; known++) {
        if (flags & known->value) at += sprintf(at, " %s", known->name);
        flags &= ~known->value;
    }
    if (flags != 0) sprintf(at, " %#x", (unsigned)flags);
    return text;
}

static int edit_stat(int status, struct stat *about)
{
    if (status != 0) return status;
    about->st_dev = (dev_t)replaced("device", (int64_t)about->st_dev);
    about->st_uid = (uid_t)replaced("uid", about->st_uid);
    about->st_gid = (gid_t)replaced("gid", about->st_gid);
    about->st_size = (off_t)replaced("size", about->st_size);
    about->st_blocks = (blkcnt_t)replaced("blocks", about->st_blocks);
    about->st_mtim.tv_sec = (time_t)replaced("s", about->st_mtim.tv_sec);
    about->st_mtim.tv_nsec = (long)replaced("ns", about->st_mtim.tv_nsec);
    return 0;
}

/* A failed call leaves the figures of a full disk, which must not be used. */
static int edit_statvfs(int status, struct statvfs *disk)
{
    if (status != 0) {
        *disk = (struct statvfs) { .f_blocks = 1, .f_frsize = 1 };
        return status;
    }
    disk->f_blocks = (fsblkcnt_t)replaced("blocks", (int64_t)disk->f_blocks);
    disk->f_bavail = (fsblkcnt_t)replaced("available", (int64_t)disk->f_bavail);
    disk->f_frsize = (unsigned long)replaced("block_size", (int64_t)disk->f_frsize);
    return 0;
}

#ifdef STATX_INO
static int edit_statx(int status, struct statx *brief)
{
    if (status != 0) return status;
    brief->stx_mask = (uint32_t)replaced("mask", brief->stx_mask);
    brief->stx_dev_major = (uint32_t)replaced("major", brief->stx_dev_major);
    brief->stx_dev_minor = (uint32_t)replaced("minor", brief->stx_dev_minor);
    if (!(brief->stx_mask & STATX_INO)) brief->stx_ino = 0;
    return 0;
}
#endif

static int edit_time(int status, struct timespec *time)
{
    time->tv_sec = (time_t)replaced("s", time->tv_sec);
    time->tv_nsec = (long)replaced("ns", time->tv_nsec);
    return status;
}

static int hooked_close(int file)
{
    if (!is_answered("close <%d>", file)) return close(file);
    close(file);
    return hook_result;
}

#define HOOKED(call, ...) (is_answered(__VA_ARGS__) ? hook_result : (call))
#define LONG(number) ((long long)(number))
#define LIMITED(size) ((size_t)replaced("size", (int64_t)(size)))

#define clock_gettime(id, time) HOOKED(edit_time(clock_gettime(id, time), time), "clock %d", id)
#define close(file) hooked_close(file)
#define closedir(names) (is_answered("closedir <%d>", dirfd(names)), closedir(names))
#define fallocate(file, mode, at, size)                                                            \
    HOOKED(fallocate(file, mode, at, size), "fallocate <%d>%s %lld at %lld", file,                 \
           (mode) != 0 ? " with a mode" : "", LONG(size), LONG(at))
#define fchown(file, uid, gid) HOOKED(fchown(file, uid, gid), "fchown <%d> %u:%u", file, uid, gid)
#define fdatasync(file) HOOKED(fdatasync(file), "fdatasync <%d>", file)
#define flock(file, how) HOOKED(flock(file, how), "flock <%d>%s", file, flag_names(LOCK_FLAGS, how))
#define fstat(file, about) HOOKED(edit_stat(fstat(file, about), about), "fstat <%d>", file)
#define fstatat(file, path, about, flags)                                                          \
    HOOKED(edit_stat(fstatat(file, path, about, flags), about), "fstatat %s", path)
#define fstatvfs(file, disk) edit_statvfs(HOOKED(fstatvfs(file, disk), "fstatvfs <%d>", file), disk)
#define fsync(file) HOOKED(fsync(file), "fsync <%d>", file)
#define ftruncate(file, size) HOOKED(ftruncate(file, size), "ftruncate <%d> %lld", file, LONG(size))
#define geteuid() (is_answered("geteuid"), (uid_t)replaced("uid", geteuid()))
#define link(from, to) HOOKED(link(from, to), "link %s %s", from, to)
#define mkdir(path, mode) HOOKED(mkdir(path, mode), "mkdir %s %o", path, (unsigned)(mode))
#define open(path, flags, mode)                                                                    \
    HOOKED(open(path, flags, mode), "open %s%s %o", path, flag_names(OPEN_FLAGS, flags),           \
           (unsigned)(mode))
#define opendir(path) (is_answered("opendir %s", path) ? NULL : opendir(path))
#define pread(file, bytes, size, at)                                                               \
    HOOKED(pread(file, bytes, LIMITED(size), at), "pread <%d> %zu at %lld", file, size, LONG(at))
#define pwrite(file, bytes, size, at)                                                              \
    HOOKED(pwrite(file, bytes, LIMITED(size), at), "pwrite <%d> %zu at %lld", file, size, LONG(at))
#define readdir(names) (is_answered("readdir <%d>", dirfd(names)) ? NULL : readdir(names))
#define readlink(path, text, size) HOOKED(readlink(path, text, size), "readlink %s", path)
#define rename(from, to) HOOKED(rename(from, to), "rename %s %s", from, to)
#define stat(path, about) HOOKED(edit_stat(stat(path, about), about), "stat %s", path)
#define statx(file, path, flags, mask, brief)                                                      \
    HOOKED(edit_statx(statx(file, path, flags, mask, brief), brief), "statx%s %s",                 \
           (mask) == STATX_INO ? "" : "+more", path)
#define unlink(path) HOOKED(unlink(path), "unlink %s", path)

#include "store/posix.c" /* NOLINT(bugprone-suspicious-include) */

const struct zkl_files *zkl_testing_hooked_files(lua_State *L, bool for_group)
{
    static struct zkl_files group_files;
    group_files = zkl_posix_group_files();
    state = L;
    errno = stale_errno;
    return for_group ? &group_files : &zkl_posix_files;
}

/* hook(function or nil, stale_errno) */
static int set_hook(lua_State *L)
{
    stale_errno = (int)luaL_optinteger(L, 2, 0);
    lua_settop(L, 1);
    lua_setfield(L, LUA_REGISTRYINDEX, HOOK_KEY);
    return 0;
}

/* dup(file): the lowest free descriptor */
static int duplicate(lua_State *L)
{
    lua_pushinteger(L, dup((int)luaL_checkinteger(L, 1)));
    return 1;
}

int zkl_testing_open_system_calls(lua_State *L)
{
    static const luaL_Reg functions[] = {
        { "hook", set_hook },
        { "dup", duplicate },
        { NULL, NULL },
    };
    lua_newtable(L);
    luaL_setfuncs(L, functions, 0);
    lua_newtable(L);
    for (const struct constant *error = ERRORS; error->name != NULL; error++) {
        zkl_testing_set_number(L, error->name, error->value);
    }
    lua_setfield(L, -2, "errors");
    return 1;
}
