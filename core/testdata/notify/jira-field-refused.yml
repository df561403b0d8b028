#! answer 200 {"issues":[]}
#! answer 400 {"errors":{"customfield_1":"Option is not valid","labels":"Too long","priority":"Not on the screen"}}
#! answer 201 {}
#! after 1
#! answer 200 {"issues":[]}
#! answer 400 {"errors":{"customfield_1":"Option is not valid","labels":"Too long","priority":"Not on the screen"}}
#! answer 400 {"errors":{"customfield_1":"Option is not valid","labels":"Too long","priority":"Not on the screen"}}
#! after 1
#! answer 200 {"issues":[]}
#! answer 400 {"errors":{"security":"Not valid"}}
route: {receiver: x}
receivers:
- name: x
  jira_configs:
  - {api_url: 'http://h/rest/api/2', project: P, issue_type: Bug, description: d, summary: s, priority: High, labels: [l], fields: {customfield_1: a, customfield_2: b, security: {id: x}}}
