route: {receiver: x}
receivers:
- name: x
  sns_configs:
  - {topic_arn: t, message: m, subject: "Datenträger\nディスク", api_url: 'http://h.example/', sigv4: {region: r, access_key: AK, secret_key: SK}}
  - {topic_arn: t, message: m, subject: "{{ range 100 }}ä{{ end }}", api_url: 'http://h.example/', sigv4: {region: r, access_key: AK, secret_key: SK}}
