#! answer 200 <html>Sign in</html>
route: {receiver: x}
receivers:
- name: x
  twilio_configs: [{api_url: 'http://twilio/', account_sid: AC1, auth_token: t0ken, from: f, to: ['+11'], api_key_sid: SK1, message: m}]
