/* The connection of the keepalive thread. It does what session/{tcp,local,tls,login}.lua do for the
 * program, but it starts no local server. */
#define _POSIX_C_SOURCE 200809L

#include "lua/keepalive_link.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "client/handover.h"
#include "lua/binding.h"
#include "lua/lookup.h"

#ifndef SOCK_CLOEXEC /* macOS */
#define SOCK_CLOEXEC 0
#endif

enum {
    NAME_SIZE = 4096 + 16,
    READ_SIZE = 4096,
    REMEMBERED_DIAL_MS = 500, /* as in session/tcp.lua */
    BUSY_POLL_MS = 5          /* for the threads of a lookup and of Kerberos */
};

enum stage {
    CLOSED,     /* until CONNECT */
    PAUSED,     /* until not_before_ms */
    RESOLVING,  /* until the lookup ends */
    CONNECTING, /* until the socket is writable, or dial_until_ms */
    SECURING,   /* until the TLS handshake, if any, is done and the link is attached */
    ATTACHED    /* until it fails, or DISCONNECT */
};

struct zkl_keepalive_link {
    const struct zkl_access *access;
    struct zkl_client *client;
    enum stage stage;
    uint32_t number; /* from CONNECT to DISCONNECT, otherwise 0 */
    bool is_probe;
    size_t endpoint;
    int64_t not_before_ms;
    char name[NAME_SIZE];
    const char *host; /* in `name`; NULL for local: */
    uint16_t port;
    struct zkl_lookup *lookup;   /* until it has ended */
    struct zkl_lookup *resolved; /* that one, or the last known addresses */
    size_t tried;                /* of its addresses */
    int64_t dial_until_ms;
    int socket;
    struct zkl_tls *tls;
    struct zkl_sasl *sasl;
    bool is_stepping; /* the client waits for the result of `sasl` */
    char *trouble;
};

/* --- ending ------------------------------------------------------------------- */

static void close_socket(struct zkl_keepalive_link *link)
{
    if (link->socket < 0) return;
    shutdown(link->socket, SHUT_RDWR); /* a forked child may have a copy */
    close(link->socket);
    link->socket = -1;
}

static void close_link(struct zkl_keepalive_link *link)
{
    close_socket(link);
    zkl_lookup_release(link->lookup);
    zkl_lookup_release(link->resolved);
    zkl_tls_free(link->tls);
    zkl_sasl_free(link->sasl);
    link->lookup = link->resolved = NULL;
    link->tls = NULL;
    link->sasl = NULL;
    link->is_stepping = false;
    link->stage = CLOSED;
}

static void note(struct zkl_keepalive_link *link, const char *why)
{
    struct zkl_slice name = zkl_client_endpoint(link->client, link->endpoint);
    snprintf(link->trouble, ZKL_TROUBLE_SIZE, "%.*s: %s", (int)name.size, (const char *)name.base,
             why);
}

static void fail(struct zkl_keepalive_link *link, const char *why, int64_t now_ms)
{
    note(link, why);
    close_link(link);
    zkl_client_disconnected(link->client, link->number, now_ms);
}

/* --- connecting --------------------------------------------------------------- */

static bool dial(struct zkl_keepalive_link *link, const void *address, socklen_t size)
{
    const struct sockaddr *peer = address;
    const int on = 1;
    link->socket = socket(peer->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (link->socket < 0) return false;
    fcntl(link->socket, F_SETFD, FD_CLOEXEC);
    fcntl(link->socket, F_SETFL, O_NONBLOCK);
    if (link->host != NULL) setsockopt(link->socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (zkl_isolate_descriptor(link->socket) &&
        (connect(link->socket, peer, size) == 0 || errno == EINPROGRESS)) {
        link->stage = CONNECTING;
        return true;
    }
    close_socket(link);
    return false;
}

/* Goes through the directory's descriptor, as scheduler/uv_directory.lua does. */
static bool dial_local(struct zkl_keepalive_link *link, const char *path)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    struct stat about;
    int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0) return false;
    snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/sock", directory);
    bool ok = fstat(directory, &about) == 0 && zkl_trust_directory(&about) == ZKL_TRUSTED &&
              dial(link, &address, sizeof address);
    close(directory);
    return ok;
}

static void dial_next(struct zkl_keepalive_link *link, int64_t now_ms)
{
    size_t count = 0, first = zkl_client_endpoint_ordinal(link->client, link->endpoint);
    if (link->resolved != NULL) zkl_lookup_result(link->resolved, &count);
    while (link->tried < count) {
        const struct addrinfo *at = zkl_lookup_address(link->resolved, first + link->tried++,
                                                       link->access->rotation);
        union {
            struct sockaddr_in v4;
            struct sockaddr_in6 v6;
        } address;
        if (at->ai_addrlen > sizeof address) continue;
        memcpy(&address, at->ai_addr, at->ai_addrlen);
        *(at->ai_family == AF_INET ? &address.v4.sin_port
                                   : &address.v6.sin6_port) = htons(link->port);
        if (dial(link, &address, at->ai_addrlen)) return;
    }
    fail(link, count == 0 && link->host != NULL ? "cannot resolve host name" : "cannot connect",
         now_ms);
}

/* An endpoint is "local:DIR" or "[tls:]HOST:PORT", as session/connect_string.lua writes it. */
static void begin(struct zkl_keepalive_link *link, int64_t now_ms)
{
    struct zkl_slice name = zkl_client_endpoint(link->client, link->endpoint);
    snprintf(link->name, sizeof link->name, "%.*s", (int)name.size, (const char *)name.base);
    link->host = NULL;
    link->dial_until_ms = ZKL_NEVER;
    if (strncmp(link->name, "local:", strlen("local:")) == 0) {
        if (!dial_local(link, link->name + strlen("local:"))) fail(link, "cannot connect", now_ms);
        return;
    }
    char *host = link->name + (link->access->tls != NULL ? strlen("tls:") : 0);
    char *colon = strrchr(host, ':');
    if (colon != NULL) {
        bool has_brackets = *host == '[';
        link->port = (uint16_t)strtoul(colon + 1, NULL, 10);
        colon[has_brackets ? -1 : 0] = '\0';
        link->host = has_brackets ? host + 1 : host;
        link->lookup = zkl_lookup_server(link->host, false);
    }
    link->stage = RESOLVING;
    if (link->lookup == NULL) fail(link, "cannot resolve host name", now_ms);
}

static void finish_lookup(struct zkl_keepalive_link *link, int64_t now_ms)
{
    enum zkl_lookup_state state = zkl_lookup_poll(link->lookup, link->client, &link->resolved);
    if (state == ZKL_LOOKUP_PENDING) return;
    if (state != ZKL_LOOKUP_SLOW) {
        zkl_lookup_release(link->lookup);
        link->lookup = NULL;
    }
    link->dial_until_ms = state == ZKL_LOOKUP_ENDED ? ZKL_NEVER : now_ms + REMEMBERED_DIAL_MS;
    link->tried = 0;
    dial_next(link, now_ms);
}

/* A lookup that was slow may have another address by now. */
static void leave_silent_address(struct zkl_keepalive_link *link, int64_t now_ms)
{
    if (link->lookup == NULL) {
        fail(link, "no response", now_ms);
        return;
    }
    close_socket(link);
    zkl_lookup_release(link->resolved);
    link->resolved = NULL;
    link->stage = RESOLVING;
}

static void finish_dial(struct zkl_keepalive_link *link, int64_t now_ms)
{
    const struct zkl_access *access = link->access;
    struct pollfd writable = { link->socket, POLLOUT, 0 };
    int error = 0;
    socklen_t size = sizeof error;
    if (poll(&writable, 1, 0) <= 0) {
        if (now_ms >= link->dial_until_ms) leave_silent_address(link, now_ms);
        return;
    }
    if (getsockopt(link->socket, SOL_SOCKET, SO_ERROR, &error, &size) != 0 || error != 0) {
        close_socket(link);
        dial_next(link, now_ms);
        return;
    }
    link->stage = SECURING;
    if (access->tls == NULL) return;
    char message[ZKL_TLS_MESSAGE_SIZE];
    /* or the files that were loaded before */
    (void)zkl_tls_context_refresh(access->tls, false, message);
    const char *peer = access->server_name ? access->server_name : link->host;
    link->tls = zkl_tls_new(access->tls, peer);
    if (link->tls == NULL) fail(link, zkl_tls_new_error(peer), now_ms);
}

/* --- bytes -------------------------------------------------------------------- */

static bool would_block(void)
{
    return errno == EAGAIN || errno == EINTR;
}

static bool feed(struct zkl_keepalive_link *link, const uint8_t *bytes, size_t size, int64_t now_ms)
{
    if (link->stage != ATTACHED) return size == 0; /* a server never speaks first */
    return zkl_client_feed(link->client, link->number, bytes, size, now_ms) == ZKL_OK;
}

static void receive(struct zkl_keepalive_link *link, int64_t now_ms)
{
    uint8_t bytes[READ_SIZE], plain[READ_SIZE];
    ssize_t count = recv(link->socket, bytes, sizeof bytes, 0);
    size_t size = count > 0 ? (size_t)count : 0;
    bool is_open = count > 0 || (count < 0 && would_block());
    if (link->tls == NULL) {
        is_open = feed(link, bytes, size, now_ms) && is_open;
    } else {
        zkl_tls_feed(link->tls, (struct zkl_slice) { bytes, size });
        while ((size = zkl_tls_read(link->tls, plain, sizeof plain)) > 0) {
            is_open = feed(link, plain, size, now_ms) && is_open;
        }
        is_open = is_open && zkl_tls_state(link->tls) != ZKL_TLS_ENDED;
    }
    if (link->tls != NULL && zkl_tls_state(link->tls) == ZKL_TLS_FAILED) {
        fail(link, zkl_tls_error(link->tls), now_ms);
    } else if (!is_open) {
        fail(link, "connection lost", now_ms);
    }
}

/* Returns whether bytes are left over. */
static bool transmit(struct zkl_keepalive_link *link, int64_t now_ms)
{
    for (;;) {
        struct zkl_slice bytes = zkl_client_output(link->client, link->number);
        if (link->tls != NULL) {
            size_t taken = bytes.size > 0 ? zkl_tls_write(link->tls, bytes) : 0;
            zkl_client_sent(link->client, link->number, taken, now_ms);
            bytes = zkl_tls_output(link->tls);
        }
        if (bytes.size == 0) return false;
        ssize_t count = send(link->socket, bytes.base, bytes.size, 0); /* SIGPIPE is blocked */
        if (count < 0 && would_block()) return true;
        if (count < 0) {
            fail(link, "connection lost", now_ms);
            return false;
        }
        if (link->tls != NULL) {
            zkl_tls_sent(link->tls, (size_t)count);
        } else {
            zkl_client_sent(link->client, link->number, (size_t)count, now_ms);
        }
    }
}

/* --- SASL --------------------------------------------------------------------- */

static void begin_step(struct zkl_keepalive_link *link, const struct zkl_event *event,
                       int64_t now_ms)
{
    const struct zkl_access *access = link->access;
    char message[ZKL_SASL_MESSAGE_SIZE] = "the server does not support SASL";
    bool is_unsupported = event->round == 1 && event->token.base == NULL;
    if (event->round == 0) {
        struct zkl_sasl_options options = access->sasl;
        options.host = link->host;
        link->sasl = zkl_sasl_open(access->jaas, access->section, &options, message);
    }
    if (link->sasl == NULL || (is_unsupported && !access->is_login_optional)) {
        fail(link, message, now_ms);
    } else if (is_unsupported || zkl_sasl_state(link->sasl) == ZKL_SASL_DONE) {
        zkl_client_logged_in(link->client, link->number, now_ms);
    } else {
        zkl_sasl_begin(link->sasl, event->token);
        link->is_stepping = true;
    }
}

static void finish_step(struct zkl_keepalive_link *link, int64_t now_ms)
{
    if (zkl_sasl_is_busy(link->sasl)) return;
    link->is_stepping = false;
    enum zkl_sasl_state state = zkl_sasl_state(link->sasl);
    struct zkl_slice token = zkl_sasl_token(link->sasl);
    if (state >= ZKL_SASL_FAILED) {
        fail(link, zkl_sasl_error(link->sasl), now_ms);
    } else if (state == ZKL_SASL_DONE && token.base == NULL) {
        zkl_client_logged_in(link->client, link->number, now_ms);
    } else if (zkl_client_login(link->client, link->number, token, now_ms) != ZKL_OK) {
        fail(link, "out of memory", now_ms);
    }
}

/* --- the interface ------------------------------------------------------------ */

struct zkl_keepalive_link *zkl_keepalive_link_new(const struct zkl_access *access,
                                                  struct zkl_client *client,
                                                  char trouble[ZKL_TROUBLE_SIZE])
{
    struct zkl_keepalive_link *link = calloc(1, sizeof *link);
    if (link == NULL) return NULL;
    link->access = access;
    link->client = client;
    link->trouble = trouble;
    link->socket = -1;
    return link;
}

void zkl_keepalive_link_free(struct zkl_keepalive_link *link)
{
    if (link == NULL) return;
    close_link(link);
    free(link);
}

bool zkl_keepalive_link_obey(struct zkl_keepalive_link *link, const struct zkl_event *event,
                             int64_t now_ms)
{
    if (link->number != (event->kind == ZKL_EVENT_CONNECT ? 0 : event->link)) return false;
    if (event->kind == ZKL_EVENT_CONNECT) {
        link->stage = PAUSED;
        link->number = event->link;
        link->is_probe = event->reason == ZKL_REASON_PROBE;
        link->endpoint = event->endpoint;
        link->not_before_ms = event->not_before_ms;
    } else if (event->kind == ZKL_EVENT_DISCONNECT) {
        if (link->stage != CLOSED || event->detail != NULL) {
            note(link, event->detail != NULL ? event->detail : "no response");
        }
        close_link(link);
        link->number = 0;
    } else if (event->kind == ZKL_EVENT_LOGIN && link->stage == ATTACHED) {
        begin_step(link, event, now_ms);
    }
    return true;
}

bool zkl_keepalive_link_advance(struct zkl_keepalive_link *link, int64_t now_ms)
{
    if (link->stage == PAUSED && now_ms >= link->not_before_ms) begin(link, now_ms);
    if (link->stage == RESOLVING) finish_lookup(link, now_ms);
    if (link->stage == CONNECTING) finish_dial(link, now_ms);
    if (link->stage >= SECURING) receive(link, now_ms);
    if (link->is_stepping) finish_step(link, now_ms);
    bool is_open = link->stage == SECURING &&
                   (link->tls == NULL || zkl_tls_state(link->tls) == ZKL_TLS_OPEN);
    if (is_open && link->is_probe) zkl_keepalive_link_attach(link, now_ms);
    return is_open && !link->is_probe;
}

void zkl_keepalive_link_attach(struct zkl_keepalive_link *link, int64_t now_ms)
{
    link->stage = ATTACHED;
    zkl_client_connected(link->client, link->number, now_ms);
}

int64_t zkl_keepalive_link_flush(struct zkl_keepalive_link *link, struct pollfd *wanted,
                                 int64_t now_ms)
{
    bool wants_output = link->stage >= SECURING ? transmit(link, now_ms) : true;
    *wanted = (struct pollfd) { link->socket, wants_output ? POLLIN | POLLOUT : POLLIN, 0 };
    if (link->stage == PAUSED) return link->not_before_ms;
    if (link->stage == CONNECTING) return link->dial_until_ms;
    return link->stage == RESOLVING || link->is_stepping ? now_ms + BUSY_POLL_MS : ZKL_NEVER;
}
