/* See login_failures.h. */
#include "server/requests/login_failures.h"

#include <string.h>

#include "server/state.h"

enum {
    FAILURE_MS = 1000 / ZKL_FAILED_LOGINS_PER_S,
    FAILURES_MS = 10000, /* of failures that may come at once */
    TOLD_EVERY_MS = 1000
};

/* Returns when the failures of this address are forgotten, or NULL if they are not counted. IPv6
 * addresses count by their /64 network, all of which one host can use. */
static int64_t *paid_ms(const struct zkl_login_attempt *attempt)
{
    struct zkl_server *server = attempt->server;
    const struct zkl_peer *peer = attempt->peer;
    size_t size = peer->address_size == 16 ? 8 : peer->address_size;
    if (size == 0) return NULL;
    uint64_t hash = zkl_hash(&server->tree.key, peer->address, size);
    return &server->logins.paid_ms[hash % ZKL_LOGIN_PLACES];
}

void zkl_login_refused(const struct zkl_login_attempt *attempt, const char *why)
{
    struct zkl_server *server = attempt->server;
    struct zkl_logins *logins = &server->logins;
    int64_t now_ms = server->clock.now_ms;
    server->tally.auth_failed++;
    if (zkl_audits(&server->options)) {
        zkl_audit_refused(server, attempt->session_id, attempt->identities);
    }
    if (logins->told_ms != 0 && now_ms - logins->told_ms < TOLD_EVERY_MS) {
        logins->untold++;
        return;
    }
    size_t size = strlen(why);
    if (size >= sizeof logins->why) size = sizeof logins->why - 1;
    memcpy(logins->why, why, size);
    logins->why[size] = '\0';
    struct zkl_server_event *event = zkl_news(server, ZKL_NEWS_LOGIN, NULL, attempt->session_id,
                                              logins->untold, logins->why);
    event->peer = *attempt->peer;
    logins->told_ms = now_ms;
    logins->untold = 0;
}

void zkl_login_failed(const struct zkl_login_attempt *attempt, const char *why)
{
    int64_t now_ms = attempt->server->clock.now_ms, *paid = paid_ms(attempt);
    if (paid != NULL) *paid = (*paid > now_ms ? *paid : now_ms) + FAILURE_MS;
    zkl_login_refused(attempt, why);
}

bool zkl_login_is_throttled(const struct zkl_login_attempt *attempt)
{
    const int64_t *paid = paid_ms(attempt);
    if (paid == NULL || *paid - attempt->server->clock.now_ms < FAILURES_MS) return false;
    zkl_login_refused(attempt, "too many failed attempts from this address");
    return true;
}
