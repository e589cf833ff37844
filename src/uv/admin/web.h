/* HTTP for whoever watches a server: ports beside those of clients, few connections, one request of each at a
 * time. What there is to read is admin.c's.
 *
 * A visitor has a fixed time for each request and each answer, however busily it sends single bytes; who is
 * one too many takes the place of the one that has been still for longest, so that nobody locks out others.
 * A backup keeps its place, and has that time for each chunk of its download. */
#ifndef ZKLUA_UV_WEB_H
#define ZKLUA_UV_WEB_H

#include <uv.h>

#include "base/buffer.h"
#include "server/requests/snapshot_access.h"
#include "uv/admin/download.h"
#include "uv/common/listen.h"
#include "zklua/tls.h"

#define ZKL_VISITORS_MAX 32
#define ZKL_VISITOR_HEAD_MAX (8 * 1024)
#define ZKL_VISITOR_BODY_MAX 1024 /* of a POST, which nobody reads */
#define ZKL_ANSWERS_SIZE_MAX (16 * 1024 * 1024) /* of all that are not read yet */
#define ZKL_NO_RESTORE                                                                             \
    "the command restore is not supported: stop the server, put the snapshot into an empty "       \
    "version-2 directory under its original name, and start the server"

/* What a port has beside /live and /ready. */
enum zkl_topics { ZKL_TOPIC_COMMANDS = 1, ZKL_TOPIC_METRICS = 2 };
struct zkl_web_port {
    const char *address; /* as in listen.h, but no Unix socket and no "tls:" */
    unsigned topics;
    struct zkl_tls_options tls; /* for HTTPS; without `cert`: none */
    bool takes_plain;           /* HTTP beside HTTPS */
};
#define ZKL_WEB_PORTS_MAX 2

struct zkl_question {
    struct zkl_slice path; /* without what follows '?' */
    unsigned topics;        /* that this port has */
    bool may_change;       /* it is a POST, and no browser sent it for another site */
    struct zkl_slice query; /* what follows '?' */
    struct zkl_http_credentials credentials;
    const struct zkl_tls *tls; /* NULL: plaintext */
    size_t download_count; /* of all connections */
};
struct zkl_response {
    int status;       /* 200 */
    const char *type; /* text/plain */
    struct zkl_buffer *body;
    char headers[192];             /* further lines, each with its CRLF */
    struct zkl_download *download; /* is sent instead of `body`, and then freed */
    /* Set with "not yet", and kept for the next call: work has begun for this request. It is asked
     * again until it has a response, without a timeout, or until zkl_web_close. */
    bool is_accepted;
};
/* false: not yet. It is asked again in a moment, and `body` is empty again. */
typedef bool zkl_respond_fn(void *user, const struct zkl_question *question,
                            struct zkl_response *response);

struct zkl_web_options {
    uv_loop_t *loop;
    struct zkl_allocator allocator;
    const struct zkl_web_port *ports;
    size_t port_count;
    int64_t idle_ms; /* for a request, and for an answer */
    zkl_respond_fn *respond;
    void *user;
};

struct zkl_web;

/* Binds its ports and listens there; visitors are answered once the loop turns. NULL: `error`. */
struct zkl_web *zkl_web_new(const struct zkl_web_options *options, struct zkl_listener_error *error);
/* The loop frees it, once it has closed all of it. */
void zkl_web_close(struct zkl_web *web);
/* "127.0.0.1:8080, 127.0.0.1:7000", as they are bound; of ZKL_ADDRESSES_TEXT_MAX. */
void zkl_web_describe(const struct zkl_web *web, char *text, size_t size);
/* Reloads the TLS files if they have changed. */
void zkl_web_refresh_tls(struct zkl_web *web);

#endif
