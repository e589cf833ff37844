/* What the files of this folder share.
 *
 *   openssl.c     the library, opened at run time
 *   files.c       reads a key store or trust store into contents.h, and parses PEM
 *   jks.c         parses JKS
 *   pkcs12.c      parses PKCS#12
 *   pbe.c         password-based encryption
 *   identity.c    chooses the certificate and key to present
 *   context.c     what many connections share
 *   connection.c  one of them
 *   dates.c       the expiry dates that a server depends on
 *   revocation.c  enforces revocation lists, also for CAs
 *   hosts.c       compares a certificate with host names and addresses
 *   refusals.c    sentences about what is wrong with the other side
 *   review*.c     differences from Apache ZooKeeper, whose rules are in java_trust.c
 *   subject.c     names of certificates */
#ifndef ZKLUA_TLS_INTERNAL_H
#define ZKLUA_TLS_INTERNAL_H

#include "tls/hosts.h"
#include "tls/openssl.h"
#include "zklua/tls.h"

/* context.c */
SSL_CTX *zkl_tls_context_current(const struct zkl_tls_context *context);
bool zkl_tls_context_is_server(const struct zkl_tls_context *context);
bool zkl_tls_context_checks(const struct zkl_tls_context *context);
/* What OpenSSL is told about names in certificates. */
unsigned zkl_tls_context_host_flags(const struct zkl_tls_context *context);
const char *const *zkl_tls_context_hosts(const struct zkl_tls_context *context);
/* In seconds since 1970; 0: there is no certificate, or nobody can tell. */
int64_t zkl_tls_expiry(const X509 *certificate);
int64_t zkl_tls_seconds(const ASN1_TIME *time);
bool zkl_tls_is_valid_now(const X509 *certificate);
bool zkl_tls_is_root(X509 *certificate);
/* The chains that zkl_tls_note_peer has kept, oldest first. A reload keeps them. */
OPENSSL_STACK *zkl_tls_context_peer_chains(const struct zkl_tls_context *context);

/* dates.c */
/* Whether that part is so close to its end that the log, the metrics and doctor warn. */
bool zkl_tls_is_near(enum zkl_tls_part part, const ASN1_TIME *from, int64_t expires, int64_t now);

/* connection.c. Before there are connections, and other threads; false: out of memory. */
bool zkl_tls_prepare(void);
/* The name that a certificate has to be for, and room for why it is refused. */
const char *zkl_tls_peer(const struct zkl_tls *tls);
/* Compares the peer's certificate with the expected hosts, and records if an address check is needed.
 * `is_mismatch`: OpenSSL has found that it is not for the name given to zkl_tls_new. */
enum zkl_tls_match zkl_tls_match_peer(struct zkl_tls *tls, X509 *certificate, bool is_mismatch);
/* The peer's chain, leaf first. NULL unless the handshake has verified it, or failed on a date. */
OPENSSL_STACK *zkl_tls_verified_chain(const struct zkl_tls *tls);
char *zkl_tls_reason(struct zkl_tls *tls);
void zkl_tls_set_cause(struct zkl_tls *tls, const char *cause);

/* refusals.c. OpenSSL calls the first for each certificate of the other side's. */
int zkl_tls_on_verify(int is_right, X509_STORE_CTX *checking);
/* Writes why a certificate fails with this X509_V_ERR_*. `purpose` is an X509_PURPOSE_SSL_*. */
void zkl_tls_explain_flaw(X509 *certificate, int error, int purpose, bool is_ca, char *message);
/* Whether the extendedKeyUsage, if there is one, names that purpose. */
bool zkl_tls_has_extended_usage(X509 *certificate, int purpose);
/* A subject or issuer for a message: printable, and cut off if it is long. */
void zkl_tls_write_name(const X509_NAME *name, char text[ZKL_TLS_NAMES_SIZE]);
/* Writes that the certificate is not valid for `expected`. */
void zkl_tls_explain_hosts(const X509 *certificate, const char *expected, bool is_address,
                           char *message);
/* What the errors of this thread say. */
void zkl_tls_explain(bool is_server, char *message);

/* subject.c */
size_t zkl_tls_write_subject(const X509_NAME *name, char *text, size_t size);

#endif
