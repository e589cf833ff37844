/* The last step of quorum TLS for a peer whose trusted certificate has IP addresses but no expected
 * host name: one of those addresses must be an address of an expected host.
 *
 * The names are resolved for each such connection, and nothing is cached, so an address is accepted
 * only while a name resolves to it. Only forward lookups of names in server.N entries are made. */
#ifndef ZKLUA_UV_ADDRESS_CHECK_H
#define ZKLUA_UV_ADDRESS_CHECK_H

#include "uv/common/secure.h"
#include "uv/peers/lookup.h"

struct zkl_address_check;

/* The callback must free the check. */
typedef void zkl_address_checked_fn(void *user, bool matches);

/* Resolves `hosts` in parallel, and calls back at the first match or after the last reply. `tls`
 * must outlive the check. NULL: no memory, or no thread. */
struct zkl_address_check *zkl_address_check_begin(uv_loop_t *loop, const struct zkl_tls *tls,
                                                  const struct zkl_slice *hosts, size_t count,
                                                  zkl_address_checked_fn *checked, void *user);
/* Writes why the certificate has not matched so far. */
void zkl_address_check_explain(const struct zkl_address_check *check, char *text, size_t size);
/* Accepts NULL. No callback follows. */
void zkl_address_check_free(struct zkl_address_check *check);

/* Whether the peer's certificate is for one of the addresses. */
bool zkl_addresses_match(const struct zkl_tls *tls, const struct addrinfo *addresses);

#endif
