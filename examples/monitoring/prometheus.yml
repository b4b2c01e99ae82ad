# Prometheus configuration for the three nodes of `kvctl cluster up`:  prometheus --config.file=prometheus.yml
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  # Use one job per cluster. The alerts and the dashboard select the jobs whose names begin with kvctl.
  - job_name: kvctl
    static_configs:
      - targets: ["127.0.0.1:7101", "127.0.0.1:7102", "127.0.0.1:7103"]
    # A cluster with TLS and tokens needs these lines, too:
    # scheme: https
    # tls_config: { ca_file: certs/ca.pem }
    # authorization: { credentials_file: scrape.token }   # a copy of the first line of certs/read.token
