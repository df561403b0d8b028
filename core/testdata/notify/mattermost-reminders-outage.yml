#! firing Down
#! answer 500 {"id":"web.incoming_webhook.general.app_error"}
#! answer 500 {"id":"web.incoming_webhook.general.app_error"}
route: {receiver: x}
receivers:
- name: x
  mattermost_configs:
  - {webhook_url: 'http://mm/x', priority: {priority: urgent, persistent_notifications: true}}
