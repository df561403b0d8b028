#! told {"labels": {"alertname": "DiskFull", "instance": "db1", "severity": "critical"}, "annotations": {"summary": "The disk is full."}, "endsAt": "2024-01-02T00:00:00Z"}
#! group {"alertname": "DiskFull"}
#! file /url http://bot/send?access_token=t0ken
#! file /secret s3cret
#! secret s3cret
#! answer 200 {"sid":"SM1"}
route: {receiver: x}
receivers:
- name: x
  twilio_configs:
  - {api_url: 'http://twilio/', account_sid: AC1, auth_token: t0ken, from: '+15555550100', to: ['+15555550101']}
  - {api_url: 'http://twilio/', account_sid: AC1, auth_token_file: /secret, from: '+15555550100', to: [+15555550101], mode: call, send_resolved: true, voice: Polly.Amy, language: en-GB}
