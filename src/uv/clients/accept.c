/* The beginning of a connection: who may be served, and who has to wait. */
#define _GNU_SOURCE /* struct ucred */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "uv/clients/connection.h"
#include "uv/clients/owners.h"
#include "uv/common/log.h"

enum {
    ACCEPT_MAX = 64,      /* in one turn: those who are served wait for it */
    ACCEPT_AGAIN_MS = 100 /* after a failure */
};

/* Who is at the other end of a Unix socket. false: nobody who may be there. */
static bool admit_process(struct connection *connection)
{
    struct zkl_host *host = connection->host;
    struct ucred peer;
    socklen_t size = sizeof peer;
    int socket;
    if (host->owners == NULL || connection->socket.handle.type == UV_TCP) return true;
    if (uv_fileno(&connection->socket.handle, &socket) != 0 ||
        getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) {
        return false;
    }
    if (peer.uid != geteuid()) {
        zkl_log(ZKL_LOG_CHATTER,
                "rejected process %ld: it runs as user id %lu, and this server accepts only user "
                "id %lu",
                (long)peer.pid, (unsigned long)peer.uid, (unsigned long)geteuid());
        return false;
    }
    connection->owner = zkl_owners_enter(host->owners, peer.pid);
    return true;
}

static size_t count_descriptors(const struct zkl_host *host)
{
    return host->open_count + (host->owners != NULL ? zkl_owners_count(host->owners) : 0);
}

/* Descriptors that the log's next file needs are worth more than one more client. */
static void shed(struct zkl_host *host, int64_t now_ms)
{
    host->shed++;
    if (now_ms - host->shed_told_ms < 1000) return;
    zkl_log(ZKL_LOG_WARNING,
            "rejected %llu connections: %zu are open, which is the limit for this process; raise "
            "ulimit -n",
            (unsigned long long)host->shed, host->open_count - 1);
    host->shed = 0;
    host->shed_told_ms = now_ms;
}

static int init_socket(struct connection *connection, int accepted, bool is_unix)
{
    uv_loop_t *loop = &connection->host->loop;
    int status;
    if (is_unix) {
        status = uv_pipe_init(loop, &connection->socket.pipe, 0);
        if (status == 0) status = uv_pipe_open(&connection->socket.pipe, accepted);
    } else {
        status = uv_tcp_init(loop, &connection->socket.tcp);
        if (status == 0) status = uv_tcp_open(&connection->socket.tcp, accepted);
        if (status == 0) uv_tcp_nodelay(&connection->socket.tcp, 1);
    }
    return status;
}

/* Begins to serve an accepted socket, or turns it away. */
static void begin(struct connection *connection, bool is_secure)
{
    struct zkl_host *host = connection->host;
    struct zkl_clock clock = zkl_host_clock();
    if (count_descriptors(host) > host->open_max) {
        shed(host, clock.now_ms);
        zkl_host_cut(connection);
        return;
    }
    struct zkl_peer peer;
    if (!zkl_host_has_server(host) || !zkl_host_describe_peer(connection, &peer) ||
        !admit_process(connection) ||
        zkl_server_accept(host->server, &peer, clock, &connection->core) != ZKL_OK) {
        connection->core = NULL;
        zkl_host_cut(connection);
        return;
    }
    connection->may_be_plain = !is_secure;
    bool both = host->options->tls_at_every_port && connection->socket.handle.type == UV_TCP;
    if (is_secure || both) {
        connection->secure = zkl_secure_new(host->handshakes[ZKL_TLS_CLIENT_PORT], connection,
                                            &peer);
        if (connection->secure == NULL) {
            zkl_host_cut(connection);
            return;
        }
    }
    zkl_connection_set_user(connection->core, connection);
    zkl_list_push(&host->connections, &connection->link);
    zkl_host_set_reading(connection, true);
}

/* Whoever waits stays where it is, in the kernel; the others are served as ever. */
static void let_wait(struct zkl_host *host, int failure)
{
    if (host->accept_failure == 0) {
        zkl_log(ZKL_LOG_WARNING, "cannot accept new connections for now: %s", uv_strerror(failure));
    }
    host->accept_failure = failure;
    host->accept_at_ms = zkl_host_clock().now_ms + ACCEPT_AGAIN_MS;
    zkl_listeners_pause(host->listeners);
}

int64_t zkl_host_accept_again(struct zkl_host *host, int64_t now_ms)
{
    if (now_ms >= host->accept_at_ms) {
        host->accept_at_ms = ZKL_NEVER;
        zkl_listeners_resume(host->listeners);
    }
    return host->accept_at_ms;
}

/* What a client needs is there before it is accepted: afterwards it could only be lost. */
static int accept_one(struct zkl_host *host, struct zkl_listener *listener)
{
    struct connection *connection = calloc(1, sizeof *connection);
    if (connection == NULL) return UV_ENOMEM;
    int accepted = zkl_listener_accept(listener);
    if (accepted < 0) {
        free(connection);
        return accepted;
    }
    connection->host = host;
    connection->socket.handle.data = connection;
    zkl_list_init(&connection->link);
    zkl_list_init(&connection->backlog);
    host->open_count++;
    if (init_socket(connection, accepted, zkl_listener_is_unix(listener)) == 0) {
        begin(connection, zkl_listener_is_secure(listener));
    } else {
        close(accepted);
        zkl_host_cut(connection);
    }
    return 0;
}

void zkl_host_accept(struct zkl_listener *listener, void *user)
{
    struct zkl_host *host = user;
    for (int i = 0; i < ACCEPT_MAX; i++) {
        int status = accept_one(host, listener);
        if (status == UV_EAGAIN) return;
        if (status != 0) {
            let_wait(host, status);
            return;
        }
        if (host->accept_failure != 0) {
            host->accept_failure = 0;
            zkl_log(ZKL_LOG_INFO, "accepting new connections again");
        }
        zkl_host_report(host, zkl_host_clock().now_ms);
    }
}

/* --- listening sockets ------------------------------------------------------------ */

static bool complain_of_listener(const struct zkl_listener_error *error)
{
    zkl_log(ZKL_LOG_ERROR, "cannot listen at %s%s", error->text,
            error->lacks_resources ? ""
                                   : "; if another server uses this address, stop it, or else "
                                     "choose another address with --listen or clientPort");
    return false;
}

bool zkl_host_bind(struct zkl_host *host)
{
    struct zkl_listener_error error;
    host->listeners = zkl_listeners_bind(&host->loop, host->options->listen,
                                         host->options->listen_count, &error);
    return host->listeners != NULL || complain_of_listener(&error);
}

static bool open_listeners(struct zkl_host *host, struct zkl_listeners *listeners,
                           struct zkl_listener_error *error)
{
    int backlog = host->options->backlog > 0 ? host->options->backlog : ZKL_LISTEN_BACKLOG;
    return zkl_listeners_open(listeners, backlog, zkl_host_accept, host, error) == 0;
}

bool zkl_host_listen(struct zkl_host *host)
{
    struct zkl_listener_error error;
    return open_listeners(host, host->listeners, &error) || complain_of_listener(&error);
}

bool zkl_host_listen_at(struct zkl_host *host, const char *plain, const char *tls,
                        struct zkl_listener_error *error)
{
    char secure[sizeof "tls:" + ZKL_ADDRESS_SIZE];
    const char *addresses[2];
    size_t count = 0;
    snprintf(secure, sizeof secure, "tls:%s", tls);
    if (plain[0] != '\0') addresses[count++] = plain;
    if (tls[0] != '\0') addresses[count++] = secure;
    struct zkl_listeners *none = zkl_listeners_bind(&host->loop, addresses, 0, error);
    if (none == NULL) return false;
    zkl_listeners_close(host->listeners);
    host->listeners = none;
    struct zkl_listeners *fresh = zkl_listeners_bind(&host->loop, addresses, count, error);
    if (fresh == NULL) return false;
    if (!open_listeners(host, fresh, error)) {
        zkl_listeners_close(fresh);
        return false;
    }
    zkl_listeners_close(none);
    host->listeners = fresh;
    return true;
}

bool zkl_host_listen_again(struct zkl_host *host)
{
    zkl_listeners_close(host->listeners);
    return zkl_host_bind(host) && zkl_host_listen(host);
}
