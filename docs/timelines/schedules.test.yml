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
      - {at: 0s, fails: ann/push}
      - {at: 0s, fails: ann/sms}
      - {at: 0s, fails: ann/call}
      - {at: 3h, post: {alertname: DiskFull}}
    expect:
      - {at: 3h10m30s, receiver: everyone, firing: DiskFull}
