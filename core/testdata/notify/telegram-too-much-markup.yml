#! firing A
#! firing B
#! answer 200 {"ok":true}
route: {receiver: x}
receivers:
- name: x
  telegram_configs:
  - {bot_token: s3cret, chat_id: 1, message: 'Down{{ range 5000 }}<b></b>{{ end }}'}
  - {bot_token: s3cret, chat_id: 1, parse_mode: HTML, message: '{{ range .Alerts }}{{ .Labels.alertname }}{{ if eq .Labels.alertname "B" }}{{ range 5000 }}<b></b>{{ end }}{{ end }}{{ end }}'}
  - {bot_token: s3cret, chat_id: 1, parse_mode: MarkdownV2, message: '{{ range .Alerts }}{{ .Labels.alertname }}{{ if eq .Labels.alertname "B" }}{{ range 5000 }}*_~~_*_{{ end }}{{ end }}{{ end }}'}
