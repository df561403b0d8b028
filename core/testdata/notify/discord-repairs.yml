#! told {"labels":{"alertname":"Down","instance":"a"},"annotations":{"summary":"a is down"}}
#! told {"labels":{"alertname":"Down","instance":"b"},"annotations":{"summary":"b is down"}}
route: {receiver: x}
receivers:
- name: x
  discord_configs:
  - {webhook_url: 'http://h/', title: '{{ .CommonAnnotations.summary }}', message: '{{ .CommonAnnotations.summary }}', username: Discord bot, avatar_url: logo.png}
  - {webhook_url: 'http://h/', title: '', message: '', content: only this}
