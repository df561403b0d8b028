#! answer 400 {"error":"invalid actions, avatar_url, sound; thread not found"}
#! answer 200 {"code":0,"errcode":0,"event":"message","event_id":"e","ok":true}
route: {receiver: x}
receivers:
- name: x
  dingtalk_configs: [{webhook_url: 'http://h/', message: m, mention_all: true}]
  discord_configs: [{webhook_url: 'http://h/', message: m, avatar_url: 'http://a/'}]
  feishu_configs: [{webhook_url: 'http://h/', message: m, mention_user_ids: [gone]}, {webhook_url: 'http://h/', message: m}]
  matrix_configs: [{api_url: 'http://h/', access_token: t0ken, room_id: '!r', message: m, mention_all: true}]
  ntfy_configs: [{api_url: 'http://h/', topic: alerts, message: m, priority: min}]
  pushover_configs: [{user_key: u, token: t0ken, message: m, sound: x}]
  telegram_configs: [{bot_token: t0ken, chat_id: 1, message: m, message_thread_id: 5}]
