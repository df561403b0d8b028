# An extensions file with a weekly rotation and a backup, for --config.extensions-file.
# docs/ON-CALL-TUTORIAL.md in the manual explains it.
people:
  - {name: ann, via: {push: ann-push}}
  - {name: bob, via: {push: bob-push}}

schedules:
  - name: primary
    location: Europe/Berlin
    # Paged while nobody is on call.
    fallback: everyone
    rotations:
      - {from: 2026-01-05T09:00, every: 1w, people: [ann, bob]}

receivers:
  # A receiver of the main file, which now also pages the person on call.
  - {name: log, on_call: {schedule: primary, via: push}}
  - {name: backup, on_call: {schedule: primary, via: push, next: true}}
  # Replace each log_configs with a real integration.
  - {name: ann-push, log_configs: [{}]}
  - {name: bob-push, log_configs: [{}]}
  - {name: everyone, log_configs: [{}]}

escalations:
  # Pages the next person of the rotation if nobody acknowledges.
  - receiver: log
    steps: [{after: 10m, receiver: backup}]
