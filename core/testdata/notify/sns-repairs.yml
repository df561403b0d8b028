#! told {"labels":{"alertname":"Down","instance":"a"},"annotations":{"summary":"a is down"}}
#! told {"labels":{"alertname":"Down","instance":"b"},"annotations":{"summary":"b is down"}}
route: {receiver: x}
receivers:
- name: x
  sns_configs:
  - {topic_arn: t, sigv4: {region: eu-west-1, access_key: a, secret_key: s}, message: '{{ .CommonAnnotations.summary }}', subject: "a\nb", attributes: {team: '{{ .CommonLabels.team }}', a b: c, AWS.SNS.SMS.SMSType: Transactional}}
  - {topic_arn: '{{ .CommonLabels.topic }}', target_arn: u, phone_number: '+15550100', sigv4: {region: eu-west-1, access_key: a, secret_key: s}, message: m, subject: s}
