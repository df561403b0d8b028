# The timelines of docs/HISTORY.md. Tests begin at midnight, so 3h12m30s is 03:12:30.
config:
  route: {receiver: on-call, group_by: [alertname]}
  receivers: [{name: on-call, webhook_configs: [{url: 'http://localhost:8080/'}]}]
tests:
  - name: What happened last night
    events:
      - {at: 3h12m, post: {alertname: DiskFull, instance: db1}}
      - {at: 3h20m, lose: 1}
      - {at: 3h21m, return: 1}
      - {at: 3h40m, resolve: DiskFull}
    expect:
      - {at: 3h12m30s, receiver: on-call, firing: DiskFull, reason: first notification}
      - {at: 3h42m30s, receiver: on-call, resolved: DiskFull, reason: all alerts resolved}
---
config:
  route: {receiver: on-call, group_by: [alertname], group_wait: 5m}
  receivers: [{name: on-call, webhook_configs: [{url: 'http://localhost:8080/'}]}]
tests:
  - name: What-if
    events:
      - {at: 3h12m, post: {alertname: DiskFull, instance: db1}}
      - {at: 3h30m, post: {alertname: ReplicaLag}}
      - {at: 3h33m, resolve: ReplicaLag}
      - {at: 3h40m, resolve: DiskFull}
    expect:
      - {at: 3h17m, receiver: on-call, firing: DiskFull}
      - {at: 3h42m, receiver: on-call, resolved: DiskFull}
