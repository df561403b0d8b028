#! answer 200 {"success":true}
#! header content-type application/json
#! after 1
#! answer 200 {"result":"success","msg":""}
#! header content-type application/json
#! after 1
#! answer 200 {"ok":true}
#! after 1
#! answer 200 OK
#! header content-type application/json
#! after 1
#! answer 200 {"success":false,"error":"no such room"}
#! header content-type application/json
#! after 1
#! answer 200 {"ok":false,"success":true,"error":"no"}
#! header content-type application/json
#! after 1
#! answer 200 <html>
route: {receiver: x}
receivers:
- name: x
  slack_configs: [{api_url: 'http://h/', title: t, title_link: '', fallback: ''}]
