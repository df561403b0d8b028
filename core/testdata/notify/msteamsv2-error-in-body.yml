#! answer 200 Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error 429
route: {receiver: x}
receivers:
- name: x
  msteamsv2_configs: [{webhook_url: 'http://h/', title: t, text: x}]
