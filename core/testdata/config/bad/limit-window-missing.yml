route: {receiver: a}
receivers:
  - name: a
    limit: {notifications: 5}
    webhook_configs: [{url: 'http://a.invalid/'}]
