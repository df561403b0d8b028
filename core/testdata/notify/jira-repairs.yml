#! told {"labels":{"alertname":"Down","instance":"a"},"annotations":{"summary":"a is down"}}
#! told {"labels":{"alertname":"Down","instance":"b"},"annotations":{"summary":"b is down"}}
#! answer 200 {"issues":[]}
#! answer 201 {}
route: {receiver: x}
receivers:
- name: x
  jira_configs:
  - {api_url: 'http://h/rest/api/2', project: P, issue_type: Bug, description: d, summary: "It is\r\n down\n", labels: [two words, '{{ .CommonLabels.none }}']}
  - {api_url: 'http://h/rest/api/2', project: P, issue_type: Bug, description: d, summary: '{{ .CommonAnnotations.summary }}'}
