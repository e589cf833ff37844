-- What `zklua preflight` reports for each key. For a new key, find in Apache ZooKeeper's source what its values do.
local APACHE = "org.apache.zookeeper."
local MEMBERS = " server.2=127.0.0.2:1:2 server.3=127.0.0.3:1:2"
local VOTER, OBSERVER = "server.1=127.0.0.1:1:2" .. MEMBERS, "server.1=127.0.0.1:1:2:observer" .. MEMBERS
local TLS = "secureClientPort=2281 ssl.keyStore.location=/key"
local RECONFIG = VOTER .. " reconfigEnabled=true"
local PURGE = "autopurge.purgeInterval=1"

local M = { VOTER = VOTER }

-- These mean the same as in Apache ZooKeeper, or are keys that only zklua has.
M.APPLIED = [[
  tickTime=500 dataDir=/data dataLogDir=/log clientPort=1 clientPortAddress=127.0.0.1 clientPortListenBacklog=5000
  preAllocSize=1024 txnLogSizeLimitInKb=1024 autopurge.snapRetainCount=1 autopurge.purgeInterval=2
  maxSessionTimeout=90000 datadir.autocreate=false snapshot.trust.empty=true extendedTypesEnabled=true
  emulate353TTLNodes=true closeSessionTxn.enabled=false enforceQuota=true skipACL=yes reconfigEnabled=true
  4lw.commands.whitelist=* DigestAuthenticationProvider.enabled=false DigestAuthenticationProvider.superDigest=a:b
  DigestAuthenticationProvider.digestAlg=SHA1 ensembleAuthName=a standaloneEnabled=false server.1=127.0.0.1:1:2
  version=1 peerType=observer dynamicConfigFile=/list electionAlg=3 group.1=1 weight.1=2 quorumListenOnAllIPs=true
  electionPortBindRetry=0 db.autocreate=false digest.enabled=false
  quorum.auth.enableSasl=true quorum.auth.learnerRequireSasl=true quorum.auth.serverRequireSasl=true
  quorum.auth.learner.saslLoginContext=A quorum.auth.server.saslLoginContext=A quorum.auth.kerberos.servicePrincipal=a/b
  sasl.serverconfig=A security.auth_to_local=DEFAULT enforce.auth.enabled=true enforce.auth.schemes=ip
  sessionRequireClientSASLAuth=true SASLAuthenticationProvider.superPassword=a X509AuthenticationProvider.superUser=CN=a
  secureClientPort=2281 secureClientPortAddress=127.0.0.1 client.portUnification=false sslQuorum=true
  portUnification=true netty.server.outstandingHandshake.limit=10 ssl.authProvider=x509
  admin.serverAddress=127.0.0.1 admin.serverPort=1 admin.snapshot.enabled=false
  metricsProvider.httpHost=127.0.0.1 metricsProvider.httpPort=1 metricsProvider.exportJvmInfo=false

  memoryLimitInMb=64 autopurge.history=1d autopurge.historySize=2G request.warningthresholdms=1 dataFileMode=0640
  earlyPingReplies=true
  create2InMulti.enabled=true sessionPassword=apache failoverDelay=0 digestUsersFile=/users audit.file=/audit
  audit.size=1G
]]

-- These have no effect on Apache ZooKeeper 3.9, or only tune Java. The value is 1 unless one is given.
M.IGNORED = [[
  server.principal server.realm quorum.cnxn.threads.size multiAddress.reachabilityCheckTimeoutMs commitLogCount
  observer.election.DelayMs snapshotSizeFactor cnxTimeout leader.closeSocketAsync learner.asyncSending
  follower.skipLearnerRequestToNextProcessor fastleader.minNotificationInterval quorumCnxnTimeoutMs
  leaderConnectDelayDuringRetryMs observerMaster.sizeLimit forward_learner_requests_to_commit_processor_disabled
  maxTimeToWaitForEpoch maxConcurrentSnapSyncs maxConcurrentDiffSyncs ipReachableTimeout
  ssl.hostnameVerification ssl.sslProvider ssl.tcnative.ocsp client.certReload sslQuorumReloadCertFiles fips-mode
  javax.net.ssl.trustStore authProvider jaasLoginRenew requireKerberosConfig kerberos.minReLoginTimeMs kinit
  metricsProvider.httpVersion metricsProvider.httpsPort metricsProvider.numWorkerThreads metricsProvider.maxQueueSize
  metricsProvider.workerShutdownTimeoutMs metricsProvider.ssl.keyStore.location
  maxBatchSize maxWriteQueuePollTime maxResponseCacheSize maxGetChildrenResponseCacheSize enableEagerACLCheck
  commitProcessor.numWorkerThreads request_throttler.shutdownTimeout nio.numWorkerThreads
  netty.advancedFlowControl.enabled intBufferStartingSizeBytes outstandingChanges.initialSize jvm.pause.monitor
  watcherCleanThreshold maxInProcessingDeadWatchers bitHashCacheSize advancedFlowControlEnabled
  outstandingHandshake.limit log.dir root.logger console.threshold tracelog.dir traceFile jmx.log4j.disable
  messageTracker.Enabled pathStats.enabled client.secure clientCnxnSocket sasl.clientconfig request.timeout
  disableAutoWatchReset shuffleDnsResponse hostProvider.dnsSrvRefreshIntervalMs
  request_throttle_stall_time connection_throttle_fill_time largeRequestMaxBytes request_stale_connection_check
  requestThrottleLimit requestStaleLatencyCheck throttledOpWaitTime connectionMaxTokens connectionTokenFillTime
  connectionFreezeTime connectionDropIncrease connectionDecreaseRatio serializeLastProcessedZxid.enabled
  testingonly.initialZxid admin.httpVersion
]]

for _, prefix in ipairs({ "ssl.", "ssl.quorum." }) do
  M.APPLIED = M.APPLIED .. ([[
    @keyStore.location=/a @keyStore.password=a @keyStore.passwordPath=/a @trustStore.location=/a @trustStore.password=a
    @trustStore.passwordPath=/a @ciphersuites=TLS_AES_128_GCM_SHA256 @protocol=TLSv1.3 @enabledProtocols=TLSv1.3
    @clientAuth=want @crl=false @ocsp=false @clientHostnameVerification=true
  ]]):gsub("@", prefix)
  M.IGNORED = M.IGNORED .. ([[
    @keyStore.type @trustStore.type @allowReverseDnsLookup @handshakeDetectionTimeoutMillis @context.supplier.class
  ]]):gsub("@", prefix)
end
M.APPLIED = M.APPLIED .. " ssl.quorum.hostnameVerification=false"

-- A setting that differs, together with the settings in `with`. It does not differ with the value `same`, nor with the
-- settings in `unless` in place of `with`.
M.DIFFERS = {
  { "-Djute.maxbuffer=33554433", same = "0x2000000" },
  { "-Djute.maxbuffer=1023", same = "1024" },
  { "jute.maxbuffer=2000000", same = "1048575", unless = "-Djute.maxbuffer=2000000" },
  { "jute.maxbuffer=50000000", with = "-Djute.maxbuffer=50000000" },
  { "jute.maxbuffer=1048575", with = "-Djute.maxbuffer=2000000", unless = "" },
  { "jute.maxbuffer=4M", with = "-Djute.maxbuffer=2000000", unless = "" },
  { "java.security.auth.login.config=", with = "-Djava.security.auth.login.config=/jaas", unless = "" },
  { "java.security.krb5.conf=/krb5", unless = "-Djava.security.krb5.conf=/krb5" },
  { "zookeeper.snapCount=5000", same = "100000" },
  { "jute.maxbuffer.extrasize=1048576", same = "1048575", unless = "-Djute.maxbuffer=2000000" },
  { "maxCnxns=100", with = TLS, same = "0", unless = "" },
  { "maxClientCnxns=100", with = TLS, same = "60", unless = "" },
  { "minSessionTimeout=0", same = "1" },
  { "globalOutstandingLimit=0", same = "1" },
  { "globalOutstandingLimit=5000", with = VOTER, same = "1000", unless = OBSERVER },
  { "nio.sessionlessCnxnTimeout=30000", same = "10000" },
  { "clientTcpKeepAlive=true", same = "false" },
  { "request_throttle_max_requests=100", same = "0" },
  { "-Dzookeeper.connection_throttle_tokens=0x10", same = "many" },
  { "throttled_op_wait_time=100", same = "0" },
  { "largeRequestThreshold=1000", same = "-1" },
  { "request_stale_latency_check=TRUE", same = "false" },

  { "forceSync=no", same = "yes" },
  { "-Dzookeeper.forceSync=no", same = "NO", unless = "forceSync=yes" },
  { "flushDelay=10", same = "0" },
  { "snapCount=100001", with = PURGE, same = "100000", unless = PURGE .. " snapSizeLimitInKb=0" },
  { "snapSizeLimitInKb=4194305", with = PURGE, same = "4194304", unless = "" },
  { "snapshot.compression.method=Snappy", same = "gz", lacks = "libsnappy.so.1" },
  { "fsync.warningthresholdms=0", same = "1" },
  { "-Dznode.container.checkIntervalMs=0", same = "1" },
  { "-Dznode.container.maxPerMinute=0", same = "1" },
  { "-Dznode.container.maxPerMinute=60001", same = "60000" },
  { "-Dznode.container.maxNeverUsedIntervalMs=-1", same = "0" },
  { "-Dznode.container.maxNeverUsedIntervalMs=2147483648", same = "2147483647" },

  { "initLimit=-1", with = VOTER, same = "1", unless = "" },
  { "syncLimit=-1", with = VOTER, same = "1", unless = "" },
  { "syncLimit=6", with = VOTER, same = "5", unless = VOTER .. " failoverDelay=0" },
  { "syncLimit=11", with = VOTER .. " tickTime=1000", same = "10", unless = "" },
  { "connectToLearnerMasterLimit=5", with = VOTER, same = "0", unless = "" },
  { "observer.reconnectDelayMs=1000", with = OBSERVER, same = "0", unless = VOTER },
  { "leaderServes=no", with = VOTER, same = "yes", unless = "" },
  { "syncEnabled=false", with = OBSERVER, same = "true", unless = VOTER },
  { "-Dzookeeper.observer.syncEnabled=false", with = OBSERVER, same = "true", unless = VOTER },
  { "observerMasterPort=2191", with = OBSERVER, same = "0", unless = VOTER },
  { "localSessionsEnabled=true", with = VOTER, same = "false", unless = "" },
  { "localSessionsUpgradingEnabled=false", with = VOTER .. " localSessionsEnabled=true", same = "true",
    unless = VOTER },
  { "-Dreadonlymode.enabled=true", with = VOTER, same = "false", unless = VOTER .. " localSessionsEnabled=true" },
  { "oraclePath=/oracle", with = RECONFIG, unless = VOTER },
  { "multiAddress.enabled=true", with = RECONFIG, same = "false", unless = VOTER },
  { "tcpKeepAlive=true", with = VOTER, same = "false", unless = "" },
  { "forceSnapshotSync=true", with = VOTER, same = "false", unless = OBSERVER },
  { "leader.maxConcurrentSnapSyncs=1", with = VOTER, same = "10", unless = "" },
  { "leader.maxConcurrentDiffSyncs=1", with = VOTER, same = "100", unless = "" },
  { "kerberos.canonicalizeHostNames=true", with = VOTER .. " quorum.auth.enableSasl=true", same = "false",
    unless = VOTER },

  { "kerberos.removeHostFromPrincipal=TRUE", same = "true" },
  { "kerberos.removeRealmFromPrincipal=TRUE", same = "true" },
  { "requireClientAuthScheme=sasl", same = "" },
  { "allowSaslFailedClients=true", same = "false" },
  { "letAnySaslUserDoX=anyone" },
  { "superUser2=joe", same = "" },
  { "authProvider.1=com.example.SASLAuthenticationProvider",
    same = APACHE .. "server.auth.SASLAuthenticationProvider" },
  { "serverCnxnFactory=com.example.Factory", same = APACHE .. "server.NettyServerCnxnFactory" },
  { "watchManagerName=com.example.Watches", same = APACHE .. "server.watch.WatchManagerOptimized" },
  { "metricsProvider.className=com.example.Statsd", same = APACHE .. "metrics.impl.DefaultMetricsProvider" },
  { "metricsProvider.className=com.example.PrometheusMetricsProvider",
    same = APACHE .. "metrics.prometheus.PrometheusMetricsProvider" },
  { "audit.enable=true", same = "false", unless = "audit.file=/audit" },
  { "audit.impl.class=com.example.Audit", with = "audit.enable=true", same = APACHE .. "audit.Slf4jAuditLogger",
    unless = "" },
  { "admin.restore.enabled=true", same = "false" },
  { "admin.rateLimiterIntervalInMS=300000", same = "1000" },
  { "IPAuthenticationProvider.usexforwardedfor=true", same = "false" },
  { "admin.enableServer=no", same = "false" },
  { "admin.commandURL=/zk", same = "/commands", unless = "admin.enableServer=true" },
  { "admin.idleTimeout=0", with = "admin.enableServer=true", same = "1", unless = "admin.enableServer=false" },
  { "admin.idleTimeout=5000", same = "30000", unless = "admin.serverPort=8080" },
  { "admin.portUnification=true", same = "false", unless = "admin.enableServer=false" },
  { "admin.forceHttps=true", same = "false", unless = "admin.enableServer=true" },
  { "admin.needClientAuth=true", same = "false", unless = "admin.enableServer=true" },

  { "-Djava.security.krb5.realm=EXAMPLE.COM", with = "-Djava.security.auth.login.config=/jaas", unless = "" },
  { "-Djava.security.properties=/security", with = TLS, unless = "" },
  { "-Djdk.tls.server.protocols=TLSv1.3", with = TLS, unless = "" },
  { "-Djdk.tls.ephemeralDHKeySize=2048", with = TLS, unless = "" },
  { "-Djdk.security.allowNonCaAnchor=true", with = TLS, same = "false", unless = "" },
  { "-Dcom.sun.net.ssl.checkRevocation=true", with = TLS, same = "false", unless = "" },
}

-- Beyond these ends of their ranges, both servers do the same, or the limit is too large to be reached.
M.SAME_OUT_OF_RANGE = {
  low = "clientPortListenBacklog maxClientCnxns maxCnxns minSessionTimeout jute.maxbuffer.extrasize "
    .. "observerMasterPort netty.server.outstandingHandshake.limit admin.serverPort metricsProvider.httpPort "
    .. "admin.rateLimiterIntervalInMS",
  high = "snapSizeLimitInKb preAllocSize txnLogSizeLimitInKb fsync.warningthresholdms observerMasterPort "
    .. "admin.serverPort metricsProvider.httpPort",
}

return M
