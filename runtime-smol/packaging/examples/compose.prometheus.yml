# prometheus.yml for compose.yml, where campana is reached by the name of its service.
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
