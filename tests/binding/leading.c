/* A member for specs in which every allocation can fail: new() returns a leader, follower() a
 * follower. Its disk is as fast as its loop, and keeps no data, so it cannot truncate.
 * Channels are light userdata that live as in zklua/ensemble.h. */
#include <string.h>

#include "binding/objects.h"
#include "binding/records.h"
#include "binding/server_testing.h"
#include "zklua/ensemble.h"

#define METATABLE "zklua.testing.leading"

struct leading {
    struct zkl_testing_allocator allocator; /* first: objects.h */
    struct zkl_server *server;
    struct zkl_member *member;
    struct zkl_held held;
    struct zkl_clock clock;
    int snapshots, backups;
};

static struct leading *to_leading(lua_State *L)
{
    struct leading *leading = luaL_checkudata(L, 1, METATABLE);
    luaL_argcheck(L, leading->member != NULL, 1, "it was freed");
    return leading;
}

static struct zkl_channel *to_channel(lua_State *L)
{
    luaL_checktype(L, 2, LUA_TLIGHTUSERDATA);
    return lua_touserdata(L, 2);
}

static int leading_free(lua_State *L)
{
    struct leading *leading = luaL_checkudata(L, 1, METATABLE);
    zkl_member_free(leading->member);
    zkl_server_free(leading->server);
    leading->member = NULL;
    leading->server = NULL;
    return zkl_testing_push_memory(L, &leading->allocator);
}

static void same_bytes(void *context, uint8_t *bytes, size_t size)
{
    (void)context;
    memset(bytes, 7, size);
}

/* The voters are 1 to `id`. */
static int push_member(lua_State *L, int id)
{
    static const struct zkl_member_address members[] = {
        { .id = 1, .host = { (const uint8_t *)"zk1", 3 }, .quorum_port = 1, .election_port = 2 },
        { .id = 2, .host = { (const uint8_t *)"zk2", 3 }, .quorum_port = 1, .election_port = 2 },
    };
    struct leading *leading = lua_newuserdata(L, sizeof *leading);
    memset(leading, 0, sizeof *leading);
    zkl_testing_push_object(L, METATABLE);
    struct zkl_server_options server = {
        .allocator = zkl_testing_hook(&leading->allocator),
        .history_max = 1000000,
        .crypto = { zkl_testing_sha1, same_bytes, NULL },
    };
    leading->server = zkl_server_new(&server);
    const struct zkl_member_options options = {
        .allocator = server.allocator,
        .id = id,
        .members = members,
        .member_count = (size_t)id,
        .observer_master_port = 3,
    };
    leading->member = zkl_member_new(&options, leading->server, leading->held, leading->clock);
    return 1;
}

/* new(): the only voter, which therefore leads */
static int l_new(lua_State *L)
{
    return push_member(L, 1);
}

/* follower(): the second of two voters; the spec plays the first */
static int l_follower(lua_State *L)
{
    return push_member(L, 2);
}

/* The disk has kept nothing. Reading it does not fail. */
static void reload(struct leading *leading)
{
    int64_t fail_from = leading->allocator.fail_from;
    const struct zkl_restored_node root = { .path = zkl_text(""), .acl = -1 };
    leading->allocator.fail_from = INT64_MAX;
    zkl_server_restore_begin(leading->server);
    int status = zkl_server_restore_node(leading->server, &root);
    if (status == ZKL_OK) status = zkl_server_restore_end(leading->server, 0);
    ZKL_ASSERT(status == ZKL_OK);
    leading->held.zxid = 0;
    leading->allocator.fail_from = fail_from;
}

/* turn(now): all that can happen until then; whether it serves, as a follower also observers */
static int leading_turn(lua_State *L)
{
    struct leading *leading = to_leading(L);
    struct zkl_job job;
    leading->clock.now_ms = (int64_t)luaL_checknumber(L, 2);
    zkl_server_tick(leading->server, leading->clock);
    zkl_member_tick(leading->member, leading->clock);
    while (zkl_member_next_job(leading->member, &job)) {
        if (job.kind == ZKL_JOB_APPEND) {
            leading->held.zxid = job.logged.zxid;
        } else if (job.kind == ZKL_JOB_RELOAD) {
            reload(leading);
        } else if (job.kind != ZKL_JOB_TRUNCATE) {
            leading->held = job.held;
        }
        if (job.kind == ZKL_JOB_RENEW) {
            leading->snapshots++;
            leading->backups += job.keeps;
        }
        zkl_member_done(leading->member, job.kind, leading->held, leading->clock);
        zkl_member_tick(leading->member, leading->clock);
    }
    struct zkl_member_status status;
    zkl_member_status(leading->member, &status);
    bool is_complete = status.state == ZKL_LEADING || status.serves_observers;
    lua_pushboolean(L, is_complete && strcmp(status.phase, "serving") == 0);
    return 1;
}

/* How many snapshots of a leader it has stored, and for how many it has backed up its own data */
static int leading_snapshots(lua_State *L)
{
    const struct leading *leading = to_leading(L);
    lua_pushinteger(L, leading->snapshots);
    lua_pushinteger(L, leading->backups);
    return 2;
}

/* nil: refused */
static int leading_accept(lua_State *L)
{
    struct leading *leading = to_leading(L);
    struct zkl_channel *channel = zkl_member_accept(leading->member, ZKL_PORT_QUORUM,
                                                    leading->clock);
    if (channel == NULL) return 0;
    lua_pushlightuserdata(L, channel);
    return 1;
}

/* dial(): completes the member's next connection attempt. Returns the channel, and whether it leads
 * to the quorum port; nil if there is no attempt, or the member rejects the connection. */
static int leading_dial(lua_State *L)
{
    struct leading *leading = to_leading(L);
    struct zkl_dial dial;
    if (!zkl_member_next_dial(leading->member, &dial)) return 0;
    struct zkl_channel *channel = zkl_member_connected(leading->member, dial.number,
                                                       leading->clock);
    if (channel == NULL) return 0;
    lua_pushlightuserdata(L, channel);
    lua_pushboolean(L, dial.port == ZKL_PORT_QUORUM);
    return 2;
}

/* next_failure(): why the member has next lost or refused a peer, and whether it has refused it;
 * nil if there is no such event */
static int leading_next_failure(lua_State *L)
{
    struct zkl_member *member = to_leading(L)->member;
    for (;;) {
        struct zkl_member_event event;
        zkl_member_peek_event(member, &event);
        if (event.kind == ZKL_MEMBER_NONE) return 0;
        zkl_member_pop_event(member);
        if (event.kind != ZKL_MEMBER_LOST && event.kind != ZKL_MEMBER_REFUSED) continue;
        lua_pushstring(L, event.detail);
        lua_pushboolean(L, event.kind == ZKL_MEMBER_REFUSED);
        return 2;
    }
}

static int leading_feed(lua_State *L)
{
    const struct leading *leading = to_leading(L);
    size_t size;
    const char *bytes = luaL_checklstring(L, 3, &size);
    zkl_channel_feed(to_channel(L), zkl_testing_guarded(L, bytes, size), size, leading->clock);
    return 0;
}

/* Takes what is to be written, nil: nothing; and whether the channel is to be closed */
static int leading_output(lua_State *L)
{
    const struct leading *leading = to_leading(L);
    struct zkl_slice bytes = zkl_channel_output(to_channel(L));
    if (bytes.size > 0) {
        lua_pushlstring(L, (const char *)bytes.base, bytes.size);
    } else {
        lua_pushnil(L);
    }
    zkl_channel_sent(to_channel(L), bytes.size, leading->clock);
    lua_pushboolean(L, zkl_channel_ends(to_channel(L)));
    return 2;
}

static int leading_closed(lua_State *L)
{
    const struct leading *leading = to_leading(L);
    zkl_channel_closed(to_channel(L), leading->clock);
    return 0;
}

int zkl_testing_open_leading(lua_State *L)
{
    static const luaL_Reg LEADING[] = {
        { "turn", leading_turn },
        { "snapshots", leading_snapshots },
        { "accept", leading_accept },
        { "dial", leading_dial },
        { "next_failure", leading_next_failure },
        { "feed", leading_feed },
        { "output", leading_output },
        { "closed", leading_closed },
        { "memory", zkl_testing_object_memory },
        { "fail", zkl_testing_object_fail },
        { "free", leading_free },
        { NULL, NULL },
    };
    static const luaL_Reg FUNCTIONS[] = {
        { "new", l_new },
        { "follower", l_follower },
        { NULL, NULL },
    };
    zkl_testing_define(L, METATABLE, LEADING, leading_free);
    lua_newtable(L);
    luaL_setfuncs(L, FUNCTIONS, 0);
    return 1;
}
