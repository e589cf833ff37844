/* When a ping is answered.
 *
 * A ping has its place in the order of replies, like a read, because some clients pair replies with
 * requests by position. A client can ask for early replies instead (wire/early_ping.h), which wait for
 * no other request and so for no disk.
 *
 * zklua's client derives its own lease from the reply, so a member first has each ping confirmed
 * (connections/lease.h). Meanwhile an ordered ping stays in the input and blocks its connection; early
 * pings are only counted. */
#include "server/connections/replies.h"
#include "server/requests/requests.h"
#include "wire/early_ping.h"

bool zkl_ping_is_early(struct zkl_connection *connection, struct zkl_slice body)
{
    struct zkl_pings *pings = &connection->pings;
    /* An ordered ping that has begun to wait stays one. */
    if (pings->unconfirmed == 0 && zkl_ping_asks_early(body)) pings->are_early = true;
    return pings->are_early;
}

bool zkl_ping_may_take(struct zkl_connection *connection, struct zkl_slice body)
{
    struct zkl_pings *pings = &connection->pings;
    if (zkl_ping_is_early(connection, body) || !zkl_lease_applies(connection)) return true;
    if (pings->is_confirmed) return true;
    if (pings->unconfirmed == 0) zkl_renew_session_now(connection);
    pings->unconfirmed = 1;
    zkl_connection_block(connection);
    return false;
}

void zkl_ping_take(struct zkl_connection *connection, struct zkl_slice body)
{
    struct zkl_pings *pings = &connection->pings;
    pings->is_confirmed = false;
    if (pings->are_early && zkl_lease_applies(connection)) {
        if (pings->unconfirmed < ZKL_PINGS_MAX) pings->unconfirmed++;
        zkl_renew_session_now(connection);
    } else {
        zkl_order_read(connection, ZKL_OP_PING, body);
    }
}

bool zkl_pings_confirm(struct zkl_connection *connection)
{
    struct zkl_pings *pings = &connection->pings;
    const struct zkl_server_session *session = connection->session;
    if (session == NULL || session->closing) return false;
    uint8_t count = pings->covered;
    pings->unconfirmed -= count;
    pings->covered = 0;
    if (pings->unconfirmed > 0) zkl_renew_session_now(connection);
    if (pings->are_early) {
        for (; count > 0; count--) zkl_reply_header(connection, ZKL_XID_PING, ZKL_CODE_OK);
    } else if (count > 0) {
        pings->is_confirmed = true;
        return true;
    }
    return false;
}
