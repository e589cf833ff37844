/* Shares each turn of the loop among the clients.
 *
 * Requests are executed as they arrive until the clients' budget is spent. After that, a connection may
 * still have a few small requests executed at once, so that a burst of others does not delay them.
 * The rest waits in the rotation, where each connection in turn gets a short time (server/turn.c).
 * The driver sends its replies before the next one is served. */
#include "server/requests/requests.h"

static bool has_time(const struct zkl_server *server)
{
    return !zkl_budget_is_spent(&server->work, &server->client_budget, ZKL_CLIENTS_US);
}

static void enter(struct zkl_connection *connection)
{
    connection->is_in_rotation = true;
    zkl_list_push(&connection->server->rotation, &connection->resting);
}

/* In bytes, and at least one step. */
static uint64_t cost_of(const struct zkl_connection *connection, struct zkl_slice body)
{
    uint64_t cost = ZKL_STEP_SIZE + zkl_request_size_predict(connection, body);
    if (zkl_request_op(body) != ZKL_OP_CLOSE_SESSION) return cost;
    return cost + zkl_owned_count(connection) * ZKL_STEP_SIZE;
}

bool zkl_rotation_may_take(struct zkl_connection *connection, struct zkl_slice body,
                           uint64_t *allowance)
{
    if (has_time(connection->server)) return true;
    uint64_t cost = cost_of(connection, body);
    if (cost > *allowance) {
        enter(connection);
        return false;
    }
    *allowance -= cost;
    return true;
}

bool zkl_rotation_may_answer(struct zkl_connection *connection)
{
    if (connection->is_in_rotation) return false;
    if (has_time(connection->server) || !zkl_list_empty(&connection->resting)) return true;
    enter(connection);
    return false;
}

void zkl_rotation_fed(struct zkl_connection *connection, size_t size)
{
    if (size > ZKL_ROTATION_ALLOWANCE && !has_time(connection->server) &&
        zkl_connection_takes(connection)) {
        enter(connection);
    }
}

bool zkl_rotation_has_time(struct zkl_server *server)
{
    zkl_budget_begin(&server->work, &server->client_budget);
    return has_time(server);
}
