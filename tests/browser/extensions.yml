# The escalation of the browser tests. No step falls due while they run.
escalations:
  - receiver: on-call
    matchers: [alertname=~"FormTake|LinkTake"]
    steps: [{after: 2h, receiver: platform}]
