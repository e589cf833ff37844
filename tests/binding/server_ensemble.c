/* The calls of zklua/server.h that a member of an ensemble makes, for specs: more methods of the
 * object of testing/server.c. */
#include <lauxlib.h>

#include "server/state.h"
#include "binding/records.h"
#include "binding/server_testing.h"
#include "binding/testing.h"
#include "server/sync_rounds.h"

/* serve("standalone" | "leader" | "follower" | "observer", epoch) */
static int server_serve(lua_State *L)
{
    static const char *const ROLES[] = { "standalone", "leader", "follower", "observer", NULL };
    struct zkl_clock clock;
    struct zkl_server *server = zkl_testing_to_server(L, &clock);
    zkl_server_serve(server, (enum zkl_role)luaL_checkoption(L, 2, NULL, ROLES),
                     (int64_t)luaL_optnumber(L, 3, 0), clock);
    return 0;
}

static int server_retire(lua_State *L)
{
    struct zkl_clock clock;
    struct zkl_server *server = zkl_testing_to_server(L, &clock);
    zkl_server_retire(server, clock);
    return 0;
}

static int server_hold(lua_State *L)
{
    struct zkl_clock clock;
    struct zkl_server *server = zkl_testing_to_server(L, &clock);
    zkl_server_hold(server, clock);
    return 0;
}

static int server_end_hold(lua_State *L)
{
    struct zkl_clock clock;
    struct zkl_server *server = zkl_testing_to_server(L, &clock);
    zkl_server_end_hold(server, clock);
    return 0;
}

static int server_epoch_spent(lua_State *L)
{
    lua_pushboolean(L, zkl_server_epoch_spent(zkl_testing_to_server(L, NULL)));
    return 1;
}

/* spend(count): as if the epoch had only so many zxids left */
static int server_spend(lua_State *L)
{
    struct zkl_prep *prep = &zkl_testing_to_server(L, NULL)->prep;
    prep->zxid_max = prep->zxid + (int64_t)luaL_checknumber(L, 2);
    return 0;
}

/* --- a learner ------------------------------------------------------------------- */

/* next_forward(): { kind=, session=, cxid=, op=, body=, identities=, timeout_ms= }; nil */
static int server_next_forward(lua_State *L)
{
    struct zkl_forward forward;
    if (!zkl_server_next_forward(zkl_testing_to_server(L, NULL), &forward)) return 0;
    lua_createtable(L, 0, 8);
    lua_pushstring(L, forward.kind == ZKL_FORWARD_REQUEST ? "request" : "revalidate");
    lua_setfield(L, -2, "kind");
    zkl_testing_set_i64(L, "session", forward.session_id);
    lua_pushinteger(L, forward.timeout_ms);
    lua_setfield(L, -2, "timeout_ms");
    if (forward.kind != ZKL_FORWARD_REQUEST) return 1;
    lua_pushinteger(L, forward.cxid);
    lua_setfield(L, -2, "cxid");
    lua_pushinteger(L, forward.op);
    lua_setfield(L, -2, "op");
    zkl_testing_set_slice(L, "body", forward.body);
    zkl_testing_set_slice(L, "identities", forward.identities);
    return 1;
}

/* nil: never */
static int server_forwarded_ms(lua_State *L)
{
    int64_t time_ms = zkl_server_forwarded_ms(zkl_testing_to_server(L, NULL));
    if (time_ms == ZKL_NEVER) return 0;
    lua_pushnumber(L, (lua_Number)time_ms);
    return 1;
}

static int server_synced(lua_State *L)
{
    struct zkl_clock clock;
    struct zkl_server *server = zkl_testing_to_server(L, &clock);
    zkl_server_synced(server, clock);
    return 0;
}

/* revalidated(session, valid) */
static int server_revalidated(lua_State *L)
{
    struct zkl_clock clock;
    struct zkl_server *server = zkl_testing_to_server(L, &clock);
    zkl_server_revalidated(server, zkl_testing_to_i64(L, 2), lua_toboolean(L, 3), clock);
    return 0;
}

/* next_touched(): session, timeout in milliseconds; nil */
static int server_next_touched(lua_State *L)
{
    struct zkl_server *server = zkl_testing_to_server(L, NULL);
    int64_t session_id;
    int32_t timeout_ms;
    if (!zkl_server_next_touched(server, &session_id, &timeout_ms)) return 0;
    zkl_testing_push_hex(L, session_id);
    lua_pushinteger(L, timeout_ms);
    return 2;
}

/* --- the leader ------------------------------------------------------------------- */

/* forwarded(learner, what next_forward has given): status */
static int server_forwarded(lua_State *L)
{
    struct zkl_clock clock;
    struct zkl_server *server = zkl_testing_to_server(L, &clock);
    luaL_checktype(L, 3, LUA_TTABLE);
    struct zkl_forward forward = {
        .kind = ZKL_FORWARD_REQUEST,
        .session_id = zkl_testing_i64_field(L, 3, "session"),
        .cxid = zkl_testing_i32_field(L, 3, "cxid"),
        .op = zkl_testing_i32_field(L, 3, "op"),
        .body = zkl_testing_slice_field(L, 3, "body"),
        .identities = zkl_testing_slice_field(L, 3, "identities"),
    };
    forward.body.base = zkl_testing_guarded(L, forward.body.base, forward.body.size);
    return zkl_testing_push_status(
        L, zkl_server_forwarded(server, (int64_t)luaL_checknumber(L, 2), &forward, clock));
}

/* revalidate(learner, session, timeout_ms): whether there is one */
static int server_revalidate(lua_State *L)
{
    struct zkl_clock clock;
    struct zkl_server *server = zkl_testing_to_server(L, &clock);
    lua_pushboolean(L, zkl_server_revalidate(server, (int64_t)luaL_checknumber(L, 2),
                                             zkl_testing_to_i64(L, 3),
                                             (int32_t)luaL_checkinteger(L, 4), clock));
    return 1;
}

/* list_members(text) */
static int server_list_members(lua_State *L)
{
    size_t size;
    const char *text = luaL_checklstring(L, 2, &size);
    zkl_server_list_members(zkl_testing_to_server(L, NULL),
                            (struct zkl_slice) { (const uint8_t *)text, size });
    return 0;
}

/* log_move(server_id, session) -> whether there was memory for it */
static int server_log_move(lua_State *L)
{
    struct zkl_clock clock;
    struct zkl_server *server = zkl_testing_to_server(L, &clock);
    int status = zkl_server_log_move(server, (int64_t)luaL_checknumber(L, 2),
                                     zkl_testing_to_i64(L, 3), clock);
    lua_pushboolean(L, status == ZKL_OK);
    return 1;
}

/* touch(session, timeout_ms) */
static int server_touch(lua_State *L)
{
    struct zkl_clock clock;
    struct zkl_server *server = zkl_testing_to_server(L, &clock);
    zkl_server_touch(server, zkl_testing_to_i64(L, 2), (int32_t)luaL_checkinteger(L, 3), clock);
    return 0;
}

/* confirm(): whether clients waited for a quorum, with a ping, a sync or a handshake; they have it now */
static int server_confirm(lua_State *L)
{
    struct zkl_clock clock;
    struct zkl_server *server = zkl_testing_to_server(L, &clock);
    lua_pushboolean(L, zkl_server_needs_round(server));
    zkl_server_begin_round(server, 1);
    zkl_server_confirm_round(server, 1, clock);
    return 1;
}

const luaL_Reg zkl_testing_ensemble_methods[] = {
    { "confirm", server_confirm },
    { "epoch_spent", server_epoch_spent },
    { "forwarded", server_forwarded },
    { "forwarded_ms", server_forwarded_ms },
    { "next_forward", server_next_forward },
    { "next_touched", server_next_touched },
    { "retire", server_retire },
    { "hold", server_hold },
    { "end_hold", server_end_hold },
    { "list_members", server_list_members },
    { "log_move", server_log_move },
    { "revalidate", server_revalidate },
    { "revalidated", server_revalidated },
    { "serve", server_serve },
    { "spend", server_spend },
    { "synced", server_synced },
    { "touch", server_touch },
    { NULL, NULL },
};
