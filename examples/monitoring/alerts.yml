# Alerts for kvctl. "critical" means that requests fail or soon will; "warning" can wait until working hours.
# Each node reports its own view of its groups. A partitioned node underestimates their health, so the rules take the maximum.
# After a change:  promtool test rules alerts-test.yml
groups:
  - name: kvctl
    rules:
      - alert: KvctlGroupHasNoMajority
        expr: max by (job, group) (kvctl_group_can_lose) < 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.group }} has lost its majority, so its writes are blocked."
          description: "Bring its nodes back up. 'kvctl doctor' lists them."

      - alert: KvctlGroupHasNoLeader
        expr: max by (job, group) (kvctl_raft_knows_leader) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.group }} has no leader, so its writes are blocked."
          description: "'kvctl doctor' shows what is missing, and 'kvctl timeline' shows the elections."

      - alert: KvctlClusterIsDown
        expr: max by (job) (up{job=~"kvctl.*"}) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "No node of {{ $labels.job }} responds."
          description: "Start the nodes, or check the network between them and Prometheus."

      # Only the newest shard map counts, because an older one may contain a group that has left.
      - alert: KvctlGroupIsSilent
        expr: |
          (max by (job, group) (kvctl_shard_map_revision) == on (job) group_left max by (job) (kvctl_shard_map_revision))
          unless on (job, group) kvctl_group_nodes
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "No node of {{ $labels.group }} responds."
          description: "Start its nodes, or check the network between them and Prometheus."

      # The source keeps its frozen copy after the target has begun to serve the shard.
      - alert: KvctlShardIsFrozen
        expr: |
          max by (job, shard) (kvctl_moving_shard{state="frozen"})
          unless on (job, shard) kvctl_moving_shard{state="serving"}
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Shard {{ $labels.shard }} is frozen in a migration, so its reads and writes fail."
          description: "'kvctl doctor' shows what the migration waits for."

      # Nodes count attempts, of which a client may make several. Redirects and invalid requests are not failures.
      - alert: KvctlRequestsFail
        expr: |
          sum by (job) (rate(kvctl_requests_total{kind!~"other|watch", outcome=~"busy|expired|lost_leadership|session_expired|too_old"}[2m]))
          / sum by (job) (rate(kvctl_requests_total{kind!~"other|watch", outcome!~"not_leader|wrong_group"}[2m])) > 0.05
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "More than 5% of the reads and writes of {{ $labels.job }} fail or must be retried."
          description: "Run 'kvctl doctor'. If it finds nothing, the cluster is overloaded."

      - alert: KvctlRequestsAreSlow
        expr: histogram_quantile(0.95, sum by (job, kind, le) (rate(kvctl_request_seconds_bucket[2m]))) > 1
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "More than 5% of the {{ $labels.kind }}s of {{ $labels.job }} take longer than a second."
          description: "Run 'kvctl doctor'. If it finds nothing, the cluster is overloaded."

      - alert: KvctlNodeIsSlow
        expr: max by (job, node) (kvctl_node_slow{cause!="disk"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.node }} responds much more slowly than its peers."
          description: "Check the machine's network and its load. 'kvctl doctor' shows the measurements."

      - alert: KvctlGroupCannotLoseANode
        expr: max by (job, group) (kvctl_group_can_lose) == 0 and max by (job, group) (kvctl_group_nodes) > 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }} can't lose another node."
          description: "Do not stop another node. 'kvctl doctor' lists the unavailable nodes."

      - alert: KvctlNodeIsDown
        expr: up{job=~"kvctl.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not respond."
          description: "Check its process and its log."

      - alert: KvctlDiskIsLost
        expr: max by (job, instance) (kvctl_raft_role{role=~"wiped|forgetful"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has lost data, and does not vote until it has recovered it."
          description: "It recovers automatically if its groups have leaders. Otherwise 'kvctl doctor' explains how to save the remaining data."

      - alert: KvctlReplicaHasDiverged
        expr: kvctl_raft_role{role="diverged"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has committed entries that differ from those of the leader of {{ $labels.group }}."
          description: "One of them was restored from an older disk. 'kvctl status' explains how to save the data of both."

      - alert: KvctlReplicaCopiesForLong
        expr: kvctl_raft_copying == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has been copying the data of {{ $labels.group }} for half an hour."
          description: "Check its disk and its network."

      - alert: KvctlNodeIsFull
        expr: kvctl_store_full == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is out of space and rejects writes."
          description: "Free up disk space, enlarge the disk, or delete keys."

      - alert: KvctlNodeHasLittleRoom
        expr: |
          kvctl_store_free_bytes < kvctl_store_bytes / 4
          or predict_linear(kvctl_store_free_bytes[1h], 6 * 3600) < 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is running out of space."
          description: "Free up disk space, enlarge the disk, or delete keys."

      - alert: KvctlDiskIsSlow
        expr: kvctl_disk_slow == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a slow disk, and leads no group until it has recovered."
          description: "Check the disk, and what else uses it."

      # The average bridges the moments in which a repair is planned again.
      - alert: KvctlRepairIsOverdue
        expr: avg_over_time(kvctl_repair_overdue[2m]) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A replica should be replaced or copied, and is not."
          description: "Run 'kvctl status', which says what the repair is waiting for."

      - alert: KvctlPeerIsRefused
        expr: kvctl_peer_refused == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} and {{ $labels.peer }} refuse to connect to each other."
          description: "'kvctl doctor' shows the reason. Compare their certificates, tokens and topologies."

      - alert: KvctlPeerIsOutOfReach
        expr: count by (job, peer) (kvctl_peer_connected == 0 unless kvctl_peer_refused == 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Some nodes can't reach {{ $labels.peer }}."
          description: "If it is running, check the network and the addresses in the topology."

      - alert: KvctlLeadersKeepChanging
        expr: max by (job, group) (changes(kvctl_raft_term[15m])) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }} keeps electing leaders."
          description: "'kvctl timeline' shows the reason. Look for pauses, slow disks and lossy links."

      - alert: KvctlNodePauses
        expr: rate(kvctl_pause_seconds_sum[5m]) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is paused for more than 5% of the time."
          description: "Look for a slow disk, too little memory, or a busy CPU."

      - alert: KvctlTooManyOpenFiles
        expr: process_open_fds{job=~"kvctl.*"} / process_max_fds > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is near its limit of open files."
          description: "Raise the limit, or find the client that leaves connections open."

      - alert: KvctlCertificateEndsSoon
        expr: (kvctl_certificate_end_timestamp_seconds - time()) / 86400 < 30
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within 30 days."
          description: "Renew it: 'kvctl help cluster certs' explains how."

      - alert: KvctlCertificateEndsThisWeek
        expr: (kvctl_certificate_end_timestamp_seconds - time()) / 86400 < 7
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within 7 days."
          description: "Renew it now: after it expires, new connections are refused."

      - alert: KvctlBackupIsOld
        expr: time() - max by (job) (kvctl_last_backup_timestamp_seconds) > 2 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has had no backup for two days."
          description: "Run 'kvctl backup FILE', and check the job that should do it."

      - alert: KvctlBuildsDiffer
        expr: count by (job) (count by (job, version, commit) (kvctl_build_info)) > 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The nodes of {{ $labels.job }} run different builds."
          description: "Finish the upgrade, or roll it back."

      - alert: KvctlFaultIsActive
        expr: max by (job) (kvctl_faults) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has had an injected fault for an hour."
          description: "'kvctl faults' lists the faults, and 'kvctl heal' removes them."
