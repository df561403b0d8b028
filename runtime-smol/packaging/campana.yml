# campana uses Alertmanager's configuration format. You can replace this file with your alertmanager.yml.
route:
  receiver: log
  group_by: [alertname]

receivers:
  # Writes notifications to the log. Replace it with a real integration.
  - name: log
    log_configs: [{}]
