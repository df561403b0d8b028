route: {receiver: a}
receivers: [{name: a}]
time_intervals:
- name: t
  time_intervals:
  - months: ['may:august', 'august:0']
