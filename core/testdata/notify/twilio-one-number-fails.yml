#! answer 400 {}
#! broken connection reset
#! answer 201 {"sid":"SM1"}
#! answer 503 {}
#! broken connection reset
#! answer 503 {}
#! answer 201 {"sid":"SM1"}
#! answer 503 {}
#! answer 201 {"sid":"SM1"}
#! after 1
#! after 1
#! after 1
route: {receiver: x}
receivers:
- name: x
  twilio_configs:
  - {api_url: 'http://twilio/', account_sid: AC1, auth_token: t0ken, from: '+15555550100', to: ['+11', '+12', '+13', '+14'], message: m}
