#! step 2
#! stored threadTs 1.5
#! stored channelId C1
#! answer 200 {"ok":true,"ts":"2.5","channel":"C1"}
route: {receiver: x}
receivers:
- name: x
  slack_configs: [{app_token: t, channel: c, update_message: true, post_updates_to_thread: true}]
  email_configs: [{smarthost: 'h:25', from: a@h, to: b@h, threading: {enabled: true, thread_by_date: none}}]
