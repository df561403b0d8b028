#! reason repeat interval elapsed
#! answer 202 {}
#! answer 404 no such path
#! answer 501 not implemented
route: {receiver: x}
receivers:
- name: x
  opsgenie_configs:
  - {api_key: k, update_alerts: true, message: m, description: d, source: s, api_url: 'http://h.example/'}
