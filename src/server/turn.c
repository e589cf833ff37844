/* What a driver calls in each turn of its loop, to continue the work that earlier turns had no time for. */
#include "server/requests/requests.h"

enum {
    ROTATION_US = 5000, /* of each turn, including the driver's writes */
    VISIT_US = 250      /* of one connection in the rotation */
};

static void visit(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    connection->served_turn = (uint32_t)server->work.turn;
    server->client_budget = (struct zkl_budget) { server->work.turn, ZKL_CLIENTS_US - VISIT_US, 0 };
    zkl_intake_resume(connection);
    server->client_budget.used_us = ZKL_CLIENTS_US;
}

static bool has_clients_to_serve(const struct zkl_server *server)
{
    return !zkl_list_empty(&server->rotation) || zkl_pressure_has_next(server);
}

/* Those that have waited for memory alternate with the others. */
bool zkl_server_serve_next(struct zkl_server *server, struct zkl_clock clock)
{
    struct zkl_work *work = &server->work;
    if (!has_clients_to_serve(server)) return false;
    /* The budget runs on between the calls of one turn. */
    if (server->rotation_budget.turn != work->turn)
        zkl_budget_begin(work, &server->rotation_budget);
    zkl_work_report(work);
    if (zkl_budget_is_spent(work, &server->rotation_budget, ROTATION_US)) return false;
    server->clock = clock;
    struct zkl_connection *connection = zkl_pressure_next(server);
    if (connection != NULL) visit(connection);
    server->pressure.admitted = NULL;
    if (!zkl_list_empty(&server->rotation)) {
        connection = ZKL_LIST_ELEMENT(server->rotation.next, struct zkl_connection, resting);
        zkl_list_remove(&connection->resting);
        connection->is_in_rotation = false;
        visit(connection);
    }
    zkl_intake_wake(server);
    return true;
}

void zkl_server_next_turn(struct zkl_server *server, struct zkl_clock clock)
{
    server->work.turn++;
    if (server->backlog_zxid != 0) zkl_server_committed(server, server->backlog_zxid, clock);
    if (!zkl_list_empty(&server->departed)) zkl_connection_free_departed(server);
}

bool zkl_server_is_busy(const struct zkl_server *server)
{
    return server->backlog_zxid != 0 || has_clients_to_serve(server) ||
           !zkl_list_empty(&server->departed);
}

bool zkl_server_delays(const struct zkl_server *server, int64_t session_id)
{
    const struct zkl_server_session *session = zkl_sessions_find(&server->sessions, session_id);
    const struct zkl_connection *connection = session != NULL ? session->connection : NULL;
    return connection != NULL &&
           (connection->is_in_rotation || connection->served_turn == (uint32_t)server->work.turn);
}
