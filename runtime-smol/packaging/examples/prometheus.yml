# Prometheus sends its alerts to campana and scrapes its metrics.
global: {scrape_interval: 15s, evaluation_interval: 15s}
alerting:
  alertmanagers:
    - static_configs:
        - targets: ["localhost:9093"]
rule_files: [campana.rules.yml]
scrape_configs:
  - job_name: campana
    static_configs:
      - targets: ["localhost:9093"]
