/* The election port of a member for specs, without its roles: the spec says who leads and follows,
 * and so a whole ensemble can elect while nobody has anything to replicate. Channels are light
 * userdata that live as in zklua/ensemble.h. */
#include "ensemble/election/election.h"

#include <string.h>

#include "binding/objects.h"
#include "binding/records.h"
#include "binding/server_testing.h"
#include "ensemble/membership/config.h"

#define METATABLE "zklua.testing.elector"

enum { WHY_SIZE = 500, READ_SIZE = 64 };

struct elector {
    struct zkl_testing_allocator allocator; /* first: objects.h */
    struct zkl_server *server;
    struct zkl_member *member;
    struct zkl_clock clock;
};

static const char *const STATES[] = { "SETTLING", "LOOKING",   "FOLLOWING",
                                      "LEADING",  "OBSERVING", NULL };

static struct elector *to_elector(lua_State *L)
{
    struct elector *elector = luaL_checkudata(L, 1, METATABLE);
    luaL_argcheck(L, elector->member != NULL, 1, "it was freed");
    elector->member->clock = elector->clock;
    return elector;
}

static struct zkl_member *to_member(lua_State *L)
{
    return to_elector(L)->member;
}

static struct zkl_channel *to_channel(lua_State *L)
{
    luaL_checktype(L, 2, LUA_TLIGHTUSERDATA);
    return lua_touserdata(L, 2);
}

static int push_channel(lua_State *L, struct zkl_channel *channel)
{
    if (channel == NULL) return 0;
    lua_pushlightuserdata(L, channel);
    return 1;
}

static int push_ms(lua_State *L, int64_t ms)
{
    if (ms == ZKL_NEVER) return 0;
    lua_pushinteger(L, (lua_Integer)ms);
    return 1;
}

/* --- life ---------------------------------------------------------------------------------- */

/* The list at `index`: { id, host, quorum, election, observer, client, group, weight }; stays on the stack. */
static size_t to_members(lua_State *L, int index, struct zkl_member_address *members)
{
    size_t count = lua_rawlen(L, index);
    luaL_argcheck(L, count <= ZKL_MEMBERS_MAX, index, "too many members");
    for (size_t i = 0; i < count; i++) {
        lua_rawgeti(L, index, (int)i + 1);
        int at = lua_gettop(L);
        members[i] = (struct zkl_member_address) {
            .id = zkl_testing_i64_field(L, at, "id"),
            .observer = zkl_testing_bool_field(L, at, "observer"),
            .host = zkl_testing_slice_field(L, at, "host"),
            .quorum_port = (uint16_t)zkl_testing_i32_field(L, at, "quorum"),
            .election_port = (uint16_t)zkl_testing_i32_field(L, at, "election"),
            .clients[ZKL_CLIENTS_PLAIN] = { zkl_testing_slice_field(L, at, "client_host"),
                                            (uint16_t)zkl_testing_i32_field(L, at, "client") },
            .grouped = zkl_testing_i64_field(L, at, "group") > 0,
            .group = zkl_testing_i64_field(L, at, "group"),
            .weight = zkl_testing_i64_field(L, at, "weight"),
        };
        lua_pop(L, 1);
    }
    return count;
}

static struct zkl_held to_held(lua_State *L, int index)
{
    int64_t epoch = zkl_testing_i64_field(L, index, "epoch");
    return (struct zkl_held) { epoch, epoch, zkl_testing_i64_field(L, index, "zxid") };
}

/* The server beside it has nobody to serve, and no secrets. */
static void same_bytes(void *context, uint8_t *bytes, size_t size)
{
    (void)context;
    memset(bytes, 1, size);
}

/* new{ id, members, epoch, zxid, now, fail, identity_seed }; nil, memory: refused */
static int elector_new(lua_State *L)
{
    static struct zkl_member_address members[ZKL_MEMBERS_MAX];
    struct elector *elector = lua_newuserdata(L, sizeof *elector);
    memset(elector, 0, sizeof *elector);
    zkl_testing_push_object(L, METATABLE);
    elector->clock.now_ms = zkl_testing_i64_field(L, 1, "now");
    struct zkl_server_options server = { .allocator = zkl_testing_hook(&elector->allocator) };
    server.crypto = (struct zkl_crypto) { zkl_testing_sha1, same_bytes, NULL };
    elector->server = zkl_server_new(&server);
    lua_getfield(L, 1, "members");
    struct zkl_member_options options = {
        .allocator = server.allocator,
        .id = zkl_testing_i64_field(L, 1, "id"),
        .members = members,
        .member_count = to_members(L, lua_gettop(L), members),
        .identity_seed = (uint64_t)zkl_testing_i64_field(L, 1, "identity_seed"),
    };
    elector->allocator.requests = 0;
    elector->allocator.fail_from = elector->allocator.fail_to = zkl_testing_i64_field(L, 1, "fail");
    elector->member = zkl_member_new(&options, elector->server, to_held(L, 1), elector->clock);
    lua_pop(L, 1);
    if (elector->member != NULL) return 1;
    zkl_server_free(elector->server);
    elector->server = NULL;
    lua_pushnil(L);
    zkl_testing_push_memory(L, &elector->allocator);
    return 2;
}

static int elector_free(lua_State *L)
{
    struct elector *elector = luaL_checkudata(L, 1, METATABLE);
    zkl_member_free(elector->member);
    zkl_server_free(elector->server);
    elector->member = NULL;
    elector->server = NULL;
    return zkl_testing_push_memory(L, &elector->allocator);
}

/* --- time and states ------------------------------------------------------------------------- */

static int elector_at(lua_State *L)
{
    to_elector(L)->clock.now_ms = (int64_t)luaL_checknumber(L, 2);
    return 0;
}

/* begin{ epoch, zxid }: it looks for a leader again, from what its disk holds */
static int elector_begin(lua_State *L)
{
    struct zkl_member *member = to_member(L);
    member->held = to_held(L, 2);
    member->state = ZKL_LOOKING;
    zkl_election_begin(member);
    return 0;
}

/* role(state, epoch): what became of it; the leader's epoch, if it is known */
static int elector_role(lua_State *L)
{
    struct zkl_member *member = to_member(L);
    member->state = (enum zkl_member_state)luaL_checkoption(L, 2, NULL, STATES);
    if (!lua_isnoneornil(L, 3)) zkl_election_settled(member, (int64_t)luaL_checknumber(L, 3));
    return 0;
}

/* Who is elected; nil: nobody yet */
static int elector_tick(lua_State *L)
{
    int64_t leader = zkl_election_tick(to_member(L));
    if (leader == ZKL_NO_SERVER) return 0;
    lua_pushinteger(L, (lua_Integer)leader);
    return 1;
}

static int elector_deadline(lua_State *L)
{
    return push_ms(L, zkl_election_deadline(to_member(L)));
}

/* --- channels -------------------------------------------------------------------------------- */

/* number, id, host, port, give_up_ms */
static int elector_dial(lua_State *L)
{
    struct zkl_dial dial;
    if (!zkl_member_next_dial(to_member(L), &dial)) return 0;
    lua_pushinteger(L, (lua_Integer)dial.number);
    lua_pushinteger(L, (lua_Integer)dial.id);
    lua_pushlstring(L, (const char *)dial.host.base, dial.host.size);
    lua_pushinteger(L, dial.port_number);
    return 4 + push_ms(L, dial.give_up_ms);
}

static int elector_connected(lua_State *L)
{
    struct elector *elector = to_elector(L);
    uint64_t number = (uint64_t)luaL_checknumber(L, 2);
    return push_channel(L, zkl_member_connected(elector->member, number, elector->clock));
}

/* failed(number, why): one of "refuses", "does not answer" */
static int elector_failed(lua_State *L)
{
    static const char *const WHYS[] = { "refuses", "does not answer", "does not resolve", NULL };
    struct elector *elector = to_elector(L);
    const char *why = WHYS[luaL_checkoption(L, 3, "refuses", WHYS)];
    zkl_member_failed(elector->member, (uint64_t)luaL_checknumber(L, 2), why, elector->clock);
    return 0;
}

static int elector_accept(lua_State *L)
{
    struct elector *elector = to_elector(L);
    return push_channel(L, zkl_member_accept(elector->member, ZKL_PORT_ELECTION, elector->clock));
}

static int elector_feed(lua_State *L)
{
    struct elector *elector = to_elector(L);
    size_t size;
    const char *bytes = luaL_checklstring(L, 3, &size);
    zkl_channel_feed(to_channel(L), zkl_testing_guarded(L, bytes, size), size, elector->clock);
    return 0;
}

/* Takes what is to be written; nil: nothing */
static int elector_output(lua_State *L)
{
    struct elector *elector = to_elector(L);
    struct zkl_slice bytes = zkl_channel_output(to_channel(L));
    if (bytes.size == 0) return 0;
    lua_pushlstring(L, (const char *)bytes.base, bytes.size);
    zkl_channel_sent(to_channel(L), bytes.size, elector->clock);
    return 1;
}

static int elector_ends(lua_State *L)
{
    (void)to_elector(L);
    lua_pushboolean(L, zkl_channel_ends(to_channel(L)));
    return 1;
}

static int elector_closed(lua_State *L)
{
    struct elector *elector = to_elector(L);
    zkl_channel_closed(to_channel(L), elector->clock);
    return 0;
}

static int elector_changed(lua_State *L)
{
    return push_channel(L, zkl_member_next_channel(to_member(L)));
}

/* --- what can be asked ------------------------------------------------------------------------ */

/* The next news: kind, id, number, detail */
static int elector_news(lua_State *L)
{
    static const char *const KINDS[] = {
        [ZKL_MEMBER_STATE] = "STATE",
        [ZKL_MEMBER_VOTE] = "VOTE",
        [ZKL_MEMBER_SYNC] = "SYNC",
        [ZKL_MEMBER_SERVES] = "SERVES",
        [ZKL_MEMBER_READ_ONLY] = "READ_ONLY",
        [ZKL_MEMBER_LEARNER] = "LEARNER",
        [ZKL_MEMBER_LOST] = "LOST",
        [ZKL_MEMBER_REFUSED] = "REFUSED",
        [ZKL_MEMBER_WAY] = "WAY",
        [ZKL_MEMBER_LIST] = "LIST",
    };
    struct zkl_member *member = to_member(L);
    struct zkl_member_event event;
    zkl_member_peek_event(member, &event);
    if (event.kind == ZKL_MEMBER_NONE) return 0;
    zkl_member_pop_event(member);
    lua_pushstring(L, KINDS[event.kind]);
    lua_pushinteger(L, event.id == ZKL_NO_SERVER ? 0 : (lua_Integer)event.id);
    lua_pushinteger(L, (lua_Integer)event.number);
    lua_pushstring(L, event.detail);
    return 4;
}

/* why(capacity) */
static int elector_why(lua_State *L)
{
    size_t capacity = (size_t)luaL_optinteger(L, 2, WHY_SIZE);
    char *text = (char *)zkl_testing_guarded(L, NULL, capacity);
    lua_pushlstring(L, text, zkl_election_why(to_member(L), false, text, capacity));
    return 1;
}

/* leader, zxid, epoch, round */
static int elector_vote(lua_State *L)
{
    const struct zkl_voting *voting = &to_member(L)->election->voting;
    lua_pushinteger(L, (lua_Integer)voting->vote.leader);
    lua_pushinteger(L, (lua_Integer)voting->vote.zxid);
    lua_pushinteger(L, (lua_Integer)voting->vote.epoch);
    lua_pushinteger(L, (lua_Integer)voting->round);
    return 4;
}

/* --- bytes ----------------------------------------------------------------------------------- */

static int push_status(lua_State *L, int status)
{
    lua_pushnil(L);
    lua_pushstring(L, status == ZKL_OK ? "partial" : status == ZKL_E_LIMIT ? "limit" : "corrupt");
    return 2;
}

/* hello(bytes): { id, host, port, size }; nil, "partial" or "corrupt" */
static int l_hello(lua_State *L)
{
    struct zkl_hello hello;
    size_t size, hello_size;
    const char *bytes = luaL_checklstring(L, 1, &size);
    int status = zkl_hello_read(zkl_testing_guarded(L, bytes, size), size, &hello, &hello_size);
    if (status != ZKL_OK || hello_size == 0) return push_status(L, status);
    lua_newtable(L);
    zkl_testing_set_i64(L, "id", hello.id);
    zkl_testing_set_slice(L, "host", hello.host);
    zkl_testing_set_i32(L, "port", hello.port);
    zkl_testing_set_i32(L, "size", (int32_t)hello_size);
    return 1;
}

/* notice(bytes): { state, leader, zxid, epoch, round, config, size }; nil, status */
static int l_notice(lua_State *L)
{
    struct zkl_notice notice;
    struct zkl_slice config;
    size_t size, notice_size;
    const char *bytes = luaL_checklstring(L, 1, &size);
    int status = zkl_notice_read(zkl_testing_guarded(L, bytes, size), size, &notice, &config,
                                 &notice_size);
    if (status != ZKL_OK || notice_size == 0) return push_status(L, status);
    lua_newtable(L);
    zkl_testing_set_i32(L, "state", (int32_t)notice.state);
    zkl_testing_set_i64(L, "leader", notice.vote.leader);
    zkl_testing_set_i64(L, "zxid", notice.vote.zxid);
    zkl_testing_set_i64(L, "epoch", notice.vote.epoch);
    zkl_testing_set_i64(L, "round", notice.round);
    zkl_testing_set_slice(L, "config", config);
    zkl_testing_set_i32(L, "size", (int32_t)notice_size);
    return 1;
}

/* config(members): the text */
static int l_config(lua_State *L)
{
    struct zkl_member_address members[READ_SIZE];
    luaL_argcheck(L, lua_rawlen(L, 1) <= READ_SIZE, 1, "too many members");
    size_t count = to_members(L, 1, members);
    struct zkl_writer writer = { NULL, 0, 0 };
    zkl_config_write(&writer, members, count, 0);
    size_t size = writer.size;
    writer = (struct zkl_writer) { zkl_testing_guarded(L, NULL, size), size, 0 };
    zkl_config_write(&writer, members, count, 0);
    lua_pushlstring(L, (const char *)writer.base, size);
    return 1;
}

/* read_config(text, capacity): what it says, for a person, and the version; nil, status */
static int l_read_config(lua_State *L)
{
    struct zkl_config_view view;
    struct zkl_slice text;
    text.base = (const uint8_t *)luaL_checklstring(L, 1, &text.size);
    text.base = zkl_testing_guarded(L, text.base, text.size);
    int status = zkl_config_read(text, &view);
    if (status != ZKL_OK) return push_status(L, status);
    size_t capacity = (size_t)luaL_optinteger(L, 2, WHY_SIZE);
    struct zkl_words words = { (char *)zkl_testing_guarded(L, NULL, capacity), 0, capacity };
    zkl_config_say(&view.config, &words);
    lua_pushlstring(L, words.text, words.size);
    lua_pushinteger(L, (lua_Integer)view.config.version);
    return 2;
}

int zkl_testing_open_election(lua_State *L)
{
    static const luaL_Reg ELECTOR[] = {
        { "at", elector_at },
        { "begin", elector_begin },
        { "role", elector_role },
        { "tick", elector_tick },
        { "deadline", elector_deadline },
        { "dial", elector_dial },
        { "connected", elector_connected },
        { "failed", elector_failed },
        { "accept", elector_accept },
        { "feed", elector_feed },
        { "output", elector_output },
        { "ends", elector_ends },
        { "closed", elector_closed },
        { "changed", elector_changed },
        { "news", elector_news },
        { "why", elector_why },
        { "vote", elector_vote },
        { "memory", zkl_testing_object_memory },
        { "fail", zkl_testing_object_fail },
        { "free", elector_free },
        { NULL, NULL },
    };
    static const luaL_Reg FUNCTIONS[] = {
        { "new", elector_new },           { "hello", l_hello },
        { "notice", l_notice },           { "config", l_config },
        { "read_config", l_read_config }, { NULL, NULL },
    };
    zkl_testing_define(L, METATABLE, ELECTOR, elector_free);
    lua_newtable(L);
    luaL_setfuncs(L, FUNCTIONS, 0);
    return 1;
}
