# The timelines of docs/ON-CALL.md. Tests begin at midnight, so 3h0m30s is 03:00:30.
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
  - name: Escalations
    events:
      - {at: 3h, post: {alertname: DiskFull, severity: page}}
      - {at: 4h, resolve: DiskFull}
    expect:
      - {at: 3h0m30s, receiver: db-chat, firing: DiskFull}
      - {at: 3h15m30s, receiver: db-phone, firing: DiskFull}
      - {at: 3h45m30s, receiver: db-lead, firing: DiskFull}
      - {at: 4h0m30s, receiver: db-chat, resolved: DiskFull}
      - {at: 4h0m30s, receiver: db-phone, resolved: DiskFull}
      - {at: 4h0m30s, receiver: db-lead, resolved: DiskFull}

  - name: Acknowledgements
    events:
      - {at: 3h, post: {alertname: DiskFull, severity: page}}
      - {at: 3h5m, ack: {matchers: 'alertname="DiskFull"', for: 1h}}
    expect:
      - {at: 3h0m30s, receiver: db-chat, firing: DiskFull}
      - {at: 4h20m, receiver: db-phone, firing: DiskFull}
    until: 4h30m

  - name: Escalating by hand
    events:
      - {at: 3h, post: {alertname: DiskFull, severity: page}}
      - {at: 3h5m, escalate: 'alertname="DiskFull"'}
    expect:
      - {at: 3h0m30s, receiver: db-chat, firing: DiskFull}
      - {at: 3h5m, receiver: db-phone, firing: DiskFull}
      - {at: 3h35m, receiver: db-lead, firing: DiskFull}

  - name: Alerts that replace each other
    events:
      - {at: 3h, post: {alertname: PodCrashing, pod: web-1}}
      - {at: 3h10m, resolve: {pod: web-1}}
      - {at: 3h10m, post: {alertname: PodCrashing, pod: web-2}}
    expect:
      - {at: 3h0m30s, receiver: db-chat, firing: [{pod: web-1}]}
      - {at: 3h10m30s, receiver: db-chat, firing: [{pod: web-2}], resolved: [{pod: web-1}]}
      - {at: 3h15m30s, receiver: db-phone, firing: [{pod: web-2}]}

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
---
config:
  route: {receiver: duty, group_by: [alertname]}
  receivers: [{name: duty}]
extensions:
  people: [{name: ann, via: {push: ann-push}}, {name: bob, via: {push: bob-push}}]
  schedules:
    - name: db
      location: UTC
      fallback: bob-push
      rotations: [{from: 2025-12-29T09:00, every: 1w, people: [ann, bob]}]
  receivers:
    - {name: duty, on_call: {schedule: db, via: push}}
    - {name: ann-push, webhook_configs: [{url: 'http://localhost:8080/ann'}]}
    - {name: bob-push, webhook_configs: [{url: 'http://localhost:8080/bob'}]}
tests:
  - name: A handoff
    events:
      - {at: 8h55m, post: {alertname: DiskFull}}
      - {at: 9h10m, resolve: DiskFull}
    expect:
      - {at: 8h55m30s, person: ann, firing: DiskFull}
      - {at: 9h, person: bob, firing: DiskFull}
      - {at: 9h10m30s, person: ann, resolved: DiskFull}
      - {at: 9h10m30s, person: bob, resolved: DiskFull}
---
config:
  route:
    receiver: db-chat
    group_by: [alertname]
    routes: [{matchers: [team="network"], receiver: network-duty}]
  receivers:
    - {name: db-chat, webhook_configs: [{url: 'http://localhost:8080/chat'}]}
    - {name: network-duty}
extensions:
  people: [{name: max, via: {push: max-push}}]
  schedules:
    - name: network
      location: UTC
      fallback: db-chat
      rotations: [{from: 2025-12-29T09:00, every: 1w, people: [max]}]
  receivers:
    - {name: network-duty, on_call: {schedule: network, via: push}}
    - {name: max-push, webhook_configs: [{url: 'http://localhost:8080/max'}]}
    - {name: network-lead, webhook_configs: [{url: 'http://localhost:8080/lead'}]}
  escalations: [{receiver: network-duty, steps: [{after: 10m, receiver: network-lead}]}]
tests:
  - name: Paging another team
    events:
      - {at: 3h, post: {alertname: DiskFull}}
      - at: 3h5m
        escalate: {matchers: 'alertname="DiskFull"', receiver: network-duty}
      - {at: 3h20m, resolve: DiskFull}
    expect:
      - {at: 3h0m30s, receiver: db-chat, firing: DiskFull}
      - {at: 3h5m, person: max, firing: DiskFull}
      - {at: 3h15m, receiver: network-lead, firing: DiskFull}
      - {at: 3h20m30s, receiver: db-chat, resolved: DiskFull}
      - {at: 3h20m30s, person: max, resolved: DiskFull}
      - {at: 3h20m30s, receiver: network-lead, resolved: DiskFull}
