#! firing A0
#! firing A1
#! firing A2
#! firing A3
#! firing A4
#! firing A5
#! answer 201 {"sid":"SM1"}
route: {receiver: x}
receivers:
- name: x
  twilio_configs:
  - {api_url: 'http://twilio/', account_sid: AC1, auth_token: t0ken, from: '+15555550100', to: ['+15555550101']}
  - {api_url: 'http://twilio/', account_sid: AC1, auth_token: t0ken, from: '+15555550100', to: ['+15555550101'], mode: call}
