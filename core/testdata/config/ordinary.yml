# Ordinary configurations, as people write them. A document gets no advice and no warning unless its
# first line says which: `#! TEXT` must be in one, and nothing else may be said.
---
route: {receiver: default}
receivers: [{name: default}]
---
global:
  resolve_timeout: 5m
route:
  group_by: ['alertname']
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 1h
  receiver: 'web.hook'
receivers:
  - name: 'web.hook'
    webhook_configs:
      - url: 'http://127.0.0.1:5001/'
inhibit_rules:
  - source_match:
      severity: 'critical'
    target_match:
      severity: 'warning'
    equal: ['alertname', 'dev', 'instance']
---
global:
  smtp_smarthost: 'localhost:25'
  smtp_from: 'alertmanager@example.org'
route:
  group_by: ['alertname', 'cluster', 'service']
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 3h
  receiver: team-X-mails
  routes:
    - matchers: [service=~"foo1|foo2|baz"]
      receiver: team-X-mails
      routes:
        - matchers: [severity="critical"]
          receiver: team-X-pager
    - matchers: [service="files"]
      receiver: team-Y-mails
      routes:
        - matchers: [severity="critical"]
          receiver: team-Y-pager
inhibit_rules:
  - source_matchers: [severity="critical"]
    target_matchers: [severity="warning"]
    equal: [alertname, cluster, service]
receivers:
  - name: team-X-mails
    email_configs: [{to: 'team-X+alerts@example.org, team-Y+alerts@example.org'}]
  - name: team-X-pager
    pagerduty_configs: [{service_key: abc}]
  - name: team-Y-mails
    email_configs: [{to: 'team-Y+alerts@example.org'}]
  - name: team-Y-pager
    pagerduty_configs: [{routing_key: def}]
---
global:
  slack_api_url: https://hooks.slack.com/services/T0/B0/x
route:
  receiver: slack
  group_by: [alertname, job]
receivers:
  - name: slack
    slack_configs:
      - channel: '#alerts'
        send_resolved: true
        title: '[{{ .Status | toUpper }}{{ if eq .Status "firing" }}:{{ .Alerts.Firing | len }}{{ end }}] {{ .CommonLabels.alertname }}'
        text: >-
          {{ range .Alerts }}*Alert:* {{ .Annotations.title }}{{ if .Labels.severity }} - `{{ .Labels.severity }}`{{ end }}
          {{ range .Labels.SortedPairs }} • *{{ .Name }}:* `{{ .Value }}`
          {{ end }}{{ end }}
---
route: {receiver: slack}
receivers:
  - name: slack
    slack_configs:
      - api_url: https://hooks.slack.com/services/T0/B0/x
        channel: '#alerts'
        title: '{{ (index .Alerts 0).Labels.alertname }}'
        text: '{{ (index .Alerts 0).Annotations.description }}'
---
global: {slack_api_url: 'https://hooks.slack.com/services/T0/B0/x'}
route: {receiver: slack}
receivers:
  - name: slack
    slack_configs:
      - channel: '{{ if eq .CommonLabels.severity "critical" }}#oncall{{ else }}#alerts{{ end }}'
        color: '{{ if eq .Status "firing" }}danger{{ else }}good{{ end }}'
        actions:
          - {type: button, text: 'Runbook :green_book:', url: '{{ (index .Alerts 0).Annotations.runbook_url }}'}
          - {type: button, text: 'Silence', url: '{{ .ExternalURL }}/#/silences/new'}
---
route: {receiver: slack}
receivers:
  - name: slack
    slack_configs:
      - api_url: https://slack.com/api/chat.postMessage
        http_config: {authorization: {credentials: xoxb-1}}
        channel: alerts
        update_message: true
---
route: {receiver: slack}
receivers:
  - name: slack
    slack_configs: [{app_token: xoxb-1, channel: alerts, post_updates_to_thread: true}]
---
#! is parsed as a YAML comment, so channel is empty
route: {receiver: slack}
receivers:
  - name: slack
    slack_configs:
      - api_url: https://hooks.slack.com/services/T0/B0/x
        channel: #db-alerts
---
global:
  pagerduty_url: https://events.pagerduty.com/v2/enqueue
route:
  receiver: pd
  group_by: [alertname, cluster]
  repeat_interval: 4h
receivers:
  - name: pd
    pagerduty_configs:
      - routing_key: 0123456789abcdef0123456789abcdef
        severity: '{{ if .CommonLabels.severity }}{{ .CommonLabels.severity | toLower }}{{ else }}critical{{ end }}'
        description: '{{ .CommonAnnotations.summary }}'
        details:
          firing: '{{ template "pagerduty.default.instances" .Alerts.Firing }}'
          cluster: '{{ .CommonLabels.cluster }}'
---
#! Opsgenie shuts down on 5 April 2027
route:
  receiver: 'null'
  routes:
    - {receiver: 'null', matchers: [alertname="Watchdog"]}
    - {receiver: opsgenie, matchers: [severity=~"critical|warning"]}
receivers:
  - name: 'null'
  - name: opsgenie
    opsgenie_configs:
      - api_key: abc
        responders: [{name: ops, type: team}]
        priority: '{{ if eq .CommonLabels.severity "critical" }}P1{{ else }}P3{{ end }}'
        tags: '{{ .CommonLabels.team }},{{ .CommonLabels.env }}'
---
#! Opsgenie shuts down on 5 April 2027
global: {opsgenie_api_key: abc}
route: {receiver: opsgenie}
receivers: [{name: opsgenie, opsgenie_configs: [{update_alerts: true, details: {k: v}}]}]
---
global: {victorops_api_key: abc}
route: {receiver: vo}
receivers: [{name: vo, victorops_configs: [{routing_key: ops, state_message: '{{ .CommonAnnotations.summary }}'}]}]
---
route: {receiver: telegram}
receivers:
  - name: telegram
    telegram_configs:
      - bot_token: '1:a'
        chat_id: -100123
        parse_mode: HTML
        message: '{{ range .Alerts }}<b>{{ .Labels.alertname }}</b> {{ .Annotations.summary }}{{ "\n" }}{{ end }}'
---
route: {receiver: telegram}
receivers: [{name: telegram, telegram_configs: [{bot_token: '1:a', chat_id: 5, message_thread_id: 7, parse_mode: ''}]}]
---
route: {receiver: discord}
receivers: [{name: discord, discord_configs: [{webhook_url: 'https://discord.com/api/webhooks/1/a', title: '{{ .CommonLabels.alertname }}'}]}]
---
#! Microsoft has retired Teams connectors
route: {receiver: teams}
receivers: [{name: teams, msteams_configs: [{webhook_url: 'https://x.webhook.office.com/webhookb2/a'}]}]
---
route: {receiver: teams}
receivers: [{name: teams, msteamsv2_configs: [{webhook_url: 'https://x.api.powerplatform.com/workflows/a', send_resolved: true}]}]
---
route: {receiver: webex}
receivers: [{name: webex, webex_configs: [{room_id: r, http_config: {authorization: {credentials: t}}}]}]
---
route: {receiver: pushover}
receivers: [{name: pushover, pushover_configs: [{user_key: u, token: t, priority: '{{ if eq .Status "firing" }}2{{ else }}0{{ end }}', retry: 1m, expire: 1h}]}]
---
route: {receiver: sns}
receivers:
  - name: sns
    sns_configs: [{topic_arn: 'arn:aws:sns:eu-central-1:1:alerts', sigv4: {region: eu-central-1}, subject: '{{ .CommonLabels.alertname }}'}]
---
global: {wechat_api_secret: s, wechat_api_corp_id: c}
route: {receiver: wechat}
receivers: [{name: wechat, wechat_configs: [{to_party: '1', agent_id: '1000002'}]}]
---
route: {receiver: jira}
receivers:
  - name: jira
    jira_configs:
      - api_url: https://jira.example.org/rest/api/2/
        project: OPS
        issue_type: Bug
        labels: [alertmanager, '{{ .CommonLabels.severity }}']
        priority: '{{ template "jira.default.priority" . }}'
        http_config: {basic_auth: {username: u, password: p}}
---
route: {receiver: rocket}
receivers: [{name: rocket, rocketchat_configs: [{api_url: 'https://chat.example.org', token: t, token_id: i, channel: '#ops'}]}]
---
route: {receiver: mattermost}
receivers: [{name: mattermost, mattermost_configs: [{webhook_url: 'https://mm.example.org/hooks/x', channel: ops}]}]
---
route: {receiver: incident}
receivers: [{name: incident, incidentio_configs: [{url: 'https://api.incident.io/v2/alert_events/alertmanager/x', alert_source_token: t, metadata: {team: '{{ .CommonLabels.team }}'}}]}]
---
global:
  smtp_smarthost: smtp.gmail.com:587
  smtp_from: alerts@example.org
  smtp_auth_username: alerts@example.org
  smtp_auth_password: secret
route: {receiver: mail}
receivers:
  - name: mail
    email_configs:
      - to: ops@example.org
        headers: {Subject: '[{{ .Status }}] {{ .CommonLabels.alertname }}'}
        html: '{{ template "email.default.html" . }}'
---
global: {smtp_smarthost: 'mail.example.org:465', smtp_from: 'Alerts <alerts@example.org>'}
route: {receiver: mail}
receivers: [{name: mail, email_configs: [{to: '"Ops, Night" <night@example.org>, day@example.org', require_tls: false}]}]
---
global: {smtp_smarthost: 'localhost:25', smtp_from: a@example.org, smtp_require_tls: false}
route: {receiver: mail}
receivers: [{name: mail, email_configs: [{to: '{{ .CommonLabels.owner }}@example.org', text: '{{ range .Alerts }}{{ .Annotations.summary }}{{ end }}'}]}]
---
#! separate them by commas
global: {smtp_smarthost: 'localhost:25', smtp_from: a@example.org}
route: {receiver: mail}
receivers: [{name: mail, email_configs: [{to: 'a@example.org; b@example.org'}]}]
---
route:
  receiver: ops
  group_by: [...]
receivers: [{name: ops, webhook_configs: [{url: 'http://localhost:8080/', max_alerts: 10}]}]
---
route: {receiver: hook}
receivers:
  - name: hook
    webhook_configs:
      - url: http://localhost:8080/alerts
        http_config:
          basic_auth: {username: u, password: p}
          proxy_url: http://proxy.example.org:3128
          tls_config: {insecure_skip_verify: true}
---
route: {receiver: hook}
receivers:
  - name: hook
    webhook_configs:
      - url: https://hooks.example.org/x
        http_config:
          oauth2: {client_id: i, client_secret: s, token_url: 'https://id.example.org/token', scopes: [alerts]}
---
route: {receiver: hook}
receivers:
  - name: hook
    webhook_configs:
      - url: https://api.example.org/v1/events
        payload:
          text: '{{ .CommonAnnotations.summary }}'
          count: '{{ len .Alerts }}'
          labels: '{{ .CommonLabels | toJson }}'
---
route:
  receiver: a
  routes:
    - {receiver: b, matchers: ['team="db"'], continue: true}
    - {receiver: c, matchers: ['severity="page"']}
    - {receiver: a, matchers: ['team=~"web|api"', 'env!="dev"']}
receivers: [{name: a}, {name: b}, {name: c}]
---
route:
  receiver: a
  routes:
    - receiver: night
      matchers: [severity="warning"]
      mute_time_intervals: [weekends, office]
receivers: [{name: a}, {name: night}]
time_intervals:
  - name: weekends
    time_intervals: [{weekdays: ['saturday:sunday'], location: Europe/Berlin}]
  - name: office
    time_intervals: [{weekdays: ['monday:friday'], times: [{start_time: '09:00', end_time: '17:00'}]}]
---
route:
  receiver: a
  routes: [{receiver: a, matchers: [team="x"], active_time_intervals: [work]}]
receivers: [{name: a}]
time_intervals:
  - name: work
    time_intervals:
      - {days_of_month: ['1:15', '-1'], months: ['january:march', december], years: ['2024:2030']}
---
route: {receiver: a, mute_time_intervals: []}
mute_time_intervals: [{name: maintenance, time_intervals: [{times: [{start_time: '02:00', end_time: '04:00'}]}]}]
receivers: [{name: a}]
---
route: {receiver: a}
receivers: [{name: a}]
inhibit_rules:
  - {source_matchers: [severity="critical"], target_matchers: [severity=~"warning|info"], equal: [namespace, alertname]}
  - {source_matchers: [severity="warning"], target_matchers: [severity="info"], equal: [namespace, alertname]}
  - {source_matchers: [alertname="InfoInhibitor"], target_matchers: [severity="info"], equal: [namespace]}
---
route: {receiver: a}
receivers: [{name: a}]
inhibit_rules:
  - {source_matchers: [alertname="NodeDown"], target_matchers: [alertname=~"Node.*|Disk.*"], equal: [instance]}
---
route: {receiver: a}
receivers: [{name: a}]
inhibit_rules: [{source_match_re: {alertname: '.*Down'}, target_match: {severity: warning}}]
---
#! this route is never reached
route:
  receiver: a
  routes:
    - {receiver: a, matchers: [team=~"db|web"]}
    - {receiver: b, matchers: [team="db", severity="page"]}
receivers: [{name: a}, {name: b}]
---
#! is not used by any route
route: {receiver: a}
receivers: [{name: a}, {name: left-over}]
---
#! is not a multiple of group_interval
route: {receiver: a, group_interval: 5m, repeat_interval: 12m}
receivers: [{name: a}]
---
#! exclude each other
route:
  receiver: a
  routes: [{receiver: b, matchers: [team="db", team="web"]}]
receivers: [{name: a}, {name: b}]
---
#! is not valid here
route:
  receiver: a
  routes: [{receiver: b, matchers: ['severity=“page”']}]
receivers: [{name: a}, {name: b}]
---
#! invalid month
route: {receiver: a}
receivers: [{name: a}]
time_intervals: [{name: odd, time_intervals: [{months: ['13']}]}]
---
templates: ['/etc/alertmanager/templates/*.tmpl']
route: {receiver: slack}
receivers: [{name: slack, slack_configs: [{api_url: 'https://hooks.slack.com/x', channel: ops}]}]
---
route:
  receiver: a
  labels: {team: '{{ .GroupLabels.team }}', runbook: 'https://wiki/{{ routeLabels "team" }}'}
  group_by: [team]
receivers: [{name: a, webhook_configs: [{url: 'http://localhost/'}]}]
---
route:
  receiver: a
  routes:
    - match: {severity: critical}
      receiver: b
    - match_re: {service: ^(foo1|foo2)$}
      receiver: a
receivers: [{name: a}, {name: b}]
---
tracing: {endpoint: 'localhost:4317', insecure: true, sampling_fraction: 0.1}
route: {receiver: a}
receivers: [{name: a}]
---
event_recorder:
  file_outputs: [{name: events, path: /var/log/alertmanager/events.json}]
route: {receiver: a}
receivers: [{name: a}]
---
global:
  http_config: {follow_redirects: false, proxy_from_environment: true}
  resolve_timeout: 10m
route: {receiver: a}
receivers: [{name: a, webhook_configs: [{url: 'http://localhost/', timeout: 10s}]}]
---
#! repeat_interval
route:
  receiver: default
  group_by: [alertname, namespace]
  routes:
    - receiver: deadmansswitch
      matchers: [alertname="Watchdog"]
      group_wait: 0s
      group_interval: 1m
      repeat_interval: 50s
receivers:
  - name: default
  - name: deadmansswitch
    webhook_configs: [{url: 'https://hc-ping.com/x', send_resolved: false}]
---
route:
  receiver: everyone
  routes:
    - {receiver: everyone, matchers: ['env="prod"'], routes: [{receiver: pager, matchers: [severity="critical"]}]}
    - {receiver: nobody, matchers: ['env=~"dev|test"']}
receivers:
  - name: everyone
    slack_configs: [{api_url: 'https://hooks.slack.com/x', channel: ops}]
    email_configs: [{to: ops@example.org, from: a@example.org, smarthost: 'localhost:25'}]
  - name: pager
    pagerduty_configs: [{routing_key: k}]
    webhook_configs: [{url: 'http://localhost/'}]
  - name: nobody
---
#! exclude each other
# The original adds up the matchers of both, too.
route:
  receiver: a
  routes:
    - &base {receiver: a, matchers: [team="x"], group_wait: 10s}
    - {<<: *base, matchers: [team="y"]}
receivers: [{name: a}]
---
route: {receiver: a, group_by: [job, "instance"]} # everything of a machine together
receivers: # all of them
  - name: a # the only one
    webhook_configs:
      # where it goes
      - url: http://localhost:8080/#fragment
---
route: {receiver: Zürich}
receivers: [{name: Zürich, webhook_configs: [{url: 'http://bücher.example/'}]}]
---
route:
  receiver: a
  routes: [{receiver: b, matchers: ['{severity="critical", team!~"x.*"}']}]
receivers: [{name: a}, {name: b}]
---
route: {receiver: logs}
receivers: [{name: logs, log_configs: [{send_resolved: true}]}]
---
route: {receiver: a}
receivers: [{name: a, resolve_muted: true, webhook_configs: [{url: 'http://localhost/{{ .GroupLabels.team }}'}]}]
