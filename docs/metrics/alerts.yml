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

  # These rules need the files that `--prometheus` writes: see docs/operating/monitoring.md.
  - name: work
    rules:
      - alert: ZkluaDeadLetters
        expr: zklua_queues_dead_items > 0 or zklua_tasks_dead_items > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.path }} has {{ $value }} dead letters."
          description: Run `zklua queue failed PATH` or `zklua tasks -l PATH` to see the reasons. Then retry or remove them.
      - alert: ZkluaQueueWithoutWorkers
        # A worker that cron starts is absent most of the time. The age then falls at each of its runs.
        expr: zklua_queues_ready_items > 0 and zklua_queues_busy_workers + zklua_queues_idle_workers == 0 unless resets(zklua_queues_oldest_ready_age_seconds[5m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The queue {{ $labels.path }} has {{ $value }} ready items and no worker."
          description: Start a worker.
      - alert: ZkluaTasksWithoutWorkers
        # An idle worker does not count, since it may handle other kinds.
        expr: zklua_tasks_ready_items > 0 and zklua_tasks_busy_workers == 0 unless resets(zklua_tasks_oldest_ready_age_seconds[5m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The pool {{ $labels.path }} has {{ $value }} waiting tasks that no worker takes."
          description: Run `zklua tasks -l PATH` to see their kinds, and start a worker for those.
      - alert: ZkluaBacklogStuck
        expr: (zklua_queues_ready_items > 0 unless resets(zklua_queues_oldest_ready_age_seconds[5m]) > 0) or (zklua_tasks_ready_items > 0 unless resets(zklua_tasks_oldest_ready_age_seconds[5m]) > 0)
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: "The oldest ready item of {{ $labels.path }} has not been taken for 6 hours."
          description: Run `zklua queues -l PATH` or `zklua tasks -l PATH` to see what the workers hold. Give them a --timeout.
      - alert: ZkluaJobOverdue
        # A quarter of the period is left for catching up. A success counts only when its run has ended, so the rule
        # also allows for the last run, and for a next one that takes twice as long.
        expr: max by (instance) (zklua_once_scrape_timestamp_seconds) - on (instance) group_right zklua_once_last_success_timestamp_seconds > 1.25 * (zklua_once_period_seconds > 0) + 3 * zklua_once_last_success_duration_seconds or zklua_once_last_success_timestamp_seconds == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The job {{ $labels.path }} has not succeeded in its last period, or never."
          description: Run `zklua once --status PATH` to see its runs, and check the crontabs.
      - alert: ZkluaElectionWithoutLeader
        expr: zklua_elections_has_leader == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The election {{ $labels.path }} has no leader."
          description: Start a candidate.
      - alert: ZkluaScrapeFailed
        expr: label_replace({__name__=~"zklua_.+_scrape_success"} == 0, "listing", "$1", "__name__", "zklua_(.+)_scrape_success")
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "`zklua {{ $labels.listing }}` on {{ $labels.instance }} cannot search all of {{ $labels.path }}."
          description: Other alerts may be missing. Run the command with --prometheus on that host to see the error.
      - alert: ZkluaScrapeStale
        expr: label_replace({__name__=~"zklua_.+_scrape_timestamp_seconds"}, "listing", "$1", "__name__", "zklua_(.+)_scrape_.+") < time() - 900
        labels: { severity: warning }
        annotations:
          summary: "The metrics of `zklua {{ $labels.listing }}` for {{ $labels.path }} on {{ $labels.instance }} are over 15 minutes old."
          description: Check the cron job or timer that writes them.
