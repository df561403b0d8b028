# The timelines of docs/DELIVERY.md. Tests begin at midnight, so 3h0m30s is 03:00:30.
config:
  route: {receiver: chat, group_by: [alertname]}
  receivers: [{name: chat, webhook_configs: [{url: 'http://localhost:8080/chat'}]}]
tests:
  - name: An ordinary alert
    events:
      - {at: 3h, post: {alertname: DiskFull, instance: db1}}
      - {at: 3h2m, post: {alertname: DiskFull, instance: db2}}
      - {at: 3h7m, resolve: DiskFull}
    expect:
      - {at: 3h0m30s, receiver: chat, firing: [{instance: db1}]}
      - {at: 3h5m30s, receiver: chat, firing: [{instance: db1}, {instance: db2}]}
      - {at: 3h10m30s, receiver: chat, resolved: [{instance: db1}, {instance: db2}]}

  - name: The receiver is down
    events:
      - {at: 3h, fails: chat}
      - {at: 3h, post: {alertname: DiskFull}}
      - {at: 3h4m, resolve: DiskFull}
      - {at: 3h10m, works: chat}
    expect:
      - {between: [3h10m, 3h10m10s], receiver: chat, firing: DiskFull}
      - {between: [3h10m, 3h10m10s], receiver: chat, resolved: DiskFull}

  - name: The receiver is down for hours
    events:
      - {at: 3h, fails: chat}
      - {at: 3h, post: {labels: {alertname: DiskFull}, for: 4m}}
      - {at: 4h, post: {labels: {alertname: SlowQueries}, for: 4m}}
      - {at: 8h, works: chat}
      - {at: 8h, post: {alertname: HighLoad}}
    expect:
      - {at: 8h0m30s, receiver: chat, firing: HighLoad}
      - {at: 8h0m31s, receiver: chat, firing: [DiskFull, SlowQueries]}
      - {at: 8h0m31s, receiver: chat, resolved: [DiskFull, SlowQueries]}

  - name: The server is down for ten minutes
    events:
      - {at: 3h, post: {alertname: DiskFull}}
      - {at: 3h2m, lose: 1}
      - {at: 3h12m, return: 1}
      - {at: 3h12m, post: {labels: {alertname: SlowQueries}, age: 7m}}
    expect:
      - {at: 3h0m30s, receiver: chat, firing: DiskFull}
      - {at: 3h12m, receiver: chat, firing: SlowQueries}

  - name: A cluster member fails
    members: 2
    events:
      - {at: 3h, post: {alertname: DiskFull}}
      - {at: 3h0m29s, lose: 1}
      - {at: 3h10m, return: 1}
    expect:
      - {between: [3h0m30s, 3h0m45s], receiver: chat, firing: DiskFull}

  - name: A silence ends
    events:
      - {at: 3h, silence: {matchers: 'alertname="DiskFull"', for: 22m}}
      - {at: 3h1m, post: {alertname: DiskFull}}
    expect:
      - {at: 3h22m, receiver: chat, firing: DiskFull}
---
config:
  route: {receiver: chat, group_by: [alertname]}
  receivers:
    - name: chat
      webhook_configs: [{url: 'http://localhost:8080/chat'}]
      on_failure: {receiver: phone, after: 5m}
    - {name: phone, webhook_configs: [{url: 'http://localhost:8080/phone'}]}
tests:
  - name: The receiver stays down
    events:
      - {at: 3h, fails: chat}
      - {at: 3h, post: {alertname: DiskFull}}
      - {at: 3h20m, works: chat}
    expect:
      - {at: 3h5m30s, receiver: phone, firing: DiskFull}
      - {between: [3h20m, 3h20m10s], receiver: chat, firing: DiskFull}
---
config:
  route: {receiver: phone, group_by: [alertname]}
  receivers: [{name: phone, limit: {notifications: 1, per: 15m}, log_configs: [{}]}]
tests:
  - name: An alert storm
    events:
      - {at: 3h, post: {alertname: DiskFull}}
      - {at: 3h1m, post: [{alertname: SlowQueries}, {alertname: ReplicaLag}]}
    expect:
      - {at: 3h0m30s, receiver: phone, firing: DiskFull}
      - {at: 3h1m31s, receiver: phone, firing: [SlowQueries, ReplicaLag]}
