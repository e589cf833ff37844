/* One socket and its connection in the core.
 *
 * The core says what a connection wants; this file does it to a socket: reads into the host's one
 * buffer, writes at once what the kernel takes and the rest when it takes more, stops reading
 * when told to. Bytes to write stay the core's until they are sent.
 *
 * The end comes in one of two ways. At once: the socket is closed. After the output, for which
 * there are ZKL_DRAIN_MS: then the socket is shut for writing and read until the peer hangs up or
 * ZKL_LINGER_MS are over, because closing a socket with unread input resets it, and the peer
 * would lose the last answer. A peer that has ended takes no answer, but what it had sent is read:
 * that says when the end has come.
 *
 * With TLS records go to and from the socket, and secure.c stands between them and the core. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */
#define _DEFAULT_SOURCE         /* explicit_bzero */

#include "uv/clients/connection.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "uv/clients/owners.h"
#include "uv/common/peer.h"

bool zkl_host_describe_peer(const struct connection *connection, struct zkl_peer *peer)
{
    memset(peer, 0, sizeof *peer);
    if (connection->socket.handle.type != UV_TCP) {        /* a Unix socket */
        peer->is_owner = connection->host->owners != NULL; /* or admit_process turns him away */
        return true;
    }
    return zkl_tcp_peer(&connection->socket.tcp, peer);
}

#define WRITE_MAX (256 * 1024) /* in one request to libuv: what is sent is told in pieces */
#define BACKLOG_MIN (16 * 1024) /* less output fits into any peer's receive buffer */
#define BACKLOG_CHECK_MS 100

/* --- the end ------------------------------------------------------------------ */

static void on_closed(uv_handle_t *handle)
{
    struct connection *connection = handle->data;
    struct zkl_host *host = connection->host;
    host->open_count--;
    zkl_secure_free(connection->secure);
    free(connection);
    /* The pump has run in this turn, when we were still one: the idle time begins in the next. */
    if (host->open_count == 0 && !host->closed && host->options->local.idle_ms > 0) {
        zkl_host_wake(host);
    }
}

/* Its session belongs to the process behind this connection from now on. Returns whether the
 * client may be answered. */
static bool note_session(struct connection *connection)
{
    struct zkl_owners *owners = connection->host->owners;
    int64_t id = zkl_connection_session(connection->core);
    if (owners == NULL || id == 0 || id == connection->session_id) return true;
    connection->session_id = id;
    return zkl_owners_attached(owners, connection->owner, id);
}

static void leave_core(struct connection *connection, struct zkl_clock clock)
{
    if (connection->login != NULL) zkl_exchange_leave(connection->login);
    connection->login = NULL;
    zkl_list_remove(&connection->backlog);
    zkl_server_closed(connection->core, clock);
    connection->core = NULL;
}

void zkl_host_cut(struct connection *connection)
{
    if (uv_is_closing(&connection->socket.handle)) return;
    struct zkl_host *host = connection->host;
    zkl_list_remove(&connection->link);
    if (connection->state == STATE_LINGERING) host->lingering_count--;
    /* First the socket: from here on libuv looks at no byte of the core's output. */
    uv_close(&connection->socket.handle, on_closed);
    if (connection->core != NULL) {
        note_session(connection);
        leave_core(connection, zkl_host_clock());
    }
    if (connection->owner != NULL) zkl_owner_leave(connection->owner);
    connection->owner = NULL;
}

static void on_shutdown(uv_shutdown_t *request, int status)
{
    if (status != 0 && status != UV_ECANCELED) zkl_host_cut(request->handle->data);
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer);
static void on_input_wanted(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer);

void zkl_host_set_reading(struct connection *connection, bool reading)
{
    if (reading == connection->reading) return;
    connection->reading = reading;
    if (!reading) {
        uv_read_stop(&connection->socket.stream);
    } else if (uv_read_start(&connection->socket.stream, on_input_wanted, on_read) != 0) {
        zkl_host_cut(connection);
    }
}

static void enter(struct connection *connection, enum connection_state state,
                  struct zkl_list *list, int64_t close_by_ms)
{
    zkl_list_remove(&connection->link);
    zkl_list_push(list, &connection->link);
    connection->state = state;
    connection->close_by_ms = close_by_ms;
}

/* All output has been sent. */
static void hang_up(struct connection *connection)
{
    struct zkl_host *host = connection->host;
    if (host->lingering_count == ZKL_LINGERING_MAX) {
        zkl_host_cut(connection);
        return;
    }
    struct zkl_clock clock = zkl_host_clock();
    leave_core(connection, clock);
    host->lingering_count++;
    enter(connection, STATE_LINGERING, &host->lingering, clock.now_ms + ZKL_LINGER_MS);
    if (uv_shutdown(&connection->request.shutdown, &connection->socket.stream, on_shutdown) != 0) {
        zkl_host_cut(connection);
        return;
    }
    zkl_host_set_reading(connection, true);
}

static int64_t cut_late(struct zkl_list *list, int64_t now_ms)
{
    while (!zkl_list_empty(list)) {
        struct connection *oldest = ZKL_LIST_ELEMENT(list->next, struct connection, link);
        if (oldest->close_by_ms > now_ms) return oldest->close_by_ms;
        zkl_host_cut(oldest);
    }
    return ZKL_NEVER;
}

int64_t zkl_host_linger(struct zkl_host *host, int64_t now_ms)
{
    int64_t draining = cut_late(&host->draining, now_ms);
    int64_t lingering = cut_late(&host->lingering, now_ms);
    return draining < lingering ? draining : lingering;
}

/* --- bytes in ------------------------------------------------------------------ */

static void on_input_wanted(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
    (void)suggested;
    struct connection *connection = handle->data;
    buffer->base = (char *)connection->host->input;
    buffer->len = sizeof connection->host->input;
    if (connection->secure != NULL && zkl_secure_state(connection->secure) == ZKL_TLS_HANDSHAKE) {
        buffer->len = ZKL_HANDSHAKE_READ_MAX;
    } else if (connection->core != NULL) {
        size_t size = zkl_server_feed_size(connection->host->server);
        if (size < buffer->len) buffer->len = size;
    }
}

/* Requests that were read ahead are executed first. The next read reports the end again. */
static void close_after_input(struct connection *connection)
{
    if (connection->core != NULL && zkl_connection_defer_close(connection->core)) {
        zkl_host_set_reading(connection, false);
    } else {
        zkl_host_cut(connection);
    }
}

/* Who has said all may still wait for the answer: "srvr", and no more. */
static void take_end(struct connection *connection)
{
    if (connection->core != NULL &&
        zkl_connection_ending(connection->core) == ZKL_CLOSE_AFTER_OUTPUT) {
        zkl_host_set_reading(connection, false);
    } else {
        close_after_input(connection);
    }
}

static void take(struct connection *connection, uint8_t *bytes, size_t size)
{
    if (zkl_server_feed(connection->core, bytes, size, zkl_host_clock()))
        explicit_bzero(bytes, size);
    if (!zkl_connection_reads(connection->core) &&
        zkl_connection_ending(connection->core) == ZKL_STAYS) {
        zkl_host_set_reading(connection, false);
    }
}

static void take_records(struct connection *connection, struct zkl_slice records);

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer)
{
    struct connection *connection = stream->data;
    if (size == UV_EOF) {
        take_end(connection);
    } else if (size < 0) {
        close_after_input(connection);
    } else if (size > 0 && connection->core != NULL) { /* a lingering one's input is dropped */
        uint8_t *bytes = (uint8_t *)buffer->base;
        if (connection->secure == NULL) {
            take(connection, bytes, (size_t)size);
        } else {
            take_records(connection, (struct zkl_slice) { bytes, (size_t)size });
        }
    }
}

/* --- bytes out ------------------------------------------------------------------ */

static void carry_out(struct connection *connection);

static void on_written(uv_write_t *request, int status)
{
    struct connection *connection = request->handle->data;
    size_t size = connection->write_size;
    connection->write_size = 0;
    if (connection->secure != NULL) zkl_secure_drop(connection->secure);
    if (connection->core == NULL) return; /* cut off meanwhile */
    if (status != 0) connection->unheard = true;
    if (connection->secure == NULL)
        zkl_connection_sent(connection->core, size);
    else
        carry_out(connection); /* the core knows of no record that waits */
    /* libuv also calls this before it polls: what the room has set going must not wait for that. */
    zkl_host_wake(connection->host);
}

/* Asks libuv to write when the socket takes more. */
static void write_later(struct connection *connection, struct zkl_slice output)
{
    uv_buf_t bytes = { .base = (char *)(uintptr_t)output.base,
                       .len = output.size < WRITE_MAX ? output.size : WRITE_MAX };
    connection->write_size = bytes.len;
    if (connection->secure != NULL) {
        output.size = bytes.len;
        bytes.base = (char *)(uintptr_t)zkl_secure_keep(connection->secure, output);
    }
    int status = bytes.base == NULL ? UV_ENOMEM
                                    : uv_write(&connection->request.write,
                                               &connection->socket.stream, &bytes, 1, on_written);
    if (status != 0) {
        connection->write_size = 0;
        zkl_host_cut(connection);
    }
}

/* Records, made of what the core has as there is room. */
static struct zkl_slice next_records(struct zkl_secure *secure, struct zkl_connection *core)
{
    struct zkl_slice records = zkl_secure_output(secure);
    enum zkl_tls_state state = zkl_secure_state(secure);
    bool takes = state == ZKL_TLS_OPEN || state == ZKL_TLS_ENDED;
    if (records.size > 0 || core == NULL || !takes) return records;
    struct zkl_slice plain = zkl_connection_output(core);
    size_t taken;
    while (plain.size > 0 && (taken = zkl_secure_write(secure, plain)) > 0) {
        zkl_connection_sent(core, taken);
        plain = zkl_connection_output(core);
    }
    if (plain.size == 0 && zkl_connection_ending(core) == ZKL_CLOSE_AFTER_OUTPUT) {
        zkl_secure_end(secure);
    }
    return zkl_secure_output(secure);
}

static struct zkl_slice next_output(const struct connection *connection,
                                    struct zkl_connection *core)
{
    if (connection->secure == NULL) return zkl_connection_output(core);
    return next_records(connection->secure, core);
}

static void note_sent(const struct connection *connection, size_t size)
{
    if (connection->secure == NULL)
        zkl_connection_sent(connection->core, size);
    else
        zkl_secure_sent(connection->secure, size);
}

/* `core` is the connection's, or with TLS NULL: then only what TLS itself has to say. */
static void write_output(struct connection *connection, struct zkl_connection *core)
{
    while (connection->core != NULL && connection->write_size == 0) {
        struct zkl_slice output = next_output(connection, core);
        if (output.size == 0) return;
        if (connection->unheard) {
            zkl_connection_peer_gone(connection->core);
            note_sent(connection, output.size);
            continue;
        }
        /* libuv takes a length of 32 bits. */
        uv_buf_t bytes = { .base = (char *)(uintptr_t)output.base,
                           .len = output.size < INT32_MAX ? output.size : INT32_MAX };
        int sent = uv_try_write(&connection->socket.stream, &bytes, 1);
        connection->written += sent > 0 ? (size_t)sent : bytes.len;
        if (connection->written >= BACKLOG_MIN && zkl_list_empty(&connection->backlog))
            zkl_list_push(&connection->host->backlogs, &connection->backlog);
        if (sent > 0) {
            note_sent(connection, (size_t)sent);
        } else if (sent == UV_EAGAIN) {
            write_later(connection, output);
        } else {
            connection->unheard = true;
        }
    }
}

static void go_on_reading(struct connection *connection)
{
    zkl_host_set_reading(connection,
                         zkl_connection_reads(connection->core) && !connection->host->stopping &&
                             (connection->secure == NULL || zkl_secure_reads(connection->secure)));
}

/* The output that the socket holds, with or without the bytes in flight. */
static int count_queued(const struct connection *connection, bool with_sent)
{
    enum { UNSENT_BYTES = 0x894B }; /* SIOCOUTQNSD, which musl's headers lack */
    const uv_handle_t *handle = &connection->socket.handle;
    uv_os_fd_t descriptor;
    int size = 0;
    if (uv_fileno(handle, &descriptor) != 0) return 0;
    bool counts_all = with_sent || handle->type != UV_TCP;
    return ioctl(descriptor, counts_all ? TIOCOUTQ : UNSENT_BYTES, &size) == 0 ? size : 0;
}

/* A socket becomes writable only when a third of its buffer is free, which can take a slow reader
 * longer than its session timeout.
 *
 * Bytes count only if they waited with none in flight, so for the peer's receive window. Others waited
 * for the link, and the kernel of a stopped process takes them too. */
void zkl_host_check_backlogs(struct zkl_host *host, struct zkl_clock clock)
{
    if (clock.now_ms < host->backlogs_at_ms) return;
    host->backlogs_at_ms = clock.now_ms + BACKLOG_CHECK_MS;
    for (struct zkl_list *next, *link = host->backlogs.next; link != &host->backlogs; link = next) {
        struct connection *connection = ZKL_LIST_ELEMENT(link, struct connection, backlog);
        next = link->next;
        int unsent = count_queued(connection, false);
        if (unsent < connection->unsent)
            zkl_connection_drained(connection->core, (size_t)(connection->unsent - unsent), clock);
        connection->unsent = unsent == count_queued(connection, true) ? unsent : 0;
        if (unsent > 0 || connection->write_size > 0) continue;
        connection->written = 0;
        zkl_list_remove(link);
    }
}

/* A close would wait behind the replies that the kernel has not sent, and a slow reader would take them
 * for proof of its session. A reset discards them. */
static void discard_unsent(struct connection *connection)
{
    const struct linger reset = { .l_onoff = 1, .l_linger = 0 };
    uv_os_fd_t descriptor;
    if (count_queued(connection, false) > 0 &&
        uv_fileno(&connection->socket.handle, &descriptor) == 0) {
        setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    }
}

/* Does what the core wants of this connection now. */
static void carry_out(struct connection *connection)
{
    enum zkl_ending ending = zkl_connection_ending(connection->core);
    if (!note_session(connection) || ending == ZKL_CLOSE_AT_ONCE) {
        discard_unsent(connection);
        zkl_host_cut(connection);
        return;
    }
    write_output(connection, connection->core);
    if (connection->core == NULL) return;
    if (ending == ZKL_STAYS) {
        go_on_reading(connection);
    } else if (connection->write_size == 0) {
        hang_up(connection);
    } else if (connection->state == STATE_SERVED) {
        enter(connection, STATE_DRAINING, &connection->host->draining,
              zkl_host_clock().now_ms + ZKL_DRAIN_MS);
    }
}

/* Tokens of SASL go to threads, as far as some are free. */
static void log_in(struct zkl_host *host)
{
    struct zkl_connection *core;
    struct zkl_slice token;
    while (host->logins_under_way < ZKL_LOGINS_AT_ONCE &&
           (core = zkl_server_next_login(host->server, &token)) != NULL) {
        struct connection *connection = zkl_connection_user(core);
        zkl_exchange_step(&connection->login, host, core, token);
    }
}

bool zkl_host_flush(struct zkl_host *host)
{
    bool any = false;
    struct zkl_connection *core;
    log_in(host);
    while ((core = zkl_server_next_connection(host->server)) != NULL) {
        struct connection *connection = zkl_connection_user(core);
        if (connection != NULL) carry_out(connection);
        any = true;
    }
    return any;
}

/* --- with TLS ---------------------------------------------------------------------- */

/* Its last record says why: it has to hear that. */
static void refuse(struct connection *connection, const char *why)
{
    struct zkl_peer peer;
    if (zkl_host_describe_peer(connection, &peer)) zkl_host_tell_refusal(&peer, why);
    write_output(connection, NULL);
    if (connection->core == NULL) return;
    if (connection->write_size == 0)
        hang_up(connection);
    else
        zkl_host_cut(connection);
}

/* All that is there in plain, and what follows from the state behind it. */
static void take_plain(struct connection *connection)
{
    uint8_t bytes[16384]; /* a record */
    size_t size;
    while ((size = zkl_secure_read(connection->secure, bytes, sizeof bytes)) > 0) {
        take(connection, bytes, size);
        if (connection->core == NULL) return;
    }
    write_output(connection, NULL);
    if (connection->core == NULL) return;
    enum zkl_tls_state state = zkl_secure_state(connection->secure);
    if (state == ZKL_TLS_FAILED)
        refuse(connection, zkl_secure_error(connection->secure));
    else if (state == ZKL_TLS_ENDED)
        take_end(connection);
}

/* The first byte tells: that of a request is the length of it, or a letter of a word. */
static bool begins_tls(struct zkl_slice bytes)
{
    return bytes.base[0] == 22;
}

static void take_records(struct connection *connection, struct zkl_slice records)
{
    struct zkl_secure *secure = connection->secure;
    if (zkl_secure_is_new(secure) && !begins_tls(records)) {
        if (connection->may_be_plain) {
            zkl_secure_free(secure);
            connection->secure = NULL;
            take(connection, (uint8_t *)(uintptr_t)records.base, records.size);
        } else {
            refuse(connection, "plaintext connection to a TLS-only port");
        }
    } else if (zkl_secure_state(secure) != ZKL_TLS_HANDSHAKE) {
        zkl_secure_feed(secure, records);
        take_plain(connection);
    } else if (zkl_secure_ask(secure, records)) {
        zkl_host_set_reading(connection, false);
    } else {
        zkl_host_cut(connection);
    }
}

/* Whom its certificate names. */
static bool identify(struct connection *connection)
{
    char subject[1024];
    size_t size = zkl_secure_subject(connection->secure, subject, sizeof subject);
    return zkl_connection_certified(connection->core,
                                    (struct zkl_slice) { (const uint8_t *)subject, size }) == ZKL_OK;
}

void zkl_host_shook_hands(void *user)
{
    struct connection *connection = user;
    if (connection->core == NULL) return;
    enum zkl_tls_state state = zkl_secure_state(connection->secure);
    if (state == ZKL_TLS_HANDSHAKE) {
        write_output(connection, NULL);
    } else if (state == ZKL_TLS_FAILED || identify(connection)) {
        take_plain(connection);
    } else {
        refuse(connection, "the subject of the client certificate is too long for an identity");
    }
    if (connection->core != NULL && zkl_connection_ending(connection->core) == ZKL_STAYS) {
        go_on_reading(connection);
    }
}

void zkl_host_crowded(void *connection)
{
    zkl_host_cut(connection);
}

/* --- all of them ------------------------------------------------------------------- */

void zkl_host_stop_reading(struct zkl_host *host)
{
    for (struct zkl_list *i = host->connections.next; i != &host->connections; i = i->next) {
        zkl_host_set_reading(ZKL_LIST_ELEMENT(i, struct connection, link), false);
    }
}

void zkl_host_close_all(struct zkl_host *host)
{
    struct zkl_list *const lists[] = { &host->connections, &host->draining, &host->lingering };
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        while (!zkl_list_empty(lists[i])) {
            zkl_host_cut(ZKL_LIST_ELEMENT(lists[i]->next, struct connection, link));
        }
    }
}
