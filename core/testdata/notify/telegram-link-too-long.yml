#! answer 200 {"ok":true}
route: {receiver: x}
receivers:
- name: x
  telegram_configs:
  - {bot_token: s3cret, chat_id: 1, message: '<b>Down</b> <a href="http://h.example/{{ range 950 }}0123456789{{ end }}">graph</a> <a href="http://h.example/">runbook</a>'}
  - {bot_token: s3cret, chat_id: 1, parse_mode: Markdown, message: '*Down* [graph](http://h.example/{{ range 950 }}0123456789{{ end }}) [runbook](http://h.example/)'}
  - {bot_token: s3cret, chat_id: 1, parse_mode: MarkdownV2, message: '*Down* [graph](http://h.example/{{ range 950 }}0123456789{{ end }}) [runbook](http://h.example/)'}
