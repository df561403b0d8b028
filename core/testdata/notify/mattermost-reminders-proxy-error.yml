#! firing Down
#! answer 500 upstream failed
route: {receiver: x}
receivers:
- name: x
  mattermost_configs:
  - {webhook_url: 'http://mm/x', priority: {priority: urgent, persistent_notifications: true}}
