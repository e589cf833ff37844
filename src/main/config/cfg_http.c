/* Those keys of a zoo.cfg that are about HTTP. Apache's AdminServer is on unless a line says no, and open to all
 * addresses; here no port is open that the file does not name. */
#include <string.h>
#include <strings.h>

#include "main/config/cfg_keys.h"

void zkl_cfg_command_path(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    struct zkl_cfg_admin *admin = &reader->cfg->admin;
    size_t size = strlen(value);
    if (value[0] != '/' || value[size - 1] == '/' || size >= sizeof admin->path ||
        strpbrk(value, " \"'<>&?#%") != NULL) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s must be a path such as /commands, not '%s'", key, value);
        return;
    }
    strcpy(admin->path, value);
}

/* Apache ZooKeeper 3.9 documents milliseconds, but its command snapshot takes the number for
 * microseconds. Its default of 300000 is therefore 300 ms, and so is the default here. */
void zkl_cfg_snapshot_interval(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    int64_t interval_ms;
    if (!zkl_cfg_read_number(reader, reader->row, value, &interval_ms)) return;
    reader->cfg->admin.snapshot_interval_ms = (int32_t)interval_ms;
    if (interval_ms <= 1000) return; /* no backup schedule can tell the difference */
    zkl_cfg_conclude(
        reader, ZKL_CFG_DIFFERS,
        "%s allows one snapshot every %lld ms, but Apache ZooKeeper 3.9 takes the value "
        "for microseconds and allows one every %lld ms; lower it if backups are more "
        "frequent",
        key, (long long)interval_ms, (long long)interval_ms / 1000);
}

void zkl_cfg_restore_command(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    if (strcasecmp(value, "true") != 0) return;
    zkl_cfg_conclude(reader, ZKL_CFG_DIFFERS,
                     "%s=true has no effect: the HTTP command restore is not supported; to restore "
                     "a snapshot, start the server from that file",
                     key);
}

void zkl_cfg_forwarded_for(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    if (strcasecmp(value, "true") != 0) return;
    zkl_cfg_conclude(reader, ZKL_CFG_DIFFERS,
                     "%s=true has no effect: any client can forge X-Forwarded-For, so the HTTP "
                     "command snapshot uses the address of the connection; behind a proxy, "
                     "authenticate with digest",
                     key);
}

static void check_port(struct zkl_cfg_reader *reader, const char *key, int32_t port, bool is_served)
{
    if (port != ZKL_CFG_INVALID_PORT) return;
    zkl_cfg_say(reader, is_served ? ZKL_CFG_ERROR : ZKL_CFG_NOTE,
                "%s must be a whole number from 0 to 65535%s", key,
                is_served ? "" : "; it is ignored, because that server is off");
}

void zkl_cfg_check_admin(struct zkl_cfg_reader *reader, bool is_named)
{
    struct zkl_cfg_admin *admin = &reader->cfg->admin;
    admin->is_served = is_named && admin->is_enabled;
    const struct zkl_cfg_metrics *metrics = &reader->cfg->metrics;
    check_port(reader, "admin.serverPort", admin->port, admin->is_served);
    check_port(reader, "metricsProvider.httpPort", metrics->port, metrics->is_served);
    if (admin->serves_snapshots && admin->is_enabled && !admin->is_served) {
        zkl_cfg_say(reader, ZKL_CFG_NOTE,
                    "admin.snapshot.enabled=true has no effect, because the HTTP API is off: set "
                    "admin.enableServer=true");
    }
    if (!admin->is_served || admin->port < 0 || admin->address[0] != '\0') return;
    zkl_cfg_say(
        reader, ZKL_CFG_NOTE,
        "any client that can reach this host can read client addresses and settings on port %d, "
        "and node names unless the server requires authentication; set "
        "admin.serverAddress=127.0.0.1 to allow local access only",
        admin->port);
}

/* Whether Prometheus can read figures. */
void zkl_cfg_metrics_class(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    const char *dot = strrchr(value, '.'), *name = dot != NULL ? dot + 1 : value;
    reader->cfg->metrics.is_served = strcmp(name, "PrometheusMetricsProvider") == 0;
    if (reader->cfg->metrics.is_served || strcmp(name, "DefaultMetricsProvider") == 0 ||
        strcmp(name, "NullMetricsProvider") == 0) {
        return;
    }
    zkl_cfg_conclude(reader, ZKL_CFG_IGNORED,
                     "%s=%s is ignored: use "
                     "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider, or the "
                     "four-letter command mntr",
                     key, value);
}
