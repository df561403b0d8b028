# Three members that share silences and the notification log. Each Prometheus must send to all three:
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
    route: {receiver: log, group_by: [alertname]}
    receivers: [{name: log, log_configs: [{}]}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: campana
spec:
  serviceName: campana
  replicas: 3
  selector: {matchLabels: {app: campana}}
  template:
    metadata: {labels: {app: campana}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 65534, fsGroup: 65534}
      terminationGracePeriodSeconds: 60
      containers:
        - name: campana
          image: campana
          args:
            - --config.file=/etc/alertmanager/alertmanager.yml
            - --storage.path=/alertmanager
            - --cluster.peer=campana-0.campana:9094
            - --cluster.peer=campana-1.campana:9094
            - --cluster.peer=campana-2.campana:9094
          ports: [{containerPort: 9093}, {containerPort: 9094}]
          # A member is ready once it has the state of its peers. A rolling update waits for that.
          readinessProbe: {httpGet: {path: /-/ready, port: 9093}}
          livenessProbe: {httpGet: {path: /-/healthy, port: 9093}}
          securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /alertmanager}
            - {name: config, mountPath: /etc/alertmanager}
      volumes:
        - {name: config, configMap: {name: campana}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
