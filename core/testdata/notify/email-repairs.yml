#! answer 250 queued
route: {receiver: x}
receivers:
- name: x
  email_configs:
  - to: '{{ .CommonLabels.team }}@b.example, "Doe, J." <j@b.example>; k@b.example'
    from: ops@b.example
    smarthost: smtp.example:587
    headers: {Subject: "It is\ndown\n", X Y: z}
    html: ''
    text: t
