# Prometheus alerts. List this file under `rule_files`, and scrape the nodes as the job `quorate`:
#
#   scrape_configs:
#     - job_name: quorate
#       static_configs:
#         - targets: ['10.0.0.1:7101', '10.0.0.2:7101', '10.0.0.3:7101']
#         - targets: ['10.0.0.4:7101']    # read replicas, if there are any
#           labels: {role: replica}
#
# A `critical` alert needs attention now, a `warning` today. `runbook` names the section in docs/ that says what to do.

groups:
  - name: quorate
    rules:
      - alert: QuorateNodeDown
        expr: up{job="quorate"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Quorate node {{ $labels.instance }} does not answer'
          runbook: 'OPERATIONS.md#a-node-does-not-start'

      # QuorateNoLeader does not cover this case, because nodes that are down export no metrics.
      - alert: QuorateMajorityDown
        expr: avg by (job) (up{job="quorate", role!="replica"}) <= 0.5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Half of the Quorate nodes or more do not answer: nobody can write'
          runbook: 'OPERATIONS.md#the-majority-is-gone'

      - alert: QuorateNoLeader
        expr: quorate_server_has_leader == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has no leader and cannot write'
          runbook: 'OPERATIONS.md#the-majority-is-gone'

      - alert: QuorateRestarts
        expr: changes(process_start_time_seconds{job="quorate"}[30m]) > 3
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} keeps restarting'
          runbook: 'OPERATIONS.md#a-node-does-not-start'

      # Every node counts leader changes, so take the maximum. A rolling restart causes one or two.

      - alert: QuorateLeaderChanges
        expr: max by (job) (increase(quorate_server_leader_changes_total[1h])) > 5
        labels: {severity: warning}
        annotations:
          summary: 'The leader has changed {{ $value | printf "%.0f" }} times within an hour'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateSlowDisk
        expr: histogram_quantile(0.99, rate(quorate_log_fsync_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Writes wait {{ $value | humanizeDuration }} for the disk of {{ $labels.instance }}'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateDiskLow
        expr: quorate_disk_low == 1
        labels: {severity: critical}
        annotations:
          summary: 'The disk of {{ $labels.instance }} is full: writes may be refused'
          runbook: 'OPERATIONS.md#a-disk-is-full'

      # A refused node exits, so this metric comes from its peers.
      - alert: QuorateNodeRefused
        expr: max by (job, peer) (quorate_peer_refused) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Node {{ $labels.peer }} went back in time, or has writes that the cluster lost'
          runbook: 'OPERATIONS.md#a-node-went-back-in-time'

      - alert: QuorateClockWrong
        expr: abs(quorate_clock_offset_seconds) > 2
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The clock of {{ $labels.instance }} differs from those of the other nodes'
          runbook: 'OPERATIONS.md#a-clock-is-wrong'

      - alert: QuorateClockJumped
        expr: max by (job) (abs(quorate_clock_jump_seconds)) > 0
        labels: {severity: warning}
        annotations:
          summary: 'The time of the cluster has jumped, and will soon count for undo, erasures and old backups'
          runbook: 'OPERATIONS.md#a-clock-is-wrong'

      - alert: QuorateCapacityLow
        expr: max by (job, total) (quorate_capacity_used / quorate_capacity_limit) >= 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The {{ $labels.total }} of the cluster are close to their limit'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateNamesUnresolved
        expr: quorate_peer_names_unresolved > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot resolve the name of a peer'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateStateDiffers
        expr: max by (job, node) (quorate_state_differs) == 1
        labels: {severity: critical}
        annotations:
          summary: 'The data of node {{ $labels.node }} differs'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateQuarantined
        expr: quorate_quarantined == 1
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} is in quarantine'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateApplyStalled
        expr: quorate_apply_stalled == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} waits at a command that it cannot apply'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateCommandSkipped
        expr: max by (job, kind) (quorate_commands_skipped_last_day) > 0
        labels: {severity: warning}
        annotations:
          summary: 'A command {{ $labels.kind }} has failed and was skipped'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateRepaired
        expr: quorate_repairs_last_day > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has repaired its data'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateDataSetAside
        expr: quorate_data_set_aside == 1
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} keeps the data that a repair has replaced'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateNotChecked
        expr: quorate_comparison_overdue == 1 or quorate_scrub_overdue == 1
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has not checked its data for over a day'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateNodeBehind
        expr: quorate_raft_committed_index - quorate_raft_applied_index > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} is {{ $value }} entries behind'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateOverloaded
        expr: |
          sum by (job, instance) (rate(quorate_http_refused_total[5m]))
            + sum by (job, instance) (rate(quorate_proposals_failed_total{reason="overloaded"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} refuses {{ $value | printf "%.0f" }} requests a second'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateFilesMissing
        expr: quorate_files_missing > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} is missing files and cannot fetch them'
          runbook: 'OPERATIONS.md#files-are-missing'

      - alert: QuorateBucketFails
        expr: rate(quorate_files_bucket_errors_total[5m]) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} cannot use the bucket of files'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateErasureOverdue
        expr: quorate_disk_erasure_overdue > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} is late with erasing deleted data from its disk'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateAuditStalled
        expr: quorate_audit_stalled_seconds > 60
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot write its audit log'
          runbook: 'OPERATIONS.md#audit'

      - alert: QuorateLiveKitFails
        expr: max by (job) (quorate_livekit_failing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The LiveKit server fails, so nobody can join a Matrix call'
          runbook: 'OPERATIONS.md#alarms'

      # The other alerts about backups need a schedule. A new cluster has a day to get one. Every node exports
      # quorate_server_has_leader, so the count only says that the cluster exists.
      - alert: QuorateBackupsUnscheduled
        expr: |
          count by (job) (quorate_server_has_leader)
          unless on (job) (quorate_backup_restorable_timestamp_seconds or quorate_backup_every_seconds)
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: 'The cluster has no schedule of backups'
          runbook: 'OPERATIONS.md#back-up'

      # Applies to destinations with scheduled backups (`quorate backup create --every` or `--scheduled`). One missed
      # backup is tolerated. The value is the age, or 0 if no backup has succeeded.
      - alert: QuorateBackupsStopped
        expr: |
          time() - (max by (job, place) (quorate_backup_taken_timestamp_seconds) > 0)
            > 2 * max by (job, place) (quorate_backup_every_seconds) + 3600
          or max by (job, place) (quorate_backup_taken_timestamp_seconds) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ if $value }}The newest backup in {{ $labels.place }} is {{ $value | humanizeDuration }} old
            {{- else }}No scheduled backup in {{ $labels.place }} has succeeded yet{{ end }}
          runbook: 'OPERATIONS.md#back-up'

      # The next two apply while the cluster backs itself up (`quorate backup schedule`). Every node exports the newest
      # time that it has heard of, so take the maximum. The value is the age, or 0 if no time is known.
      - alert: QuorateBackupsBehind
        expr: |
          time() - (max by (job, place) (quorate_backup_restorable_timestamp_seconds) > 0) > 300
          or max by (job, place) (quorate_backup_restorable_timestamp_seconds) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ if $value }}The newest second that can be restored from {{ $labels.place }} is
            {{ $value | humanizeDuration }} old
            {{- else }}Nothing is known to be restorable from {{ $labels.place }}{{ end }}
          runbook: 'OPERATIONS.md#back-up'

      - alert: QuorateBackupsFail
        expr: quorate_backup_failing == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} fails at the {{ $labels.step }} of the scheduled backups'
          runbook: 'OPERATIONS.md#back-up'

      # If certificates expire unnoticed, the nodes refuse each other's connections, possibly all on the same day.

      - alert: QuorateCertificateEnds
        expr: >-
          quorate_tls_certificate_expires_timestamp_seconds - time()
          < (quorate_tls_certificate_warning_seconds or quorate_tls_certificate_expires_timestamp_seconds * 0 + 14 * 86400)
        labels: {severity: warning}
        annotations:
          summary: 'The {{ $labels.port }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
          runbook: 'OPERATIONS.md#encrypt-connections'

      - alert: QuorateCertificateRejected
        expr: quorate_tls_files_rejected == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot use its new {{ $labels.port }} certificate'
          runbook: 'OPERATIONS.md#encrypt-connections'

      # A certificate that was revoked is due long before it ends.
      - alert: QuorateCertificateNotRenewed
        expr: quorate_acme_order_failing == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot renew the public certificate'
          runbook: 'OPERATIONS.md#encrypt-connections'

      # Nodes get a renewed certificate or a rotated token one after the other.
      - alert: QuorateKeysDiffer
        expr: min by (job, key) (quorate_key_digest) != max by (job, key) (quorate_key_digest)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The {{ $labels.key }} differs between the nodes'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateFileRejected
        expr: >-
          quorate_file_rejected == 1
          or label_replace(quorate_root_token_file_rejected == 1, "setting", "root-token-file", "", "")
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot use the file of its --{{ $labels.setting }}'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateLogLinesDropped
        expr: increase(quorate_stderr_lines_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} is dropping log lines because its standard error is not being read'
          runbook: 'OPERATIONS.md#alarms'

  - name: quorate-slow
    interval: 5m
    rules:
      - alert: QuorateDiskFillsUp
        expr: predict_linear(quorate_disk_free_bytes[6h], 2 * 86400) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ $labels.instance }} will be full within two days'
          runbook: 'OPERATIONS.md#a-disk-is-full'

      - alert: QuorateSnapshotsRepeat
        expr: delta(quorate_snapshot_sent_bytes[10m]) > 0
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} keeps sending snapshots: a node falls behind again and again'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateHalfUpgraded
        expr: count by (job) (count by (job, version, commit) (quorate_build_info)) > 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: 'The nodes have run different versions for six hours'
          runbook: 'OPERATIONS.md#upgrade'

      - alert: QuorateSettingsDiffer
        # The default of cluster-version-max depends on the build.
        expr: count by (job, name) (count by (job, name, value) (quorate_setting_info{name!="cluster-version-max"})) > 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'The setting {{ $labels.name }} differs between the nodes'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuorateMailStuck
        expr: quorate_mail_waiting_seconds > 600
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot send e-mail'
          runbook: 'OPERATIONS.md#alarms'

      # A renewal that fails is tried again within 22 minutes.
      - alert: QuorateLoginRenewalFails
        expr: sum by (job) (increase(quorate_login_renewals_total{result="failed"}[30m])) > 0
        for: 45m
        labels: {severity: warning}
        annotations:
          summary: 'The sessions of Matrix apps cannot be renewed at a login'
          runbook: 'OPERATIONS.md#alarms'

      - alert: QuoratePushAppFails
        expr: quorate_push_apps_failing > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot notify the phones of an app'
          runbook: 'OPERATIONS.md#notifications'
