contexts:
  staging: {endpoints: ["http://127.0.0.1:1"]}
  production: {endpoints: ["http://127.0.0.1:2379"]}
