#! told {"labels":{"alertname":"Down","instance":"a"},"annotations":{"summary":"a is down"}}
#! told {"labels":{"alertname":"Down","instance":"b"},"annotations":{"summary":"b is down"}}
route: {receiver: x}
receivers:
- name: x
  opsgenie_configs:
  - api_key: k
    message: '{{ .CommonAnnotations.summary }}'
    description: d
    priority: high
    responders: [{name: '{{ .CommonLabels.team }}', type: team}, {name: a, type: '{{ "group" }}'}, {name: b, type: team}]
  - {api_key: k, message: m, description: d, priority: "p2\n"}
