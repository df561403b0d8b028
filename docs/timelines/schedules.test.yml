# The timelines of docs/SCHEDULES.md. Tests begin at midnight, so 3h0m30s is 03:00:30.
config:
  route: {receiver: duty, group_by: [alertname]}
  receivers: [{name: duty}]
extensions:
  channels:
    - {name: push, log_configs: [{}]}
    - {name: sms, log_configs: [{}]}
    - {name: call, log_configs: [{}]}
  people:
    - name: ann
      addresses: {push: ann-topic, sms: '+15555550101', call: '+15555550101'}
      via: {urgent: [push, {after: 2m, receiver: sms}, {after: 5m, receiver: call}]}
    - name: bob
      addresses: {push: bob-topic, call: '+15555550102'}
      via: {urgent: [call, {after: 1m, receiver: push}]}
  schedules:
    - name: db
      location: UTC
      fallback: everyone
      rotations: [{from: 2025-12-29T09:00, every: 1w, people: [ann, bob]}]
  receivers:
    - {name: duty, on_call: {schedule: db, via: urgent}}
    - {name: everyone, log_configs: [{}]}
tests:
  - name: Contact lists
    events:
      - {at: 8h57m, post: {alertname: DiskFull}}
      - {at: 9h20s, ack: 'alertname="DiskFull"'}
    expect:
      - {at: 8h57m30s, person: ann, via: push, firing: DiskFull}
      - {at: 8h59m30s, person: ann, via: sms, firing: DiskFull}
      - {at: 9h, person: bob, via: call, firing: DiskFull}
    until: 10h
  - name: A person who cannot be reached
    events:
      - {at: 3h, fails: ann/push}
      - {at: 3h, fails: ann/sms}
      - {at: 3h, fails: ann/call}
      - {at: 3h, post: {alertname: DiskFull}}
    expect:
      - {at: 3h10m30s, receiver: everyone, firing: DiskFull}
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
  route: {receiver: duty, group_by: [alertname]}
  receivers: [{name: duty}]
  time_intervals:
    - name: berlin-night
      time_intervals:
        - location: Europe/Berlin
          times: [{start_time: '19:00', end_time: '24:00'}, {start_time: '00:00', end_time: '07:00'}]
    - name: berlin-holidays
      time_intervals: [{location: Europe/Berlin, months: [may], days_of_month: ['1']}]
extensions:
  channels: [{name: push, log_configs: [{}]}]
  people:
    - {name: ann, addresses: {push: ann-topic}}
    - {name: bob, addresses: {push: bob-topic}}
    - {name: dee, addresses: {push: dee-topic}}
    - {name: eli, addresses: {push: eli-topic}}
  schedules:
    - name: db
      location: Europe/Berlin
      fallback: everyone
      rotations:
        - {from: 2026-04-06T07:00, every: 1w, people: [ann, bob]}
        - {from: 2026-04-06T07:00, every: 1w, people: [dee, eli], during: [berlin-night, berlin-holidays]}
  receivers:
    - {name: duty, on_call: {schedule: db, via: push}}
    - {name: backup, on_call: {schedule: db, via: push, next: true}}
    - {name: everyone, log_configs: [{}]}
  escalations: [{receiver: duty, steps: [{after: 10m, receiver: backup}]}]
tests:
  - name: Day and night
    begins: 2026-04-07T00:00:00+02:00
    events:
      - {at: 18h55m, post: {alertname: DiskFull}}
    expect:
      - {at: 18h55m30s, person: ann, firing: DiskFull}
      - {at: 19h, person: dee, firing: DiskFull}
      - {at: 19h5m30s, person: eli, firing: DiskFull}
    until: 19h10m

  - name: Public holidays
    begins: 2026-05-01T00:00:00+02:00
    events:
      - {at: 12h, post: {alertname: DiskFull}}
    expect:
      - {at: 12h0m30s, person: eli, firing: DiskFull}
    until: 12h5m
