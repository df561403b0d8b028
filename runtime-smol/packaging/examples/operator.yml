# Makes the Prometheus Operator run campana instead of Alertmanager.
apiVersion: monitoring.coreos.com/v1
kind: Alertmanager
metadata:
  name: main
spec:
  replicas: 3
  image: registry.example/campana:latest
  # The Alertmanager version that campana is compatible with. The operator selects flags by it.
  version: v0.35.0
  # Links in notifications begin with this URL, so phones must reach it.
  externalUrl: https://alerts.example
  # Without a volume, a new pod loses its history, and a restart of all pods loses all state.
  storage:
    volumeClaimTemplate:
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
  # fsGroup makes the volume writable for the image's user.
  securityContext: {runAsNonRoot: true, runAsUser: 65534, fsGroup: 65534}
