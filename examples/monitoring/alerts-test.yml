# Unit tests for alerts.yml. Run them with:  promtool test rules alerts-test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: One node is partitioned, and the others continue
    interval: 1m
    input_series:
      - { series: 'kvctl_group_can_lose{job="kvctl", instance="a", group="g1"}', values: -1x10 }
      - { series: 'kvctl_raft_knows_leader{job="kvctl", instance="a", group="g1"}', values: 0x10 }
      - { series: 'kvctl_group_can_lose{job="kvctl", instance="b", group="g1"}', values: 0x10 }
      - { series: 'kvctl_raft_knows_leader{job="kvctl", instance="b", group="g1"}', values: 1x10 }
      - { series: 'kvctl_group_nodes{job="kvctl", instance="b", group="g1"}', values: 3x10 }
      - { series: 'kvctl_peer_connected{job="kvctl", instance="b", peer="n1"}', values: 0x10 }
    alert_rule_test:
      - { eval_time: 10m, alertname: KvctlGroupHasNoMajority }
      - { eval_time: 10m, alertname: KvctlGroupHasNoLeader }
      - { eval_time: 4m, alertname: KvctlGroupCannotLoseANode }
      - eval_time: 6m
        alertname: KvctlGroupCannotLoseANode
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, group: g1 }
            exp_annotations:
              summary: "g1 can't lose another node."
              description: "Do not stop another node. 'kvctl doctor' lists the unavailable nodes."
      - eval_time: 6m
        alertname: KvctlPeerIsOutOfReach
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, peer: n1 }
            exp_annotations:
              summary: "Some nodes can't reach n1."
              description: "If it is running, check the network and the addresses in the topology."

  - name: A single-node group raises no redundancy alert
    interval: 1m
    input_series:
      - { series: 'kvctl_group_can_lose{job="kvctl", instance="a", group="g1"}', values: 0x10 }
      - { series: 'kvctl_group_nodes{job="kvctl", instance="a", group="g1"}', values: 1x10 }
    alert_rule_test:
      - { eval_time: 10m, alertname: KvctlGroupCannotLoseANode }

  - name: A brief election raises no alert, and then the majority is lost
    interval: 1m
    input_series:
      - { series: 'kvctl_group_can_lose{job="kvctl", instance="a", group="g1"}', values: 1 0 1 -1x5 }
      - { series: 'kvctl_raft_knows_leader{job="kvctl", instance="a", group="g1"}', values: 1 0 1 0x5 }
    alert_rule_test:
      - { eval_time: 2m, alertname: KvctlGroupHasNoLeader }
      - eval_time: 5m
        alertname: KvctlGroupHasNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: kvctl, group: g1 }
            exp_annotations:
              summary: "g1 has no leader, so its writes are blocked."
              description: "'kvctl doctor' shows what is missing, and 'kvctl timeline' shows the elections."
      - eval_time: 5m
        alertname: KvctlGroupHasNoMajority
        exp_alerts:
          - exp_labels: { severity: critical, job: kvctl, group: g1 }
            exp_annotations:
              summary: "g1 has lost its majority, so its writes are blocked."
              description: "Bring its nodes back up. 'kvctl doctor' lists them."

  - name: A group leaves, and later all nodes of another one fail
    interval: 1m
    input_series:
      - { series: 'kvctl_group_nodes{job="kvctl", instance="a", group="g1"}', values: 1 1 stale }
      - { series: 'kvctl_group_nodes{job="kvctl", instance="b", group="g2"}', values: 1x69 stale }
      - { series: 'kvctl_shard_map_revision{job="kvctl", instance="a", group="g1"}', values: 1 1 stale }
      - { series: 'kvctl_shard_map_revision{job="kvctl", instance="a", group="g2"}', values: 1 1 2x200 }
      - { series: 'kvctl_shard_map_revision{job="kvctl", instance="outdated", group="g1"}', values: 1x200 }
      - { series: 'up{job="kvctl", instance="a"}', values: 1x200 }
      - { series: 'up{job="kvctl", instance="b"}', values: 1x69 0x130 }
      - { series: 'up{job="kvctl", instance="restarted"}', values: 1x5 0x10 1x185 }
    alert_rule_test:
      - { eval_time: 10m, alertname: KvctlGroupIsSilent }
      - { eval_time: 75m, alertname: KvctlClusterIsDown }
      - { eval_time: 70m, alertname: KvctlNodeIsDown }
      - eval_time: 190m
        alertname: KvctlGroupIsSilent
        exp_alerts:
          - exp_labels: { severity: critical, job: kvctl, group: g2 }
            exp_annotations:
              summary: "No node of g2 responds."
              description: "Start its nodes, or check the network between them and Prometheus."
      - eval_time: 75m
        alertname: KvctlNodeIsDown
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, instance: b }
            exp_annotations:
              summary: "b does not respond."
              description: "Check its process and its log."

  - name: Disks are lost or restored
    interval: 1m
    input_series:
      - { series: 'kvctl_raft_role{job="kvctl", instance="a", group="g1", role="forgetful"}', values: 1x40 }
      - { series: 'kvctl_raft_copying{job="kvctl", instance="a", group="g1"}', values: 1x40 }
      - { series: 'kvctl_raft_role{job="kvctl", instance="b", group="g1", role="diverged"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 2m
        alertname: KvctlDiskIsLost
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, instance: a }
            exp_annotations:
              summary: "a has lost data, and does not vote until it has recovered it."
              description: "It recovers automatically if its groups have leaders. Otherwise 'kvctl doctor' explains how to save the remaining data."
      - eval_time: 2m
        alertname: KvctlReplicaHasDiverged
        exp_alerts:
          - exp_labels: { severity: critical, job: kvctl, instance: b, group: g1, role: diverged }
            exp_annotations:
              summary: "b has committed entries that differ from those of the leader of g1."
              description: "One of them was restored from an older disk. 'kvctl status' explains how to save the data of both."
      - { eval_time: 20m, alertname: KvctlReplicaCopiesForLong }
      - eval_time: 35m
        alertname: KvctlReplicaCopiesForLong
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, instance: a, group: g1 }
            exp_annotations:
              summary: "a has been copying the data of g1 for half an hour."
              description: "Check its disk and its network."

  - name: One disk fills slowly, and one is full
    interval: 1m
    input_series:
      - { series: 'kvctl_store_free_bytes{job="kvctl", instance="a"}', values: 300-1x60 }
      - { series: 'kvctl_store_bytes{job="kvctl", instance="a"}', values: 10+1x60 }
      - { series: 'kvctl_store_free_bytes{job="kvctl", instance="b"}', values: 300x60 }
      - { series: 'kvctl_store_bytes{job="kvctl", instance="b"}', values: 10x60 }
      - { series: 'kvctl_store_full{job="kvctl", instance="c"}', values: 1x5 }
    alert_rule_test:
      - eval_time: 40m
        alertname: KvctlNodeHasLittleRoom
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, instance: a }
            exp_annotations:
              summary: "a is running out of space."
              description: "Free up disk space, enlarge the disk, or delete keys."
      - eval_time: 2m
        alertname: KvctlNodeIsFull
        exp_alerts:
          - exp_labels: { severity: critical, job: kvctl, instance: c }
            exp_annotations:
              summary: "c is out of space and rejects writes."
              description: "Free up disk space, enlarge the disk, or delete keys."

  - name: One disk stays slow, and one recovers
    interval: 1m
    input_series:
      - { series: 'kvctl_disk_slow{job="kvctl", instance="a"}', values: 1x10 }
      - { series: 'kvctl_disk_slow{job="kvctl", instance="b"}', values: 1x2 0x7 }
    alert_rule_test:
      - { eval_time: 2m, alertname: KvctlDiskIsSlow }
      - eval_time: 6m
        alertname: KvctlDiskIsSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, instance: a }
            exp_annotations:
              summary: "a has a slow disk, and leads no group until it has recovered."
              description: "Check the disk, and what else uses it."

  - name: One repair stays overdue although it is planned again, and one finishes
    interval: 15s
    input_series:
      - { series: 'kvctl_repair_overdue{job="kvctl", instance="a"}', values: 1x11 0 1x30 }
      - { series: 'kvctl_repair_overdue{job="kvctl", instance="b"}', values: 1x8 0x34 }
    alert_rule_test:
      - { eval_time: 2m, alertname: KvctlRepairIsOverdue }
      - eval_time: 6m
        alertname: KvctlRepairIsOverdue
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, instance: a }
            exp_annotations:
              summary: "A replica should be replaced or copied, and is not."
              description: "Run 'kvctl status', which says what the repair is waiting for."

  - name: A refused peer is not reported as unreachable
    interval: 1m
    input_series:
      - { series: 'kvctl_peer_connected{job="kvctl", instance="a", peer="n2"}', values: 0x10 }
      - { series: 'kvctl_peer_refused{job="kvctl", instance="a", peer="n2"}', values: 1x10 }
    alert_rule_test:
      - eval_time: 3m
        alertname: KvctlPeerIsRefused
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, instance: a, peer: n2 }
            exp_annotations:
              summary: "a and n2 refuse to connect to each other."
              description: "'kvctl doctor' shows the reason. Compare their certificates, tokens and topologies."
      - { eval_time: 10m, alertname: KvctlPeerIsOutOfReach }

  - name: A machine is overloaded
    interval: 1m
    input_series:
      - { series: 'kvctl_raft_term{job="kvctl", instance="a", group="g1"}', values: 1+1x20 }
      - { series: 'kvctl_pause_seconds_sum{job="kvctl", instance="a"}', values: 0+6x20 }
      - { series: 'kvctl_pause_seconds_sum{job="kvctl", instance="b"}', values: 0+1x20 }
      - { series: 'process_open_fds{job="kvctl", instance="a"}', values: 900x20 }
      - { series: 'process_max_fds{job="kvctl", instance="a"}', values: 1024x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: KvctlLeadersKeepChanging
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, group: g1 }
            exp_annotations:
              summary: "g1 keeps electing leaders."
              description: "'kvctl timeline' shows the reason. Look for pauses, slow disks and lossy links."
      - eval_time: 15m
        alertname: KvctlNodePauses
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, instance: a }
            exp_annotations:
              summary: "a is paused for more than 5% of the time."
              description: "Look for a slow disk, too little memory, or a busy CPU."
      - eval_time: 15m
        alertname: KvctlTooManyOpenFiles
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, instance: a }
            exp_annotations:
              summary: "a is near its limit of open files."
              description: "Raise the limit, or find the client that leaves connections open."

  - name: Certificates expire in 20 and 400 days, and later in 5 days
    interval: 1m
    input_series:
      - { series: 'kvctl_certificate_end_timestamp_seconds{job="kvctl", instance="a", certificate="node"}', values: 1728000x10 432000x10 }
      - { series: 'kvctl_certificate_end_timestamp_seconds{job="kvctl", instance="a", certificate="authority"}', values: 34560000x20 }
    alert_rule_test:
      - eval_time: 10m
        alertname: KvctlCertificateEndsSoon
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, instance: a, certificate: node }
            exp_annotations:
              summary: "The node certificate of a expires within 30 days."
              description: "Renew it: 'kvctl help cluster certs' explains how."
      - { eval_time: 10m, alertname: KvctlCertificateEndsThisWeek }
      - eval_time: 20m
        alertname: KvctlCertificateEndsThisWeek
        exp_alerts:
          - exp_labels: { severity: critical, job: kvctl, instance: a, certificate: node }
            exp_annotations:
              summary: "The node certificate of a expires within 7 days."
              description: "Renew it now: after it expires, new connections are refused."

  - name: A node that missed the last backup is ignored
    interval: 1m
    input_series:
      - { series: 'kvctl_last_backup_timestamp_seconds{job="kvctl", instance="a"}', values: -900000x180 }
      - { series: 'kvctl_last_backup_timestamp_seconds{job="kvctl", instance="b"}', values: -167000x180 }
    alert_rule_test:
      - { eval_time: 90m, alertname: KvctlBackupIsOld }
      - eval_time: 170m
        alertname: KvctlBackupIsOld
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl }
            exp_annotations:
              summary: "kvctl has had no backup for two days."
              description: "Run 'kvctl backup FILE', and check the job that should do it."

  - name: An upgrade is left unfinished and a fault is left active
    interval: 1m
    input_series:
      - { series: 'kvctl_build_info{job="kvctl", instance="a", version="0.1.0", commit="28bc628d"}', values: 1x70 }
      - { series: 'kvctl_build_info{job="kvctl", instance="b", version="0.1.0", commit="263045eb"}', values: 1x70 }
      - { series: 'kvctl_faults{job="kvctl", instance="a"}', values: 1x70 }
    alert_rule_test:
      - { eval_time: 30m, alertname: KvctlBuildsDiffer }
      - eval_time: 65m
        alertname: KvctlBuildsDiffer
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl }
            exp_annotations:
              summary: "The nodes of kvctl run different builds."
              description: "Finish the upgrade, or roll it back."
      - eval_time: 65m
        alertname: KvctlFaultIsActive
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl }
            exp_annotations:
              summary: "kvctl has had an injected fault for an hour."
              description: "'kvctl faults' lists the faults, and 'kvctl heal' removes them."

  - name: The whole cluster stays down for hours
    interval: 1m
    input_series:
      - { series: 'up{job="kvctl", instance="a"}', values: 1 0x200 }
    alert_rule_test:
      - eval_time: 190m
        alertname: KvctlClusterIsDown
        exp_alerts:
          - exp_labels: { severity: critical, job: kvctl }
            exp_annotations:
              summary: "No node of kvctl responds."
              description: "Start the nodes, or check the network between them and Prometheus."

  - name: One shard stays frozen, and one has been handed over
    interval: 1m
    input_series:
      - { series: 'kvctl_moving_shard{job="kvctl", shard="1", state="frozen"}', values: 1x5 }
      - { series: 'kvctl_moving_shard{job="kvctl", shard="1", state="receiving"}', values: 1x5 }
      - { series: 'kvctl_moving_shard{job="kvctl", shard="2", state="frozen"}', values: 1x5 }
      - { series: 'kvctl_moving_shard{job="kvctl", shard="2", state="serving"}', values: 1x5 }
    alert_rule_test:
      - eval_time: 2m
        alertname: KvctlShardIsFrozen
        exp_alerts:
          - exp_labels: { severity: critical, job: kvctl, shard: "1" }
            exp_annotations:
              summary: "Shard 1 is frozen in a migration, so its reads and writes fail."
              description: "'kvctl doctor' shows what the migration waits for."

  - name: Requests fail briefly during an election, and later persistently
    interval: 1m
    input_series:
      - { series: 'kvctl_requests_total{job="kvctl", kind="put", outcome="ok"}', values: 0+100x20 }
      - { series: 'kvctl_requests_total{job="kvctl", kind="put", outcome="not_leader"}', values: 0+900x20 }
      - { series: 'kvctl_requests_total{job="kvctl", kind="put", outcome="busy"}', values: 0 0 90x7 90+20x10 }
    alert_rule_test:
      - { eval_time: 5m, alertname: KvctlRequestsFail }
      - eval_time: 18m
        alertname: KvctlRequestsFail
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl }
            exp_annotations:
              summary: "More than 5% of the reads and writes of kvctl fail or must be retried."
              description: "Run 'kvctl doctor'. If it finds nothing, the cluster is overloaded."

  - name: A node and a tenth of the writes are slow
    interval: 1m
    input_series:
      - { series: 'kvctl_node_slow{job="kvctl", instance="a", node="n2", cause="links"}', values: 1x10 }
      - { series: 'kvctl_request_seconds_bucket{job="kvctl", kind="write", le="1"}', values: 0+90x10 }
      - { series: 'kvctl_request_seconds_bucket{job="kvctl", kind="write", le="2.5"}', values: 0+100x10 }
      - { series: 'kvctl_request_seconds_bucket{job="kvctl", kind="write", le="+Inf"}', values: 0+100x10 }
    alert_rule_test:
      - eval_time: 8m
        alertname: KvctlRequestsAreSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, kind: write }
            exp_annotations:
              summary: "More than 5% of the writes of kvctl take longer than a second."
              description: "Run 'kvctl doctor'. If it finds nothing, the cluster is overloaded."
      - eval_time: 8m
        alertname: KvctlNodeIsSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: kvctl, node: n2 }
            exp_annotations:
              summary: "n2 responds much more slowly than its peers."
              description: "Check the machine's network and its load. 'kvctl doctor' shows the measurements."
