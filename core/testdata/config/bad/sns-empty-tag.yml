route: {receiver: a}
receivers:
- name: a
  sns_configs:
  - {topic_arn: t, sigv4: {role_arn: r, tags: {'': b}}}
