# The timelines of docs/reference/on-call.md. Tests begin at midnight, so 3h0m30s is 03:00:30.
config:
  route: {receiver: db-chat, group_by: [alertname]}
  receivers:
    - {name: db-chat, webhook_configs: [{url: 'http://localhost:8080/chat'}]}
    - {name: db-phone, webhook_configs: [{url: 'http://localhost:8080/phone'}]}
    - {name: db-lead, webhook_configs: [{url: 'http://localhost:8080/lead'}]}
  time_intervals:
    - {name: backup-night, time_intervals: [{times: [{start_time: '02:00', end_time: '04:00'}]}]}
extensions:
  escalations:
    - receiver: db-chat
      matchers: [severity="page"]
      steps: [{after: 15m, receiver: db-phone}, {after: 45m, receiver: db-lead}]
    - receiver: db-chat
      matchers: [alertname="PodCrashing"]
      steps: [{after: 15m, receiver: db-phone}]
  heartbeats: [{name: hourly-sync, timeout: 90m}]
  maintenance_windows: [{name: backup, matchers: [team="db"], during: [backup-night]}]
tests:
  - name: Alerts that replace each other
    events:
      - {at: 3h, post: {alertname: PodCrashing, pod: web-1}}
      - {at: 3h10m, resolve: {pod: web-1}}
      - {at: 3h10m, post: {alertname: PodCrashing, pod: web-2}}
    expect:
      - {at: 3h0m30s, receiver: db-chat, firing: [{pod: web-1}]}
      - {at: 3h10m30s, receiver: db-chat, firing: [{pod: web-2}], resolved: [{pod: web-1}]}
      - {at: 3h15m30s, receiver: db-phone, firing: [{pod: web-2}]}

  - name: Escalating by hand
    events:
      - {at: 3h, post: {alertname: DiskFull, severity: page}}
      - {at: 3h5m, escalate: 'alertname="DiskFull"'}
    expect:
      - {at: 3h0m30s, receiver: db-chat, firing: DiskFull}
      - {at: 3h5m, receiver: db-phone, firing: DiskFull}
      - {at: 3h35m, receiver: db-lead, firing: DiskFull}

  - name: Heartbeats
    events:
      - {at: 1h, beat: hourly-sync}
      - {at: 3h, beat: hourly-sync}
    expect:
      - {at: 2h30m30s, receiver: db-chat, firing: HeartbeatMissing}
      - {at: 3h0m30s, receiver: db-chat, resolved: HeartbeatMissing}
    until: 4h

  - name: Maintenance windows
    events:
      - {at: 2h30m, post: {alertname: SlowQueries, team: db}}
      - {at: 2h50m, resolve: SlowQueries}
      - {at: 3h32m, post: {alertname: DiskFull, team: db}}
    expect:
      - {at: 4h, receiver: db-chat, firing: DiskFull}
    until: 5h
