# The escalation of the browser tests. No step falls due while they run.
escalations:
  - receiver: on-call
    matchers: [alertname=~"FormTake|LinkTake|EnterTake"]
    steps: [{after: 2h, receiver: platform}]
heartbeats: [{name: enter-job}]
people:
  - {name: ann, via: {push: platform}}
  - {name: bob, via: {push: platform}}
  - {name: <i>guest</i>, via: {push: platform}}
schedules:
  - name: db
    location: Asia/Tokyo
    fallback: on-call
    rotations: [{from: 2020-01-06T09:00, every: 1w, people: [ann, bob]}]
