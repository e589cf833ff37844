/* Restoring takes seconds for millions of nodes, and sessions and the screen live on meanwhile: it
 * is done on a thread of its own, which alone has the server until it ends. It reads through the
 * files of here, which count how far it is and end it when nobody wants it any more.
 *
 *     past.read(server, { data = DIR, log = DIR, zxid = N or time = MS }) -> reading
 *     reading:progress() -> bytes read, whether that is all
 *     reading:finish() -> facts, warnings or nil; or nil, message, "AGAIN" or "FILE", facts
 *
 * A dry run of a server's start is read in the same way; without `replay` it reads no snapshot or log.
 *
 *     past.read(server, { data = DIR, log = DIR, dry_run = true, replay = B, trust_empty = B,
 *                         is_member = B, config_name = FILE, survey = BYTES })
 *     reading:finish() -> as above, with the code "CORRUPT" if a start would fail
 *
 * With `survey`, the facts are those of survey.h for that size limit.
 */
#define _POSIX_C_SOURCE 200809L /* as uv.h needs it */

#include "main/modules/past.h"

#include <errno.h>
#include <lauxlib.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "lua/binding.h"
#include "main/modules/survey.h"
#include "main/server/auth_record.h"
#include "main/server/recovery_role.h"
#include "store/past.h"

#define CLASS "zklua.past.Reading"

struct reading {
    uv_thread_t thread;
    bool runs; /* and is to be joined */
    struct zkl_server *server;
    char data[ZKL_DIRECTORY_SIZE_MAX], log[ZKL_DIRECTORY_SIZE_MAX];
    struct zkl_files files;
    atomic_llong bytes;
    atomic_bool done, unwanted;
    bool dry_run, replay, trust_empty, is_member;
    enum zkl_store_role role;
    int64_t survey;
    struct zkl_past_moment moment;
    struct zkl_past past;
    struct zkl_store_report report;
    int status;
};

static int64_t read_counted(void *context, int file, void *bytes, size_t size, int64_t offset)
{
    struct reading *reading = context;
    if (atomic_load(&reading->unwanted)) return -ECANCELED;
    int64_t count = zkl_posix_files.read(zkl_posix_files.context, file, bytes, size, offset);
    if (count > 0) atomic_fetch_add(&reading->bytes, count);
    return count;
}

/* A start refuses a record that it cannot use. */
static void check_auth_record(struct reading *reading)
{
    const char *problem = zkl_auth_record_problem(reading->data);
    if (problem == NULL) return;
    snprintf(reading->report.text, sizeof reading->report.text, ZKL_AUTH_RECORD_UNUSABLE,
             reading->data, problem);
    reading->status = -EBADMSG;
}

static void run(void *context)
{
    struct reading *reading = context;
    const struct zkl_store_options options = {
        .allocator = { zkl_realloc, NULL },
        .files = &reading->files,
        .data_directory = reading->data,
        .log_directory = reading->log,
        .trust_empty_snapshot = reading->trust_empty,
        .is_member = reading->is_member,
        .role = reading->role,
    };
    if (reading->dry_run) {
        struct zkl_server *server = reading->replay ? reading->server : NULL;
        reading->status = zkl_store_dry_run(&options, server, &reading->report);
        if (reading->status == 0) check_auth_record(reading);
    } else {
        reading->status = zkl_store_past(&options, &reading->moment, reading->server,
                                         &reading->past, &reading->report);
    }
    atomic_store(&reading->done, true);
}

static void take_directory(lua_State *L, const char *name, char directory[ZKL_DIRECTORY_SIZE_MAX])
{
    lua_getfield(L, 2, name);
    const char *given = luaL_checkstring(L, -1);
    luaL_argcheck(L, strlen(given) < ZKL_DIRECTORY_SIZE_MAX, 2, "directory name too long");
    strcpy(directory, given);
    lua_pop(L, 1);
}

static int64_t take_number(lua_State *L, const char *name)
{
    lua_getfield(L, 2, name);
    lua_Number number = luaL_optnumber(L, -1, 0);
    luaL_argcheck(L, number >= 0 && number < 9e18, 2, "out of range");
    lua_pop(L, 1);
    return (int64_t)number;
}

static bool take_flag(lua_State *L, const char *name)
{
    lua_getfield(L, 2, name);
    bool flag = lua_toboolean(L, -1);
    lua_pop(L, 1);
    return flag;
}

static enum zkl_store_role take_role(lua_State *L, const struct reading *reading)
{
    lua_getfield(L, 2, "config_name");
    const char *name = lua_tostring(L, -1);
    enum zkl_store_role role = name != NULL ? ZKL_ROLE_STANDALONE : ZKL_ROLE_UNKNOWN;
    if (reading->is_member) role = zkl_recovery_role_read(name != NULL ? name : "", reading->data);
    lua_pop(L, 1);
    return role;
}

/* The server is kept by the reading, and collected behind it: finalizers run in the opposite order
 * of what was made. */
static int past_read(lua_State *L)
{
    luaL_checktype(L, 2, LUA_TTABLE);
    struct reading *reading = lua_newuserdatauv(L, sizeof *reading, 1);
    memset(reading, 0, sizeof *reading);
    luaL_setmetatable(L, CLASS);
    lua_pushvalue(L, 1);
    lua_setiuservalue(L, -2, 1);
    take_directory(L, "data", reading->data);
    take_directory(L, "log", reading->log);
    reading->moment.zxid = take_number(L, "zxid");
    reading->moment.time_ms = take_number(L, "time");
    reading->dry_run = take_flag(L, "dry_run");
    reading->replay = take_flag(L, "replay");
    reading->trust_empty = take_flag(L, "trust_empty");
    reading->is_member = take_flag(L, "is_member");
    reading->role = take_role(L, reading);
    reading->survey = take_number(L, "survey");
    reading->files = zkl_posix_files;
    reading->files.read = read_counted;
    reading->files.context = reading;
    reading->server = zkl_server_lend(L, 1);
    if (reading->server == NULL) return luaL_argerror(L, 1, "empty history server expected");
    int status = uv_thread_create(&reading->thread, run, reading);
    if (status != 0)
        return luaL_error(L, "cannot start the reader thread: %s", uv_strerror(status));
    reading->runs = true;
    return 1;
}

static int reading_progress(lua_State *L)
{
    struct reading *reading = luaL_checkudata(L, 1, CLASS);
    lua_pushnumber(L, (lua_Number)atomic_load(&reading->bytes));
    lua_pushboolean(L, atomic_load(&reading->done));
    return 2;
}

static void set_known(lua_State *L, const char *name, int64_t number)
{
    if (number != 0) zkl_set_number(L, name, (double)number);
}

static void push_facts(lua_State *L, const struct zkl_past *past)
{
    lua_createtable(L, 0, 4);
    zkl_set_number(L, "zxid", (double)past->zxid);
    set_known(L, "time", past->time_ms);
    set_known(L, "first_zxid", past->first_zxid);
    set_known(L, "first_time", past->first_ms);
}

static void push_survey(lua_State *L, const struct reading *reading)
{
    zkl_push_survey(L, reading->server, (size_t)reading->survey);
    zkl_set_number(L, "largest_write", (double)reading->report.largest_write);
    lua_pushboolean(L, reading->report.fresh);
    lua_setfield(L, -2, "is_empty");
    lua_pushboolean(L, reading->report.without_snapshot);
    lua_setfield(L, -2, "without_snapshot");
    lua_pushstring(L, reading->report.text);
    lua_setfield(L, -2, "warnings");
}

static void join(struct reading *reading)
{
    if (reading->runs) uv_thread_join(&reading->thread);
    reading->runs = false;
}

static int reading_finish(lua_State *L)
{
    struct reading *reading = luaL_checkudata(L, 1, CLASS);
    luaL_argcheck(L, reading->runs, 1, "already finished");
    join(reading);
    if (reading->status == 0 && reading->survey > 0) {
        push_survey(L, reading);
        return 1;
    }
    if (reading->status == 0) {
        push_facts(L, &reading->past);
        if (reading->dry_run) return 1; /* its server is not started */
        lua_getiuservalue(L, 1, 1);
        zkl_server_return(L, lua_gettop(L));
        lua_pop(L, 1);
        if (reading->report.text[0] == 0) return 1;
        lua_pushstring(L, reading->report.text);
        return 2;
    }
    lua_pushnil(L);
    lua_pushstring(L, reading->report.text);
    int status = reading->status;
    bool corrupt = reading->dry_run &&
                   (status == -EBADMSG || status == -EINVAL || status == -EEXIST);
    lua_pushstring(L, corrupt ? "CORRUPT" : reading->status == -EAGAIN ? "AGAIN" : "FILE");
    push_facts(L, &reading->past);
    return 4;
}

static int reading_gc(lua_State *L)
{
    struct reading *reading = luaL_checkudata(L, 1, CLASS);
    atomic_store(&reading->unwanted, true);
    join(reading);
    return 0;
}

int luaopen_zklua_past(lua_State *L)
{
    static const luaL_Reg functions[] = { { "read", past_read }, { NULL, NULL } };
    static const luaL_Reg methods[] = {
        { "progress", reading_progress },
        { "finish", reading_finish },
        { NULL, NULL },
    };
    luaL_newmetatable(L, CLASS);
    luaL_newlib(L, methods);
    lua_setfield(L, -2, "__index");
    lua_pushcfunction(L, reading_gc);
    lua_setfield(L, -2, "__gc");
    lua_pop(L, 1);
    luaL_newlib(L, functions);
    return 1;
}
