#! told {"labels":{"alertname":"Down","instance":"a"},"annotations":{"summary":"a is down"}}
#! told {"labels":{"alertname":"Down","instance":"b"},"annotations":{"summary":"b is down"}}
#! answer 200 {"ok":true}
route: {receiver: x}
receivers:
- name: x
  telegram_configs:
  - {bot_token: t, chat_id: 1, message: '{{ .CommonAnnotations.summary }}'}
  - {bot_token: t, chat_id: 1, message: '<b>{{ .CommonAnnotations.summary }}</b> '}
  - {bot_token: t, chat_id: 1, message: '*{{ .CommonAnnotations.summary }}*', parse_mode: MarkdownV2}
