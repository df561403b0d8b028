#! answer 200 {"result":"failure","message":"Missing fields"}
route: {receiver: x}
receivers:
- name: x
  victorops_configs: [{api_key: k, routing_key: r, state_message: s}]
