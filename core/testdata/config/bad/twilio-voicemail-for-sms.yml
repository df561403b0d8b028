route: {receiver: a}
receivers:
- name: a
  twilio_configs:
  - {account_sid: AC1, auth_token: t, from: '+15555550100', to: ['+15555550101'], detect_voicemail: true}
