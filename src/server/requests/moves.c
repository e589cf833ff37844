/* Whether a held connection is still its session's latest.
 *
 * A client may have abandoned a connection that looks open here. A write that arrives on it late must
 * not be applied after the client's newer requests. A leader rejects it because it knows where each
 * session is, but the next leader does not. So each member closes such connections when it rejoins, and
 * recognizes them by the history:
 *
 *   - A leader logs every move of a session to another server, as an error transaction that names that
 *     server in its cxid. The client gets no reply there until this is committed.
 *   - Apache ZooKeeper logs no moves. Under its leader, a move shows only as a transaction of the
 *     session that no client of this server has requested, or as a long silence on the connection. */
#include "server/requests/requests.h"

#define SERVER_MASK 0x3fffffff /* clients use no cxid below -2^30 */

static int32_t cxid_of(int64_t server_id)
{
    return INT32_MIN + (int32_t)(server_id & SERVER_MASK);
}

static bool is_move(const struct zkl_txn_header *header)
{
    return header->type == ZKL_OP_ERROR && header->cxid <= cxid_of(SERVER_MASK);
}

/* --- at a leader ------------------------------------------------------------------- */

/* It is one of the session's proposals, so the requests of a client that is connected here wait for it. */
static int log_move(struct zkl_server *server, struct zkl_server_session *session,
                    int64_t server_id)
{
    const struct zkl_asker asker = { .session = session, .xid = cxid_of(server_id) };
    return zkl_prep_answer(server, &asker, ZKL_OP_ERROR, ZKL_CODE_OK);
}

bool zkl_moves_log_arrival(struct zkl_server *server, struct zkl_server_session *session)
{
    if (server->role != ZKL_LEADER || session->askers == ZKL_ASKERS_HERE) return true;
    return log_move(server, session, server->options.myid) == ZKL_OK;
}

int zkl_server_log_move(struct zkl_server *server, int64_t server_id, int64_t session_id,
                        struct zkl_clock clock)
{
    struct zkl_server_session *session = zkl_sessions_find(&server->sessions, session_id);
    ZKL_ASSERT(server->role == ZKL_LEADER);
    server->clock = clock;
    if (session == NULL || session->closing || session->askers == zkl_learner_number(server_id)) {
        return ZKL_OK;
    }
    return log_move(server, session, server_id);
}

/* --- at every member ----------------------------------------------------------------- */

void zkl_moves_attached(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    struct zkl_server_session *session = connection->session;
    connection->attached_zxid = zkl_prep_last_zxid(server);
    /* This epoch's leader may log no moves. One that does may have logged a later move already. */
    if (session->left_zxid >> 32 < server->epoch) session->left_zxid = 0;
}

void zkl_moves_note(struct zkl_server *server, const struct zkl_proposal *proposal)
{
    const struct zkl_txn_header *header = &proposal->header;
    if (proposal->connection != NULL) {
        proposal->connection->unproven = false;
        if (!zkl_moves_rejected(proposal) && !server->holds)
            proposal->connection->superseded = false;
        return;
    }
    bool was_requested_elsewhere = proposal->learned && proposal->turn == 0;
    if (!was_requested_elsewhere && !is_move(header)) return;
    struct zkl_server_session *session = zkl_sessions_find(&server->sessions, header->session_id);
    if (session == NULL) return;
    struct zkl_connection *connection = session->connection;
    if (is_move(header)) {
        session->left_zxid = header->cxid == cxid_of(server->options.myid) ? 0 : header->zxid;
    } else if (connection != NULL && header->zxid > connection->attached_zxid &&
               !zkl_moves_rejected(proposal)) {
        connection->superseded = true;
    }
}

bool zkl_moves_rejected(const struct zkl_proposal *proposal)
{
    return proposal->code == ZKL_CODE_SESSIONMOVED ||
           proposal->failed_code == ZKL_CODE_SESSIONMOVED;
}

/* Clients ping after a third of the session timeout, and abandon a connection after two thirds. */
static bool has_timed_out(const struct zkl_connection *connection)
{
    int64_t silent_ms = connection->server->clock.now_ms - connection->heard_ms;
    return silent_ms > (int64_t)connection->timeout_ms * 2 / 3;
}

bool zkl_moves_superseded(const struct zkl_connection *connection)
{
    return connection->superseded || connection->session->left_zxid != 0 ||
           has_timed_out(connection);
}

void zkl_moves_hear(struct zkl_connection *connection)
{
    if (connection->phase == ZKL_CONNECTION_OPEN && has_timed_out(connection)) {
        connection->superseded = true;
        if (connection->unproven) zkl_connection_end(connection, ZKL_CLOSE_AT_ONCE);
    }
    connection->heard_ms = connection->server->clock.now_ms;
}
