/* A member of an ensemble as userdata, beside its server's. All that the core has belongs to the
 * server: what is here is a name for it, which keeps the server alive. */
#include "lua/hosted.h"

#include <string.h>

#include "ensemble/membership/config.h"

struct handle {
    struct zkl_hosted *hosted;
};

static const char *const ports[] = { "election", "quorum", NULL };

/* --- self ------------------------------------------------------------------------------------ */

static struct zkl_hosted *check_member(lua_State *L)
{
    const struct handle *handle = lua_touserdata(L, 1);
    bool is_member = false;
    if (handle != NULL && lua_getmetatable(L, 1)) {
        is_member = lua_rawequal(L, -1, ZKL_UPVALUE_METATABLE);
        lua_pop(L, 1);
    }
    if (!is_member) luaL_argerror(L, 1, "zklua member expected");
    zkl_check_hosted(L, handle->hosted);
    return handle->hosted;
}

static struct zkl_channel *find_channel(lua_State *L, const struct zkl_hosted *hosted)
{
    int64_t number = zkl_arg_integer(L, ZKL_ARG(2, "channel"), 0, ZKL_EXACT_MAX, -1);
    return zkl_places_find(&hosted->channels, number);
}

static struct zkl_channel *check_channel(lua_State *L, const struct zkl_hosted *hosted)
{
    struct zkl_channel *channel = find_channel(L, hosted);
    if (channel == NULL) zkl_arg_refuse(L, ZKL_ARG(2, "channel"), "is closed");
    return channel;
}

static lua_Integer number_of(const struct zkl_channel *channel)
{
    return (lua_Integer)(intptr_t)zkl_channel_user(channel);
}

/* --- making one ------------------------------------------------------------------------------ */

/* A field of the table on the top. */
static int64_t integer_field(lua_State *L, const char *name, int64_t min, int64_t max,
                             int64_t fallback)
{
    lua_getfield(L, -1, name);
    struct zkl_arg arg = { lua_gettop(L), name, 2, 0 };
    int64_t value = zkl_arg_integer(L, arg, min, max, fallback);
    lua_pop(L, 1);
    return value;
}

static void read_address(lua_State *L, struct zkl_member_address *address)
{
    luaL_argcheck(L, lua_istable(L, -1), 2, "members: a list of tables expected");
    *address = (struct zkl_member_address) {
        .id = integer_field(L, "id", 0, ZKL_EXACT_MAX, -1),
        .quorum_port = (uint16_t)integer_field(L, "quorum_port", 1, UINT16_MAX, -1),
        .election_port = (uint16_t)integer_field(L, "election_port", 1, UINT16_MAX, -1),
        .clients[ZKL_CLIENTS_PLAIN].port = (uint16_t)integer_field(L, "client_port", 0, UINT16_MAX,
                                                                   0),
        .group = integer_field(L, "group", 0, ZKL_EXACT_MAX, 0), /* 0: none */
        .weight = integer_field(L, "weight", 0, ZKL_WEIGHT_MAX, 1),
    };
    address->grouped = address->group > 0;
    lua_getfield(L, -1, "observer");
    address->observer = lua_toboolean(L, -1);
    lua_getfield(L, -2, "host");
    address->host = zkl_arg_string(L, (struct zkl_arg) { lua_gettop(L), "host", 2, 0 });
    lua_pop(L, 2); /* the table keeps the string */
}

/* Pushes what holds them. */
static void read_members(lua_State *L, struct zkl_member_options *options)
{
    lua_getfield(L, 2, "members");
    luaL_argcheck(L, lua_istable(L, -1), 2, "members: a list expected");
    size_t count = lua_rawlen(L, -1);
    luaL_argcheck(L, count >= 1 && count <= ZKL_MEMBERS_MAX, 2, "members: 1 to 254 expected");
    struct zkl_member_address *members = zkl_new_userdata(L, count * sizeof *members);
    bool has_own = false;
    for (size_t i = 0; i < count; i++) {
        (void)lua_rawgeti(L, -2, (int)i + 1);
        read_address(L, &members[i]);
        lua_pop(L, 1);
        has_own = has_own || members[i].id == options->id;
    }
    luaL_argcheck(L, has_own, 2, "id: the id of one of the members expected");
    struct zkl_config_view view;
    memcpy(view.servers, members, count * sizeof *members);
    luaL_argcheck(L, zkl_config_assemble(&view, count, 0) == ZKL_OK, 2,
                  "members: distinct ids expected, and a group for every voter or for none");
    options->members = members;
    options->member_count = count;
}

/* Of the table on the top; nil where nothing is held yet. */
static struct zkl_held read_held(lua_State *L)
{
    luaL_argcheck(L, lua_istable(L, -1), 2, "held: a table expected");
    return (struct zkl_held) {
        .accepted_epoch = integer_field(L, "accepted_epoch", 0, INT32_MAX, 0),
        .current_epoch = integer_field(L, "current_epoch", 0, INT32_MAX, 0),
        .zxid = integer_field(L, "zxid", -1, ZKL_EXACT_MAX, 0),
    };
}

/* server:member(options); the third upvalue is the metatable of members. */
int zkl_new_member(lua_State *L)
{
    struct zkl_hosted *hosted = zkl_check_server(L);
    luaL_checktype(L, 2, LUA_TTABLE);
    lua_settop(L, 2);
    luaL_checkstack(L, 10, "options");
    if (!hosted->logs) return luaL_error(L, "this server has no transaction log");
    if (hosted->started) return luaL_error(L, "this server is already running");
    lua_getfield(L, 2, "held");
    struct zkl_held held = read_held(L);
    int32_t tick_time_ms = zkl_milliseconds_option(L, 2, "tick_time");
    lua_pushvalue(L, 2);
    struct zkl_member_options options = {
        .allocator = zkl_meter_allocator(&hosted->meter),
        .id = integer_field(L, "id", 0, ZKL_EXACT_MAX, -1),
        .tick_time_ms = tick_time_ms,
        .init_limit = (int32_t)integer_field(L, "init_limit", 0, 1000000, 0),
        .sync_limit = (int32_t)integer_field(L, "sync_limit", 0, 1000000, 0),
        .failover_delay_ms = (int32_t)integer_field(L, "failover_delay_ms", -1, INT32_MAX, 0),
    };
    options.list_version = integer_field(L, "list_version", 0, ZKL_EXACT_MAX, 0);
    lua_getfield(L, 2, "reconfig_enabled");
    options.reconfig_enabled = lua_toboolean(L, -1);
    lua_getfield(L, 2, "allows_one_voter");
    options.allows_one_voter = lua_toboolean(L, -1);
    lua_pop(L, 2);
    lua_getfield(L, 2, "read_only");
    options.read_only = lua_toboolean(L, -1);
    lua_pop(L, 1);
    lua_getfield(L, 2, "lists"); /* the options keep the string alive */
    if (lua_type(L, -1) == LUA_TSTRING) {
        options.lists.base = (const uint8_t *)lua_tolstring(L, -1, &options.lists.size);
    }
    luaL_argcheck(L, zkl_member_lists_valid(options.lists), 2,
                  "lists: not the text of a lists job");
    lua_pop(L, 1);
    read_members(L, &options);
    struct handle *handle = zkl_new_holder(L, sizeof *handle);
    handle->hosted = hosted;
    lua_pushvalue(L, 1);
    zkl_hold(L);
    lua_pushvalue(L, lua_upvalueindex(3));
    lua_setmetatable(L, -2);
    hosted->member = zkl_member_new(&options, hosted->core, held, zkl_hosted_clock(hosted));
    if (hosted->member == NULL) return luaL_error(L, "not enough memory");
    hosted->started = true;
    return 1;
}

/* --- channels -------------------------------------------------------------------------------- */

/* Makes sure of a place before there is something to put into it. */
static void reserve(lua_State *L, struct zkl_hosted *hosted, struct zkl_places *places)
{
    if (!zkl_places_reserve(places, zkl_meter_allocator(&hosted->meter))) {
        luaL_error(L, "too many channels");
    }
}

static int method_next_dial(lua_State *L)
{
    struct zkl_hosted *hosted = check_member(L);
    struct zkl_dial dial;
    reserve(L, hosted, &hosted->dials);
    if (!zkl_member_next_dial(hosted->member, &dial)) return 0;
    lua_Integer number = zkl_places_take(&hosted->dials, (void *)(uintptr_t)dial.number);
    lua_createtable(L, 0, 6);
    zkl_set_count(L, "number", (uint64_t)number);
    zkl_set_count(L, "id", (uint64_t)dial.id);
    zkl_set_count(L, "port_number", dial.port_number);
    zkl_set_number(L, "give_up", (double)dial.give_up_ms / 1000.0);
    lua_pushstring(L, ports[dial.port]);
    lua_setfield(L, -2, "port");
    zkl_push_slice(L, dial.host);
    lua_setfield(L, -2, "host");
    return 1;
}

static int push_channel(lua_State *L, struct zkl_hosted *hosted, struct zkl_channel *channel)
{
    if (channel == NULL) return 0;
    lua_Integer number = zkl_places_take(&hosted->channels, channel);
    zkl_channel_set_user(channel, (void *)(intptr_t)number);
    lua_pushinteger(L, number);
    return 1;
}

/* Takes the dial off that argument 2 names: it is answered once. */
static uint64_t take_dial(lua_State *L, struct zkl_hosted *hosted)
{
    struct zkl_arg arg = ZKL_ARG(2, "dial");
    int64_t number = zkl_arg_integer(L, arg, 0, ZKL_EXACT_MAX, -1);
    uint64_t dial = (uint64_t)(uintptr_t)zkl_places_find(&hosted->dials, number);
    if (dial == 0) zkl_arg_refuse(L, arg, "is not in progress");
    zkl_places_release(&hosted->dials, number);
    return dial;
}

static int method_connected(lua_State *L)
{
    struct zkl_hosted *hosted = check_member(L);
    reserve(L, hosted, &hosted->channels);
    uint64_t dial = take_dial(L, hosted);
    struct zkl_clock clock = zkl_hosted_clock(hosted);
    return push_channel(L, hosted, zkl_member_connected(hosted->member, dial, clock));
}

static int method_failed(lua_State *L)
{
    static const char *const reasons[] = { "refuses", "does not resolve", "does not answer", NULL };
    struct zkl_hosted *hosted = check_member(L);
    const char *why = reasons[luaL_checkoption(L, 3, NULL, reasons)];
    zkl_member_failed(hosted->member, take_dial(L, hosted), why, zkl_hosted_clock(hosted));
    return 0;
}

static int method_accept(lua_State *L)
{
    struct zkl_hosted *hosted = check_member(L);
    enum zkl_port port = (enum zkl_port)luaL_checkoption(L, 2, NULL, ports);
    reserve(L, hosted, &hosted->channels);
    struct zkl_clock clock = zkl_hosted_clock(hosted);
    return push_channel(L, hosted, zkl_member_accept(hosted->member, port, clock));
}

static int method_feed(lua_State *L)
{
    struct zkl_hosted *hosted = check_member(L);
    struct zkl_slice bytes = zkl_arg_string(L, ZKL_ARG(3, "bytes"));
    zkl_channel_feed(check_channel(L, hosted), bytes.base, bytes.size, zkl_hosted_clock(hosted));
    return 0;
}

int zkl_method_member_output(lua_State *L)
{
    struct zkl_hosted *hosted = check_member(L);
    struct zkl_channel *channel = check_channel(L, hosted);
    struct zkl_slice bytes = zkl_channel_output(channel);
    size_t size_max = (size_t)luaL_optinteger(L, 3, (lua_Integer)bytes.size);
    if (bytes.size > size_max) bytes.size = size_max; /* a socket that takes no more */
    if (bytes.size == 0) return 0;
    zkl_push_output(L, hosted, bytes);
    zkl_channel_sent(channel, bytes.size, zkl_hosted_clock(hosted));
    return 1;
}

static int method_closed(lua_State *L)
{
    struct zkl_hosted *hosted = check_member(L);
    struct zkl_channel *channel = find_channel(L, hosted);
    if (channel == NULL) return 0;
    zkl_places_release(&hosted->channels, number_of(channel));
    zkl_channel_closed(channel, zkl_hosted_clock(hosted));
    return 0;
}

static int method_next_channel(lua_State *L)
{
    struct zkl_channel *channel = zkl_member_next_channel(check_member(L)->member);
    if (channel == NULL) return 0;
    lua_pushinteger(L, number_of(channel));
    lua_pushboolean(L, zkl_channel_reads(channel));
    lua_pushboolean(L, zkl_channel_ends(channel));
    return 3;
}

/* --- the disk -------------------------------------------------------------------------------- */

static const char *const kinds[] = { "none",   "append",   "epochs", "truncate", "renew",
                                     "reload", "identity", "lists",  NULL };

static void push_held(lua_State *L, const struct zkl_held *held)
{
    lua_createtable(L, 0, 3);
    zkl_set_count(L, "accepted_epoch", (uint64_t)held->accepted_epoch);
    zkl_set_count(L, "current_epoch", (uint64_t)held->current_epoch);
    zkl_set_count(L, "zxid", (uint64_t)held->zxid);
}

static int method_next_job(lua_State *L)
{
    struct zkl_hosted *hosted = check_member(L);
    struct zkl_job job;
    if (!zkl_member_next_job(hosted->member, &job)) return 0;
    lua_pushstring(L, kinds[job.kind]);
    if (job.kind != ZKL_JOB_APPEND) {
        hosted->working = job.kind;
        push_held(L, &job.held);
        if (job.kind != ZKL_JOB_LISTS) return 2;
        zkl_push_slice(L, job.lists);
        return 3;
    }
    lua_pushinteger(L, (lua_Integer)job.logged.zxid);
    zkl_push_slice(L, job.logged.payload);
    return 3;
}

static int method_done(lua_State *L)
{
    struct zkl_hosted *hosted = check_member(L);
    enum zkl_job_kind kind = (enum zkl_job_kind)luaL_checkoption(L, 2, NULL, kinds);
    lua_settop(L, 3);
    struct zkl_held held = read_held(L);
    if (kind != ZKL_JOB_APPEND) {
        if (kind == ZKL_JOB_NONE || hosted->working != kind) {
            return luaL_error(L, "no such job is in progress");
        }
        hosted->working = ZKL_JOB_NONE;
    }
    zkl_member_done(hosted->member, kind, held, zkl_hosted_clock(hosted));
    return 0;
}

static int method_busy(lua_State *L)
{
    lua_pushboolean(L, zkl_member_busy(check_member(L)->member));
    return 1;
}

/* --- time, and what can be asked --------------------------------------------------------------- */

static int method_deadline(lua_State *L)
{
    int64_t deadline_ms = zkl_member_deadline(check_member(L)->member);
    if (deadline_ms == ZKL_NEVER) return 0;
    lua_pushnumber(L, (lua_Number)deadline_ms / 1000.0);
    return 1;
}

static int method_tick(lua_State *L)
{
    struct zkl_hosted *hosted = check_member(L);
    zkl_member_tick(hosted->member, zkl_hosted_clock(hosted));
    return 0;
}

static const char *const states[] = {
    [ZKL_SETTLING] = "settling", [ZKL_LOOKING] = "looking",     [ZKL_FOLLOWING] = "following",
    [ZKL_LEADING] = "leading",   [ZKL_OBSERVING] = "observing",
};

static int method_status(lua_State *L)
{
    struct zkl_member_status status;
    zkl_member_status(check_member(L)->member, &status);
    lua_createtable(L, 0, 8);
    lua_pushstring(L, states[status.state]);
    lua_setfield(L, -2, "state");
    lua_pushstring(L, status.phase);
    lua_setfield(L, -2, "phase");
    zkl_set_count(L, "leader", status.leader == ZKL_NO_SERVER ? 0 : (uint64_t)status.leader);
    zkl_set_count(L, "epoch", (uint64_t)status.epoch);
    zkl_set_count(L, "learners", status.learners);
    zkl_set_count(L, "synced_followers", status.synced_followers);
    zkl_set_count(L, "synced_observers", status.synced_observers);
    zkl_set_count(L, "list_version", (uint64_t)status.list_version);
    zkl_set_count(L, "proposed_version", (uint64_t)status.proposed_version);
    lua_pushboolean(L, status.voter);
    lua_setfield(L, -2, "voter");
    lua_pushboolean(L, zkl_member_data_is_suspect(check_member(L)->member));
    lua_setfield(L, -2, "suspect");
    lua_pushboolean(L, zkl_member_disk_is_slow(check_member(L)->member));
    lua_setfield(L, -2, "slow_disk");
    push_held(L, &status.held);
    lua_setfield(L, -2, "held");
    return 1;
}

static int method_list(lua_State *L)
{
    const struct zkl_member *member = check_member(L)->member;
    const struct zkl_member_address *own = zkl_member_own(member);
    zkl_push_slice(L, zkl_member_list(member));
    lua_createtable(L, 0, 4);
    zkl_push_slice(L, own->host);
    lua_setfield(L, -2, "host");
    zkl_set_count(L, "quorum_port", own->quorum_port);
    zkl_set_count(L, "election_port", own->election_port);
    zkl_set_count(L, "client_port", own->clients[ZKL_CLIENTS_PLAIN].port);
    return 2;
}

static int method_why(lua_State *L)
{
    char text[1024];
    size_t size = zkl_member_why(check_member(L)->member, text, sizeof text);
    lua_pushlstring(L, text, size < sizeof text ? size : sizeof text);
    return 1;
}

static int method_event(lua_State *L)
{
    static const char *const news[] = {
        [ZKL_MEMBER_STATE] = "state",     [ZKL_MEMBER_VOTE] = "vote",
        [ZKL_MEMBER_SYNC] = "sync",       [ZKL_MEMBER_SERVES] = "serves",
        [ZKL_MEMBER_LEARNER] = "learner", [ZKL_MEMBER_LOST] = "lost",
        [ZKL_MEMBER_REFUSED] = "refused", [ZKL_MEMBER_WAY] = "way",
        [ZKL_MEMBER_LIST] = "list",       [ZKL_MEMBER_READ_ONLY] = "read_only",
    };
    const struct zkl_hosted *hosted = check_member(L);
    struct zkl_member_event event;
    zkl_member_peek_event(hosted->member, &event);
    if (event.kind == ZKL_MEMBER_NONE) return 0;
    zkl_member_pop_event(hosted->member);
    lua_pushstring(L, news[event.kind]);
    lua_pushstring(L, states[event.state]);
    lua_pushinteger(L, event.id == ZKL_NO_SERVER ? 0 : (lua_Integer)event.id);
    lua_pushinteger(L, (lua_Integer)event.number);
    lua_pushstring(L, event.detail);
    return 5;
}

static int method_explain(lua_State *L)
{
    zkl_member_explain(check_member(L)->member, lua_toboolean(L, 2));
    return 0;
}

const luaL_Reg zkl_member_methods[] = {
    { "next_dial", method_next_dial },
    { "connected", method_connected },
    { "failed", method_failed },
    { "accept", method_accept },
    { "feed", method_feed },
    { "closed", method_closed },
    { "next_channel", method_next_channel },
    { "next_job", method_next_job },
    { "done", method_done },
    { "busy", method_busy },
    { "deadline", method_deadline },
    { "tick", method_tick },
    { "status", method_status },
    { "list", method_list },
    { "why", method_why },
    { "event", method_event },
    { "explain", method_explain },
    { NULL, NULL },
};
