#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/admin/web.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/list.h"
#include "http/http.h"
#include "uv/admin/web_tls.h"
#include "uv/common/log.h"
#include "uv/common/peer.h"
#include "zklua/server.h"

enum {
    INPUT_SIZE = 4096,
    HEAD_SIZE = 768,
    SUBJECT_SIZE = 1024, /* longer than any identity */
    LINGER_MS = 2000,    /* for a visitor to take the last answer and to hang up */
    SWEEP_MS = 500,
    TLS_HANDSHAKE = 22 /* the first byte from a TLS client */
};

#define BAD_REQUEST "This is no request that could be answered.\n"

struct port {
    struct zkl_web *web;
    struct zkl_listeners *listeners;
    unsigned topics;
    struct zkl_tls_context *tls; /* NULL: HTTP only */
    bool takes_plain;
};

struct zkl_web {
    struct zkl_web_options options;
    struct port ports[ZKL_WEB_PORTS_MAX];
    size_t port_count;
    struct zkl_list visitors; /* who has been still for longest first */
    size_t visitor_count, download_count;
    uv_timer_t timer; /* runs while there is a visitor, or one that could not be let in */
    size_t open_count; /* handles, until the loop has closed them */
    bool paused, closing;
};

enum state {
    ASKS,
    WAITS, /* for its answer to be made */
    READS, /* the answer */
    LEAVES /* has all, and is to hang up */
};

struct visitor {
    struct zkl_list link;
    const struct port *port;
    uv_tcp_t socket;
    struct zkl_peer peer;
    struct zkl_http *http;
    struct zkl_tls *tls; /* NULL: plaintext */
    bool has_spoken;
    enum state state;
    int64_t since_ms; /* it is in this state */
    bool listens;     /* its bytes are read */
    int refused;      /* the status with which its connection ends; 0: it goes on */
    bool stays;       /* behind this answer */
    bool is_accepted; /* see zkl_response */
    struct zkl_download *download; /* the rest of the response; NULL: none */
    char head[HEAD_SIZE];
    struct zkl_buffer body;
    uv_write_t write;
    uv_shutdown_t shutdown;
    uint8_t input[INPUT_SIZE];
};

static int64_t now_ms(void)
{
    return (int64_t)(uv_hrtime() / 1000000);
}

static void ask_timer(struct zkl_web *web, uint64_t ms);

/* --- the end ---------------------------------------------------------------------- */

static void on_handle_closed(struct zkl_web *web)
{
    if (--web->open_count == 0 && web->closing) free(web);
}

static void on_visitor_closed(uv_handle_t *handle)
{
    struct visitor *visitor = handle->data;
    struct zkl_web *web = visitor->port->web;
    zkl_http_free(visitor->http);
    zkl_tls_free(visitor->tls);
    zkl_buffer_free(&visitor->body);
    free(visitor);
    on_handle_closed(web);
}

static void end_download(struct visitor *visitor)
{
    if (visitor->download == NULL) return;
    visitor->port->web->download_count--;
    zkl_download_free(visitor->download);
    visitor->download = NULL;
}

static void cut(struct visitor *visitor)
{
    if (uv_is_closing((uv_handle_t *)&visitor->socket)) return;
    zkl_list_remove(&visitor->link);
    visitor->port->web->visitor_count--;
    end_download(visitor);
    uv_close((uv_handle_t *)&visitor->socket, on_visitor_closed);
}

static void enter(struct visitor *visitor, enum state state)
{
    struct zkl_web *web = visitor->port->web;
    visitor->state = state;
    visitor->since_ms = now_ms();
    zkl_list_remove(&visitor->link);
    zkl_list_push(&web->visitors, &visitor->link);
}

/* --- answers ---------------------------------------------------------------------- */

static const char *reason(int status)
{
    static const struct {
        int status;
        const char *reason;
    } REASONS[] = {
        { 200, "OK" },
        { 400, "Bad Request" },
        { 401, "Unauthorized" },
        { 403, "Forbidden" },
        { 404, "Not Found" },
        { 405, "Method Not Allowed" },
        { 413, "Content Too Large" },
        { 414, "URI Too Long" },
        { 429, "Too Many Requests" },
        { 431, "Request Header Fields Too Large" },
        { 500, "Internal Server Error" },
        { 501, "Not Implemented" },
        { 503, "Service Unavailable" },
        { 505, "HTTP Version Not Supported" },
    };
    for (size_t i = 0; i < sizeof REASONS / sizeof REASONS[0]; i++) {
        if (REASONS[i].status == status) return REASONS[i].reason;
    }
    return "Error";
}

static void go_on(struct visitor *visitor);

static void on_shutdown(uv_shutdown_t *request, int status)
{
    if (status != 0 && status != UV_ECANCELED) cut(request->handle->data);
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer);

static void on_input_wanted(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
    (void)suggested;
    struct visitor *visitor = handle->data;
    *buffer = uv_buf_init((char *)visitor->input, sizeof visitor->input);
}

static void listen_to(struct visitor *visitor, bool on)
{
    uv_stream_t *stream = (uv_stream_t *)&visitor->socket;
    if (on == visitor->listens) return;
    visitor->listens = on;
    if (!on)
        uv_read_stop(stream);
    else if (uv_read_start(stream, on_input_wanted, on_read) != 0)
        cut(visitor);
}

/* Whether a part of the response has not been handed to the socket yet. */
static bool has_more(const struct visitor *visitor)
{
    return visitor->download != NULL && zkl_download_left(visitor->download) > 0;
}

static zkl_chunk_fn send_chunk;

static void on_written(uv_write_t *request, int status)
{
    struct visitor *visitor = request->handle->data;
    if (uv_is_closing((uv_handle_t *)&visitor->socket)) return;
    zkl_buffer_clear(&visitor->body);
    if (!has_more(visitor)) end_download(visitor);
    if (status != 0) {
        cut(visitor);
    } else if (visitor->download != NULL) {
        if (!zkl_download_read(visitor->download, send_chunk, visitor)) cut(visitor);
    } else if (visitor->stays) {
        go_on(visitor);
    } else { /* what it still sends would cost it the answer, if nobody read that */
        enter(visitor, LEAVES);
        if (uv_shutdown(&visitor->shutdown, (uv_stream_t *)&visitor->socket, on_shutdown) == 0) {
            listen_to(visitor, true);
        } else {
            cut(visitor);
        }
    }
}

/* Who does not read a long answer keeps it only until others have got theirs. */
static void make_room(const struct visitor *newest)
{
    struct zkl_list *visitors = &newest->port->web->visitors;
    size_t total = 0;
    for (struct zkl_list *link = visitors->next; link != visitors; link = link->next) {
        total += zkl_buffer_size(&ZKL_LIST_ELEMENT(link, struct visitor, link)->body);
    }
    for (struct zkl_list *link = visitors->next, *next; link != visitors && total > ZKL_ANSWERS_SIZE_MAX;
         link = next) {
        struct visitor *visitor = ZKL_LIST_ELEMENT(link, struct visitor, link);
        size_t size = zkl_buffer_size(&visitor->body);
        next = link->next;
        if (visitor == newest || size == 0 || visitor->download != NULL) continue;
        total -= size;
        cut(visitor);
    }
}

/* Replaces the visitor's body with the records of `head` and `body`. */
static bool encrypt_answer(struct visitor *visitor, struct zkl_slice head, struct zkl_slice body)
{
    struct zkl_buffer records;
    zkl_buffer_init(&records, &visitor->port->web->options.allocator);
    bool ok = zkl_web_tls_encrypt(visitor->tls, head, &records) &&
              zkl_web_tls_encrypt(visitor->tls, body, &records) &&
              (visitor->stays || has_more(visitor) || zkl_web_tls_end(visitor->tls, &records));
    zkl_buffer_free(&visitor->body);
    visitor->body = records;
    return ok;
}

/* Both slices stay valid until on_written. */
static void send_part(struct visitor *visitor, struct zkl_slice head, struct zkl_slice body)
{
    if (visitor->tls != NULL) {
        if (!encrypt_answer(visitor, head, body)) {
            cut(visitor);
            return;
        }
        head.size = 0;
        body = (struct zkl_slice) { zkl_buffer_start(&visitor->body),
                                    zkl_buffer_size(&visitor->body) };
    }
    const uv_buf_t parts[] = {
        uv_buf_init((char *)(uintptr_t)head.base, (unsigned)head.size),
        uv_buf_init((char *)(uintptr_t)body.base, (unsigned)body.size),
    };
    enter(visitor, READS);
    make_room(visitor);
    if (uv_write(&visitor->write, (uv_stream_t *)&visitor->socket, parts, body.size > 0 ? 2 : 1,
                 on_written) != 0) {
        cut(visitor);
    }
}

/* After a read error the client gets fewer bytes than Content-Length, and so notices the failure. */
static void send_chunk(void *user, struct zkl_slice chunk)
{
    if (chunk.size == 0)
        cut(user);
    else
        send_part(user, zkl_text(""), chunk);
}

static void respond(struct visitor *visitor, const struct zkl_response *response, bool with_body)
{
    struct zkl_slice body = { zkl_buffer_start(&visitor->body), zkl_buffer_size(&visitor->body) };
    visitor->download = response->download;
    visitor->port->web->download_count += visitor->download != NULL;
    int64_t length = has_more(visitor) ? zkl_download_left(visitor->download) : (int64_t)body.size;
    snprintf(visitor->head, sizeof visitor->head,
             "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nContent-Length: %lld\r\n%s%s%s"
             "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n"
             "Content-Security-Policy: default-src 'none'; frame-ancestors 'none'\r\n\r\n",
             response->status, reason(response->status), response->type, (long long)length,
             response->headers, response->status == 405 ? "Allow: GET, HEAD, POST\r\n" : "",
             visitor->stays ? "" : "Connection: close\r\n");
    if (!with_body) {
        body.size = 0;
        end_download(visitor);
    }
    send_part(visitor, zkl_text(visitor->head), body);
}

static void refuse(struct visitor *visitor, int status, const char *why)
{
    const struct zkl_response response = { .status = status, .type = "text/plain" };
    zkl_buffer_clear(&visitor->body);
    if (!zkl_buffer_append(&visitor->body, why, strlen(why))) zkl_buffer_clear(&visitor->body);
    respond(visitor, &response, true);
}

/* --- questions ----------------------------------------------------------------------- */

/* A site can give its own name the address of the machine on which it is looked at, and read what only
 * that machine may (DNS rebinding). It cannot do so with an address or localhost. */
static bool is_called_by_address(const struct visitor *visitor)
{
    struct zkl_slice host = zkl_http_header(visitor->http, "host");
    if (host.base == NULL) return true;
    if (host.size > 0 && host.base[0] == '[') return true;
    const uint8_t *colon = memchr(host.base, ':', host.size);
    size_t size = colon != NULL ? (size_t)(colon - host.base) : host.size;
    size_t digits = 0;
    while (digits < size && (host.base[digits] == '.' || (host.base[digits] >= '0' && host.base[digits] <= '9')))
        digits++;
    return digits == size || (size == 9 && memcmp(host.base, "localhost", 9) == 0);
}

static struct zkl_http_credentials read_credentials(const struct visitor *visitor,
                                                    char subject[SUBJECT_SIZE])
{
    struct zkl_http_credentials credentials = {
        .authorization = zkl_http_header(visitor->http, "authorization"),
        .peer = visitor->peer,
        .may_be_web_page = !is_called_by_address(visitor) ||
                           zkl_http_header(visitor->http, "origin").base != NULL,
    };
    if (visitor->tls != NULL) {
        size_t size = zkl_tls_subject(visitor->tls, subject, SUBJECT_SIZE);
        if (size < SUBJECT_SIZE)
            credentials.subject = (struct zkl_slice) { (const uint8_t *)subject, size };
    }
    return credentials;
}

/* false: its answer cannot be made yet. */
static bool answer(struct visitor *visitor, const struct zkl_http_request *request)
{
    const struct zkl_web_options *options = &visitor->port->web->options;
    bool posts = strcmp(request->method, "POST") == 0, heads = strcmp(request->method, "HEAD") == 0;
    visitor->stays = request->keep_alive;
    if (!posts && !heads && strcmp(request->method, "GET") != 0) {
        refuse(visitor, 405, "Ask by GET.\n");
        return true;
    }
    if (zkl_listeners_are_local(visitor->port->listeners) && !is_called_by_address(visitor)) {
        refuse(visitor, 403, "This port is for this machine alone: ask for localhost, or its address.\n");
        return true;
    }
    const uint8_t *query = memchr(request->target.base, '?', request->target.size);
    char subject[SUBJECT_SIZE];
    struct zkl_question question = {
        .path = request->target,
        .topics = visitor->port->topics,
        .may_change = posts && zkl_http_header(visitor->http, "origin").base == NULL,
        .credentials = read_credentials(visitor, subject),
        .tls = visitor->tls,
        .download_count = visitor->port->web->download_count,
    };
    if (query != NULL) {
        question.path.size = (size_t)(query - request->target.base);
        question.query = (struct zkl_slice) { query + 1,
                                              request->target.size - question.path.size - 1 };
    }
    struct zkl_response response = { .status = 200,
                                     .type = "text/plain",
                                     .body = &visitor->body,
                                     .is_accepted = visitor->is_accepted };
    bool is_complete = options->respond(options->user, &question, &response);
    visitor->is_accepted = response.is_accepted && !is_complete;
    if (!is_complete) return false;
    respond(visitor, &response, !heads);
    return true;
}

/* Its oldest question, or the next bytes. */
static void go_on(struct visitor *visitor)
{
    struct zkl_http_request request;
    if (zkl_http_peek(visitor->http, &request)) {
        listen_to(visitor, false);
        if (answer(visitor, &request)) {
            zkl_http_pop(visitor->http);
            return;
        }
        if (visitor->state != WAITS) enter(visitor, WAITS);
        ask_timer(visitor->port->web, ZKL_COMMAND_AGAIN_MS);
    } else if (visitor->refused != 0) {
        listen_to(visitor, false);
        visitor->stays = false;
        refuse(visitor, visitor->refused,
               visitor->refused == 413 ? BAD_REQUEST "No command reads a body, and " ZKL_NO_RESTORE
                                                     ".\n"
                                       : BAD_REQUEST);
    } else {
        if (visitor->state != ASKS) enter(visitor, ASKS);
        listen_to(visitor, true);
    }
}

/* false: the connection must be closed. */
static bool receive(struct visitor *visitor, struct zkl_slice bytes)
{
    const struct port *port = visitor->port;
    if (!visitor->has_spoken && port->tls != NULL &&
        (!port->takes_plain || bytes.base[0] == TLS_HANDSHAKE)) {
        zkl_web_tls_refresh(port->tls, false);
        visitor->tls = zkl_tls_new(port->tls, NULL);
        if (visitor->tls == NULL) return false;
    }
    visitor->has_spoken = true;
    if (visitor->tls != NULL) {
        return zkl_web_tls_receive(visitor->tls, (uv_stream_t *)&visitor->socket, bytes,
                                   visitor->http, &visitor->refused);
    }
    visitor->refused = zkl_http_feed(visitor->http, bytes.base, bytes.size);
    return true;
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer)
{
    struct visitor *visitor = stream->data;
    if (size < 0) {
        cut(visitor);
    } else if (size > 0 && visitor->state == ASKS) {
        if (receive(visitor, (struct zkl_slice) { (const uint8_t *)buffer->base, (size_t)size }))
            go_on(visitor);
        else
            cut(visitor);
    }
}

/* --- time ------------------------------------------------------------------------------- */

static void look_at(struct visitor *visitor)
{
    int64_t limit_ms = visitor->state == LEAVES ? LINGER_MS : visitor->port->web->options.idle_ms;
    bool is_late = now_ms() - visitor->since_ms >= limit_ms;
    if (visitor->state == WAITS && is_late && !visitor->is_accepted) {
        visitor->stays = false;
        refuse(visitor, 503, "Too many ask for so much.\n");
    } else if (visitor->state == WAITS) {
        go_on(visitor);
    } else if (is_late) {
        cut(visitor);
    }
}

/* One answer may end other visitors, wherever they stand. */
static void on_timer(uv_timer_t *timer)
{
    struct zkl_web *web = timer->data;
    struct zkl_list all;
    zkl_list_init(&all);
    zkl_list_join(&all, &web->visitors);
    while (!zkl_list_empty(&all)) {
        struct zkl_list *link = all.next;
        zkl_list_remove(link);
        zkl_list_push(&web->visitors, link);
        look_at(ZKL_LIST_ELEMENT(link, struct visitor, link));
    }
    if (web->paused) {
        web->paused = false;
        for (size_t i = 0; i < web->port_count; i++) zkl_listeners_resume(web->ports[i].listeners);
    }
    if (web->visitor_count > 0) ask_timer(web, SWEEP_MS);
}

/* The earlier one counts. */
static void ask_timer(struct zkl_web *web, uint64_t ms)
{
    if (uv_is_active((uv_handle_t *)&web->timer) && uv_timer_get_due_in(&web->timer) <= ms) return;
    uv_timer_start(&web->timer, on_timer, ms, 0);
}

/* --- who comes ---------------------------------------------------------------------------- */

static bool let_in(const struct port *port, int socket)
{
    struct zkl_web *web = port->web;
    struct visitor *visitor = calloc(1, sizeof *visitor);
    if (visitor == NULL) return false;
    visitor->port = port;
    visitor->http = zkl_http_new(&web->options.allocator, ZKL_VISITOR_HEAD_MAX, ZKL_VISITOR_BODY_MAX);
    if (visitor->http == NULL || uv_tcp_init(web->options.loop, &visitor->socket) != 0) {
        zkl_http_free(visitor->http);
        free(visitor);
        return false;
    }
    zkl_buffer_init(&visitor->body, &web->options.allocator);
    zkl_list_init(&visitor->link);
    visitor->socket.data = visitor;
    web->open_count++;
    web->visitor_count++;
    enter(visitor, ASKS);
    ask_timer(web, SWEEP_MS);
    if (uv_tcp_open(&visitor->socket, socket) != 0) {
        cut(visitor);
        return false;
    }
    uv_tcp_nodelay(&visitor->socket, 1);
    if (zkl_tcp_peer(&visitor->socket, &visitor->peer))
        go_on(visitor);
    else
        cut(visitor);
    return true;
}

/* Backups are spared, so that unauthenticated connections cannot abort them. They are few. */
static struct visitor *longest_idle(const struct zkl_web *web)
{
    for (struct zkl_list *link = web->visitors.next;; link = link->next) {
        ZKL_ASSERT(link != &web->visitors);
        struct visitor *visitor = ZKL_LIST_ELEMENT(link, struct visitor, link);
        if (!visitor->is_accepted && visitor->download == NULL) return visitor;
    }
}

static void on_waiting(struct zkl_listener *listener, void *user)
{
    const struct port *port = user;
    struct zkl_web *web = port->web;
    int socket = zkl_listener_accept(listener);
    if (socket == UV_EAGAIN) return;
    if (socket < 0) { /* no descriptor is left: the next second may have one */
        web->paused = true;
        for (size_t i = 0; i < web->port_count; i++) zkl_listeners_pause(web->ports[i].listeners);
        ask_timer(web, SWEEP_MS);
        return;
    }
    if (web->visitor_count == ZKL_VISITORS_MAX) cut(longest_idle(web));
    if (!let_in(port, socket)) close(socket);
}

static void on_timer_closed(uv_handle_t *handle)
{
    on_handle_closed(handle->data);
}

void zkl_web_close(struct zkl_web *web)
{
    web->closing = true;
    for (size_t i = 0; i < web->port_count; i++) {
        zkl_listeners_close(web->ports[i].listeners);
        zkl_tls_context_free(web->ports[i].tls);
    }
    while (!zkl_list_empty(&web->visitors)) {
        cut(ZKL_LIST_ELEMENT(web->visitors.next, struct visitor, link));
    }
    uv_close((uv_handle_t *)&web->timer, on_timer_closed);
}

static bool open_port(struct zkl_web *web, const struct zkl_web_port *options,
                      struct zkl_listener_error *error)
{
    struct zkl_listeners *listeners =
        zkl_listeners_bind(web->options.loop, &options->address, 1, error);
    if (listeners == NULL) return false;
    struct port *port = &web->ports[web->port_count++];
    *port = (struct port) { .web = web, .listeners = listeners, .topics = options->topics };
    port->takes_plain = options->takes_plain;
    if (options->tls.cert != NULL) {
        char why[ZKL_TLS_MESSAGE_SIZE];
        port->tls = zkl_tls_context_new(&options->tls, why);
        if (port->tls == NULL) {
            snprintf(error->text, sizeof error->text, "%.60s: %.440s", options->address, why);
            return false;
        }
    }
    return zkl_listeners_open(listeners, ZKL_VISITORS_MAX, on_waiting, port, error) == 0;
}

struct zkl_web *zkl_web_new(const struct zkl_web_options *options, struct zkl_listener_error *error)
{
    struct zkl_web *web = calloc(1, sizeof *web);
    if (web == NULL || uv_timer_init(options->loop, &web->timer) != 0) {
        snprintf(error->text, sizeof error->text, "out of memory");
        free(web);
        return NULL;
    }
    web->options = *options;
    web->timer.data = web;
    web->open_count = 1;
    zkl_list_init(&web->visitors);
    for (size_t i = 0; i < options->port_count; i++) {
        if (open_port(web, &options->ports[i], error)) continue;
        zkl_web_close(web);
        return NULL;
    }
    return web;
}

void zkl_web_refresh_tls(struct zkl_web *web)
{
    for (size_t i = 0; i < web->port_count; i++) {
        if (web->ports[i].tls != NULL) zkl_web_tls_refresh(web->ports[i].tls, true);
    }
}

void zkl_web_describe(const struct zkl_web *web, char *text, size_t size)
{
    size_t used = 0;
    for (size_t i = 0; i < web->port_count && used + 2 < size; i++) {
        if (i > 0) used += (size_t)snprintf(text + used, size - used, ", ");
        zkl_listeners_describe(web->ports[i].listeners, text + used, size - used);
        used += strlen(text + used);
    }
}
