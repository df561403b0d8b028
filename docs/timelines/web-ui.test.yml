# The timelines of docs/WEB-UI.md. Tests begin at midnight, so 3h0m30s is 03:00:30.
config:
  route: {receiver: duty, group_by: [alertname]}
  receivers: [{name: duty}]
extensions:
  people: [{name: ann, via: {push: ann-push}}, {name: eli, via: {push: eli-push}}]
  schedules:
    - name: web
      location: UTC
      fallback: eli-push
      rotations: [{from: 2025-12-29T09:00, every: 1w, people: [ann, eli]}]
  receivers:
    - {name: duty, on_call: {schedule: web, via: push}}
    - {name: backup, on_call: {schedule: web, via: push, next: true}}
    - {name: ann-push, webhook_configs: [{url: 'http://localhost:8080/ann'}]}
    - {name: eli-push, webhook_configs: [{url: 'http://localhost:8080/eli'}]}
  escalations: [{receiver: duty, steps: [{after: 15m, receiver: backup}]}]
tests:
  - name: From a page to the fix
    events:
      - {at: 3h, post: {alertname: KubePodCrashLooping}}
      - {at: 3h2m, ack: 'alertname="KubePodCrashLooping"'}
      - {at: 3h20m, escalate: 'alertname="KubePodCrashLooping"'}
      - {at: 3h22m, ack: 'alertname="KubePodCrashLooping"'}
      - {at: 3h40m, resolve: KubePodCrashLooping}
    expect:
      - {at: 3h0m30s, person: ann, firing: KubePodCrashLooping}
      - {at: 3h20m, person: eli, firing: KubePodCrashLooping}
      - {at: 3h40m30s, person: ann, resolved: KubePodCrashLooping}
      - {at: 3h40m30s, person: eli, resolved: KubePodCrashLooping}
    until: 5h

  - name: Silencing alerts
    events:
      - {at: 3h, post: {alertname: KubePodCrashLooping}}
      - {at: 3h2m, silence: {matchers: 'alertname="KubePodCrashLooping"', for: 1h}}
    expect:
      - {at: 3h0m30s, person: ann, firing: KubePodCrashLooping}
      - {at: 4h2m, person: ann, firing: KubePodCrashLooping}
      - {at: 4h17m, person: eli, firing: KubePodCrashLooping}
    until: 5h
