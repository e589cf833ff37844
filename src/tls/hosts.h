/* Compares a certificate with host names and IP addresses. It resolves no name. */
#ifndef ZKLUA_TLS_HOSTS_H
#define ZKLUA_TLS_HOSTS_H

#include "tls/openssl.h"
#include "zklua/base.h"

enum zkl_tls_match {
    ZKL_TLS_NO_MATCH,
    ZKL_TLS_MATCH,
    ZKL_TLS_MATCH_UNKNOWN /* it has an address, to which one of the names may resolve */
};

/* `hosts` has names and addresses, and ends with NULL. `flags` are those of X509_check_host. Without
 * `by_name`, only the addresses in the certificate count. */
enum zkl_tls_match zkl_tls_match_hosts(X509 *certificate, const char *const *hosts, unsigned flags,
                                       bool by_name);
/* `address` has 4 or 16 bytes. */
bool zkl_tls_match_address(X509 *certificate, struct zkl_slice address, unsigned flags);

#endif
