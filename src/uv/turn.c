/* The work at the end of each loop iteration, and the server's shutdown. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "base/moment.h"
#include "uv/admin/status_socket.h"
#include "uv/clients/owners.h"
#include "uv/common/log.h"
#include "uv/disk/durable.h"
#include "uv/host.h"

enum {
    HAND_OVER_MS = 500,   /* for a leader's last writes to commit */
    LAST_WRITES_MS = 3000 /* for a standalone server's to become durable */
};

/* Without a disk all is as durable as it gets. */
static void commit_at_once(struct zkl_host *host, struct zkl_clock clock)
{
    struct zkl_logged logged;
    while (zkl_server_next_txn(host->server, &logged)) {
        int64_t last;
        do {
            last = logged.zxid;
        } while (zkl_server_next_txn(host->server, &logged));
        zkl_server_committed(host->server, last, clock);
    }
}

void zkl_host_stop(struct zkl_host *host)
{
    if (host->stopping) return;
    host->stopping = true;
    int64_t now_ms = zkl_host_clock().now_ms;
    host->leave_at_ms = now_ms + HAND_OVER_MS;
    host->disconnect_at_ms = now_ms + LAST_WRITES_MS;
    if (host->listeners != NULL) zkl_listeners_close(host->listeners);
    host->listeners = NULL;
    zkl_host_stop_reading(host);
}

/* The end of a server that nobody uses: neither a session nor a connection for a while.
 *
 * Somebody may be on the way at that very moment. So first the socket is taken away and refuses,
 * then those are taken in who got there before; are there any, the server goes on with a new
 * socket. Whoever comes later finds none, and starts another server. */
static bool is_used(const struct zkl_host *host)
{
    if (host->open_count > 0) return true;
    struct zkl_server_counts counts;
    zkl_server_count(host->server, &counts);
    return counts.sessions > 0;
}

/* When nobody comes until then the server is to end; ZKL_NEVER: it is used. */
static int64_t idle_deadline(struct zkl_host *host, int64_t now_ms)
{
    int64_t idle_ms = host->options->local.idle_ms;
    if (idle_ms == 0) return ZKL_NEVER;
    if (is_used(host))
        host->idle_at_ms = ZKL_NEVER;
    else if (host->idle_at_ms == ZKL_NEVER)
        host->idle_at_ms = now_ms + idle_ms;
    return host->idle_at_ms;
}

/* Begins to stop, if that time has come and nobody is on the way. */
static void end_idle(struct zkl_host *host, int64_t now_ms)
{
    if (host->stopping || now_ms < host->idle_at_ms || is_used(host)) return;
    zkl_listeners_refuse(host->listeners);
    size_t before;
    do {
        before = host->open_count;
        zkl_listeners_ask(host->listeners);
    } while (host->open_count > before);
    if (host->open_count == 0) {
        zkl_log(ZKL_LOG_INFO, "stopping: no sessions or connections for %lld ms",
                (long long)host->options->local.idle_ms);
    } else if (zkl_host_listen_again(host)) {
        return;
    } else {
        host->failed = true;
    }
    zkl_host_stop(host);
}

static void leave_ensemble(struct zkl_host *host)
{
    zkl_bind_retry_end(host);
    zkl_active_list_free(host->active_list);
    host->active_list = NULL;
    if (host->members != NULL) zkl_members_close(host->members);
    host->members = NULL;
}

/* The others elect a leader as soon as the ports are closed, so that must not wait for the disk.
 * This turn has written the last replies that a member can give. */
static void hand_over(struct zkl_host *host, int64_t now_ms)
{
    if (!host->stopping || host->members == NULL) return;
    if (!host->failed && now_ms < host->leave_at_ms && zkl_member_is_draining(host->member)) return;
    leave_ensemble(host);
    zkl_host_close_all(host);
    zkl_member_stop(host->member, zkl_host_clock());
}

/* Clients do not wait for a disk that delays the exit. Returns when this is due, or ZKL_NEVER. */
static int64_t disconnect_when_overdue(struct zkl_host *host, int64_t now_ms)
{
    if (now_ms < host->disconnect_at_ms) return host->disconnect_at_ms;
    host->disconnect_at_ms = ZKL_NEVER;
    zkl_host_close_all(host);
    zkl_log(ZKL_LOG_WARNING, "waiting for the disk before exiting; all clients are disconnected; "
                             "send a second signal to exit immediately");
    return ZKL_NEVER;
}

static bool is_busy(const struct zkl_host *host)
{
    return (zkl_host_has_server(host) && zkl_server_is_busy(host->server)) ||
           (host->members != NULL && zkl_member_has_input(host->member)) ||
           (host->owners != NULL && !host->stopping && zkl_owners_have_delayed(host->owners));
}

static bool everything_is_settled(const struct zkl_host *host)
{
    return host->members == NULL && !is_busy(host) &&
           (host->durable == NULL || zkl_durable_idle(host->durable)) &&
           (host->auditor == NULL || zkl_auditor_idle(host->auditor));
}

/* The last turn: what is written goes out as far as the kernel takes it. */
void zkl_host_finish_stop(struct zkl_host *host)
{
    host->closed = true;
    zkl_host_close_all(host);
    for (int i = 0; i < ZKL_TLS_PORTS; i++) {
        if (host->handshakes[i] != NULL) zkl_handshakes_stop(host->handshakes[i]);
    }
    if (host->owners != NULL) zkl_owners_close(host->owners);
    host->owners = NULL;
    leave_ensemble(host);
    if (host->web != NULL) zkl_web_close(host->web);
    host->web = NULL;
    zkl_status_socket_close(host->status_socket);
    host->status_socket = NULL;
    if (host->durable != NULL) zkl_durable_free(host->durable);
    host->durable = NULL;
    uv_close((uv_handle_t *)&host->pump, NULL);
    uv_close((uv_handle_t *)&host->busy, NULL);
    uv_close((uv_handle_t *)&host->alarm, NULL);
    for (size_t i = 0; i < ZKL_SIGNALS; i++) {
        if (host->signals[i].data != NULL) uv_close((uv_handle_t *)&host->signals[i], NULL);
    }
    /* Its last line can block this thread. Signals are no longer caught, so one ends the process. */
    if (host->auditor != NULL) zkl_auditor_end(host->auditor, host->server, zkl_host_clock());
    host->auditor = NULL;
}

int64_t zkl_host_progress(void *context)
{
    struct zkl_host *host = context;
    int64_t now_us = (int64_t)(uv_hrtime() / 1000), now_ms = now_us / 1000;
    if (host->members == NULL || now_ms == host->silent_since_ms) return now_us;
    if (host->silent_since_ms == 0 ||
        zkl_members_show_life(host->members, now_ms - host->silent_since_ms)) {
        host->silent_since_ms = now_ms;
    }
    return now_us;
}

/* Sends replies. Once none are left, serves the clients that wait for their turn, and sends each one's
 * replies at once. Returns whether there was anything to do. */
static bool serve_clients(struct zkl_host *host)
{
    if (zkl_host_flush(host)) return true;
    bool any = false;
    while (zkl_server_serve_next(host->server, zkl_host_clock())) {
        zkl_host_flush(host);
        any = true;
    }
    return any;
}

/* Polling is over: now the clock counts, and what came in goes its way. The other members come first. */
static void turn(struct zkl_host *host)
{
    struct zkl_clock clock = zkl_host_clock();
    bool works = true;
    if (zkl_host_has_server(host)) zkl_server_next_turn(host->server, clock);
    if (host->durable != NULL) works = zkl_durable_settle(host->durable, clock);
    for (int i = 0; i < ZKL_TLS_PORTS; i++) {
        bool has_new_date = host->handshakes[i] != NULL &&
                            zkl_handshakes_settle(host->handshakes[i], clock.wall_ms);
        if (has_new_date && i == ZKL_TLS_ADMIN_PORT) zkl_web_refresh_tls(host->web);
    }
    zkl_host_check_backlogs(host, clock);
    if (works && !host->stopping && zkl_host_has_server(host) &&
        clock.now_ms >= zkl_server_deadline(host->server)) {
        zkl_server_tick(host->server, clock);
    }
    do {
        if (works && host->members != NULL) zkl_member_tick(host->member, clock);
        if (works && host->owners != NULL && !host->stopping) {
            zkl_owners_settle(host->owners, clock);
        }
        if (host->durable == NULL)
            commit_at_once(host, clock);
        else if (works)
            works = zkl_durable_pump(host->durable, clock);
        if (host->stopping && host->durable != NULL) zkl_durable_stop(host->durable);
        if (!works && !host->failed) {
            host->failed = true;
            zkl_host_stop(host);
        }
        if (host->active_list != NULL && !host->stopping)
            zkl_active_list_settle(host->active_list, clock.now_ms);
        if (host->members != NULL) zkl_members_settle(host->members);
    } while (zkl_host_has_server(host) && serve_clients(host));
    if (zkl_host_has_server(host)) zkl_host_tell(host);
    if (host->auditor != NULL && zkl_host_has_server(host)) {
        zkl_auditor_pump(host->auditor, host->server, clock);
    }
    if (host->member != NULL) zkl_host_tell_role(host, clock.now_ms);
}

static void on_busy(uv_idle_t *handle)
{
    (void)handle; /* the pump does the work */
}

void zkl_host_pump(uv_check_t *check)
{
    struct zkl_host *host = check->data;
    end_idle(host, zkl_host_clock().now_ms);
    turn(host);
    hand_over(host, zkl_host_clock().now_ms);
    if (host->stopping && everything_is_settled(host)) {
        zkl_host_finish_stop(host);
        return;
    }
    int64_t now_ms = zkl_host_clock().now_ms;
    int64_t next = zkl_host_linger(host, now_ms);
    if (!zkl_list_empty(&host->backlogs)) next = zkl_earlier(next, host->backlogs_at_ms);
    if (is_busy(host)) {
        uv_idle_start(&host->busy, on_busy);
    } else {
        uv_idle_stop(&host->busy);
    }
    if (host->stopping) next = zkl_earlier(next, disconnect_when_overdue(host, now_ms));
    if (host->members != NULL) {
        next = zkl_earlier(next, zkl_member_deadline(host->member));
        next = zkl_earlier(next, zkl_members_deadline(host->members));
        if (host->stopping) next = zkl_earlier(next, host->leave_at_ms);
    }
    if (!host->stopping) {
        if (zkl_host_has_server(host)) next = zkl_earlier(next, zkl_server_deadline(host->server));
        if (host->owners == NULL || zkl_owners_finish_restore(host->owners))
            next = zkl_earlier(next, zkl_host_accept_again(host, now_ms));
        next = zkl_earlier(next, idle_deadline(host, now_ms));
        if (host->active_list != NULL)
            next = zkl_earlier(next, zkl_active_list_deadline(host->active_list));
        int64_t check_at_ms = (now_ms / ZKL_TLS_CHECK_MS + 1) * ZKL_TLS_CHECK_MS;
        for (int i = 0; i < ZKL_TLS_PORTS; i++) {
            if (host->handshakes[i] != NULL) next = zkl_earlier(next, check_at_ms);
        }
    }
    if (host->durable != NULL) next = zkl_earlier(next, zkl_durable_deadline(host->durable));
    if (host->auditor != NULL && zkl_host_has_server(host))
        next = zkl_earlier(next, zkl_auditor_deadline(host->auditor));
    if (host->options->trim != NULL) next = zkl_earlier(next, host->options->trim(now_ms));
    zkl_host_set_alarm(host, next, now_ms);
    host->silent_since_ms = 0;
}
