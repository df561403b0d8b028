#! answer 200 {"issues":[]}
#! answer 201 {"id":"10001","key":"P-1"}
#! after 1
#! answer 200 {"issues":[{"id":"10001","key":"P-1"}]}
#! answer 204
route: {receiver: x}
receivers:
- name: x
  jira_configs:
  - {api_url: 'https://a.atlassian.net/rest/api/2', project: P, issue_type: Bug, summary: s, description: d, priority: '', resolve_transition: Close}
