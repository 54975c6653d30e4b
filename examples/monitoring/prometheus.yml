# Prometheus configuration for three local nodes, started with --metrics=9101, --metrics=9102 and --metrics=9103.
# Run `prometheus --config.file=prometheus.yml`, then open http://127.0.0.1:9090.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: peerster
    static_configs:
      - targets: ["127.0.0.1:9101", "127.0.0.1:9102", "127.0.0.1:9103"]
