#! answer 423 {}
route: {receiver: x}
receivers:
- name: x
  webex_configs: [{room_id: r, message: m, http_config: {authorization: {credentials: t0ken}}}]
