/* Failed authentication, on any port: it is counted, logged, audited and throttled by address. */
#ifndef ZKLUA_SERVER_LOGIN_FAILURES_H
#define ZKLUA_SERVER_LOGIN_FAILURES_H

#include "server/access/identities.h"

struct zkl_login_attempt {
    struct zkl_server *server;
    const struct zkl_peer *peer;
    const struct zkl_identities *identities;
    int64_t session_id; /* 0: none */
};

/* Counts, logs and audits a refusal that was no guess. */
void zkl_login_refused(const struct zkl_login_attempt *attempt, const char *why);
/* The same for wrong credentials, which also count against the address. */
void zkl_login_failed(const struct zkl_login_attempt *attempt, const char *why);
/* Whether the address has failed so often that the credentials must not be checked. If so, the
 * attempt is reported as refused. */
bool zkl_login_is_throttled(const struct zkl_login_attempt *attempt);

#endif
