/* The first frame of a connection: a session, a new one or one that comes back. Nothing is
 * answered before the session is durable, nor before one that is being closed is gone: what a
 * client is told here it may rely on.
 *
 * Sessions are the leader's. A learner asks it to make them, with ids of its own, and whether one
 * that comes here is alive. The leader itself asks a quorum whether it still leads. */
#include "server/connections/replies.h"
#include "server/read_only.h"
#include "server/requests/requests.h"
#include "wire/reader.h"

static int32_t clamp_timeout(const struct zkl_server_options *options, int32_t timeout_ms)
{
    if (timeout_ms < options->session_timeout_min_ms) return options->session_timeout_min_ms;
    if (timeout_ms > options->session_timeout_max_ms) return options->session_timeout_max_ms;
    return timeout_ms;
}

static void attach(struct zkl_connection *connection, struct zkl_server_session *session)
{
    struct zkl_server *server = connection->server;
    connection->session = session;
    connection->session_id = session->id;
    connection->phase = ZKL_CONNECTION_OPEN;
    connection->established_wall_ms = server->clock.wall_ms;
    session->connection = connection;
    session->askers = ZKL_ASKERS_HERE;
    zkl_moves_attached(connection);
    zkl_list_remove(&connection->in_time);
    if (!zkl_lease_attach(connection)) {
        zkl_connection_end_lease(connection);
        return;
    }
    zkl_reply_connect(connection, session);
}

/* After a handshake that had to wait. Only input that came behind it queues with the stopped
 * connections, which may be waiting for the disk. */
static void start_reading(struct zkl_connection *connection)
{
    if (connection->phase != ZKL_CONNECTION_OPEN) return;
    if (zkl_buffer_size(&connection->input) > 0) zkl_connection_soon(connection);
    zkl_connection_update(connection);
}

static void refuse_session(struct zkl_connection *connection, int64_t session_id)
{
    zkl_news(connection->server, ZKL_NEWS_SESSION_REFUSED, connection, session_id, 0, NULL);
    zkl_reply_connect(connection, NULL);
    zkl_connection_end(connection, ZKL_CLOSE_AFTER_OUTPUT);
}

/* Who holds the password takes the session over; the connection that had it ends at once, and
 * what it has sent but we have not taken is lost, as on any connection that breaks. */
static void reattach(struct zkl_connection *connection, struct zkl_server_session *session)
{
    struct zkl_server *server = connection->server;
    int32_t timeout_ms = connection->timeout_ms;
    if (!zkl_moves_log_arrival(server, session)) {
        zkl_connection_starve(connection, "out of memory for its session");
        return;
    }
    server->tally.came_back++;
    if (session->connection != NULL) {
        zkl_news(server, ZKL_NEWS_SESSION_MOVED, connection, session->id, timeout_ms, NULL);
        zkl_connection_end(session->connection, ZKL_CLOSE_AT_ONCE);
    }
    session->timeout_ms = timeout_ms;
    attach(connection, session);
}

static void wait_for_end(struct zkl_connection *connection, struct zkl_server_session *session)
{
    connection->phase = ZKL_CONNECTION_ATTACHING;
    zkl_list_push(&session->close_waiters, &connection->waiting);
}

/* Closes a handshake that cannot be confirmed in time, before the leader is asked: a REVALIDATE that
 * arrived late would take the session away from the client's next connection. */
static bool ends_unconfirmed(struct zkl_connection *connection)
{
    if (!zkl_leases_are_stalled(connection->server, zkl_lease_stall_max_ms(connection)))
        return false;
    zkl_connection_end_lease(connection);
    return true;
}

/* The password is looked at before anything happens to the session, and whether the session
 * exists takes no part in how long that takes. */
static void take_session(struct zkl_connection *connection,
                         const struct zkl_connect_request *record)
{
    struct zkl_server *server = connection->server;
    bool known = zkl_session_password_fits(&server->options, record->session_id,
                                           record->password);
    struct zkl_server_session *session = zkl_sessions_find(&server->sessions, record->session_id);
    bool needs_quorum = server->role != ZKL_STANDALONE;
    bool is_reserved = record->session_id < 0 && record->session_id >= ZKL_SESSION_RESERVED_MIN;
    if (!known || is_reserved || (session == NULL && !needs_quorum)) {
        refuse_session(connection, record->session_id);
        return;
    }
    connection->session_id = record->session_id;
    if (session != NULL && session->closing) {
        /* Not durable yet: who is told "expired" may rely on it. */
        wait_for_end(connection, session);
    } else if (needs_quorum) {
        /* It must not expire while it waits. A learner's question renews it at the leader. */
        if (zkl_judges(server)) zkl_server_renew(server, record->session_id, server->clock);
        if (!zkl_lease_lift_limit(connection, session) && ends_unconfirmed(connection)) return;
        connection->phase = ZKL_CONNECTION_ATTACHING;
        zkl_list_push(&server->forwards.comers, &connection->waiting);
    } else {
        reattach(connection, session);
    }
}

/* --- read-only mode ------------------------------------------------------------ */

static void add_read_only(struct zkl_connection *connection, int64_t id)
{
    struct zkl_server_session *session = zkl_read_only_add(connection->server, id,
                                                           connection->timeout_ms);
    if (session != NULL) {
        attach(connection, session);
    } else {
        zkl_connection_starve(connection, "out of memory for its session");
    }
}

/* A session with ephemeral nodes stays disconnected: the quorum may expire it at any time, and a
 * client that is connected would go on believing that it holds its locks. */
static void take_read_only(struct zkl_connection *connection,
                           const struct zkl_connect_request *record)
{
    struct zkl_server *server = connection->server;
    int64_t id = record->session_id;
    if (id == 0) {
        add_read_only(connection, zkl_sessions_take_id(&server->sessions));
        return;
    }
    bool known = zkl_session_password_fits(&server->options, id, record->password);
    struct zkl_server_session *session = zkl_sessions_find(&server->read_only_sessions, id);
    if (!known || (session == NULL && zkl_sessions_find(&server->sessions, id) == NULL)) {
        refuse_session(connection, id);
    } else if (session != NULL) {
        reattach(connection, session);
    } else if (zkl_tree_owner(&server->tree, id) != NULL) {
        zkl_connection_end(connection, ZKL_CLOSE_AT_ONCE);
    } else {
        add_read_only(connection, id);
    }
}

/* --- what the leader says ------------------------------------------------------ */

void zkl_handshake_resume(struct zkl_connection *connection)
{
    struct zkl_server_session *session = zkl_sessions_find(&connection->server->sessions,
                                                           connection->session_id);
    if (session == NULL) {
        zkl_handshake_session_gone(connection);
    } else if (session->closing) {
        wait_for_end(connection, session);
    } else {
        reattach(connection, session);
        start_reading(connection);
    }
}

/* The leader knows more than has happened here: of a session that is new, or one that ends, or of its
 * writes at another server. */
void zkl_handshake_judged(struct zkl_connection *connection, bool valid)
{
    struct zkl_server *server = connection->server;
    struct zkl_list *proposals = &server->prep.proposals;
    struct zkl_server_session *session = zkl_sessions_find(&server->sessions,
                                                           connection->session_id);
    if (!valid && session != NULL) {
        wait_for_end(connection, session);
    } else if (valid && (session == NULL || server->backlog_zxid != 0) &&
               !zkl_list_empty(proposals)) {
        struct zkl_proposal *last = ZKL_LIST_ELEMENT(proposals->previous, struct zkl_proposal,
                                                     link);
        zkl_list_push(&last->waiters, &connection->waiting);
    } else {
        zkl_handshake_resume(connection);
    }
}

/* --- the first frame ------------------------------------------------------------ */

void zkl_handshake_session_gone(struct zkl_connection *connection)
{
    int64_t session_id = connection->session_id;
    connection->session_id = 0;
    refuse_session(connection, session_id);
}

/* Everybody, where an older copy of the data is served; or one who likes to see the log grow. */
static void turn_away(struct zkl_connection *connection, const struct zkl_connect_request *record)
{
    struct zkl_server *server = connection->server;
    if (zkl_leases_are_stalled(server, server->options.tick_time_ms)) {
        zkl_connection_end_lease(connection); /* the data is old because the leader is away */
        return;
    }
    zkl_connection_end(connection, ZKL_CLOSE_AT_ONCE);
    if (server->clock.now_ms < server->ahead_ms) return;
    server->ahead_ms = server->clock.now_ms + ZKL_TOLD_EVERY_MS;
    zkl_news(server, ZKL_NEWS_AHEAD, connection, record->session_id, record->last_zxid_seen, NULL);
}

static int make_session(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    int32_t timeout_ms = connection->timeout_ms;
    int64_t id = zkl_sessions_take_id(&server->sessions);
    if (!zkl_learns(server)) return zkl_prep_create_session(server, connection, id, timeout_ms, 0);
    uint8_t record[4];
    zkl_store_i32(record, timeout_ms);
    connection->session_id = id;
    return zkl_forward(connection, 0, ZKL_OP_CREATE_SESSION,
                       (struct zkl_slice) { record, sizeof record });
}

void zkl_handshake_take(struct zkl_connection *connection, struct zkl_slice body)
{
    struct zkl_server *server = connection->server;
    struct zkl_reader reader = { body.base, body.base + body.size, false };
    struct zkl_connect_request record;
    zkl_connect_request_read(&reader, &record);
    if (reader.failed) {
        zkl_connection_refuse(connection, (int64_t)body.size,
                              "the first frame is not a ConnectRequest");
        return;
    }
    if (!zkl_lets_clients_in(server) || (zkl_is_read_only(server) && !record.readonly)) {
        zkl_connection_end(connection, ZKL_CLOSE_AT_ONCE);
        return;
    }
    connection->old_client = !record.has_readonly;
    /* The C client up to 3.4.6, which is among the old ones, cannot take early replies. */
    connection->pings.are_early = server->options.early_pings && !connection->old_client;
    server->tally.handshakes++;
    if (record.last_zxid_seen > server->zxid) {
        turn_away(connection, &record);
        return;
    }
    if (record.session_id == 0 && !zkl_memory_admits_session(server)) {
        zkl_connection_starve(connection, "sessions" ZKL_SHARE_IS_USED_UP);
        return;
    }
    connection->timeout_ms = clamp_timeout(&server->options, record.timeout_ms);
    if (zkl_is_read_only(server)) {
        take_read_only(connection, &record);
        return;
    }
    if (server->role != ZKL_STANDALONE && !zkl_lease_begin(connection)) {
        zkl_connection_starve(connection, "out of memory for its session");
        return;
    }
    if (record.session_id != 0) {
        take_session(connection, &record);
        return;
    }
    if (ends_unconfirmed(connection)) return;
    if (make_session(connection) != ZKL_OK) {
        zkl_connection_starve(connection, "out of memory for its session");
        return;
    }
    connection->phase = ZKL_CONNECTION_ATTACHING;
    zkl_connection_asks(connection);
}

void zkl_handshake_session_made(struct zkl_connection *connection,
                                struct zkl_server_session *session)
{
    ZKL_ASSERT(connection->phase == ZKL_CONNECTION_ATTACHING);
    attach(connection, session);
    start_reading(connection);
}
