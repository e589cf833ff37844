/* Who clients are, by SASL: DIGEST-MD5 for those in a file of users, GSSAPI where that names a keytab.
 *
 * Threads do it, as a step may read files and ask name servers. The file is read for each login: what is
 * changed there counts from the next one on, and none of its passwords stays in memory. */
#ifndef ZKLUA_UV_LOGINS_H
#define ZKLUA_UV_LOGINS_H

#include <stdbool.h>
#include <stddef.h>

#include "zklua/base.h"

/* Each step of a login has its own thread. Further steps wait. */
#define ZKL_LOGINS_AT_ONCE 2

struct zkl_logins_options {
    const char *file;        /* JAAS or a list of users (zklua/sasl.h); NULL: nobody logs in */
    const char *section;     /* of a JAAS file */
    const char *super_users; /* names with commas between them; NULL: none */
    const char *super_password; /* replaces that of the user `super` in the file; NULL: none */
    const char *name_rules;     /* name_rules.h; NULL: DEFAULT */
    bool removes_host, removes_realm; /* from principals that a rule matches, as Apache does */
};

/* Whether logins can work at all; else `message`, of ZKL_SASL_MESSAGE_SIZE bytes, says what is wrong. */
bool zkl_logins_check(const struct zkl_logins_options *options, char *message);
/* Whether the file is valid, but has no section for clients. */
bool zkl_logins_lack_section(const struct zkl_logins_options *options);
/* Whether that section exists, but has neither users nor Kerberos. */
bool zkl_logins_lack_users(const struct zkl_logins_options *options);

struct zkl_host;
struct zkl_connection;
struct zkl_exchange; /* of one connection, from its first token to the end */

/* A token has come: begins an exchange unless there is one. Its end sets *exchange to NULL. */
void zkl_exchange_step(struct zkl_exchange **exchange, struct zkl_host *host,
                       struct zkl_connection *connection, struct zkl_slice token);
/* The connection is no more. */
void zkl_exchange_leave(struct zkl_exchange *exchange);

#endif
