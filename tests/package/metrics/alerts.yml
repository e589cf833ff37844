# `promtool test rules`: what happens to the servers, and which alerts that causes. A server that stops serving drops
# its gauges (`stale`), except those of the disk and of TLS; files_spec.lua feeds the rules from real servers.
rule_files: [../../../docs/metrics/alerts.yml]
evaluation_interval: 1m
tests:
  - name: an ensemble that is well, but for a follower from the 10th minute on
    interval: 1m
    input_series:
      - { series: 'up{job="zookeeper",instance="zk1"}', values: 1x30 }
      - { series: 'znode_count{job="zookeeper",instance="zk1"}', values: 9x30 }
      - { series: 'quorum_size{job="zookeeper",instance="zk1"}', values: 3x30 }
      - { series: 'synced_followers{job="zookeeper",instance="zk1"}', values: 2x9 1x20 }
      - { series: 'fsynctime_sum{job="zookeeper",instance="zk1"}', values: 0+20x30 }
      - { series: 'fsynctime_count{job="zookeeper",instance="zk1"}', values: 0+10x30 }
    alert_rule_test:
      - { eval_time: 9m, alertname: ZooKeeperAway }
      - { eval_time: 9m, alertname: ZooKeeperServerWithoutLeader }
      - { eval_time: 9m, alertname: ZooKeeperSlowDisk }
      - { eval_time: 9m, alertname: ZooKeeperFollowerMissing }
      - eval_time: 20m
        alertname: ZooKeeperFollowerMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: zookeeper, instance: zk1 }
            exp_annotations:
              summary: Fewer than 2 followers are in sync with the leader zk1.
              description: One more failure may lose the quorum. Run `zklua status` to find the missing follower.

  - name: a member whose transaction log hangs from the 5th minute on, and which stops serving
    interval: 1m
    input_series:
      - { series: 'up{job="zookeeper",instance="zk1"}', values: 1x15 }
      - { series: 'znode_count{job="zookeeper",instance="zk1"}', values: 9x4 stale }
      - { series: 'disk_log_pending_ms{job="zookeeper",instance="zk1"}', values: 0x3 1500 30000+60000x10 }
      - { series: 'disk_background_pending_ms{job="zookeeper",instance="zk1"}', values: 0x15 }
    alert_rule_test:
      - { eval_time: 4m, alertname: ZooKeeperHungDisk }
      - eval_time: 7m
        alertname: ZooKeeperHungDisk
        exp_alerts:
          - exp_labels: { severity: warning, job: zookeeper, instance: zk1 }
            exp_annotations:
              summary: A disk operation hangs on zk1.
              description: Run `zklua status` to see whether writes are blocked, and check `dmesg` on that host.

  - name: one server near its memory limit, one far from it, and one without a limit
    interval: 1m
    input_series:
      - { series: 'memory_limited_bytes{job="zookeeper",instance="zk1"}', values: 800x10 }
      - { series: 'max_memory_bytes{job="zookeeper",instance="zk1"}', values: 1000x10 }
      - { series: 'memory_limited_bytes{job="zookeeper",instance="zk2"}', values: 700x10 }
      - { series: 'max_memory_bytes{job="zookeeper",instance="zk2"}', values: 1000x10 }
      - { series: 'memory_limited_bytes{job="zookeeper",instance="zk3"}', values: 800x10 }
    alert_rule_test:
      - eval_time: 9m
        alertname: ZooKeeperMemoryLimit
        exp_alerts:
          - exp_labels: { severity: warning, job: zookeeper, instance: zk1 }
            exp_annotations:
              summary: zk1 uses 80% of memoryLimitInMb.
              description: At 87.5%, writes that add data are refused. Run `zklua du` to find large subtrees, or raise the limit.

  - name: a server that serves nobody, beside one with a slow disk
    interval: 1m
    input_series:
      - { series: 'up{job="zookeeper",instance="zk1"}', values: 1x30 }
      - { series: 'up{job="zookeeper",instance="zk2"}', values: 1x30 }
      - { series: 'znode_count{job="zookeeper",instance="zk2"}', values: 9x30 }
      - { series: 'fsynctime_sum{job="zookeeper",instance="zk2"}', values: 0+800x30 }
      - { series: 'fsynctime_count{job="zookeeper",instance="zk2"}', values: 0+10x30 }
    alert_rule_test:
      - eval_time: 5m
        alertname: ZooKeeperServerWithoutLeader
        exp_alerts:
          - exp_labels: { severity: warning, job: zookeeper, instance: zk1 }
            exp_annotations:
              summary: zk1 is running but not serving requests.
              description: The server has no leader or is still loading its data. Check its log.
      - eval_time: 15m
        alertname: ZooKeeperSlowDisk
        exp_alerts:
          - exp_labels: { severity: warning, job: zookeeper, instance: zk2 }
            exp_annotations:
              summary: Average fsync latency is 80 ms on zk2.
              description: Writes wait for the fsyncs of a quorum. Put the transaction log (dataLogDir) on a dedicated disk.

  - name: no servers, and a program that lost its session
    interval: 1m
    input_series:
      - { series: 'up{job="zookeeper",instance="zk1"}', values: 0x30 }
      - { series: 'zklua_session_expiries_total{job="shop",instance="web3"}', values: 0x5 1x25 }
    alert_rule_test:
      - eval_time: 5m
        alertname: ZooKeeperAway
        exp_alerts:
          - exp_labels: { severity: critical, job: zookeeper }
            exp_annotations:
              summary: No ZooKeeper server is serving requests.
              description: "Run `zklua status` to see the state of each server. Without a quorum, reads and writes are unavailable."
      - { eval_time: 5m, alertname: ZooKeeperSessionLost }
      - eval_time: 8m
        alertname: ZooKeeperSessionLost
        exp_alerts:
          - exp_labels: { severity: warning, job: shop, instance: web3 }
            exp_annotations:
              summary: web3 of shop lost its locks because a session expired.
              description: Look for pauses of the client or the servers.

  - name: two TLS dates come near on one server, and one is renewed
    interval: 1m
    input_series:
      - { series: 'tls_client_port_certificate_expiring{job="zookeeper",instance="zk1"}', values: 0x15 }
      - { series: 'tls_client_port_crl_expiring{job="zookeeper",instance="zk1"}', values: 0x4 1x4 0x5 }
      - { series: 'tls_quorum_certificate_expiring{job="zookeeper",instance="zk1"}', values: 0x4 1x10 }
    alert_rule_test:
      - { eval_time: 3m, alertname: ZooKeeperTlsExpiry }
      - eval_time: 7m
        alertname: ZooKeeperTlsExpiry
        exp_alerts:
          - exp_labels: { severity: warning, job: zookeeper, instance: zk1, what: client_port_crl }
            exp_annotations:
              summary: "TLS on zk1: client_port_crl expires soon or has expired."
              description: Renew that certificate, CA or revocation list (CRL). The server log names its file and date.
          - &quorum
            exp_labels: { severity: warning, job: zookeeper, instance: zk1, what: quorum_certificate }
            exp_annotations:
              summary: "TLS on zk1: quorum_certificate expires soon or has expired."
              description: Renew that certificate, CA or revocation list (CRL). The server log names its file and date.
      - { eval_time: 12m, alertname: ZooKeeperTlsExpiry, exp_alerts: [*quorum] }

  - name: a follower that is down, a leader that is overloaded, and a client without a server
    interval: 1m
    input_series:
      - { series: 'up{job="zookeeper",instance="zk1"}', values: 1x15 }
      - { series: 'up{job="zookeeper",instance="zk2"}', values: 1x4 0x10 }
      - { series: 'znode_count{job="zookeeper",instance="zk1"}', values: 9x15 }
      - { series: 'znode_count{job="zookeeper",instance="zk2"}', values: 9x4 stale }
      - { series: 'updatelatency_sum{job="zookeeper",instance="zk1"}', values: 0+2500x15 }
      - { series: 'updatelatency_count{job="zookeeper",instance="zk1"}', values: 0+10x15 }
      - { series: 'open_file_descriptor_count{job="zookeeper",instance="zk1"}', values: 900x15 }
      - { series: 'max_file_descriptor_count{job="zookeeper",instance="zk1"}', values: 1024x15 }
      - { series: 'approximate_data_size{job="zookeeper",instance="zk1"}', values: 1073741824x15 }
      - { series: 'zklua_clients{job="shop",instance="web3",state="connected"}', values: 1x4 0x10 }
      - { series: 'zklua_clients{job="shop",instance="web3",state="disconnected"}', values: 0x4 1x10 }
    alert_rule_test:
      - { eval_time: 4m, alertname: ZooKeeperServerDown }
      - { eval_time: 4m, alertname: ZooKeeperClientCutOff }
      - { eval_time: 9m, alertname: ZooKeeperServerWithoutLeader }
      - eval_time: 9m
        alertname: ZooKeeperServerDown
        exp_alerts:
          - exp_labels: { severity: warning, job: zookeeper, instance: zk2 }
            exp_annotations:
              summary: zk2 is not responding.
              description: Start the server.
      - eval_time: 9m
        alertname: ZooKeeperSlowWrites
        exp_alerts:
          - exp_labels: { severity: warning, job: zookeeper, instance: zk1 }
            exp_annotations:
              summary: Average write latency is 250 ms on zk1.
              description: Run `zklua top` to find the busiest clients.
      - eval_time: 9m
        alertname: ZooKeeperManyFiles
        exp_alerts:
          - exp_labels: { severity: warning, job: zookeeper, instance: zk1 }
            exp_annotations:
              summary: zk1 uses 87.89% of its file descriptor limit.
              description: At the limit, connections are rejected. Raise LimitNOFILE, or find the clients that open many.
      - eval_time: 9m
        alertname: ZooKeeperMuchData
        exp_alerts:
          - exp_labels: { severity: warning, job: zookeeper, instance: zk1 }
            exp_annotations:
              summary: zk1 stores 1GiB of node data.
              description: All node data is kept in memory. Run `zklua du` to find the largest subtrees.
      - eval_time: 9m
        alertname: ZooKeeperClientCutOff
        exp_alerts:
          - exp_labels: { severity: warning, job: shop, instance: web3, state: disconnected }
            exp_annotations:
              summary: web3 of shop cannot reach any ZooKeeper server.
              description: Check the client's network.

  - name: a certificate for an hour that is not renewed, which expires in the 60th minute
    interval: 15s
    input_series:
      - { series: 'tls_quorum_certificate_expiring{job="zookeeper",instance="zk1"}', values: 0x230 1x20 }
    alert_rule_test:
      - { eval_time: 57m, alertname: ZooKeeperTlsExpiry }
      - { eval_time: 58m, alertname: ZooKeeperTlsExpiry, exp_alerts: [*quorum] }
