# promtool test rules alerts-test.yaml
# Checks that each alert is silent in a healthy cluster, and fires when it should.

rule_files: [alerts.yaml]
evaluation_interval: 1m

tests:
  - name: a healthy cluster, one rolling restart included
    interval: 1m
    input_series:
      - {series: 'up{job="quorate", instance="a"}', values: '1x10 0 1x500'}
      - {series: 'quorate_server_has_leader{job="quorate", instance="a"}', values: '1x510'}
      - {series: 'process_start_time_seconds{job="quorate", instance="a"}', values: '100x10 760x500'}
      - {series: 'quorate_server_leader_changes_total{job="quorate", instance="a"}', values: '0x10 2x500'}
      - {series: 'quorate_log_fsync_seconds_bucket{job="quorate", instance="a", le="0.01"}', values: '0+600x510'}
      - {series: 'quorate_log_fsync_seconds_bucket{job="quorate", instance="a", le="+Inf"}', values: '0+600x510'}
      - {series: 'quorate_disk_low{job="quorate", instance="a"}', values: '0x510'}
      - {series: 'quorate_peer_refused{job="quorate", instance="a", peer="2"}', values: '0x510'}
      - {series: 'quorate_clock_offset_seconds{job="quorate", instance="a"}', values: '-0.5x510'}
      - {series: 'quorate_clock_jump_seconds{job="quorate", instance="a"}', values: '0x510'}
      - {series: 'quorate_peer_names_unresolved{job="quorate", instance="a"}', values: '0x10 1 0x500'}
      - {series: 'quorate_capacity_used{job="quorate", instance="a", total="hooks"}', values: '639x510'}
      - {series: 'quorate_capacity_limit{job="quorate", instance="a", total="hooks"}', values: '800x510'}
      - {series: 'quorate_disk_free_bytes{job="quorate", instance="a"}', values: '100000000000-1000000x510'}
      - {series: 'quorate_state_differs{job="quorate", instance="a", node="2"}', values: '0x510'}
      - {series: 'quorate_raft_committed_index{job="quorate", instance="a"}', values: '50+6000x510'}
      - {series: 'quorate_raft_applied_index{job="quorate", instance="a"}', values: '0+6000x510'}
      - {series: 'quorate_http_refused_total{job="quorate", instance="a", bound="writes"}', values: '0+6x510'}
      - {series: 'quorate_proposals_failed_total{job="quorate", instance="a", reason="overloaded"}', values: '0+6x510'}
      - {series: 'quorate_snapshot_sent_bytes{job="quorate", instance="a"}', values: '0x10 1000000x500'}
      - {series: 'quorate_stderr_lines_dropped_total{job="quorate", instance="a"}', values: '0x510'}
      - {series: 'quorate_build_info{job="quorate", instance="a", version="1"}', values: '1x10'}
      - {series: 'quorate_build_info{job="quorate", instance="a", version="2"}', values: '_x11 1x500'}
      - {series: 'quorate_build_info{job="quorate", instance="b", version="1"}', values: '1x20'}
      - {series: 'quorate_build_info{job="quorate", instance="b", version="2"}', values: '_x21 1x500'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 12m, exp_samples: []}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1h, exp_samples: []}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 8h, exp_samples: []}

  - name: an older copy, a wrong clock and a dead name server
    interval: 1m
    input_series:
      - {series: 'quorate_peer_refused{job="quorate", instance="a", peer="2"}', values: '0 1x9'}
      - {series: 'quorate_clock_offset_seconds{job="quorate", instance="a"}', values: '0 -60x9'}
      - {series: 'quorate_clock_jump_seconds{job="quorate", instance="a"}', values: '0 -7200x9'}
      - {series: 'quorate_peer_names_unresolved{job="quorate", instance="a"}', values: '0 2x9'}
      - {series: 'quorate_capacity_used{job="quorate", instance="a", total="hooks"}', values: '0 640x9'}
      - {series: 'quorate_capacity_limit{job="quorate", instance="a", total="hooks"}', values: '800x10'}
    alert_rule_test:
      - alertname: QuorateCapacityLow
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: quorate, total: hooks, severity: warning}
            exp_annotations:
              summary: 'The hooks of the cluster are close to their limit'
              runbook: 'OPERATIONS.md#alarms'
      - alertname: QuorateNodeRefused
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: quorate, peer: '2', severity: critical}
            exp_annotations:
              summary: 'Node 2 went back in time, or has writes that the cluster lost'
              runbook: 'OPERATIONS.md#a-node-went-back-in-time'
      - alertname: QuorateClockWrong
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'The clock of a differs from those of the other nodes'
              runbook: 'OPERATIONS.md#a-clock-is-wrong'
      - alertname: QuorateClockJumped
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: quorate, severity: warning}
            exp_annotations:
              summary: 'The time of the cluster has jumped, and will soon count for undo, erasures and old backups'
              runbook: 'OPERATIONS.md#a-clock-is-wrong'
      - alertname: QuorateNamesUnresolved
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'a cannot resolve the name of a peer'
              runbook: 'OPERATIONS.md#alarms'

  - name: nodes that are down, or start again and again
    interval: 1m
    input_series:
      - {series: 'up{job="quorate", instance="a"}', values: '1 0x9'}
      - {series: 'process_start_time_seconds{job="quorate", instance="b"}', values: '0+60x10'}
    alert_rule_test:
      - alertname: QuorateNodeDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'Quorate node a does not answer'
              runbook: 'OPERATIONS.md#a-node-does-not-start'
      - alertname: QuorateRestarts
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: quorate, instance: b, severity: warning}
            exp_annotations:
              summary: 'b keeps restarting'
              runbook: 'OPERATIONS.md#a-node-does-not-start'

  - name: one of four nodes is down, then half of them, then all
    interval: 1m
    input_series:
      - {series: 'up{job="quorate", instance="a"}', values: '0x30'}
      - {series: 'up{job="quorate", instance="b"}', values: '1x9 0x20'}
      - {series: 'up{job="quorate", instance="c"}', values: '1x19 0x10'}
      - {series: 'up{job="quorate", instance="d"}', values: '1x19 0x10'}
    alert_rule_test:
      - {alertname: QuorateMajorityDown, eval_time: 9m, exp_alerts: []}
      - alertname: QuorateMajorityDown
        eval_time: 12m
        exp_alerts: &majority_down
          - exp_labels: {job: quorate, severity: critical}
            exp_annotations:
              summary: 'Half of the Quorate nodes or more do not answer: nobody can write'
              runbook: 'OPERATIONS.md#the-majority-is-gone'
      - {alertname: QuorateMajorityDown, eval_time: 25m, exp_alerts: *majority_down}

  - name: no leader, or too many
    interval: 1m
    input_series:
      - {series: 'quorate_server_has_leader{job="quorate", instance="a"}', values: '1 0x9'}
      - {series: 'quorate_server_leader_changes_total{job="quorate", instance="a"}', values: '0+1x60'}
      - {series: 'quorate_server_leader_changes_total{job="quorate", instance="b"}', values: '0+1x60'}
    alert_rule_test:
      - alertname: QuorateNoLeader
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: critical}
            exp_annotations:
              summary: 'a has no leader and cannot write'
              runbook: 'OPERATIONS.md#the-majority-is-gone'
      - alertname: QuorateLeaderChanges
        eval_time: 1h
        exp_alerts:
          - exp_labels: {job: quorate, severity: warning}
            exp_annotations:
              summary: 'The leader has changed 60 times within an hour'
              runbook: 'OPERATIONS.md#alarms'

  - name: disks that are slow, or full, or will be
    interval: 1m
    input_series:
      - {series: 'quorate_log_fsync_seconds_bucket{job="quorate", instance="a", le="0.1"}', values: '0x500'}
      - {series: 'quorate_log_fsync_seconds_bucket{job="quorate", instance="a", le="0.2"}', values: '0+600x500'}
      - {series: 'quorate_log_fsync_seconds_bucket{job="quorate", instance="a", le="+Inf"}', values: '0+600x500'}
      - {series: 'quorate_disk_low{job="quorate", instance="a"}', values: '0 1x500'}
      - {series: 'quorate_disk_free_bytes{job="quorate", instance="a"}', values: '10000000000-10000000x500'}
    alert_rule_test:
      - alertname: QuorateSlowDisk
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'Writes wait 199ms for the disk of a'
              runbook: 'OPERATIONS.md#alarms'
      - alertname: QuorateDiskLow
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: critical}
            exp_annotations:
              summary: 'The disk of a is full: writes may be refused'
              runbook: 'OPERATIONS.md#a-disk-is-full'
      - alertname: QuorateDiskFillsUp
        eval_time: 8h
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'The disk of a will be full within two days'
              runbook: 'OPERATIONS.md#a-disk-is-full'

  - name: a node that repairs itself, beside a healthy one
    interval: 1m
    input_series:
      - {series: 'quorate_quarantined{job="quorate", instance="a"}', values: '1x30'}
      - {series: 'quorate_quarantined{job="quorate", instance="b"}', values: '0x30'}
      - {series: 'quorate_apply_stalled{job="quorate", instance="a"}', values: '1x30'}
      - {series: 'quorate_apply_stalled{job="quorate", instance="b"}', values: '0x30'}
      - {series: 'quorate_commands_skipped_last_day{job="quorate", instance="a", kind="Tick"}', values: '1x30'}
      - {series: 'quorate_commands_skipped_last_day{job="quorate", instance="a", kind="React"}', values: '0x30'}
      - {series: 'quorate_repairs_last_day{job="quorate", instance="a"}', values: '1x30'}
      - {series: 'quorate_repairs_last_day{job="quorate", instance="b"}', values: '0x30'}
      - {series: 'quorate_data_set_aside{job="quorate", instance="a"}', values: '1x30'}
      - {series: 'quorate_data_set_aside{job="quorate", instance="b"}', values: '0x30'}
      - {series: 'quorate_comparison_overdue{job="quorate", instance="a"}', values: '1x30'}
      - {series: 'quorate_comparison_overdue{job="quorate", instance="b"}', values: '0x30'}
    alert_rule_test:
      - alertname: QuorateQuarantined
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: critical}
            exp_annotations:
              summary: 'a is in quarantine'
              runbook: 'OPERATIONS.md#alarms'
      - alertname: QuorateApplyStalled
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: critical}
            exp_annotations:
              summary: 'a waits at a command that it cannot apply'
              runbook: 'OPERATIONS.md#alarms'
      - alertname: QuorateCommandSkipped
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: quorate, kind: Tick, severity: warning}
            exp_annotations:
              summary: 'A command Tick has failed and was skipped'
              runbook: 'OPERATIONS.md#alarms'
      - alertname: QuorateRepaired
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'a has repaired its data'
              runbook: 'OPERATIONS.md#alarms'
      - alertname: QuorateDataSetAside
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'a keeps the data that a repair has replaced'
              runbook: 'OPERATIONS.md#alarms'
      - alertname: QuorateNotChecked
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'a has not checked its data for over a day'
              runbook: 'OPERATIONS.md#alarms'

  - name: a node with other data, one that falls behind, and one that always needs a snapshot
    interval: 1m
    input_series:
      - {series: 'quorate_state_differs{job="quorate", instance="a", node="2"}', values: '0 1x200'}
      - {series: 'quorate_raft_committed_index{job="quorate", instance="b"}', values: '20000x200'}
      - {series: 'quorate_raft_applied_index{job="quorate", instance="b"}', values: '5000x200'}
      - {series: 'quorate_snapshot_sent_bytes{job="quorate", instance="a"}', values: '0+1000x200'}
    alert_rule_test:
      - alertname: QuorateStateDiffers
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: quorate, node: '2', severity: critical}
            exp_annotations:
              summary: 'The data of node 2 differs'
              runbook: 'OPERATIONS.md#alarms'
      - alertname: QuorateNodeBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: quorate, instance: b, severity: warning}
            exp_annotations:
              summary: 'b is 15000 entries behind'
              runbook: 'OPERATIONS.md#alarms'
      - alertname: QuorateSnapshotsRepeat
        eval_time: 3h
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'a keeps sending snapshots: a node falls behind again and again'
              runbook: 'OPERATIONS.md#alarms'

  - name: a LiveKit server that fails at two leaders in turn, and then answers
    interval: 1m
    input_series:
      - {series: 'quorate_livekit_failing{job="quorate", instance="a", reason="unreachable"}', values: '1x3 stale'}
      - {series: 'quorate_livekit_failing{job="quorate", instance="b", reason="credentials"}', values: '_x4 1x4 stale'}
    alert_rule_test:
      - {alertname: QuorateLiveKitFails, eval_time: 4m, exp_alerts: []}
      - alertname: QuorateLiveKitFails
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: quorate, severity: warning}
            exp_annotations:
              summary: 'The LiveKit server fails, so nobody can join a Matrix call'
              runbook: 'OPERATIONS.md#alarms'
      - {alertname: QuorateLiveKitFails, eval_time: 10m, exp_alerts: []}

  - name: a cluster that gets its schedule of backups late, and two that have one of either kind
    interval: 1m
    input_series:
      - {series: 'quorate_server_has_leader{job="quorate", instance="a"}', values: '1x600 0 1x1000'}
      - {series: 'quorate_backup_restorable_timestamp_seconds{job="quorate", instance="a", place="s3://b"}', values: '_x1500 90000+60x100'}
      - {series: 'quorate_server_has_leader{job="own", instance="b"}', values: '1x1600'}
      - {series: 'quorate_backup_restorable_timestamp_seconds{job="own", instance="b", place="s3://b"}', values: '1+60x1600'}
      - {series: 'quorate_server_has_leader{job="cron", instance="c"}', values: '1x1600'}
      - {series: 'quorate_backup_every_seconds{job="cron", instance="c", place="/backup"}', values: '3600x1600'}
    alert_rule_test:
      - {alertname: QuorateBackupsUnscheduled, eval_time: 23h, exp_alerts: []}
      - alertname: QuorateBackupsUnscheduled
        eval_time: 24h30m
        exp_alerts:
          - exp_labels: {job: quorate, severity: warning}
            exp_annotations:
              summary: 'The cluster has no schedule of backups'
              runbook: 'OPERATIONS.md#back-up'
      - {alertname: QuorateBackupsUnscheduled, eval_time: 26h, exp_alerts: []}

  - name: hourly backups that stop in one place and not in the other, and one that is late
    interval: 1m
    input_series:
      # Node b does not know about the newest backup in the bucket yet.
      - {series: 'quorate_backup_taken_timestamp_seconds{job="quorate", instance="a", place="/backup"}', values: '60x400'}
      - {series: 'quorate_backup_taken_timestamp_seconds{job="quorate", instance="a", place="s3://b"}', values: '60x150 9000x250'}
      - {series: 'quorate_backup_taken_timestamp_seconds{job="quorate", instance="b", place="s3://b"}', values: '0x400'}
      - {series: 'quorate_backup_every_seconds{job="quorate", instance="a", place="/backup"}', values: '3600x400'}
      - {series: 'quorate_backup_every_seconds{job="quorate", instance="a", place="s3://b"}', values: '3600x400'}
    alert_rule_test:
      - {alertname: QuorateBackupsStopped, eval_time: 170m, exp_alerts: []}
      - alertname: QuorateBackupsStopped
        eval_time: 200m
        exp_alerts:
          - exp_labels: {job: quorate, place: /backup, severity: warning}
            exp_annotations:
              summary: 'The newest backup in /backup is 3h 19m 0s old'
              runbook: 'OPERATIONS.md#back-up'

  - name: hourly backups whose first success is late
    interval: 1m
    input_series:
      - {series: 'quorate_backup_taken_timestamp_seconds{job="quorate", instance="a", place="/backup"}', values: '0x20 1200x20'}
      - {series: 'quorate_backup_every_seconds{job="quorate", instance="a", place="/backup"}', values: '3600x40'}
    alert_rule_test:
      - alertname: QuorateBackupsStopped
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: quorate, place: /backup, severity: warning}
            exp_annotations:
              summary: 'No scheduled backup in /backup has succeeded yet'
              runbook: 'OPERATIONS.md#back-up'
      - {alertname: QuorateBackupsStopped, eval_time: 25m, exp_alerts: []}

  - name: the cluster's own backups begin to work after 10 minutes, and stop after 30
    interval: 1m
    input_series:
      - {series: 'quorate_backup_restorable_timestamp_seconds{job="quorate", instance="a", place="s3://b"}', values: '0x9 600+60x20 1800x40'}
      # Node b never hears of the progress.
      - {series: 'quorate_backup_restorable_timestamp_seconds{job="quorate", instance="b", place="s3://b"}', values: '0x70'}
      - {series: 'quorate_backup_failing{job="quorate", instance="a", step="log"}', values: '1x9 0x20 1x40'}
      - {series: 'quorate_backup_failing{job="quorate", instance="a", step="base"}', values: '0x70'}
    alert_rule_test:
      - {alertname: QuorateBackupsBehind, eval_time: 4m, exp_alerts: []}
      - alertname: QuorateBackupsBehind
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: quorate, place: 's3://b', severity: warning}
            exp_annotations:
              summary: 'Nothing is known to be restorable from s3://b'
              runbook: 'OPERATIONS.md#back-up'
      - {alertname: QuorateBackupsBehind, eval_time: 20m, exp_alerts: []}
      - {alertname: QuorateBackupsBehind, eval_time: 39m, exp_alerts: []}
      - alertname: QuorateBackupsBehind
        eval_time: 42m
        exp_alerts:
          - exp_labels: {job: quorate, place: 's3://b', severity: warning}
            exp_annotations:
              summary: 'The newest second that can be restored from s3://b is 12m 0s old'
              runbook: 'OPERATIONS.md#back-up'
      - {alertname: QuorateBackupsFail, eval_time: 59m, exp_alerts: []}
      - alertname: QuorateBackupsFail
        eval_time: 62m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, step: log, severity: warning}
            exp_annotations:
              summary: 'a fails at the log of the scheduled backups'
              runbook: 'OPERATIONS.md#back-up'

  - name: certificates
    interval: 1m
    input_series:
      - {series: 'quorate_tls_certificate_expires_timestamp_seconds{job="quorate", instance="a", port="peer"}', values: '864600x20'}
      - {series: 'quorate_tls_certificate_expires_timestamp_seconds{job="quorate", instance="b", port="peer"}', values: '8640000x20'}
      - {series: 'quorate_tls_certificate_expires_timestamp_seconds{job="quorate", instance="c", port="peer"}', values: '864600x20'}
      - {series: 'quorate_tls_certificate_warning_seconds{job="quorate", instance="c", port="peer"}', values: '432000x20'}
      - {series: 'quorate_tls_files_rejected{job="quorate", instance="a", port="client"}', values: '0x2 1x20'}
    alert_rule_test:
      - alertname: QuorateCertificateEnds
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, port: peer, severity: warning}
            exp_annotations:
              summary: 'The peer certificate of a expires in 10d 0h 0m 0s'
              runbook: 'OPERATIONS.md#encrypt-connections'
      - alertname: QuorateCertificateRejected
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, port: client, severity: warning}
            exp_annotations:
              summary: 'a cannot use its new client certificate'
              runbook: 'OPERATIONS.md#encrypt-connections'

  - name: keys and files that operators edit
    interval: 1m
    input_series:
      - {series: 'quorate_key_digest{job="quorate", instance="a", key="backup key"}', values: '7x20'}
      - {series: 'quorate_key_digest{job="quorate", instance="b", key="backup key"}', values: '8x20'}
      - {series: 'quorate_key_digest{job="quorate", instance="a", key="root token"}', values: '1x20'}
      - {series: 'quorate_key_digest{job="quorate", instance="b", key="root token"}', values: '1x20'}
      - {series: 'quorate_file_rejected{job="quorate", instance="a", setting="config"}', values: '1x20'}
      - {series: 'quorate_file_rejected{job="quorate", instance="b", setting="config"}', values: '0x20'}
      - {series: 'quorate_root_token_file_rejected{job="quorate", instance="b"}', values: '1x20'}
      - {series: 'quorate_acme_order_failing{job="quorate", instance="a"}', values: '1x70'}
    alert_rule_test:
      - alertname: QuorateCertificateNotRenewed
        eval_time: 65m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'a cannot renew the public certificate'
              runbook: 'OPERATIONS.md#encrypt-connections'
      - alertname: QuorateKeysDiffer
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: quorate, key: backup key, severity: warning}
            exp_annotations:
              summary: 'The backup key differs between the nodes'
              runbook: 'OPERATIONS.md#alarms'
      - alertname: QuorateFileRejected
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, setting: config, severity: warning}
            exp_annotations:
              summary: 'a cannot use the file of its --config'
              runbook: 'OPERATIONS.md#alarms'
          - exp_labels: {job: quorate, instance: b, setting: root-token-file, severity: warning}
            exp_annotations:
              summary: 'b cannot use the file of its --root-token-file'
              runbook: 'OPERATIONS.md#alarms'

  - name: too much to do, a log that nobody reads, an upgrade that nobody ended
    interval: 1m
    input_series:
      - {series: 'quorate_http_refused_total{job="quorate", instance="a", bound="writes"}', values: '0+300x420'}
      - {series: 'quorate_http_refused_total{job="quorate", instance="a", bound="reads"}', values: '0x500'}
      - {series: 'quorate_proposals_failed_total{job="quorate", instance="a", reason="overloaded"}', values: '0+300x420'}
      - {series: 'quorate_stderr_lines_dropped_total{job="quorate", instance="a"}', values: '0 7x20'}
      - {series: 'quorate_audit_stalled_seconds{job="quorate", instance="a"}', values: '0+15x20'}
      - {series: 'quorate_audit_stalled_seconds{job="quorate", instance="b"}', values: '0x20'}
      - {series: 'quorate_build_info{job="quorate", instance="a", version="1", commit="a"}', values: '1x420'}
      - {series: 'quorate_build_info{job="quorate", instance="b", version="1", commit="b"}', values: '1x420'}
      - {series: 'quorate_setting_info{job="quorate", instance="a", name="auth", value="on"}', values: '1x420'}
      - {series: 'quorate_setting_info{job="quorate", instance="b", name="auth", value="open"}', values: '1x420'}
      - {series: 'quorate_setting_info{job="quorate", instance="a", name="search", value="on"}', values: '1x420'}
      - {series: 'quorate_setting_info{job="quorate", instance="b", name="search", value="on"}', values: '1x420'}
    alert_rule_test:
      - alertname: QuorateOverloaded
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'a refuses 10 requests a second'
              runbook: 'OPERATIONS.md#alarms'
      - alertname: QuorateAuditStalled
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'a cannot write its audit log'
              runbook: 'OPERATIONS.md#audit'
      - alertname: QuorateLogLinesDropped
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'a is dropping log lines because its standard error is not being read'
              runbook: 'OPERATIONS.md#alarms'
      - alertname: QuorateSettingsDiffer
        eval_time: 2h
        exp_alerts:
          - exp_labels: {job: quorate, name: auth, severity: warning}
            exp_annotations:
              summary: 'The setting auth differs between the nodes'
              runbook: 'OPERATIONS.md#alarms'
      - alertname: QuorateHalfUpgraded
        eval_time: 7h
        exp_alerts:
          - exp_labels: {job: quorate, severity: warning}
            exp_annotations:
              summary: 'The nodes have run different versions for six hours'
              runbook: 'OPERATIONS.md#upgrade'

  - name: one node cannot erase its disk, and another one does it after its return
    interval: 1m
    input_series:
      - series: 'quorate_disk_erasure_overdue{job="quorate", instance="a"}'
        values: '1x90'
      - series: 'quorate_disk_erasure_overdue{job="quorate", instance="b"}'
        values: '1x20 0x70'
    alert_rule_test:
      - alertname: QuorateErasureOverdue
        eval_time: 80m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'a is late with erasing deleted data from its disk'
              runbook: 'OPERATIONS.md#alarms'

  - name: the bucket keeps failing for one node, and fails once for another
    interval: 1m
    input_series:
      - {series: 'quorate_files_bucket_errors_total{job="quorate", instance="a"}', values: '0+3x30'}
      - {series: 'quorate_files_bucket_errors_total{job="quorate", instance="b"}', values: '0x5 1x25'}
    alert_rule_test:
      - alertname: QuorateBucketFails
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: critical}
            exp_annotations:
              summary: 'a cannot use the bucket of files'
              runbook: 'OPERATIONS.md#alarms'

  - name: read replicas that are down cost no majority
    interval: 1m
    input_series:
      - {series: 'up{job="quorate", instance="a"}', values: '1x9'}
      - {series: 'up{job="quorate", instance="b", role="replica"}', values: '0x9'}
    alert_rule_test:
      - {alertname: QuorateMajorityDown, eval_time: 5m, exp_alerts: []}

  - name: a file stays missing at one node, and comes at another
    interval: 1m
    input_series:
      - series: 'quorate_files_missing{job="quorate", instance="a"}'
        values: '1x30'
      - series: 'quorate_files_missing{job="quorate", instance="b"}'
        values: '1x5 0x25'
    alert_rule_test:
      - alertname: QuorateFilesMissing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'a is missing files and cannot fetch them'
              runbook: 'OPERATIONS.md#files-are-missing'

  - name: a mail keeps waiting
    interval: 1m
    input_series:
      - {series: 'quorate_mail_waiting_seconds{job="quorate", instance="a"}', values: '0+60x30'}
    alert_rule_test:
      - alertname: QuorateMailStuck
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'a cannot send e-mail'
              runbook: 'OPERATIONS.md#alarms'

  - name: one renewal fails, and later they keep failing
    interval: 1m
    input_series:
      - {series: 'quorate_login_renewals_total{job="quorate", instance="a", result="failed"}', values: '0x5 1x60 2+1x60'}
    alert_rule_test:
      - alertname: QuorateLoginRenewalFails
        eval_time: 60m
      - alertname: QuorateLoginRenewalFails
        eval_time: 120m
        exp_alerts:
          - exp_labels: {job: quorate, severity: warning}
            exp_annotations:
              summary: 'The sessions of Matrix apps cannot be renewed at a login'
              runbook: 'OPERATIONS.md#alarms'

  - name: an app for phones keeps failing at one node, and recovers at another
    interval: 1m
    input_series:
      - {series: 'quorate_push_apps_failing{job="quorate", instance="a"}', values: '1x30'}
      - {series: 'quorate_push_apps_failing{job="quorate", instance="b"}', values: '1x5 0x25'}
    alert_rule_test:
      - alertname: QuoratePushAppFails
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, severity: warning}
            exp_annotations:
              summary: 'a cannot notify the phones of an app'
              runbook: 'OPERATIONS.md#notifications'
