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
