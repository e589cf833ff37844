/* What an administrator, an orchestrator or a collector of metrics reads of a server, over HTTP (web.h).
 *
 *   /commands/NAME   Apache's AdminServer: server.h has its answers
 *   /metrics         figures for Prometheus, by Apache's names
 *   /live            200: the process turns its loop
 *   /ready           200: clients are served now; 503: they are not, or the log hangs, and why
 *
 * Nothing changes anything but a POST of what the list of four-letter words permits, and the command
 * `snapshot` (snapshot_command.h). */
#ifndef ZKLUA_UV_ADMIN_H
#define ZKLUA_UV_ADMIN_H

#include "uv/admin/web.h"

struct zkl_admin_options {
    struct zkl_web_port ports[ZKL_WEB_PORTS_MAX];
    size_t port_count;        /* 0: no HTTP */
    const char *command_path; /* NULL: /commands */
    int64_t idle_ms;          /* 0: 30000 */
    bool hides_process;       /* metrics tell nothing of it, only of the server */
    bool hides_paths;         /* of nodes, from requests that do not authenticate */
    bool serves_snapshots;
    int64_t snapshot_interval_ms; /* at least, between two of them */
};

struct zkl_host;
/* false: it was said why not. */
bool zkl_admin_open(struct zkl_host *host);

#endif
