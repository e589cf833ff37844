/* Pings behind requests that the server does not take yet.
 *
 * Connections are stopped or blocked while they wait for the disk, the leader or their output (turns.c),
 * or for time or memory. Normally that lasts a millisecond. Those that a periodic check finds waiting read on into their
 * input buffer, up to a limit, which renews their sessions. Early pings in it (pings.c) are taken ahead
 * of the other requests. The frames stay where they are, and are skipped in their turn.
 *
 * A client whose full output does not move may be blocked in a send, or read so slowly that only its
 * pings show it. Its limit grows at each check, until its input is as large as the unused part of
 * a shared budget.
 *
 * At the limit, the server cannot tell whether the client is alive, so it renews the session, unless
 * the client is the cause because it does not read its replies. That one is disconnected shortly
 * before its session expires, so that it can resume it if it is blocked in a send. */
#include "base/bounds.h"
#include "base/moment.h"
#include "server/requests/requests.h"

enum {
    LENGTH_SIZE = 4,
    OP_AT = 4, /* in a request's header */
    INTERVAL_MAX_MS = 100,
    UNMOVED_MS = 100,                  /* after which full output counts as stuck */
    CHECKS_PER_TIMEOUT = 8,            /* at least, for the shortest session timeout */
    ALLOWANCE_MAX = 1024 * 1024,       /* of one connection */
    ALLOWANCES_MAX = 64 * 1024 * 1024, /* of all, in equal shares */
    GROWTH_MAX = 8 * 1024 * 1024,      /* of one allowance at one check */
    READ_SIZE = 64 * 1024              /* what a driver feeds at a time */
};

static bool is_ping(struct zkl_slice body)
{
    return body.size >= ZKL_REQUEST_HEADER_SIZE && zkl_load_i32(body.base + OP_AT) == ZKL_OP_PING;
}

/* Credentials that are required may be among the requests that wait. */
static bool may_take_pings(const struct zkl_connection *connection)
{
    const struct zkl_server *server = connection->server;
    return zkl_lets_clients_in(server) && connection->session != NULL &&
           !connection->session->closing && !zkl_order_ends(connection) &&
           (connection->let_in || server->options.auth_schemes.size == 0) &&
           !zkl_connection_is_full(connection);
}

static void take_ping(struct zkl_connection *connection, struct zkl_slice body)
{
    connection->read_ahead.pings++;
    zkl_renew_session(connection);
    zkl_ping_take(connection, body);
}

/* false: it cannot go on. An invalid frame is rejected in its turn. */
static bool take_pings(struct zkl_connection *connection)
{
    struct zkl_read_ahead *ahead = &connection->read_ahead;
    while (may_take_pings(connection)) {
        if (ahead->unscanned == 0) return true;
        const uint8_t *at = zkl_buffer_end(&connection->input) - ahead->unscanned;
        size_t size_max = connection->server->options.frame_size_max;
        int64_t size;
        if (zkl_frame_peek(at, ahead->unscanned, size_max, &size) != ZKL_OK) return false;
        if (size < 0) return true;
        struct zkl_slice body = { at + LENGTH_SIZE, (size_t)size };
        ahead->unscanned -= (uint32_t)(LENGTH_SIZE + body.size);
        if (is_ping(body) && zkl_ping_is_early(connection, body)) take_ping(connection, body);
    }
    return false;
}

static bool has_room(const struct zkl_connection *connection)
{
    const struct zkl_buffer *input = &connection->input;
    size_t size = zkl_buffer_size(input);
    size_t first = size >= LENGTH_SIZE ? zkl_load_u32(zkl_buffer_start(input)) : 0;
    return size < first + connection->read_ahead.allowance &&
           !zkl_pressure_has_waiters(&connection->server->pressure) &&
           zkl_memory_has_room(connection->server, size + READ_SIZE);
}

static void scan(struct zkl_connection *connection)
{
    struct zkl_read_ahead *ahead = &connection->read_ahead;
    ahead->has_room = !ahead->peer_closed &&
                      (zkl_connection_is_full(connection) || take_pings(connection)) &&
                      has_room(connection);
}

void zkl_read_ahead_appended(struct zkl_connection *connection, size_t size)
{
    connection->read_ahead.unscanned += (uint32_t)size;
    if (!connection->read_ahead.is_active || !zkl_connection_is_paused(connection)) return;
    zkl_renew_session(connection);
    scan(connection);
}

void zkl_read_ahead_consumed(struct zkl_connection *connection)
{
    struct zkl_read_ahead *ahead = &connection->read_ahead;
    size_t size = zkl_buffer_size(&connection->input);
    if (ahead->unscanned > size) ahead->unscanned = (uint32_t)size;
    if (size < ALLOWANCE_MAX) ahead->allowance = 0;
    ahead->is_active = false;
    ahead->has_room = false;
}

bool zkl_read_ahead_skips(struct zkl_connection *connection, struct zkl_slice body)
{
    if (!is_ping(body)) return false;
    connection->read_ahead.pings--;
    return true;
}

bool zkl_connection_defer_close(struct zkl_connection *connection)
{
    if (!zkl_connection_is_paused(connection)) return false;
    connection->read_ahead.peer_closed = true;
    connection->read_ahead.has_room = false;
    zkl_connection_update(connection);
    return true;
}

void zkl_connection_peer_gone(struct zkl_connection *connection)
{
    connection->read_ahead.peer_gone = true;
}

/* --- the periodic check ---------------------------------------------------------- */

/* What the connections that wait share at one check. */
struct shares {
    int64_t count;
    int64_t unused; /* bytes of the budget; negative if it has shrunk */
};

static void count_input(struct shares *shares, const struct zkl_connection *connection)
{
    shares->count++;
    shares->unused -= (int64_t)zkl_buffer_size(&connection->input);
}

static void count_stopped(struct shares *shares, struct zkl_list *list)
{
    for (struct zkl_list *link = list->next; link != list; link = link->next)
        count_input(shares, ZKL_LIST_ELEMENT(link, struct zkl_connection, stopped));
}

static void set_allowance(struct zkl_connection *connection, struct shares shares)
{
    struct zkl_read_ahead *ahead = &connection->read_ahead;
    int64_t count = greater(shares.count, 1), size = (int64_t)zkl_buffer_size(&connection->input);
    uint32_t unmoved_ms = (uint32_t)connection->server->clock.now_ms - connection->flow.sent_ms;
    if (zkl_connection_is_full(connection) && unmoved_ms >= UNMOVED_MS && size < shares.unused) {
        ahead->allowance = (uint32_t)(size + lesser(GROWTH_MAX, shares.unused / count));
    } else if (size < ahead->allowance) {
        /* Shrinks more slowly than the input, or a send would block until all of that has run. */
        ahead->allowance -= (ahead->allowance - (uint32_t)size) / 2;
    }
    int64_t share = lesser(ALLOWANCE_MAX, ALLOWANCES_MAX / count);
    ahead->allowance = (uint32_t)greater(share, ahead->allowance);
}

int64_t zkl_read_ahead_deadline(const struct zkl_server *server)
{
    bool is_idle = zkl_list_empty(&server->stopped) && zkl_list_empty(&server->blocked) &&
                   zkl_list_empty(&server->rotation) &&
                   !zkl_pressure_has_waiters(&server->pressure);
    return is_idle ? ZKL_NEVER : server->read_ahead_ms;
}

static void check(struct zkl_connection *connection, struct shares shares)
{
    struct zkl_read_ahead *ahead = &connection->read_ahead;
    ahead->is_active = true;
    set_allowance(connection, shares);
    scan(connection);
    if (!ahead->has_room && !ahead->peer_closed) {
        int64_t silent_ms = connection->server->clock.now_ms - connection->lease.renewed_ms;
        if (!zkl_connection_is_full(connection)) {
            zkl_renew_session(connection);
        } else if (silent_ms > (int64_t)connection->timeout_ms * 5 / 6) {
            zkl_connection_end_unread(connection);
        }
    }
    zkl_connection_update(connection);
}

static void check_stopped(struct zkl_list *list, struct shares shares)
{
    for (struct zkl_list *next, *link = list->next; link != list; link = next) {
        struct zkl_connection *connection = ZKL_LIST_ELEMENT(link, struct zkl_connection, stopped);
        next = link->next; /* an answer can end the connection */
        if (connection->flow.was_full && connection->outstanding == 0 &&
            !zkl_connection_is_full(connection)) {
            connection->flow.was_full = false; /* others have made room */
            zkl_connection_soon(connection);
        } else {
            check(connection, shares);
        }
    }
}

/* Most of these are served often enough, and reading ahead would only cost memory. */
static void check_resting(struct zkl_list *list, struct shares shares, int64_t since_ms)
{
    for (struct zkl_list *next, *link = list->next; link != list; link = next) {
        struct zkl_connection *connection = ZKL_LIST_ELEMENT(link, struct zkl_connection, resting);
        next = link->next;
        if (connection->lease.renewed_ms < since_ms) check(connection, shares);
    }
}

void zkl_read_ahead_tick(struct zkl_server *server)
{
    if (server->clock.now_ms < zkl_read_ahead_deadline(server)) return;
    int64_t interval_ms = server->options.session_timeout_min_ms / CHECKS_PER_TIMEOUT + 1;
    interval_ms = zkl_earlier(interval_ms, INTERVAL_MAX_MS);
    server->read_ahead_ms = server->clock.now_ms + interval_ms;
    struct shares shares = { .unused = (int64_t)zkl_memory_read_ahead_max(server) };
    count_stopped(&shares, &server->stopped);
    count_stopped(&shares, &server->blocked);
    const struct zkl_list *rotation = &server->rotation;
    for (struct zkl_list *link = rotation->next; link != rotation; link = link->next)
        count_input(&shares, ZKL_LIST_ELEMENT(link, struct zkl_connection, resting));
    check_stopped(&server->stopped, shares);
    check_stopped(&server->blocked, shares);
    int64_t since_ms = server->clock.now_ms - 2 * interval_ms;
    check_resting(&server->rotation, shares, since_ms);
    for (int i = 0; i < ZKL_DIRECTIONS; i++) {
        check_resting(&server->pressure.queues[i].waiting, shares, since_ms);
    }
}
