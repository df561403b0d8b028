#! firing A
#! firing B
#! firing C
#! firing Z
#! new Z
#! answer 200 {"ok":true,"sid":"SM1"}
route: {receiver: x}
receivers:
- name: x
  pushover_configs: [{user_key: u, token: t, message: '{{ range .Alerts }}{{ printf "%0400d" 0 }}{{ .Labels.alertname }}{{ end }} total={{ len .Alerts.Firing }}'}]
  telegram_configs: [{bot_token: t, chat_id: 1, message: '{{ range .Alerts }}{{ printf "%02100d" 0 }}{{ .Labels.alertname }}{{ end }} total={{ len .Alerts.Firing }}'}]
  twilio_configs: [{api_url: 'http://twilio/', account_sid: AC1, auth_token: t0ken, from: f, to: ['+11'], message: '{{ range .Alerts }}{{ printf "%0900d" 0 }}{{ .Labels.alertname }}{{ end }} total={{ len .Alerts.Firing }}'}]
  webhook_configs: [{url: 'http://h/', max_alerts: 1}]
