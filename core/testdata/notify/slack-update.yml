#! answer 200 {"ok":true,"ts":"17.5","channel":"C0FFEE"}
#! header content-type application/json
#! after 1
#! answer 200 {"ok":true,"ts":"17.5","channel":"C0FFEE"}
#! header content-type application/json
#! after 1
#! answer 200 {"ok":false,"error":"is_archived"}
#! header content-type application/json
#! secret xoxb-s3cret
#! answer 200 {"ok":true,"ts":"19.5","channel":"C2"}
#! header content-type application/json
route: {receiver: x}
receivers:
- name: x
  slack_configs: [{app_token: xoxb-s3cret, channel: "#c", update_message: true, title: '{{ .Status }}', username: u, title_link: '', fallback: '', color: ''}]
