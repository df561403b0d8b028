# Three members with an on-call rotation; see docs/KUBERNETES.md. Each Prometheus must send to all three:
# campana-0.campana, campana-1.campana and campana-2.campana, port 9093.
apiVersion: v1
kind: Service
metadata:
  name: campana
  labels: {app: campana}
spec:
  # A headless service gives each member a DNS name. The names must resolve before the pods are ready,
  # because members join the cluster first.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: campana}
  ports:
    - {name: web, port: 9093}
    - {name: gossip, port: 9094}
    - {name: gossip-udp, port: 9094, protocol: UDP}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: campana
data:
  alertmanager.yml: |
    route: {receiver: duty, group_by: [alertname]}
    # Add your team's channel, so that a rollback to Alertmanager still notifies somebody.
    receivers: [{name: duty}]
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
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: campana
spec:
  serviceName: campana
  replicas: 3
  # After an outage, no member waits for another pod to be scheduled.
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: campana}}
  template:
    metadata: {labels: {app: campana}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 65534, fsGroup: 65534, seccompProfile: {type: RuntimeDefault}}
      automountServiceAccountToken: false
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: campana}}
      terminationGracePeriodSeconds: 60
      containers:
        - name: campana
          image: registry.example/campana:latest
          args:
            - --config.file=/etc/alertmanager/alertmanager.yml
            - --config.extensions-file=/etc/alertmanager/extensions.yml
            - --config.auto-reload
            - --storage.path=/alertmanager
            # Links in notifications begin with this URL, so phones must reach it.
            - --web.external-url=https://alerts.example
            - --cluster.peer=campana-0.campana:9094
            - --cluster.peer=campana-1.campana:9094
            - --cluster.peer=campana-2.campana:9094
            # A replaced pod keeps its name, but has a new address. Its peers must forget the old one.
            - --cluster.peer-name=$(POD_NAME)
            - --cluster.reconnect-timeout=5m
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          ports: [{containerPort: 9093}, {containerPort: 9094}, {containerPort: 9094, protocol: UDP}]
          resources: {requests: {cpu: 50m, memory: 128Mi}}
          # A member is ready once it has the state of the peers that it can reach. A rolling update waits for that.
          readinessProbe: {httpGet: {path: /-/ready, port: 9093}}
          livenessProbe: {httpGet: {path: /-/healthy, port: 9093}}
          securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /alertmanager}
            # Without subPath, because Kubernetes never updates such a mount.
            - {name: config, mountPath: /etc/alertmanager}
      volumes:
        - {name: config, configMap: {name: campana}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: campana
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: campana}}
