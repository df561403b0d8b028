#! firing Down
#! answer 400 msg_too_long
#! answer 200 ok
route: {receiver: x}
receivers:
- name: x
  slack_configs: [{api_url: 'http://slack/x', text: 'Long <{{ .AcknowledgeURL }}|Take it>'}]
