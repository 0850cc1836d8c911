/config:
  log-level: info
  limits:
    requests: 100
