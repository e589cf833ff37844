/* See lease.h. */
#include "base/bounds.h"
#include "base/moment.h"
#include "server/connections/connection.h"
#include "server/read_only.h"

/* tests/model/lease.pml has these numbers too. */
enum {
    BATCHES_PER_TIMEOUT = 10, /* for a client that keeps sending requests */
    /* The margin is at least this part of the timeout, for the close to reach the client. */
    MARGIN_MIN_DIVISOR = 20,
    /* Without a confirmation, this part of the remaining lease is left for the client to move. */
    MARGIN_DIVISOR = 3,
    /* A batch that takes this part of a timeout leaves no time for the next one. */
    STALL_DIVISOR = 3
};

enum { REFUSALS_MAX = 3 }; /* after which kazoo pauses for about a second */

void zkl_leases_init(struct zkl_leases *leases, const struct zkl_allocator *allocator)
{
    zkl_heap_init(&leases->deadlines, allocator);
    zkl_list_init(&leases->waiting);
    zkl_list_init(&leases->batch);
    leases->due_ms = ZKL_NEVER;
}

/* A later leader knows only the timeout that the session was created with. */
static int64_t shortest_timeout_ms(const struct zkl_connection *connection)
{
    if (connection->session == NULL) return connection->timeout_ms;
    return zkl_earlier(connection->timeout_ms, connection->session->logged_timeout_ms);
}

static void schedule_close(struct zkl_connection *connection, int64_t margin_ms)
{
    struct zkl_heap *deadlines = &connection->server->leases.deadlines;
    struct zkl_lease *lease = &connection->lease;
    int64_t min_ms = shortest_timeout_ms(connection) / MARGIN_MIN_DIVISOR;
    zkl_heap_remove(deadlines, &lease->place);
    zkl_heap_insert(deadlines, &lease->place, lease->end_ms - greater(margin_ms, min_ms));
}

static void schedule_batch(struct zkl_server *server, int64_t due_ms)
{
    struct zkl_leases *leases = &server->leases;
    leases->due_ms = zkl_earlier(leases->due_ms, due_ms);
    if (leases->due_ms <= server->clock.now_ms) leases->is_due = true;
    if (leases->is_due) leases->due_ms = ZKL_NEVER;
}

static void await_since(struct zkl_connection *connection, int64_t since_ms)
{
    struct zkl_lease *lease = &connection->lease;
    zkl_list_push(&connection->server->leases.waiting, &lease->link);
    schedule_close(connection, (lease->end_ms - since_ms) / MARGIN_DIVISOR);
    schedule_batch(connection->server,
                   lease->asked_ms + shortest_timeout_ms(connection) / BATCHES_PER_TIMEOUT + 1);
}

int64_t zkl_lease_stall_max_ms(const struct zkl_connection *connection)
{
    return shortest_timeout_ms(connection) / STALL_DIVISOR;
}

/* Schedules the close of a handshake for when the batch in flight has taken too long. */
static void limit_handshake(struct zkl_connection *connection)
{
    int64_t close_ms = connection->server->leases.batch_ms + zkl_lease_stall_max_ms(connection);
    schedule_close(connection, connection->lease.end_ms - close_ms);
}

/* --- one connection -------------------------------------------------------------- */

bool zkl_lease_begin(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    struct zkl_lease *lease = &connection->lease;
    if (!zkl_heap_reserve(&server->leases.deadlines)) return false;
    lease->renewed_ms = lease->covered_ms = lease->asked_ms = server->clock.now_ms;
    lease->end_ms = server->clock.now_ms + connection->timeout_ms;
    /* Asks for a batch, to notice a stall. Most handshakes end before it is due, and cancel it. */
    await_since(connection, server->clock.now_ms);
    if (server->leases.is_in_flight) {
        limit_handshake(connection);
        schedule_batch(server, server->clock.now_ms); /* which sets the next limit */
    }
    return true;
}

/* A client that has stayed away for two timeouts has found another member. */
static int recent_refusals(const struct zkl_connection *connection,
                           const struct zkl_server_session *session)
{
    uint32_t age_ms = (uint32_t)connection->server->clock.now_ms - session->refused_ms;
    return age_ms < 2 * (int64_t)connection->timeout_ms ? session->refusals : 0;
}

void zkl_lease_note_refusal(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    struct zkl_server_session *session = zkl_sessions_find(&server->sessions,
                                                           connection->session_id);
    if (session == NULL) return;
    session->refusals = (uint8_t)lesser(recent_refusals(connection, session) + 1, REFUSALS_MAX);
    session->refused_ms = (uint32_t)server->clock.now_ms;
    /* It was renewed on arrival, and a short wait leaves enough time for the client's pause. */
    if (connection->phase == ZKL_CONNECTION_ATTACHING && !zkl_list_empty(&connection->lease.link))
        return;
    /* An Apache leader takes the reported timeout, on which the client's next lease may rely. */
    if (session->connection == NULL && session->timeout_ms < connection->timeout_ms)
        session->timeout_ms = connection->timeout_ms;
    zkl_sessions_touch(&server->sessions, session, server->clock.now_ms);
}

bool zkl_lease_lift_limit(struct zkl_connection *connection,
                          const struct zkl_server_session *session)
{
    /* A slow link has confirmed its last batch late. A partition usually follows a prompt one. */
    bool is_lagging = connection->server->leases.lag_ms >= zkl_lease_stall_max_ms(connection);
    if (session == NULL || !is_lagging) return false;
    if (recent_refusals(connection, session) < REFUSALS_MAX) return false;
    zkl_list_remove(&connection->lease.link);
    zkl_list_remove(&connection->in_time);
    schedule_close(connection, 0);
    return true;
}

void zkl_lease_forget(struct zkl_connection *connection)
{
    struct zkl_heap *deadlines = &connection->server->leases.deadlines;
    zkl_list_remove(&connection->lease.link);
    zkl_heap_remove(deadlines, &connection->lease.place);
    if (deadlines->count == 0) zkl_heap_free(deadlines);
}

bool zkl_lease_applies(const struct zkl_connection *connection)
{
    return connection->lease.place.index != ZKL_HEAP_NOWHERE;
}

void zkl_lease_await(struct zkl_connection *connection)
{
    if (zkl_lease_applies(connection) && zkl_list_empty(&connection->lease.link)) {
        await_since(connection, connection->server->clock.now_ms);
    }
}

static void touch(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    zkl_sessions_touch(zkl_client_sessions(server), connection->session, server->clock.now_ms);
    connection->lease.renewed_ms = server->clock.now_ms;
}

void zkl_renew_session(struct zkl_connection *connection)
{
    if (connection->session == NULL || connection->session->closing) return;
    if (connection->read_ahead.peer_gone) return;
    touch(connection);
    zkl_lease_await(connection);
}

void zkl_renew_session_now(struct zkl_connection *connection)
{
    zkl_renew_session(connection);
    schedule_batch(connection->server, connection->server->clock.now_ms);
}

bool zkl_lease_extend(struct zkl_connection *connection, int64_t began_ms)
{
    struct zkl_lease *lease = &connection->lease;
    int64_t end_ms = zkl_earlier(lease->covered_ms + connection->timeout_ms, /* this leader */
                                 began_ms + shortest_timeout_ms(connection)); /* a later one */
    if (connection->server->clock.now_ms >= zkl_earlier(lease->end_ms, end_ms)) return false;
    zkl_list_remove(&lease->link);
    lease->end_ms = end_ms;
    lease->asked_ms = began_ms;
    bool can_grow = end_ms < lease->renewed_ms + connection->timeout_ms;
    if (can_grow || connection->held) {
        await_since(connection, began_ms);
    } else {
        schedule_close(connection, 0);
    }
    return true;
}

bool zkl_lease_attach(struct zkl_connection *connection)
{
    struct zkl_lease *lease = &connection->lease;
    int64_t now_ms = connection->server->clock.now_ms;
    touch(connection);
    connection->session->refusals = 0;
    if (!zkl_lease_applies(connection)) return true;
    if (!zkl_lease_extend(connection, lease->asked_ms)) return false;
    /* After a long wait the close is due already, and the client would not get its reply. */
    if (now_ms - lease->asked_ms > zkl_lease_stall_max_ms(connection))
        schedule_close(connection, (lease->end_ms - now_ms) / MARGIN_DIVISOR);
    return true;
}

void zkl_server_not_renewed(struct zkl_server *server, int64_t session_id)
{
    const struct zkl_server_session *session = zkl_sessions_find(&server->sessions, session_id);
    if (session == NULL || session->connection == NULL) return;
    zkl_list_remove(&session->connection->lease.link);
}

/* --- all connections ------------------------------------------------------------- */

void zkl_server_ask_leader(struct zkl_server *server)
{
    if (!server->leases.is_in_flight) schedule_batch(server, server->clock.now_ms);
}

bool zkl_server_has_late_touches(const struct zkl_server *server)
{
    return server->leases.is_in_flight && !zkl_list_empty(&server->sessions.touched);
}

void zkl_leases_begin_batch(struct zkl_server *server)
{
    struct zkl_leases *leases = &server->leases;
    zkl_list_join(&leases->batch, &leases->waiting);
    leases->batch_ms = server->clock.now_ms;
    for (struct zkl_list *link = leases->batch.next; link != &leases->batch; link = link->next) {
        struct zkl_connection *connection = ZKL_LIST_ELEMENT(link, struct zkl_connection,
                                                             lease.link);
        connection->lease.covered_ms = connection->lease.renewed_ms;
        connection->pings.covered = connection->pings.unconfirmed;
        if (connection->session == NULL) limit_handshake(connection);
    }
    leases->due_ms = ZKL_NEVER;
    leases->is_due = false;
    leases->is_in_flight = true;
}

void zkl_leases_cancel_batch(struct zkl_leases *leases)
{
    zkl_list_join(&leases->waiting, &leases->batch);
    leases->is_in_flight = leases->is_due = false;
    leases->due_ms = ZKL_NEVER;
}

int64_t zkl_leases_deadline(const struct zkl_leases *leases)
{
    const struct zkl_heap_item *first = zkl_heap_first(&leases->deadlines);
    return first != NULL ? zkl_earlier(first->deadline_ms, leases->due_ms) : ZKL_NEVER;
}

void zkl_leases_tick(struct zkl_server *server)
{
    if (zkl_list_empty(&server->leases.waiting)) server->leases.due_ms = ZKL_NEVER;
    schedule_batch(server, server->leases.due_ms);
}

struct zkl_connection *zkl_leases_next_overdue(const struct zkl_server *server)
{
    const struct zkl_heap_item *first = zkl_heap_first(&server->leases.deadlines);
    if (first == NULL || first->deadline_ms > server->clock.now_ms) return NULL;
    return ZKL_LIST_ELEMENT(first->place, struct zkl_connection, lease.place);
}

bool zkl_leases_are_stalled(const struct zkl_server *server, int64_t limit_ms)
{
    const struct zkl_leases *leases = &server->leases;
    return leases->is_in_flight && server->clock.now_ms - leases->batch_ms >= limit_ms;
}
