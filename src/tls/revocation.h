/* Revocation lists (CRLs) in a trust store. OpenSSL looks up only the peer's own certificate, and in
 * only one list, so every lookup is made here too. OpenSSL rejects the peers of an expired list. */
#ifndef ZKLUA_TLS_REVOCATION_H
#define ZKLUA_TLS_REVOCATION_H

#include "tls/contents.h"

/* Enforces the lists of the file `name`. Call it once `store` has its certificates. False: a list is
 * unusable, and `message`, of ZKL_TLS_MESSAGE_SIZE bytes, says so. */
bool zkl_tls_enforce_lists(X509_STORE *store, const struct zkl_tls_file *file, const char *name,
                           char *message);

bool zkl_tls_has_lists(X509_STORE_CTX *store);
/* Whether the error of a verification is only that the peer's CA has no list, or one of CAs alone. */
bool zkl_tls_lacks_list(X509_STORE_CTX *checking);
/* False if the list has the identifier of another key than the CA's. */
bool zkl_tls_list_names_key(const X509_CRL *list, const X509 *ca);

/* Returns a revoked certificate of the verified chain, or of a CA above it, or NULL. */
X509 *zkl_tls_find_revoked(X509_STORE_CTX *checking);

#endif
