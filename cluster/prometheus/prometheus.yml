# Scrapes the nodes of one cluster over TLS. docs/operate/monitoring.md says how to install it.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [quorate.rules.yml]

scrape_configs:
  # One job for each cluster. The alerts select the jobs whose name contains "quorate".
  - job_name: quorate
    scheme: https
    tls_config:
      ca_file: quorate/ca.crt
    authorization:
      credentials_file: quorate/token
    static_configs:
      - targets: [10.0.0.1:7400, 10.0.0.2:7400, 10.0.0.3:7400]
