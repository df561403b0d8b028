#! answer 200 {"success":true}
route: {receiver: x}
receivers:
- name: x
  rocketchat_configs: [{token: t, token_id: i, title_link: wiki/down, fields: [{title: Team, value: '{{ .CommonLabels.team }}'}]}]
