#! resolved A
#! answer 200 {"issues":[]}
#! header x-seraph-loginreason AUTHENTICATED_FAILED
#! after 1
#! answer 200 {"issues":[]}
#! header x-seraph-loginreason OUT, AUTHENTICATION_DENIED
#! after 1
#! answer 200 {"issues":[]}
#! header x-seraph-loginreason OK
route: {receiver: x}
receivers:
- name: x
  jira_configs:
  - {api_url: 'https://a.atlassian.net/rest/api/2', project: P, issue_type: Bug, summary: s, description: d, priority: '', resolve_transition: Close}
