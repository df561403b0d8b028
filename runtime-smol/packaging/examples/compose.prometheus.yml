# prometheus.yml for compose.yml, in which the host name of campana is its service name.
global: {scrape_interval: 15s, evaluation_interval: 15s}
alerting:
  alertmanagers:
    - static_configs:
        - targets: ["campana:9093"]
rule_files: [campana.rules.yml]
scrape_configs:
  - job_name: campana
    static_configs:
      - targets: ["campana:9093"]
