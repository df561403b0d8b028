# A commented example. `campanactl check-config alertmanager.yml` validates it, and
# `campanactl config routes test --config.file=alertmanager.yml team=db severity=page` shows an alert's receivers.

global:
  # An alert without endsAt resolves if it is not updated for this long. Prometheus always sets endsAt.
  resolve_timeout: 5m
  smtp_smarthost: smtp.example.com:587
  smtp_from: alerts@example.com
  # Secrets can be stored in files, which are read for each notification.
  smtp_auth_username: alerts@example.com
  smtp_auth_password_file: /etc/campana/smtp-password

route:
  # The default receiver, for alerts that match no child route.
  receiver: chat
  # Alerts with the same values for these labels share one notification.
  group_by: [alertname, cluster]
  # How long a new group waits for more alerts before its first notification.
  group_wait: 30s
  # How long to wait before notifying about changes to the group.
  group_interval: 5m
  # How long to wait before repeating an unchanged notification.
  repeat_interval: 4h
  routes:
    # Matching stops at the first matching route, unless it sets `continue: true`.
    - matchers: [severity="page"]
      receiver: on-call
      group_wait: 10s
    - matchers: [team="db", severity!="info"]
      receiver: db-team
      # Muted at night. Alerts that are still firing in the morning are sent then.
      mute_time_intervals: [nights]

inhibit_rules:
  # While a cluster is down, mute its alerts that do not page.
  - source_matchers: [alertname="ClusterDown"]
    target_matchers: [severity!="page"]
    equal: [cluster]

time_intervals:
  - name: nights
    time_intervals:
      - times: [{start_time: "22:00", end_time: "24:00"}, {start_time: "00:00", end_time: "07:00"}]
        location: Europe/Berlin

receivers:
  - name: chat
    slack_configs:
      - api_url_file: /etc/campana/slack-url
        channel: "#alerts"
  - name: on-call
    pagerduty_configs:
      - routing_key_file: /etc/campana/pagerduty-key
    # campana only: notify the fallback receiver if PagerDuty is unreachable for five minutes.
    on_failure: {receiver: phone, after: 5m}
  - name: phone
    webhook_configs:
      - url_file: /etc/campana/phone-url
  - name: db-team
    email_configs:
      - to: db@example.com
