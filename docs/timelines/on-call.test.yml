# The timelines of docs/ON-CALL.md. Tests begin at midnight, so 3h0m30s is 03:00:30.
config:
  route: {receiver: db-chat, group_by: [alertname]}
  receivers:
    - {name: db-chat, webhook_configs: [{url: 'http://localhost:8080/chat'}]}
    - {name: db-phone, webhook_configs: [{url: 'http://localhost:8080/phone'}]}
    - {name: db-lead, webhook_configs: [{url: 'http://localhost:8080/lead'}]}
extensions:
  escalations:
    - receiver: db-chat
      matchers: [severity="page"]
      steps: [{after: 15m, receiver: db-phone}, {after: 45m, receiver: db-lead}]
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
