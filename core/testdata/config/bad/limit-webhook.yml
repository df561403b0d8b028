route: {receiver: a}
receivers:
  - name: a
    limit: {notifications: 5, per: 15m}
    webhook_configs: [{url: 'http://a.invalid/'}]
