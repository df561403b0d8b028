#! step 2
#! firing Down
#! answer 200 {"ok":true,"success":true,"errcode":0,"access_token":"a"}
route: {receiver: x}
receivers:
- name: x
  discord_configs: [{webhook_url: 'http://h/'}]
  mattermost_configs: [{webhook_url: 'http://h/'}]
  msteams_configs: [{webhook_url: 'http://h/'}]
  msteamsv2_configs: [{webhook_url: 'http://h/'}]
  rocketchat_configs: [{token: t, token_id: i, channel: c}]
  telegram_configs: [{bot_token: t, chat_id: 1}]
  webex_configs: [{room_id: r, http_config: {authorization: {credentials: c}}}]
  wechat_configs: [{api_secret: s, corp_id: c, to_user: u}]
