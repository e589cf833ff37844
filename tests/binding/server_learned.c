/* What a server learns from a leader or tells its learners, for specs: more methods of the object of
 * testing/server.c. */
#include <lauxlib.h>

#include "binding/records.h"
#include "binding/server_testing.h"
#include "binding/testing.h"

/* learn(payload): status, skipped */
static int server_learn(lua_State *L)
{
    bool skipped = false;
    struct zkl_server *server = zkl_testing_to_server(L, NULL);
    zkl_testing_push_status(L, zkl_server_learn(server, zkl_testing_to_guarded(L, 2), &skipped));
    lua_pushboolean(L, skipped);
    return 2;
}

static int server_last_zxid(lua_State *L)
{
    return zkl_testing_push_hex(L, zkl_server_last_zxid(zkl_testing_to_server(L, NULL)));
}

/* history(after): zxid, payload; nil */
static int server_history(lua_State *L)
{
    struct zkl_logged next;
    struct zkl_server *server = zkl_testing_to_server(L, NULL);
    if (!zkl_server_history(server, zkl_testing_to_i64(L, 2), &next)) return 0;
    zkl_testing_push_hex(L, next.zxid);
    lua_pushlstring(L, (const char *)next.payload.base, next.payload.size);
    return 2;
}

static int server_history_start(lua_State *L)
{
    return zkl_testing_push_hex(L, zkl_server_history_start(zkl_testing_to_server(L, NULL)));
}

/* history_keep(zxid); nil: nobody needs more than there is */
static int server_history_keep(lua_State *L)
{
    int64_t zxid = lua_isnoneornil(L, 2) ? INT64_MAX : zkl_testing_to_i64(L, 2);
    zkl_server_history_keep(zkl_testing_to_server(L, NULL), zxid);
    return 0;
}

/* --- a tree ---------------------------------------------------------------------- */

static int server_receive_begin(lua_State *L)
{
    zkl_server_receive_begin(zkl_testing_to_server(L, NULL), zkl_testing_to_i64(L, 2));
    return 0;
}

/* receive(bytes): status, how many of them were taken, whether that was all */
static int server_receive(lua_State *L)
{
    struct zkl_slice stream = zkl_testing_to_guarded(L, 2);
    size_t size = stream.size;
    bool whole;
    zkl_testing_push_status(L, zkl_server_receive(zkl_testing_to_server(L, NULL), &stream, &whole));
    lua_pushnumber(L, (lua_Number)(size - stream.size));
    lua_pushboolean(L, whole);
    return 3;
}

/* send(): what a learner gets, and the zxid of its packet */
static int server_send(lua_State *L)
{
    struct zkl_server *server = zkl_testing_to_server(L, NULL);
    uint8_t slice[ZKL_SNAPSHOT_SLICE_MIN];
    luaL_Buffer buffer;
    int64_t zxid;
    size_t size = 0;
    int status = zkl_server_send_begin(server, &zxid);
    if (status != ZKL_OK) return luaL_error(L, "nothing to send: %d", status);
    luaL_buffinit(L, &buffer);
    while ((status = zkl_server_snapshot_next(server, slice, sizeof slice, &size)) == ZKL_OK &&
           size > 0) {
        luaL_addlstring(&buffer, (const char *)slice, size);
    }
    zkl_server_snapshot_end(server);
    luaL_pushresult(&buffer);
    if (status != ZKL_OK) return zkl_testing_push_status(L, status);
    return 1 + zkl_testing_push_hex(L, zxid);
}

const luaL_Reg zkl_testing_learned_methods[] = {
    { "history", server_history },
    { "history_keep", server_history_keep },
    { "history_start", server_history_start },
    { "last_zxid", server_last_zxid },
    { "learn", server_learn },
    { "receive", server_receive },
    { "receive_begin", server_receive_begin },
    { "send", server_send },
    { NULL, NULL },
};
