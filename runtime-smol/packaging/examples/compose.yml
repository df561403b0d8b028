# Prometheus with campana. To replace prom/alertmanager, change only the image name.
# Neither has a password, so their ports are published only on this host.
services:
  campana:
    image: campana
    command:
      - --config.file=/etc/alertmanager/alertmanager.yml
      - --storage.path=/alertmanager
      - --cluster.listen-address=
    ports: ["127.0.0.1:9093:9093"]
    volumes:
      - ./alertmanager.yml:/etc/alertmanager/alertmanager.yml:ro
      - campana:/alertmanager
    restart: unless-stopped
  prometheus:
    image: prom/prometheus
    command: [--config.file=/etc/prometheus/prometheus.yml]
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./compose.prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./campana.rules.yml:/etc/prometheus/campana.rules.yml:ro
volumes:
  campana: {}
