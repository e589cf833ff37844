/* What Apache ZooKeeper 3.9 on Java 17 makes of a trust store, as far as OpenSSL differs.
 *
 * A peer that presents a trusted certificate itself is accepted without any check. Of a trusted CA
 * certificate, Java checks only the basic constraints, the key usage and the key size: not the
 * validity period, the extended key usage or unknown critical extensions. */
#ifndef ZKLUA_TLS_JAVA_TRUST_H
#define ZKLUA_TLS_JAVA_TRUST_H

#include "tls/contents.h"

/* Whether the certificate at `index` of the trust store counts. */
bool zkl_java_trusts(const struct zkl_tls_file *store, int index);
/* Whether it is a CA certificate by its extensions, or has none because it is of version 1. */
bool zkl_java_is_ca(X509 *certificate);
/* Whether Java rejects its key as too short. */
bool zkl_java_rejects_key(const X509 *certificate);
/* Whether the extended key usage of a peer's certificate allows this X509_PURPOSE_SSL_*. */
bool zkl_java_allows_purpose(X509 *certificate, int purpose);

#endif
