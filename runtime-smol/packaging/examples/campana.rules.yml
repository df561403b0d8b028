# Alerting rules for campana itself. They complement the Alertmanager mixin, which works unchanged.
# Aggregations keep namespace and pod, which exist only in Kubernetes.
groups:
  - name: campana
    rules:
      - alert: CampanaReceiverFails
        expr: max by (namespace, job, receiver_name, integration) (campana_receiver_failing) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.receiver_name }} is unreachable through {{ $labels.integration }}"
          description: Notifications are being retried. Run `campanactl receiver show` for the error.
      - alert: CampanaNotificationsWait
        expr: max by (namespace, job, receiver_name, integration) (campana_receiver_oldest_untold_seconds) > 900
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.receiver_name }} has had a notification pending for {{ $value | humanizeDuration }}"
      - alert: CampanaAlertsAbandoned
        expr: sum by (namespace, job, pod, instance, integration) (increase(campana_notification_alerts_abandoned_total[10m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} abandoned alerts that were due for {{ $labels.integration }}"
          description: They will never be delivered. Search the log for "Notification abandoned".
      - alert: CampanaPostsRefused
        expr: sum by (namespace, job, pod, instance, code) (increase(campana_posts_refused_total[5m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses incoming alerts with status {{ $labels.code }}"
          description: The log has the reason. For 401 and 403, check the sender's token and grant.
      - alert: CampanaEscalationUnanswered
        expr: max by (namespace, job) (campana_escalation_exhausted_alerts) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Alerts that are unacknowledged after their last escalation step: {{ $value }}"
          description: Route this alert to a receiver that no escalation names.
      - alert: CampanaCannotWrite
        expr: campana_journal_healthy == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its journal to disk"
          description: Posting alerts and silences returns 503. A restart would lose recent changes.
      - alert: CampanaDiskNearlyFull
        expr: |
          campana_storage_free_bytes < campana_storage_reserve_bytes
            + clamp_min(campana_journal_size_limit_bytes - campana_journal_size_bytes, 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has only {{ $value | humanize1024 }}B of free disk space"
          description: Enlarge the volume. Otherwise history is deleted, and then writes fail.
      - alert: CampanaJournalTooLarge
        expr: campana_journal_size_bytes > 2 * campana_journal_size_limit_bytes
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a journal of {{ $value | humanize1024 }}B"
          description: Checkpoints fail or cannot keep up. Check the log and the disk.
      - alert: CampanaConfigurationNotLoaded
        expr: alertmanager_config_last_reload_successful == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} failed to reload; the previous configuration is still active"
      - alert: CampanaEntriesSkipped
        expr: max by (namespace, job) (campana_config_skipped_entries) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Optional entries of the extensions file that are skipped: {{ $value }}"
          description: The main file lacks their receivers. The log names them. Restore the receivers or remove the entries.
      - alert: CampanaTemplatesFail
        expr: campana_config_broken_templates > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has broken templates: {{ $value }}"
          description: The fallback message is sent instead. `campanactl check-config` lists the templates.
      - alert: CampanaMemberMissing
        # A failed peer may be the old address of a member that is back, so the cluster must also
        # have shrunk. Failed peers are forgotten, but joins of a --cluster.peer keep failing.
        expr: |
          (alertmanager_cluster_failed_peers > 0
            and alertmanager_cluster_members < max_over_time(alertmanager_cluster_members[6h]))
          or increase(alertmanager_cluster_refresh_join_failed_total[3m]) > 0
          or campana_cluster_states_missing > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has an unreachable or unsynchronized peer"
          description: Compare `campanactl cluster show` with the --cluster.peer flags.
      - alert: CampanaClockDiffers
        expr: abs(campana_cluster_clock_offset_seconds) > 30
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of {{ $labels.instance }} and {{ $labels.peer }} differ by {{ $value | humanizeDuration }}"
          description: A wrong clock causes false or missed pages. Check the time synchronization of both hosts.
      - alert: CampanaHeartbeatDiffers
        expr: |
          max by (namespace, job, heartbeat) (campana_heartbeat_missing)
            != min by (namespace, job, heartbeat) (campana_heartbeat_missing)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Heartbeat {{ $labels.heartbeat }} is missing on only some members"
          description: Check that the members reach each other and have the same extensions file.
      - alert: CampanaMaintenanceWindowLong
        expr: max by (namespace, job, window) (campana_maintenance_window_active) == 1
        for: 1d
        labels: {severity: info}
        annotations:
          summary: "Maintenance window {{ $labels.window }} has been active for a day"
          description: If that is not intended, give it `during` or `until` in the extensions file.
      - alert: CampanaDown
        # The Prometheus Operator names a job after its Service, and may also scrape a sidecar in it.
        # A pod without an address is not scraped; CampanaMemberMissing reports it.
        expr: up{job=~"campana|.+-alertmanager|alertmanager-(main|operated)", container!="config-reloader"} == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: This alert may not be delivered. Also set up a dead man's switch.
