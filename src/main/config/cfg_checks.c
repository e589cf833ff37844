/* Checks the settings of a zoo.cfg against each other, after all are read. */
#include "main/config/cfg_reader.h"
#include "main/config/client_address.h"

static void say_at(void *user, enum zkl_cfg_level level, int line, const char *text)
{
    struct zkl_cfg_reader *reader = user;
    reader->line = line;
    zkl_cfg_say(reader, level, "%s", text);
    reader->line = 0;
}

/* Where clients connect may stand in the line of the only server. Which of several is ours is said by
 * the file myid. */
static void check_port(struct zkl_cfg_reader *reader)
{
    struct zkl_zoo_cfg *cfg = reader->cfg;
    if (zkl_zoo_cfg_is_member(cfg)) return;
    if (cfg->server_count == 1) zkl_client_address_merge(cfg, &cfg->servers[0], say_at, reader);
    if (zkl_cfg_is_set(reader, "clientPort") || cfg->client_port >= 0 || cfg->tls.port >= 0) return;
    zkl_cfg_say(reader, ZKL_CFG_ERROR,
                zkl_cfg_is_set(reader, "clientPortAddress")
                    ? "clientPortAddress requires clientPort, which is not set"
                    : "clientPort is not set: set it or secureClientPort, so that clients can "
                      "connect");
}

/* A member cannot tell which program the others run, nor their limit. */
static void check_request_size(struct zkl_cfg_reader *reader)
{
    int size = reader->cfg->request_size_max;
    if (reader->cfg->server_count < 2 || size == ZKL_REQUEST_SIZE_MAX_DEFAULT ||
        zkl_cfg_is_from_jvm(reader, "jute.maxbuffer")) {
        return;
    }
    zkl_cfg_say(reader, ZKL_CFG_NOTE,
                "jute.maxbuffer=%d applies here, but Apache ZooKeeper ignores it in zoo.cfg. Start "
                "any Apache member with -Djute.maxbuffer=%d, or one large write can drop members "
                "from the ensemble",
                size, size);
}

static void check_failover_delay(struct zkl_cfg_reader *reader)
{
    enum { DELAY_MIN_MS = 100 };
    const struct zkl_zoo_cfg *cfg = reader->cfg;
    int delay_ms = cfg->failover_delay_ms;
    long long ticks = cfg->sync_limit > 0 ? cfg->sync_limit : ZKL_SYNC_LIMIT_DEFAULT;
    if (delay_ms <= 0) return;
    if (delay_ms < DELAY_MIN_MS) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "failoverDelay=%d is too short: set at least %d milliseconds, or 0 to turn "
                    "early failover off",
                    delay_ms, DELAY_MIN_MS);
    } else if (!zkl_zoo_cfg_is_member(cfg)) {
        zkl_cfg_say(reader, ZKL_CFG_NOTE, "failoverDelay has no effect on a standalone server");
    } else if (delay_ms >= ticks * cfg->tick_time_ms) {
        zkl_cfg_say(reader, ZKL_CFG_NOTE,
                    "failoverDelay=%d does not speed up a failover: syncLimit ends sooner, after "
                    "%lld ms",
                    delay_ms, ticks * cfg->tick_time_ms);
    }
}

static bool has_plain_port(const struct zkl_zoo_cfg *cfg)
{
    size_t ports = 0;
    for (size_t i = 0; i < cfg->server_count; i++)
        ports += cfg->servers[i].clients[ZKL_CLIENTS_PLAIN].port >= 0;
    return cfg->client_port >= 0 || (ports > 0 && ports == cfg->server_count);
}

/* Apache ZooKeeper starts with a secureClientPort that has no key store, and fails every handshake
 * there, unless a Java class supplies the key. */
static void close_keyless_port(struct zkl_cfg_reader *reader)
{
    struct zkl_cfg_tls *tls = &reader->cfg->tls;
    if (tls->port < 0 || tls->files.cert[0] != '\0' || tls->at_client_port ||
        !has_plain_port(reader->cfg) || zkl_cfg_is_set(reader, "ssl.context.supplier.class") ||
        zkl_cfg_is_set(reader, "ssl.authProvider")) {
        return;
    }
    tls->port = -1;
    tls->address[0] = '\0';
    tls->lacks_key = true;
    zkl_cfg_conclude(
        reader, ZKL_CFG_DIFFERS,
        "secureClientPort stays closed: set ssl.keyStore.location, or remove the port. "
        "Without a key store, Apache ZooKeeper opens it but serves no client there");
}

/* A file that asks only for HTTPS must not get plaintext at the default port. */
static void check_metrics_tls(struct zkl_cfg_reader *reader)
{
    if (!reader->cfg->metrics.is_served || !zkl_cfg_is_set(reader, "metricsProvider.httpsPort") ||
        zkl_cfg_is_set(reader, "metricsProvider.httpPort")) {
        return;
    }
    reader->cfg->metrics.is_served = false;
    zkl_cfg_conclude(reader, ZKL_CFG_DIFFERS,
                     "/metrics is off, because only metricsProvider.httpsPort is set. Apache "
                     "ZooKeeper 3.9 serves it in plaintext on port 7000; for that, set "
                     "metricsProvider.httpPort=7000");
}

void zkl_cfg_check_whole(struct zkl_cfg_reader *reader)
{
    struct zkl_zoo_cfg *cfg = reader->cfg;
    reader->line = 0;
    if (!zkl_cfg_is_set(reader, "dataDir"))
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "dataDir is not set");
    check_port(reader);
    close_keyless_port(reader);
    check_metrics_tls(reader);
    zkl_cfg_check_admin(reader, zkl_cfg_is_set(reader, "admin.enableServer") ||
                                    zkl_cfg_is_set(reader, "admin.serverPort") ||
                                    zkl_cfg_is_set(reader, "admin.serverAddress"));
    zkl_cfg_check_tls(reader);
    cfg->logins.is_file_from_jvm = zkl_cfg_is_from_jvm(reader, "java.security.auth.login.config");
    zkl_cfg_check_logins(reader);
    zkl_cfg_check_schemes(reader);
    check_request_size(reader);
    check_failover_delay(reader);
    zkl_cfg_check_quorum_sasl(reader);
    if (cfg->local_sessions && !cfg->upgrades_local_sessions && zkl_zoo_cfg_is_member(cfg)) {
        zkl_cfg_say(reader, ZKL_CFG_NOTE,
                    "localSessionsUpgradingEnabled=false does not apply to this server's clients: "
                    "their sessions are global, and can create ephemeral nodes");
    }
    if (cfg->ttl_353 && !cfg->ttl_nodes) {
        zkl_cfg_say(reader, ZKL_CFG_NOTE,
                    "emulate353TTLNodes has no effect without extendedTypesEnabled=true");
    }
    if (cfg->list_version > 0 && !zkl_zoo_cfg_is_member(cfg)) {
        zkl_cfg_say(reader, ZKL_CFG_NOTE, "version has no effect on a standalone server");
    }
    if (cfg->history_ms > 0 && cfg->purge_interval_ms == 0) {
        zkl_cfg_say(reader, ZKL_CFG_NOTE,
                    "autopurge.history has no effect without autopurge.purgeInterval: no files "
                    "are purged");
    }
    int64_t min = cfg->session_timeout_min_ms < 0 ? 2 * (int64_t)cfg->tick_time_ms
                                                  : cfg->session_timeout_min_ms;
    int64_t max = cfg->session_timeout_max_ms < 0 ? 20 * (int64_t)cfg->tick_time_ms
                                                  : cfg->session_timeout_max_ms;
    if (max > INT32_MAX) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "tickTime=%d: 20 ticks, the default maximum session timeout, exceed "
                    "2147483647 ms; set maxSessionTimeout",
                    cfg->tick_time_ms);
    } else if (min > max) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "minSessionTimeout (%lld) must not be greater than maxSessionTimeout (%lld)",
                    (long long)min, (long long)max);
    }
    zkl_cfg_assign_groups(reader);
    if (cfg->server_count > 0) {
        zkl_cfg_check_members(reader);
    } else if (!cfg->standalone_enabled) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "standaloneEnabled=false requires at least one server.N entry");
    }
}
