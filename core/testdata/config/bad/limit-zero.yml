route: {receiver: a}
receivers:
  - name: a
    limit: {notifications: 0, per: 15m}
    webhook_configs: [{url: 'http://a.invalid/'}]
