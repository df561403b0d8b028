route: {receiver: x}
receivers:
- name: x
  twilio_configs:
  - {api_url: 'http://twilio/', account_sid: AC1, auth_token: t0ken, from: '+15555550100', to: ['+15555550101']}
  - {api_url: 'http://twilio/', account_sid: AC1, auth_token_file: /secret, from: '+15555550100', to: [+15555550101], mode: call, detect_voicemail: true, voice: Polly.Amy, language: en-GB}
