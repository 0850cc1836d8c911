/config:
  log-level: debug
