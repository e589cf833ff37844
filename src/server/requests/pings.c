/* Pings in an ensemble. A client derives its lease from the reply, so a ping is answered only after
 * the leader has renewed the session and a quorum has confirmed the leader.
 *
 * A learner sends one REVALIDATE of ZKL_SESSION_OF_NOBODY for all waiting pings, after it has reported
 * their sessions; leaders of every version answer it. A leader uses a round instead (leader_syncs.c). */
#include "server/connections/replies.h"
#include "server/requests/requests.h"

void zkl_ping_take(struct zkl_connection *connection)
{
    struct zkl_forwards *forwards = &connection->server->forwards;
    if (connection->pings < ZKL_PINGS_MAX) connection->pings++;
    if (zkl_list_empty(&connection->pinged)) zkl_list_push(&forwards->pings, &connection->pinged);
}

/* All who wait now are answered together. */
static void gather(struct zkl_forwards *forwards)
{
    struct zkl_list *link = forwards->pings.next;
    for (; link != &forwards->pings; link = link->next) {
        struct zkl_connection *connection = ZKL_LIST_ELEMENT(link, struct zkl_connection, pinged);
        connection->pings_given = connection->pings;
    }
    zkl_list_join(&forwards->pings_given, &forwards->pings);
}

void zkl_server_ask_leader(struct zkl_server *server)
{
    server->forwards.asks_anyway = true;
}

bool zkl_pings_ask(struct zkl_server *server)
{
    struct zkl_forwards *forwards = &server->forwards;
    bool wants = forwards->asks_anyway || !zkl_list_empty(&forwards->pings);
    forwards->asks_anyway = false;
    if (forwards->asks_for_pings || !wants) return false;
    gather(forwards);
    forwards->asks_for_pings = true;
    return true;
}

static void answer(struct zkl_connection *connection)
{
    const struct zkl_server_session *session = connection->session;
    if (session == NULL || session->closing) return; /* the leader has ended it */
    while (connection->pings_given > 0 && connection->phase == ZKL_CONNECTION_OPEN) {
        connection->pings--;
        connection->pings_given--;
        zkl_reply_header(connection, ZKL_XID_PING, ZKL_CODE_OK);
    }
    if (connection->pings == 0 || connection->phase != ZKL_CONNECTION_OPEN) return;
    zkl_list_push(&connection->server->forwards.pings, &connection->pinged);
}

void zkl_pings_answer(struct zkl_server *server)
{
    struct zkl_forwards *forwards = &server->forwards;
    struct zkl_list given;
    zkl_list_init(&given);
    zkl_list_join(&given, &forwards->pings_given);
    forwards->asks_for_pings = false;
    while (!zkl_list_empty(&given)) {
        struct zkl_connection *connection = ZKL_LIST_ELEMENT(given.next, struct zkl_connection,
                                                             pinged);
        zkl_list_remove(&connection->pinged);
        answer(connection);
        zkl_connection_update(connection);
    }
}

void zkl_server_drop_pings(struct zkl_server *server, int64_t session_id)
{
    const struct zkl_server_session *session = zkl_sessions_find(&server->sessions, session_id);
    struct zkl_connection *connection = session != NULL ? session->connection : NULL;
    if (connection == NULL) return;
    connection->pings = connection->pings_given = 0;
    zkl_list_remove(&connection->pinged);
}
