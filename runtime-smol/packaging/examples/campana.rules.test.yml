# promtool test rules campana.rules.test.yml
rule_files: [campana.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'campana_receiver_failing{instance="a", receiver_name="pager", integration="webhook[0]"}'
        values: 0 0 1x20
      - series: 'campana_receiver_oldest_untold_seconds{instance="a", receiver_name="pager", integration="webhook[0]"}'
        values: 0 0 0+60x20
      - series: 'campana_notification_alerts_abandoned_total{instance="a", integration="webhook"}'
        values: 0x10 2x10
      - series: 'campana_escalation_exhausted_alerts{instance="a"}'
        values: 0 0 2x20
      - series: 'campana_journal_healthy{instance="a"}'
        values: 1x10 0x10
      - series: 'alertmanager_config_last_reload_successful{instance="a"}'
        values: 1x20
      - series: 'up{instance="a", job="campana"}'
        values: 1x20
    alert_rule_test:
      - eval_time: 5m
        alertname: CampanaReceiverFails
        exp_alerts: []
      - eval_time: 8m
        alertname: CampanaReceiverFails
        exp_alerts:
          - exp_labels: {severity: critical, receiver_name: pager, integration: "webhook[0]"}
            exp_annotations:
              summary: pager is unreachable through webhook[0]
              description: Notifications are being retried. Run `campanactl receiver show` for the error.
      - eval_time: 19m
        alertname: CampanaNotificationsWait
        exp_alerts:
          - exp_labels: {severity: critical, receiver_name: pager, integration: "webhook[0]"}
            exp_annotations: {summary: pager has had a notification pending for 17m 0s}
      - eval_time: 8m
        alertname: CampanaAlertsAbandoned
        exp_alerts: []
      - eval_time: 15m
        alertname: CampanaAlertsAbandoned
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, integration: webhook}
            exp_annotations:
              summary: a abandoned alerts that were due for webhook
              description: They will never be delivered. Search the log for "Notification abandoned".
      - eval_time: 15m
        alertname: CampanaEscalationUnanswered
        exp_alerts: []
      - eval_time: 18m
        alertname: CampanaEscalationUnanswered
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Alerts that are unacknowledged after their last escalation step: 2"
              description: Route this alert to a receiver that no escalation names.
      - eval_time: 15m
        alertname: CampanaCannotWrite
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: a cannot write its journal to disk
              description: Posting alerts and silences returns 503. A restart would lose recent changes.
      - eval_time: 15m
        alertname: CampanaConfigurationNotLoaded
        exp_alerts: []
  - interval: 1m
    input_series:
      - series: 'campana_heartbeat_missing{job="campana", instance="a", heartbeat="backup"}'
        values: 1x20
      - series: 'campana_heartbeat_missing{job="campana", instance="b", heartbeat="backup"}'
        values: 1x5 0x15
      - series: 'campana_maintenance_window_active{job="campana", instance="a", window="nightly"}'
        values: 1x240 0x1000 1x240
      - series: 'campana_maintenance_window_active{job="campana", instance="a", window="move"}'
        values: 1x1480
    alert_rule_test:
      - eval_time: 12m
        alertname: CampanaHeartbeatDiffers
        exp_alerts: []
      - eval_time: 18m
        alertname: CampanaHeartbeatDiffers
        exp_alerts:
          - exp_labels: {severity: warning, job: campana, heartbeat: backup}
            exp_annotations:
              summary: Heartbeat backup is missing on only some members
              description: Check that the members reach each other and have the same extensions file.
      - eval_time: 1d10m
        alertname: CampanaMaintenanceWindowLong
        exp_alerts:
          - exp_labels: {severity: info, job: campana, window: move}
            exp_annotations:
              summary: Maintenance window move has been active for a day
              description: If that is not intended, give it `during` or `until` in the extensions file.
  - interval: 1m
    input_series:
      - series: 'campana_storage_free_bytes{instance="a"}'
        values: 6291456x15 4194304x15
      - series: 'campana_storage_reserve_bytes{instance="a"}'
        values: 5242880x30
      - series: 'campana_journal_size_bytes{instance="a"}'
        values: 4194304x15 12582912x15
      - series: 'campana_journal_size_limit_bytes{instance="a"}'
        values: 4194304x30
    alert_rule_test:
      - eval_time: 15m
        alertname: CampanaDiskNearlyFull
        exp_alerts: []
      - eval_time: 15m
        alertname: CampanaJournalTooLarge
        exp_alerts: []
      - eval_time: 30m
        alertname: CampanaDiskNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: a has only 4MiB of free disk space
              description: Enlarge the volume. Otherwise history is deleted, and then writes fail.
      - eval_time: 30m
        alertname: CampanaJournalTooLarge
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: a has a journal of 12MiB
              description: Checkpoints fail or cannot keep up. Check the log and the disk.
  - interval: 1m
    input_series:
      - series: 'campana_posts_refused_total{instance="a", code="401"}'
        values: 0 1x15 2+1x15
    alert_rule_test:
      - eval_time: 6m
        alertname: CampanaPostsRefused
        exp_alerts: []
      - eval_time: 25m
        alertname: CampanaPostsRefused
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, code: "401"}
            exp_annotations:
              summary: a refuses incoming alerts with status 401
              description: The log has the reason. For 401 and 403, check the sender's token and grant.
  - interval: 1m
    input_series:
      - series: 'campana_config_skipped_entries{job="campana", instance="a"}'
        values: 0x9 2x20 0x5
      - series: 'campana_config_skipped_entries{job="campana", instance="b"}'
        values: 0x9 2x20 0x5
    alert_rule_test:
      - eval_time: 20m
        alertname: CampanaEntriesSkipped
        exp_alerts: []
      - eval_time: 26m
        alertname: CampanaEntriesSkipped
        exp_alerts:
          - exp_labels: {severity: warning, job: campana}
            exp_annotations:
              summary: "Optional entries of the extensions file that are skipped: 2"
              description: The main file lacks their receivers. The log names them. Restore the receivers or remove the entries.
      - eval_time: 33m
        alertname: CampanaEntriesSkipped
        exp_alerts: []
  - interval: 1m
    input_series:
      - series: 'up{job="campana", instance="a"}'
        values: 0x5
      - series: 'up{job="monitoring-kube-prometheus-alertmanager", container="alertmanager", instance="b"}'
        values: 0x5
      - series: 'up{job="monitoring-kube-prometheus-alertmanager", container="config-reloader", instance="c"}'
        values: 0x5
      - series: 'up{job="alertmanager-operated", instance="e"}'
        values: 0x5
      - series: 'up{job="node", instance="d"}'
        values: 0x5
    alert_rule_test:
      - eval_time: 4m
        alertname: CampanaDown
        exp_alerts:
          - exp_labels: {severity: critical, job: campana, instance: a}
            exp_annotations:
              summary: a is down
              description: This alert may not be delivered. Also set up a dead man's switch.
          - exp_labels: {severity: critical, job: monitoring-kube-prometheus-alertmanager, container: alertmanager, instance: b}
            exp_annotations:
              summary: b is down
              description: This alert may not be delivered. Also set up a dead man's switch.
          - exp_labels: {severity: critical, job: alertmanager-operated, instance: e}
            exp_annotations:
              summary: e is down
              description: This alert may not be delivered. Also set up a dead man's switch.
  - name: After a rolling restart, the old addresses of both peers are not missing members
    interval: 1m
    input_series:
      - series: 'alertmanager_cluster_members{instance="a"}'
        values: 3x4 2 2 3 2 2 3x60
      - series: 'alertmanager_cluster_failed_peers{instance="a"}'
        values: 0x4 1 1 1 2x62
      - series: 'alertmanager_cluster_refresh_join_failed_total{instance="a"}'
        values: 0x4 4 8 8 12 16x61
    alert_rule_test:
      - eval_time: 16m
        alertname: CampanaMemberMissing
        exp_alerts: []
      - eval_time: 20m
        alertname: CampanaMemberMissing
        exp_alerts: []
      - eval_time: 1h
        alertname: CampanaMemberMissing
        exp_alerts: []
  - name: A pod that stays pending is missing after its peers have forgotten it
    interval: 1m
    input_series:
      - series: 'alertmanager_cluster_members{instance="a"}'
        values: 3x4 2x480
      - series: 'alertmanager_cluster_failed_peers{instance="a"}'
        values: 0x4 1x5 0x474
      - series: 'alertmanager_cluster_refresh_join_failed_total{instance="a"}'
        values: 0x4 4+4x480
    alert_rule_test:
      - eval_time: 14m
        alertname: CampanaMemberMissing
        exp_alerts: []
      - eval_time: 15m
        alertname: CampanaMemberMissing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: a has an unreachable or unsynchronized peer
              description: Compare `campanactl cluster show` with the --cluster.peer flags.
      - eval_time: 8h
        alertname: CampanaMemberMissing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: a has an unreachable or unsynchronized peer
              description: Compare `campanactl cluster show` with the --cluster.peer flags.
  - name: A member that no --cluster.peer names is missing until it returns
    interval: 1m
    input_series:
      - series: 'alertmanager_cluster_members{instance="a"}'
        values: 3x4 2x24 3x5
      - series: 'alertmanager_cluster_failed_peers{instance="a"}'
        values: 0x4 1x24 0x5
      - series: 'alertmanager_cluster_refresh_join_failed_total{instance="a"}'
        values: 0x35
    alert_rule_test:
      - eval_time: 14m
        alertname: CampanaMemberMissing
        exp_alerts: []
      - eval_time: 15m
        alertname: CampanaMemberMissing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: a has an unreachable or unsynchronized peer
              description: Compare `campanactl cluster show` with the --cluster.peer flags.
      - eval_time: 30m
        alertname: CampanaMemberMissing
        exp_alerts: []
  - name: A member whose state does not arrive is missing
    interval: 1m
    input_series:
      - series: 'alertmanager_cluster_members{instance="a"}'
        values: 3x15
      - series: 'alertmanager_cluster_failed_peers{instance="a"}'
        values: 0x15
      - series: 'alertmanager_cluster_refresh_join_failed_total{instance="a"}'
        values: 0x15
      - series: 'campana_cluster_states_missing{instance="a"}'
        values: 1x15
    alert_rule_test:
      - eval_time: 9m
        alertname: CampanaMemberMissing
        exp_alerts: []
      - eval_time: 10m
        alertname: CampanaMemberMissing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: a has an unreachable or unsynchronized peer
              description: Compare `campanactl cluster show` with the --cluster.peer flags.
  - name: A clock that is more than 30 s ahead or behind is reported
    interval: 1m
    input_series:
      - series: 'campana_cluster_clock_offset_seconds{instance="a", peer="b"}'
        values: -120x20
      - series: 'campana_cluster_clock_offset_seconds{instance="a", peer="c"}'
        values: 25x20
    alert_rule_test:
      - eval_time: 14m
        alertname: CampanaClockDiffers
        exp_alerts: []
      - eval_time: 15m
        alertname: CampanaClockDiffers
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, peer: b}
            exp_annotations:
              summary: The clocks of a and b differ by 2m 0s
              description: A wrong clock causes false or missed pages. Check the time synchronization of both hosts.
  - name: Installations in two namespaces are not compared
    interval: 1m
    input_series:
      - series: 'campana_heartbeat_missing{namespace="staging", job="campana", instance="a", heartbeat="backup"}'
        values: 1x20
      - series: 'campana_heartbeat_missing{namespace="production", job="campana", instance="b", heartbeat="backup"}'
        values: 0x20
    alert_rule_test:
      - eval_time: 15m
        alertname: CampanaHeartbeatDiffers
        exp_alerts: []
  - name: two clusters have separate alerts
    interval: 1m
    input_series:
      - series: 'campana_receiver_failing{job="eu"}'
        values: 1x20
      - series: 'campana_receiver_failing{job="us"}'
        values: 1x20
      - series: 'campana_receiver_oldest_untold_seconds{job="eu"}'
        values: 1000x20
      - series: 'campana_receiver_oldest_untold_seconds{job="us"}'
        values: 1000x20
      - series: 'campana_escalation_exhausted_alerts{job="eu"}'
        values: 1x20
      - series: 'campana_escalation_exhausted_alerts{job="us"}'
        values: 1x20
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{job="eu"}', value: 3}
          - {labels: '{job="us"}', value: 3}
