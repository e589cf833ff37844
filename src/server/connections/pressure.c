/* See pressure.h. */
#include "server/connections/connection.h"

enum {
    TINY_SIZE = 2 * 1024,          /* takes the place of ZKL_SMALL_SIZE while memory is short */
    BACKLOG_MAX = 32 * 1024 * 1024 /* of all output, with or without a memory limit */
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
    return zkl_memory_is_short(server) ? TINY_SIZE : ZKL_SMALL_SIZE;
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
    return waiting > TINY_SIZE &&
           ((waiting > ZKL_SMALL_SIZE && server->output_bytes > BACKLOG_MAX) ||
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
    return size > ZKL_SMALL_SIZE && zkl_memory_is_exceeded(server) &&
           size > zkl_memory_fair_share(server);
}

/* A watcher that does not read at all slows nobody: it is disconnected in the end. */
void zkl_pressure_note_event(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    if (is_backed_up(connection) &&
        (uint32_t)server->clock.now_ms - connection->flow.sent_ms < ZKL_CLIENT_STALL_MS) {
        server->pressure.congested_until_ms = server->clock.now_ms + ZKL_PRESSURE_CHECK_MS;
    }
}

bool zkl_pressure_is_congested(const struct zkl_server *server)
{
    return server->clock.now_ms < server->pressure.congested_until_ms;
}

/* --- waiting for room ----------------------------------------------------------- */

/* Input is not freed while its connection waits for room for its next request, so it does not count then. */
static bool holds_much(const struct zkl_connection *connection, bool is_for_requests)
{
    if (!is_for_requests)
        return zkl_connection_waiting(connection) + connection->reserved > ZKL_SMALL_SIZE;
    return connection->input.capacity > 2 * ZKL_SMALL_SIZE && !connection->flow.waits_to_send;
}

static bool can_admit(const struct zkl_server *server, const struct zkl_room_queue *queue,
                      uint64_t size)
{
    bool is_for_requests = queue == &server->pressure.queues[ZKL_REQUESTS];
    return queue->overdrawn == NULL || !holds_much(queue->overdrawn, is_for_requests) ||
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
    connection->flow.waits_to_send = direction == ZKL_REQUESTS;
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
    first->flow.waits_to_send = false;
    return server->pressure.admitted = first;
}
