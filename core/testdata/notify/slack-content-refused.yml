#! answer 400 invalid_attachments
#! answer 200 ok
#! after 1
#! answer 200 {"ok":false,"error":"msg_too_long"}
#! header content-type application/json
#! answer 200 {"ok":false,"error":"msg_too_long"}
#! header content-type application/json
route: {receiver: x}
receivers:
- name: x
  slack_configs: [{api_url: 'http://h/', title: t, title_link: '', fallback: ''}]
