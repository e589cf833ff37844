#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/admin/admin.h"

#include <string.h>

#include "server/access/schemes.h"
#include "uv/admin/snapshot_command.h"
#include "uv/admin/url_path.h"
#include "uv/common/log.h"
#include "uv/disk/durable.h"
#include "uv/host.h"

enum { IDLE_MS = 30000 };

static void put(struct zkl_response *response, const void *bytes, size_t size)
{
    if (!zkl_buffer_append(response->body, bytes, size)) response->status = 503;
}

static void put_text(struct zkl_response *response, const char *text)
{
    put(response, text, strlen(text));
}

/* --- for orchestrators -------------------------------------------------------------------- */

static void say_live(struct zkl_host *host, struct zkl_response *response)
{
    (void)host;
    put_text(response, "live\n");
}

static void warn_if_outdated(const struct zkl_host *host, struct zkl_response *response)
{
    char text[sizeof host->outdated];
    struct zkl_slice list;
    size_t size = zkl_member_outdated(host->member, text, sizeof text, &list);
    if (size == 0) return;
    put_text(response, "warning: ");
    put(response, text, size);
    put_text(response, "\n");
}

/* Returns false, and adds nothing, unless the transaction log hangs. */
static bool say_hung_disk(const struct zkl_host *host, struct zkl_response *response)
{
    if (host->durable == NULL) return false;
    struct zkl_disk_health disk;
    zkl_durable_health(host->durable, zkl_host_clock().now_ms, &disk);
    if (disk.state != ZKL_DISK_HUNG) return false;
    response->status = 503;
    put_text(response, "not ready: hung disk: ");
    put_text(response, disk.why);
    put_text(response, "\n");
    return true;
}

static void say_ready(struct zkl_host *host, struct zkl_response *response)
{
    if (!host->stopping && zkl_host_has_server(host) && zkl_server_is_ready(host->server)) {
        if (say_hung_disk(host, response)) return;
        put_text(response, "ready\n");
        if (host->member != NULL) warn_if_outdated(host, response);
        return;
    }
    struct zkl_slice why = zkl_text(host->stopping ? "it stops" : "its data are read from disk");
    if (!host->stopping && host->member != NULL && zkl_host_has_server(host)) why = zkl_host_waits(host);
    response->status = 503;
    put_text(response, "not ready: ");
    put(response, why.base, why.size);
    put_text(response, "\n");
}

/* --- for administrators ------------------------------------------------------------------- */

static const char *command_path(const struct zkl_host *host)
{
    const char *path = host->options->admin.command_path;
    return path != NULL ? path : "/commands";
}

static void put_link(const struct zkl_host *host, const char *name, struct zkl_response *response)
{
    put_text(response, "<a href=\"");
    put_text(response, command_path(host));
    put_text(response, "/");
    put_text(response, name);
    put_text(response, "\">");
    put_text(response, name);
    put_text(response, "</a>\n<br/>\n");
}

static void list_commands(const struct zkl_host *host, struct zkl_response *response)
{
    const char *name;
    response->type = "text/html";
    for (size_t i = 0; (name = zkl_server_command_name(i)) != NULL; i++) {
        put_link(host, name, response);
    }
    if (host->options->admin.serves_snapshots) put_link(host, "snapshot", response);
}

/* What follows the path of commands, or base NULL: it is another path. */
static struct zkl_slice command_name(const struct zkl_host *host, struct zkl_slice path)
{
    const char *prefix = command_path(host);
    size_t size = strlen(prefix);
    if (path.size < size || memcmp(path.base, prefix, size) != 0) return (struct zkl_slice) { NULL, 0 };
    path.base += size;
    path.size -= size;
    if (path.size == 0) return path;
    if (path.base[0] != '/') return (struct zkl_slice) { NULL, 0 };
    return (struct zkl_slice) { path.base + 1, path.size - 1 };
}

/* false: not yet. */
static bool say_command(struct zkl_host *host, struct zkl_slice name,
                        const struct zkl_question *question, struct zkl_response *response)
{
    if (name.size == 0) {
        list_commands(host, response);
        return true;
    }
    if (zkl_slice_is(name, "snapshot") || zkl_slice_is(name, "snap")) {
        return zkl_command_snapshot(host, question, response);
    }
    if (zkl_slice_is(name, "restore") || zkl_slice_is(name, "rest")) {
        zkl_command_result(response, 501, zkl_text("restore"), ZKL_NO_RESTORE);
        return true;
    }
    if (zkl_command_reject_misspelled(name, response)) return true;
    if (!zkl_host_has_server(host)) {
        response->status = 503;
        put_text(response, "its data are read from disk\n");
        return true;
    }
    struct zkl_clock clock = zkl_host_clock();
    if (host->options->admin.hides_paths && zkl_server_command_has_paths(name)) {
        const struct zkl_http_refusal *refusal = zkl_http_authorize(host->server, ZKL_HTTP_PATHS,
                                                                    &question->credentials, clock);
        if (refusal != NULL) {
            zkl_command_result(response, refusal->status, name, refusal->why);
            return true;
        }
    }
    zkl_host_report(host, clock.now_ms);
    response->type = "application/json";
    int status = zkl_server_command(host->server, name, question->may_change, clock,
                                    response->body);
    if (status != ZKL_E_NOMEM) return status == ZKL_OK;
    zkl_buffer_clear(response->body);
    response->status = 503;
    response->type = "text/plain";
    put_text(response, "no memory for this answer\n");
    return true;
}

/* --- which is which ------------------------------------------------------------------------- */

static const struct route {
    const char *path;
    unsigned topics; /* 0: at every port */
    void (*say)(struct zkl_host *host, struct zkl_response *response);
} ROUTES[] = {
    { "/live", 0, say_live },
    { "/ready", 0, say_ready },
    { "/metrics", ZKL_TOPIC_METRICS, zkl_host_say_metrics },
};

static bool respond(void *user, const struct zkl_question *question, struct zkl_response *response)
{
    struct zkl_host *host = user;
    struct zkl_slice path = question->path;
    if (question->tls != NULL)
        zkl_handshakes_note_peer(host->handshakes[ZKL_TLS_ADMIN_PORT], question->tls);
    for (size_t i = 0; i < sizeof ROUTES / sizeof ROUTES[0]; i++) {
        const struct route *route = &ROUTES[i];
        if (route->topics != 0 && !(route->topics & question->topics)) continue;
        if (path.size != strlen(route->path) || memcmp(path.base, route->path, path.size) != 0) continue;
        route->say(host, response);
        return true;
    }
    if (question->topics & ZKL_TOPIC_COMMANDS) {
        uint8_t buffer[ZKL_VISITOR_HEAD_MAX];
        ZKL_ASSERT(path.size <= sizeof buffer);
        struct zkl_slice name = command_name(host, zkl_url_path_normalize(path, buffer));
        if (name.base == NULL)
            name = command_name(host, path); /* admin.commandURL may have a ';' */
        if (name.base != NULL) return say_command(host, name, question, response);
    }
    response->status = 404;
    put_text(response, "There is nothing here. Ask for /ready, /live");
    if (question->topics & ZKL_TOPIC_METRICS) put_text(response, ", /metrics");
    if (question->topics & ZKL_TOPIC_COMMANDS) {
        put_text(response, " or ");
        put_text(response, command_path(host));
    }
    put_text(response, ".\n");
    return true;
}

bool zkl_admin_open(struct zkl_host *host)
{
    const struct zkl_admin_options *admin = &host->options->admin;
    struct zkl_listener_error error;
    char addresses[ZKL_ADDRESSES_TEXT_MAX];
    if (admin->port_count == 0) return true;
    const struct zkl_web_options options = {
        .loop = &host->loop,
        .allocator = host->options->server.allocator,
        .ports = admin->ports,
        .port_count = admin->port_count,
        .idle_ms = admin->idle_ms > 0 ? admin->idle_ms : IDLE_MS,
        .respond = respond,
        .user = host,
    };
    host->web = zkl_web_new(&options, &error);
    if (host->web == NULL) {
        zkl_log(ZKL_LOG_ERROR, "cannot start the admin HTTP server at %s", error.text);
        return false;
    }
    zkl_web_describe(host->web, addresses, sizeof addresses);
    zkl_log(ZKL_LOG_INFO, "admin HTTP server listening at %s", addresses);
    return true;
}
