#! stored threadTs 1.0
#! stored channelId C1
#! answer 200 {"ok":true,"ts":"1.0","channel":"C1"}
#! header content-type application/json
#! answer 200 {"ok":false,"error":"restricted_action_thread_locked"}
#! header content-type application/json
#! answer 200 {"ok":true,"ts":"2.0","channel":"C2"}
#! header content-type application/json
#! after 1
#! answer 200 {"ok":false,"error":"is_inactive"}
#! header content-type application/json
#! answer 200 {"ok":false,"error":"is_archived"}
#! header content-type application/json
route: {receiver: x}
receivers:
- name: x
  slack_configs:
  - {app_token: xoxb-s3cret, channel: '#c', title: t, username: u, title_link: '', fallback: '', color: '', update_message: true, post_updates_to_thread: true}
