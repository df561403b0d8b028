#! answer 200 {"status":1}
#! after 1
#! answer 200 {"status":0,"errors":["no"]}
route: {receiver: x}
receivers:
- name: x
  pushover_configs: [{user_key: u, token: t, message: ' ', priority: high, retry: 5s, expire: 24h}]
