--- Descriptions of the zoo.cfg keys, by section of docs/reference/configuration.md. Defaults, and the reasons for
--- ignored keys, come from the server's table of keys: see server_source.lua.

---@class tools.KeyText
---@field [1] string  the key
---@field [2] string  its description
---@field default string|nil  what to print instead of the key's default, for which %s stands

local ALL_ADDRESSES = "all addresses"

--- Appends the keys that TLS for clients and quorum TLS have in common.
---@param prefix string
---@param peer string  who connects
---@param no_ca string  the default of the trust store
---@param rows tools.KeyText[]
---@return tools.KeyText[]
local function with_tls_files(prefix, peer, no_ca, rows)
  for _, row in ipairs({
    { "keyStore.location", "File with this server's certificate and private key, as PEM, PKCS#12 or JKS." },
    { "keyStore.password", "Password of the private key or key store." },
    { "keyStore.passwordPath", "File whose first line is that password. It takes precedence." },
    { "trustStore.location", "File with the CA certificates that may sign a " .. peer .. "'s certificate.",
      default = no_ca },
    { "trustStore.password", "Password of a PKCS#12 or JKS trust store." },
    { "trustStore.passwordPath", "File whose first line is that password. It takes precedence." },
    { "clientAuth", "Whether a connecting " .. peer .. " must present a certificate: `need`, `want` or `none`." },
    { "protocol", "Lowest TLS version to accept." },
    { "enabledProtocols", "TLS versions; the lowest one listed is the minimum. Overrides `" .. prefix .. "protocol`." },
    { "ciphersuites", "Cipher suites, by their Java or OpenSSL names. Those that OpenSSL lacks are skipped.",
      default = "OpenSSL's" },
  }) do
    row[1] = prefix .. row[1]
    rows[#rows + 1] = row
  end
  return rows
end

local M = {}

--- Keys that take effect.
---@type { title: string, rows: tools.KeyText[] }[]
M.APPLIED = {
  { title = "Client connections and sessions", rows = {
    { "clientPort",
      "Port for clients; 0 picks a free one. A standalone server needs it, unless `secureClientPort` or `server.N` "
      .. "gives one." },
    { "clientPortAddress", "Address on which `clientPort` listens. It also applies if the client port in `server.N` "
      .. "has no host. Apache ZooKeeper rejects that combination, so put the address into the entry.",
      default = ALL_ADDRESSES },
    { "clientPortListenBacklog", "Length of the queue of connections that are not yet accepted." },
    { "tickTime", "Length of a tick in milliseconds: the unit of session timeouts, `initLimit` and `syncLimit`." },
    { "minSessionTimeout", "Shortest session timeout granted, in milliseconds.", default = "2 ticks" },
    { "maxSessionTimeout", "Longest session timeout granted, in milliseconds.", default = "20 ticks" },
    { "sessionPassword", "zklua only. `apache` derives session passwords as Apache ZooKeeper does, so sessions survive "
      .. "a migration. Ensemble members always do." },
  } },
  { title = "Resource limits", rows = {
    { "maxClientCnxns", "Connection limit: the maximum number from one IP address; 0 means no limit." },
    { "maxCnxns", "Maximum number of client connections; 0 means no limit." },
    { "globalOutstandingLimit", "Number of queued requests, of all clients, above which clients are throttled." },
    { "earlyPingReplies",
      "zklua only. Answer pings out of order, so that clients stay connected while a write waits for the disk. "
      .. "[Some clients](compatibility.md#early-ping-replies) can then return another request's data." },
    { "jute.maxbuffer",
      "Maximum request size in bytes, from 1024 to 32 MiB. It also limits the size of a node. Apache ZooKeeper "
      .. "ignores it in this file: [give all members the same value](../operating/ensemble.md#the-same-request-size-on-"
      .. "all-members)."
      .. " `zklua doctor` compares the values, but sees an Apache member's only on its host. Stored nodes of up to"
      .. " 64 MiB are loaded regardless." },
    { "jute.maxbuffer.extrasize", "Bytes by which a transaction may exceed `jute.maxbuffer`: at least 1024, at most "
      .. "`jute.maxbuffer`.", default = "`jute.maxbuffer`" },
    { "memoryLimitInMb", "zklua only. Limit on the server's total memory in MiB; 0 means no limit." },
    { "enforceQuota", "Reject writes that exceed a hard quota with `QUOTAEXCEEDED`. In an ensemble, the leader's "
      .. "value applies. Any client can read a server's value from the virtual node `/zookeeper/enforceQuota`, "
      .. "unless a real node has that path." },
  } },
  { title = "Storage and retention", rows = {
    { "dataDir", "Directory for snapshots, `myid` and, by default, transaction logs."
      .. " Only one server can use it; deleting `zklua.lock` does not release the lock. A server started by root"
      .. " gives its files to the directory's owner. The server exits if the directory is moved, deleted or hidden"
      .. " by a mount. A member exits, and overwrites nothing, if it lacks the space or hard links to save data"
      .. " that a leader replaces.", default = "required" },
    { "dataLogDir", "Directory for transaction logs.", default = "`dataDir`" },
    { "datadir.autocreate", "Create missing data directories. With `false` the server does not start without them." },
    { "db.autocreate", "With `false`, an empty ensemble member votes only if `dataDir` has a file `initialize`. With "
      .. "`true`, it [waits for missing voters]"
      .. "(../operating/wrong-disks.md#an-empty-member-waits-for-missing-voters)." },
    { "snapCount", "Take a snapshot after a random number of transactions between half of this and this." },
    { "snapSizeLimitInKb", "The same for the size of those transactions, in KiB; 0 or less means no limit. With "
      .. "autopurge, [snapshots can come earlier]"
      .. "(../operating/storage.md#retention-of-snapshots-and-transaction-logs), unless "
      .. "there is no limit."
      .. " They then come when the log has grown by four times the size of the data, and by at least 3 MiB." },
    { "preAllocSize", "Step in KiB by which a transaction log is preallocated while two steps are free; 0 or less "
      .. "disables this." },
    { "txnLogSizeLimitInKb", "Start a new transaction log file at this size in KiB; 0 or less means no limit." },
    { "autopurge.purgeInterval", "Time between purges of old snapshots and logs: hours, or a duration such as `90m`; 0 "
      .. "never purges." },
    { "autopurge.snapRetainCount", "Number of snapshots that a purge always keeps, with their logs; at least 3." },
    { "autopurge.history", "zklua only. Keep older snapshots and logs for this long, as `--history` does. Each "
      .. "purge deletes only one snapshot for its age, so a wrong clock destroys little history." },
    { "autopurge.historySize", "zklua only. Purge them earlier if all files together reach this size."
      .. " That includes the preallocated part of the log." },
    { "dataFileMode", "zklua only. Mode of the data files, whatever the umask: `0600`, or `0640` to [let the group "
      .. "read them](../operating/storage.md#let-a-group-read-the-data). With `0640`, directories get 0750, and "
      .. "each start gives the group read access to the server's own existing files. It changes no file's group." },
    { "snapshot.trust.empty", "Start from transaction logs that have no snapshot, as ZooKeeper 3.4 can leave them." },
    { "snapshot.compression.method", "Compress new snapshots: `gz` or `snappy`. A snapshot stays uncompressed if it "
      .. "comes from the leader, or if the disk has no room for both forms. Without `libsnappy.so.1`, `snappy` "
      .. "compresses nothing." },
    { "digest.enabled", "Write and verify digests of the data tree. With `false`, a member [stands for election]"
      .. "(../operating/failover.md#members-that-do-not-stand-for-election) despite a mismatch."
      .. " Apache ZooKeeper 3.9 with `false` cannot load snapshots that were written with `true`." },
    { "closeSessionTxn.enabled",
      "Log the ephemeral nodes that a closed session deletes. Use one value on all members."
      .. " Otherwise Apache followers report false digest mismatches." },
    { "create2InMulti.enabled",
      "zklua only. Log `create2` in a multi so that clients of Apache followers get its stat." },
  } },
  { title = "TTL and container nodes", rows = {
    { "extendedTypesEnabled", "Allow TTL nodes, and expire them." },
    { "emulate353TTLNodes", "Recognize TTL nodes created by ZooKeeper 3.5.3. Requires `extendedTypesEnabled=true`. "
      .. "Without it they look like ephemeral nodes, as they always do to `show` and `restore`." },
    { "znode.container.checkIntervalMs",
      "Milliseconds between checks for empty container nodes and expired TTL nodes." },
    { "znode.container.maxPerMinute", "Maximum number of such nodes deleted per minute. Below 60,000, the pause "
      .. "between deletes is rounded down to whole milliseconds. If it is unset and a check finds more than 10,000 a "
      .. "minute, zklua deletes them within half the check interval, at up to 900,000 a minute.",
      default = "unset; Apache's is %s" },
    { "znode.container.maxNeverUsedIntervalMs", "Delete a container that never had a child after this many "
      .. "milliseconds; 0 means never. The longest interval is 24 days." },
  } },
  { title = "Ensemble", rows = {
    { "server.*", "A member: `server.N=HOST:QUORUM_PORT:ELECTION_PORT[:observer][;[ADDRESS:]CLIENT_PORT]`. "
      .. "As in Apache ZooKeeper 3.10, `;[ADDRESS:]TLS_PORT` may follow the client port, which may then be empty. "
      .. "An `N` from 1 to 254 is the first byte of the member's session IDs; with another, a zklua member uses 0 and "
      .. "starts at a random number."
      .. " Apache ZooKeeper needs a unique lowest byte, and with `extendedTypesEnabled` an `N` up to 254. `ADDRESS`"
      .. " restricts only that port. A conflicting `clientPortAddress` is an error, and a different `clientPort`"
      .. " takes precedence. `HOST` is resolved again for every connection." },
    { "group.*", "The voters of one group of a hierarchical quorum: `group.N=ID:ID:ID`."
      .. " Every voter must be in exactly one group." },
    { "weight.*", "The weight of a server in its group, from 0 to 2147483647: `weight.ID=WEIGHT`. The default is 1. "
      .. "A group whose total weight is 0 is not counted."
      .. " A server with weight 0 never leads." },
    { "dynamicConfigFile", "File with the `server.N`, `group.N` and `weight.N` entries. A hexadecimal suffix of its "
      .. "name is the list's version. See [the files of a reconfig](../operating/membership.md). A `reconfig` keeps "
      .. "the last `zoo.cfg` with `server.N` entries as `zoo.cfg.bak`. `zoo.cfg.dynamic.next` holds a proposed "
      .. "list, or one without this server. These files get the owner and permissions of `zoo.cfg`, or are not "
      .. "written. The newest 10 versioned files are kept."
      .. " Each member also stores the list in `version-2/zklua.members`." },
    { "initLimit", "Ticks that a follower may take to connect to the leader and synchronize." },
    { "syncLimit", "Ticks without a response after which leader and follower drop their connection."
      .. " A member whose disk falls this far or 64 MiB behind disconnects its clients, and stays out of elections"
      .. " until the disk has caught up." },
    { "failoverDelay", "zklua only. Milliseconds without a response after which a quorum [replaces the "
      .. "leader](../operating/failover.md). At least 100; with 0, only `syncLimit` applies. The client's option "
      .. "`failover_delay`, in seconds, is a different setting."
      .. " The leader steps down when a quorum has been silent for this time plus a tick; a disconnected follower"
      .. " counts as silent for `syncLimit` ticks. It also steps down, at most once a minute, if saving its epoch"
      .. " or the member list takes longer; repeat an interrupted `reconfig`. With Apache members, an early"
      .. " failover delays session expiry by up to `syncLimit` plus two ticks. None of them is elected in that"
      .. " time, so a second leader failure can stop writes until then.",
      default = "half a tick, at least 1000" },
    { "standaloneEnabled", "With `false`, a single `server.N` entry runs as an ensemble of one member, and "
      .. "`reconfig` may leave a single voter." },
    { "peerType", "`participant` or `observer`. The role in this server's `server.N` entry takes precedence." },
    { "localSessionsEnabled", "As the leader, accept writes of the [local sessions](../operating/ensemble.md"
      .. "#local-sessions) of Apache members." },
    { "localSessionsUpgradingEnabled", "Matters only at Apache members. A zklua member's own sessions are global. "
      .. "With `false`, an Apache member rejects a local session's ephemeral nodes with `EPHEMERALONLOCALSESSION`." },
    { "observerMasterPort", "Port on which a follower serves Apache observers. zklua observers use the leader. The "
      .. "follower listens at the address of its quorum port, and retries every second if the port is in use. "
      .. "`mntr` counts its observers as `zk_synced_observers`."
      .. " The port has the TLS and authentication of the quorum port." },
    { "readonlymode.enabled", "Serve [read-only clients](../operating/read-only-mode.md) while there is no leader. "
      .. "The member disconnects all other clients, and rejects closing a resumed session with `NOTREADONLY`. "
      .. "`srvr` and `mntr` report `read-only`, `/live` returns 200, and `/metrics` omits most gauges. "
      .. "A standalone server is never read-only."
      .. " `/ready` returns 503, so read-only clients in Kubernetes need a service with `publishNotReadyAddresses`."
      .. " The quorum may expire a resumed session. A member that has not yet recognized a foreign disk serves that"
      .. " disk's data." },
    { "quorumListenOnAllIPs", "Listen for other members on all addresses, not only on the host of `server.N`." },
    { "electionPortBindRetry", "Attempts, one per second, to listen on this member's own address at startup. "
      .. "`0` waits without limit." },
    { "version", "Hexadecimal version of the newest stored member list that the `server.N` entries replace." },
    { "reconfigEnabled", "Allow [dynamic reconfiguration](../operating/membership.md). Set it on every member. The "
      .. "first leader with this key gives the list a version, and all members adopt its addresses. A zklua leader "
      .. "does not do so while an entry has a wildcard host such as `0.0.0.0`."
      .. " A member moves to new ports without a restart, and keeps its clients. If it cannot bind one, it logs an"
      .. " error, keeps the old one and retries. Only a first TLS port needs a restart." },
  } },
  { title = "Authentication and ACLs", rows = {
    { "digestUsersFile", "zklua only. Require clients to authenticate as a user in this file, like "
      .. "`--password-file`. Spaces after a password are optional for `digest`; SASL takes the password as written." },
    { "DigestAuthenticationProvider.superDigest", "Digest identity of the superuser, as `USER:BASE64`." },
    { "DigestAuthenticationProvider.digestAlg", "The [hash of the digest scheme](../operating/acls.md#another-hash-"
      .. "algorithm), such as `SHA-256`. Use the same on all members." },
    { "DigestAuthenticationProvider.enabled", "`false` turns the digest scheme off: its credentials and ACL entries "
      .. "are rejected." },
    { "ensembleAuthName", "Comma-separated [names of this ensemble](../operating/authentication.md#guard-against-"
      .. "connecting-to-the-wrong-ensemble), which clients can check."
      .. " A name grants no access, and a client that states none is not checked. A server with another name logs"
      .. " the mismatch and closes the connection." },
    { "X509AuthenticationProvider.superUser", "Subject of the client certificate that identifies the superuser." },
    { "superUser*", "SASL name of a superuser. `superUser.1`, `superUser.2` and so on name more." },
    { "skipACL", "`yes` disables all ACL checks." },
    { "enforce.auth.enabled", "Reject clients that have not authenticated with one of `enforce.auth.schemes`." },
    { "enforce.auth.schemes", "Comma-separated list of `sasl`, `x509`, `digest` and `ip`." },
    { "sessionRequireClientSASLAuth", "Reject clients that have not authenticated with SASL." },
    { "requireClientAuthScheme", "`sasl` has the same effect. Apache ZooKeeper ignores this key." },
    { "java.security.auth.login.config", "JAAS file with the SASL users or the Kerberos keytab, or a password file. "
      .. "Enables SASL. An empty `Server` section is an error, unless a JVM flag names the file and SASL is "
      .. "optional." },
    { "sasl.serverconfig", "Section of the JAAS file to use." },
    { "kerberos.removeHostFromPrincipal", "Remove the host from a client's principal to form its ACL id." },
    { "kerberos.removeRealmFromPrincipal", "Remove the realm from a client's principal to form its ACL id, if that "
      .. "is the server's realm. A principal without a realm has the default realm of `krb5.conf`." },
    { "security.auth_to_local", "Rules such as `RULE:[2:$1] DEFAULT`, of up to 4095 bytes. The first that matches maps "
      .. "a principal's user name; the two keys above then apply. Patterns may use `.*+?^$`, `[...]`, `\\d`, `\\w` and "
      .. "`\\Q...\\E`, alternatives in the filter, and groups in the substitution. Double each backslash." },
    { "java.security.krb5.conf", "Kerberos configuration file.",
      default = "`KRB5_CONFIG`, or the system's" },
    { "SASLAuthenticationProvider.superPassword", "Replaces the password of the user `super` in the JAAS file."
      .. " That user has every permission that an ACL grants to any `sasl` identity." },
    { "authProvider.*",
      "Needed only for `EnsembleAuthenticationProvider`. The SASL, X509, IP and digest classes are accepted; "
      .. "others are ignored with a note." },
  } },
  { title = "TLS for clients", rows = with_tls_files("ssl.", "client", "none is trusted", {
    { "secureClientPort", "Port for clients that use TLS. Without a key store it stays closed; that is an error if "
      .. "there is no other client port." },
    { "secureClientPortAddress", "Address on which `secureClientPort` listens.", default = ALL_ADDRESSES },
    { "client.portUnification", "Accept both TLS and plaintext on `clientPort`." },
    { "ssl.clientHostnameVerification", "Require a client certificate to be valid for the client's IP address. "
      .. "Names are not resolved, because an attacker could control the DNS reply." },
    { "netty.server.outstandingHandshake.limit", "Maximum number of concurrent TLS handshakes." },
  }) },
  { title = "Quorum TLS", rows = with_tls_files("ssl.quorum.", "member", "none", {
    { "sslQuorum", "Use TLS between members. Requires the key store and the trust store below."
      .. " A flood of handshakes from a member's own address (the same host or NAT) can keep it from connecting." },
    { "portUnification", "Accept both TLS and plaintext from other members, for a rolling migration to TLS." },
    { "ssl.quorum.hostnameVerification", "Require a member's certificate to be valid for its host in `server.N`."
      .. " For a connecting member, the host of any member is enough."
      .. " The CN counts only without a `subjectAltName`." },
    { "ssl.quorum.clientHostnameVerification", "With `false`, skip that check for the connecting member only. "
      .. "Apache ZooKeeper 3.8.0 and 3.9.3 ignore this key." },
  }) },
  { title = "SASL between members", rows = {
    { "quorum.auth.enableSasl", "Accept SASL from other members. Requires `java.security.auth.login.config`. At most "
      .. "64 exchanges run at a time, for 10 s each, with tokens of up to 64 KiB." },
    { "quorum.auth.learnerRequireSasl", "Authenticate when connecting to another member." },
    { "quorum.auth.serverRequireSasl", "Reject members that do not authenticate. The log reports each cause of "
      .. "failure once a minute." },
    { "quorum.auth.learner.saslLoginContext", "JAAS section for connections to other members." },
    { "quorum.auth.server.saslLoginContext", "JAAS section for connections from other members." },
    { "quorum.auth.kerberos.servicePrincipal",
      "Kerberos principal of the other members. `_HOST` stands for the host in their `server.N`." },
  } },
  { title = "Monitoring, HTTP and audit log", rows = {
    { "4lw.commands.whitelist", "Comma-separated four-letter commands to enable, or `*`. `srvr` and `wait` are "
      .. "always enabled, and `isro` if read-only mode is." },
    { "fsync.warningthresholdms", "Log a warning if a disk operation takes longer, in milliseconds; 0 disables "
      .. "this. Each kind of operation is logged at most every 10 s, and snapshots only from 3 s on." },
    { "request.warningthresholdms",
      "zklua only. Record slower requests for `slow`, in milliseconds; 0 disables this." },
    { "admin.enableServer", "Serve the HTTP API. Setting its address or port also turns it on.",
      default = "off" },
    { "admin.serverAddress", "Address of the HTTP API.", default = ALL_ADDRESSES },
    { "admin.serverPort", "Port of the HTTP API." },
    { "admin.commandURL", "URL path of its commands." },
    { "admin.idleTimeout", "Milliseconds after which an idle HTTP connection is closed." },
    { "admin.portUnification", "Accept HTTPS beside HTTP, with the `ssl.quorum.keyStore` certificate." },
    { "admin.forceHttps", "Accept only HTTPS, with the `ssl.quorum.keyStore` certificate." },
    { "admin.needClientAuth", "HTTPS clients need a certificate from a CA in `ssl.quorum.trustStore`." },
    { "admin.snapshot.enabled", "Allow [backups](../operating/backup.md#back-up-over-http) with the HTTP command "
      .. "`snapshot`. Apache ZooKeeper allows them by default. A snapshot that `streaming=false` leaves on the "
      .. "server counts towards `autopurge.snapRetainCount`." },
    { "admin.rateLimiterIntervalInMS", "Minimum milliseconds between two such backups." },
    { "admin.restore.enabled", "`true` has no effect: the HTTP command `restore` is not supported." },
    { "IPAuthenticationProvider.usexforwardedfor", "`true` has no effect: `X-Forwarded-For` is never trusted." },
    { "metricsProvider.className", "`org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider` serves "
      .. "`/metrics`." },
    { "metricsProvider.httpHost", "Address of `/metrics`.", default = ALL_ADDRESSES },
    { "metricsProvider.httpPort", "Port of `/metrics`. Required if `metricsProvider.httpsPort` is set." },
    { "metricsProvider.exportJvmInfo", "Also export metrics about the server process." },
    { "audit.enable", "Write an audit log. Its field `user` lists all identities of the client. In an ensemble, "
      .. "every member logs the ephemeral nodes that are deleted with their session."
      .. " Unlike Apache ZooKeeper, zklua logs failed authentication and TTL nodes (Apache: since 3.9.4), separates"
      .. " ACL entries by commas, replaces password hashes by `x`, escapes control characters and backslashes, and"
      .. " truncates values after 4 KiB." },
    { "audit.file", "zklua only. File of the audit log. If it is a symbolic link, its target is rotated."
      .. " The copies are `.1` to `.9`. logrotate may move or delete the file. A device, a FIFO or `/dev/stdout` is"
      .. " never rotated.",
      default = "%s in `dataDir`" },
    { "audit.size", "zklua only. Limit on the audit log and its rotated copies together; at least `1M`." },
  } },
}

local NO_CLASSES = "An error if that TLS is on: Java classes cannot be loaded."
local NO_REVOCATION = "An error if that TLS is on: append the revocation list to the trust store instead."

--- Keys of which only the default is supported: the key, and the effect of another value.
---@type string[][]
M.FIXED = {
  { "forceSync", "`no` is ignored with a note: every write is flushed to disk before it is acknowledged." },
  { "electionAlg", "An error: there is one leader election algorithm." },
  { "multiAddress.enabled", "Ignored with a note. A `server.N` entry with several addresses is an error." },
  { "oraclePath", "An error with exactly two voters: a quorum oracle is not supported." },
  { "allowSaslFailedClients", "Ignored with a note: a client that fails SASL authentication is rejected." },
  { "letAnySaslUserDoX", "Ignored with a note: a `sasl` ACL entry matches only the user that it names." },
  { "ssl.authProvider", NO_CLASSES },
  { "ssl.context.supplier.class", NO_CLASSES },
  { "ssl.quorum.context.supplier.class", NO_CLASSES },
  { "javax.net.ssl.trustStore", "An error if it would replace a missing `ssl.trustStore.location`." },
  { "ssl.crl", NO_REVOCATION },
  { "ssl.ocsp", NO_REVOCATION },
  { "ssl.quorum.crl", NO_REVOCATION },
  { "ssl.quorum.ocsp", NO_REVOCATION },
}

--- Keys that are accepted without a note and have no effect: why, and the keys.
---@type { [1]: string, [2]: string[] }[]
M.SILENT = {
  { "They tune replication and leader election in Apache ZooKeeper.", { "observer.*", "leader.*", "follower.*",
    "learner.*", "fastleader.*", "connectToLearnerMasterLimit", "commitLogCount", "snapshotSizeFactor", "cnxTimeout",
    "quorum.cnxn.threads.size", "quorumCnxnTimeoutMs", "leaderConnectDelayDuringRetryMs",
    "observerMaster.sizeLimit", "forceSnapshotSync", "forward_learner_requests_to_commit_processor_disabled",
    "maxTimeToWaitForEpoch", "maxConcurrentSnapSyncs", "maxConcurrentDiffSyncs", "ipReachableTimeout",
    "multiAddress.reachabilityCheck*" } },
  { "No TCP keepalives are sent. Timeouts of sessions and members detect dead connections.",
    { "tcpKeepAlive", "clientTcpKeepAlive" } },
  { "They tune request processing in Apache ZooKeeper.", { "maxBatchSize", "flushDelay", "maxWriteQueuePollTime",
    "enableEagerACLCheck", "commitProcessor.*", "request_throttler.shutdownTimeout", "nio.*", "netty.*",
    "watchManagerName", "watcherClean*", "maxInProcessingDeadWatchers", "bitHashCacheSize",
    "advancedFlowControlEnabled", "outstandingHandshake.limit", "admin.httpVersion", "metricsProvider.httpVersion" } },
  { "They configure logging and diagnostics in Apache ZooKeeper.", { "log.*", "root.logger", "console.threshold",
    "tracelog.*", "traceFile", "jmx.log4j.*", "messageTracker.*", "pathStats.*" } },
  { "They size caches and buffers in Apache ZooKeeper.", { "maxResponseCacheSize", "maxGetChildrenResponseCacheSize",
    "intBufferStartingSizeBytes", "outstandingChanges.initialSize" } },
  { "They configure the JVM or its TLS implementation.", { "jvm.pause.*", "ssl.sslProvider",
    "ssl.tcnative.*", "ssl.handshakeDetectionTimeoutMillis", "ssl.quorum.handshakeDetectionTimeoutMillis" } },
  { "The format is detected from the file.", { "ssl.keyStore.type", "ssl.trustStore.type", "ssl.quorum.keyStore.type",
    "ssl.quorum.trustStore.type" } },
  { "Certificates are never checked by reverse DNS lookup.", { "ssl.allowReverseDnsLookup",
    "ssl.quorum.allowReverseDnsLookup" } },
  { "Changed certificate files are always reloaded.", { "client.certReload", "sslQuorumReloadCertFiles" } },
  { "The keytab is read for each authentication.", { "jaasLoginRenew", "kerberos.minReLoginTimeMs", "kinit",
    "requireKerberosConfig" } },
  { "Members are authenticated by their hosts as written in `server.N`.", { "kerberos.canonicalizeHostNames" } },
  { "They apply to clients, not to a server.", { "ssl.hostnameVerification",
    "client.secure", "clientCnxnSocket", "sasl.client*", "server.principal", "server.realm", "request.timeout",
    "disableAutoWatchReset", "shuffleDnsResponse", "hostProvider.*" } },
}

return M
