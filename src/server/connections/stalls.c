/* Disconnects the clients that keep others waiting for memory: see pressure.h. */
#include "server/connections/connection.h"

enum { PATIENCE_MS = 5000 }; /* of pressure, before a client is disconnected */

static bool is_present(const struct zkl_server *server)
{
    return zkl_pressure_has_waiters(&server->pressure) || zkl_memory_is_exceeded(server);
}

/* Whether it holds memory until its client reads a reply or completes a request. */
static bool waits_for_client(const struct zkl_connection *connection)
{
    return zkl_buffer_size(&connection->shown) > 0 ||
           (zkl_buffer_size(&connection->input) > 0 && zkl_connection_takes(connection));
}

static void check(struct zkl_connection *connection)
{
    struct zkl_flow *flow = &connection->flow;
    const struct zkl_server *server = connection->server;
    if (!waits_for_client(connection) || flow->moved >= ZKL_SMALL_SIZE) {
        flow->moved = flow->stalls = 0;
    } else if (flow->stalls < ZKL_CLIENT_STALL_MS / ZKL_PRESSURE_CHECK_MS) {
        flow->stalls++;
    } else if (server->clock.now_ms - server->pressure.since_ms >= PATIENCE_MS &&
               connection->ending != ZKL_CLOSE_AT_ONCE) {
        zkl_connection_starve(connection, "connections" ZKL_SHARE_IS_USED_UP
                                          ", and this client has stalled in a request or reply");
    }
}

void zkl_pressure_tick(struct zkl_server *server)
{
    struct zkl_pressure *pressure = &server->pressure;
    int64_t now_ms = server->clock.now_ms;
    if (now_ms < zkl_pressure_deadline(server)) return;
    pressure->check_ms = now_ms + ZKL_PRESSURE_CHECK_MS;
    if (!is_present(server)) {
        pressure->since_ms = ZKL_NEVER;
        return;
    }
    if (pressure->since_ms == ZKL_NEVER) pressure->since_ms = now_ms;
    if (now_ms - pressure->since_ms >= ZKL_CLIENT_STALL_MS)
        zkl_memory_warn_of_delay(server, "connections");
    struct zkl_list *all = &server->connections;
    for (struct zkl_list *link = all->next; link != all; link = link->next) {
        check(ZKL_LIST_ELEMENT(link, struct zkl_connection, link));
    }
}

int64_t zkl_pressure_deadline(const struct zkl_server *server)
{
    const struct zkl_pressure *pressure = &server->pressure;
    return pressure->since_ms != ZKL_NEVER || is_present(server) ? pressure->check_ms : ZKL_NEVER;
}
