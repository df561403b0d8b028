#! answer 200 {"event":"message","message":"{\"topic\":\"alerts\"}"}
route: {receiver: x}
receivers:
- name: x
  ntfy_configs: [{api_url: 'http://h/alerts', topic: alerts}]
