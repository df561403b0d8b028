#! answer 400 {"ok":false,"error_code":400,"description":"Bad Request: ENTITIES_TOO_LONG"}
#! answer 200 {"ok":true}
route: {receiver: x}
receivers:
- name: x
  telegram_configs:
  - {bot_token: s3cret, chat_id: 1, message: 'Down <a href="http://h.example/">graph</a>'}
