#! told {"labels":{"alertname":"Down","instance":"a"},"annotations":{"summary":"a is down"}}
#! told {"labels":{"alertname":"Down","instance":"b"},"annotations":{"summary":"b is down"}}
#! answer 200 {"access_token":"tok"}
#! answer 200 {"errcode":0,"invaliduser":"bob","invalidparty":""}
route: {receiver: x}
receivers:
- name: x
  wechat_configs: [{api_secret: s, corp_id: c, message: '{{ .CommonAnnotations.summary }}'}]
