/* See read_only.h. */
#include "server/read_only.h"

#include "server/connections/connection.h"

bool zkl_server_serve_read_only(struct zkl_server *server, struct zkl_clock clock)
{
    ZKL_ASSERT(!server->serving && !server->restoring && server->prep.count == 0);
    if (!zkl_sessions_init(&server->read_only_sessions, &server->sessions_account.hook,
                           &server->options, &server->sessions.key)) {
        return false;
    }
    server->clock = clock;
    server->role = ZKL_READ_ONLY;
    /* Ids come from the ensemble's table, so that no later session gets one of them. */
    zkl_sessions_begin(&server->sessions, server->options.server_id, clock);
    server->serving = true;
    server->started_ms = clock.now_ms;
    zkl_rates_reset(&server->rates, clock.now_ms);
    return true;
}

struct zkl_server_session *zkl_read_only_add(struct zkl_server *server, int64_t id,
                                             int32_t timeout_ms)
{
    struct zkl_sessions *sessions = &server->read_only_sessions;
    struct zkl_server_session *session = zkl_sessions_reserve(sessions, 0);
    if (session != NULL)
        zkl_sessions_insert(sessions, session, id, timeout_ms, server->clock.now_ms);
    return session;
}

void zkl_read_only_remove(struct zkl_server *server, struct zkl_server_session *session)
{
    if (session->connection != NULL)
        zkl_connection_end(session->connection, ZKL_CLOSE_AFTER_OUTPUT);
    zkl_sessions_remove(&server->read_only_sessions, session);
}

void zkl_read_only_expire(struct zkl_server *server)
{
    struct zkl_sessions *sessions = &server->read_only_sessions;
    struct zkl_server_session *session;
    while ((session = zkl_sessions_next_expired(sessions, server->clock.now_ms)) != NULL) {
        zkl_read_only_remove(server, session);
    }
}
