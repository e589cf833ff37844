#define _GNU_SOURCE /* memfd_create */

#include "main/modules/command.h"

#include <errno.h>
#include <fcntl.h>
#include <lauxlib.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "process/family.h"
#include "main/supervisor/front.h"
#include "main/supervisor/guard.h"
#include "main/supervisor/command_lock.h"

uv_loop_t *luv_loop(lua_State *L); /* whose header wants more than there may be */

/* As a shell has them. */
enum { NOT_EXECUTABLE = 126, NOT_FOUND = 127 };

static struct zkl_front *check_front(lua_State *L)
{
    struct zkl_front *front = zkl_front();
    if (front == NULL)
        luaL_error(L, "cannot run a command: zklua was not started with one after --");
    return front;
}

/* The strings of the list at `index`, which keeps them, in a userdatum that it leaves on the stack. */
static char **push_words(lua_State *L, int index)
{
    lua_Integer count = luaL_len(L, index);
    char **words = lua_newuserdatauv(L, ((size_t)count + 1) * sizeof *words, 0);
    for (lua_Integer i = 0; i < count; i++) {
        lua_geti(L, index, i + 1);
        words[i] = (char *)luaL_checkstring(L, -1);
        lua_pop(L, 1);
    }
    words[count] = NULL;
    return words;
}

/* A file with `size` bytes to read, so that nobody has to feed a pipe; -1 with errno set. */
static int file_of(const char *bytes, size_t size)
{
    int file = memfd_create("item", MFD_CLOEXEC);
    while (file >= 0 && size > 0) {
        ssize_t written = write(file, bytes, size);
        if (written < 0) {
            close(file);
            return -1;
        }
        bytes += written;
        size -= (size_t)written;
    }
    if (file >= 0) lseek(file, 0, SEEK_SET);
    return file;
}

static int fail(lua_State *L, const char *name, int reason)
{
    lua_pushnil(L);
    lua_pushfstring(L, "%s: %s", name, reason == ENOENT ? "command not found" : strerror(reason));
    lua_pushinteger(L, reason == ENOENT ? NOT_FOUND : NOT_EXECUTABLE);
    return 3;
}

/* start(words, input, seal): a descriptor that can be read when the command has ended; or nil, message
 * and the status that a shell would end with. `input` is what it reads, nil: what zklua reads. */
static int command_start(lua_State *L)
{
    struct zkl_front *front = check_front(L);
    lua_settop(L, 3);
    char **words = push_words(L, 1);
    size_t size;
    const char *bytes = luaL_optlstring(L, 2, NULL, &size);
    struct zkl_guarded what = {
        .words = words,
        .input = bytes == NULL ? -1 : file_of(bytes, size),
        .seal = (int)luaL_optinteger(L, 3, -1),
    };
    if (bytes != NULL && what.input < 0) return fail(L, words[0], errno);
    if (what.seal >= 0) zkl_command_lock_share(what.seal);
    int over = zkl_guard_start(front, &what);
    int reason = errno;
    if (what.input >= 0) close(what.input);
    if (over < 0) return fail(L, words[0], reason);
    lua_pushinteger(L, over);
    return 1;
}

/* collect(descriptor): once that can be read, the command's status or nil, the signal or nil, and
 * whether it has ended because what is held was in doubt. A guard that was killed has taken the
 * command with it, and what that had started is killed here. */
static int command_collect(lua_State *L)
{
    struct zkl_front *front = check_front(L);
    close((int)luaL_checkinteger(L, 1));
    int status = atomic_load(&front->status);
    if (status == -1) {
        zkl_guard_dismiss(front);
        atomic_store(&front->command, ZKL_FRONT_STARTING); /* nobody signals its number any more */
        zkl_front_signal(front, SIGKILL); /* at once: one of those who watch over it is missing */
        status = SIGKILL;
    }
    if (WIFSIGNALED(status)) {
        lua_pushnil(L);
        lua_pushinteger(L, WTERMSIG(status));
    } else {
        lua_pushinteger(L, WEXITSTATUS(status));
        lua_pushnil(L);
    }
    lua_pushboolean(L, atomic_load(&front->told_until_us) != 0);
    return 3;
}

/* seal(file, name): a descriptor that has a lock of this machine of that name, which goes when all have
 * closed it that were born with it; false: another has it; nil, message: there cannot be one. A byte of
 * a file without end stands for the name. */
static int command_seal(lua_State *L)
{
    size_t size;
    const char *name = luaL_checklstring(L, 2, &size);
    uint64_t hash = 14695981039346656037U; /* FNV-1a */
    for (size_t i = 0; i < size; i++) hash = (hash ^ (unsigned char)name[i]) * 1099511628211U;
    struct flock lock = {
        .l_type = F_WRLCK,
        .l_whence = SEEK_SET,
        .l_start = (off_t)(hash >> 2),
        .l_len = 1,
    };
    int file = open(luaL_checkstring(L, 1), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (file >= 0 && fcntl(file, F_OFD_SETLK, &lock) == 0) {
        lua_pushinteger(L, file);
        return 1;
    }
    int reason = errno;
    if (file >= 0) close(file);
    if (file >= 0 && (reason == EAGAIN || reason == EACCES)) {
        lua_pushboolean(L, false);
        return 1;
    }
    lua_pushnil(L);
    lua_pushstring(L, strerror(reason));
    return 2;
}

/* hold(what, end_at, kill_at): before a command is started, and again and again while it runs. Seconds
 * on the clock of zk.now(). What is due is done at once; when the next will be, or nil. */
static int command_hold(lua_State *L)
{
    struct zkl_front *front = check_front(L);
    strncpy(front->what, luaL_checkstring(L, 1), sizeof front->what - 1);
    atomic_store(&front->end_at_us, (long long)(luaL_checknumber(L, 2) * 1e6));
    atomic_store(&front->kill_at_us, (long long)(luaL_checknumber(L, 3) * 1e6));
    long long next = zkl_front_watch(front);
    if (next == 0) return 0;
    lua_pushnumber(L, (lua_Number)next / 1e6);
    return 1;
}

struct search {
    pid_t pid;
    bool found;
};

static void compare(uv_handle_t *handle, void *user)
{
    struct search *search = user;
    if (handle->type != UV_PROCESS) return;
    search->found = search->found || uv_process_get_pid((uv_process_t *)handle) == search->pid;
}

/* Waits for those who have ended and have come to us since their guard was killed. libuv waits for its
 * own. */
static void reap(lua_State *L)
{
    for (;;) {
        siginfo_t about = { 0 };
        if (waitid(P_ALL, 0, &about, WEXITED | WNOWAIT | WNOHANG) != 0 || about.si_pid == 0) return;
        struct search search = { .pid = about.si_pid };
        uv_walk(luv_loop(L), compare, &search);
        if (search.found) return; /* and with the next call for those behind it */
        waitpid(about.si_pid, NULL, 0);
    }
}

/* signal(number): to the command and all below it. After how many seconds to look again whether they
 * live; nil: nobody does. */
static int command_signal(lua_State *L)
{
    struct zkl_front *front = check_front(L);
    reap(L);
    long long pause = zkl_front_signal(front, (int)luaL_checkinteger(L, 1));
    if (pause == 0) return 0;
    lua_pushnumber(L, (lua_Number)pause / 1e6);
    return 1;
}

/* release(): nothing of the command is left that could harm, and what comes next begins anew. */
static int command_release(lua_State *L)
{
    struct zkl_front *front = check_front(L);
    prctl(PR_SET_CHILD_SUBREAPER, 0); /* what is left goes to the front, which waits for all */
    zkl_guard_dismiss(front);
    zkl_command_lock_withdraw();
    reap(L);
    atomic_store(&front->command, 0);
    atomic_store(&front->kill_at_us, 0);
    atomic_store(&front->told_until_us, 0);
    atomic_store(&front->refused, 0);
    return 0;
}

/* begin(): from now on the terminal's signals are not for us, but for the command and the front. True; or
 * nil, message and status as `start` has them, where no command could be ended. */
static int command_begin(lua_State *L)
{
    check_front(L);
    zkl_front_leave();
    if (zkl_family_is_seen()) {
        lua_pushboolean(L, true);
        return 1;
    }
    lua_pushnil(L);
    lua_pushliteral(L, "cannot run the command: /proc does not list zklua's processes, so it "
                       "could not be terminated in time; mount /proc");
    lua_pushinteger(L, NOT_EXECUTABLE);
    return 3;
}

/* asked(): the signal that was to end all of this; whether the front is gone; and whether
 * SIGTERM or SIGINT has arrived. */
static int command_asked(lua_State *L)
{
    struct zkl_front *front = check_front(L);
    int signal = atomic_load(&front->asked);
    if (signal != 0)
        lua_pushinteger(L, signal);
    else
        lua_pushnil(L);
    lua_pushboolean(L, getppid() != front->pid);
    lua_pushboolean(L, atomic_load(&front->is_ending));
    return 3;
}

/* defer(): the next SIGTERM or SIGINT does not reach the command until `deliver`. Returns the
 * signal by which the front reports its arrival. */
static int command_defer(lua_State *L)
{
    sigset_t notice;
    sigemptyset(&notice);
    sigaddset(&notice, ZKL_FRONT_NOTICE);
    sigprocmask(SIG_UNBLOCK, &notice, NULL);
    atomic_store(&check_front(L)->defers, true);
    lua_pushinteger(L, ZKL_FRONT_NOTICE);
    return 1;
}

/* deferred(): nothing until that signal has arrived; then whether it is still to be delivered. */
static int command_deferred(lua_State *L)
{
    struct zkl_front *front = check_front(L);
    bool is_delivered = atomic_load(&front->is_delivered);
    if (!is_delivered && atomic_load(&front->defers)) return 0;
    lua_pushboolean(L, !is_delivered && atomic_load(&front->deferred) != 0);
    return 1;
}

/* deliver(): sends the deferred signal, if there is one, to the command but not to its children.
 * True, or nil and a message. */
static int command_deliver(lua_State *L)
{
    struct zkl_front *front = check_front(L);
    int signal = atomic_exchange(&front->deferred, 0);
    int command = atomic_load(&front->command);
    bool is_done = signal == 0 || command <= 0 || kill(command, signal) == 0 || errno == ESRCH;
    return luaL_fileresult(L, is_done, NULL);
}

/* reap(): waits for the orphans that have exited, which the keeper adopts while a command runs. */
static int command_reap(lua_State *L)
{
    reap(L);
    return 0;
}

/* end_by(signal): zklua ends as the command did. */
static int command_end_by(lua_State *L)
{
    atomic_store(&check_front(L)->ends_by, (int)luaL_checkinteger(L, 1));
    return 0;
}

int luaopen_zklua_command(lua_State *L)
{
    static const luaL_Reg functions[] = {
        { "begin", command_begin },     { "start", command_start },
        { "hold", command_hold },       { "release", command_release },
        { "signal", command_signal },   { "collect", command_collect },
        { "asked", command_asked },     { "end_by", command_end_by },
        { "seal", command_seal },       { "reap", command_reap },
        { "defer", command_defer },     { "deferred", command_deferred },
        { "deliver", command_deliver }, { NULL, NULL },
    };
    luaL_newlib(L, functions);
    lua_pushboolean(L, zkl_front() != NULL);
    lua_setfield(L, -2, "is_there");
    if (zkl_front() != NULL) {
        lua_pushinteger(L, zkl_front()->pid);
        lua_setfield(L, -2, "pid"); /* the one that our caller knows */
    }
    return 1;
}
