people:
  - {name: ann, via: {push: demo-ann}}
  - {name: bob, via: {push: demo-bob}}
  - {name: cat, via: {push: demo-cat}}
schedules:
  - name: demo
    location: UTC
    fallback: demo-team
    rotations: [{from: 2024-01-01T09:00, every: 1w, people: [ann, bob, cat]}]
receivers:
  - {name: demo-on-call, on_call: {schedule: demo, via: push}}
  - {name: demo-backup, on_call: {schedule: demo, via: push, next: true}}
  - {name: demo-ann, log_configs: [{send_resolved: true}]}
  - {name: demo-bob, log_configs: [{send_resolved: true}]}
  - {name: demo-cat, log_configs: [{send_resolved: true}]}
  - {name: demo-team, log_configs: [{send_resolved: true}]}
escalations:
  - receiver: log
    matchers: [source="campanactl-demo", severity="critical"]
    steps:
      - {after: 5s, receiver: demo-on-call}
      - {after: 15m, receiver: demo-backup}
      - {after: 45m, receiver: demo-team}
