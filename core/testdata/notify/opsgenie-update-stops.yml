#! reason repeat interval elapsed
#! answer 202 {}
#! answer 500 oops
route: {receiver: x}
receivers:
- name: x
  opsgenie_configs: [{api_key: k, update_alerts: true, message: m, description: d, source: s, api_url: 'http://h.example/'}]
