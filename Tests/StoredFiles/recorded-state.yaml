# A cluster for: etcd-playbook plan --against FILE. It has no values and no passwords.
etcd-state: 1
recorded: "2026-12-26T15:47:37.417Z"
cluster: "5fe644c17efa2c20"
revision: 3
oldest-revision: 1
raft-term: 2
raft-index: 15
key-count: 2
key-bytes: 159
kubernetes: false
leader: m3
alarms: []
members:
  - name: m2
    id: "3fb129bc5f1785d"
    state: up
    peer-urls: ["http://127.0.0.1:13878"]
    client-urls: ["http://127.0.0.1:22733"]
    endpoint: "http://127.0.0.1:22733"
    release: "3.5.16"
    db-size: 20480
    db-size-in-use: 20480
    quota: 2147483648
    lag: 0
    latency: "1ms"
    sync-time: "1ms"
    running-since: "2026-12-26T15:47:19.610Z"
    hash: abd4b156
  - name: m1
    id: "24abb0b3ca548383"
    state: up
    peer-urls: ["http://127.0.0.1:13062"]
    client-urls: ["http://127.0.0.1:19686"]
    endpoint: "http://127.0.0.1:19686"
    release: "3.5.16"
    db-size: 20480
    db-size-in-use: 16384
    quota: 2147483648
    lag: 0
    latency: "2ms"
    sync-time: "1ms"
    running-since: "2026-12-26T15:47:19.610Z"
    hash: abd4b156
  - name: m3
    id: a3cd621a72f8d69b
    state: up
    peer-urls: ["http://127.0.0.1:10614"]
    client-urls: ["http://127.0.0.1:28304"]
    endpoint: "http://127.0.0.1:28304"
    release: "3.5.16"
    db-size: 20480
    db-size-in-use: 16384
    quota: 2147483648
    lag: 0
    latency: "2ms"
    sync-time: "1ms"
    running-since: "2026-12-26T15:47:19.610Z"
    hash: abd4b156
auth:
  enabled: false
  users:
    - name: ann
      roles: [app]
  roles:
    - name: app
      permissions:
        - {permission: read, prefix: /config/}
leases: []
prefixes: [/config/]
keys:
  - {key: /config/limit, size: 1, sha256: "2c624232cdd221771294dfbb310aca000a0df6ac8b66b696d90ef06fdefb64a3", created: 2, modified: 2, version: 1}
  - {key: /config/mode, size: 5, sha256: ba4788b226aa8dc2e6dc74248bb9f618cfa8c959e0c26c147be48f6839a0b088, created: 3, modified: 3, version: 1}
