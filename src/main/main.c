/* The zklua executable: `zklua server` is the server, and so is the name zkServer.sh; everything
 * else is Lua 5.4 with the library inside, which leaves what to do to zklua/cli/runner/runner.lua. */
#define _POSIX_C_SOURCE 200809L

#include <errno.h>
#include <lauxlib.h>
#include <lualib.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/pipe_wait.h"
#include "host/stderr_queue.h"
#include "main/container/entrypoint.h"
#include "main/interrupt.h"
#include "main/launcher/zk_server.h"
#include "main/lua_memory.h"
#include "main/modules/library.h"
#include "main/server/server.h"
#include "main/shell_calls.h"
#include "main/supervisor/front.h"
#include "main/title.h"
#include "process/descriptors.h"

static int complain(const char *what, const char *why)
{
    fprintf(stderr, "zklua: %s: %s\n", what, why);
    return EXIT_FAILURE;
}

static int host_signal(lua_State *L)
{
    int signal = zkl_interrupt_signal();
    if (signal == 0) return 0;
    lua_pushinteger(L, signal);
    return 1;
}

static int host_turned(lua_State *L)
{
    (void)L;
    zkl_interrupt_turned();
    return 0;
}

static int host_settle(lua_State *L)
{
    lua_pushboolean(L, zkl_interrupt_settle());
    return 1;
}

static int host_interrupt(lua_State *L)
{
    zkl_interrupt_begin(luaL_optinteger(L, 1, 0));
    return 0;
}

static int host_spare(lua_State *L)
{
    lua_settop(L, 1);
    zkl_interrupt_spare(L);
    return 0;
}

static int host_defer(lua_State *L)
{
    int fd = zkl_interrupt_defer(luaL_checkinteger(L, 1));
    if (fd < 0) {
        const char *reason =
            errno == EBUSY ? "the program has its own handler; remove the handler or the option"
                           : strerror(errno);
        lua_pushnil(L);
        lua_pushstring(L, reason);
        return 2;
    }
    lua_pushinteger(L, fd);
    return 1;
}

static int host_deferred_for(lua_State *L)
{
    lua_pushinteger(L, zkl_interrupt_deferred_for());
    return 1;
}

static int host_resume(lua_State *L)
{
    (void)L;
    zkl_interrupt_resume();
    return 0;
}

/* What the runner needs of the machine, as a table. */
static void push_host(lua_State *L)
{
    static const luaL_Reg functions[] = {
        { "signal", host_signal },       /* the number of the first signal, or nothing */
        { "interrupt", host_interrupt }, /* interrupts what computes, as after a signal */
        { "settle", host_settle },       /* for a console: SIGINT was dealt with */
        { "turned", host_turned },       /* the loop turns: nothing is interrupted for a moment */
        { "spare", host_spare },         /* sets what exempts a coroutine from that */
        { "defer", host_defer },         /* these three defer SIGTERM: see interrupt.h */
        { "deferred_for", host_deferred_for },
        { "resume", host_resume },
        { "wrap_shell_calls", zkl_wrap_shell_calls },
        { NULL, NULL },
    };
    luaL_newlib(L, functions);
    lua_pushinteger(L, zkl_interrupt_wake_fd());
    lua_setfield(L, -2, "wake_fd");
    lua_pushliteral(L, ZKLUA_VERSION);
    lua_setfield(L, -2, "version");
}

/* Runs protected: main(argc, argv) as light values, returns the runner's status. */
static int protected_main(lua_State *L)
{
    int argc = (int)lua_tointeger(L, 1);
    char **argv = lua_touserdata(L, 2);
    lua_gc(L, LUA_GCSTOP); /* until the runner has loaded what it needs */
    luaL_openlibs(L);
    zkl_library_open(L);
    zkl_interrupt_track(L, ZKL_LIBRARY_CHUNKS);

    lua_getglobal(L, "require");
    lua_pushliteral(L, "zklua.cli.runner.runner");
    lua_call(L, 1, 1);
    lua_getfield(L, -1, "main");
    push_host(L);
    lua_createtable(L, argc, 0);
    for (int i = 0; i < argc; i++) {
        lua_pushstring(L, argv[i]);
        lua_rawseti(L, -2, i);
    }
    lua_call(L, 2, 1);
    return 1;
}

static int with_traceback(lua_State *L)
{
    luaL_traceback(L, L, luaL_tolstring(L, 1, NULL), 1);
    return 1;
}

/* Whether all that the program has written has gone where it was to go; says so if not. A reader that
 * wants no more, as `head`, is none to tell. */
static bool output_has_arrived(void)
{
    struct pollfd reader = { .fd = STDOUT_FILENO };
    if (fflush(stdout) == 0 && !ferror(stdout)) return true;
    if (poll(&reader, 1, 0) < 0 || !(reader.revents & POLLERR)) {
        complain("standard output", "write error, the output is incomplete");
    }
    return false;
}

/* Under a front, a signal may have gone to the command instead of this process. */
static bool is_asked_to_end(void)
{
    return zkl_interrupt_signal() != 0 ||
           (zkl_front() != NULL && atomic_load(&zkl_front()->asked) != 0);
}

static void exit_by_signal(int number)
{
    _exit(128 + number);
}

/* The kernel drops a signal to process 1 that has no handler. A server sets its own handlers only after
 * it has read its files, which can take any time if one is a pipe. */
static void obey_signals_as_init(void)
{
    if (getpid() != 1) return;
    signal(SIGTERM, exit_by_signal);
    signal(SIGINT, exit_by_signal);
}

int main(int argc, char **argv)
{
    bool is_server = argc > 1 && strcmp(argv[1], "server") == 0;
    if (is_server || (argc > 0 && (zkl_is_entrypoint(argv[0]) || zkl_is_zk_server(argv[0]))))
        obey_signals_as_init();
    if (argc > 0 && zkl_is_entrypoint(argv[0])) {
        if (!zkl_open_standard_files()) return complain("/dev/null", strerror(errno));
        return zkl_entrypoint_main(argc, argv);
    }
    zkl_title_begin(argc, argv);
    const char *failed = !is_server && zkl_front_is_needed(argc, argv) ? zkl_front_split() : NULL;
    if (failed != NULL) return complain(failed, strerror(errno));
    if (!zkl_open_standard_files()) return complain("/dev/null", strerror(errno));
    /* Needs no Lua, and is to answer within milliseconds. */
    if (is_server) return zkl_server_main(argc - 1, argv + 1);
    if (argc > 0 && zkl_is_zk_server(argv[0])) {
        if (zkl_is_in_image()) return zkl_image_zk_server_main(argc, argv);
        return zkl_zk_server_main(argc, argv);
    }
    lua_State *L = luaL_newstate();
    if (L == NULL) return complain("cannot start Lua", strerror(ENOMEM));
    zkl_lua_memory_install(L);
    if (zkl_interrupt_install() != 0) return complain("cannot handle signals", strerror(errno));
    zkl_pipe_hooks.is_cancelled = zkl_interrupt_signal;
    zkl_stderr_is_cancelled = is_asked_to_end;

    lua_pushcfunction(L, with_traceback);
    lua_pushcfunction(L, protected_main);
    lua_pushinteger(L, argc);
    lua_pushlightuserdata(L, argv);
    int status = EXIT_FAILURE;
    int outcome = lua_pcall(L, 2, 1, 1);
    if (outcome == LUA_ERRMEM) {
        fputs("zklua: not enough memory\n", stderr);
    } else if (outcome != LUA_OK) {
        complain("internal error", lua_tostring(L, -1));
    } else {
        status = (int)lua_tointeger(L, -1);
    }
    zkl_lua_memory_close(L);
    zkl_stderr_flush();

    int signal = zkl_interrupt_signal();
    if (signal != 0) {
        fflush(NULL);
        zkl_interrupt_die(signal);
    }
    if (status == EXIT_SUCCESS && !output_has_arrived()) return EXIT_FAILURE;
    return status;
}
