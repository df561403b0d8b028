# The routing of a kube-prometheus installation: critical alerts page a rotation, and one receiver fails.
global: {resolve_timeout: 1h}
route:
  receiver: chat
  group_by: [namespace]
  group_wait: 1s
  group_interval: 2s
  routes:
    - {receiver: 'null', matchers: [alertname="Watchdog"]}
    - {receiver: chat, matchers: [severity="info"], active_time_intervals: [office]}
    - {receiver: tickets, matchers: [alertname="TargetDown"]}
    - {receiver: db-duty, matchers: [severity="critical", namespace=~"postgres|kafka"]}
    - {receiver: shop-duty, matchers: [severity="critical", namespace=~"checkout|payments"]}
    - {receiver: platform-duty, matchers: [severity="critical"]}
receivers:
  - name: 'null'
  - {name: chat, log_configs: [{send_resolved: true}]}
  - {name: tickets, webhook_configs: [{url: 'http://127.0.0.1:9/tickets'}]}
inhibit_rules:
  - source_matchers: [alertname="KubeNodeNotReady"]
    target_matchers: [alertname="KubeletTooManyPods"]
    equal: [node]
time_intervals:
  - {name: office, time_intervals: [{years: ['1999']}]}
