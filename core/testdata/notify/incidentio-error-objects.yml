#! answer 422 {"errors":[{"code":"c","message":"no title"},{"code":"too_long"}]}
route: {receiver: x}
receivers:
- name: x
  incidentio_configs: [{url: 'http://h/', alert_source_token: t0ken}]
