# Helm values that run campana with an on-call rotation in place of Alertmanager; see docs/KUBERNETES.md.
#   helm upgrade --install monitoring prometheus-community/kube-prometheus-stack -n monitoring -f THIS_FILE
alertmanager:
  alertmanagerSpec:
    image:
      registry: registry.example
      repository: campana
      tag: "0.9.0-dev"
    # The Alertmanager version that campana is compatible with. The operator selects flags and
    # configuration keys by it. It defaults to the image tag, which the operator rejects as too old.
    version: v0.35.0
    replicas: 3
    # Links in notifications begin with this URL, so phones must reach it.
    externalUrl: https://alerts.example
    # Without a volume, a new pod loses its history, and a restart of all pods loses all state.
    storage:
      volumeClaimTemplate:
        spec:
          accessModes: [ReadWriteOnce]
          resources: {requests: {storage: 1Gi}}
    resources:
      requests: {cpu: 50m, memory: 128Mi}
    # The operator sets cluster.peer-name and cluster.reconnect-timeout, and rejects them here.
    additionalArgs:
      - {name: config.extensions-file, value: /etc/alertmanager/config/extensions.yml}
      - {name: config.auto-reload}
  podDisruptionBudget: {enabled: true, minAvailable: 2}

  # The main file. Helm merges it with the chart's default, which has the inhibit rules.
  config:
    route:
      receiver: "null"
      group_by: [namespace, alertname]
      routes:
        - {matchers: [alertname="Watchdog"], receiver: "null"}
        - {matchers: [severity="critical"], receiver: duty}
        - {matchers: [severity="warning"], receiver: chat}
    receivers:
      - name: "null"
      # Add your team's channel to both, so that a rollback to Alertmanager still notifies somebody.
      - name: duty
      - name: chat

  # The chart stores these files in the Secret of the main file. With useExistingSecret,
  # configSecret or alertmanagerConfiguration, use a ConfigMap instead; see docs/KUBERNETES.md.
  templateFiles:
    extensions.yml: |
      people:
        - {name: ann, via: {push: ann-push}}
        - {name: bob, via: {push: bob-push}}
      schedules:
        - name: primary
          location: Europe/Berlin
          fallback: everyone
          rotations:
            - {from: 2026-01-05T09:00, every: 1w, people: [ann, bob]}
      receivers:
        - {name: duty, on_call: {schedule: primary, via: push}}
        - {name: backup, on_call: {schedule: primary, via: push, next: true}}
        # Replace each log_configs with a real integration.
        - {name: ann-push, log_configs: [{}]}
        - {name: bob-push, log_configs: [{}]}
        - {name: everyone, log_configs: [{}]}
      escalations:
        - receiver: duty
          steps: [{after: 10m, receiver: backup}]
