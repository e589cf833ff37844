/* core.spawn and its guards: see lua/library/core.lua and process/run_guard.h. */
#define _POSIX_C_SOURCE 200809L

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "host/portable.h"
#include "lua/binding.h"
#include "process/descriptors.h"
#include "process/family.h"
#include "process/run_handle.h"

enum { KILL_WAIT_MS = 1000 }; /* how long the program blocks for processes to die of SIGKILL */

static const char class[] = "zklua.core.Guard";

/* Ties a lease with a deadline to the client of its session. */
struct bond {
    struct zkl_list link;        /* in the client's `bonds` */
    struct zkl_binding *binding; /* NULL: in no list */
    struct zkl_run_handle *handle;
    struct zkl_run_lease *lease;
};

struct guard {
    struct zkl_run_handle handle;
    unsigned forks; /* a forked program must leave the shared memory alone */
    struct bond bonds[];
};

/* --- bonds ---------------------------------------------------------------------------------- */

static void untie(struct bond *bond)
{
    if (bond->binding == NULL) return;
    zkl_list_remove(&bond->link);
    bond->binding = NULL;
}

void zkl_kill_bound_children(struct zkl_binding *binding)
{
    struct zkl_list *bonds = &binding->bonds;
    bool is_ours = binding->forks == zkl_fork_count();
    for (struct zkl_list *at = bonds->next; is_ours && at != bonds; at = at->next) {
        struct bond *bond = ZKL_LIST_ELEMENT(at, struct bond, link);
        bond->lease->ends_ms = 0;
        zkl_run_wake(bond->handle->control);
    }
    int64_t until_ms = zkl_monotonic_us() / 1000 + KILL_WAIT_MS;
    while (!zkl_list_empty(bonds)) {
        struct bond *bond = ZKL_LIST_ELEMENT(bonds->next, struct bond, link);
        if (is_ours) zkl_run_wait(bond->handle, until_ms - zkl_monotonic_us() / 1000);
        untie(bond);
    }
}

/* Returns a field of the table on top of the stack, or -1 if it is nil. */
static int64_t milliseconds(lua_State *L, const char *name)
{
    lua_getfield(L, -1, name);
    int64_t value = lua_isnil(L, -1) ? -1 : zkl_arg_time_ms(L, ZKL_ARG(lua_gettop(L), name));
    lua_pop(L, 1);
    return value;
}

static bool flag(lua_State *L, const char *name)
{
    lua_getfield(L, -1, name);
    bool value = lua_toboolean(L, -1);
    lua_pop(L, 1);
    return value;
}

/* Pushes an element of the list of leases, and copies it to the shared memory. */
static void read_lease(lua_State *L, int list, struct guard *guard, int index)
{
    struct zkl_run_lease *lease = &guard->handle.run->leases[index];
    lua_rawgeti(L, list, index + 1);
    luaL_checktype(L, -1, LUA_TTABLE);
    lease->binds = !flag(L, "is_over");
    lease->ends_ms = milliseconds(L, "ends");
    lease->stop_margin_ms = milliseconds(L, "stop_margin");
    lease->kill_margin_ms = milliseconds(L, "kill_margin");
    if (!lease->binds) untie(&guard->bonds[index]);
}

static void add_lease(lua_State *L, int list, struct guard *guard, int index)
{
    struct zkl_run_lease *lease = &guard->handle.run->leases[index];
    read_lease(L, list, guard, index);
    lua_getfield(L, -1, "core");
    struct zkl_binding *binding = lua_touserdata(L, -1);
    luaL_argcheck(L, lua_getmetatable(L, -1) && lua_rawequal(L, -1, ZKL_UPVALUE_METATABLE), list,
                  "zklua client expected");
    lua_pop(L, 3);
    if (!lease->binds || lease->stop_margin_ms < 0 || binding->core == NULL) return;
    struct bond *bond = &guard->bonds[index];
    *bond = (struct bond) { .binding = binding, .handle = &guard->handle, .lease = lease };
    zkl_list_push(&binding->bonds, &bond->link);
    lease->kept_ms = zkl_shared_lease(
        binding); /* a keepalive thread may start while the child runs */
}

/* --- methods -------------------------------------------------------------------------------- */

/* NULL if it is closed, or belongs to a parent process. */
static struct guard *live_guard(lua_State *L)
{
    struct guard *guard = luaL_checkudata(L, 1, class);
    return guard->handle.run != NULL && guard->forks == zkl_fork_count() ? guard : NULL;
}

static int guard_set_leases(lua_State *L)
{
    struct guard *guard = live_guard(L);
    luaL_checktype(L, 2, LUA_TTABLE);
    if (guard == NULL) return 0;
    for (int i = 0; i < guard->handle.run->lease_count; i++) {
        read_lease(L, 2, guard, i);
        lua_pop(L, 1);
    }
    zkl_run_wake(guard->handle.control);
    return 0;
}

static int guard_stop(lua_State *L)
{
    struct guard *guard = live_guard(L);
    if (guard == NULL) return 0;
    lua_Number patience_ms = luaL_optnumber(L, 2, 0) * 1000;
    guard->handle.run->patience_ms = patience_ms < INT32_MAX ? (int64_t)patience_ms : INT32_MAX;
    guard->handle.run->must_stop = true;
    zkl_run_wake(guard->handle.control);
    return 0;
}

static int guard_signal(lua_State *L)
{
    struct guard *guard = live_guard(L);
    int signal = (int)luaL_checkinteger(L, 2);
    pid_t child = guard != NULL && guard->handle.run->status == -1 ? guard->handle.run->child : 0;
    if (child > 0) kill(child, signal);
    return 0;
}

static int guard_complete(lua_State *L)
{
    struct guard *guard = live_guard(L);
    if (guard == NULL) return 0;
    guard->handle.run->is_complete = true;
    zkl_run_wake(guard->handle.control);
    return 0;
}

static int guard_state(lua_State *L)
{
    struct guard *guard = live_guard(L);
    lua_newtable(L);
    if (guard == NULL) return 1;
    const struct zkl_run *run = guard->handle.run;
    if (zkl_run_wait(&guard->handle, 0)) {
        lua_pushstring(L, run->has_finished ? "finished" : "killed");
        lua_setfield(L, -2, "ended");
    }
    int status = run->status;
    if (status != -1) {
        zkl_set_count(L, "code", WIFEXITED(status) ? (size_t)WEXITSTATUS(status) : 0);
        zkl_set_count(L, "signal", WIFSIGNALED(status) ? (size_t)WTERMSIG(status) : 0);
        lua_pushboolean(L, run->had_sigterm);
        lua_setfield(L, -2, "had_sigterm");
    }
    if (run->lapsed != 0) zkl_set_count(L, "lapsed", (size_t)run->lapsed);
    if (run->has_finished && run->leftovers.count != 0) {
        zkl_set_count(L, "leftovers", (size_t)run->leftovers.count);
        lua_pushfstring(L, "%d (%s)", (int)run->leftovers.first, run->leftovers.name);
        lua_setfield(L, -2, "first_leftover");
    }
    if (run->refused != 0) {
        char name[64];
        zkl_family_name(run->refused, name, sizeof name);
        lua_pushstring(L, name);
        lua_setfield(L, -2, "refused");
    }
    return 1;
}

static void close_guard(struct guard *guard)
{
    struct zkl_run_handle *handle = &guard->handle;
    if (handle->run == NULL) return;
    if (handle->guard != 0 && guard->forks == zkl_fork_count()) {
        shutdown(handle->control, SHUT_WR);
        zkl_run_wait(handle, KILL_WAIT_MS);
    }
    for (int i = 0; i < handle->run->lease_count; i++) untie(&guard->bonds[i]);
    zkl_run_close(handle);
}

static int guard_close(lua_State *L)
{
    close_guard(luaL_checkudata(L, 1, class));
    return 0;
}

void zkl_register_guard(lua_State *L)
{
    static const luaL_Reg methods[] = {
        { "set_leases", guard_set_leases },
        { "stop", guard_stop },
        { "complete", guard_complete },
        { "state", guard_state },
        { "close", guard_close },
        { "signal", guard_signal },
        { NULL, NULL },
    };
    zkl_new_class(L, class, guard_close, methods);
    /* Before luv is loaded: after a fork, libuv aborts if its loop has one of these descriptors. */
    zkl_open_standard_files();
}

/* --- core.spawn ----------------------------------------------------------------------------- */

/* Pushes a NULL-terminated array that borrows the strings of a list. */
static char **push_strings(lua_State *L, int list)
{
    luaL_checktype(L, list, LUA_TTABLE);
    size_t count = lua_rawlen(L, list);
    char **strings = zkl_new_userdata(L, (count + 1) * sizeof *strings);
    for (size_t i = 0; i < count; i++) {
        lua_rawgeti(L, list, (int)i + 1);
        luaL_argcheck(L, lua_type(L, -1) == LUA_TSTRING, list, "strings expected");
        strings[i] = (char *)(uintptr_t)lua_tostring(L, -1);
        lua_pop(L, 1);
    }
    strings[count] = NULL;
    return strings;
}

static int fail(lua_State *L, struct guard *guard, int error)
{
    close_guard(guard);
    lua_pushnil(L);
    lua_pushinteger(L, error);
    return 2;
}

int zkl_spawn_guarded(lua_State *L)
{
    enum { OPTIONS = 1, ARGV, ENVIRONMENT, LEASES };
    luaL_checktype(L, OPTIONS, LUA_TTABLE);
    luaL_checktype(L, LEASES, LUA_TTABLE);
    lua_pushvalue(L, OPTIONS);
    size_t input_size = 0;
    lua_getfield(L, OPTIONS, "stdin");
    lua_tolstring(L, -1, &input_size);
    lua_pop(L, 1);
    const bool piped[3] = { flag(L, "stdin"), flag(L, "capture_stdout"),
                            flag(L, "capture_stderr") };
    int64_t kill_after_ms = milliseconds(L, "kill_after");
    bool keeps_daemons = flag(L, "keep_daemons");
    struct zkl_spawn spawn = { .argv = push_strings(L, ARGV) };
    luaL_argcheck(L, spawn.argv[0] != NULL, ARGV, "is empty");
    if (!lua_isnil(L, ENVIRONMENT)) spawn.environment = push_strings(L, ENVIRONMENT);
    lua_getfield(L, OPTIONS, "cwd");
    spawn.directory = lua_tostring(L, -1);

    int count = (int)lua_rawlen(L, LEASES), ends[3];
    size_t size = sizeof(struct guard) + (size_t)count * sizeof(struct bond);
    struct guard *guard = memset(zkl_new_userdata(L, size), 0, size);
    guard->forks = zkl_fork_count();
    luaL_setmetatable(L, class);
    if (!zkl_run_open(&guard->handle, count)) return fail(L, guard, errno);
    guard->handle.run->kill_after_ms = kill_after_ms;
    guard->handle.run->keeps_daemons = keeps_daemons;
    for (int i = 0; i < count; i++) add_lease(L, LEASES, guard, i);
    int error = zkl_run_start(&guard->handle, &spawn, piped, input_size, ends);
    if (error != 0) return fail(L, guard, error);
    lua_pushinteger(L, guard->handle.control);
    for (int i = 0; i < 3; i++) lua_pushinteger(L, ends[i]);
    return 5;
}
