#! answer 200 Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error 413 with ContextId x
#! after 1
#! answer 200 Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error 429
#! after 1
#! answer 200 Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error 502
#! after 1
#! answer 200 Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error 412
#! after 1
#! answer 200 Webhook message delivery failed with error: timeout
#! after 1
#! answer 200 1
route: {receiver: x}
receivers:
- name: x
  msteams_configs: [{webhook_url: 'http://h/', title: t, summary: s, text: x}]
