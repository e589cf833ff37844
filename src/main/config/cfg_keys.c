/* See cfg_keys.h. A row has the name, the default if there is one, the type, and then any other
 * members of struct zkl_cfg_key. tools/reference/zoo_cfg_keys.lua describes each key. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "main/config/cfg_keys.h"

#include <stddef.h>
#include <string.h>

#include "uv/common/listen.h"
#include "uv/common/name_rules.h"
#include "uv/common/secure.h"
#include "uv/peers/bind_retry.h"

#define AT(field) .offset = offsetof(struct zkl_zoo_cfg, field)
#define RANGE(from, to) .low = (from), .high = (to)
#define NUMBER(field, from) .kind = ZKL_KEY_INT32, AT(field), RANGE(from, INT32_MAX)
#define PORT(field) .kind = ZKL_KEY_INT32, AT(field), RANGE(0, UINT16_MAX)
#define LONG(field, from, to) .kind = ZKL_KEY_INT64, AT(field), RANGE(from, to)
#define KIB(field) LONG(field, INT64_MIN, INT64_C(1) << 43)
#define SWITCH(field, how) .kind = ZKL_KEY_BOOL, AT(field), .syntax = (how)
#define TEXT(field) .kind = ZKL_KEY_TEXT, AT(field)
#define PATH(field) .kind = ZKL_KEY_PATH, AT(field)
#define WITH(function) .kind = ZKL_KEY_SPECIAL, .special = (function)
#define QUIET .kind = ZKL_KEY_SILENT
#define PASSED(why) .kind = ZKL_KEY_NOTE, .text = (why)
#define UNSET(value) .has_placeholder = true, .placeholder = (value)
#define QUOTED(number) #number
#define DIGITS(constant) QUOTED(constant)

static const char no_https[] = "as in Apache ZooKeeper 3.9, /metrics is not served over HTTPS";
static const char no_queue[] = "metrics are collected on request, which needs no such setting";
static const char no_throttle[] = "throttling is not supported; use memoryLimitInMb, maxCnxns "
                                  "and maxClientCnxns instead";

/* clang-format off */
const struct zkl_cfg_key zkl_cfg_keys[] = {
    { "tickTime", "3000", NUMBER(tick_time_ms, 1), .without_file = "1000", .flags = FILE_ONLY },
    { "dataDir", PATH(data_directory),
      .flags = FILE_ONLY | PROTECTIVE | EMPTY_IS_ROOT | APACHE_PATH },
    { "dataLogDir", PATH(log_directory),
      .flags = FILE_ONLY | PROTECTIVE | EMPTY_IS_ROOT | APACHE_PATH },
    { "clientPort", PORT(client_port), UNSET(-1), .flags = FILE_ONLY },
    { "clientPortAddress", TEXT(client_address),
      .flags = FILE_ONLY | PROTECTIVE | EMPTY_IS_LOOPBACK },
    { "clientPortListenBacklog", DIGITS(ZKL_LISTEN_BACKLOG), NUMBER(backlog, -1), UNSET(-1),
      .syntax = DECIMAL, .below = AS_WRITTEN, .flags = FILE_ONLY },
    { "maxClientCnxns", "60", NUMBER(connections_per_address, 0), .without_file = "0",
      .syntax = DECIMAL, .below = AS_WRITTEN, .flags = FILE_ONLY },
    { "maxCnxns", "0", NUMBER(connections, 0), .syntax = DECODED_INT, .below = 0 },
    { "minSessionTimeout", NUMBER(session_timeout_min_ms, -1), UNSET(-1), .syntax = DECIMAL,
      .below = 1, .flags = FILE_ONLY },
    { "maxSessionTimeout", NUMBER(session_timeout_max_ms, -1), UNSET(-1), .without_file = "60000",
      .flags = FILE_ONLY },
    { "globalOutstandingLimit", "1000", NUMBER(outstanding, 1), .syntax = DECODED_INT, .below = 1 },
    { "earlyPingReplies", "false", SWITCH(early_pings, STRICT) }, /* zklua only */
    { "jute.maxbuffer", DIGITS(ZKL_REQUEST_SIZE_MAX_DEFAULT), WITH(zkl_cfg_request_size),
      RANGE(1024, INT32_MAX), .syntax = DECODED_INT, .below = USE_DEFAULT, .flags = BARE_PROPERTY },
    { "jute.maxbuffer.extrasize", NUMBER(txn_extra_size, 1), .syntax = DECODED_INT, .below = 1024,
      .flags = RISKY },
    { "memoryLimitInMb", "0", LONG(memory_mib_max, 0, INT64_C(1) << 30) },

    { "snapCount", "100000", NUMBER(snapshot_count, INT32_MIN), .syntax = DECODED_INT },
    { "snapSizeLimitInKb", "4194304", KIB(snapshot_kib_max), .syntax = DECODED_LONG },
    { "preAllocSize", "65536", KIB(preallocate_kib), .syntax = DECIMAL_OR_DEFAULT },
    { "txnLogSizeLimitInKb", "-1", KIB(log_kib_max), .syntax = DECODED_LONG },
    { "autopurge.snapRetainCount", "3", NUMBER(snapshots_kept, INT32_MIN), .flags = FILE_ONLY },
    { "autopurge.purgeInterval", "0", WITH(zkl_cfg_purge_interval), .without_file = "1h",
      .flags = FILE_ONLY },
    { "autopurge.history", "0", WITH(zkl_cfg_history), .without_file = "7d",
      .flags = PROTECTIVE | TYPO_FATAL_AT_DEFAULT },
    { "autopurge.historySize", "1G", WITH(zkl_cfg_history_size),
      .flags = PROTECTIVE | TYPO_FATAL_AT_DEFAULT },
    { "datadir.autocreate", "true", SWITCH(autocreate, LENIENT), .flags = PROTECTIVE },
    { "snapshot.trust.empty", "false", SWITCH(trust_empty_snapshot, LENIENT), .flags = RISKY },
    { "forceSync", "yes", WITH(zkl_cfg_force_sync) },
    { "fsync.warningthresholdms", "1000", NUMBER(slow_sync_ms, 0), .syntax = DECODED_LONG,
      .below = 1, .flags = PREFIX_OPTIONAL },
    { "request.warningthresholdms", "1000", NUMBER(slow_request_ms, 0) }, /* zklua only */
    { "snapshot.compression.method", WITH(zkl_cfg_compression) },
    { "dataFileMode", "0600", WITH(zkl_cfg_data_file_mode), .flags = RISKY }, /* zklua only */

    { "extendedTypesEnabled", "false", SWITCH(ttl_nodes, LENIENT), .without_file = "true" },
    { "emulate353TTLNodes", "false", SWITCH(ttl_353, LENIENT), .flags = RISKY },
    { "closeSessionTxn.enabled", "true", SWITCH(logs_session_paths, LENIENT), .flags = RISKY },
    { "create2InMulti.enabled", "false", SWITCH(logs_multi_create2, STRICT) }, /* zklua only */
    { "enforceQuota", "false", SWITCH(enforce_quota, LENIENT), .without_file = "true" },
    { "skipACL", "no", .kind = ZKL_KEY_YES, AT(skip_acl), .flags = RISKY | PROTECTIVE },
    { "reconfigEnabled", "false", SWITCH(reconfig_enabled, STRICT), .flags = FILE_ONLY },
    { "znode.container.checkIntervalMs", "60000", NUMBER(reap_interval_ms, 1),
      .syntax = DECODED_INT, .below = USE_DEFAULT, .flags = BARE_PROPERTY },
    /* Apache's default, with which preflight compares a value. server/reaper.c has zklua's. */
    { "znode.container.maxPerMinute", "10000", NUMBER(reap_per_minute, 1), UNSET(0),
      .syntax = DECODED_INT, .below = USE_DEFAULT, .flags = BARE_PROPERTY },
    { "znode.container.maxNeverUsedIntervalMs", "0", NUMBER(container_unused_ms, 0),
      .syntax = DECODED_LONG, .below = USE_DEFAULT, .flags = BARE_PROPERTY },
    /* Without a zoo.cfg: what monitoring needs. Any client may send these commands, so none of them
     * lists clients, paths or this machine's settings. */
    { "4lw.commands.whitelist", "srvr", WITH(zkl_cfg_words),
      .without_file = "isro,mntr,ruok,srvr" },
    { "DigestAuthenticationProvider.enabled", "true", WITH(zkl_cfg_digest_provider),
      .flags = RISKY | PROTECTIVE },
    { "DigestAuthenticationProvider.superDigest", WITH(zkl_cfg_super_digest),
      .flags = RISKY | PROTECTIVE | EMPTY_IGNORED },
    { "DigestAuthenticationProvider.digestAlg", "SHA1", WITH(zkl_cfg_digest_algorithm), UNSET(0),
      .flags = RISKY | PROTECTIVE },
    { "ensembleAuthName", WITH(zkl_cfg_ensemble_names), .flags = PROTECTIVE },
    { "sessionPassword", "random", WITH(zkl_cfg_session_password), .flags = RISKY,
      .not_secret = "*" },

    { "standaloneEnabled", "true", SWITCH(standalone_enabled, STRICT), .flags = FILE_ONLY },
    /* Two client settings, with the flags of the other keys server.*. */
    { "server.principal", QUIET, .flags = FILE_ONLY | PROTECTIVE },
    { "server.realm", QUIET, .flags = FILE_ONLY | PROTECTIVE },
    { "server.*", WITH(zkl_cfg_server), .flags = FILE_ONLY | PROTECTIVE, .foreign = "server.id" },
    { "version", WITH(zkl_cfg_list_version), .flags = FILE_ONLY },
    { "peerType", WITH(zkl_cfg_peer_type), .flags = FILE_ONLY },
    { "dynamicConfigFile", PATH(dynamic_file),
      .flags = FILE_ONLY | PROTECTIVE | EMPTY_REFUSED | APACHE_PATH },
    { "initLimit", DIGITS(ZKL_INIT_LIMIT_DEFAULT), NUMBER(init_limit, 1), UNSET(0),
      .syntax = DECIMAL, .below = USE_DEFAULT, .flags = FILE_ONLY },
    { "syncLimit", DIGITS(ZKL_SYNC_LIMIT_DEFAULT), NUMBER(sync_limit, 1), UNSET(0),
      .syntax = DECIMAL, .below = USE_DEFAULT, .flags = FILE_ONLY },
    { "failoverDelay", NUMBER(failover_delay_ms, 0), UNSET(-1) },
    { "electionAlg", "3", WITH(zkl_cfg_election), .flags = FILE_ONLY },
    { "group.*", WITH(zkl_cfg_group), .flags = FILE_ONLY | PROTECTIVE, .foreign = "group.id" },
    { "weight.*", WITH(zkl_cfg_weight), .flags = FILE_ONLY | PROTECTIVE },
    { "oraclePath", WITH(zkl_cfg_oracle), .flags = FILE_ONLY },
    { "quorumListenOnAllIPs", "false", SWITCH(quorum_on_all, STRICT), .flags = FILE_ONLY },
    { "electionPortBindRetry", DIGITS(ZKL_BIND_ATTEMPTS_DEFAULT),
      NUMBER(election_bind_attempts, INT32_MIN), UNSET(-1), .syntax = DECODED_INT },
    { "db.autocreate", "true", SWITCH(db_autocreate, LENIENT), .flags = PROTECTIVE },
    { "quorum.auth.enableSasl", "false", SWITCH(quorum_sasl.is_on, STRICT),
      .flags = FILE_ONLY | PROTECTIVE | FORGIVING_OFF },
    { "quorum.auth.learnerRequireSasl", "false", SWITCH(quorum_sasl.learner_requires, STRICT),
      .flags = FILE_ONLY | PROTECTIVE | FORGIVING_OFF },
    { "quorum.auth.serverRequireSasl", "false", SWITCH(quorum_sasl.server_requires, STRICT),
      .flags = FILE_ONLY | PROTECTIVE | FORGIVING_OFF },
    { "quorum.auth.learner.saslLoginContext", "QuorumLearner", TEXT(quorum_sasl.learner_section),
      .flags = FILE_ONLY },
    { "quorum.auth.server.saslLoginContext", "QuorumServer", TEXT(quorum_sasl.server_section),
      .flags = FILE_ONLY },
    { "quorum.auth.kerberos.servicePrincipal", "zkquorum/localhost",
      TEXT(quorum_sasl.service_principal), .flags = FILE_ONLY },
    { "quorum.cnxn.threads.size", QUIET, .flags = FILE_ONLY },
    { "multiAddress.enabled", "false", WITH(zkl_cfg_multi_address) },
    { "multiAddress.reachabilityCheck*", QUIET },
    { "localSessionsEnabled", "false", SWITCH(local_sessions, STRICT),
      .flags = FILE_ONLY | FORGIVING },
    { "localSessionsUpgradingEnabled", "false", SWITCH(upgrades_local_sessions, STRICT),
      .flags = FILE_ONLY | FORGIVING },
    { "observerMasterPort", PORT(observer_master_port), .syntax = DECIMAL, .below = 0,
      .flags = FILE_ONLY | FORGIVING },
    { "syncEnabled", PASSED("observers always write transactions to disk"), .flags = FILE_ONLY },
    { "leaderServes", PASSED("the leader always accepts client connections") },
    { "readonlymode.enabled", "false", SWITCH(read_only_mode, LENIENT), .flags = BARE_PROPERTY },
    /* Timeouts and buffers of the connections between members. */
    { "observer.*", QUIET },
    { "connectToLearnerMasterLimit", QUIET, .flags = FILE_ONLY },
    { "commitLogCount", QUIET },
    { "snapshotSizeFactor", QUIET },
    { "cnxTimeout", QUIET },
    { "leader.*", QUIET },
    { "follower.*", QUIET },
    { "learner.*", QUIET },
    { "fastleader.*", QUIET },
    { "tcpKeepAlive", QUIET },
    { "clientTcpKeepAlive", QUIET },
    { "quorumCnxnTimeoutMs", QUIET },
    { "leaderConnectDelayDuringRetryMs", QUIET },
    { "observerMaster.sizeLimit", QUIET },
    { "forceSnapshotSync", QUIET },
    { "forward_learner_requests_to_commit_processor_disabled", QUIET },
    { "maxTimeToWaitForEpoch", QUIET },
    { "maxConcurrentSnapSyncs", QUIET },
    { "maxConcurrentDiffSyncs", QUIET },
    { "ipReachableTimeout", QUIET },

    { "secureClientPort", PORT(tls.port), UNSET(-1), .flags = FILE_ONLY | PROTECTIVE },
    { "secureClientPortAddress", TEXT(tls.address),
      .flags = FILE_ONLY | PROTECTIVE | EMPTY_IS_LOOPBACK },
    { "client.portUnification", "false", SWITCH(tls.at_client_port, LENIENT) },
    { "ssl.keyStore.location", PATH(tls.files.cert), .flags = PROTECTIVE | APACHE_PATH },
    { "ssl.keyStore.password", TEXT(tls.files.password) },
    { "ssl.keyStore.passwordPath", PATH(tls.files.password_file), .flags = APACHE_PATH },
    { "ssl.trustStore.location", PATH(tls.files.ca), .flags = PROTECTIVE | APACHE_PATH },
    { "ssl.trustStore.password", TEXT(tls.files.ca_password) },
    { "ssl.trustStore.passwordPath", PATH(tls.files.ca_password_file), .flags = APACHE_PATH },
    { "ssl.ciphersuites", PATH(tls.files.ciphers), .flags = APACHE_PATH },
    { "ssl.protocol", "TLSv1.2", WITH(zkl_cfg_tls_versions), UNSET(0) },
    { "ssl.enabledProtocols", WITH(zkl_cfg_tls_versions) },
    { "ssl.clientAuth", "need", WITH(zkl_cfg_tls_client_auth),
      .flags = RISKY | PROTECTIVE | EMPTY_IGNORED, .foreign = "ssl.client.auth" },
    { "ssl.crl", "false", WITH(zkl_cfg_tls_revocations), .flags = PROTECTIVE },
    { "ssl.ocsp", "false", WITH(zkl_cfg_tls_revocations), .flags = PROTECTIVE },
    { "ssl.context.supplier.class", WITH(zkl_cfg_tls_supplier) },
    /* The type of a store is detected from its content. */
    { "ssl.keyStore.type", QUIET },
    { "ssl.trustStore.type", QUIET },
    { "ssl.allowReverseDnsLookup", QUIET },
    { "ssl.handshakeDetectionTimeoutMillis", QUIET },
    { "netty.server.outstandingHandshake.limit", DIGITS(ZKL_HANDSHAKES_MAX),
      NUMBER(tls.handshakes_max, -1), UNSET(0), .syntax = DECODED_INT, .below = -1 },
    { "ssl.clientHostnameVerification", "false", SWITCH(tls.asks_address, GUARDED),
      .flags = PROTECTIVE },
    { "X509AuthenticationProvider.superUser", TEXT(tls.super_subject),
      .flags = RISKY | PROTECTIVE },
    { "authProvider.*", WITH(zkl_cfg_scheme_provider) },
    { "authProvider", PASSED("as in Apache ZooKeeper, it needs a suffix, such as authProvider.1") },
    { "javax.net.ssl.trustStore", WITH(zkl_cfg_java_trust_store), .flags = BARE_PROPERTY },
    { "ssl.hostnameVerification", QUIET }, /* a client setting */
    { "ssl.sslProvider", QUIET },
    { "ssl.authProvider", "x509", WITH(zkl_cfg_tls_provider) },
    { "ssl.tcnative.*", QUIET },
    { "client.certReload", QUIET }, /* changed files are always reloaded */

    { "sslQuorum", "false", SWITCH(quorum_tls.is_on, STRICT), .flags = FILE_ONLY | PROTECTIVE },
    { "portUnification", "false", SWITCH(quorum_tls.takes_plain, STRICT), .flags = FILE_ONLY },
    { "ssl.quorum.keyStore.location", PATH(quorum_tls.files.cert),
      .flags = PROTECTIVE | APACHE_PATH },
    { "ssl.quorum.keyStore.password", TEXT(quorum_tls.files.password) },
    { "ssl.quorum.keyStore.passwordPath", PATH(quorum_tls.files.password_file),
      .flags = APACHE_PATH },
    { "ssl.quorum.trustStore.location", PATH(quorum_tls.files.ca),
      .flags = PROTECTIVE | APACHE_PATH },
    { "ssl.quorum.trustStore.password", TEXT(quorum_tls.files.ca_password) },
    { "ssl.quorum.trustStore.passwordPath", PATH(quorum_tls.files.ca_password_file),
      .flags = APACHE_PATH },
    { "ssl.quorum.ciphersuites", PATH(quorum_tls.files.ciphers), .flags = APACHE_PATH },
    { "ssl.quorum.protocol", "TLSv1.2", WITH(zkl_cfg_tls_versions), UNSET(0) },
    { "ssl.quorum.enabledProtocols", WITH(zkl_cfg_tls_versions) },
    { "ssl.quorum.clientAuth", "need", WITH(zkl_cfg_tls_client_auth),
      .flags = RISKY | PROTECTIVE | EMPTY_IGNORED },
    { "ssl.quorum.crl", "false", WITH(zkl_cfg_tls_revocations), .flags = PROTECTIVE },
    { "ssl.quorum.ocsp", "false", WITH(zkl_cfg_tls_revocations), .flags = PROTECTIVE },
    { "ssl.quorum.context.supplier.class", WITH(zkl_cfg_tls_supplier) },
    { "ssl.quorum.keyStore.type", QUIET },
    { "ssl.quorum.trustStore.type", QUIET },
    { "ssl.quorum.allowReverseDnsLookup", QUIET },
    { "ssl.quorum.handshakeDetectionTimeoutMillis", QUIET },
    { "ssl.quorum.hostnameVerification", "true", SWITCH(quorum_tls.checks_names, GUARDED),
      .flags = RISKY | PROTECTIVE },
    { "ssl.quorum.clientHostnameVerification", "true", SWITCH(quorum_tls.checks_callers, GUARDED),
      .flags = RISKY },
    { "sslQuorumReloadCertFiles", QUIET, .flags = FILE_ONLY }, /* as client.certReload */
    { "fips-mode", PASSED("FIPS mode is set in the OpenSSL configuration") },
    { "serverCnxnFactory",
      PASSED("there is only one connection implementation, which also supports TLS") },
    { "java.security.auth.login.config", PATH(logins.file), .flags = BARE_PROPERTY | PROTECTIVE },
    { "sasl.serverconfig", ZKL_SASL_SECTION_DEFAULT, TEXT(logins.section), UNSET(0),
      .flags = RISKY | PROTECTIVE },
    { "superUser*", WITH(zkl_cfg_super_user), .flags = RISKY | EMPTY_IGNORED },
    { "kerberos.removeHostFromPrincipal", "false", SWITCH(logins.removes_host, LOWERCASE_TRUE),
      .flags = RISKY },
    { "kerberos.removeRealmFromPrincipal", "false", SWITCH(logins.removes_realm, LOWERCASE_TRUE),
      .flags = RISKY },
    { "security.auth_to_local", ZKL_NAME_RULES_DEFAULT, WITH(zkl_cfg_name_rules), UNSET(0),
      .flags = RISKY },
    { "jaasLoginRenew", QUIET }, /* keytabs are read for each login */
    { "kerberos.canonicalizeHostNames", QUIET },
    { "enforce.auth.enabled", "false", SWITCH(logins.is_enforced, GUARDED), .flags = PROTECTIVE },
    { "enforce.auth.schemes", TEXT(logins.schemes), .flags = PROTECTIVE },
    { "sessionRequireClientSASLAuth", "false", SWITCH(logins.is_required, GUARDED),
      .flags = PROTECTIVE },
    { "requireClientAuthScheme", WITH(zkl_cfg_required_scheme),
      .flags = PROTECTIVE | EMPTY_IGNORED },
    { "SASLAuthenticationProvider.superPassword", TEXT(logins.super_password), .flags = RISKY },
    { "java.security.krb5.conf", PATH(logins.kerberos_file), .flags = BARE_PROPERTY },
    { "allowSaslFailedClients", "false", WITH(zkl_cfg_failed_logins) },
    { "letAnySaslUserDoX", WITH(zkl_cfg_any_sasl_user) },
    { "requireKerberosConfig", QUIET },
    { "kerberos.minReLoginTimeMs", QUIET },
    { "kinit", QUIET },

    { "admin.enableServer", "true", SWITCH(admin.is_enabled, LOWERCASE_FALSE),
      .flags = PROTECTIVE | TYPO_FATAL_AT_DEFAULT },
    { "admin.serverAddress", TEXT(admin.address), .flags = PROTECTIVE | EMPTY_IS_LOOPBACK },
    { "admin.serverPort", "8080", PORT(admin.port), .syntax = DECODED_INT, .flags = HTTP_PORT },
    { "admin.commandURL", "/commands", WITH(zkl_cfg_command_path), .flags = EMPTY_IGNORED },
    { "admin.idleTimeout", "30000", NUMBER(admin.idle_ms, 1), .syntax = DECODED_INT,
      .below = USE_DEFAULT },
    { "admin.portUnification", "false", SWITCH(admin.adds_https, GUARDED) },
    { "admin.forceHttps", "false", SWITCH(admin.forces_https, GUARDED),
      .flags = PROTECTIVE | TYPO_FATAL_AT_DEFAULT },
    { "admin.needClientAuth", "false", SWITCH(admin.needs_certificate, GUARDED),
      .flags = PROTECTIVE | TYPO_FATAL_AT_DEFAULT },
    { "admin.snapshot.enabled", "false", SWITCH(admin.serves_snapshots, LENIENT), .flags = RISKY },
    { "admin.restore.enabled", WITH(zkl_cfg_restore_command) },
    { "admin.rateLimiterIntervalInMS", "300", WITH(zkl_cfg_snapshot_interval), RANGE(0, INT32_MAX),
      .syntax = DECIMAL, .below = 0, .flags = FORGIVING },
    { "IPAuthenticationProvider.usexforwardedfor", WITH(zkl_cfg_forwarded_for) },
    { "admin.httpVersion", QUIET },
    { "metricsProvider.className", WITH(zkl_cfg_metrics_class), .flags = FILE_ONLY },
    { "metricsProvider.httpHost", TEXT(metrics.address),
      .flags = FILE_ONLY | PROTECTIVE | EMPTY_IS_LOOPBACK },
    { "metricsProvider.httpPort", "7000", PORT(metrics.port), .flags = FILE_ONLY | HTTP_PORT },
    { "metricsProvider.exportJvmInfo", "true", SWITCH(metrics.tells_process, LENIENT),
      .flags = FILE_ONLY },
    { "metricsProvider.httpsPort", PASSED(no_https), .flags = FILE_ONLY },
    { "metricsProvider.numWorkerThreads", PASSED(no_queue), .flags = FILE_ONLY },
    { "metricsProvider.maxQueueSize", PASSED(no_queue), .flags = FILE_ONLY },
    { "metricsProvider.workerShutdownTimeoutMs", PASSED(no_queue), .flags = FILE_ONLY },
    { "metricsProvider.ssl.*", PASSED(no_https), .flags = FILE_ONLY },
    { "metricsProvider.httpVersion", QUIET, .flags = FILE_ONLY },
    { "request_throttle_*", PASSED(no_throttle) },
    { "throttled_op_wait_time", PASSED(no_throttle) },
    { "connection_throttle_*", PASSED(no_throttle), .not_secret = "connection_throttle_tokens" },
    { "largeRequest*", PASSED(no_throttle) },
    { "request_stale_*", PASSED(no_throttle) },
    /* Titles in Apache's guide, whose properties have the names above. */
    { "requestThrottle*", PASSED(no_throttle) },
    { "requestStale*", PASSED(no_throttle) },
    { "throttledOpWaitTime", PASSED(no_throttle) },
    { "connectionMaxTokens", PASSED(no_throttle), .not_secret = "*" },
    { "connectionTokenFill*", PASSED(no_throttle), .not_secret = "*" },
    { "connectionFreezeTime", PASSED(no_throttle) },
    { "connectionDrop*", PASSED(no_throttle) },
    { "connectionDecreaseRatio", PASSED(no_throttle) },
    { "nio.sessionlessCnxnTimeout", PASSED("the timeout is fixed at 10000 ms") },
    { "digest.enabled", "true", SWITCH(writes_digest, LENIENT), .flags = RISKY },
    { "serializeLastProcessedZxid.enabled",
      PASSED("only the HTTP command snapshot writes that section, and always does") },
    /* Batch sizes, thread pools and caches, which no client can observe. */
    { "maxBatchSize", QUIET },
    { "flushDelay", QUIET },
    { "maxWriteQueuePollTime", QUIET },
    { "maxResponseCacheSize", QUIET },
    { "maxGetChildrenResponseCacheSize", QUIET },
    { "enableEagerACLCheck", QUIET },
    { "commitProcessor.*", QUIET },
    { "request_throttler.shutdownTimeout", QUIET },
    { "nio.*", QUIET },
    { "netty.*", QUIET },
    { "watchManagerName", QUIET },
    { "intBufferStartingSizeBytes", QUIET },
    { "outstandingChanges.initialSize", QUIET },
    { "jvm.pause.*", QUIET, .flags = FILE_ONLY },
    { "watcherClean*", QUIET },
    { "maxInProcessingDeadWatchers", QUIET },
    { "bitHashCacheSize", QUIET },
    { "advancedFlowControlEnabled", QUIET },
    { "outstandingHandshake.limit", QUIET },
    /* Logging and diagnostics of the Java server. */
    { "log.*", QUIET },
    { "root.logger", QUIET },
    { "console.threshold", QUIET },
    { "tracelog.*", QUIET },
    { "traceFile", QUIET },
    { "jmx.log4j.*", QUIET },
    { "messageTracker.*", QUIET },
    { "pathStats.*", QUIET },
    /* Settings of the Java client, which shares JVM flags with the server. */
    { "client.secure", QUIET },
    { "clientCnxnSocket", QUIET },
    { "sasl.client*", QUIET },
    { "request.timeout", QUIET },
    { "disableAutoWatchReset", QUIET },
    { "shuffleDnsResponse", QUIET },
    { "hostProvider.*", QUIET },
    { "testingonly.initialZxid", PASSED("it serves only the tests of Apache ZooKeeper") },

    { "audit.enable", "false", SWITCH(audit, LENIENT) },
    { "digestUsersFile", PATH(users_file), .flags = PROTECTIVE | EMPTY_REFUSED }, /* zklua only */
    { "audit.file", ZKL_AUDIT_NAME, PATH(audit_file), UNSET(0), /* zklua only */
      .flags = EMPTY_REFUSED },
    { "audit.size", "100M", WITH(zkl_cfg_audit_size) }, /* zklua only */
    { "audit.impl.class", PASSED("the audit log is always written to a file (audit.file)") },
};
/* clang-format on */

const size_t zkl_cfg_key_count = sizeof zkl_cfg_keys / sizeof zkl_cfg_keys[0];
_Static_assert(sizeof zkl_cfg_keys / sizeof zkl_cfg_keys[0] <= ZKL_CFG_KEYS_MAX, "too many keys");

const struct zkl_cfg_key *zkl_cfg_find_key(const char *name)
{
    for (size_t i = 0; i < zkl_cfg_key_count; i++) {
        if (zkl_cfg_matches(zkl_cfg_keys[i].name, name)) return &zkl_cfg_keys[i];
    }
    return NULL;
}

bool zkl_cfg_is_set(const struct zkl_cfg_reader *reader, const char *name)
{
    return reader->seen[zkl_cfg_find_key(name) - zkl_cfg_keys].is_set;
}

bool zkl_cfg_is_from_jvm(const struct zkl_cfg_reader *reader, const char *name)
{
    return reader->seen[zkl_cfg_find_key(name) - zkl_cfg_keys].is_from_jvm;
}
