/* When the server takes a connection's requests. A connection that has to wait keeps them as input,
 * and is in one of the server's lists:
 *
 *   stopped  too many requests of all clients wait for the disk or the leader
 *   blocked  the connection waits for its own requests, a ping's confirmation or room in its output
 *   resting  its next request is expensive, and waits for its turn
 *   rotation this turn of the loop has no time left for it (requests/rotation.c)
 *   pressure there is no memory for its next request or reply yet (pressure.h)
 *   early    the client has seen a zxid that this server has not applied yet */
#include "server/connections/connection.h"

#define SMALL_WRITE_SIZE 512
#define PENDING_EVENTS_MAX 50000 /* a write queues behind the time that it takes to send them */
#define NODES_PER_REST_MS 200 /* looked at in less than a tenth of that time */

static size_t bytes_of_writes(const struct zkl_server *server)
{
    return zkl_prep_bytes(&server->prep) + server->forwards.bytes;
}

static bool too_much_waits(const struct zkl_server *server)
{
    return server->outstanding > server->options.outstanding_max ||
           server->prep.events > PENDING_EVENTS_MAX ||
           bytes_of_writes(server) + server->deferred_bytes > zkl_memory_pending_max(server) ||
           zkl_memory_is_short(server) || zkl_pressure_is_congested(server);
}

/* A crowd in which everybody waits for one write only can fill the memory too. When what is
 * prepared is applied there is room again. */
static bool writes_are_full(const struct zkl_server *server)
{
    return server->prep.count + server->forwards.count > 0 &&
           bytes_of_writes(server) > zkl_memory_pending_max(server);
}

/* One small write takes less memory than its connection, and need not queue behind large ones. */
bool zkl_connection_may_write(struct zkl_connection *connection, size_t size)
{
    struct zkl_server *server = connection->server;
    if ((connection->outstanding == 0 && size <= SMALL_WRITE_SIZE) || !writes_are_full(server)) {
        return true;
    }
    zkl_list_push(&server->stopped, &connection->stopped);
    return false;
}

void zkl_connection_block(struct zkl_connection *connection)
{
    zkl_list_remove(&connection->stopped);
    zkl_list_push(&connection->server->blocked, &connection->stopped);
}

bool zkl_connection_goes_on(const struct zkl_connection *connection)
{
    const struct zkl_server *server = connection->server;
    return !writes_are_full(server) && (connection->outstanding == 0 || !too_much_waits(server));
}

/* Stops only those that wait for something themselves: their turn comes with its answer. */
void zkl_connection_asks(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    connection->outstanding++;
    server->outstanding++;
    if (too_much_waits(server) && zkl_list_empty(&connection->stopped)) {
        zkl_list_push(&server->stopped, &connection->stopped);
    }
}

void zkl_connection_answered(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    ZKL_ASSERT(connection->outstanding > 0 && server->outstanding > 0);
    connection->outstanding--;
    server->outstanding--;
    if (connection->outstanding == 0 && !zkl_list_empty(&connection->stopped)) {
        zkl_connection_soon(connection); /* it has nothing to wait for any more */
    }
}

void zkl_connection_soon(struct zkl_connection *connection)
{
    zkl_list_remove(&connection->stopped);
    zkl_list_push(connection->server->stopped.next, &connection->stopped);
}

/* --- who asks for much -------------------------------------------------------- */

bool zkl_connection_may_toil(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    bool first = connection == server->rested || zkl_list_empty(&server->resting);
    if (first && server->clock.now_ms >= server->rest_until_ms) return true;
    zkl_list_push(&server->resting, &connection->resting);
    return false;
}

bool zkl_connection_rested(const struct zkl_server *server)
{
    return zkl_list_empty(&server->resting) && server->clock.now_ms >= server->rest_until_ms;
}

void zkl_connection_toiled(struct zkl_server *server, size_t nodes)
{
    int64_t rest_ms = ZKL_REST_MS + (int64_t)(nodes / NODES_PER_REST_MS);
    server->rest_until_ms = server->clock.now_ms + rest_ms;
}

int64_t zkl_connection_rest_deadline(const struct zkl_server *server)
{
    return zkl_list_empty(&server->resting) ? ZKL_NEVER : server->rest_until_ms;
}

/* --- who is early -------------------------------------------------------------- */

static int64_t early_until_ms(const struct zkl_connection *connection)
{
    return connection->since_ms + connection->server->options.tick_time_ms;
}

bool zkl_connection_may_attach(struct zkl_connection *connection, int64_t zxid_seen)
{
    struct zkl_server *server = connection->server;
    bool may_catch_up = zkl_learns(server) || zxid_seen <= server->backlog_zxid;
    if (zxid_seen <= server->zxid || !may_catch_up || !server->serving) return true;
    if (server->clock.now_ms >= early_until_ms(connection)) return true;
    if (zkl_leases_are_stalled(server, server->options.tick_time_ms)) return true;
    if (server->early_count == ZKL_EARLY_MAX) return true;
    zkl_list_push(&server->early, &connection->resting);
    server->early_count++;
    return false;
}

int64_t zkl_connection_early_deadline(const struct zkl_server *server)
{
    if (zkl_list_empty(&server->early)) return ZKL_NEVER;
    return early_until_ms(ZKL_LIST_ELEMENT(server->early.next, struct zkl_connection, resting));
}
