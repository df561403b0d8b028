#! told {"labels":{"alertname":"Down","instance":"a"},"annotations":{"summary":"a is down"}}
#! told {"labels":{"alertname":"Down","instance":"b"},"annotations":{"summary":"b is down"}}
route: {receiver: x}
receivers:
- name: x
  pagerduty_configs:
  - routing_key: k
    description: '{{ .CommonAnnotations.summary }}'
    source: '{{ .CommonLabels.instance }}'
    images: [{src: 'http://h/a.png'}, {src: 'https://h/b.png'}]
    details: {firing: '', resolved: ''}
