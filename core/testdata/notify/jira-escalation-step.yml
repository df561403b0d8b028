#! step 1
#! answer 200 {"issues":[{"key":"A-1","fields":{"status":{"statusCategory":{"key":"new"}}}}]}
route: {receiver: x}
receivers:
- name: x
  jira_configs: [{api_url: 'http://jira/rest/api/2', project: A, issue_type: Bug, description: d}]
