# Three schedules for kubernetes.yml. The first step of db is reached at once, and no other while the tests run.
people:
  - {name: ann, via: {push: ann-push}}
  - {name: bob, via: {push: bob-push}}
  - {name: cat, via: {push: cat-push}}
  - {name: dana, via: {push: dana-push}}
  - {name: eli, via: {push: eli-push}}
  - {name: fay, via: {push: fay-push}}
  - {name: gus, via: {push: gus-push}}
  - {name: hal, via: {push: hal-push}}
  - {name: ida, via: {push: ida-push}}
schedules:
  - name: platform
    location: UTC
    fallback: everyone
    rotations: [{from: 2024-01-01T09:00, every: 1w, people: [ann, bob, cat]}]
  - name: db
    location: UTC
    fallback: everyone
    rotations: [{from: 2024-01-03T09:00, every: 1w, people: [dana, eli, fay]}]
  - name: shop
    location: UTC
    fallback: everyone
    rotations: [{from: 2024-01-05T09:00, every: 1w, people: [gus, hal, ida]}]
receivers:
  - {name: everyone, log_configs: [{}]}
  - {name: ann-push, log_configs: [{send_resolved: true}]}
  - {name: bob-push, log_configs: [{send_resolved: true}]}
  - {name: cat-push, log_configs: [{send_resolved: true}]}
  - {name: dana-push, log_configs: [{send_resolved: true}]}
  - {name: eli-push, log_configs: [{send_resolved: true}]}
  - {name: fay-push, log_configs: [{send_resolved: true}]}
  - {name: gus-push, log_configs: [{send_resolved: true}]}
  - {name: hal-push, log_configs: [{send_resolved: true}]}
  - {name: ida-push, log_configs: [{send_resolved: true}]}
  - {name: platform-duty, on_call: {schedule: platform, via: push}}
  - {name: platform-backup, on_call: {schedule: platform, via: push, next: true}}
  - {name: db-duty, on_call: {schedule: db, via: push}}
  - {name: db-backup, on_call: {schedule: db, via: push, next: true}}
  - {name: shop-duty, on_call: {schedule: shop, via: push}}
  - {name: shop-backup, on_call: {schedule: shop, via: push, next: true}}
escalations:
  - receiver: platform-duty
    steps: [{after: 30m, receiver: platform-backup}, {after: 1h, receiver: everyone}]
  - receiver: db-duty
    steps: [{after: 2s, receiver: db-backup}, {after: 1h, receiver: everyone}]
  - receiver: shop-duty
    steps: [{after: 30m, receiver: shop-backup}, {after: 1h, receiver: everyone}]
