/* One connection: OpenSSL between two pieces of memory, of which one is the caller's. */
#define _POSIX_C_SOURCE 200809L /* strdup */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tls/internal.h"

/* One write of ours, or what a step of a handshake says, has room behind the limit. */
enum { OUTPUT_KEPT = 1024, OUTPUT_SLACK = 128 * 1024 };

/* What a record begins with, in a handshake. */
enum { ALERT = 21, HANDSHAKE = 22 };

struct zkl_tls {
    SSL *ssl;
    enum zkl_tls_state state;
    bool is_server, heard;
    bool resolves_names, needs_address_check;
    struct zkl_slice input; /* the caller's */
    uint8_t *output;
    size_t room, used, sent;
    unsigned host_flags;
    const char *const *hosts; /* of a server's clients; NULL: any */
    char *peer;
    const char *cause; /* see zkl_tls_cause */
    char reason[ZKL_TLS_MESSAGE_SIZE];
};

/* ---- What OpenSSL takes for a socket. */

static int on_read(BIO *bio, char *to, int size)
{
    struct zkl_tls *tls = openssl.BIO_get_data(bio);
    size_t count = tls->input.size < (size_t)size ? tls->input.size : (size_t)size;
    openssl.BIO_clear_flags(bio, BIO_FLAGS_RWS | BIO_FLAGS_SHOULD_RETRY);
    if (count == 0) {
        openssl.BIO_set_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY);
        return -1;
    }
    memcpy(to, tls->input.base, count);
    tls->input.base += count;
    tls->input.size -= count;
    return (int)count;
}

static int on_write(BIO *bio, const char *from, int size)
{
    struct zkl_tls *tls = openssl.BIO_get_data(bio);
    size_t needed = tls->used + (size_t)size;
    openssl.BIO_clear_flags(bio, BIO_FLAGS_RWS | BIO_FLAGS_SHOULD_RETRY);
    if (needed > ZKL_TLS_OUTPUT_MAX + OUTPUT_SLACK) {
        snprintf(tls->reason, sizeof(tls->reason),
                 "peer keeps sending TLS requests without reading the responses");
        return -1;
    }
    if (needed > tls->room) {
        size_t room = tls->room > 0 ? tls->room : OUTPUT_KEPT;
        while (room < needed) room *= 2;
        uint8_t *larger = realloc(tls->output, room);
        if (larger == NULL) {
            snprintf(tls->reason, sizeof(tls->reason), "cannot respond to the peer: out of memory");
            return -1;
        }
        tls->output = larger;
        tls->room = room;
    }
    memcpy(tls->output + tls->used, from, (size_t)size);
    tls->used += (size_t)size;
    return size;
}

static long on_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *method;

bool zkl_tls_prepare(void)
{
    if (method != NULL) return true;
    method = openssl.BIO_meth_new(BIO_TYPE_SOURCE_SINK, "zklua");
    return method != NULL && openssl.BIO_meth_set_read(method, on_read) == 1 &&
           openssl.BIO_meth_set_write(method, on_write) == 1 &&
           openssl.BIO_meth_set_ctrl(method, on_control) == 1;
}

static BIO *new_socket(struct zkl_tls *tls)
{
    BIO *bio = openssl.BIO_new(method);
    if (bio == NULL) return NULL;
    openssl.BIO_set_data(bio, tls);
    openssl.BIO_set_init(bio, 1);
    return bio;
}

/* OpenSSL 4 rejects the syntax of some names that resolve, such as "a". */
static int is_host(const char *name, size_t size)
{
    return name != NULL && size > 0;
}

/* ---- Making and ending. */

/* Sends the name, and has it checked. */
static bool expect(struct zkl_tls *tls, const char *peer, bool is_checked)
{
    tls->peer = strdup(peer);
    if (tls->peer == NULL) return false;
    tls->peer[strcspn(tls->peer, "%")] = '\0'; /* fe80::1%eth0 */
    size_t size = strlen(tls->peer);
    if (size == 0) return false; /* OpenSSL would take it for no name to check */
    if (size > 1 && tls->peer[size - 1] == '.') tls->peer[size - 1] = '\0';
    X509_VERIFY_PARAM *checks = openssl.SSL_get0_param(tls->ssl);
    bool is_address = openssl.X509_VERIFY_PARAM_set1_ip_asc(checks, tls->peer) == 1;
    if (!is_address) {
        openssl.SSL_ctrl(tls->ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
                         tls->peer);
        openssl.X509_VERIFY_PARAM_set_hostflags(checks, tls->host_flags);
        if (openssl.set_host_syntax != NULL) openssl.set_host_syntax(checks, is_host);
        if (is_checked && openssl.X509_VERIFY_PARAM_set1_host(checks, tls->peer, 0) != 1)
            return false;
    }
    return true;
}

struct zkl_tls *zkl_tls_new(struct zkl_tls_context *context, const char *peer)
{
    struct zkl_tls *tls = calloc(1, sizeof(*tls));
    if (tls == NULL) return NULL;
    tls->is_server = zkl_tls_context_is_server(context);
    tls->host_flags = zkl_tls_context_host_flags(context);
    tls->hosts = tls->is_server ? zkl_tls_context_hosts(context) : NULL;
    tls->resolves_names = zkl_tls_context_options(context)->resolves_names;
    tls->ssl = openssl.SSL_new(zkl_tls_context_current(context));
    BIO *bio = tls->ssl != NULL ? new_socket(tls) : NULL;
    if (bio == NULL || openssl.SSL_set_ex_data(tls->ssl, 0, tls) != 1) {
        openssl.BIO_free(bio);
        zkl_tls_free(tls);
        return NULL;
    }
    openssl.SSL_set_bio(tls->ssl, bio, bio);
    if (tls->is_server) {
        openssl.SSL_set_accept_state(tls->ssl);
    } else {
        openssl.SSL_set_connect_state(tls->ssl);
    }
    if (peer != NULL && !expect(tls, peer, zkl_tls_context_checks(context))) {
        zkl_tls_free(tls);
        return NULL;
    }
    return tls;
}

const char *zkl_tls_new_error(const char *peer)
{
    bool is_empty = peer != NULL && strcspn(peer, "%") == 0;
    return is_empty ? "cannot start TLS: the host name to verify is empty" : "out of memory";
}

void zkl_tls_free(struct zkl_tls *tls)
{
    if (tls == NULL) return;
    if (tls->ssl != NULL) {
        /* Else its session would count as broken, and with it that of who has resumed it. */
        openssl.SSL_set_shutdown(tls->ssl, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
        openssl.SSL_free(tls->ssl);
    }
    free(tls->output);
    free(tls->peer);
    free(tls);
}

void zkl_tls_resume(struct zkl_tls *tls, const struct zkl_tls *earlier)
{
    /* Other files, other rules: what was right for those may be wrong for these. */
    if (openssl.SSL_get_SSL_CTX(tls->ssl) != openssl.SSL_get_SSL_CTX(earlier->ssl)) return;
    SSL_SESSION *session = openssl.SSL_get1_session(earlier->ssl);
    if (session == NULL) return;
    X509 *shown = openssl.SSL_SESSION_get0_peer(session);
    if (openssl.SSL_SESSION_is_resumable(session) && shown != NULL &&
        openssl.X509_cmp_current_time(openssl.X509_get0_notAfter(shown)) > 0) {
        openssl.SSL_set_session(tls->ssl, session);
    }
    openssl.SSL_SESSION_free(session);
}

/* ---- Bytes. */

/* What a call of OpenSSL's that has done nothing means. */
static void judge(struct zkl_tls *tls, int result)
{
    int error = openssl.SSL_get_error(tls->ssl, result);
    if (error == SSL_ERROR_WANT_READ) return;
    if (error == SSL_ERROR_ZERO_RETURN && tls->state != ZKL_TLS_HANDSHAKE) {
        tls->state = ZKL_TLS_ENDED;
        return;
    }
    if (error == SSL_ERROR_ZERO_RETURN) {
        snprintf(tls->reason, sizeof(tls->reason),
                 "connection closed by peer during the TLS handshake");
    }
    tls->state = ZKL_TLS_FAILED;
    if (tls->reason[0] == '\0') {
        if (ERR_GET_REASON(openssl.ERR_peek_error()) ==
            SSL_AD_REASON_OFFSET + TLS13_AD_CERTIFICATE_REQUIRED)
            tls->cause = "certificate_required";
        zkl_tls_explain(tls->is_server, tls->reason);
    }
    openssl.ERR_clear_error();
}

void zkl_tls_feed(struct zkl_tls *tls, struct zkl_slice records)
{
    ZKL_ASSERT(tls->input.size == 0 || tls->state >= ZKL_TLS_ENDED);
    tls->input = records;
    if (tls->heard || records.size == 0) return;
    tls->heard = true;
    if (records.base[0] != HANDSHAKE && records.base[0] != ALERT) {
        tls->state = ZKL_TLS_FAILED;
        snprintf(tls->reason, sizeof(tls->reason), "peer is not using TLS");
    }
}

size_t zkl_tls_read(struct zkl_tls *tls, uint8_t *to, size_t size)
{
    int result;
    if (tls->state >= ZKL_TLS_ENDED) {
        tls->input.size = 0;
        return 0;
    }
    openssl.ERR_clear_error(); /* the host may have left some */
    if (tls->state == ZKL_TLS_HANDSHAKE) {
        result = openssl.SSL_do_handshake(tls->ssl);
        if (result != 1) {
            judge(tls, result);
            return 0;
        }
        tls->state = ZKL_TLS_OPEN;
    }
    result = openssl.SSL_read(tls->ssl, to, size < INT32_MAX ? (int)size : INT32_MAX);
    if (result > 0) return (size_t)result;
    judge(tls, result);
    return 0;
}

size_t zkl_tls_write(struct zkl_tls *tls, struct zkl_slice bytes)
{
    size_t taken = 0;
    if (tls->state != ZKL_TLS_OPEN && tls->state != ZKL_TLS_ENDED) return 0;
    openssl.ERR_clear_error();
    while (taken < bytes.size && tls->used - tls->sent < ZKL_TLS_OUTPUT_MAX) {
        size_t left = bytes.size - taken;
        int result = openssl.SSL_write(tls->ssl, bytes.base + taken,
                                       left < INT32_MAX ? (int)left : INT32_MAX);
        if (result <= 0) {
            judge(tls, result);
            break;
        }
        taken += (size_t)result;
    }
    return taken;
}

void zkl_tls_end(struct zkl_tls *tls)
{
    if (tls->state != ZKL_TLS_OPEN && tls->state != ZKL_TLS_ENDED) return;
    openssl.SSL_shutdown(tls->ssl);
    openssl.ERR_clear_error();
}

struct zkl_slice zkl_tls_output(const struct zkl_tls *tls)
{
    if (tls->output == NULL) return (struct zkl_slice) { NULL, 0 };
    return (struct zkl_slice) { tls->output + tls->sent, tls->used - tls->sent };
}

void zkl_tls_sent(struct zkl_tls *tls, size_t size)
{
    ZKL_ASSERT(size <= tls->used - tls->sent);
    tls->sent += size;
    if (tls->sent < tls->used) return;
    tls->sent = tls->used = 0;
    if (tls->room > OUTPUT_KEPT) {
        free(tls->output);
        tls->output = NULL;
        tls->room = 0;
    }
}

/* ---- What there is to know. */

enum zkl_tls_state zkl_tls_state(const struct zkl_tls *tls)
{
    return tls->state;
}

const char *zkl_tls_error(const struct zkl_tls *tls)
{
    return tls->reason;
}

const char *zkl_tls_cause(const struct zkl_tls *tls)
{
    return tls->cause;
}

void zkl_tls_set_cause(struct zkl_tls *tls, const char *cause)
{
    tls->cause = cause;
}

const char *zkl_tls_peer(const struct zkl_tls *tls)
{
    return tls->peer != NULL ? tls->peer : "an allowed host";
}

enum zkl_tls_match zkl_tls_match_peer(struct zkl_tls *tls, X509 *certificate, bool is_mismatch)
{
    const char *const peer[] = { tls->peer, NULL };
    if (is_mismatch && !tls->resolves_names) return ZKL_TLS_NO_MATCH;
    if (!is_mismatch && tls->hosts == NULL) return ZKL_TLS_MATCH;
    enum zkl_tls_match match = zkl_tls_match_hosts(certificate, is_mismatch ? peer : tls->hosts,
                                                   tls->host_flags, !is_mismatch);
    if (match != ZKL_TLS_MATCH_UNKNOWN) return match;
    tls->needs_address_check = tls->resolves_names;
    return tls->resolves_names ? match : ZKL_TLS_NO_MATCH;
}

bool zkl_tls_needs_address_check(const struct zkl_tls *tls)
{
    return tls->needs_address_check;
}

void zkl_tls_describe_mismatch(const struct zkl_tls *tls, char *message)
{
    X509 *certificate = openssl.SSL_get1_peer_certificate(tls->ssl);
    ZKL_ASSERT(certificate != NULL);
    zkl_tls_explain_hosts(certificate, zkl_tls_peer(tls), false, message);
    openssl.X509_free(certificate);
}

bool zkl_tls_is_for_address(const struct zkl_tls *tls, struct zkl_slice address)
{
    X509 *certificate = openssl.SSL_get1_peer_certificate(tls->ssl);
    bool matches = certificate != NULL &&
                   zkl_tls_match_address(certificate, address, tls->host_flags);
    openssl.X509_free(certificate);
    return matches;
}

OPENSSL_STACK *zkl_tls_verified_chain(const struct zkl_tls *tls)
{
    OPENSSL_STACK *chain = (OPENSSL_STACK *)openssl.SSL_get0_verified_chain(tls->ssl);
    long error = openssl.SSL_get_verify_result(tls->ssl);
    if (tls->state == ZKL_TLS_OPEN || tls->state == ZKL_TLS_ENDED) return chain;
    bool ok = (error == X509_V_ERR_CRL_HAS_EXPIRED || error == X509_V_ERR_CERT_HAS_EXPIRED) &&
              zkl_tls_expiry(openssl.OPENSSL_sk_value(chain, 0)) > time(NULL);
    for (int i = 1; ok && i < openssl.OPENSSL_sk_num(chain); i++) { /* OpenSSL did not get so far */
        EVP_PKEY *key = openssl.X509_get0_pubkey(openssl.OPENSSL_sk_value(chain, i));
        ok = openssl.X509_verify(openssl.OPENSSL_sk_value(chain, i - 1), key) == 1;
    }
    openssl.ERR_clear_error();
    return ok ? chain : NULL;
}

char *zkl_tls_reason(struct zkl_tls *tls)
{
    return tls->reason;
}

const char *zkl_tls_version(const struct zkl_tls *tls)
{
    return openssl.SSL_get_version(tls->ssl);
}

const char *zkl_tls_cipher(const struct zkl_tls *tls)
{
    return openssl.SSL_CIPHER_get_name(openssl.SSL_get_current_cipher(tls->ssl));
}

bool zkl_tls_was_resumed(const struct zkl_tls *tls)
{
    return openssl.SSL_session_reused(tls->ssl) == 1;
}

size_t zkl_tls_subject(const struct zkl_tls *tls, char *text, size_t size)
{
    X509 *shown = openssl.SSL_get1_peer_certificate(tls->ssl);
    if (shown == NULL) return 0;
    size_t used = 0;
    if (openssl.SSL_get_verify_result(tls->ssl) == X509_V_OK) {
        used = zkl_tls_write_subject(openssl.X509_get_subject_name(shown), text, size);
    }
    openssl.X509_free(shown);
    return used;
}

int64_t zkl_tls_expires(const struct zkl_tls *tls, bool *is_near)
{
    X509 *shown = openssl.SSL_get1_peer_certificate(tls->ssl);
    int64_t expires = zkl_tls_expiry(shown);
    *is_near = expires != 0 &&
               zkl_tls_is_near(ZKL_TLS_CERTIFICATE, openssl.X509_get0_notBefore(shown), expires,
                               time(NULL));
    openssl.X509_free(shown);
    return expires;
}
