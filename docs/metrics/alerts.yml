# Prometheus alerting rules. They expect the servers (Apache ZooKeeper or zklua server) in the job `zookeeper`. Clients
# that export zk.prometheus() can be in any job. The thresholds are starting points: adjust them to your workload.
groups:
  - name: servers
    rules:
      - alert: ZooKeeperAway
        expr: absent(znode_count{job="zookeeper"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No ZooKeeper server is serving requests.
          description: "Run `zklua status` to see the state of each server. Without a quorum, reads and writes are unavailable."
      - alert: ZooKeeperServerDown
        expr: up{job="zookeeper"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not responding."
          description: Start the server.
      - alert: ZooKeeperServerWithoutLeader
        expr: up{job="zookeeper"} == 1 unless on (job, instance) znode_count
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is running but not serving requests."
          description: The server has no leader or is still loading its data. Check its log.
      - alert: ZooKeeperFollowerMissing
        expr: quorum_size{job="zookeeper"} - 1 > synced_followers
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Fewer than {{ $value }} followers are in sync with the leader {{ $labels.instance }}."
          description: One more failure may lose the quorum. Run `zklua status` to find the missing follower.
      - alert: ZooKeeperSlowDisk
        expr: rate(fsynctime_sum{job="zookeeper"}[5m]) / rate(fsynctime_count[5m]) > 50
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Average fsync latency is {{ $value | humanize }} ms on {{ $labels.instance }}."
          description: Writes wait for the fsyncs of a quorum. Put the transaction log (dataLogDir) on a dedicated disk.
      - alert: ZooKeeperHungDisk
        expr: disk_log_pending_ms{job="zookeeper"} > 10000 or disk_background_pending_ms{job="zookeeper"} > 10000
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A disk operation hangs on {{ $labels.instance }}."
          description: "Run `zklua status` to see whether writes are blocked, and check `dmesg` on that host."
      - alert: ZooKeeperSlowWrites
        expr: rate(updatelatency_sum{job="zookeeper"}[5m]) / rate(updatelatency_count[5m]) > 200
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Average write latency is {{ $value | humanize }} ms on {{ $labels.instance }}."
          description: "Run `zklua top` to find the busiest clients."
      - alert: ZooKeeperElections
        # increase() extrapolates by up to one sample interval, which the subquery cuts to a second.
        expr: round(increase(election_time_count{job="zookeeper"}[30m:1s])) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} took part in {{ printf \"%.0f\" $value }} leader elections in 30 minutes."
          description: >-
            Common causes are slow disks, network congestion and long JVM garbage collection pauses.
            If healthy zklua members pause, raise failoverDelay.
      - alert: ZooKeeperManyFiles
        expr: open_file_descriptor_count{job="zookeeper"} / max_file_descriptor_count > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptor limit."
          description: At the limit, connections are rejected. Raise LimitNOFILE, or find the clients that open many.
      - alert: ZooKeeperMuchData
        expr: approximate_data_size{job="zookeeper"} > 1e9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} stores {{ $value | humanize1024 }}B of node data."
          description: All node data is kept in memory. Run `zklua du` to find the largest subtrees.
      - alert: ZooKeeperMemoryLimit
        expr: memory_limited_bytes{job="zookeeper"} / max_memory_bytes > 0.75
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of memoryLimitInMb."
          description: "At 87.5%, writes that add data are refused. Run `zklua du` to find large subtrees, or raise the limit."
      - alert: ZooKeeperTlsExpiry
        # No `for`: a certificate for an hour gives only two minutes' notice.
        expr: label_replace({__name__=~"tls_.+_expiring", job="zookeeper"} == 1, "what", "$1", "__name__", "tls_(.+)_expiring")
        labels: { severity: warning }
        annotations:
          summary: "TLS on {{ $labels.instance }}: {{ $labels.what }} expires soon or has expired."
          description: Renew that certificate, CA or revocation list (CRL). The server log names its file and date.

  - name: clients
    rules:
      - alert: ZooKeeperSessionLost
        expr: increase(zklua_session_expiries_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} lost its locks because a session expired."
          description: Look for pauses of the client or the servers.
      - alert: ZooKeeperClientCutOff
        expr: zklua_clients{state=~"connecting|disconnected"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} cannot reach any ZooKeeper server."
          description: Check the client's network.
