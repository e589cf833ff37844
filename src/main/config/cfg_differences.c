/* See cfg_differences.h.
 *
 * A setting has a row here if a client or an operator can rely on its effect in Apache ZooKeeper
 * 3.9, and zklua has another one. These are no differences:
 * - a value that is Apache's default, or that has no effect on Apache in this configuration;
 * - the tuning of Java's threads, buffers, caches, batches, connection attempts and logging. It
 *   changes no reply, port or stored data, and its rows in cfg_keys.c report it as ignored.
 *
 * tests/cli/admin/preflight_keys_spec.lua has the verdict of every key. */
#include "main/config/cfg_differences.h"

#include <string.h>
#include <strings.h>

#include "store/snappy.h"

/* --- which values -------------------------------------------------------------------------- */

enum test {
    ANY,
    IS_TRUE,  /* as Java's Boolean.parseBoolean */
    IS_FALSE, /* the opposite */
    EQUALS,   /* `word` */
    EQUALS_ANY_CASE,
    NONE_OF, /* the patterns `word` and `other_word` */
    ABOVE,   /* `number` */
    BELOW,
    POSITIVE_EXCEPT,
    UNDOTTED_SUFFIX /* the key continues after `word`, and not with a dot */
};

struct difference {
    const char *key; /* a pattern, without the prefix "zookeeper." */
    enum test test;
    zkl_cfg_condition *applies; /* NULL: on every server */
    const char *effect;
    const char *word, *other_word;
    int64_t number;
};

/* Apache ZooKeeper reads the numbers of the keys that zklua ignores with Integer.getInteger. */
static bool read_number(const struct zkl_cfg_entry *entry, int64_t *number)
{
    bool has_range = entry->row != NULL && entry->row->low != entry->row->high;
    return zkl_cfg_parse_number(has_range ? entry->row->syntax : DECODED_INT, entry->value, number);
}

static bool has_value(const struct zkl_cfg_entry *entry, const struct difference *difference)
{
    const char *value = entry->value, *word = difference->word, *other = difference->other_word;
    int64_t number, limit = difference->number;
    switch (difference->test) {
    case ANY:
        return value[0] != '\0';
    case IS_TRUE:
        return strcasecmp(value, "true") == 0;
    case IS_FALSE:
        return strcasecmp(value, "true") != 0;
    case EQUALS:
        return strcmp(value, word) == 0;
    case EQUALS_ANY_CASE:
        return strcasecmp(value, word) == 0;
    case NONE_OF:
        return !zkl_cfg_matches(word, value) && (other == NULL || !zkl_cfg_matches(other, value));
    case ABOVE:
        return read_number(entry, &number) && number > limit;
    case BELOW:
        return read_number(entry, &number) && number < limit;
    case POSITIVE_EXCEPT:
        return read_number(entry, &number) && number > 0 && number != limit;
    case UNDOTTED_SUFFIX:
        return value[0] != '\0' && entry->key[strlen(word)] != '\0' &&
               entry->key[strlen(word)] != '.';
    }
    return false;
}

/* --- which servers ------------------------------------------------------------------------- */

static bool is_observer(const struct zkl_zoo_cfg *cfg)
{
    for (size_t i = 0; i < cfg->server_count; i++) {
        if (cfg->servers[i].id == cfg->own_id) return cfg->servers[i].observer;
    }
    return false;
}

static bool is_voter(const struct zkl_zoo_cfg *cfg)
{
    return zkl_zoo_cfg_is_member(cfg) && !is_observer(cfg);
}

static bool is_one_of_three_voters(const struct zkl_zoo_cfg *cfg)
{
    return is_voter(cfg) && zkl_cfg_voter_count(cfg) >= 3;
}

/* Apache ZooKeeper has no default for syncLimit. More than the 5 ticks and 10 s of its sample
 * configuration is meant to keep a leader that pauses. */
static bool replaces_paused_leader(const struct zkl_zoo_cfg *cfg)
{
    return is_one_of_three_voters(cfg) && cfg->failover_delay_ms < 0 &&
           (int64_t)cfg->sync_limit * cfg->tick_time_ms > 10000;
}

static bool can_reconfigure(const struct zkl_zoo_cfg *cfg)
{
    return zkl_zoo_cfg_is_member(cfg) && cfg->reconfig_enabled;
}

static bool has_local_sessions(const struct zkl_zoo_cfg *cfg)
{
    return zkl_zoo_cfg_is_member(cfg) && cfg->local_sessions;
}

static bool lacks_local_sessions(const struct zkl_zoo_cfg *cfg)
{
    return zkl_zoo_cfg_is_member(cfg) && !cfg->local_sessions;
}

static bool has_two_client_ports(const struct zkl_zoo_cfg *cfg)
{
    return cfg->client_port >= 0 && cfg->tls.port >= 0;
}

static bool has_tls(const struct zkl_zoo_cfg *cfg)
{
    return zkl_cfg_has_client_tls(cfg) || zkl_cfg_has_quorum_tls(cfg);
}

static bool has_sasl(const struct zkl_zoo_cfg *cfg)
{
    return cfg->logins.file[0] != '\0';
}

static bool authenticates_members(const struct zkl_zoo_cfg *cfg)
{
    return zkl_zoo_cfg_is_member(cfg) && (cfg->quorum_sasl.is_on || zkl_cfg_has_quorum_tls(cfg));
}

static bool limits_extra_size(const struct zkl_zoo_cfg *cfg)
{
    return cfg->txn_extra_size > cfg->request_size_max;
}

static bool takes_early_snapshots(const struct zkl_zoo_cfg *cfg)
{
    return cfg->purge_interval_ms > 0 && cfg->snapshot_kib_max > 0;
}

static bool lacks_compression(const struct zkl_zoo_cfg *cfg)
{
    return cfg->compression == ZKL_COMPRESSION_NONE;
}

static bool has_admin_in_apache(const struct zkl_zoo_cfg *cfg)
{
    return cfg->admin.is_enabled;
}

static bool has_admin_only_in_apache(const struct zkl_zoo_cfg *cfg)
{
    return cfg->admin.is_enabled && !cfg->admin.is_served;
}

static bool has_audit(const struct zkl_zoo_cfg *cfg)
{
    return cfg->audit;
}

static bool lacks_audit_file(const struct zkl_zoo_cfg *cfg)
{
    return cfg->audit_file[0] == '\0';
}

/* --- the differences ----------------------------------------------------------------------- */

#define APACHE "org.apache.zookeeper."
#define NO_CLASSES "Java classes cannot be loaded"

static const char early_snapshots[] =
    "with autopurge, zklua takes a snapshot earlier: when the log has grown by four times the size "
    "of the data. To prevent that, set snapSizeLimitInKb=0";
static const char shared_count[] =
    "zklua counts the connections to clientPort and secureClientPort together; Apache ZooKeeper "
    "allows this many on each port";
static const char not_positive[] = "zklua uses the default in place of a value below 1";
static const char not_throttled[] =
    "zklua does not throttle, and serves what Apache ZooKeeper would delay or reject; limit the "
    "load with memoryLimitInMb, maxCnxns and maxClientCnxns";
static const char observer_logs[] =
    "a zklua observer always writes transactions and snapshots to disk, and needs room for them";
static const char unlimited_syncs[] =
    "zklua does not limit how many members synchronize with the leader at a time";
static const char admin_is_off[] =
    "the HTTP API is off in zklua, and on in Apache ZooKeeper; add admin.enableServer=true";
static const char java_tls[] =
    "zklua uses OpenSSL, to which this Java setting does not apply; use the ssl.* keys, or "
    "OpenSSL's configuration";

/* clang-format off */
static const struct difference differences[] = {
    { "jute.maxbuffer", ABOVE, NULL,
      "zklua rejects requests above 32 MiB", .number = ZKL_REQUEST_SIZE_LIMIT },
    { "jute.maxbuffer", BELOW, NULL,
      "zklua uses the default of 1048575 bytes in place of a value below 1024", .number = 1024 },
    { "jute.maxbuffer.extrasize", ANY, limits_extra_size,
      .effect = "zklua lowers it to jute.maxbuffer, and rejects a transaction above twice that "
      "size; raise jute.maxbuffer" },
    { "maxCnxns", ABOVE, has_two_client_ports, shared_count, .number = 0 },
    { "maxClientCnxns", POSITIVE_EXCEPT, has_two_client_ports, shared_count, .number = 60 },
    { "globalOutstandingLimit", BELOW, NULL, "zklua reads a value below 1 as 1", .number = 1 },
    { "globalOutstandingLimit", POSITIVE_EXCEPT, is_one_of_three_voters,
      "each zklua member admits this many requests; Apache ZooKeeper divides the number by that of "
      "the followers", .number = 1000 },
    { "nio.sessionlessCnxnTimeout", POSITIVE_EXCEPT, NULL,
      "zklua closes a connection without a session after 10000 ms", .number = 10000 },
    { "clientTcpKeepAlive", IS_TRUE, NULL,
      .effect = "zklua sends no TCP keepalives; only the session timeout ends a dead connection" },
    { "request_throttle_max_requests", ABOVE, NULL, not_throttled, .number = 0 },
    { "connection_throttle_tokens", ABOVE, NULL, not_throttled, .number = 0 },
    { "throttled_op_wait_time", ABOVE, NULL, not_throttled, .number = 0 },
    { "largeRequestThreshold", ABOVE, NULL, not_throttled, .number = 0 },
    { "request_stale_latency_check", IS_TRUE, NULL, .effect = not_throttled },

    { "forceSync", EQUALS, NULL,
      "zklua flushes every write to disk (fsync) before it acknowledges it, so writes can be slower",
      .word = "no" },
    { "flushDelay", ABOVE, NULL,
      "zklua flushes the transaction log without a delay, so it can call fsync more often",
      .number = 0 },
    { "snapCount", ABOVE, takes_early_snapshots, early_snapshots, .number = 100000 },
    { "snapSizeLimitInKb", ABOVE, takes_early_snapshots, early_snapshots, .number = 4194304 },
    { "snapshot.compression.method", EQUALS_ANY_CASE, lacks_compression,
      "zklua writes uncompressed snapshots; install " ZKL_SNAPPY_LIBRARY " (Debian: libsnappy1v5)",
      .word = "snappy" },
    { "fsync.warningthresholdms", BELOW, NULL,
      "zklua logs no fsync at 0, and reads a negative value as 1; Apache ZooKeeper logs nearly "
      "every fsync. Write 1 for that", .number = 1 },
    { "znode.container.checkIntervalMs", BELOW, NULL, not_positive, .number = 1 },
    { "znode.container.maxPerMinute", BELOW, NULL, not_positive, .number = 1 },
    { "znode.container.maxPerMinute", ABOVE, NULL,
      "zklua applies this limit; Apache ZooKeeper has no limit above 60000", .number = 60000 },
    { "znode.container.maxNeverUsedIntervalMs", BELOW, NULL,
      "zklua keeps unused containers; Apache ZooKeeper deletes them at its next check. Write 1 for "
      "that", .number = 0 },
    { "znode.container.maxNeverUsedIntervalMs", ABOVE, NULL,
      "zklua deletes an unused container after 2147483647 ms (24 days) at the latest",
      .number = INT32_MAX },

    { "initLimit", BELOW, zkl_zoo_cfg_is_member, not_positive, .number = 1 },
    { "syncLimit", BELOW, zkl_zoo_cfg_is_member, not_positive, .number = 1 },
    { "syncLimit", ABOVE, replaces_paused_leader,
      "zklua members replace a silent leader after failoverDelay, usually 1 s, and not after this "
      "many ticks; set failoverDelay in milliseconds, or to 0 to wait for syncLimit",
      .number = 5 },
    { "connectToLearnerMasterLimit", ABOVE, zkl_zoo_cfg_is_member,
      "a zklua member tries to connect to its leader for initLimit ticks", .number = 0 },
    { "observer.reconnectDelayMs", ABOVE, is_observer,
      "a zklua observer connects to a new leader without this delay", .number = 0 },
    { "leaderServes", EQUALS, is_voter, "a zklua leader accepts client connections", .word = "no" },
    { "syncEnabled", IS_FALSE, is_observer, .effect = observer_logs },
    { "observer.syncEnabled", IS_FALSE, is_observer, .effect = observer_logs },
    { "observerMasterPort", ABOVE, is_observer,
      "a zklua observer connects to the leader's quorum port, and not to this port of a follower",
      .number = 0 },
    { "localSessionsEnabled", IS_TRUE, zkl_zoo_cfg_is_member,
      .effect = "sessions that begin at a zklua member are global, so opening or closing one is a "
      "write; keep this setting while the ensemble has Apache members" },
    { "localSessionsUpgradingEnabled", IS_FALSE, has_local_sessions,
      .effect = "clients of a zklua member can create ephemeral nodes, which Apache ZooKeeper "
      "rejects" },
    { "readonlymode.enabled", IS_TRUE, lacks_local_sessions,
      .effect = "without a leader, zklua serves read-only clients; Apache ZooKeeper 3.9 does that "
      "only with localSessionsEnabled=true" },
    { "oraclePath", ANY, can_reconfigure,
      .effect = "zklua has no quorum oracle: after a reconfig to two voters, it needs both" },
    { "multiAddress.enabled", IS_TRUE, can_reconfigure,
      .effect = "zklua rejects a reconfig that gives a member several addresses" },
    { "tcpKeepAlive", IS_TRUE, zkl_zoo_cfg_is_member,
      .effect = "zklua sends no TCP keepalives, so a firewall can drop an idle connection to an "
      "election port" },
    { "forceSnapshotSync", IS_TRUE, is_voter,
      .effect = "a zklua leader sends a member only the missing transactions if it has them" },
    { "leader.maxConcurrentSnapSyncs", BELOW, is_voter, unlimited_syncs, .number = 10 },
    { "leader.maxConcurrentDiffSyncs", BELOW, is_voter, unlimited_syncs, .number = 100 },
    { "kerberos.canonicalizeHostNames", IS_TRUE, authenticates_members,
      .effect = "zklua authenticates members by their hosts as written; write the canonical names "
      "in the server.N entries" },

    { "superUser*", UNDOTTED_SUFFIX, NULL,
      "zklua makes this user a superuser; Apache ZooKeeper reads only superUser and superUser.NAME",
      .word = "superUser" },
    { "authProvider.*", NONE_OF, NULL, "zklua uses its own provider of that name: " NO_CLASSES,
      .word = APACHE "server.auth.*" },
    { "serverCnxnFactory", NONE_OF, NULL, "zklua uses its own connection code: " NO_CLASSES,
      .word = APACHE "server.NIOServerCnxnFactory",
      .other_word = APACHE "server.NettyServerCnxnFactory" },
    { "watchManagerName", NONE_OF, NULL, "zklua manages watches itself: " NO_CLASSES,
      .word = APACHE "server.watch.*" },
    { "metricsProvider.className", NONE_OF, NULL,
      "zklua does not run this provider; it reports its metrics in mntr, and on /metrics with "
      APACHE "metrics.prometheus.PrometheusMetricsProvider",
      .word = APACHE "metrics.prometheus.PrometheusMetricsProvider",
      .other_word = APACHE "metrics.impl.DefaultMetricsProvider" },
    { "audit.enable", IS_TRUE, lacks_audit_file,
      .effect = "zklua writes the audit log to " ZKL_AUDIT_NAME " in dataDir, and not where Java's "
      "logging configuration says; name the file in audit.file" },
    { "audit.impl.class", NONE_OF, has_audit, "zklua writes the audit log to a file: " NO_CLASSES,
      .word = APACHE "audit.*" },
    { "admin.commandURL", NONE_OF, has_admin_only_in_apache, admin_is_off, .word = "/commands" },
    { "admin.idleTimeout", BELOW, has_admin_in_apache, not_positive, .number = 1 },
    { "admin.idleTimeout", POSITIVE_EXCEPT, has_admin_only_in_apache, admin_is_off,
      .number = 30000 },
    { "admin.portUnification", IS_TRUE, has_admin_only_in_apache, .effect = admin_is_off },
    { "admin.forceHttps", IS_TRUE, has_admin_only_in_apache, .effect = admin_is_off },
    { "admin.needClientAuth", IS_TRUE, has_admin_only_in_apache, .effect = admin_is_off },

    /* Properties of Java itself, which have no row in cfg_keys.c. */
    { "java.security.krb5.realm", ANY, has_sasl,
      .effect = "zklua takes the default realm and its KDC only from krb5.conf; set them there" },
    { "java.security.properties", ANY, has_tls, .effect = java_tls },
    { "jdk.tls.*", ANY, has_tls, .effect = java_tls },
    { "jdk.security.allowNonCaAnchor", IS_TRUE, has_tls, .effect = java_tls },
    { "com.sun.net.ssl.checkRevocation", IS_TRUE, has_tls,
      .effect = "zklua makes no online CRL and OCSP checks; append the CA's revocation list (PEM) "
      "to the trust store" },
};
/* clang-format on */

enum { DIFFERENCE_COUNT = sizeof differences / sizeof differences[0] };

static bool is_read_by_apache(const struct zkl_cfg_entry *entry)
{
    if (entry->row == NULL) return entry->source == ZKL_CFG_FROM_JVM && !entry->has_prefix;
    if (entry->no_effect != NULL || entry->winner != NULL) return false;
    if (entry->row->flags & BARE_PROPERTY) return entry->is_in_jvm;
    return entry->source != ZKL_CFG_FROM_PREFIXED;
}

/* Bit N of a set stands for the Nth row of its key. */
uint32_t zkl_cfg_possible_differences(const struct zkl_cfg_entry *entry)
{
    uint32_t possible = 0, bit = 1;
    if (!is_read_by_apache(entry)) return 0;
    for (size_t i = 0; i < DIFFERENCE_COUNT; i++) {
        if (!zkl_cfg_matches(differences[i].key, entry->key)) continue;
        if (has_value(entry, &differences[i])) possible |= bit;
        bit <<= 1;
    }
    return possible;
}

const char *zkl_cfg_difference(const struct zkl_zoo_cfg *cfg, const char *name, uint32_t possible)
{
    if (zkl_cfg_matches(ZKL_CFG_PREFIX "*", name)) name += strlen(ZKL_CFG_PREFIX);
    for (size_t i = 0; i < DIFFERENCE_COUNT && possible != 0; i++) {
        const struct difference *difference = &differences[i];
        if (!zkl_cfg_matches(difference->key, name)) continue;
        if ((possible & 1) != 0 && (difference->applies == NULL || difference->applies(cfg)))
            return difference->effect;
        possible >>= 1;
    }
    return NULL;
}
