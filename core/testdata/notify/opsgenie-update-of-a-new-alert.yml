#! answer 202 {}
#! answer 503 busy
#! broken connection reset
route: {receiver: x}
receivers:
- name: x
  opsgenie_configs:
  - {api_key: k, update_alerts: true, message: m, description: d, source: s, api_url: 'http://h.example/'}
