# The timelines of docs/DURABILITY.md. Tests begin at midnight, so 3h0m30s is 03:00:30.
config:
  route: {receiver: chat, group_by: [alertname]}
  receivers:
    - {name: chat, webhook_configs: [{url: 'http://localhost:8080/chat'}]}
    - {name: phone, webhook_configs: [{url: 'http://localhost:8080/phone'}]}
extensions:
  escalations: [{receiver: chat, steps: [{after: 15m, receiver: phone}]}]
tests:
  - name: A crash
    events:
      - {at: 3h, post: [{alertname: DiskFull}, {alertname: SlowQueries}]}
      - {at: 3h5m, ack: 'alertname="SlowQueries"'}
      - {at: 3h5m, silence: {matchers: 'alertname="ReplicaLag"', for: 2h}}
      - {at: 3h5m1s, restart: kill}
      - {at: 3h8m, post: {alertname: ReplicaLag}}
    expect:
      - {at: 3h0m30s, receiver: chat, firing: DiskFull}
      - {at: 3h0m30s, receiver: chat, firing: SlowQueries}
      - {at: 3h15m30s, receiver: phone, firing: DiskFull}
    until: 5h
