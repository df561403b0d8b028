route: {receiver: x}
receivers:
- name: x
  sns_configs: [{topic_arn: x, phone_number: y, target_arn: z}]
