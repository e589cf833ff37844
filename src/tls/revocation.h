/* Revocation lists (CRLs) in a trust store. OpenSSL looks up only the peer's own certificate. */
#ifndef ZKLUA_TLS_REVOCATION_H
#define ZKLUA_TLS_REVOCATION_H

#include "tls/contents.h"

/* Enforces the lists of the file `name`. Call it once `store` has its certificates. False: a list is
 * damaged, and `message`, of ZKL_TLS_MESSAGE_SIZE bytes, says so. */
bool zkl_tls_enforce_lists(X509_STORE *store, const struct zkl_tls_file *file, const char *name,
                           char *message);

bool zkl_tls_has_lists(X509_STORE_CTX *store);
/* False if the list has the identifier of another key than the CA's. */
bool zkl_tls_list_names_key(const X509_CRL *list, const X509 *ca);

/* Returns a revoked CA on which the verified chain depends, or NULL. */
X509 *zkl_tls_revoked_ca(X509_STORE_CTX *checking);

#endif
