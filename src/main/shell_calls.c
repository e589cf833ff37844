/* The wrappers of os.execute and of pipes: see shell_calls.h. */
#include "main/shell_calls.h"

#include <lauxlib.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host/portable.h"
#include "lua/keepalive.h"
#include "main/interrupt.h"

enum { INTERVAL_MS = 10, ORIGINAL = 1 /* the upvalue of each wrapper */ };

static char before_key, after_key; /* in the registry */
static int64_t due_ms;             /* of the next call of `before` or `after` */
static unsigned seen_resumes;
static lua_CFunction close_pipe; /* tells pipes from other files, which share their metatable */

static int64_t clock_ms(void)
{
    return zkl_monotonic_us() / 1000;
}

static bool is_open_pipe(lua_State *L)
{
    const luaL_Stream *stream = lua_touserdata(L, 1);
    return close_pipe != NULL && stream != NULL && lua_rawlen(L, 1) == sizeof *stream &&
           stream->closef == close_pipe;
}

/* Runs the original function in the wrapper's place. It must not have upvalues. */
static int call_directly(lua_State *L)
{
    return lua_tocfunction(L, lua_upvalueindex(ORIGINAL))(L);
}

/* Under lua_pcall, an error has neither the function's name nor the program's line. */
static int raise_again(lua_State *L, int status)
{
    if (status != LUA_ERRRUN || lua_type(L, -1) != LUA_TSTRING) return lua_error(L);
    const char *message = lua_tostring(L, -1);
    char index[10];
    int start = 0;
    if (sscanf(message, "bad argument #%9[0-9] to '%*[^']' (%n", index, &start) != 1 || start == 0) {
        return luaL_error(L, "%s", message);
    }
    size_t size = strlen(message + start) - 1; /* without the closing parenthesis */
    return luaL_argerror(L, (int)strtol(index, NULL, 10), lua_pushlstring(L, message + start, size));
}

static int return_all(lua_State *L, int resumed, lua_KContext context)
{
    (void)resumed;
    (void)context;
    return lua_gettop(L);
}

static int call_as_command(lua_State *L, int resumed, lua_KContext context)
{
    (void)resumed;
    (void)context;
    lua_pushvalue(L, lua_upvalueindex(ORIGINAL));
    lua_insert(L, 1);
    zkl_keepalive_set_command_end(ZKL_NEVER);
    int status = lua_pcall(L, lua_gettop(L) - 1, LUA_MULTRET, 0);
    int64_t now_ms = clock_ms();
    zkl_keepalive_set_command_end(now_ms);
    if (status != LUA_OK) return raise_again(L, status);
    if (now_ms >= due_ms) {
        due_ms = now_ms + INTERVAL_MS;
        luaL_checkstack(L, 1, NULL);
        lua_rawgetp(L, LUA_REGISTRYINDEX, &after_key);
        lua_callk(L, 0, 0, 0, return_all);
    }
    return lua_gettop(L);
}

static int wait_for_command(lua_State *L)
{
    int64_t now_ms = clock_ms();
    bool is_due = now_ms >= due_ms;
    if (is_due || seen_resumes != zkl_interrupt_resumes()) {
        if (is_due) due_ms = now_ms + INTERVAL_MS;
        seen_resumes = zkl_interrupt_resumes();
        lua_rawgetp(L, LUA_REGISTRYINDEX, &before_key);
        lua_pushboolean(L, is_due);
        lua_callk(L, 1, 0, 0, call_as_command);
    }
    return call_as_command(L, LUA_OK, 0);
}

static int execute(lua_State *L)
{
    due_ms = 0;
    return wait_for_command(L);
}

static int open_pipe(lua_State *L)
{
    int count = call_directly(L);
    if (count == 1) close_pipe = ((luaL_Stream *)lua_touserdata(L, -1))->closef;
    due_ms = 0;
    return count;
}

/* A program that hangs on another kind of file loses its holds. */
static int use_file(lua_State *L)
{
    return is_open_pipe(L) ? wait_for_command(L) : call_directly(L);
}

static int lines(lua_State *L)
{
    bool is_pipe = is_open_pipe(L);
    int count = call_directly(L);
    if (is_pipe) lua_pushcclosure(L, wait_for_command, 1);
    return count;
}

/* Replaces a function in the table at the top of the stack. */
static void wrap(lua_State *L, const char *name, lua_CFunction wrapper)
{
    lua_getfield(L, -1, name);
    lua_pushcclosure(L, wrapper, 1);
    lua_setfield(L, -2, name);
}

int zkl_wrap_shell_calls(lua_State *L)
{
    lua_rawsetp(L, LUA_REGISTRYINDEX, &after_key);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &before_key);
    lua_getglobal(L, "os");
    wrap(L, "execute", execute);
    lua_getglobal(L, "io");
    wrap(L, "popen", open_pipe);
    wrap(L, "close", use_file);
    luaL_getmetatable(L, LUA_FILEHANDLE);
    wrap(L, "__close", use_file);
    lua_getfield(L, -1, "__index");
    wrap(L, "read", use_file);
    wrap(L, "write", use_file);
    wrap(L, "flush", use_file);
    wrap(L, "close", use_file);
    wrap(L, "lines", lines);
    return 0;
}
