/* TLS without sockets: records go in and plain bytes come out, and the other way.
 *
 * The driver's loop, the same for a client and a server:
 *
 *     feed       what the socket gave; it is borrowed until read has given the last of it
 *     read       until it gives 0: the plain bytes, and the steps of the handshake
 *     write      plain bytes, as many as it takes; before the handshake is done it takes none
 *     output, sent   after each of these: what goes to the socket
 *     state      OPEN once the handshake is done; FAILED: zkl_tls_error says why, and what is left
 *                in output (an alert) is for the peer before the socket is closed
 *
 * A client has to speak first: call read once without a feed, and there is output.
 *
 * OpenSSL is opened when the first context is made, not linked: where it is not installed
 * everything else works, and the message says what to install. Updates of the system's count.
 *
 * Memory: a connection keeps at most one record that is not complete, and ZKL_TLS_OUTPUT_MAX bytes
 * of output. Renegotiation is refused. A peer that asks for answers and reads none is cut off.
 *
 * Threads: one at a time for each connection, and for each context. Once zkl_tls_new has returned, a
 * connection touches nothing that can change in its context, so that a handshake may be moved by
 * another thread while this one makes more of them. Whoever hands a connection over sees to it that
 * what one thread wrote the other can see (a mutex, uv_async_send), and copies what is fed. A context
 * may be freed before its connections. The first context is made before there are other threads. */
#ifndef ZKLUA_TLS_H
#define ZKLUA_TLS_H

#include "base/tls_dates.h"
#include "zklua/base.h"

#ifdef __cplusplus
extern "C" {
#endif

enum {
    ZKL_TLS_MESSAGE_SIZE = 512,
    ZKL_TLS_OUTPUT_MAX = 256 * 1024,
    ZKL_TLS_FILE_SIZE_MAX = 16 * 1024 * 1024 /* of certificates */
};

/* What a context makes of the other side's certificate. */
enum zkl_tls_verify {
    ZKL_TLS_REQUIRED, /* there has to be one, and it has to be right */
    ZKL_TLS_WANTED,   /* a client may have none; one that is wrong is refused all the same */
    ZKL_TLS_UNCHECKED /* of a server any will do, and its name as well; a client is not asked */
};

/* Files are PEM, PKCS#12 or JKS, told apart by what is in them. Strings are copied. */
struct zkl_tls_options {
    bool is_server;
    enum zkl_tls_verify verify;
    bool asks_address;       /* a client's has to be for the address that zkl_tls_new is told */
    const char *ca;          /* the trust store, a file or a directory as c_rehash makes it, whose
                                revocation lists apply. NULL: the system's CAs; for a server, none */
    const char *ca_password; /* of a PKCS#12 or JKS trust store */
    const char *cert;        /* ours, with those up to its authority; a server has to have one */
    const char *key;         /* its key; NULL: it is in the same file */
    const char *password;    /* of the key, or of the key store */
    const char *ciphers;     /* as `openssl ciphers` takes them, with suites of TLS 1.3 (TLS_...) among
                                them; NULL: OpenSSL's choice */
    int min_version;         /* 10, 11, 12 or 13; 0: 12 */
    bool takes_common_name;  /* of a certificate without subjectAltName, as keytool makes them for
                                Apache's servers: its CN is a host's name */
    /* A client's certificate has to be for one of them. Not copied, and NULL is behind the last; NULL: for
     * anybody. */
    const char *const *hosts;
    /* The caller resolves the expected names: see zkl_tls_needs_address_check. */
    bool resolves_names;
};

struct zkl_tls_context; /* options and certificates, for many connections */
struct zkl_tls;         /* one connection */

/* NULL, and why in `message` (a sentence without its end), which has ZKL_TLS_MESSAGE_SIZE bytes. */
struct zkl_tls_context *zkl_tls_context_new(const struct zkl_tls_options *options, char *message);
void zkl_tls_context_free(struct zkl_tls_context *context);

/* Reads the files anew if one of them has changed, which costs a stat of each. False: what is there now
 * cannot be used, `message` says why, and new connections go on with what was read before. Later calls
 * with `may_retry` repeat that reload with a backoff, and return false only for a new cause. */
bool zkl_tls_context_refresh(struct zkl_tls_context *context, bool may_retry, char *message);
/* The context's own copy of its options. */
const struct zkl_tls_options *zkl_tls_context_options(const struct zkl_tls_context *context);

/* A connection. `peer` is the name or address that the other side's certificate has to be for; a client sends it
 * as well (SNI). NULL: any will do. Out of memory, or an empty name: NULL. */
struct zkl_tls *zkl_tls_new(struct zkl_tls_context *context, const char *peer);
/* Returns why that has failed for `peer`. */
const char *zkl_tls_new_error(const char *peer);
void zkl_tls_free(struct zkl_tls *tls);

/* Shortens the handshake by what an earlier connection to the same server has learnt, if its
 * certificate is still good. Before the first read. */
void zkl_tls_resume(struct zkl_tls *tls, const struct zkl_tls *earlier);

enum zkl_tls_state {
    ZKL_TLS_HANDSHAKE,
    ZKL_TLS_OPEN,
    ZKL_TLS_ENDED, /* the peer has said that there will be no more; write still works */
    ZKL_TLS_FAILED
};
enum zkl_tls_state zkl_tls_state(const struct zkl_tls *tls);

/* Why it has failed, as what the peer does: "shows a certificate that expired on ...". */
const char *zkl_tls_error(const struct zkl_tls *tls);
/* The kind of that failure, for programs: "untrusted", "self_signed", "expired", "wrong_host",
 * "no_host" or "certificate_required". NULL for any other failure. */
const char *zkl_tls_cause(const struct zkl_tls *tls);

/* With `resolves_names`, a handshake also succeeds if the peer's trusted certificate has IP addresses
 * but none of the expected names. The caller must then drop the connection unless one of those names
 * resolves to an address for which zkl_tls_is_for_address holds. */
bool zkl_tls_needs_address_check(const struct zkl_tls *tls);
/* If that check is needed: "certificate is valid for A, not for B", in ZKL_TLS_MESSAGE_SIZE bytes. */
void zkl_tls_describe_mismatch(const struct zkl_tls *tls, char *message);
/* `address` has 4 or 16 bytes. */
bool zkl_tls_is_for_address(const struct zkl_tls *tls, struct zkl_slice address);

/* What the driver has read. Not before read has given 0 for the last of it. */
void zkl_tls_feed(struct zkl_tls *tls, struct zkl_slice records);
/* Plain bytes into `to`; 0: more has to be fed, or the state says why there is no more. */
size_t zkl_tls_read(struct zkl_tls *tls, uint8_t *to, size_t size);
/* How many bytes it has taken: fewer than there are while output waits, or a handshake. */
size_t zkl_tls_write(struct zkl_tls *tls, struct zkl_slice bytes);
/* Says that there will be no more from here: output has it. */
void zkl_tls_end(struct zkl_tls *tls);

/* Records for the socket, up to the next call other than this; empty: none. */
struct zkl_slice zkl_tls_output(const struct zkl_tls *tls);
void zkl_tls_sent(struct zkl_tls *tls, size_t size);

/* Once it is OPEN. "TLSv1.3", and the cipher as OpenSSL calls it. */
const char *zkl_tls_version(const struct zkl_tls *tls);
const char *zkl_tls_cipher(const struct zkl_tls *tls);
bool zkl_tls_was_resumed(const struct zkl_tls *tls);

/* The subject of the certificate that the peer has shown and that was checked, as Java's
 * X500Principal.getName() writes it, which is the id of ZooKeeper's scheme x509: "CN=app,O=Example". Its
 * length without the zero; 0: there is none; `size`: it does not fit. */
size_t zkl_tls_subject(const struct zkl_tls *tls, char *text, size_t size);

/* When the certificate expires that the peer has shown, right or not, in seconds since 1970; 0: it has
 * shown none yet. Known before the handshake is done, and also where that fails. `is_near` is as in
 * zkl_tls_date. */
int64_t zkl_tls_expires(const struct zkl_tls *tls, bool *is_near);

/* When the certificate of this context expires, in seconds since 1970; 0: it has none. */
int64_t zkl_tls_context_expires(const struct zkl_tls_context *context);

/* Finds the dates of a server's port. `calling` is the context of a member's outgoing connections, or
 * NULL. `now` is in seconds since 1970. Without memory, `dates` stays as it is. */
void zkl_tls_find_dates(struct zkl_tls_context *accepting, struct zkl_tls_context *calling,
                        int64_t now, struct zkl_tls_dates *dates);
/* If the handshake has verified a peer, or failed on a date, its CA and CRL count from now on. */
void zkl_tls_note_peer(struct zkl_tls_context *accepting, const struct zkl_tls *tls);

#ifdef __cplusplus
}
#endif

#endif
