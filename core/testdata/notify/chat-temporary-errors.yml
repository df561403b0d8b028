#! answer 200 {"errcode":660026,"code":11233}
#! answer 200 {"errcode":-1,"code":19006}
#! after 1
route: {receiver: x}
receivers:
- name: x
  dingtalk_configs: [{webhook_url: 'http://h/', message: m}]
  feishu_configs: [{webhook_url: 'http://h/', message: m}]
