# Helm values that run campana with an on-call rotation in the plain alertmanager chart; see docs/KUBERNETES.md.
#   helm upgrade --install campana prometheus-community/alertmanager -n monitoring -f THIS_FILE
# Omit this for an existing release, whose volumes have the old name.
fullnameOverride: campana
image:
  repository: registry.example/campana
  tag: "0.9.0-dev"
replicaCount: 3
podAntiAffinity: soft
podDisruptionBudget: {maxUnavailable: 1}
# Links in notifications begin with this URL, so phones must reach it.
baseURL: https://alerts.example
# The chart's 50Mi leave no room for history.
persistence: {size: 1Gi}
# Time for notifications in flight and the final checkpoint.
extraPodConfigs: {terminationGracePeriodSeconds: 60}
resources:
  requests: {cpu: 50m, memory: 128Mi}
podSecurityContext:
  seccompProfile: {type: RuntimeDefault}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}

# extraArgs gives every flag a value, and a boolean flag takes none.
command: [/bin/alertmanager, --config.auto-reload]
extraArgs:
  config.extensions-file: /etc/alertmanager/extensions.yml
  # A replaced pod keeps its name, but has a new address. Its peers must forget the old one.
  cluster.peer-name: $(POD_NAME)
  cluster.reconnect-timeout: 5m
extraEnv:
  - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}

# The chart's probes request /, which needs the read permission under access rules.
livenessProbe: {httpGet: {path: /-/healthy}}
readinessProbe: {httpGet: {path: /-/ready}}

# Disable this if the cluster has no Prometheus Operator.
serviceMonitor:
  enabled: true
  additionalLabels: {release: monitoring}
  relabelings:
    # The monitor selects both of the chart's Services, which would scrape each pod twice.
    - {action: drop, sourceLabels: [__meta_kubernetes_service_name], regex: .+-headless}
    - {action: replace, targetLabel: job, replacement: campana}

# The main file.
config:
  route:
    receiver: chat
    group_by: [namespace, alertname]
    routes:
      - {matchers: [severity="critical"], receiver: duty}
  receivers:
    # Add your team's channel to both, so that a rollback to Alertmanager still notifies somebody.
    - name: duty
    - name: chat

# The chart stores these files in the ConfigMap of the main file.
templates:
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
