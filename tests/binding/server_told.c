/* What a server tells over HTTP, and what its driver has told it for that, for specs: more methods of the
 * object of testing/server.c. */
#include "base/buffer.h"
#include "binding/objects.h"
#include "binding/records.h"
#include "binding/server_testing.h"
#include "server/quorum_stats.h"

/* report{ open_descriptors=, open_descriptors_max=, data_bytes=, log_bytes=, snapshot_zxid=, snapshot_s=,
 * quorum_size=, leader= } */
static int server_report(lua_State *L)
{
    struct zkl_report report = {
        .open_descriptors = zkl_testing_i64_field(L, 2, "open_descriptors"),
        .open_descriptors_max = zkl_testing_i64_field(L, 2, "open_descriptors_max"),
        .data_bytes = zkl_testing_i64_field(L, 2, "data_bytes"),
        .log_bytes = zkl_testing_i64_field(L, 2, "log_bytes"),
        .snapshot_zxid = zkl_testing_i64_field(L, 2, "snapshot_zxid"),
        .snapshot_s = zkl_testing_i64_field(L, 2, "snapshot_s"),
        .quorum_size = (uint32_t)zkl_testing_i64_field(L, 2, "quorum_size"),
        .leader = zkl_testing_i64_field(L, 2, "leader"),
        .leader_host = zkl_text("zk2"),
    };
    zkl_server_report(zkl_testing_to_server(L, NULL), &report);
    return 0;
}

/* measured("sync" | "snapshot" | "start" | "election", number) */
static int server_measured(lua_State *L)
{
    static const char *const NAMES[] = { "sync", "snapshot", "start", "election", NULL };
    zkl_server_measured(zkl_testing_to_server(L, NULL),
                        (enum zkl_measured)luaL_checkoption(L, 2, NULL, NAMES),
                        zkl_testing_to_i64(L, 3));
    return 0;
}

/* leader_unavailable(ms) */
static int server_leader_unavailable(lua_State *L)
{
    struct zkl_clock clock;
    struct zkl_server *server = zkl_testing_to_server(L, &clock);
    zkl_quorum_sample(server, ZKL_LEADER_UNAVAILABLE_MS, zkl_testing_to_i64(L, 2), clock.now_ms);
    return 0;
}

/* command(name, may_change): its JSON. metrics(): the text for Prometheus. Or nil, a status */
static int answer(lua_State *L, bool is_command)
{
    struct zkl_clock clock;
    struct zkl_server *server = zkl_testing_to_server(L, &clock);
    struct zkl_allocator allocator = zkl_testing_hook(lua_touserdata(L, 1));
    struct zkl_buffer text;
    zkl_buffer_init(&text, &allocator);
    int status = is_command ? zkl_server_command(server, zkl_text(luaL_checkstring(L, 2)),
                                                 lua_toboolean(L, 3), clock, &text)
                            : zkl_server_metrics(server, clock, &text);
    lua_pushlstring(L, (const char *)zkl_buffer_start(&text), zkl_buffer_size(&text));
    zkl_buffer_free(&text);
    if (status == ZKL_OK) return 1;
    lua_pushnil(L);
    return 1 + zkl_testing_push_status(L, status);
}

static int server_command(lua_State *L)
{
    return answer(L, true);
}

static int server_metrics(lua_State *L)
{
    return answer(L, false);
}

const luaL_Reg zkl_testing_told_methods[] = {
    { "command", server_command },   { "leader_unavailable", server_leader_unavailable },
    { "measured", server_measured }, { "metrics", server_metrics },
    { "report", server_report },     { NULL, NULL },
};
