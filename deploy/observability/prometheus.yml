# An example configuration of Prometheus. List every agent as a target; see docs/observability.md.
rule_files:
  - alerts.yml

scrape_configs:
  - job_name: drover
    scrape_interval: 15s
    metrics_path: /v1/metrics
    params:
      format: [prometheus]
    # Prometheus renames Drover's label `job` to `exported_job`. The dashboard and the rules use that name.
    static_configs:
      - targets: ["127.0.0.1:4646"]
