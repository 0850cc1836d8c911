/config:
  limits:
    requests: 5000
