/* Finds what Apache ZooKeeper and zklua treat differently in the files and ciphers of a TLS server.
 * OpenSSL decides what zklua accepts; the rules of Java 17 are in java_trust.h. Only `preflight` uses this. */
#ifndef ZKLUA_TLS_REVIEW_H
#define ZKLUA_TLS_REVIEW_H

#include "zklua/tls.h"

#define ZKL_TLS_FINDINGS_MAX 20 /* for one context; one more finding counts the rest */

/* Its texts are valid only during the call that reports it. */
struct zkl_tls_finding {
    bool is_possible; /* it matters only for a use of the certificate that the files do not show */
    const char *what, *advice;
};

typedef void zkl_tls_finding_fn(void *user, const struct zkl_tls_finding *finding);

/* Reads the key store and the trust store again, if they are regular files. `is_member`: they serve
 * both ends of a connection. */
void zkl_tls_review_stores(const struct zkl_tls_context *context, bool is_member,
                           zkl_tls_finding_fn *report, void *user);

/* Lists the configured cipher suites, by their Java names, that the server never selects. */
void zkl_tls_unusable_ciphers(const struct zkl_tls_context *context, char *text, size_t size);

#endif
