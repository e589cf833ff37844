/* See pressure.h. */
#include "server/connections/connection.h"

enum {
    SMALL_SIZE = 64 * 1024,
    TINY_SIZE = 2 * 1024,           /* takes its place while memory is short */
    BACKLOG_MAX = 32 * 1024 * 1024, /* of all output, with or without a memory limit */
    CHECK_MS = 100,
    PATIENCE_MS = 5000, /* of pressure, before a client is disconnected */
    STALL_MS = 1000     /* in which a client has to move SMALL_SIZE bytes */
};

void zkl_pressure_init(struct zkl_pressure *pressure)
{
    *pressure = (struct zkl_pressure) { .since_ms = ZKL_NEVER, .congested_until_ms = INT64_MIN };
    for (int i = 0; i < ZKL_DIRECTIONS; i++) zkl_list_init(&pressure->queues[i].waiting);
}

void zkl_pressure_forget(const struct zkl_connection *connection)
{
    struct zkl_room_queue *queues = connection->server->pressure.queues;
    for (int i = 0; i < ZKL_DIRECTIONS; i++) {
        if (queues[i].overdrawn == connection) queues[i].overdrawn = NULL;
    }
}

size_t zkl_server_feed_size(const struct zkl_server *server)
{
    return zkl_memory_is_short(server) ? TINY_SIZE : SMALL_SIZE;
}

static bool is_large(const struct zkl_server *server, uint64_t size)
{
    return size > TINY_SIZE && size > zkl_server_feed_size(server);
}

/* --- output ------------------------------------------------------------------- */

static bool is_backed_up(const struct zkl_connection *connection)
{
    const struct zkl_server *server = connection->server;
    size_t waiting = zkl_connection_waiting(connection);
    return waiting > TINY_SIZE && ((waiting > SMALL_SIZE && server->output_bytes > BACKLOG_MAX) ||
                                   zkl_memory_is_short(server));
}

bool zkl_connection_is_full(const struct zkl_connection *connection)
{
    return zkl_connection_waiting(connection) > ZKL_OUTPUT_STOP || is_backed_up(connection);
}

bool zkl_pressure_refuses_output(const struct zkl_connection *connection)
{
    const struct zkl_server *server = connection->server;
    size_t size = zkl_buffer_size(&connection->output);
    return size > SMALL_SIZE && zkl_memory_is_exceeded(server) &&
           size > zkl_memory_fair_share(server);
}

/* A watcher that does not read at all slows nobody: it is disconnected in the end. */
void zkl_pressure_note_event(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    if (is_backed_up(connection) &&
        (uint32_t)server->clock.now_ms - connection->flow.sent_ms < STALL_MS) {
        server->pressure.congested_until_ms = server->clock.now_ms + CHECK_MS;
    }
}

bool zkl_pressure_is_congested(const struct zkl_server *server)
{
    return server->clock.now_ms < server->pressure.congested_until_ms;
}

/* --- waiting for room ----------------------------------------------------------- */

/* The input of one that waits for room again is freed only after it has had that room. */
static bool holds_much(const struct zkl_connection *connection)
{
    return (connection->input.capacity > 2 * SMALL_SIZE && connection->flow.needed == 0) ||
           zkl_connection_waiting(connection) + connection->reserved > SMALL_SIZE;
}

static bool can_admit(const struct zkl_server *server, const struct zkl_room_queue *queue,
                      uint64_t size)
{
    return queue->overdrawn == NULL || !holds_much(queue->overdrawn) ||
           zkl_memory_has_room(server, size);
}

static void admit(struct zkl_connection *connection, struct zkl_room_queue *queue, uint64_t size)
{
    if (!zkl_memory_has_room(connection->server, size)) queue->overdrawn = connection;
}

/* NULL: nobody waits, or there is no room yet. */
static struct zkl_connection *find_next(const struct zkl_server *server,
                                        const struct zkl_room_queue *queue)
{
    if (zkl_list_empty(&queue->waiting)) return NULL;
    struct zkl_connection *first = ZKL_LIST_ELEMENT(queue->waiting.next, struct zkl_connection,
                                                    resting);
    return can_admit(server, queue, first->flow.needed) ? first : NULL;
}

bool zkl_pressure_is_absent(const struct zkl_server *server)
{
    return zkl_memory_is_ample(server) && !zkl_pressure_has_waiters(&server->pressure);
}

bool zkl_pressure_admits(struct zkl_connection *connection, enum zkl_direction direction,
                         uint64_t size)
{
    struct zkl_pressure *pressure = &connection->server->pressure;
    struct zkl_room_queue *queue = &pressure->queues[direction];
    if (!is_large(connection->server, size)) return true;
    if (connection == pressure->admitted) {
        pressure->admitted = NULL;
        return true;
    }
    if (zkl_list_empty(&queue->waiting) && can_admit(connection->server, queue, size)) {
        admit(connection, queue, size);
        return true;
    }
    connection->flow.needed = size < UINT32_MAX ? (uint32_t)size : UINT32_MAX;
    zkl_list_push(&queue->waiting, &connection->resting);
    return false;
}

bool zkl_pressure_has_next(const struct zkl_server *server)
{
    const struct zkl_room_queue *queues = server->pressure.queues;
    return find_next(server, &queues[ZKL_REPLIES]) != NULL ||
           find_next(server, &queues[ZKL_REQUESTS]) != NULL;
}

/* Requests go first, because the replies of a busy server could keep them waiting for ever. */
struct zkl_connection *zkl_pressure_next(struct zkl_server *server)
{
    struct zkl_room_queue *queue = &server->pressure.queues[ZKL_REQUESTS];
    if (find_next(server, queue) == NULL) queue = &server->pressure.queues[ZKL_REPLIES];
    struct zkl_connection *first = find_next(server, queue);
    if (first == NULL) return NULL;
    admit(first, queue, first->flow.needed);
    zkl_list_remove(&first->resting);
    first->flow.needed = 0;
    return server->pressure.admitted = first;
}

/* --- clients that do not move ------------------------------------------------------ */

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
    if (!waits_for_client(connection) || flow->moved >= SMALL_SIZE) {
        flow->moved = flow->stalls = 0;
    } else if (flow->stalls < STALL_MS / CHECK_MS) {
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
    pressure->check_ms = now_ms + CHECK_MS;
    if (!is_present(server)) {
        pressure->since_ms = ZKL_NEVER;
        return;
    }
    if (pressure->since_ms == ZKL_NEVER) pressure->since_ms = now_ms;
    if (now_ms - pressure->since_ms >= STALL_MS) zkl_memory_warn_of_delay(server, "connections");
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
